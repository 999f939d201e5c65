//! Compares latency and message rate over verbs, TCP and UDP with perftest, qperf and sockperf, on loopback
//! and between two guests with soft-RoCE.

use anyhow::Result;
use clap::Parser;
use fencelab_benches::interconnect::{
    FabricBench, GuestPair, LinkFigures, LoopbackPair, MachinePair, MeasuringTool, Perftest, Qperf, Sockperf,
    TrafficPattern,
};
use fencelab_benches::table::ResultTable;
use fencelab_benches::{median, peer, rounds};
use fencelab_guest::Kernel;

/// Latency and message rate beside perftest, qperf and sockperf.
#[derive(Parser)]
struct InterconnectArgs {
    /// How often each is measured, in turn with the others; the median of the ratios counts. On a shared machine, single
    /// measurements differ by more than the target allows, so a row that is near its target gets up to four times as many.
    #[arg(long, default_value_t = 11)]
    rounds: usize,
    /// Only one table: on loopback, sends between guests, or write and read between guests.
    #[arg(long, value_parser = ["guests", "loopback", "one-sided"])]
    only: Option<String>,
    /// What the guests boot: Debian's kernel in QEMU's emulation, or User-Mode Linux, which is faster and built first.
    #[arg(long, default_value = "debian", value_parser = ["debian", "uml"])]
    kernel: String,
    /// Only this transport.
    #[arg(long, value_parser = ["udp", "tcp", "rc", "ud"])]
    transport: Option<String>,
    /// Only this way of waiting.
    #[arg(long, value_parser = ["events", "polled"])]
    waiting: Option<String>,
    /// Only messages of these sizes.
    #[arg(long, value_delimiter = ',')]
    sizes: Vec<usize>,
    /// Put the tables into benches/README.md.
    #[arg(long)]
    write: bool,
}

/// The factor by which our figures may be worse than theirs.
const WITHIN: f64 = 1.1;

/// The factor up to which the latency of a row with a stated limit does not fail. Its cell still shows the missed target.
const STATED_LIMIT: f64 = 1.2;

/// The factor by which an undecided row may get more rounds.
const UNDECIDED_FACTOR: usize = 4;

/// One combination of transport, waiting and size, with the tools that can measure it.
struct ComparisonRow<'a> {
    subject: TrafficPattern,
    peers: Vec<&'a dyn MeasuringTool>,
    /// The figures of each round, beginning with ours.
    measured: Vec<Vec<LinkFigures>>,
}

impl ComparisonRow<'_> {
    /// Returns our latency and that of the tool at this place of a round.
    fn latency(&self, tool_index: usize) -> PairedFigures {
        let medians = PairedFigures::collect(self, tool_index, |figures| figures.median);
        // qperf reports only the mean.
        if medians.is_empty() {
            PairedFigures::collect(self, tool_index, |figures| figures.mean)
        } else {
            medians
        }
    }

    /// Returns our message rate and that of the tool at this place of a round. sockperf reports none.
    fn rate(&self, tool_index: usize) -> PairedFigures {
        PairedFigures::collect(self, tool_index, |figures| figures.rate)
    }

    /// Returns whether the rounds so far clearly meet or miss each target.
    fn is_decided(&self) -> bool {
        (1..=self.peers.len()).all(|tool_index| {
            let rate = self.rate(tool_index);
            rounds::is_decided(&self.latency(tool_index).ratios(), WITHIN)
                && (rate.is_empty() || rounds::is_decided(&rate.ratios(), 1.0 / WITHIN))
        })
    }
}

fn main() -> Result<()> {
    let options = InterconnectArgs::parse();
    let wanted = |section: &str| options.only.as_deref().is_none_or(|only| only == section);
    let mut result = Ok(());
    if wanted("loopback") {
        let program = peer::program("fencelab")?.display().to_string();
        let ours = FabricBench::with_nodes(&program, &LoopbackPair)?;
        result = measure(&options, "loopback", &LoopbackPair, &ours, on_loopback());
    }
    if wanted("guests") || wanted("one-sided") {
        let kernel = if options.kernel == "uml" { Kernel::UserMode } else { Kernel::Debian };
        let guests = GuestPair::boot(&peer::program("fencelab")?, kernel)?;
        let ours = FabricBench::with_nodes("fencelab", &guests)?;
        for (section, rows) in [("guests", in_guests()), ("one-sided", one_sided())] {
            if wanted(section) {
                result = result.and(measure(&options, section, &guests, &ours, rows));
            }
        }
    }
    result
}

fn rows<'a>(
    transport: &'static str,
    waitings: &[&'static str],
    sizes: &[usize],
    peers: &[&'a dyn MeasuringTool],
) -> Vec<ComparisonRow<'a>> {
    let row = |waiting, bytes| ComparisonRow {
        subject: TrafficPattern { transport, operation: "send", waiting, bytes },
        peers: peers.to_vec(),
        measured: Vec::new(),
    };
    waitings.iter().flat_map(|waiting| sizes.iter().map(move |bytes| row(*waiting, *bytes))).collect()
}

fn on_loopback() -> Vec<ComparisonRow<'static>> {
    let both: [&dyn MeasuringTool; 2] = [&Sockperf, &Qperf];
    // The longest datagram has 65,507 bytes, and sockperf's longest message 65,506.
    let mut all = rows("udp", &["events"], &[64, 1024, 32_768], &both);
    all.extend(rows("tcp", &["events"], &[64, 1024, 32_768], &both));
    all
}

fn in_guests() -> Vec<ComparisonRow<'static>> {
    let mut all = rows("rc", &["events", "polled"], &[64, 1024, 65_536], &[&Perftest, &Qperf]);
    // A datagram of verbs has at most 4096 bytes. qperf's datagrams do not work over RoCE.
    all.extend(rows("ud", &["events", "polled"], &[64, 1024], &[&Perftest]));
    all.extend(rows("tcp", &["events"], &[64, 1024, 65_536], &[&Qperf]));
    all.extend(rows("udp", &["events"], &[64, 1024, 32_768], &[&Qperf]));
    all
}

/// perftest has no write that waits for events.
fn one_sided() -> Vec<ComparisonRow<'static>> {
    let rows_for = |operation, waitings: &[&'static str]| {
        let sends = rows("rc", waitings, &[64, 65_536], &[&Perftest]).into_iter();
        sends.map(move |row| ComparisonRow { subject: TrafficPattern { operation, ..row.subject }, ..row })
    };
    rows_for("write", &["polled"]).chain(rows_for("read", &["events", "polled"])).collect()
}

fn measure(
    options: &InterconnectArgs,
    section: &'static str,
    machines: &dyn MachinePair,
    ours: &dyn MeasuringTool,
    mut rows: Vec<ComparisonRow<'_>>,
) -> Result<()> {
    rows.retain(|row| options.transport.as_ref().is_none_or(|wanted| *wanted == row.subject.transport));
    rows.retain(|row| options.waiting.as_ref().is_none_or(|wanted| *wanted == row.subject.waiting));
    rows.retain(|row| options.sizes.is_empty() || options.sizes.contains(&row.subject.bytes));
    for round in 0..options.rounds * UNDECIDED_FACTOR {
        for row in rows.iter_mut().filter(|row| round < options.rounds || !row.is_decided()) {
            let mut tools: Vec<&dyn MeasuringTool> =
                std::iter::once(ours).chain(row.peers.iter().copied()).collect();
            // The order alternates, so that no tool always runs after the same other one.
            let backwards = round % 2 == 1;
            if backwards {
                tools.reverse();
            }
            let mut figures = Vec::new();
            for tool in tools {
                machines.settle()?;
                let found = tool.measure(machines, row.subject)?;
                let TrafficPattern { transport, operation, waiting, bytes } = row.subject;
                eprintln!(
                    "{section}, round {}: {transport} {operation} {waiting} {bytes}: {} {found:?}",
                    round + 1,
                    tool.name()
                );
                figures.push(found);
            }
            if backwards {
                figures.reverse();
            }
            row.measured.push(figures);
        }
    }
    let name = match section {
        "guests" => "interconnect-guests",
        "one-sided" => "interconnect-one-sided",
        _ => "interconnect-loopback",
    };
    let mut table = ResultTable::new(
        name,
        [
            "transport",
            "waiting",
            "bytes",
            "beside",
            "latency, µs",
            "theirs",
            "ratio",
            "messages/s",
            "theirs",
            "ratio",
            "target",
        ],
    );
    for row in &rows {
        for (index, tool) in row.peers.iter().enumerate() {
            show(&mut table, row, index + 1, tool.name());
        }
    }
    table.finish(options.write)
}

/// One figure of our benchmark and of another tool, from the rounds in which both have measured it.
struct PairedFigures {
    ours: Vec<f64>,
    theirs: Vec<f64>,
}

impl PairedFigures {
    /// Takes a figure from each round of a row. `tool_index` is the place of the other tool in a round.
    fn collect(row: &ComparisonRow<'_>, tool_index: usize, figure: fn(&LinkFigures) -> Option<f64>) -> Self {
        // On a busy machine, perftest prints `inf` and qperf prints 0, which are not valid figures.
        let is_valid = |value: f64| value.is_finite() && value > 0.0;
        let mut paired = Self { ours: Vec::new(), theirs: Vec::new() };
        for round in &row.measured {
            if let Some(ours) = round.first().and_then(figure)
                && let Some(theirs) = round.get(tool_index).and_then(figure)
                && is_valid(ours)
                && is_valid(theirs)
            {
                paired.ours.push(ours);
                paired.theirs.push(theirs);
            }
        }
        paired
    }

    fn is_empty(&self) -> bool {
        self.ours.is_empty()
    }

    /// Returns our figure divided by theirs, for each round.
    fn ratios(&self) -> Vec<f64> {
        self.ours.iter().zip(&self.theirs).map(|(ours, theirs)| ours / theirs).collect()
    }
}

/// Formats the median of some values, or a dash if there are none.
fn median_cell(values: &[f64], digits: usize) -> String {
    if values.is_empty() { String::from("–") } else { format!("{:.digits$}", median(values.to_vec())) }
}

/// Returns whether benches/README.md says that the latency of this row can miss its target. Only loopback has this row.
fn has_stated_limit(subject: TrafficPattern) -> bool {
    subject.transport == "tcp" && subject.bytes == 32_768
}

/// Adds the row that compares ours with one tool. It has the median of each figure, and the median of the
/// ratios of each round.
fn show(table: &mut ResultTable, row: &ComparisonRow<'_>, tool_index: usize, tool: &str) {
    let latency = row.latency(tool_index);
    let rate = row.rate(tool_index);
    let is_latency_met = !latency.is_empty() && median(latency.ratios()) <= WITHIN;
    let is_rate_met = rate.is_empty() || median(rate.ratios()) >= 1.0 / WITHIN;
    let is_within_limit =
        has_stated_limit(row.subject) && !latency.is_empty() && median(latency.ratios()) <= STATED_LIMIT;

    let what = if rate.is_empty() { "≤ 1.1" } else { "≤ 1.1, ≥ 1 / 1.1" };
    let target = if is_within_limit && is_rate_met {
        ResultTable::aim(what, is_latency_met)
    } else {
        table.target(what, is_latency_met && is_rate_met)
    };

    let TrafficPattern { transport, operation, waiting, bytes } = row.subject;
    table.row([
        if operation == "send" { transport.to_owned() } else { format!("{transport} {operation}") },
        waiting.to_owned(),
        bytes.to_string(),
        tool.to_owned(),
        median_cell(&latency.ours, 1),
        median_cell(&latency.theirs, 1),
        median_cell(&latency.ratios(), 2),
        median_cell(&rate.ours, 0),
        median_cell(&rate.theirs, 0),
        median_cell(&rate.ratios(), 2),
        target,
    ]);
}
