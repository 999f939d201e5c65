//! Compares single figures of a transport with those of a baseline.

use serde::Serialize;

use super::change::{self, Disturbance, FabricChange, MOSTLY_WAITING, SHARED_TOLERANCE, TOLERANCE};
use super::evidence;
use super::key_figures::{KeyFigure, KeyKind, losses};
use super::{busy_warning, format_number, same_case};
use crate::bench::{DetectionTimes, FabricReport, LoadKind, MeasuredCase, SafeTimeout, TransportResults};
use crate::transport::TransportKind;

/// A message of this size fits into one segment.
const SEGMENT_BYTES: usize = 1400;
/// What the wait for shared processors can add to the detection of a failure, in milliseconds.
const DETECTION_SCHEDULING_MS: f64 = 100.0;

/// The comparison of one key figure of one transport.
#[derive(Serialize)]
pub struct KeyComparison {
    /// How the figure has changed.
    pub verdict: FabricChange,
    /// The name of the transport.
    pub transport: String,
    pub(super) figure: &'static str,
    /// The name of the figure for people.
    pub title: String,
    /// The unit of the values.
    pub unit: &'static str,
    /// The value in the baseline.
    pub baseline: f64,
    /// The value in this run.
    pub now: f64,
    /// The value of each run of the baseline.
    pub baseline_runs: Vec<f64>,
    /// The value of each run now.
    pub runs: Vec<f64>,
    /// The hosts at which a figure of the matrix is worse.
    pub(super) hosts: Vec<String>,
    /// The same in words.
    #[serde(skip)]
    pub(super) place: Option<String>,
    #[serde(skip)]
    pub(super) leans_worse: bool,
}

/// A transport in the baseline and in this run.
#[derive(Clone, Copy)]
pub(super) struct ComparedTransport<'a> {
    pub(super) before: &'a FabricReport,
    pub(super) old: &'a TransportResults,
    pub(super) now: &'a FabricReport,
    pub(super) new: &'a TransportResults,
}

impl ComparedTransport<'_> {
    /// An emulated network runs on the processors too.
    pub(super) fn shares_processors(self) -> bool {
        let shares = |report: &FabricReport, tested| {
            report.emulated(tested).is_some() || busy_warning(report).is_some()
        };
        shares(self.before, self.old) || shares(self.now, self.new)
    }

    /// Compares a figure of a case of the baseline. Returns `None` if this run lacks it.
    pub(super) fn case(self, key: &KeyFigure, old_case: &MeasuredCase) -> Option<KeyComparison> {
        let (old_settings, settings) = (&self.before.settings, &self.now.settings);
        let case = same_case(self.new, old_case)?;
        let (baseline, now) = (key.value(old_case, old_settings)?, key.value(case, settings)?);
        let (baseline_runs, runs) = (key.runs(old_case, old_settings), key.runs(case, settings));

        let is_shared = self.shares_processors();
        let disturbance = match key.kind {
            _ if !is_shared => Disturbance::Quiet,
            KeyKind::Time { scheduling_us } => Disturbance::Delay(scheduling_us),
            _ if waits_for_link(old_case) && waits_for_link(case) => Disturbance::Delay(0.0),
            _ => Disturbance::Bottleneck,
        };
        let verdict = if let KeyKind::Loss { signs } = key.kind {
            let spurious = if is_shared { spurious_share(self.new.kind, case.load, case.bytes) } else { 0.0 };
            change::of_losses(
                &losses(signs, old_case, old_settings),
                &losses(signs, case, settings),
                spurious,
            )
        } else {
            let [old_costs, costs] =
                [&baseline_runs, &runs].map(|runs| runs.iter().map(|run| key.cost(*run)).collect());
            change::of_costs(old_costs, costs, disturbance)
        };

        Some(KeyComparison {
            baseline_runs,
            runs,
            leans_worse: key.cost(now) > key.cost(baseline),
            ..self.figure(verdict, key.name, key.title(case), key.unit, [baseline, now])
        })
    }

    /// Compares the time until a failed node is out. Returns `None` if this run lacks it for the same token timeout.
    pub(super) fn detection(self, old: &DetectionTimes) -> Option<KeyComparison> {
        let new = self.new.detection.iter().find(|new| new.how == old.how && new.token_ms == old.token_ms)?;
        let disturbance = if self.shares_processors() {
            Disturbance::Delay(DETECTION_SCHEDULING_MS)
        } else {
            Disturbance::Quiet
        };
        let verdict = change::of_costs(old.runs_ms.clone(), new.runs_ms.clone(), disturbance);

        let title = format!("detection (node {})", old.how.name());
        Some(KeyComparison {
            baseline_runs: old.runs_ms.clone(),
            runs: new.runs_ms.clone(),
            ..self.figure(verdict, "detection_ms", title, "ms", [old.median_ms()?, new.median_ms()?])
        })
    }

    /// Compares the lowest token timeouts that held. A difference below corosync's minimum does not count.
    pub(super) fn timeout(self, old: &SafeTimeout) -> Option<KeyComparison> {
        let new = self.new.timeout.as_ref()?;
        let usable = |milliseconds: f64| milliseconds.max(evidence::corosync_minimum_ms());
        let factor = if self.shares_processors() { SHARED_TOLERANCE } else { TOLERANCE };
        let exceeds =
            |one, other| usable(evidence::noise(one).low) > usable(evidence::noise(other).high) * factor;
        let ratio = usable(new.milliseconds) / usable(old.milliseconds);

        let verdict = if exceeds(new, old) {
            FabricChange::Worse
        } else if exceeds(old, new) {
            FabricChange::Better
        } else if ratio.max(ratio.recip()) <= TOLERANCE {
            FabricChange::Same
        } else {
            FabricChange::Undecided
        };
        let title = String::from("lowest token timeout");
        Some(KeyComparison {
            baseline_runs: vec![old.milliseconds],
            runs: vec![new.milliseconds],
            ..self.figure(verdict, "token_timeout_ms", title, "ms", [old.milliseconds, new.milliseconds])
        })
    }

    /// Returns the comparison of a figure of which less is better, without its runs.
    pub(super) fn figure(
        self,
        verdict: FabricChange,
        figure: &'static str,
        title: String,
        unit: &'static str,
        [baseline, now]: [f64; 2],
    ) -> KeyComparison {
        KeyComparison {
            verdict,
            transport: self.new.full_title(),
            figure,
            title,
            unit,
            baseline,
            now,
            baseline_runs: Vec::new(),
            runs: Vec::new(),
            hosts: Vec::new(),
            place: None,
            leans_worse: now > baseline,
        }
    }
}

impl KeyComparison {
    /// Returns the value of the baseline and that of this run, with their units.
    pub fn values(&self) -> [String; 2] {
        [self.baseline, self.now].map(|value| format!("{} {}", format_number(value), self.unit))
    }

    /// Says how the figure has changed, and where.
    pub fn sentence(&self) -> String {
        let [baseline, now] = self.values();
        let place = self.place.as_ref().map_or_else(String::new, |place| format!(" It is worse {place}."));
        format!("{}: {} was {baseline}, and is now {now}.{place}", self.transport, self.title)
    }
}

/// Returns the share of messages that may be sent again on shared processors without any loss.
///
/// With several segments in flight, TCP repeats the last one whenever the receiver is late (a tail loss probe).
/// Its counter also includes other connections.
pub(super) fn spurious_share(kind: TransportKind, load: LoadKind, bytes: usize) -> f64 {
    match (kind, load) {
        (TransportKind::Tcp, LoadKind::PingPong) if bytes <= SEGMENT_BYTES => 0.005,
        (TransportKind::Tcp, LoadKind::PingPong) => 0.05,
        (TransportKind::Tcp, _) => 1.0,
        _ => 0.0,
    }
}

/// Returns whether the receivers had time to spare, so that the rate is that of the link.
fn waits_for_link(case: &MeasuredCase) -> bool {
    // RDMA write and read take no processor at the other end.
    let cpu_us = ["answers_cpu_us", "cpu_us", "asks_cpu_us"].iter().find_map(|name| case.median(name));
    cpu_us
        .zip(case.median("messages_per_s"))
        .is_some_and(|(cpu_us, rate)| cpu_us * rate / 1e6 < MOSTLY_WAITING)
}
