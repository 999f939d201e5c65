//! `fencelab stack vqsim`: compares our quorum engine with corosync-vqsim.

use anyhow::Context;
use fencelab_base::stop::StopHandle;
use fencelab_cluster_suites::splits::vqsim::{VqsimComparison, compare};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;

use super::search::SeedArgs;

// Options of `stack vqsim`.
#[derive(clap::Args, Debug)]
pub(super) struct VqsimArgs {
    #[command(flatten)]
    seeds: SeedArgs,
    /// The number of sequences that run in parallel. A sequence spends most of its time waiting.
    #[arg(long, value_name = "N", default_value_t = 24, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    /// Leave out last_man_standing and the quorum device, whose timers a busy machine can disturb.
    #[arg(long)]
    no_timers: bool,
    /// Also print the sequences that depend on the order of messages, or that have two quorate partitions.
    #[arg(long)]
    verbose: bool,
}

pub(super) fn run(args: &VqsimArgs) -> Result<ExitKind, VerbError> {
    let stop = StopHandle::default();
    let (seeds, bar) = args.seeds.start(&stop)?;
    let results = fencelab_base::parallel::map(args.jobs.into(), seeds, |seed| {
        compare(seed, !args.no_timers)
            .map(|comparison| (seed, comparison))
            .inspect_err(|_| stop.request())
            .with_context(|| format!("seed {seed}"))
    });
    bar.finish_and_clear();
    let all: Vec<_> = results.into_iter().collect::<anyhow::Result<_>>().or_exit(ExitKind::Untested)?;
    for (seed, comparison) in &all {
        let kind = match comparison {
            VqsimComparison { is_explained: false, .. } => "differs",
            VqsimComparison { has_split_brain: true, .. } if args.verbose => "has two quorate partitions",
            VqsimComparison { is_same: false, .. } if args.verbose => "depends on the order",
            _ => continue,
        };
        output::line(format!("seed {seed} {kind}: {}\n{}", comparison.options, comparison.story))?;
    }
    let count =
        |fits: fn(&VqsimComparison) -> bool| all.iter().filter(|(_, comparison)| fits(comparison)).count();
    let different = count(|comparison| !comparison.is_explained);
    output::line(format!(
        "Of {} sequences, {} give the same result, {} give the same result with a different message order, and {different} differ.\nIn {}, votequorum had two quorate partitions.",
        all.len(),
        count(|comparison| comparison.is_same),
        count(|comparison| comparison.is_explained && !comparison.is_same),
        count(|comparison| comparison.has_split_brain),
    ))?;
    Ok(if different > 0 {
        ExitKind::Findings
    } else if stop.is_requested() {
        ExitKind::Untested
    } else {
        ExitKind::Success
    })
}
