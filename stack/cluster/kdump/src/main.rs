//! Fencing that waits for crash dumps. `stack/cluster/kdump/README.md` describes it.

mod agent;
mod check;
mod listen;
mod memory;
mod message;
mod net;
mod number;
mod send;

use std::io::BufRead;
use std::process::ExitCode;

use clap::Parser;
use fencelab_blackbox::FlightRecorder;
use tracing_subscriber::prelude::*;

/// Fencing that waits for crash dumps. A link named fence_kdump_send runs `send`, and any other named fence_kdump* runs `agent`.
#[derive(Parser)]
#[command(name = "fencelab-kdump", version, propagate_version = true, args_override_self = true)]
enum KdumpVerb {
    /// Wait for a node to report from its crash kernel. Without options, they are read from standard input.
    Agent(agent::AgentOptions),
    /// Report from a crash kernel to the other nodes.
    Send(send::SendOptions),
    /// Receive reports all the time, and remember them for agents.
    Listen(listen::ListenOptions),
    /// Check that this node could report after a crash.
    Check(check::CheckOptions),
}

fn main() -> ExitCode {
    let mut words: Vec<String> =
        std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    match words.first().and_then(|path| path.rsplit('/').next()) {
        Some("fence_kdump_send") => words.insert(1, "send".to_owned()),
        Some(name) if name.starts_with("fence_kdump") => words.insert(1, "agent".to_owned()),
        _ => {}
    }
    if words.len() == 2 && words[1] == "agent" {
        let lines = std::io::stdin().lock().split(b'\n').map_while(Result::ok);
        words.extend(lines.filter_map(|line| agent::argument(&String::from_utf8_lossy(&line))));
    }
    let verb = match KdumpVerb::try_parse_from(words) {
        Ok(verb) => verb,
        Err(error) => {
            let _ = error.print();
            // For a fence agent, the usual 2 means "off".
            return ExitCode::from(u8::from(error.use_stderr()));
        }
    };
    let (flight, recorder) = FlightRecorder::start("kdump", 1 << 16).unzip();
    tracing_subscriber::registry().with(recorder).init();
    let result = match verb {
        KdumpVerb::Agent(options) => agent::run(&options),
        KdumpVerb::Send(options) => send::run(&options),
        KdumpVerb::Listen(options) => listen::run(&options),
        KdumpVerb::Check(options) => check::run(&options),
    };
    if let Err(error) = result {
        tracing::error!("{error:#}");
        eprintln!("fencelab-kdump: {error:#}");
        return ExitCode::FAILURE;
    }
    // The recording is kept only after a failure.
    if let Some(flight) = flight {
        flight.discard();
    }
    ExitCode::SUCCESS
}
