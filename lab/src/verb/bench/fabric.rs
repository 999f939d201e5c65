//! `fencelab bench fabric`: compares transports for the interconnect of a cluster.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::{Args, Parser, ValueEnum};
use fencelab_fabric::bench::{
    self, BenchParts, BenchPlan, BenchSettings, FabricReport, HostInspection, PlannedNetwork, ProbeScope,
    TransportResults,
};
use fencelab_fabric::load::OfferedLoad;
use fencelab_fabric::survey::SharedNetwork;
use fencelab_fabric::transport::{Error, RdmaPriority, TransportKind, WaitMode};
use fencelab_fabric::{BenchStop, NodePlacement};

use super::baseline::{FabricBaseline, read_report};
use super::fabric_progress::FabricProgress;
use super::hosts::{self, HostArgs};
use super::node::{parse_address, worker_command};
use super::recorded_load::RecordedLoad;
use super::sizes::{SizeSweep, all_sizes, parse_sweep};
use super::transports::{TransportGroup, choose_kinds, kinds, names_ipoib, parse_transports};
use crate::exit::{ExitKind, VerbError};
use crate::report::fabric::{self as render, BaselineComparison, FabricChange};
use crate::report::history;
use crate::terminal::{self, ColorChoice, TermPainter};
use crate::{output, signals};

/// The text below the options of `bench fabric --help`.
pub(super) const EXAMPLES: &str = "\
Examples:
  fencelab bench fabric --quick
      Shows only which token timeouts hold in a few short runs, with all nodes on this machine.
  fencelab bench fabric --hosts a,b,c --html now.html
      Starts a node on each host over ssh, and measures UDP, TCP and RDMA on every network that the hosts share.
  fencelab bench fabric --hosts a,b,c --transport rdma,ipoib
      Compares only RDMA with IPoIB.
  fencelab bench fabric --hosts a,b,c --check
      Only lists the networks and the comparisons, sends one RC message over each, and names the settings that would spoil the result.
  fencelab bench fabric --hosts a,b --transport rc --parts one-sided --sizes 2..8M --queue-pairs 1,4 --baseline write_bw.txt
      Measures RDMA write and read over all sizes, and shows the figures of `ib_write_bw -a` beside them.
  fencelab bench fabric --parts pairs,rings --baseline before.json
      Says whether latency, throughput and loss are worse than in an earlier run.

Exit codes: 0 every transport named in --transport was measured (without that option, those that the machine lacks are skipped); \
1 the fabric is worse than the baseline, or --check has found something; 4 the baseline cannot be compared; 5 a transport or a node failed, or none of the default transports could be measured; 8 a transport \
named in --transport or a network named in --network was not measured, a firewall blocks IPoIB, RDMA and ipoib are named but cannot be compared, a part has no counterpart in the baseline, the comparison is undecided with --strict, or SIGINT or SIGTERM interrupted the bench. Beside the network that gives the answer, others are optional. What was measured is always reported and written.";

/// Options of `bench fabric`.
#[derive(Args, Debug)]
pub(crate) struct FabricArgs {
    /// The transports to measure: udp, multicast, tcp (together: ip), rc, ud (together: rdma), ipoib, corosync-knet, corosync-udpu
    /// (together: corosync).
    ///
    /// ipoib is UDP and TCP over the real IPoIB interfaces, if the nodes have them. Otherwise it stands for ipoib-ud and ipoib-rc, which
    /// are an emulation of IPoIB in user space. The transports of corosync are rings of real corosync; they imply --namespaces.
    ///
    /// If a transport that is named here cannot be measured, the exit code is 8, or 5 if none can. Without this option, the bench
    /// tries udp, tcp and rdma with --hosts, and otherwise ip, rdma and ipoib. It skips those that the machines lack.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_transports)]
    transport: Vec<TransportGroup>,
    #[command(flatten)]
    hosts: HostArgs,
    /// Measure nothing: only list the networks, the comparisons of RDMA with IP, and the settings of the hosts that would spoil the result.
    ///
    /// It also sends one RC message over each network with RDMA, and shows the device, port, partition and GID of each host.
    #[arg(long, conflicts_with_all = ["namespaces", "json", "html", "baseline", "history"])]
    check: bool,
    /// Only search for the lowest token timeout that holds in three runs, in the first way of --waiting.
    ///
    /// No other part runs. The option has no effect if --parts leaves out `timeout`.
    #[arg(long)]
    quick: bool,
    /// Put each node into network namespaces of its own on this machine, with a link between them. Needs root, or user namespaces.
    #[arg(long, conflicts_with_all = ["node", "ip"])]
    namespaces: bool,
    /// Also run corosync's own benchmark cpgbench, built from corosync's source, and show its results.
    #[arg(long, value_name = "FILE")]
    cpgbench: Option<PathBuf>,
    /// How a node waits for messages: it sleeps until one comes (events), or looks for one all the time (polled).
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = [WaitingName::Events, WaitingName::Polled])]
    waiting: Vec<WaitingName>,
    /// The number of nodes, all on this machine.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=64))]
    nodes: u8,
    /// The address of a node on another machine, where `fencelab bench node` runs. Give it once for each node.
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address, conflicts_with_all = ["nodes", "ip"])]
    node: Vec<SocketAddr>,
    /// The address of this machine that its nodes use.
    #[arg(long, default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    ip: IpAddr,
    /// The name of the RDMA adapter, such as mlx5_0. Without it, the one with the address is used.
    #[arg(long, visible_alias = "adapter", value_name = "NAME")]
    device: Option<String>,
    /// The traffic class of RDMA packets, as in perftest. On RoCE it is 4 times the DSCP of the lossless queue, such as 104 for 26.
    #[arg(long, value_name = "0-255", default_value_t = 0)]
    tclass: u8,
    /// The service level of RDMA packets, as in perftest.
    #[arg(long, value_name = "0-15", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=15))]
    sl: u8,
    /// The sizes of messages, in bytes or with K or M. A range such as 2..8M doubles the size at each step, as perftest -a does.
    #[arg(long, value_delimiter = ',', default_values = ["64", "1024", "65536"], value_parser = parse_sweep)]
    sizes: Vec<SizeSweep>,
    /// The numbers of queue pairs with which the part one-sided measures bandwidth.
    #[arg(long, value_name = "COUNTS", value_delimiter = ',', default_values_t = [1], value_parser = clap::value_parser!(u8).range(1..=64))]
    queue_pairs: Vec<u8>,
    /// What each node of the ring sends: nothing (idle), a number of messages per second, as many as possible (flood), or as many as
    /// possible from the first node only (flood-one), as cpgbench does.
    #[arg(long, value_delimiter = ',', default_values_t = [String::from("idle"), String::from("100"), String::from("flood")], value_parser = check_offer)]
    offer: Vec<String>,
    /// Send what the nodes of a recorded cluster sent, instead of --offer: a transcript of corosync, RoCE, InfiniBand or IP
    /// (docs/fabric/captures.md).
    #[arg(long, value_name = "FILE")]
    load: Option<PathBuf>,
    /// The parts of the bench to run.
    #[arg(long, value_delimiter = ',', value_enum, default_values_t = [BenchPart::Pairs, BenchPart::OneSided, BenchPart::Rings, BenchPart::Locks, BenchPart::Timeout, BenchPart::Detection])]
    parts: Vec<BenchPart>,
    /// How often everything is measured. A comparison with a baseline needs five runs.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    repeat: u16,
    /// The duration of each run, in seconds.
    #[arg(long, default_value_t = 1.0, value_parser = parse_seconds)]
    seconds: f64,
    /// The number of round trips in a ping-pong.
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u64).range(1..))]
    iterations: u64,
    /// The number of round trips before the measured ones, which do not count.
    #[arg(long, default_value_t = 200)]
    warm_up: u64,
    /// The token timeout while the ring is measured, in milliseconds. corosync 3.1.7 uses 3000 unless it is configured otherwise.
    #[arg(long, default_value_t = 1000.0, value_parser = parse_milliseconds)]
    token: f64,
    /// The token timeout for the detection of failures, in milliseconds.
    #[arg(long, default_value_t = 250.0, value_parser = parse_milliseconds)]
    detection_token: f64,
    /// The longest packet of the ring, in bytes. Longer messages are split.
    #[arg(long, default_value_t = 1408, value_parser = parse_packet_size)]
    packet: usize,
    /// Compare with the JSON report of an earlier run, and fail if the fabric is worse. The output of perftest
    /// or qperf is only shown beside ours. Give it once for each file.
    #[arg(long, value_name = "FILE")]
    baseline: Vec<PathBuf>,
    /// End with 8 if noise leaves the comparison with the baseline undecided. Without it, that ends with 0.
    #[arg(long, requires = "baseline")]
    strict: bool,
    /// Measure nothing: show this JSON report, or compare it with --baseline.
    #[arg(long, visible_alias = "from-report", value_name = "FILE", conflicts_with_all = ["check", "quick", "transport", "parts", "load", "node", "hosts"])]
    report: Option<PathBuf>,
    /// Write the comparison with the baseline to this file as JUnit XML.
    #[arg(long, value_name = "FILE", requires = "baseline")]
    junit: Option<PathBuf>,
    /// Write the key figures to this file for github-action-benchmark (customSmallerIsBetter).
    #[arg(long, value_name = "FILE")]
    history: Option<PathBuf>,
    /// Write the results to this file as JSON (docs/fabric/README.md).
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the results to this file as a page with charts.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    color: ColorChoice,
}

/// Over what the load of a recorded cluster goes.
#[derive(Args, Debug)]
pub(crate) struct ReplayLoadArgs {
    /// Send what the nodes of a recorded cluster sent over these transports. Streams keep their pace, and requests wait for their
    /// replies. `bench fabric --load` does the same with all options of the bench.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_transports, help_heading = "A cluster's load")]
    pub(crate) transport: Vec<TransportGroup>,
    /// The address of a node on another machine, where `fencelab bench node` runs. Give it once for each node; without it, all nodes are
    /// on this machine.
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_address, requires = "transport", help_heading = "A cluster's load")]
    node: Vec<SocketAddr>,
    /// Write the results to this file as JSON.
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
    /// Write the results to this file as a web page.
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
}

/// How messages are awaited.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum WaitingName {
    Events,
    Polled,
}

impl std::fmt::Display for WaitingName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(WaitMode::from(*self).name())
    }
}

impl From<WaitingName> for WaitMode {
    fn from(name: WaitingName) -> Self {
        match name {
            WaitingName::Events => Self::Events,
            WaitingName::Polled => Self::Polled,
        }
    }
}

/// A part of the bench.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum BenchPart {
    /// Latency and throughput between two nodes, as perftest and qperf measure them.
    Pairs,
    /// Latency and bandwidth of RDMA write and read between two nodes, for the transport rc.
    OneSided,
    /// Token rotation and message delivery of a ring under each load.
    Rings,
    /// Small requests and replies among all nodes, as a lock manager makes them, with and without contention.
    Locks,
    /// The lowest token timeout at which no healthy node is taken for failed.
    Timeout,
    /// How long it takes until a killed, frozen or disconnected node is out of the ring.
    Detection,
}

impl std::fmt::Display for BenchPart {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Pairs => "pairs",
            Self::OneSided => "one-sided",
            Self::Rings => "rings",
            Self::Locks => "locks",
            Self::Timeout => "timeout",
            Self::Detection => "detection",
        })
    }
}

fn parse_packet_size(text: &str) -> Result<usize, String> {
    match text.parse() {
        // A commit token of 64 nodes has to go through.
        Ok(bytes @ 1024..=65_507) => Ok(bytes),
        _ => Err(String::from("bytes of a packet: 1024 to 65507")),
    }
}

fn parse_seconds(text: &str) -> Result<f64, String> {
    let seconds = text.parse().ok().filter(|seconds| (0.05..=3600.0).contains(seconds));
    seconds.ok_or_else(|| String::from("seconds: 0.05 to 3600"))
}

fn parse_milliseconds(text: &str) -> Result<f64, String> {
    let milliseconds = text.parse().ok().filter(|milliseconds| (1.0..=600_000.0).contains(milliseconds));
    milliseconds.ok_or_else(|| String::from("milliseconds: 1 to 600000"))
}

/// Validates an offer, and returns it as it was typed.
fn check_offer(text: &str) -> Result<String, String> {
    parse_offer(text).map(|_| text.to_owned())
}

fn parse_offer(text: &str) -> Result<OfferedLoad, String> {
    match text {
        "idle" => Ok(OfferedLoad::Nothing),
        "flood" => Ok(OfferedLoad::Flood),
        "flood-one" => Ok(OfferedLoad::FloodOne),
        rate => match rate.parse() {
            Ok(rate) if (0.01..=1e7).contains(&rate) => Ok(OfferedLoad::Rate(rate)),
            _ => Err(String::from(
                "an offer is `idle`, `flood`, `flood-one`, or messages a second: 0.01 to 10000000",
            )),
        },
    }
}

pub(super) fn run(args: &FabricArgs) -> Result<ExitKind, VerbError> {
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
pub(crate) fn replay(load_args: &ReplayLoadArgs, path: &Path) -> Result<ExitKind, VerbError> {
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
        json: load_args.json.clone(),
        html: load_args.html.clone(),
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

/// The report files that a benchmark writes besides standard output.
pub(super) struct ReportFiles {
    json: Option<PathBuf>,
    html: Option<PathBuf>,
    junit: Option<PathBuf>,
    history: Option<PathBuf>,
    started: String,
}

impl ReportFiles {
    /// Checks now that the files can be written, so that a long benchmark does not fail at its end.
    fn from_args(args: &FabricArgs) -> Result<Self, VerbError> {
        for path in [&args.json, &args.html, &args.junit, &args.history].into_iter().flatten() {
            output::check_writable(path, true)?;
        }
        let now = jiff::Timestamp::now();
        let started = jiff::Timestamp::from_second(now.as_second()).unwrap_or(now).to_string();
        Ok(Self {
            json: args.json.clone(),
            html: args.html.clone(),
            junit: args.junit.clone(),
            history: args.history.clone(),
            started,
        })
    }

    /// Adds the start time and the command line to a new report, and writes every file that can be written.
    pub(super) fn write(
        &self,
        report: &mut FabricReport,
        comparison: Option<&BaselineComparison>,
        exit: ExitKind,
    ) -> Result<(), VerbError> {
        if report.started.is_empty() {
            (report.started, report.command) = (self.started.clone(), command());
        }

        let mut results = Vec::new();
        if let Some(path) = &self.json {
            results.push(output::to_file(path, render::json(report, comparison, exit)?.as_bytes()));
        }
        if let Some(path) = &self.html {
            results.push(output::to_file(path, render::page(report, comparison).as_bytes()));
        }
        if let (Some(path), Some(comparison)) = (&self.junit, comparison) {
            results.push(output::to_file(path, render::junit(comparison)?.as_bytes()));
        }
        if let Some(path) = &self.history {
            results.push(history::write(path, &render::history(report)));
        }
        results.into_iter().collect()
    }
}

fn read_baseline(args: &FabricArgs) -> Result<FabricBaseline, VerbError> {
    let baseline = FabricBaseline::read(&args.baseline)?;
    if (args.junit.is_some() || args.strict) && baseline.report.is_none() {
        let option = if args.strict { "--strict" } else { "--junit" };
        let words = format!(
            "{option} needs a report of `bench fabric` as --baseline: other tools' figures are not judged"
        );
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    Ok(baseline)
}

fn show_stored(args: &FabricArgs, path: &Path) -> Result<ExitKind, VerbError> {
    let files = ReportFiles::from_args(args)?;
    publish(&mut read_report(path)?, read_baseline(args)?, None, &files, args)
}

/// Prints and writes the results, and returns the exit code. `gap` is the code for what could not be measured, which
/// counts unless the baseline has shown something graver.
fn publish(
    report: &mut FabricReport,
    baseline: FabricBaseline,
    gap: Option<ExitKind>,
    files: &ReportFiles,
    args: &FabricArgs,
) -> Result<ExitKind, VerbError> {
    let has_tools = !baseline.tools.is_empty();
    if has_tools {
        report.other_tools = baseline.tools;
    }
    let comparison = baseline.report.map(|before| BaselineComparison::new(&before, report, args.strict));

    let pen = TermPainter::stdout(args.color);
    let printed =
        output::to_stdout(render::terminal(report, comparison.as_ref(), pen, terminal::width()).as_bytes());
    let result = judge(report, comparison.as_ref(), has_tools).map(|exit| match exit {
        ExitKind::Findings => exit,
        _ => gap.unwrap_or(exit),
    });
    files.write(
        report,
        comparison.as_ref(),
        result.as_ref().map_or_else(|failure| failure.exit, |exit| *exit),
    )?;
    printed.and(result)
}

/// Returns the exit code of the comparison with the baseline.
fn judge(
    report: &FabricReport,
    comparison: Option<&BaselineComparison>,
    has_tools: bool,
) -> Result<ExitKind, VerbError> {
    match comparison {
        Some(BaselineComparison { verdict: FabricChange::Worse, .. }) => Ok(ExitKind::Findings),
        _ if report.interrupted => Ok(ExitKind::Untested),
        Some(BaselineComparison { refused: Some(why), .. }) => Err(VerbError::new(ExitKind::Refused, why)),
        _ if has_tools && report.beside_tools().iter().all(|row| row.ours.is_none()) => {
            let words = "this run has measured nothing that the other tools have: the transport, the size, the queue \
                         pairs and the way of waiting must be the same, and either both or neither must be emulated";
            Err(VerbError::new(ExitKind::Refused, words))
        }
        Some(comparison) if comparison.lacks_answer() => Ok(ExitKind::Untested),
        _ => Ok(ExitKind::Success),
    }
}

/// Runs the whole bench: inspects the hosts, chooses the transports, measures, and reports. `recorded` replaces the
/// load of `--offer`.
fn measure(args: &FabricArgs, recorded: Option<RecordedLoad>) -> Result<ExitKind, VerbError> {
    let files = ReportFiles::from_args(args)?;
    let baseline = read_baseline(args)?;
    let recorded_figures = recorded.as_ref().map(RecordedLoad::figures);
    let stop = fencelab_suites::StopHandle::default();
    let stop_flag = stop.clone();
    let mut plan =
        BenchPlan { stop: BenchStop::when(move || stop_flag.is_requested()), ..plan(args, recorded)? };
    signals::ask_to_stop(stop)?;
    let (inspection, lacks_ipoib) = inspect(args, &plan)?;
    choose_transports(&mut plan, args, &inspection);
    let needs_comparison = args.hosts.is_used() && names_ipoib(&args.transport);
    if args.check {
        return hosts::print_check(&inspection, &plan, needs_comparison);
    }
    hosts::announce(&inspection, &plan, args.hosts.is_used())?;
    let lacks_named_network = lacks_ipoib || inspection.networks.len() < args.hosts.network.len();
    if inspection.has_old_node {
        leave_out_new_parts(&mut plan.parts, &args.parts)?;
    }

    let pen = TermPainter::stdout(args.color);
    let mut progress = FabricProgress::begin(&plan, &files, pen);
    let measured = bench::run(&plan, &mut progress);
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
        Some(ExitKind::Network)
    } else if lacks_named_network
        || are_named && !missing.is_empty()
        || needs_comparison && render::lacks_comparison(&report)
    {
        Some(ExitKind::Untested)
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

/// Looks at the hosts. Also returns whether the run needs their real IPoIB, which cannot be measured.
fn inspect(args: &FabricArgs, plan: &BenchPlan) -> Result<(HostInspection, bool), VerbError> {
    // Nodes on loopback measure no wire, so their settings do not matter.
    let mut inspection = if plan.nodes.is_remote() || args.check || !args.ip.is_loopback() {
        bench::inspect(&plan.nodes, &args.hosts.network, &plan.stop).map_err(to_failure)?
    } else {
        HostInspection::of_loopback()
    };
    // If `ipoib` is named, the hosts' IPoIB network is measured even if the nodes were given addresses of another one.
    let mut lacks_ipoib = false;
    if names_ipoib(&args.transport) && !inspection.is_ipoib_blocked() {
        if let Some(network) = inspection.other_ipoib.take() {
            inspection.networks.push(network);
        }
        if let Some(warning) = inspection.unused_ipoib() {
            lacks_ipoib = plan.nodes.is_remote();
            inspection.warnings.push(warning);
        }
    }
    let (kinds, on_ipoib) = choose_kinds(&args.transport, args.hosts.is_used(), has_ipoib(&inspection));
    let has_rdma = kinds.iter().any(|kind| kind.is_rdma());
    let has_ip = !on_ipoib.is_empty() || kinds.iter().any(|kind| !kind.is_rdma());
    // A blocked IPoIB leaves open what the user has asked by name, or the comparison.
    let needs_ipoib = !on_ipoib.is_empty() || has_rdma && has_ip || inspection.are_networks_named && has_ip;
    lacks_ipoib |= needs_ipoib && inspection.is_ipoib_blocked();
    if has_rdma {
        inspection.focus_on_ipoib(args.device.as_deref());
    } else {
        inspection.networks.retain(|network| network.subnet.is_some());
    }

    // RDMA is required if the user has named one of its transports, or a device.
    let requires_rdma = has_rdma && !args.transport.is_empty() || args.device.is_some();
    let scope = match (args.check, requires_rdma) {
        (true, true) => ProbeScope::Required,
        (true, false) => ProbeScope::All,
        (false, _) => ProbeScope::ForPlan,
    };
    if scope == ProbeScope::Required {
        inspection.require_rdma(args.device.as_deref());
    }
    if has_rdma {
        inspection.probe_rdma(plan, scope).map_err(to_failure)?;
    }
    Ok((inspection, lacks_ipoib))
}

/// Returns whether the hosts share real IPoIB. If it is blocked, an emulation must not take its place.
fn has_ipoib(inspection: &HostInspection) -> bool {
    inspection.networks.iter().any(SharedNetwork::is_ipoib) || inspection.is_ipoib_blocked()
}

/// Returns the transports that were unavailable or have no result.
fn not_measured(kinds: &[TransportKind], report: &FabricReport) -> Vec<TransportKind> {
    let is_measured = |kind: TransportKind| {
        let entries = || report.transports.iter().filter(|tested| tested.kind == kind && !tested.optional);
        entries().any(TransportResults::has_figures) && entries().all(|tested| tested.unavailable.is_none())
    };
    kinds.iter().copied().filter(|kind| !is_measured(*kind)).collect()
}

/// Leaves out what a node of an earlier version cannot measure, unless the user has chosen it.
fn leave_out_new_parts(parts: &mut BenchParts, chosen: &[BenchPart]) -> Result<(), VerbError> {
    // The default of `--parts` is the list of all parts.
    let has_chosen_parts = chosen != BenchPart::value_variants();
    if (parts.locks || parts.one_sided) && has_chosen_parts {
        let words = "the parts `locks` and `one-sided` need this version of fencelab on every node";
        return Err(VerbError::new(ExitKind::Network, words));
    }
    (parts.locks, parts.one_sided) = (false, false);
    Ok(())
}

/// Completes the plan with the transports, which depend on the networks that were found.
fn choose_transports(plan: &mut BenchPlan, args: &FabricArgs, inspection: &HostInspection) {
    let (kinds, on_ipoib) = choose_kinds(&args.transport, args.hosts.is_used(), has_ipoib(inspection));
    if args.hosts.is_used() || inspection.networks.len() > 1 {
        plan.networks =
            PlannedNetwork::assign(&inspection.networks, &kinds, on_ipoib, args.device.as_deref());
    }
    if !inspection.are_networks_named {
        PlannedNetwork::mark_optional(&mut plan.networks);
    }
    plan.kinds = on_ipoib.iter().filter(|kind| !kinds.contains(kind)).chain(&kinds).copied().collect();
    plan.warnings.clone_from(&inspection.warnings);
    plan.notes.clone_from(&inspection.notes);
    plan.tuning = inspection.tuning();
}

/// Returns the plan without its transports.
fn plan(args: &FabricArgs, recorded: Option<RecordedLoad>) -> Result<BenchPlan, VerbError> {
    let nodes = match &args.node[..] {
        [] if args.hosts.is_used() => args.hosts.placement()?,
        [] if uses_namespaces(args) => {
            NodePlacement::Apart { count: args.nodes.into(), command: worker_command()? }
        }
        [] => NodePlacement::Here { count: args.nodes.into(), command: worker_command()?, ip: args.ip },
        [_] => {
            return Err(VerbError::new(
                ExitKind::Usage,
                String::from("one --node is not enough: a ring needs two nodes or more"),
            ));
        }
        many => NodePlacement::There(many.to_vec()),
    };
    let count = match &nodes {
        NodePlacement::Here { count, .. } | NodePlacement::Apart { count, .. } => *count,
        NodePlacement::There(addresses) => addresses.len(),
        NodePlacement::Hosts { hosts, .. } => hosts.len(),
    };
    let offers = match recorded {
        Some(recorded) => vec![recorded.into_offer(count)?],
        None => args.offer.iter().filter_map(|text| parse_offer(text).ok()).collect(),
    };
    let has = |part| args.parts.contains(&part);
    Ok(BenchPlan {
        nodes,
        kinds: Vec::new(),
        networks: Vec::new(),
        all_networks: args.hosts.is_used() && args.hosts.network.is_empty() && args.device.is_none(),
        warnings: Vec::new(),
        notes: Vec::new(),
        tuning: Vec::new(),
        waitings: args.waiting.iter().copied().map(WaitMode::from).collect(),
        device: args.device.clone(),
        settings: BenchSettings {
            nodes: count,
            sizes: all_sizes(&args.sizes),
            repeat: args.repeat.into(),
            iterations: args.iterations,
            warm_up: args.warm_up,
            seconds: args.seconds,
            token_ms: args.token,
            detection_token_ms: args.detection_token,
            packet: args.packet,
            priority: RdmaPriority { traffic_class: args.tclass, service_level: args.sl },
        },
        queue_pairs: args.queue_pairs.iter().copied().map(usize::from).collect(),
        offers,
        parts: BenchParts {
            pairs: has(BenchPart::Pairs),
            one_sided: has(BenchPart::OneSided),
            rings: has(BenchPart::Rings),
            locks: has(BenchPart::Locks),
            timeout: has(BenchPart::Timeout),
            detection: has(BenchPart::Detection),
        },
        cpgbench: args.cpgbench.as_deref().map(program).transpose()?,
        quick: args.quick,
        stop: BenchStop::default(),
    })
}

/// Returns whether each node gets namespaces of its own. A build without corosync reports those transports as
/// unavailable, and needs no namespaces for the others.
fn uses_namespaces(args: &FabricArgs) -> bool {
    args.namespaces
        || cfg!(feature = "corosync") && kinds(&args.transport).iter().any(|kind| kind.is_corosync())
}

/// Returns the absolute path of a program, which it needs inside namespaces.
fn program(path: &Path) -> Result<PathBuf, VerbError> {
    let failure = |error| VerbError::new(ExitKind::Input, format!("{}: {error}", path.display()));
    path.canonicalize().map_err(failure)
}

fn to_failure(error: Error) -> VerbError {
    let exit = match error {
        Error::NoDevice(_) | Error::System { .. } => ExitKind::Network,
        Error::Unfit(_) => ExitKind::System,
        Error::Stopped => ExitKind::Untested,
    };
    VerbError::new(exit, error.to_string())
}

/// Returns the command line. None of its options takes a secret.
fn command() -> String {
    let args = std::env::args().skip(1);
    std::iter::once(String::from("fencelab")).chain(args).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_node_is_spared_the_new_parts_unless_they_were_chosen() {
        let mut parts = BenchParts {
            pairs: true,
            one_sided: true,
            rings: true,
            locks: true,
            timeout: true,
            detection: true,
        };
        assert!(leave_out_new_parts(&mut parts, &[BenchPart::Pairs, BenchPart::Locks]).is_err());
        assert!(leave_out_new_parts(&mut parts, BenchPart::value_variants()).is_ok());
        assert!(parts.pairs && parts.rings && !parts.locks && !parts.one_sided);
    }
}
