//! Compares the key figures of a run with those of a baseline, and gives one verdict.

use fencelab_fabric::bench::{
    self, FabricReport, FigureComparison, LoadKind, MeasuredCase, TransportResults,
};
use fencelab_fabric::transport::TransportKind;
use serde::Serialize;

use super::change::{self, Disturbance, FabricChange};
use super::key_figures::{KEY_FIGURES, KeyFigure, KeyKind, losses};
use super::{busy_warning, format_number, name, same_case};

/// A receiver that works for less than this part of the time is waiting for the link.
const MOSTLY_WAITING: f64 = 0.15;
/// A message of this size fits into one segment.
const SEGMENT_BYTES: usize = 1400;

/// The comparison of a run with a baseline.
#[derive(Serialize)]
pub(crate) struct BaselineComparison {
    pub(crate) verdict: FabricChange,
    /// The gravest first.
    pub(super) figures: Vec<KeyComparison>,
    /// What should have been compared and was not, with the reason.
    pub(super) not_compared: Vec<String>,
    /// Why the reports cannot be compared at all.
    pub(crate) refused: Option<String>,
    pub(super) notes: Vec<String>,
    /// Every figure that both reports have.
    #[serde(skip)]
    pub(super) details: Vec<FigureComparison>,
    /// Whether noise must not hide the answer.
    #[serde(skip)]
    is_strict: bool,
}

/// The comparison of one key figure of one transport.
#[derive(Serialize)]
pub(super) struct KeyComparison {
    pub(super) verdict: FabricChange,
    pub(super) transport: String,
    figure: &'static str,
    pub(super) title: String,
    pub(super) unit: &'static str,
    pub(super) baseline: f64,
    pub(super) now: f64,
    pub(super) baseline_runs: Vec<f64>,
    pub(super) runs: Vec<f64>,
    #[serde(skip)]
    leans_worse: bool,
}

/// A transport in one of the two reports.
#[derive(Clone, Copy)]
struct ComparedSide<'a> {
    report: &'a FabricReport,
    tested: &'a TransportResults,
}

impl BaselineComparison {
    pub(crate) fn new(before: &FabricReport, now: &FabricReport, is_strict: bool) -> Self {
        let mut comparison = Self {
            verdict: FabricChange::Undecided,
            figures: Vec::new(),
            not_compared: Vec::new(),
            refused: None,
            notes: baseline_notes(before, now),
            details: Vec::new(),
            is_strict,
        };
        match bench::compare(before, now) {
            Ok(details) => comparison.details = details,
            Err(why) => return Self { refused: Some(why), ..comparison },
        }

        for tested in &now.transports {
            let new = ComparedSide { report: now, tested };
            match before.counterpart(now, tested).filter(|old| old.has_figures()) {
                Some(old) => comparison.add_transport(ComparedSide { report: before, tested: old }, new),
                None if !tested.has_figures() => {}
                None if tested.optional || is_added(before, tested) => {
                    comparison.notes.push(format!("{}: not in the baseline, so not judged.", name(tested)))
                }
                None => comparison.leave_out(tested, "the baseline does not have it"),
            }
        }
        for old in before.transports.iter().filter(|old| is_lost(before, now, old)) {
            comparison.leave_out(old, "its network no longer connects the hosts");
        }
        if now.is_incomplete() {
            comparison.not_compared.push(String::from("the rest of this run, which is incomplete"));
        }

        comparison.figures.sort_by_key(|figure| (figure.verdict, !figure.leans_worse));
        comparison.verdict = comparison.overall();
        comparison
    }

    fn leave_out(&mut self, tested: &TransportResults, why: &str) {
        self.not_compared.push(format!("{}: {why}", name(tested)));
    }

    fn add_transport(&mut self, old: ComparedSide<'_>, new: ComparedSide<'_>) {
        if !new.tested.has_figures() {
            return self.leave_out(new.tested, "only the baseline could measure it");
        }

        let known = self.figures.len();
        for key in KEY_FIGURES {
            match KeyComparison::new(key, old, new) {
                Some(figure) => self.figures.push(figure),
                None if old.has(key) && key.choose(new.tested.cases.iter()).is_some() => {
                    let why = format!("{} has no result for the same size, load and nodes", key.label);
                    self.leave_out(new.tested, &why);
                }
                None => {}
            }
        }
        if self.figures.len() == known {
            self.leave_out(new.tested, "both runs need the same case of pairs, one-sided, rings or locks");
        }
        self.not_compared.dedup();
    }

    /// No gain makes up for a figure that is worse, or that may be.
    fn overall(&self) -> FabricChange {
        let Some(gravest) = self.figures.first() else { return FabricChange::Undecided };
        let has_gain = self.count(FabricChange::Better) > 0;
        match gravest.verdict {
            FabricChange::Worse => FabricChange::Worse,
            _ if !self.not_compared.is_empty() => FabricChange::Undecided,
            FabricChange::Undecided if has_gain && !gravest.leans_worse => FabricChange::Better,
            verdict => verdict,
        }
    }

    /// Returns whether everything could be compared, with whatever result.
    fn is_complete(&self) -> bool {
        !self.figures.is_empty() && self.not_compared.is_empty()
    }

    /// Returns whether it is undecided in a way that must not pass.
    pub(crate) fn lacks_answer(&self) -> bool {
        self.verdict == FabricChange::Undecided && (self.is_strict || !self.is_complete())
    }

    fn count(&self, verdict: FabricChange) -> usize {
        self.figures.iter().filter(|figure| figure.verdict == verdict).count()
    }

    pub(super) fn headline(&self) -> String {
        let share = format!("{} of {} key figures", self.count(self.verdict), self.figures.len());
        match self.verdict {
            FabricChange::Worse => format!("WORSE than the baseline, in {share}."),
            FabricChange::Better => format!("BETTER than the baseline, in {share}."),
            FabricChange::Same => format!("THE SAME as the baseline, in {share}."),
            FabricChange::Undecided if self.is_complete() => {
                format!("UNDECIDED: nothing is clearly worse than the baseline, but noise hides {share}.")
            }
            FabricChange::Undecided if self.figures.is_empty() => {
                String::from("UNDECIDED: nothing could be compared with the baseline.")
            }
            FabricChange::Undecided => {
                String::from("UNDECIDED: only a part could be compared with the baseline.")
            }
        }
    }

    /// Returns the first figures behind the verdict.
    pub(super) fn decisive(&self) -> impl Iterator<Item = &KeyComparison> {
        self.figures.iter().filter(|figure| figure.verdict == self.verdict).take(3)
    }

    /// Returns the sentences that follow the headline.
    pub(super) fn reasons(&self) -> Vec<String> {
        let left_out = self.refused.iter().chain(&self.not_compared);
        let mut lines: Vec<String> = left_out.map(|why| format!("Not compared: {why}.")).collect();
        if self.verdict != FabricChange::Same {
            lines.extend(self.decisive().map(KeyComparison::sentence));
        }
        if self.verdict == FabricChange::Undecided && self.is_complete() {
            lines.push(String::from(
                "To decide, measure both again on quiet machines, or with more --repeat, --seconds and --iterations.",
            ));
        }
        lines
    }
}

/// Returns whether the baseline has this transport on no network, so that no renamed interface hides it.
fn is_added(before: &FabricReport, new: &TransportResults) -> bool {
    !before
        .transports
        .iter()
        .any(|old| old.kind == new.kind && old.waiting == new.waiting && old.has_figures())
}

/// Returns whether this run has looked for a transport of the baseline, and has not found its network.
fn is_lost(before: &FabricReport, now: &FabricReport, old: &TransportResults) -> bool {
    let is_asked = now.transports.iter().any(|new| new.kind == old.kind && new.waiting == old.waiting);
    let is_required = old.has_figures() && !old.optional && old.network.is_some();
    now.all_networks && is_asked && is_required && now.counterpart(before, old).is_none()
}

fn baseline_notes(before: &FabricReport, now: &FabricReport) -> Vec<String> {
    let mut notes = Vec::new();
    if matches!(before.fabric.as_str(), "1.4" | "1.5" | "1.6" | "1.7") {
        notes.push(format!(
            "The baseline has format {}. Since 1.8 the bench can reach more bandwidth on the same link, so renew it.",
            before.fabric
        ));
    }
    // Only reports from format 1.12 on have a plan.
    if before.planned_comparisons.is_none() && now.planned_comparisons.is_some() {
        notes.extend(changed_figures(before));
    }
    let waits = |report: &FabricReport| report.recorded.as_ref().map(|it| it.waiting_messages > 0);
    if (waits(before), waits(now)) == (Some(false), Some(true)) {
        notes.push(String::from(
            "The baseline's replay did not wait for replies. Its delays may include queues that this one avoids, so renew it.",
        ));
    }
    if busy_warning(before).is_some() {
        notes.push(String::from("The baseline was measured on a busy machine."));
    }
    notes
}

/// Names the figures of a baseline before format 1.12 whose meaning has changed since.
fn changed_figures(before: &FabricReport) -> Option<String> {
    let has = |is_wanted: fn(TransportKind, LoadKind) -> bool| {
        before.transports.iter().any(|row| row.cases.iter().any(|case| is_wanted(row.kind, case.load)))
    };
    let is_remote = before.clock_error_us > 0.0;
    let changes = [
        (
            has(|kind, load| kind == TransportKind::Rc && load == LoadKind::Stream),
            "the stream of RC no longer copies its messages",
        ),
        (has(|_, load| load == LoadKind::WriteLatency), "the latency of writes is without relaxed ordering"),
        (
            is_remote && has(|_, load| load == LoadKind::Replay),
            "the delay of a replay uses clocks that are compared over the link",
        ),
        (
            is_remote && has(|_, load| matches!(load, LoadKind::Stream | LoadKind::Replay)),
            "the processor time of streams and replays includes the kernel's receiving",
        ),
    ];
    let changes =
        Vec::from_iter(changes.into_iter().filter_map(|(applies, change)| applies.then_some(change)));
    (!changes.is_empty()).then(|| {
        format!("The baseline has format {}, so renew it. Since then, {}.", before.fabric, changes.join("; "))
    })
}

impl ComparedSide<'_> {
    fn has(self, key: &KeyFigure) -> bool {
        key.choose(self.tested.cases.iter()).and_then(|case| key.value(case, &self.report.settings)).is_some()
    }

    /// An emulated network runs on the processors too.
    fn shares_processors(self) -> bool {
        self.report.emulated(self.tested).is_some() || busy_warning(self.report).is_some()
    }
}

impl KeyComparison {
    /// Returns `None` unless both sides have measured the figure in the same way.
    fn new(key: &KeyFigure, old: ComparedSide<'_>, new: ComparedSide<'_>) -> Option<Self> {
        let (old_settings, settings) = (&old.report.settings, &new.report.settings);
        let case =
            key.choose(new.tested.cases.iter().filter(|case| same_case(old.tested, case).is_some()))?;
        let old_case = same_case(old.tested, case)?;
        if matches!(case.load, LoadKind::Ring | LoadKind::Locks) && old_settings.nodes != settings.nodes {
            return None;
        }

        let (baseline, now) = (key.value(old_case, old_settings)?, key.value(case, settings)?);
        let (baseline_runs, runs) = (key.runs(old_case, old_settings), key.runs(case, settings));
        let is_shared = old.shares_processors() || new.shares_processors();
        let disturbance = match key.kind {
            _ if !is_shared => Disturbance::Quiet,
            KeyKind::Time { scheduling_us } => Disturbance::Delay(scheduling_us),
            _ if waits_for_link(old_case) && waits_for_link(case) => Disturbance::Delay(0.0),
            _ => Disturbance::Bottleneck,
        };
        let verdict = if let KeyKind::Loss { signs } = key.kind {
            let spurious = if is_shared { spurious_share(new.tested, case) } else { 0.0 };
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

        Some(Self {
            verdict,
            transport: name(new.tested),
            figure: key.name,
            title: key.title(case),
            unit: key.unit,
            baseline,
            now,
            baseline_runs,
            runs,
            leans_worse: key.cost(now) > key.cost(baseline),
        })
    }

    /// Returns the value of the baseline and that of this run, with their units.
    pub(super) fn values(&self) -> [String; 2] {
        [self.baseline, self.now].map(|value| format!("{} {}", format_number(value), self.unit))
    }

    pub(super) fn sentence(&self) -> String {
        let [baseline, now] = self.values();
        format!("{}: {} was {baseline}, and is {now}.", self.transport, self.title)
    }
}

/// Returns the share of messages that may be sent again on shared processors without any loss.
///
/// With several segments in flight, TCP repeats the last one whenever the receiver is late (a tail loss probe).
/// Its counter also includes other connections.
fn spurious_share(tested: &TransportResults, case: &MeasuredCase) -> f64 {
    match (tested.kind, case.load) {
        (TransportKind::Tcp, LoadKind::PingPong) if case.bytes <= SEGMENT_BYTES => 0.005,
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
