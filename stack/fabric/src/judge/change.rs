//! Decides by its best run whether a time or a rate has changed.
//!
//! Other work only makes a run slower, so the best run shows the link even where the processors set the pace. Any number
//! of bad runs proves nothing until the machines are known to have been fast enough. [`super::every_run`] judges the rest.

use fencelab_base::statistics::{RUNS_MIN, median};
use serde::Serialize;

/// A smaller factor is no change.
pub(super) const TOLERANCE: f64 = 1.25;
/// The link is at fault if loopback is at least this many times as fast.
pub(super) const HEADROOM: f64 = 2.0;

/// How a figure or a whole run compares with the baseline, the gravest first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FabricChange {
    /// It is clearly worse.
    Worse,
    /// A busy host hides the answer, or something could not be compared.
    Undecided,
    /// It is clearly better.
    Better,
    /// It has not changed.
    Same,
}

impl FabricChange {
    /// Returns its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Worse => "worse",
            Self::Undecided => "undecided",
            Self::Better => "better",
            Self::Same => "same",
        }
    }
}

/// The runs of a figure, converted so that less is better.
#[derive(Clone, Default)]
pub(super) struct FigureRuns {
    pub(super) costs: Vec<f64>,
    /// For the time of a request and its reply, the fastest one of each run. It did not have to wait for a processor.
    pub(super) fastest: Vec<f64>,
    /// Whether a run has so few messages that on a busy machine, all of them may have had to wait.
    pub(super) is_short: bool,
}

/// How the machines and the link combine in a figure.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum CostKind {
    /// The inverse of a rate. The slower of the two sets the pace.
    Rate,
    /// A time, to which both add. A rise by less than the resolution is no change.
    Time { resolution: f64 },
}

/// What is known about the hosts while a figure was measured.
pub(super) enum HostEvidence {
    /// They were idle, and the link is real hardware.
    Idle,
    /// Each has run the same load over loopback.
    Controls {
        hosts: Vec<HostControl>,
        is_busy: bool,
        /// Whether sockets have stood in for RDMA, which may need more of the processors than they do.
        is_stand_in: bool,
    },
    /// There is no control. The runs themselves may suggest that busy processors set the pace.
    Unknown { points_to_processors: bool },
}

impl HostEvidence {
    pub(super) fn controls(&self) -> &[HostControl] {
        match self {
            Self::Controls { hosts, .. } => hosts,
            Self::Idle | Self::Unknown { .. } => &[],
        }
    }
}

/// What a host has achieved over loopback, in the unit of the costs.
pub(super) struct HostControl {
    pub(super) host: String,
    /// The cost of a rate, or the time of a message that does not have to wait for a processor.
    pub(super) usual: f64,
    /// For a time, that of the slowest message, which shows how long the host keeps a node waiting.
    pub(super) slowest: f64,
}

/// The verdict on the runs of one figure.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Judgement {
    pub(super) change: FabricChange,
    /// The hosts whose controls leave it undecided.
    pub(super) busy_hosts: Vec<String>,
    /// Whether it is worse by more than its runs scatter, so that further runs are unlikely to recover.
    pub(super) is_clear: bool,
    /// Whether it is worse, and has been repeated often enough.
    pub(super) is_final: bool,
    /// Whether further runs would show if its slow runs are a fault. It may pass meanwhile.
    pub(super) needs_runs: bool,
    /// The indexes of its slow runs, if it does not pass and only some of its runs are slow.
    pub(super) slow_runs: Vec<usize>,
}

impl Judgement {
    pub(super) fn plain(change: FabricChange) -> Self {
        Self {
            change,
            busy_hosts: Vec::new(),
            is_clear: false,
            is_final: false,
            needs_runs: false,
            slow_runs: Vec::new(),
        }
    }

    /// Combines the verdict on the best run with that on all runs. The graver one counts.
    pub(super) fn and(self, by_every_run: Self) -> Self {
        if by_every_run.change == FabricChange::Worse || self.passes() && !by_every_run.passes() {
            return by_every_run;
        }
        let needs_runs = by_every_run.needs_runs && self.change != FabricChange::Worse;
        Self { change: self.change.min(by_every_run.change), needs_runs, ..self }
    }

    pub(super) fn passes(&self) -> bool {
        matches!(self.change, FabricChange::Same | FabricChange::Better)
    }
}

/// The cost that one run must come close to.
#[derive(Clone, Copy)]
pub(super) struct CostTarget {
    pub(super) kind: CostKind,
    pub(super) usual: f64,
    pub(super) fastest: Option<f64>,
    pub(super) tolerance: f64,
}

impl CostTarget {
    /// Returns the target that the runs of a baseline set.
    pub(super) fn of_baseline(kind: CostKind, before: &FigureRuns) -> Option<Self> {
        let mut usual = median(before.costs.clone())?;
        if kind == CostKind::Rate {
            // If most runs of the baseline were disturbed, their median would let a link pass at half its rate.
            usual = usual.min(good_run(&before.costs) * TOLERANCE);
        }
        Some(Self { kind, usual, fastest: median(before.fastest.clone()), tolerance: TOLERANCE })
    }

    fn limit(self, cost: f64) -> f64 {
        match self.kind {
            CostKind::Rate => cost * self.tolerance,
            CostKind::Time { resolution } => cost * self.tolerance + resolution,
        }
    }

    pub(super) fn accepts(self, cost: f64) -> bool {
        cost <= self.limit(self.usual)
    }

    /// Returns whether the best run would fail even if it had been disturbed as much as a usual run is beside it.
    pub(super) fn is_far_from(self, costs: &[f64]) -> bool {
        is_far_above(self.limit(self.usual), costs)
    }

    /// Returns by how much the fastest message has become slower, if that is a change.
    pub(super) fn rise_of_fastest(self, fastest: f64) -> Option<f64> {
        self.fastest.filter(|before| fastest > self.limit(*before)).map(|before| fastest - before)
    }

    /// The same for the fastest message of all runs.
    fn least_rise(self, now: &FigureRuns) -> Option<f64> {
        self.rise_of_fastest(now.fastest.iter().copied().reduce(f64::min)?)
    }

    /// Returns whether the fastest messages are known, and as fast as before.
    pub(super) fn keeps_fastest(self, now: &FigureRuns) -> bool {
        self.fastest.is_some() && !now.fastest.is_empty() && self.least_rise(now).is_none()
    }

    /// Returns whether a host was too fast to have caused a cost, or a rise of the fastest message.
    pub(super) fn clears(self, control: &HostControl, cost: f64, rise_of_fastest: Option<f64>) -> bool {
        if self.kind == CostKind::Rate {
            return cost >= HEADROOM * control.usual;
        }
        // A usual message may wait for the host as long as the slowest one over loopback. The fastest one does not wait.
        let is_usual_late = !self.accepts(cost) && cost - self.usual >= HEADROOM * control.slowest;
        is_usual_late || rise_of_fastest.is_some_and(|rise| rise >= HEADROOM * control.usual)
    }

    /// Says whether the runs reach the target, and if not, whether the link is at fault.
    pub(super) fn judge(self, now: &FigureRuns, evidence: &HostEvidence) -> Judgement {
        let (best, rise) = (best_run(&now.costs), self.least_rise(now));
        if self.accepts(best) && rise.is_none() {
            return Judgement::plain(FabricChange::Same);
        }
        if now.costs.len() < RUNS_MIN {
            return Judgement::plain(FabricChange::Undecided);
        }

        let is_far = self.is_far_from(&now.costs)
            || self.fastest.is_some_and(|before| is_far_above(self.limit(before), &now.fastest));
        let worse = Judgement { is_clear: is_far, ..Judgement::plain(FabricChange::Worse) };
        match evidence {
            HostEvidence::Idle => worse,
            HostEvidence::Unknown { points_to_processors: false } if is_far => worse,
            HostEvidence::Unknown { .. } => Judgement::plain(FabricChange::Undecided),
            HostEvidence::Controls { hosts, is_busy, is_stand_in } => {
                let busy = hosts.iter().filter(|control| !self.clears(control, best, rise));
                let busy_hosts = Vec::from_iter(busy.map(|control| control.host.clone()));
                if busy_hosts.is_empty() && (is_far || !is_stand_in) {
                    worse
                } else if !is_busy {
                    // A link can be faster than loopback. Idle hosts have no excuse for a fall beyond the scatter.
                    if is_far { worse } else { Judgement::plain(FabricChange::Undecided) }
                } else if self.keeps_fastest(now) {
                    // The link is as fast as ever, and the control shows where the other messages have waited.
                    Judgement::plain(FabricChange::Same)
                } else {
                    Judgement { busy_hosts, ..Judgement::plain(FabricChange::Undecided) }
                }
            }
        }
    }

    /// Like [`judge`](Self::judge), but it also recognises runs that are clearly better than those of the baseline.
    pub(super) fn compare(self, before: &FigureRuns, now: &FigureRuns, evidence: &HostEvidence) -> Judgement {
        let judgement = self.judge(now, evidence);
        let is_better =
            median(now.costs.clone()).is_some_and(|usual| is_far_above(self.limit(usual), &before.costs));
        if judgement.passes() && is_better { Judgement::plain(FabricChange::Better) } else { judgement }
    }
}

pub(super) fn best_run(costs: &[f64]) -> f64 {
    costs.iter().copied().fold(f64::INFINITY, f64::min)
}

/// Returns a value at the end of the best third. One bad host of three spoils two thirds of the pairs, and a busy
/// machine half of the runs, so the median could be a bad value.
pub(super) fn good_cost(mut costs: Vec<f64>) -> f64 {
    costs.sort_by(f64::total_cmp);
    costs.get(costs.len().saturating_sub(1) / 3).copied().unwrap_or(f64::INFINITY)
}

/// Returns the best run, without the best tenth. Among many runs, one may be good by luck.
fn good_run(costs: &[f64]) -> f64 {
    let mut sorted = costs.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len() / 10).copied().unwrap_or(f64::INFINITY)
}

fn is_far_above(limit: f64, costs: &[f64]) -> bool {
    let Some(usual) = median(costs.to_vec()) else { return false };
    let best = best_run(costs);
    best > limit && (best.is_infinite() || best * (best / usual) > limit)
}

/// Returns whether most runs come close to the good ones, so that their median shows the link and not other work. Where
/// the fastest messages are known, they are enough to judge by.
pub(super) fn has_settled(kind: CostKind, runs: &FigureRuns) -> bool {
    let costs = if runs.fastest.is_empty() { &runs.costs } else { &runs.fastest };
    let target = CostTarget { kind, usual: good_run(costs), fastest: None, tolerance: TOLERANCE };
    median(costs.clone()).is_none_or(|usual| target.accepts(usual))
}

#[cfg(test)]
mod tests {
    use FabricChange::{Better, Same, Undecided, Worse};

    use super::*;

    const TIME: CostKind = CostKind::Time { resolution: 0.0 };
    const NO_CONTROL: HostEvidence = HostEvidence::Unknown { points_to_processors: false };

    fn rates(runs: &[f64]) -> FigureRuns {
        FigureRuns { costs: runs.iter().map(|rate| rate.recip()).collect(), ..FigureRuns::default() }
    }

    fn times(usual: f64, fastest: f64) -> FigureRuns {
        FigureRuns { costs: vec![usual; 5], fastest: vec![fastest; 5], is_short: false }
    }

    /// Returns the controls of an idle host `a`, and of a host `b` with these costs.
    fn controls(usual: f64, slowest: f64) -> HostEvidence {
        let host = |name: &str, usual, slowest| HostControl { host: name.to_owned(), usual, slowest };
        let hosts = vec![host("a", 0.0, 0.0), host("b", usual, slowest)];
        HostEvidence::Controls { hosts, is_busy: true, is_stand_in: false }
    }

    fn compare(kind: CostKind, before: &FigureRuns, now: &FigureRuns, evidence: &HostEvidence) -> Judgement {
        CostTarget::of_baseline(kind, before).unwrap().compare(before, now, evidence)
    }

    fn from_100(now: &[f64], evidence: &HostEvidence) -> Judgement {
        compare(CostKind::Rate, &rates(&[100.0; 5]), &rates(now), evidence)
    }

    #[test]
    fn the_best_run_may_be_a_fifth_slower() {
        assert_eq!(from_100(&[10.0, 20.0, 81.0, 5.0, 9.0], &HostEvidence::Idle).change, Same);
        assert_eq!(from_100(&[10.0, 20.0, 79.0, 5.0, 9.0], &HostEvidence::Idle).change, Worse);
        assert_eq!(from_100(&[200.0; 5], &NO_CONTROL).change, Better);
    }

    #[test]
    fn a_rate_is_worse_if_loopback_is_twice_as_fast() {
        assert_eq!(from_100(&[50.0; 5], &controls(1.0 / 101.0, 0.0)).change, Worse);

        let undecided = from_100(&[50.0; 5], &controls(1.0 / 99.0, 0.0));
        assert_eq!((undecided.change, undecided.busy_hosts), (Undecided, vec![String::from("b")]));
    }

    #[test]
    fn on_idle_hosts_a_link_is_worse_although_it_is_faster_than_loopback() {
        let hosts = vec![HostControl { host: String::from("a"), usual: 1.0 / 10.0, slowest: 0.0 }];
        let evidence = HostEvidence::Controls { hosts, is_busy: false, is_stand_in: false };
        assert_eq!(from_100(&[50.0; 5], &evidence).change, Worse);

        let scattered = from_100(&[30.0, 40.0, 45.0, 60.0, 75.0], &evidence);
        assert_eq!((scattered.change, scattered.busy_hosts), (Undecided, Vec::new()));
    }

    #[test]
    fn beside_a_control_of_another_transport_a_fall_must_also_exceed_the_scatter() {
        let evidence = HostEvidence::Controls { hosts: Vec::new(), is_busy: true, is_stand_in: true };

        assert_eq!(from_100(&[30.0, 40.0, 45.0, 60.0, 75.0], &evidence).change, Undecided);
        assert_eq!(from_100(&[30.0, 48.0, 49.0, 50.0, 50.0], &evidence).change, Worse);
    }

    #[test]
    fn a_time_is_worse_if_the_hosts_cannot_have_added_it() {
        let change = |now, evidence| compare(TIME, &times(1000.0, 900.0), &now, &evidence).change;

        assert_eq!(change(times(2000.0, 1900.0), controls(20.0, 9000.0)), Worse);
        assert_eq!(change(times(2000.0, 1900.0), controls(600.0, 9000.0)), Undecided);
        assert_eq!(change(times(2000.0, 900.0), controls(20.0, 400.0)), Worse);
        assert_eq!(change(times(2000.0, 900.0), controls(20.0, 9000.0)), Same);
    }

    #[test]
    fn a_disturbed_baseline_hides_no_regression() {
        let before = rates(&[100.0, 55.0, 50.0, 40.0, 30.0]);
        assert_eq!(compare(CostKind::Rate, &before, &rates(&[50.0; 5]), &NO_CONTROL).change, Worse);
        assert_eq!(compare(TIME, &times(3000.0, 900.0), &times(3000.0, 1900.0), &NO_CONTROL).change, Worse);
    }

    #[test]
    fn without_a_control_a_fall_must_exceed_the_scatter() {
        let before = rates(&[74.0, 85.0, 85.0, 90.0, 100.0]);
        let change = |now: &[f64]| compare(CostKind::Rate, &before, &rates(now), &NO_CONTROL).change;

        assert_eq!(change(&[44.0, 51.0, 53.0, 55.0, 62.0]), Undecided);
        assert_eq!(change(&[44.0, 60.0, 61.0, 61.0, 62.0]), Worse);
        assert_eq!(change(&[0.1, 0.5, 1.0, 2.0, 4.0]), Worse);
        assert_eq!(change(&[0.0; 5]), Worse);
    }

    #[test]
    fn runs_have_settled_if_their_median_is_close_to_the_best() {
        assert!(has_settled(CostKind::Rate, &rates(&[100.0, 99.0, 81.0, 30.0, 20.0])));
        assert!(!has_settled(CostKind::Rate, &rates(&[100.0, 99.0, 79.0, 30.0, 20.0])));
    }
}
