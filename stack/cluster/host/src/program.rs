//! Sets up the log of a daemon, and turns the result of a program into its exit code.

use std::process::ExitCode;

use fencelab_base::terminal::harmless_lines;
use fencelab_blackbox::FlightRecorder;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::prelude::*;

/// Runs a daemon with a flight recorder, and logs to standard error what `FENCELAB_LOG` asks for.
pub fn daemon(name: &str, run: impl FnOnce() -> anyhow::Result<()>) -> ExitCode {
    let (_flight, recorder) = FlightRecorder::start(name, 1 << 20).unzip();
    let filter = EnvFilter::try_from_env("FENCELAB_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    let log =
        tracing_subscriber::fmt::layer().with_writer(std::io::stderr).with_ansi(false).with_target(false);
    tracing_subscriber::registry().with(log.with_filter(filter)).with(recorder).init();
    exit_code(name, run().inspect_err(|error| tracing::debug!("{error:#}")))
}

/// Prints the error with which a program ends, if there is one.
pub fn exit_code(name: &str, result: anyhow::Result<()>) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    eprintln!("fencelab-{name}: {}", harmless_lines(&format!("{error:#}")));
    ExitCode::FAILURE
}
