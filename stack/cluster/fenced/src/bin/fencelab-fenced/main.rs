//! The fencing daemon: the shell around [`fencelab_fenced::FencerCore`]. `stack/cluster/fenced/README.md` describes it.

mod agents;
mod cib;
mod clients;
mod cluster;
mod daemon;
mod file;
mod inbox;
mod log_line;
mod refusal;
mod secrets;
mod source;
#[expect(unsafe_code)]
mod sys;

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::Parser;
use fencelab_blackbox::FlightRecorder;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::prelude::*;

/// A fencing daemon that can take the place of pacemaker-fenced. By default it joins corosync and takes its devices from the CIB.
#[derive(Parser)]
#[command(
    version,
    disable_version_flag = true,
    after_help = "Examples:\n  fencelab-fenced --stand-alone --devices /etc/fencelab/fenced.toml"
)]
struct DaemonArgs {
    /// Print the options that all devices have, as XML.
    #[arg(value_parser = ["metadata"])]
    metadata: Option<String>,
    /// Run without corosync and without the CIB.
    #[arg(short, long)]
    stand_alone: bool,
    /// Run with corosync, but without the CIB.
    #[arg(short = 'c', long, conflicts_with = "stand_alone")]
    stand_alone_w_cpg: bool,
    /// Take devices and levels from this TOML file instead of the CIB. SIGHUP reads it again.
    #[arg(long, value_name = "FILE")]
    devices: Option<PathBuf>,
    /// The folder of the fence agents.
    #[arg(long, value_name = "DIR", default_value = "/usr/sbin")]
    agents: PathBuf,
    /// Append the log to this file instead of standard error.
    #[arg(short, long, value_name = "FILE", env = "PCMK_logfile")]
    logfile: Option<PathBuf>,
    /// Log more. The flight recorder always has everything.
    #[arg(short = 'V', long, action = clap::ArgAction::Count)]
    verbose: u8,
    /// Print the version.
    #[arg(long, action = clap::ArgAction::Version)]
    version: (),
}

fn main() -> ExitCode {
    let options = DaemonArgs::parse();
    if options.metadata.is_some() {
        println!("{}", fencelab_fenced::device::metadata());
    } else if let Err(error) = run(&options) {
        eprintln!("fencelab-fenced: {error:#}");
        return if error.is::<refusal::RefusalToRun>() {
            refusal::EXIT_CODE.into()
        } else {
            ExitCode::FAILURE
        };
    }
    ExitCode::SUCCESS
}

/// Opens the log file. If that fails, the log goes to standard error, because a node without a log is better
/// than a node without a fencer.
fn log_writer(options: &DaemonArgs) -> BoxMakeWriter {
    if let Some(path) = &options.logfile
        && path.as_os_str() != "none"
    {
        match File::options().create(true).append(true).mode(0o660).open(path) {
            Ok(file) => return BoxMakeWriter::new(file),
            Err(error) => eprintln!(
                "fencelab-fenced: cannot open {}, so the log goes to standard error: {error}",
                path.display()
            ),
        }
    }
    BoxMakeWriter::new(std::io::stderr)
}

fn run(options: &DaemonArgs) -> Result<()> {
    let writer = log_writer(options);
    let level = match options.verbose {
        0 => LevelFilter::INFO,
        1 => LevelFilter::DEBUG,
        _ => LevelFilter::TRACE,
    };
    let (flight, recorder) = FlightRecorder::start("fenced", 2 << 20).unzip();
    let format = log_line::LogLineFormat::for_this_node();
    let log = tracing_subscriber::fmt::layer().with_ansi(false).event_format(format).with_writer(writer);
    tracing_subscriber::registry().with(recorder).with(log.with_filter(level)).init();
    daemon::run(options).inspect_err(|error| tracing::error!("{error:#}"))?;
    // The recording is kept only after a failure.
    if let Some(flight) = flight {
        flight.discard();
    }
    Ok(())
}
