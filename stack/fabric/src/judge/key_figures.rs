//! The few figures that matter to a cluster. They lead a report, decide its comparison with a baseline, and
//! make up its history.

use crate::bench::{BenchSettings, CONTENDED, LoadKind, MeasuredCase, RunFigures, UNCONTENDED};

use super::change::{CostKind, FigureRuns};
use super::describe_load;
use super::loss::LossCount;
use super::measured::MeasuredTransport;
use super::replay::is_replayed;
use TimeStatistic::{Delay, Tail, Turn};
use fencelab_base::statistics::median;

/// A figure of some cases. A baseline is compared in all of them, and a summary shows one.
pub struct KeyFigure {
    /// Its name in the JSON. For a time or a rate, it is that of a figure of the runs.
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    /// Its unit.
    pub unit: &'static str,
    /// What it measures.
    pub kind: KeyKind,
    pub(super) is_measured_by: fn(&MeasuredCase) -> bool,
}

/// What a key figure measures, which decides how it is compared.
#[derive(Clone, Copy, PartialEq)]
pub enum KeyKind {
    /// A time.
    Time {
        /// The name of the quantiles that it comes from.
        distribution: &'static str,
        /// What it says about them.
        statistic: TimeStatistic,
    },
    /// A rate, with the unit of a million divided by it.
    Rate {
        /// That unit.
        inverse_unit: &'static str,
    },
    /// A share of the messages, with the figures that add up to it.
    Loss {
        /// The names of those figures.
        signs: &'static [&'static str],
    },
}

/// What a key figure says about the times of the messages in a run.
#[derive(Clone, Copy, PartialEq)]
pub enum TimeStatistic {
    /// The median of messages that wait for each other. No queue builds up, so the fastest one shows the link as well.
    Turn,
    /// The median or the mean of messages that are sent on a timer, and may queue.
    Delay,
    /// Their 99th percentile. It counts only in runs with enough messages.
    Tail,
}

/// With fewer messages in a run, the 99th percentile is only the slowest one.
const TAIL_MESSAGES_MIN: u64 = 100;

/// A reliable transport shows a loss only by sending something again.
const ALL_SIGNS: &[&str] =
    &["lost", "retransmits", "token_retransmits", "token_losses", "transport_retransmits", "lock_resends"];
/// Recorded messages may be few and long, so the packets that a transport repeats are counted apart.
const REPLAY_SIGNS: &[&str] = &["lost", "retransmits"];
/// The token of a replayed ring goes round thousands of times for each message, so its losses are counted apart too.
const TOKEN_SIGNS: &[&str] = &["token_retransmits", "token_losses"];

/// All key figures, in the order in which they are shown.
pub const KEY_FIGURES: &[KeyFigure] = &[
    time("latency_p50_us", "latency p50", "latency", Turn, |case| case.load == LoadKind::PingPong),
    bandwidth(|case| case.load == LoadKind::Stream && case.offer.is_none()),
    loss(|case| case.load == LoadKind::PingPong),
    time("latency_p50_us", "latency p50", "latency", Turn, |case| case.load == LoadKind::WriteLatency),
    time("read_p50_us", "round trip p50", "read", Turn, |case| case.load == LoadKind::ReadLatency),
    bandwidth(|case| case.load == LoadKind::Stream && case.offer.is_some()),
    bandwidth(|case| case.load == LoadKind::WriteStream),
    bandwidth(|case| case.load == LoadKind::ReadStream),
    time("rotation_p50_us", "token rotation p50", "rotation", Turn, is_calm_ring),
    // The token of a calm ring is mostly alone, so only the messages show what a slow link does to them.
    time("rtt_avg_us", "ordered round trip", "rtt", Delay, is_calm_ring),
    time("rtt_p99_us", "ordered round trip p99", "rtt", Tail, |case| {
        case.load == LoadKind::Ring && is_replayed(case)
    }),
    rate("messages_per_s", "ordered rate", "msg/s", "us/message", |case| {
        case.load == LoadKind::Ring && is_flood(case)
    }),
    loss(|case| case.load == LoadKind::Ring && !is_replayed(case)),
    time("lock_p50_us", "wait for a lock p50", "lock", Turn, is_free_lock),
    loss(is_free_lock),
    rate("locks_per_s", "rate of locks", "locks/s", "us/lock", |case| {
        case.offer.as_deref() == Some(CONTENDED)
    }),
    time("transfer_p50_us", "delay p50", "transfer", Delay, |case| case.load == LoadKind::Replay),
    time("transfer_p99_us", "delay p99", "transfer", Tail, |case| case.load == LoadKind::Replay),
    KeyFigure { kind: KeyKind::Loss { signs: REPLAY_SIGNS }, ..loss(is_replayed) },
    KeyFigure {
        name: "resent_percent",
        label: "packets resent",
        kind: KeyKind::Loss { signs: &["transport_retransmits"] },
        ..loss(is_replayed)
    },
    KeyFigure {
        name: "token_loss_percent",
        label: "loss of tokens",
        kind: KeyKind::Loss { signs: TOKEN_SIGNS },
        ..loss(|case| case.load == LoadKind::Ring && is_replayed(case))
    },
];

const fn time(
    name: &'static str,
    label: &'static str,
    distribution: &'static str,
    statistic: TimeStatistic,
    is_measured_by: fn(&MeasuredCase) -> bool,
) -> KeyFigure {
    KeyFigure { name, label, unit: "us", kind: KeyKind::Time { distribution, statistic }, is_measured_by }
}

const fn rate(
    name: &'static str,
    label: &'static str,
    unit: &'static str,
    inverse_unit: &'static str,
    is_measured_by: fn(&MeasuredCase) -> bool,
) -> KeyFigure {
    KeyFigure { name, label, unit, kind: KeyKind::Rate { inverse_unit }, is_measured_by }
}

const fn bandwidth(is_measured_by: fn(&MeasuredCase) -> bool) -> KeyFigure {
    rate("megabytes_per_s", "bandwidth", "MB/s", "us/MB", is_measured_by)
}

/// A stream has no such figure: its sender outruns any link, so a faster sender would lose more.
const fn loss(is_measured_by: fn(&MeasuredCase) -> bool) -> KeyFigure {
    KeyFigure {
        name: "loss_percent",
        label: "loss",
        unit: "%",
        kind: KeyKind::Loss { signs: ALL_SIGNS },
        is_measured_by,
    }
}

fn is_flood(case: &MeasuredCase) -> bool {
    matches!(case.offer.as_deref(), Some("flood" | "flood-one"))
}

fn is_calm_ring(case: &MeasuredCase) -> bool {
    case.load == LoadKind::Ring && !is_flood(case)
}

fn is_free_lock(case: &MeasuredCase) -> bool {
    case.load == LoadKind::Locks && case.offer.as_deref() == Some(UNCONTENDED)
}

impl KeyFigure {
    /// Chooses the case with the longest messages for a rate, and otherwise the one with the lightest load.
    pub fn choose<'a>(&self, cases: impl Iterator<Item = &'a MeasuredCase>) -> Option<&'a MeasuredCase> {
        let cases = cases.filter(|case| (self.is_measured_by)(case));
        match self.kind {
            KeyKind::Rate { .. } => cases.max_by_key(|case| case.bytes),
            // An idle ring has no size, and sends too little with corosync.
            _ => cases.min_by_key(|case| (is_flood(case), case.bytes == 0, case.bytes)),
        }
    }

    /// Returns its name for people, with the load of a case.
    pub fn title(&self, case: &MeasuredCase) -> String {
        format!("{} ({})", self.label, describe_load(case))
    }

    /// Returns its value in each run.
    pub fn runs(&self, case: &MeasuredCase, settings: &BenchSettings) -> Vec<f64> {
        match self.kind {
            KeyKind::Loss { signs } => {
                losses(signs, case, settings).iter().map(|run| 100.0 * run.share()).collect()
            }
            KeyKind::Time { distribution, statistic: Tail } => tails(case, distribution),
            _ => case.values(self.name),
        }
    }

    /// Returns the runs of a time or a rate, converted so that less is better.
    pub(super) fn costs(&self, case: &MeasuredCase, settings: &BenchSettings) -> FigureRuns {
        const MESSAGES_MIN: u64 = 20;

        let turns = match self.kind {
            KeyKind::Time { distribution, statistic: Turn } => {
                case.runs.iter().filter_map(|run| run.quantiles.get(distribution)).collect()
            }
            _ => Vec::new(),
        };
        FigureRuns {
            costs: self.runs(case, settings).into_iter().map(|run| self.cost(run)).collect(),
            fastest: turns.iter().map(|run| run.min).collect(),
            is_short: turns.iter().any(|run| run.count < MESSAGES_MIN),
        }
    }

    pub(super) fn cost_kind(&self, measured: MeasuredTransport<'_>) -> CostKind {
        if matches!(self.kind, KeyKind::Rate { .. }) { CostKind::Rate } else { measured.time_kind() }
    }

    /// Returns the median of the runs. Losses are rare, so those of all runs are added.
    pub fn value(&self, case: &MeasuredCase, settings: &BenchSettings) -> Option<f64> {
        match self.kind {
            KeyKind::Loss { signs } => Some(100.0 * LossCount::total(&losses(signs, case, settings)).share()),
            _ => median(self.runs(case, settings)),
        }
    }

    /// Converts a value so that less is better.
    pub fn cost(&self, value: f64) -> f64 {
        if matches!(self.kind, KeyKind::Rate { .. }) { 1e6 / value } else { value }
    }
}

/// Returns the 99th percentile of a distribution in each run that has enough messages.
fn tails(case: &MeasuredCase, name: &str) -> Vec<f64> {
    let distributions = case.runs.iter().filter_map(|run| run.quantiles.get(name));
    distributions.filter(|it| it.count >= TAIL_MESSAGES_MIN).map(|it| it.p99).collect()
}

/// Returns the losses of each run.
pub(super) fn losses(signs: &[&str], case: &MeasuredCase, settings: &BenchSettings) -> Vec<LossCount> {
    let counts_tokens = signs.iter().any(|sign| TOKEN_SIGNS.contains(sign));
    let mut counts = Vec::new();
    for run in &case.runs {
        let lost: f64 = signs.iter().map(|name| figure(run, name)).sum();
        let tokens = if counts_tokens { tokens(run, settings) } else { 0.0 };
        counts.push(LossCount { lost, sent: lost + tokens + messages(case.load, run, settings) });
    }
    counts
}

fn figure(run: &RunFigures, name: &str) -> f64 {
    run.figures.get(name).copied().unwrap_or_default()
}

/// Estimates how many messages crossed the network in a run, from figures that every format has.
#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn messages(load: LoadKind, run: &RunFigures, settings: &BenchSettings) -> f64 {
    match load {
        LoadKind::PingPong => 2.0 * (settings.iterations as f64 + settings.warm_up as f64),
        // A request, a grant, a release and its confirmation.
        LoadKind::Locks => 4.0 * figure(run, "locks_per_s") * settings.seconds,
        LoadKind::Ring => figure(run, "received") * (settings.nodes as f64 - 1.0),
        _ => figure(run, "received"),
    }
}

/// Estimates how often the token of a ring was passed on in a run.
fn tokens(run: &RunFigures, settings: &BenchSettings) -> f64 {
    let mean_us = run.figures.get("rotation_mean_us");
    mean_us.map_or(0.0, |mean_us| figure(run, "runtime_s") * 1e6 / mean_us * settings.nodes as f64)
}
