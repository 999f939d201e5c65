//! `fencelab blackbox [FILE...]`: prints flight recorders.

use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, UNIX_EPOCH};

use clap::Args;
use fencelab_blackbox::{BlackboxRecord, PRIORITIES};
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::{harmless, harmless_lines, print_notice};
use jiff::Timestamp;
use jiff::tz::TimeZone;

/// Options of `blackbox`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  fencelab blackbox --last 5s
  fencelab blackbox /dev/shm/qb-corosync-*-blackbox-data
  fencelab blackbox node1/fdata node2/fdata --level notice")]
pub struct BlackboxArgs {
    /// Dumps, ring buffers, or folders that contain them. Their records are merged by time. The default is the ring
    /// buffers of fencelab's own programs.
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Show only this much time before the last record.
    #[arg(long, value_name = "DURATION", value_parser = fencelab_devices::duration::parse)]
    last: Option<Duration>,
    /// Show only records of this priority or a higher one.
    #[arg(long, default_value = "trace", value_parser = PRIORITIES)]
    level: String,
    /// Print each record as a line of JSON.
    #[arg(long)]
    json: bool,
}

/// Returns a file, or the blackboxes in a folder.
fn expand(path: PathBuf) -> Vec<PathBuf> {
    let Ok(entries) = path.read_dir() else { return vec![path] };
    let is_blackbox = |name: &str| {
        name.ends_with(".blackbox")
            || name.ends_with("blackbox-data")
            || name.starts_with("fdata-")
            || name.starts_with("pacemaker")
    };
    entries
        .flatten()
        .filter(|entry| is_blackbox(&entry.file_name().to_string_lossy()))
        .map(|entry| entry.path())
        .collect()
}

pub fn run(args: &BlackboxArgs) -> Result<ExitKind, VerbError> {
    let mut paths = args.files.clone();
    if paths.is_empty()
        && let Some(folder) = fencelab_blackbox::folder()
        && folder.exists()
    {
        paths.push(folder);
    }
    let files: Vec<PathBuf> = paths.into_iter().flat_map(expand).collect();
    if files.is_empty() {
        return Err(VerbError::new(
            ExitKind::Input,
            "no flight recorder was found; a program removes its ring buffer when it exits normally",
        ));
    }

    let mut records = Vec::new();
    let mut exit = ExitKind::Success;
    for file in &files {
        let dump = fencelab_blackbox::read(file).unwrap_or_else(|error| {
            print_notice(format!("{}: {error}", file.display()));
            exit = ExitKind::Input;
            fencelab_blackbox::BlackboxDump::default()
        });
        if dump.damaged > 0 {
            print_notice(format!(
                "{}: {} bytes are damaged or missing; the rest is shown",
                file.display(),
                dump.damaged
            ));
        }
        records.extend(dump.records.into_iter().map(|record| (file.display(), record)));
    }
    if files.len() > 1 {
        records.sort_by_key(|(_, record)| record.at);
    }
    if let Some(span) = args.last
        && let Some((_, last)) = records.last()
    {
        let since = last.at.saturating_sub(span);
        records.retain(|(_, record)| record.at >= since);
    }
    // The priorities are listed from the highest to the lowest.
    records.retain(|(_, record)| PRIORITIES[record.priority..].contains(&args.level.as_str()));

    let mut out = output::stdout();
    let zone = TimeZone::system();
    for (file, BlackboxRecord { at, priority, function, line, tags, message }) in records {
        let at = Timestamp::try_from(UNIX_EPOCH + at).unwrap_or_default();
        let priority = PRIORITIES[priority];
        let file = file.to_string();
        let printed = if args.json {
            let object = serde_json::json!({
                "file": file, "at": at, "priority": priority, "function": function, "line": line, "tags": tags,
                "message": message
            });
            writeln!(out, "{object}")
        } else {
            let source = if files.len() > 1 { harmless(&file) + " " } else { String::new() };
            let time = zone.to_datetime(at).strftime("%b %d %T%.3f").to_string();
            let text = message.split('\t').map(harmless_lines).collect::<Vec<_>>().join("\t");
            writeln!(out, "{source}{priority:7} {time} {}({line}):{tags}: {text}", harmless(&function))
        };
        output::check_printed(printed)?;
    }
    output::check_printed(out.flush())?;
    Ok(exit)
}
