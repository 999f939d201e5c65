//! Compares single figures of a transport with those of a baseline.

use fencelab_base::statistics::median;
use serde::Serialize;

use super::change::{CostKind, CostTarget, FabricChange, FigureRuns, HEADROOM, Judgement, TOLERANCE};
use super::every_run::{OtherRuns, RunPace};
use super::evidence;
use super::key_figures::{KeyFigure, KeyKind, losses};
use super::loss::LossCount;
use super::measured::{MeasuredTransport, Suspect, is_overworked};
use super::place::lossy_receiver;
use super::wording::list;
use super::{format_number, same_case};
use crate::bench::{
    DetectionTimes, FabricReport, LoadKind, MeasuredCase, Repeatable, SafeTimeout, TransportResults,
};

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
    /// The indexes of the slow runs, if the fault comes and goes. `now` is then their median.
    pub(super) slow_runs: Vec<usize>,
    /// The hosts at which it is worse, if that is known.
    pub(super) hosts: Vec<String>,
    /// The hosts that were too slow over loopback to tell whether the link is at fault.
    pub(super) busy_hosts: Vec<String>,
    /// The same in words.
    #[serde(skip)]
    pub(super) place: Option<String>,
    #[serde(skip)]
    pub(super) suspects: Vec<Suspect>,
}

/// A transport in the baseline and in this run.
#[derive(Clone, Copy)]
pub(super) struct ComparedTransport<'a> {
    pub(super) before: &'a FabricReport,
    pub(super) old: &'a TransportResults,
    pub(super) now: &'a FabricReport,
    pub(super) new: &'a TransportResults,
}

impl<'a> ComparedTransport<'a> {
    pub(super) fn measured(self) -> MeasuredTransport<'a> {
        MeasuredTransport { report: self.now, row: self.new }
    }

    /// Compares a figure of a case of the baseline. Returns `None` if this run lacks it.
    pub(super) fn case(self, key: &KeyFigure, old_case: &MeasuredCase) -> Option<KeyComparison> {
        let (old_settings, settings) = (&self.before.settings, &self.now.settings);
        let case = same_case(self.new, old_case)?;
        let judgement = match key.kind {
            KeyKind::Loss { signs } => self.judge_losses(signs, old_case, case),
            _ => self.judge_costs(key, old_case, case)?,
        };

        let loses_more = matches!(key.kind, KeyKind::Loss { .. }) && judgement.change == FabricChange::Worse;
        let receiver = lossy_receiver(&self.now.hosts, case).filter(|_| loses_more);
        let figure = KeyComparison {
            hosts: Vec::from_iter(receiver.cloned()),
            place: receiver.map(|host| format!("for the packets that {host} receives")),
            baseline: key.value(old_case, old_settings)?,
            now: key.value(case, settings)?,
            baseline_runs: key.runs(old_case, old_settings),
            runs: key.runs(case, settings),
            ..self.figure(judgement, Repeatable::Case(case.key())).named(key.name, key.title(case), key.unit)
        };
        Some(figure.showing_slow_runs())
    }

    fn judge_costs(self, key: &KeyFigure, old_case: &MeasuredCase, case: &MeasuredCase) -> Option<Judgement> {
        let (measured, settings) = (self.measured(), &self.now.settings);
        let (before, now) = (key.costs(old_case, &self.before.settings), key.costs(case, settings));
        let target = CostTarget::of_baseline(key.cost_kind(measured), &before)?;

        let what = Repeatable::Case(case.key());
        let has_spare_time = waits_for_link(old_case) && waits_for_link(case);
        let evidence = match key.kind {
            KeyKind::Time { distribution, .. } => {
                measured.evidence(&what, false, |control| measured.time_costs(control, distribution))
            }
            _ => measured.evidence(&what, !has_spare_time, |control| {
                Some([key.cost(key.value(control, settings)?); 2])
            }),
        };

        let is_stream = matches!(case.load, LoadKind::Stream | LoadKind::WriteStream | LoadKind::ReadStream);
        let pace = if is_stream {
            measured.stream_pace(&what, case.bytes, has_spare_time)
        } else {
            RunPace::Processors
        };
        let rule = measured.run_rule(&what, target, pace);
        let others = |depth: usize| OtherRuns { before: rule.count(&before)[depth], ..OtherRuns::default() };
        Some(target.compare(&before, &now, &evidence).and(rule.judge(
            &now,
            settings.repeat,
            others,
            &evidence,
        )))
    }

    /// A node that waits too long for a processor makes its peers send again. That happens over loopback as well.
    fn judge_losses(self, signs: &[&str], old_case: &MeasuredCase, case: &MeasuredCase) -> Judgement {
        let (measured, settings) = (self.measured(), &self.now.settings);
        let now = losses(signs, case, settings);
        let judgement = measured.judge_losses(
            case.load,
            case.bytes,
            &losses(signs, old_case, &self.before.settings),
            &now,
        );

        let mut busy_hosts = Vec::new();
        for control in measured.controls(&Repeatable::Case(case.key())).unwrap_or_default() {
            let share = LossCount::total(&losses(signs, &control.case, settings)).share();
            if share * HEADROOM > LossCount::total(&now).share() {
                busy_hosts.push(control.host.clone());
            }
        }
        if judgement.passes() || busy_hosts.is_empty() {
            return judgement;
        }
        Judgement { busy_hosts, ..Judgement::plain(FabricChange::Undecided) }
    }

    /// Compares the time until a failed node is out. Returns `None` if this run lacks it for the same token timeout.
    pub(super) fn detection(self, old: &DetectionTimes) -> Option<KeyComparison> {
        let new = self.new.detection.iter().find(|new| new.how == old.how && new.token_ms == old.token_ms)?;
        let [before, now] =
            [old, new].map(|times| FigureRuns { costs: times.runs_ms.clone(), ..FigureRuns::default() });
        let what = Repeatable::Detection(old.how);
        let evidence = self.measured().evidence(&what, false, |control| {
            Some(self.measured().time_costs(control, "latency")?.map(|us| us / 1e3))
        });
        let target = CostTarget::of_baseline(CostKind::Time { resolution: 0.0 }, &before)?;

        let title = format!("detection (node {})", old.how.name());
        let figure = self.figure(target.compare(&before, &now, &evidence), what);
        figure.named("detection_ms", title, "ms").with_runs(before.costs, now.costs)
    }

    /// Compares the lowest token timeouts that held. A difference below corosync's minimum does not count.
    ///
    /// The result is the longest stall in many runs, which no short control can vouch for. So only idle hosts can fail.
    pub(super) fn timeout(self, old: &SafeTimeout) -> Option<KeyComparison> {
        let new = self.new.timeout.as_ref()?;
        let usable = |milliseconds: f64| milliseconds.max(evidence::corosync_minimum_ms());
        let limit = |search| usable(evidence::noise(search).high) * TOLERANCE;
        let exceeds = |one, other| usable(evidence::noise(one).low) > limit(other);

        let change = if exceeds(old, new) {
            FabricChange::Better
        } else if usable(new.milliseconds) <= limit(old) {
            FabricChange::Same
        } else if exceeds(new, old) && !self.measured().shares_processors(&Repeatable::TimeoutSearch) {
            FabricChange::Worse
        } else {
            FabricChange::Undecided
        };
        self.figure(Judgement::plain(change), Repeatable::TimeoutSearch)
            .named("token_timeout_ms", String::from("lowest token timeout"), "ms")
            .with_runs(vec![old.milliseconds], vec![new.milliseconds])
    }

    /// Returns a comparison that still lacks its name and its values. `what` is the measurement behind it.
    pub(super) fn figure(self, judgement: Judgement, what: Repeatable) -> KeyComparison {
        KeyComparison {
            verdict: judgement.change,
            transport: self.new.full_title(),
            figure: "",
            title: String::new(),
            unit: "",
            baseline: 0.0,
            now: 0.0,
            baseline_runs: Vec::new(),
            runs: Vec::new(),
            hosts: Vec::new(),
            place: None,
            suspects: Vec::from_iter(self.measured().suspect(what, &judgement)),
            busy_hosts: judgement.busy_hosts,
            slow_runs: judgement.slow_runs,
        }
    }
}

impl KeyComparison {
    pub(super) fn named(self, figure: &'static str, title: String, unit: &'static str) -> Self {
        Self { figure, title, unit, ..self }
    }

    /// Adds the runs and their medians. Returns `None` if one side has no run.
    pub(super) fn with_runs(self, baseline_runs: Vec<f64>, runs: Vec<f64>) -> Option<Self> {
        let (baseline, now) = (median(baseline_runs.clone())?, median(runs.clone())?);
        Some(Self { baseline, now, baseline_runs, runs, ..self }.showing_slow_runs())
    }

    /// The median of all runs could be as good as ever, so a fault that comes and goes is shown by its slow runs.
    fn showing_slow_runs(self) -> Self {
        let slow = self.slow_runs.iter().filter_map(|index| self.runs.get(*index).copied());
        Self { now: median(slow.collect()).unwrap_or(self.now), ..self }
    }

    /// Returns the value of the baseline and that of this run, with their units.
    pub fn values(&self) -> [String; 2] {
        [self.baseline, self.now].map(|value| format!("{} {}", format_number(value), self.unit))
    }

    /// Says how the figure has changed, and where.
    pub fn sentence(&self) -> String {
        let [baseline, now] = self.values();
        let more = match &self.place {
            Some(place) => format!(" It is worse {place}."),
            None if self.busy_hosts.is_empty() => String::new(),
            None => format!(" Loopback on {} was slow too.", list(&self.busy_hosts)),
        };
        let when = describe_slow_runs(self.slow_runs.len(), self.runs.len(), self.verdict);
        format!("{}: {} was {baseline}, and is now {now}{when}.{more}", self.transport, self.title)
    }
}

/// Returns the words that follow the value of a fault that comes and goes. A steady fault has no slow runs to name.
fn describe_slow_runs(slow: usize, runs: usize, verdict: FabricChange) -> String {
    let conclusion = if verdict == FabricChange::Worse { ", so the fault comes and goes" } else { "" };
    if slow == 0 { String::new() } else { format!(" in {slow} of {runs} runs{conclusion}") }
}

/// Returns whether the receivers had time to spare.
fn waits_for_link(case: &MeasuredCase) -> bool {
    // RDMA write and read take no processor at the other end.
    let cpu_us = ["answers_cpu_us", "cpu_us", "asks_cpu_us"].iter().find_map(|name| case.median(name));
    cpu_us
        .zip(case.median("messages_per_s"))
        .is_some_and(|(cpu_us, rate)| !is_overworked(cpu_us * rate / 1e6))
}
