//! `fencelab stack pacemaker`: our agents and our fencing daemon under real Pacemaker.

use std::path::PathBuf;
use std::time::Duration;

use fencelab_base::stop::StopHandle;
use fencelab_base::terminal::harmless;
use fencelab_check::{CheckPeers, InputReader};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{output, scratch, signals};
use fencelab_corpus::CorpusArgs;
use fencelab_drill::{DrillError, DrillSetup, stack_suite};

use crate::verb::drill;
use crate::verb::drill::drill_failure;
use crate::verb::programs;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// A node that is back before the result of its fencing would hear that result, and stop.
const BOOT_TIME: Duration = Duration::from_secs(10);

// Options of `stack pacemaker`.
#[derive(clap::Args, Debug)]
pub(super) struct PacemakerArgs {
    /// Use the agents in /usr/sbin instead of fencelab's agents.
    #[arg(long)]
    installed_agents: bool,
    /// Run fencelab-fenced instead of Pacemaker's fencing daemon on these nodes. In a checkout, the default is n1, unless --installed-agents is given.
    #[arg(long, value_name = "NODE", value_delimiter = ',', value_parser = NODES)]
    our_fencer: Vec<String>,
    /// Copy the logs and flight recorders of the nodes into this folder.
    #[arg(long, value_name = "DIR")]
    keep: Option<PathBuf>,
}

impl PacemakerArgs {
    /// Returns the nodes that run our fencing daemon. A developer wants to see the one that was just built.
    fn nodes_with_our_fencer(&self) -> Vec<String> {
        if self.our_fencer.is_empty() && !self.installed_agents && programs::is_in_checkout() {
            return vec![NODES[0].to_owned()];
        }
        self.our_fencer.clone()
    }

    /// Returns the sentences that say whose fencing daemon and agents are tested.
    fn tested_programs(&self) -> String {
        let chosen = self.nodes_with_our_fencer();
        let (ours, others): (Vec<_>, Vec<_>) =
            NODES.into_iter().partition(|node| chosen.iter().any(|it| it == node));
        let (ours, others) = (ours.join(", "), others.join(", "));
        let daemons = match (ours.is_empty(), others.is_empty()) {
            (true, _) => "Pacemaker's fencing daemon ran on all nodes, so fencelab-fenced was not tested (see --our-fencer)".to_owned(),
            (_, true) => "fencelab-fenced ran on all nodes".to_owned(),
            _ => format!("fencelab-fenced ran on {ours}, and Pacemaker's fencing daemon on {others}"),
        };
        format!(
            "{daemons}. The agents were {}.",
            if self.installed_agents { "the installed ones" } else { "fencelab's" }
        )
    }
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
    let result = stack_suite::run(&setup, &logs, &stop, &|line| drop(output::line(harmless(line))));
    if result.is_ok() {
        output::line(args.tested_programs())?;
    }
    match result {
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
        drill::read_wiring(reader.finish().or_exit(ExitKind::System)?, CheckPeers::default())
            .or_exit(ExitKind::System)?;

    let mut options = drill::local_options(
        &CorpusArgs { corpus: None },
        &wiring,
        !args.installed_agents,
        &args.nodes_with_our_fencer(),
    )?;
    options.boot_time = BOOT_TIME;
    DrillSetup::new(wiring, check, &options).map_err(drill_failure)
}
