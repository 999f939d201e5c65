//! `fencelab bench fabric`: compares transports for the interconnect of a cluster.

mod args;
mod plan;
mod progress;
mod publish;

use std::path::Path;

use clap::Parser;
use fencelab_base::stop::StopHandle;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::signals;
use fencelab_common::terminal::TermPainter;
use fencelab_fabric::BenchStop;
use fencelab_fabric::bench::{self, BenchPlan, FabricReport, TransportResults};
use fencelab_fabric::judge::{FabricGate, RdmaGains};
use fencelab_fabric::transport::TransportKind;

use super::baseline::{FabricBaseline, read_report};
use super::hosts;
use super::recorded_load::RecordedLoad;
use super::transports::{kinds, names_ipoib};
use crate::report::MeasurementGap;
use args::{BenchPart, WaitingName};
use plan::{choose_transports, follow_order_of, inspect, leave_out_new_parts, plan, to_failure};
use progress::FabricProgress;
use publish::{ReportFiles, publish};

pub use args::{EXAMPLES, FabricArgs, ReplayLoadArgs};

pub fn run(args: &FabricArgs) -> Result<ExitKind, VerbError> {
    if let Some(path) = &args.report {
        return show_stored(args, path);
    }

    let recorded = match &args.load {
        Some(path) => Some(RecordedLoad::read(path)?),
        None => None,
    };
    measure(args, recorded)
}

/// Sends the load of a recorded cluster over other transports. It waits for events, as the cluster's own
/// engine does.
pub fn replay(
    load_args: &ReplayLoadArgs,
    path: &Path,
    reports: &ReportOptions,
) -> Result<ExitKind, VerbError> {
    let recorded = RecordedLoad::read(path)?;
    let defaults = DefaultFabricArgs::parse_from(["fencelab"]).args;
    let nodes = u8::try_from(recorded.nodes).unwrap_or(u8::MAX).max(2);
    // One run cannot show whether RDMA differs from IP by more than the noise.
    let kinds = kinds(&load_args.transport);
    let compares_rdma = kinds.len() > 1 && kinds.iter().any(|kind| kind.is_rdma());
    let args = FabricArgs {
        transport: load_args.transport.clone(),
        waiting: vec![WaitingName::Events],
        nodes,
        node: load_args.node.clone(),
        parts: vec![BenchPart::Rings],
        repeat: if compares_rdma { defaults.repeat } else { 1 },
        reports: reports.clone(),
        ..defaults
    };
    measure(&args, Some(recorded))
}

/// The options that nobody gave.
#[derive(Parser)]
struct DefaultFabricArgs {
    #[command(flatten)]
    args: FabricArgs,
}

fn read_baseline(args: &FabricArgs) -> Result<FabricBaseline, VerbError> {
    let baseline = FabricBaseline::read(&args.baseline)?;
    if args.strict && baseline.report.is_none() {
        let words = "--strict needs a report of `bench fabric` as --baseline, because the \
             figures of other tools are only shown and not judged";
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    Ok(baseline)
}

fn show_stored(args: &FabricArgs, path: &Path) -> Result<ExitKind, VerbError> {
    let files = ReportFiles::from_args(args)?;
    publish(&mut read_report(path)?, read_baseline(args)?, None, &files, args)
}

/// Runs the whole bench: inspects the hosts, chooses the transports, measures, and reports. `recorded` replaces the
/// load of `--offer`.
fn measure(args: &FabricArgs, recorded: Option<RecordedLoad>) -> Result<ExitKind, VerbError> {
    let files = ReportFiles::from_args(args)?;
    let baseline = read_baseline(args)?;
    let recorded_figures = recorded.as_ref().map(RecordedLoad::figures);
    let stop = StopHandle::default();
    let stop_flag = stop.clone();
    let mut plan =
        BenchPlan { stop: BenchStop::when(move || stop_flag.is_requested()), ..plan(args, recorded)? };
    if let Some(before) = &baseline.report {
        follow_order_of(before, &mut plan.nodes);
    }
    signals::ask_to_stop(stop)?;
    let (inspection, lacks_ipoib) = inspect(args, &plan)?;
    choose_transports(&mut plan, args, &inspection);
    let needs_comparison = args.hosts.is_used() && names_ipoib(&args.transport);
    if args.check {
        return hosts::print_check(&inspection, &plan, needs_comparison);
    }
    hosts::announce(&inspection, &plan);
    if args.hosts.is_used() && plan.networks.is_empty() {
        // If the baseline had a network, its loss is a result.
        if baseline.report.is_some() {
            return publish(
                &mut plan.empty_report(),
                baseline,
                Some(MeasurementGap::BrokenNetwork),
                &files,
                args,
            );
        }
        return Err(VerbError::new(
            ExitKind::Network,
            "no network connects all hosts; see the warnings above",
        ));
    }
    let lacks_named_network = lacks_ipoib || inspection.networks.len() < args.hosts.network.len();
    if inspection.has_old_node {
        leave_out_new_parts(&mut plan.parts, &args.parts)?;
    }

    let pen = TermPainter::stdout(args.color);
    let mut progress = FabricProgress::begin(&plan, &files, pen);
    let gate = FabricGate {
        baseline: baseline.report.as_ref(),
        is_strict: args.strict,
        saves_report: args.reports.json.is_some(),
    };
    let measured = bench::run(&plan, &gate, &mut progress);
    progress.end();
    let mut report = measured.map_err(to_failure)?;
    report.recorded = recorded_figures;
    if report.interrupted {
        return publish(&mut report, baseline, None, &files, args);
    }

    // A failure, or no result at all, is a problem of the network. A transport or network that is merely missing
    // matters only if the user has named it.
    let missing = not_measured(&plan.kinds, &report);
    let are_named = !args.transport.is_empty();
    let gap = if report.is_incomplete() || missing == plan.kinds {
        Some(MeasurementGap::BrokenNetwork)
    } else if lacks_named_network
        || are_named && !missing.is_empty()
        || needs_comparison && RdmaGains::why_none(&report).is_some()
    {
        Some(MeasurementGap::Missing)
    } else {
        None
    };

    let exit = publish(&mut report, baseline, gap, &files, args);
    print_not_measured(&missing, &report, are_named);
    exit
}

/// Names the transports that were not measured. `are_named` is whether `--transport` has asked for them.
fn print_not_measured(missing: &[TransportKind], report: &FabricReport, are_named: bool) {
    if missing.is_empty() {
        return;
    }
    let describe = |kind: &TransportKind| {
        let is_partly = report.transports.iter().any(|tested| tested.kind == *kind && tested.has_figures());
        format!("{}{}", kind.name(), if is_partly { " (in part)" } else { "" })
    };
    let names = missing.iter().map(describe).collect::<Vec<_>>().join(", ");
    if are_named {
        eprintln!("fencelab: named in --transport, but not measured: {names}");
    } else {
        eprintln!("Skipped: {names}. To require a transport, name it in --transport.");
    }
}

/// Returns the transports that were unavailable or have no result.
fn not_measured(kinds: &[TransportKind], report: &FabricReport) -> Vec<TransportKind> {
    let is_measured = |kind: TransportKind| {
        let entries = || report.transports.iter().filter(|tested| tested.kind == kind && !tested.optional);
        entries().any(TransportResults::has_figures) && entries().all(|tested| tested.unavailable.is_none())
    };
    kinds.iter().copied().filter(|kind| !is_measured(*kind)).collect()
}
