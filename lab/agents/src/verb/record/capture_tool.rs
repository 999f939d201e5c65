//! Captures packets through dumpcap or tcpdump, so that fencelab itself needs no privilege.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use fencelab_base::process::foreground::ForegroundCommand;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use indicatif::{HumanBytes, ProgressBar};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::protocol::stand_ins::KEEPER_VERB;

/// The kernel hands packets to dumpcap in blocks, which may stay open for twice its timeout of 250 ms.
const DRAIN_TIME: Duration = Duration::from_millis(750);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

struct CaptureTool {
    program: &'static str,
    /// Its own options, with a buffer of 32 MiB. The filter follows the last one.
    options: &'static [&'static str],
    /// What it prints once no packet can be missed.
    ready: &'static str,
}

const TOOLS: [CaptureTool; 2] = [
    CaptureTool { program: "dumpcap", options: &["-q", "-B", "32", "-f"], ready: "File: " },
    CaptureTool {
        program: "tcpdump",
        options: &["--immediate-mode", "-B", "32768", "--"],
        ready: "listening on ",
    },
];

/// What to capture.
pub(super) struct CaptureRequest<'a> {
    pub(super) interface: &'a str,
    /// An empty filter matches all packets.
    pub(super) filter: String,
    pub(super) snap_length: u32,
}

/// A running capture. Dropping it ends the tool.
pub(super) struct LiveCapture {
    program: &'static str,
    tool: ForegroundCommand,
    status: JoinHandle<io::Result<ExitStatus>>,
    /// The packets may hold passwords, so this file has no name, and nothing is left of it after a crash.
    packets: File,
    copy: JoinHandle<io::Result<u64>>,
    messages: UnboundedReceiver<String>,
}

impl LiveCapture {
    /// Starts the first tool that works, and returns when it captures.
    pub(super) async fn start(request: CaptureRequest<'_>) -> Result<Self, VerbError> {
        let mut failures = String::new();
        for tool in &TOOLS {
            let mut live = Self::spawn(tool, &request).or_exit(ExitKind::System)?;
            let mut said = Vec::new();
            while let Some(line) = live.messages.recv().await {
                if line.contains(tool.ready) {
                    return Ok(live);
                }
                said.push(line);
            }
            said.extend(join(live.status).err().map(|error| error.to_string()));
            failures += &format!("\n  {}: {}", tool.program, harmless(&said.join(" ")));
        }

        let words = format!(
            "cannot capture on {}; capturing needs dumpcap or tcpdump, permission to capture, and an \
             interface that is up{failures}",
            request.interface
        );
        Err(VerbError::new(ExitKind::Network, words))
    }

    fn spawn(tool: &CaptureTool, request: &CaptureRequest<'_>) -> io::Result<Self> {
        let snap_length = request.snap_length.to_string();
        let common = [tool.program, "-i", request.interface, "-s", &snap_length, "-w", "-"];
        let mut words: Vec<String> =
            common.iter().chain(tool.options).map(|word| (*word).to_owned()).collect();
        words.push(request.filter.clone());

        let packets = tempfile::tempfile()?;
        let mut sink = packets.try_clone()?;
        let (mut output, stdout) = io::pipe()?;
        let (errors, stderr) = io::pipe()?;
        let mut keeper = Command::new(std::env::current_exe()?);
        keeper.arg(KEEPER_VERB).stdin(Stdio::null()).stdout(stdout).stderr(stderr);
        // Ctrl-C must not end the tool before it has the last packets.
        keeper.process_group(0);
        let command = ForegroundCommand::spawn(keeper, &words)?;

        let (sender, messages) = unbounded_channel();
        thread::spawn(move || {
            BufReader::new(errors).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Self {
            program: tool.program,
            status: thread::spawn(command.waiter()?),
            tool: command,
            packets,
            copy: thread::spawn(move || io::copy(&mut output, &mut sink)),
            messages,
        })
    }

    /// Returns only if the capture breaks off.
    pub(super) async fn show_progress_until_end(&self) {
        let spinner = ProgressBar::new_spinner();
        while !self.copy.is_finished() {
            let bytes = self.packets.metadata().map_or(0, |file| file.len());
            spinner.set_message(format!(
                "{} captured; Ctrl-C ends the recording and saves it",
                HumanBytes(bytes)
            ));
            tokio::time::sleep(PROGRESS_INTERVAL).await;
        }
    }

    /// Ends the tool. Returns the packets, and an error beside them if the capture had broken off.
    pub(super) fn finish(self) -> io::Result<(File, Result<(), VerbError>)> {
        let Self { program, tool, mut packets, copy, mut messages, .. } = self;
        let has_broken_off = copy.is_finished();
        thread::sleep(DRAIN_TIME);
        drop(tool);
        let copied = join(copy);
        packets.rewind()?;

        let said: Vec<String> = std::iter::from_fn(|| messages.blocking_recv()).collect();
        if let Some(count) = said.iter().find_map(|line| dropped_packets(line).filter(|count| *count > 0)) {
            print_notice(format!(
                "{program} dropped {count} packets, so they are missing from the recording; use --filter \
                 to capture less traffic"
            ));
        }

        let outcome = match copied {
            Err(error) => {
                let words = format!(
                    "the capture stopped early: {error}; set TMPDIR to a folder with enough free space"
                );
                Err(VerbError::new(ExitKind::System, words))
            }
            Ok(_) if has_broken_off => {
                let words = format!("{program} ended early: {}", harmless(&said.join(" ")));
                Err(VerbError::new(ExitKind::Network, words))
            }
            Ok(_) => Ok(()),
        };
        Ok((packets, outcome))
    }
}

fn join<T>(thread: JoinHandle<T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Reads the number of dropped packets from one of a tool's last lines.
fn dropped_packets(line: &str) -> Option<u64> {
    let count = match line.strip_prefix("Packets received/dropped") {
        Some(rest) => rest.split_once('/')?.1,
        None => line.strip_suffix(" dropped by kernel")?,
    };
    count.split(' ').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drops_of_both_tools_are_read() {
        let dumpcap = "Packets received/dropped on interface 'eth0': 119/7 (pcap:7/dumpcap:0) (94.4%)";
        assert_eq!(dropped_packets(dumpcap), Some(7));
        assert_eq!(dropped_packets("12 packets dropped by kernel"), Some(12));
        assert_eq!(dropped_packets("12 packets captured"), None);
    }
}
