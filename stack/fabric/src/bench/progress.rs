//! Counts the steps of a benchmark, and estimates beforehand how many there are and how long they take.

use std::path::Path;
use std::time::Duration;

use super::report::NodeFailure;
use super::subject::BenchSubject;
use super::{BenchObserver, BenchPlan, host_pair, one_sided, rings, timeout};
use crate::device::RdmaDevice;
use crate::load::OfferedLoad;
use crate::transport::TransportKind;

/// The seconds that it takes to open and link a transport, and to form a ring.
const LINK_SECONDS: f64 = 0.4;

/// A number of steps, and their time on an idle machine.
#[derive(Default)]
struct PlannedWork {
    steps: usize,
    seconds: f64,
}

impl PlannedWork {
    fn add(&mut self, steps: usize, step_seconds: f64) {
        self.steps += steps;
        self.seconds += count(steps) * step_seconds;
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
        Duration::from_secs_f64(self.whole_work().seconds)
    }

    /// Returns how long the first result is likely to take, or `None` if there is none before the end.
    #[must_use]
    pub fn expected_first(&self) -> Option<Duration> {
        let mut work = PlannedWork::default();
        if self.has_matrix() {
            self.add_matrix(&mut work, 1);
        } else if self.parts.timeout && !self.is_quick() {
            self.add_first_search(&mut work);
        } else {
            return None;
        }
        Some(Duration::from_secs_f64(work.seconds))
    }

    /// Returns all work except for the repeats, whose number depends on the results.
    fn whole_work(&self) -> PlannedWork {
        let mut work = PlannedWork::default();
        if self.has_matrix() {
            self.add_matrix(&mut work, self.matrix_runs());
        }
        if self.parts.timeout {
            self.add_first_search(&mut work);
        }
        for subject in self.likely_subjects().filter(|_| !self.is_quick()) {
            self.add_parts(&mut work, subject.kind);
        }
        work
    }

    fn add_matrix(&self, work: &mut PlannedWork, runs: usize) {
        let subjects = self.likely_subjects().filter(|it| self.matrix_subjects().contains(it)).count();
        // Each run has a ping-pong and two streams.
        let steps = subjects * host_pair::rounds(self.settings.nodes).len() * runs;
        work.add(steps, LINK_SECONDS + 3.0 * self.matrix_seconds());
    }

    fn add_first_search(&self, work: &mut PlannedWork) {
        let subjects = self.likely_subjects().filter(|it| self.waitings.first() == Some(&it.waiting)).count();
        work.add(subjects * timeout::QUICK_SEARCH.trials(), self.trial_seconds());
    }

    fn add_parts(&self, work: &mut PlannedWork, kind: TransportKind) {
        let (settings, parts, repeat) = (&self.settings, self.parts, self.settings.repeat);
        let pair_seconds = LINK_SECONDS + settings.seconds / 2.0;
        if parts.pairs && !kind.is_corosync() {
            // Each size has a ping-pong and a stream.
            work.add(repeat * settings.sizes.len() * 2, pair_seconds);
        }
        if parts.one_sided && kind == TransportKind::Rc {
            work.add(repeat * settings.sizes.len() * one_sided::tests(self).len(), pair_seconds);
        }
        if parts.rings {
            // A recorded load adds its own duration.
            for (_, offer) in &rings::sizes_and_offers(self) {
                work.add(repeat, self.trial_seconds() + OfferedLoad::span(offer).unwrap_or(0.0));
            }
        }
        if parts.locks && !kind.is_corosync() {
            // There is one run with contention and one without.
            work.add(repeat * 2, self.trial_seconds());
        }
        if parts.timeout {
            work.add(timeout::FULL_SEARCH.trials(), self.trial_seconds());
        }
        if parts.detection {
            let token = settings.detection_token_ms / 1e3;
            work.add(repeat * NodeFailure::ALL.len(), LINK_SECONDS + 2.5 * token);
        }
    }

    fn trial_seconds(&self) -> f64 {
        LINK_SECONDS + rings::WARM_UP_SECONDS + self.settings.seconds
    }

    fn likely_subjects(&self) -> impl Iterator<Item = BenchSubject> {
        self.subjects().into_iter().filter(|subject| self.may_have(subject.kind))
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
    /// Whether the steps are further runs of open measurements.
    pub(super) is_repeating: bool,
    step: usize,
    steps: usize,
    /// The words that name each network after a transport.
    network_suffixes: Vec<String>,
}

impl<'w> ProgressTracker<'w> {
    pub(super) fn new(plan: &BenchPlan, observer: &'w mut dyn BenchObserver) -> Self {
        Self {
            observer,
            is_repeating: false,
            step: 0,
            steps: plan.whole_work().steps,
            network_suffixes: plan
                .networks
                .iter()
                .map(|planned| format!(" on {}", planned.network.subnet.as_deref().unwrap_or("InfiniBand")))
                .collect(),
        }
    }

    /// Starts the next step of a transport.
    pub(super) fn begin(&mut self, subject: BenchSubject, activity: &str) {
        self.step += 1;
        self.steps = self.step.max(self.steps + usize::from(self.is_repeating));
        let again = if self.is_repeating { ", once more" } else { "" };
        self.announce(subject, &format!("{activity}{again}"));
    }

    /// Reports an activity that does not count as a step.
    pub(super) fn announce(&mut self, subject: BenchSubject, activity: &str) {
        let suffix =
            subject.network.and_then(|network| self.network_suffixes.get(network)).map_or("", String::as_str);
        let doing = format!("{}{suffix} ({}): {activity}", subject.kind, subject.waiting.name());
        self.observer.progress(&doing, self.step, self.steps);
    }
}
