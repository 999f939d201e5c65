//! `fencelab stack pacemaker`: our agents and our fencing daemon under real Pacemaker.

use std::path::PathBuf;
use std::time::Duration;

use fencelab_base::stop::StopHandle;
use fencelab_base::terminal::harmless;
use fencelab_check::InputReader;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{output, scratch, signals};
use fencelab_corpus::CorpusArgs;
use fencelab_drill::{DrillError, DrillSetup, stack_suite};

use crate::verb::drill;
use crate::verb::drill::drill_failure;

/// A node that is back before the result of its fencing would hear that result, and stop.
const BOOT_TIME: Duration = Duration::from_secs(10);

// Options of `stack pacemaker`.
#[derive(clap::Args, Debug)]
pub(super) struct PacemakerArgs {
    /// Use the agents in /usr/sbin instead of fencelab's agents.
    #[arg(long)]
    installed_agents: bool,
    /// Run fencelab-fenced instead of Pacemaker's fencing daemon on these nodes.
    #[arg(long, value_name = "NODE", value_delimiter = ',', value_parser = ["n1", "n2", "n3"])]
    our_fencer: Vec<String>,
    /// Copy the logs and flight recorders of the nodes into this folder.
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

pub(super) fn run(args: &PacemakerArgs) -> Result<ExitKind, VerbError> {
    let setup = prepare(args)?;
    let logs = match &args.keep {
        Some(folder) => folder.clone(),
        None => scratch::folder_until_exit().or_exit(ExitKind::System)?,
    };
    let stop = StopHandle::default();
    signals::ask_to_stop(stop.clone())?;

    output::line("Starting three nodes. The suite takes about two minutes.")?;
    // The exit code still has the result if nobody reads the lines.
    match stack_suite::run(&setup, &logs, &stop, &|line| drop(output::line(harmless(line)))) {
        Ok(true) => {
            output::line(
                "All checks passed: each node lost its power and came back, and the histories agree.",
            )?;
            Ok(ExitKind::Success)
        }
        Ok(false) => Ok(ExitKind::Findings),
        Err(error @ DrillError::Unhealthy(_)) => {
            Err(VerbError::new(ExitKind::Untested, format!("{error}; --keep DIR saves its logs")))
        }
        Err(error) => Err(drill_failure(error)),
    }
}

fn prepare(args: &PacemakerArgs) -> Result<DrillSetup, VerbError> {
    let mut reader = InputReader::default();
    for text in stack_suite::CONFIGURATION {
        reader.add_stream("the suite", text.as_bytes()).or_exit(ExitKind::System)?;
    }
    let (wiring, check) =
        drill::read_wiring(reader.finish().or_exit(ExitKind::System)?, None).or_exit(ExitKind::System)?;

    let mut options = drill::local_options(
        &CorpusArgs { corpus: None },
        &wiring,
        !args.installed_agents,
        &args.our_fencer,
    )?;
    options.boot_time = BOOT_TIME;
    DrillSetup::new(wiring, check, &options).map_err(drill_failure)
}
