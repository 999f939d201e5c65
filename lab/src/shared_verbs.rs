//! Dispatches the verbs that serve several products: `replay`, `import` and `show`.

use std::path::Path;

use clap::Args;
use fencelab_agent_verbs::verb::import::{self, ImportArgs, MeasurementFormat};
use fencelab_agent_verbs::verb::replay::{self, ReplayArgs};
use fencelab_agent_verbs::verb::show::{self, ShowArgs, reports as agents};
use fencelab_cluster_verbs::saved_reports as cluster;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::envelope::{ReportHead, ReportKind};
use fencelab_common::terminal::TermPainter;
use fencelab_fabric_verbs::verb::fabric::{self, ReplayLoadArgs};
use fencelab_fabric_verbs::{saved_report, tool_output};

// The options of `replay`, for a device or for the load of a cluster.
#[derive(Args, Debug)]
pub(crate) struct AnyReplayArgs {
    #[command(flatten)]
    load: ReplayLoadArgs,
    #[command(flatten)]
    common: ReplayArgs,
}

pub(crate) fn replay(args: AnyReplayArgs) -> Result<ExitKind, VerbError> {
    if !args.load.is_given() {
        return replay::run(args.common);
    }
    let (file, reports) = args.common.for_load()?;
    fabric::replay(&args.load, file, reports)
}

pub(crate) fn import(args: ImportArgs) -> Result<ExitKind, VerbError> {
    import::run(args, MeasurementFormat { recognise: tool_output::recognise, to_json: tool_output::to_json })
}

pub(crate) fn show(args: &ShowArgs) -> Result<ExitKind, VerbError> {
    show::run(args, render_report)
}

fn render_report(
    path: &Path,
    head: ReportHead,
    verbose: bool,
    pen: TermPainter,
) -> Result<String, VerbError> {
    match head.kind {
        ReportKind::Test => agents::test(path, verbose, pen),
        ReportKind::Replay => agents::replay(path, head, pen),
        ReportKind::BenchAgent => agents::timings(path, head, pen),
        ReportKind::Compare => agents::comparison(path, head, pen),
        ReportKind::Verify => agents::verification(path, head, pen),
        ReportKind::Check => cluster::check(path, pen),
        ReportKind::Drill => cluster::drill(path, pen),
        ReportKind::Ocf => cluster::ocf(path, head, pen),
        ReportKind::Quorum => cluster::quorum(path, head, pen),
        ReportKind::BenchFabric => saved_report::render(path, head, pen),
    }
}
