//! Collects the items of this node. Each has a thread, which is left behind if it hangs in a dead file system.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use fencelab_host::command;
use jiff::{Span, Timestamp, ZonedDateTime, civil};
use regex::Regex;

use crate::files::{CLOCK, Files, PROBLEMS};
use crate::items::{COMMANDS, FILES, FileKind};
use crate::{archive, mask, timeline};

const FILE_MAX: u64 = 64 << 20;
/// Of each folder, only this number of the newest files is taken.
const FILES_MAX: usize = 100;
const NOT_INSTALLED: i32 = 127;

// The options that decide what is collected on a node. A doc comment here would change the help.
#[derive(clap::Args, Clone)]
#[group(id = "span")]
pub(crate) struct NodeOptions {
    /// The start of the time span: a time such as "2026-03-01 14:00", or an age such as 2h.
    #[arg(short, long, value_name = "TIME", default_value = "12h", value_parser = parse_time)]
    pub(crate) from: Timestamp,
    /// Its end. By default there is none.
    #[arg(short, long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) to: Option<Timestamp>,
    /// The time limit for each item. All run at the same time.
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub(crate) limit: u64,
    /// Also mask the values of parameters whose name contains this.
    #[arg(short = 'p', long, value_name = "WORD", value_parser = parse_word)]
    pub(crate) secret: Vec<String>,
}

fn parse_time(text: &str) -> anyhow::Result<Timestamp> {
    let now = ZonedDateTime::now();
    if let Ok(timestamp) = text.parse::<Timestamp>() {
        return Ok(timestamp);
    }
    text.parse::<civil::DateTime>()
        .and_then(|time| time.to_zoned_datetime(now.time_zone().clone()))
        .or_else(|_| now.checked_sub(text.parse::<Span>()?.abs()))
        .map(|time| time.timestamp())
        .ok()
        .context("write a time such as \"2026-03-01 14:00\", or an age such as 2h")
}

/// Accepts what is safe in a command line and in a file name.
pub(crate) fn parse_word(text: &str) -> anyhow::Result<String> {
    let is_plain = text.starts_with(char::is_alphanumeric)
        && text.chars().all(|c| c.is_alphanumeric() || "-_.:@".contains(c));
    ensure!(is_plain, "{text:?} must start with a letter or digit, and may only have those and - _ . : @");
    Ok(text.to_owned())
}

/// A message from the thread that collects one item.
enum ItemEvent {
    Started(String),
    /// The command of the item has a process now. Until then, its thread may hang like any other.
    CommandRuns(String),
    File(String, String),
    Ended(String, anyhow::Result<()>),
}

/// The time span, the time limit and the channel that the collecting threads share.
#[derive(Clone)]
struct ItemCollector {
    events: Sender<ItemEvent>,
    from: Timestamp,
    to: Timestamp,
    limit: Duration,
}

pub(crate) fn collect(options: &NodeOptions) -> Files {
    let (events, inbox) = channel();
    let limit = Duration::from_secs(options.limit);
    let now = ZonedDateTime::now();
    let collector = ItemCollector {
        events,
        from: options.from,
        to: options.to.unwrap_or(now.timestamp() + limit),
        limit,
    };
    let deadline = Instant::now() + limit;
    for (name, script) in COMMANDS {
        collector.spawn(name, move |collector| collector.command(name, script));
    }
    for (folders, pattern, kind) in FILES {
        for folder in folders.split(' ') {
            collector.spawn(folder, move |collector| collector.folder(folder.as_ref(), pattern, kind));
        }
    }
    // The channel closes when the last thread has dropped its copy.
    drop(collector);

    let mut files = receive(&inbox, deadline, limit);
    let omitted = mask::mask_all(files.values_mut().collect(), &options.secret);
    if omitted > 0 {
        *files.entry(PROBLEMS.to_owned()).or_default() +=
            &format!("{omitted} lines were left out, because a secret in them could not be masked\n");
    }
    files.insert(CLOCK.to_owned(), format!("{now:.0}\n"));
    files
}

/// Takes the files and the problems of all items, until each has ended or the deadline has passed.
///
/// A running command is awaited even after the deadline, because its thread has yet to kill it and to send what it has
/// printed. That cannot hang, but it takes any time on an overloaded node.
fn receive(inbox: &Receiver<ItemEvent>, deadline: Instant, limit: Duration) -> Files {
    let mut files = Files::new();
    let mut unfinished = BTreeSet::new();
    let mut running_commands = BTreeSet::new();
    let mut problems = BTreeSet::new();
    loop {
        let event = if running_commands.is_empty() {
            inbox.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()
        } else {
            inbox.recv().ok()
        };
        let Some(event) = event else { break };
        match event {
            ItemEvent::Started(item) => {
                unfinished.insert(item);
            }
            ItemEvent::CommandRuns(item) => {
                running_commands.insert(item);
            }
            ItemEvent::File(name, text) => {
                if !text.is_empty() {
                    files.insert(name, text);
                }
            }
            ItemEvent::Ended(item, result) => {
                unfinished.remove(&item);
                running_commands.remove(&item);
                if let Err(error) = result {
                    problems.insert(format!("{item}: {error:#}\n"));
                }
            }
        }
    }
    problems.extend(unfinished.iter().map(|item| format!("{item}: it could not be read within {limit:?}\n")));
    files.insert(PROBLEMS.to_owned(), problems.into_iter().collect());
    files
}

impl ItemCollector {
    fn spawn(&self, item: &str, work: impl FnOnce(&Self) -> anyhow::Result<()> + Send + 'static) {
        let collector = self.clone();
        let item = item.to_owned();
        let _ = self.events.send(ItemEvent::Started(item.clone()));
        let _ = std::thread::Builder::new()
            .spawn(move || drop(collector.events.send(ItemEvent::Ended(item, work(&collector)))));
    }

    fn keep(&self, name: &str, text: String) {
        let _ = self.events.send(ItemEvent::File(name.trim_start_matches('/').to_owned(), text));
    }

    fn command(&self, name: &str, script: &str) -> anyhow::Result<()> {
        let mut shell = command::shell(&format!("PATH=$PATH:/usr/sbin:/sbin; {script}"));
        shell.args([self.from, self.to].map(|time| time.as_second().to_string()));
        let running = command::start(&mut shell, &[])?;
        let _ = self.events.send(ItemEvent::CommandRuns(name.to_owned()));
        let ended = running.end(self.limit);
        self.keep(name, String::from_utf8_lossy(&ended.output).into_owned());
        if ended.code != Some(NOT_INSTALLED) {
            self.keep(&format!("{name}.errors"), ended.errors.clone());
        }
        match ended.code {
            Some(0 | NOT_INSTALLED) => Ok(()),
            Some(code) => {
                bail!("exit code {code}: {}", ended.errors.trim().lines().last().unwrap_or_default())
            }
            None => bail!("the command did not end within {:?}", self.limit),
        }
    }

    fn folder(&self, folder: &Path, pattern: &str, kind: FileKind) -> anyhow::Result<()> {
        let pattern = Regex::new(pattern)?;
        if !folder.try_exists()? {
            return Ok(());
        }
        // The files with their times of modification.
        let mut paths = Vec::<(i64, PathBuf)>::new();
        for entry in folder.read_dir()?.flatten() {
            let Ok(file) = entry.metadata() else { continue };
            let is_in_span = match kind {
                FileKind::Input => (self.from.as_second()..=self.to.as_second()).contains(&file.mtime()),
                FileKind::Log => file.is_symlink() || file.mtime() >= self.from.as_second(),
                // Writing to a mapped file need not change its time.
                FileKind::Settings | FileKind::Blackbox => true,
            };
            if is_in_span && !file.is_dir() && pattern.is_match(&entry.file_name().to_string_lossy()) {
                paths.push((file.mtime(), entry.path()));
            }
        }
        paths.sort();
        for (_, path) in paths.iter().rev().take(FILES_MAX) {
            let path = path.clone();
            self.spawn(&path.display().to_string(), move |collector| collector.file(&path, kind));
        }
        ensure!(
            paths.len() <= FILES_MAX,
            "only the newest {FILES_MAX} of {} files were taken; choose a shorter time span",
            paths.len()
        );
        Ok(())
    }

    fn file(&self, path: &Path, kind: FileKind) -> anyhow::Result<()> {
        let metadata = path.metadata()?;
        let mut name = path.display().to_string();
        let mut is_cut = false;
        ensure!(metadata.is_file(), "it is not a regular file, so it was not opened");
        let mut text = if kind == FileKind::Blackbox {
            name += ".txt";
            timeline::format_blackbox(&fencelab_blackbox::read(path)?)
        } else {
            let mut file = File::options().read(true).custom_flags(nix::libc::O_NONBLOCK).open(path)?;
            let mut bytes = Vec::new();
            match [".gz", ".bz2", ".xz"].iter().find_map(|end| name.strip_suffix(end)) {
                Some(plain) => name = plain.to_owned(),
                // Of a large file that is not compressed, the end is taken.
                None => _ = file.seek(SeekFrom::Start(metadata.len().saturating_sub(FILE_MAX)))?,
            }
            is_cut = archive::decompress(file)?.take(FILE_MAX).read_to_end(&mut bytes)? as u64 == FILE_MAX;
            String::from_utf8_lossy(&bytes).into_owned()
        };
        if matches!(kind, FileKind::Log | FileKind::Blackbox) {
            let now = ZonedDateTime::now();
            let lines = timeline::lines(&text, &now)
                .filter(|line| line.at.is_none_or(|at| (self.from..=self.to).contains(&at)));
            text = lines.flat_map(|line| [line.whole, "\n"]).collect();
        }
        self.keep(&name, text);
        ensure!(!is_cut, "only {} MiB of it were read", FILE_MAX >> 20);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_command_is_awaited_after_the_deadline_and_a_hung_file_is_not() {
        let (events, inbox) = channel();
        events.send(ItemEvent::Started("dead.log".into())).unwrap();
        events.send(ItemEvent::Started("disks.txt".into())).unwrap();
        events.send(ItemEvent::CommandRuns("disks.txt".into())).unwrap();
        let limit = Duration::from_millis(100);
        let collector = ItemCollector { events, from: Timestamp::MIN, to: Timestamp::MAX, limit };
        collector.spawn("disks.txt", |collector| collector.command("disks.txt", "exec tail -f /dev/null"));

        let files = receive(&inbox, Instant::now(), limit);
        assert_eq!(
            files[PROBLEMS],
            "dead.log: it could not be read within 100ms\ndisks.txt: the command did not end within 100ms\n"
        );
    }
}
