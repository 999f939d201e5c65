//! What a bench has found, as it is written down.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::timeout::STEP;
use crate::crew::Crew;
use crate::measure::{Environment, Quantiles, Work};
use crate::transport::{Counters, Guarantees, Kind, Limits, Waiting};

/// The version of the report's form: another first number is another form.
const VERSION: &str = "1.6";

/// A bench.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Report {
    /// The version of this form.
    pub fabric: String,
    /// When it began (RFC 3339).
    pub started: String,
    /// How it was called.
    pub command: String,
    /// How it was measured.
    pub settings: Settings,
    /// The nodes' machines, in their order.
    pub environments: Vec<Environment>,
    /// How far the nodes' clocks may be off each other, in microseconds.
    pub clock_error_us: f64,
    /// What was measured, for each transport and way of waiting.
    pub transports: Vec<Tested>,
    /// Why it ended before all was measured.
    #[serde(default)]
    pub broken_off: Option<String>,
    /// Whether somebody interrupted it.
    #[serde(default)]
    pub interrupted: bool,
    /// What the nodes' machines had done when the bench began.
    #[serde(skip)]
    before: Vec<Option<Work>>,
}

/// How it was measured.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Settings {
    /// Nodes of the ring.
    pub nodes: usize,
    /// Bytes of messages.
    pub sizes: Vec<usize>,
    /// Runs of everything.
    pub repeat: usize,
    /// Round trips of a ping-pong.
    pub iterations: u64,
    /// Round trips before them that do not count.
    pub warm_up: u64,
    /// Seconds of a stream, and of a ring.
    pub seconds: f64,
    /// The token timeout while the ring is measured, in milliseconds.
    pub token_ms: f64,
    /// The token timeout for failures, in milliseconds.
    pub detection_token_ms: f64,
    /// The longest packet of the ring, in bytes: what is longer goes in parts.
    pub packet: usize,
}

/// A transport with one way of waiting.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Tested {
    /// Which.
    pub kind: Kind,
    /// How messages are awaited.
    pub waiting: Waiting,
    /// Why it could not be measured.
    pub unavailable: Option<String>,
    /// Whether what was measured is emulated, and no figure of hardware. `None`: nothing was measured, or the report is of version 1.4
    /// or before; [`Report::emulated`] knows it of those, too.
    #[serde(default)]
    pub emulated: Option<bool>,
    /// Why it is.
    #[serde(default)]
    pub emulated_because: Option<String>,
    /// What was tried and failed: it is missing below.
    #[serde(default)]
    pub troubles: Vec<String>,
    /// What it can carry.
    pub limits: Option<Limits>,
    /// What it promises.
    pub guarantees: Option<Guarantees>,
    /// What was measured.
    pub cases: Vec<Case>,
    /// The lowest token timeout without a false failover.
    pub timeout: Option<SafeTimeout>,
    /// How long failures took to be noticed.
    pub detection: Vec<Detection>,
}

/// What is measured.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Load {
    /// One asks, one answers.
    PingPong,
    /// One sends, one counts.
    Stream,
    /// The ring.
    Ring,
    /// corosync's own cpgbench, on the first node of a ring of corosync.
    Cpgbench,
}

/// One load of one size, in all its runs.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Case {
    /// Which load.
    pub load: Load,
    /// Bytes of a message.
    pub bytes: usize,
    /// What each node offers, of a ring.
    pub offer: Option<String>,
    /// The runs.
    pub runs: Vec<Run>,
}

/// One run.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct Run {
    /// Figures by their names, see [`FIGURES`](super::FIGURES).
    pub figures: BTreeMap<String, f64>,
    /// All quantiles of what was timed, in microseconds.
    pub quantiles: BTreeMap<String, Quantiles>,
}

/// The result of a search for the lowest token timeout that holds.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct SafeTimeout {
    /// The lowest that held, in milliseconds.
    pub milliseconds: f64,
    /// Where it lies, when earlier searches of the same bench are taken into account, in milliseconds.
    #[serde(default)]
    pub interval_ms: Option<(f64, f64)>,
    /// Whether the search was interrupted: a lower one may hold, too.
    #[serde(default)]
    pub unfinished: bool,
    /// In so many runs.
    pub runs: usize,
    /// And in so many further ones, after half of it had failed.
    #[serde(default)]
    pub further_runs: usize,
    /// In how many of `runs` half of it failed. `None`: the transport takes none that is lower.
    pub half_failed: Option<usize>,
    /// Seconds of a run.
    pub seconds: f64,
    /// The longest time from token to token that was seen with a timeout that none could reach, in milliseconds. 0: corosync does not
    /// tell.
    pub longest_gap_ms: f64,
    /// Timeouts tried: milliseconds, runs, and in how many of them a node was taken for failed.
    pub tried: Vec<(f64, usize, usize)>,
}

/// How a node fails.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum How {
    /// Its process is killed.
    Killed,
    /// Its process is stopped, and its sockets stay.
    Frozen,
    /// Its packets get through no more.
    CutOff,
}

impl How {
    /// All.
    pub const ALL: [Self; 3] = [Self::Killed, Self::Frozen, Self::CutOff];

    /// In a word or two.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Frozen => "frozen",
            Self::CutOff => "cut off",
        }
    }
}

/// How long it took until the others had a ring without a node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Detection {
    /// What happened to it.
    pub how: How,
    /// The token timeout, in milliseconds.
    pub token_ms: f64,
    /// What the protocol promises at most, in milliseconds: token timeout, consensus, and the making of the ring.
    pub expected_ms: f64,
    /// Until the last of the others had the new ring, in milliseconds, each run.
    pub runs_ms: Vec<f64>,
}

impl SafeTimeout {
    /// The noise of the result, in milliseconds. Its ends need not have been tried.
    #[must_use]
    pub fn interval(&self) -> (f64, f64) {
        self.interval_ms.unwrap_or_else(|| self.bracket())
    }

    /// The highest timeout below that failed, and the lowest that held.
    fn bracket(&self) -> (f64, f64) {
        let failed = self.tried.iter().filter(|(tried, _, failed)| *failed > 0 && *tried < self.milliseconds);
        let low = failed.map(|(tried, ..)| *tried).max_by(f64::total_cmp);
        // Where no lower one was tried, a gap that was seen would have failed.
        let low = low.unwrap_or(if self.unfinished { self.longest_gap_ms } else { self.milliseconds });
        (low.min(self.milliseconds), self.milliseconds)
    }

    /// With its interval.
    ///
    /// It also covers an earlier search: changes on the machine in between are part of the noise. What held in a few runs only may fail
    /// in the next, and the same short search gives another result a minute later: without further runs, the interval is a step of the
    /// search wider at both ends.
    pub(super) fn after(self, earlier: Option<&Self>) -> Self {
        let (low, high) = self.bracket();
        let (earlier_low, earlier_high) = earlier.map_or((low, high), Self::bracket);
        let wider = if self.further_runs == 0 && self.half_failed.is_some() { STEP } else { 1.0 };
        let interval_ms = Some((low.min(earlier_low) / wider, high.max(earlier_high) * wider));
        // A failure in the earlier search was observed too, so it stays in the report.
        let tried = earlier.into_iter().chain([&self]).flat_map(|search| search.tried.clone()).collect();
        Self { interval_ms, tried, ..self }
    }
}

impl Detection {
    /// The median of the runs, in milliseconds.
    #[must_use]
    pub fn median_ms(&self) -> Option<f64> {
        median(self.runs_ms.clone())
    }
}

impl Report {
    pub(super) fn new(settings: Settings) -> Self {
        Self {
            fabric: VERSION.to_owned(),
            started: String::new(),
            command: String::new(),
            settings,
            environments: Vec::new(),
            clock_error_us: 0.0,
            transports: Vec::new(),
            broken_off: None,
            interrupted: false,
            before: Vec::new(),
        }
    }

    /// Somebody did not want to wait for the rest.
    pub(super) fn interrupt(&mut self) {
        self.interrupted = true;
        self.broken_off = Some("interrupted; what was measured by then is kept".to_owned());
    }

    /// Says of each transport whether its results are emulated.
    pub(super) fn label(&mut self) {
        for place in 0..self.transports.len() {
            let Some(kind) =
                self.transports.get(place).filter(|tested| tested.has_figures()).map(|tested| tested.kind)
            else {
                continue;
            };
            let why = self.emulated(kind);
            if let Some(tested) = self.transports.get_mut(place) {
                (tested.emulated, tested.emulated_because) = (Some(why.is_some()), why);
            }
        }
    }

    /// Whether anything was measured.
    pub(super) fn has_figures(&self) -> bool {
        self.transports.iter().any(Tested::has_figures)
    }

    /// Whether something was to be measured and was not, though its transport is here.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        self.broken_off.is_some() || self.transports.iter().any(|tested| !tested.troubles.is_empty())
    }

    /// Notes the machines of these nodes, and how well their clocks are known.
    pub(super) fn saw(&mut self, crew: &Crew) {
        self.clock_error_us = Duration::from_nanos(crew.clock_error()).as_secs_f64() * 1e6;
        self.environments.clone_from(&crew.environments);
        for (node, work) in crew.work.iter().enumerate() {
            if self.before.len() <= node {
                self.before.push(*work);
            }
            if let (Some(machine), Some(Some(before)), Some(work)) =
                (self.environments.get_mut(node), self.before.get(node), work)
            {
                machine.others_busy = work.others_since(before);
            }
        }
    }

    /// Why what was measured over a transport is no hardware; `None`: it is.
    #[must_use]
    pub fn emulated(&self, kind: Kind) -> Option<String> {
        if kind.is_emulated() {
            return Some("IPoIB of our own, in user space".to_owned());
        }
        let device =
            self.environments.iter().flat_map(|machine| &machine.devices).find(|device| device.is_emulated);
        if let Some(device) = device.filter(|_| kind.is_rdma()) {
            return Some(format!("the RDMA device {} is software", device.name));
        }
        self.environments.iter().find_map(Environment::emulated)
    }

    /// A transport's part.
    pub(super) fn tested(&mut self, kind: Kind, waiting: Waiting) -> &mut Tested {
        let place =
            self.transports.iter().position(|tested| tested.kind == kind && tested.waiting == waiting);
        let place = place.unwrap_or_else(|| {
            self.transports.push(Tested::new(kind, waiting));
            self.transports.len() - 1
        });
        &mut self.transports[place]
    }
}

impl Tested {
    pub(super) fn new(kind: Kind, waiting: Waiting) -> Self {
        Self {
            kind,
            waiting,
            unavailable: None,
            emulated: None,
            emulated_because: None,
            troubles: Vec::new(),
            limits: None,
            guarantees: None,
            cases: Vec::new(),
            timeout: None,
            detection: Vec::new(),
        }
    }

    fn has_figures(&self) -> bool {
        !self.cases.is_empty() || self.timeout.is_some() || !self.detection.is_empty()
    }

    /// Adds a run to its case.
    pub(super) fn add(&mut self, load: Load, bytes: usize, offer: Option<String>, run: Run) {
        let same = |case: &&mut Case| case.load == load && case.bytes == bytes && case.offer == offer;
        match self.cases.iter_mut().find(same) {
            Some(case) => case.runs.push(run),
            None => self.cases.push(Case { load, bytes, offer, runs: vec![run] }),
        }
    }
}

impl Case {
    /// The figure in each run that has it.
    #[must_use]
    pub fn values(&self, figure: &str) -> Vec<f64> {
        self.runs.iter().filter_map(|run| run.figures.get(figure).copied()).collect()
    }

    /// The median of the runs.
    #[must_use]
    pub fn median(&self, figure: &str) -> Option<f64> {
        median(self.values(figure))
    }
}

/// The median; of two in the middle their mean.
#[must_use]
pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let high = values.get(values.len() / 2).copied()?;
    let low = values.get((values.len() - 1) / 2).copied()?;
    Some(f64::midpoint(low, high))
}

impl Run {
    pub(super) fn put(&mut self, figure: &str, value: f64) {
        if value.is_finite() {
            self.figures.insert(figure.to_owned(), value);
        }
    }

    /// Quantiles, and of them the figures that are compared.
    pub(super) fn put_quantiles(&mut self, name: &str, quantiles: Option<Quantiles>) {
        let Some(quantiles) = quantiles else { return };
        for (end, value) in
            [("p50", quantiles.p50), ("p99", quantiles.p99), ("p999", quantiles.p999), ("max", quantiles.max)]
        {
            let figure = format!("{name}_{end}_us");
            if super::figure(&figure).is_some() {
                self.put(&figure, value);
            }
        }
        self.quantiles.insert(name.to_owned(), quantiles);
    }

    #[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
    pub(super) fn put_counters(&mut self, counters: &[Counters]) {
        let sum = |of: fn(&Counters) -> u64| counters.iter().map(of).sum::<u64>() as f64;
        self.put("dropped", sum(|counters| counters.dropped));
        self.put("refused", sum(|counters| counters.refused));
        self.put("rnr", sum(|counters| counters.rnr));
        self.put("transport_retransmits", sum(|counters| counters.retransmits));
        self.put("reconnects", sum(|counters| counters.reconnects));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// Whether all of one value is in another, which may have further fields.
    fn is_in(old: &Value, new: &Value) -> bool {
        match (old, new) {
            (Value::Object(old), Value::Object(new)) => {
                old.iter().all(|(name, value)| new.get(name).is_some_and(|new| is_in(value, new)))
            }
            (Value::Array(old), Value::Array(new)) => {
                old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_in(old, new))
            }
            _ => old == new,
        }
    }

    #[test]
    fn a_stored_report_of_1_4_opens_whole_and_can_be_compared_with() {
        let text = include_str!("../../tests/data/report-1.4.json");
        let mut report: Report = serde_json::from_str(text).unwrap();
        let old: Value = serde_json::from_str(text).unwrap();
        assert!(is_in(&old, &serde_json::to_value(&report).unwrap()));
        // The same runs, as this version writes them.
        let before = report.clone();
        report.fabric = VERSION.to_owned();
        report.label();
        let compared = crate::bench::compare(&before, &report).unwrap();
        assert!(!compared.is_empty() && compared.iter().all(|one| !one.ratio.is_sure()));
    }

    #[test]
    fn each_result_says_whether_it_is_emulated() {
        let text = include_str!("../../tests/data/report-1.4.json");
        let mut report: Report = serde_json::from_str(text).unwrap();
        let told = |report: &mut Report| {
            report.label();
            let json = serde_json::to_value(report).unwrap();
            [0, 1].map(|place: usize| json["transports"][place]["emulated"].clone())
        };
        // The second transport had no device, and so no result.
        assert_eq!(told(&mut report), [Value::Bool(true), Value::Null]);
        let interface = crate::measure::Interface {
            name: String::from("eth0"),
            kind: 1,
            mtu: 9000,
            driver: Some(String::from("mlx5_core")),
            mode: None,
        };
        report.environments.iter_mut().for_each(|machine| machine.interface = Some(interface.clone()));
        assert_eq!(told(&mut report), [Value::Bool(false), Value::Null]);
    }
}
