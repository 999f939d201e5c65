//! `fencelab quorum`: who stays quorate, step by step.

mod steps;

use std::path::PathBuf;

use anyhow::Context;
use fencelab_base::stop::StopHandle;
use fencelab_cluster_suites::splits::steps::{find_split_brain, sequence_count};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::{ReportOptions, VerbResult};
use fencelab_common::terminal::{ColorChoice, TermPainter, print_notice};
use fencelab_common::{output, signals};
use fencelab_quorum::conf::ConfSection;
use fencelab_quorum::simulation::{ClusterState, SimulationSetup, take_step};
use fencelab_quorum::step::ClusterStep;
use indicatif::{ProgressBar, ProgressIterator};

use crate::report::quorum::{self as report, QuorumResult, QuorumSearch, QuorumStage};

/// The search ends after this many findings, and shows the shortest.
const FINDINGS_MAX: usize = 50;

/// Options of `quorum`.
#[derive(clap::Args, Debug)]
#[command(after_help = "Examples:\n  fencelab quorum corosync.conf --split 1,2/3\n  \
    fencelab quorum corosync.conf --lose-arbiter 1 --split 1/2\n  \
    fencelab quorum corosync.conf --down 4 --wait --down 3 --up 3,4 --svg steps.svg\n  fencelab quorum corosync.conf --search\n\n\
    The exit code is 1 if two partitions can be quorate at the same time, and 8 if you give neither a step nor --search. Without a file, --json prints one line for each step.")]
pub struct QuorumArgs {
    /// The corosync.conf.
    file: PathBuf,
    /// Start with all nodes down, instead of all running together.
    #[arg(long)]
    cold: bool,
    /// Search for further steps that leave two partitions quorate.
    #[arg(long)]
    search: bool,
    /// Draw the steps into this file.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    #[command(flatten)]
    reports: ReportOptions,
    #[command(flatten)]
    steps: steps::StepArgs,
}

pub fn run(args: &QuorumArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let text = fencelab_host::file::text(&args.file).or_exit(ExitKind::Input)?;
    let setup = ConfSection::parse(&text)
        .and_then(|file| SimulationSetup::from_conf(&file))
        .with_context(|| args.file.display().to_string())
        .or_exit(ExitKind::Input)?;
    setup.warnings.iter().for_each(print_notice);
    // The result of a step may depend on the order of messages, so all states that the cluster can be in are kept.
    let mut outcomes =
        vec![if args.cold { ClusterState::all_down(&setup) } else { ClusterState::all_up(&setup) }];
    let mut stages = vec![QuorumStage::new("start".to_owned(), &outcomes)];
    // Takes steps from the current states, adds a stage for each, and returns the states that are reached.
    let mut take_steps = |steps: Vec<ClusterStep>| -> Result<Vec<ClusterState<'_>>, VerbError> {
        for step in steps {
            outcomes =
                take_step(&outcomes, &step).with_context(|| step.to_string()).or_exit(ExitKind::Usage)?;
            stages.push(QuorumStage::new(step.to_string(), &outcomes));
        }
        Ok(outcomes.clone())
    };
    let reached = take_steps(args.steps.read(&setup.rules).or_exit(ExitKind::Usage)?)?;
    let mut search = QuorumSearch::NotAsked;
    if args.search {
        let stop = StopHandle::default();
        signals::ask_to_stop(stop.clone())?;
        let count = sequence_count(&setup);
        let seeds = (0..count).take_while(|_| !stop.is_requested()).progress_with(ProgressBar::new(count));
        // Each seed starts from one of the states that were reached. The shortest sequence that is found is then taken
        // as further steps.
        let findings = seeds
            .zip(reached.iter().cycle())
            .filter_map(|(seed, start)| find_split_brain(&setup, start, seed));
        take_steps(findings.take(FINDINGS_MAX).min_by_key(Vec::len).unwrap_or_default())?;
        search = if stop.is_requested() { QuorumSearch::Interrupted } else { QuorumSearch::Finished(count) };
    }
    if let Some(path) = &args.svg {
        output::to_file(path, report::picture(&setup.rules, &stages).as_bytes())?;
    }

    let result = QuorumResult { rules: &setup.rules, stages: &stages, search };
    if args.reports.json.is_some() && args.reports.json_file().is_none() {
        stages.iter().try_for_each(|stage| output::line(report::json(stage)))?;
        return args.reports.write_files(&result).map(|()| result.conclusion().exit());
    }
    args.reports.publish(&result, TermPainter::stdout(ColorChoice::default()))
}
