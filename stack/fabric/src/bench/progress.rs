//! Tracks the progress of a benchmark, and estimates the remaining time.
//!
//! Each stage of each transport has a budget, which is its number of steps times the expected seconds of a step.
//! Each step that begins is taken from its budget. The estimate is the rest of all budgets, scaled by how long the
//! spent part has really taken.

use std::path::Path;
use std::time::{Duration, Instant};

use super::report::NodeFailure;
use super::subject::BenchSubject;
use super::{BenchObserver, BenchPlan, host_pair, one_sided, rings, timeout};
use crate::device::RdmaDevice;
use crate::load::OfferedLoad;
use crate::transport::TransportKind;

/// The seconds that it takes to open and link a transport, and to form a ring.
const LINK_SECONDS: f64 = 0.4;

/// A stage of measuring a transport.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum BenchStage {
    Matrix,
    /// The quick search for a token timeout, which gives the first result.
    First,
    Pairs,
    OneSided,
    Rings,
    Locks,
    Timeout,
    Detection,
    /// The further runs of open measurements. Only the results tell how many there will be.
    Repeats,
}

/// The expected remaining time of one stage.
#[derive(Debug)]
struct StageBudget {
    subject: BenchSubject,
    stage: BenchStage,
    remaining_seconds: f64,
    step_seconds: f64,
}

/// The expected remaining times of all stages.
#[derive(Debug)]
struct TimeBudgets {
    all: Vec<StageBudget>,
    total: f64,
}

impl TimeBudgets {
    fn from_plan(plan: &BenchPlan) -> Self {
        let settings = &plan.settings;
        let repeat = count(settings.repeat);
        let parts = plan.parts;
        let trial_seconds = LINK_SECONDS + rings::WARM_UP_SECONDS + settings.seconds;
        let mut all = Vec::new();
        for subject in plan.subjects().into_iter().filter(|subject| plan.may_have(subject.kind)) {
            let mut add = |stage, steps: f64, step_seconds: f64| {
                if steps > 0.0 {
                    all.push(StageBudget {
                        subject,
                        stage,
                        remaining_seconds: steps * step_seconds,
                        step_seconds,
                    });
                }
            };
            if plan.has_matrix() && plan.matrix_subjects().contains(&subject) {
                // Each run has a ping-pong and two streams.
                let steps = host_pair::rounds(settings.nodes).len() * plan.matrix_runs();
                add(BenchStage::Matrix, count(steps), LINK_SECONDS + 3.0 * plan.matrix_seconds());
            }
            if parts.timeout && plan.waitings.first() == Some(&subject.waiting) {
                add(BenchStage::First, count(timeout::QUICK_SEARCH.trials()), trial_seconds);
            }
            if plan.is_quick() {
                continue;
            }
            if parts.pairs && !subject.kind.is_corosync() {
                // Each size has a ping-pong and a stream.
                let steps = repeat * count(settings.sizes.len()) * 2.0;
                add(BenchStage::Pairs, steps, LINK_SECONDS + settings.seconds / 2.0);
            }
            if parts.one_sided && subject.kind == TransportKind::Rc {
                let steps = repeat * count(settings.sizes.len() * one_sided::tests(plan).len());
                add(BenchStage::OneSided, steps, LINK_SECONDS + settings.seconds / 2.0);
            }
            if parts.rings {
                let cases = rings::sizes_and_offers(plan);
                // A recorded load adds its own duration, which is spread over all cases.
                let spans: f64 = cases.iter().filter_map(|(_, offer)| OfferedLoad::span(offer)).sum();
                let cases = count(cases.len()).max(1.0);
                add(BenchStage::Rings, repeat * cases, trial_seconds + spans / cases);
            }
            if parts.locks && !subject.kind.is_corosync() {
                // There is one run with contention and one without.
                add(BenchStage::Locks, repeat * 2.0, trial_seconds);
            }
            if parts.timeout {
                add(BenchStage::Timeout, count(timeout::FULL_SEARCH.trials()), trial_seconds);
            }
            if parts.detection {
                let token = settings.detection_token_ms / 1e3;
                add(
                    BenchStage::Detection,
                    repeat * count(NodeFailure::ALL.len()),
                    LINK_SECONDS + 2.5 * token,
                );
            }
        }
        let total = all.iter().map(|budget| budget.remaining_seconds).sum();
        Self { all, total }
    }

    fn remaining_seconds(&self) -> f64 {
        self.all.iter().map(|budget| budget.remaining_seconds).sum()
    }

    /// Takes the time of one step from the budget of a stage.
    fn spend_step(&mut self, subject: BenchSubject, stage: BenchStage) {
        for budget in self.all.iter_mut().filter(|budget| budget.subject == subject && budget.stage == stage)
        {
            budget.remaining_seconds = (budget.remaining_seconds - budget.step_seconds).max(0.0);
        }
    }

    fn remove_if(&mut self, is_over: impl Fn(&StageBudget) -> bool) {
        self.all.retain(|budget| !is_over(budget));
    }

    /// Estimates the remaining time from the pace so far.
    fn estimate_remaining(&self, elapsed: f64) -> Duration {
        /// The number of seconds that must have passed before the pace means anything.
        const PACE_MIN_SECONDS: f64 = 5.0;
        let left = self.remaining_seconds();
        let done = self.total - left;
        let pace = if elapsed > PACE_MIN_SECONDS && done > PACE_MIN_SECONDS {
            (elapsed / done).clamp(0.2, 20.0)
        } else {
            1.0
        };
        Duration::from_secs_f64(left * pace)
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts of steps")]
fn count(steps: usize) -> f64 {
    steps as f64
}

impl BenchPlan {
    /// Returns how long the benchmark is likely to take on an idle machine.
    #[must_use]
    pub fn expected(&self) -> Duration {
        TimeBudgets::from_plan(self).estimate_remaining(0.0)
    }

    /// Returns how long the first result is likely to take, or `None` if there is none before the end.
    #[must_use]
    pub fn expected_first(&self) -> Option<Duration> {
        let mut budgets = TimeBudgets::from_plan(self);
        if self.has_matrix() {
            budgets.remove_if(|budget| budget.stage != BenchStage::Matrix);
            return Some(budgets.estimate_remaining(0.0).div_f64(count(self.matrix_runs().max(1))));
        }
        budgets.remove_if(|budget| budget.stage != BenchStage::First);
        (self.parts.timeout && !self.is_quick()).then(|| budgets.estimate_remaining(0.0))
    }

    /// Returns whether the nodes may have what the transport needs. For other machines that is unknown, so it
    /// is assumed.
    fn may_have(&self, kind: TransportKind) -> bool {
        let is_here = !self.nodes.is_remote();
        let lacks_device = kind.is_rdma() && is_here && RdmaDevice::all(Path::new("/")).is_empty();
        let lacks_corosync = kind.is_corosync() && cfg!(not(feature = "corosync"));
        !lacks_device && !lacks_corosync
    }
}

/// A tracker that reports each step of a benchmark to its observer.
pub(super) struct ProgressTracker<'w> {
    pub(super) observer: &'w mut dyn BenchObserver,
    budgets: TimeBudgets,
    stage: BenchStage,
    started: Instant,
    /// The words that name each network after a transport.
    network_suffixes: Vec<String>,
}

impl<'w> ProgressTracker<'w> {
    pub(super) fn new(plan: &BenchPlan, observer: &'w mut dyn BenchObserver) -> Self {
        Self {
            observer,
            budgets: TimeBudgets::from_plan(plan),
            stage: BenchStage::First,
            started: Instant::now(),
            network_suffixes: plan
                .networks
                .iter()
                .map(|planned| format!(" on {}", planned.network.subnet.as_deref().unwrap_or("InfiniBand")))
                .collect(),
        }
    }

    /// Starts a stage.
    pub(super) fn enter(&mut self, stage: BenchStage) {
        self.stage = stage;
    }

    /// Sets the budgets for a series of repeats, which has this number of runs for each entry of `subjects`.
    pub(super) fn expect_repeats(&mut self, subjects: impl Iterator<Item = BenchSubject>, runs: usize) {
        let (stage, budgets) = (BenchStage::Repeats, &mut self.budgets);
        budgets.remove_if(|budget| budget.stage == stage);
        for subject in subjects {
            let seconds = count(runs) * LINK_SECONDS;
            budgets.total += seconds;
            match budgets.all.iter_mut().find(|budget| budget.subject == subject && budget.stage == stage) {
                Some(budget) => budget.remaining_seconds += seconds,
                None => budgets.all.push(StageBudget {
                    subject,
                    stage,
                    remaining_seconds: seconds,
                    step_seconds: LINK_SECONDS,
                }),
            }
        }
    }

    /// Starts the next step of a transport.
    pub(super) fn begin(&mut self, subject: BenchSubject, activity: &str) {
        let again = if self.stage == BenchStage::Repeats { ", once more" } else { "" };
        self.announce(subject, &format!("{activity}{again}"));
        self.budgets.spend_step(subject, self.stage);
    }

    /// Reports an activity that has no budget.
    pub(super) fn announce(&mut self, subject: BenchSubject, activity: &str) {
        let elapsed = self.started.elapsed().as_secs_f64();
        let rest = self.budgets.estimate_remaining(elapsed);
        let done = elapsed / (elapsed + rest.as_secs_f64()).max(f64::MIN_POSITIVE);
        let suffix =
            subject.network.and_then(|network| self.network_suffixes.get(network)).map_or("", String::as_str);
        self.observer.progress(
            &format!("{}{suffix} ({}): {activity}", subject.kind, subject.waiting.name()),
            done.min(1.0),
            rest,
        );
    }

    /// Ends the stage of a transport, which may have taken fewer steps than expected.
    pub(super) fn end_stage(&mut self, subject: BenchSubject) {
        let stage = self.stage;
        self.budgets.remove_if(|budget| budget.subject == subject && budget.stage == stage);
    }

    /// Drops all remaining stages of a transport.
    pub(super) fn end_transport(&mut self, subject: BenchSubject) {
        self.budgets.remove_if(|budget| budget.subject == subject);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn subject(kind: TransportKind) -> BenchSubject {
        BenchSubject { kind, waiting: crate::transport::WaitMode::Events, network: None }
    }

    const UDP: BenchSubject = subject(TransportKind::Udp);
    const TCP: BenchSubject = subject(TransportKind::Tcp);

    #[test]
    fn the_rest_follows_the_pace_so_far() {
        let stage = BenchStage::Rings;
        let all = [UDP, TCP]
            .map(|subject| StageBudget { subject, stage, remaining_seconds: 60.0, step_seconds: 10.0 })
            .into();
        let mut budgets = TimeBudgets { all, total: 120.0 };
        assert_eq!(budgets.estimate_remaining(0.0), Duration::from_secs(120));
        (0..3).for_each(|_| budgets.spend_step(UDP, stage));
        // Thirty seconds of work took a minute, so the rest also takes twice as long as expected.
        assert_eq!(budgets.estimate_remaining(60.0), Duration::from_secs(180));
        budgets.remove_if(|budget| budget.subject == TCP);
        assert!(budgets.estimate_remaining(60.0) < Duration::from_secs(60));
        (0..9).for_each(|_| budgets.spend_step(UDP, stage));
        assert_eq!(budgets.estimate_remaining(99.0), Duration::ZERO);
    }
}
