//! Breaks a healthy cluster, and watches it until the outcome is clear.

use std::time::Duration;

use fencelab_base::shell::shell_quote;
use fencelab_devices::fault::Fault;

use crate::harness::Cluster;
use crate::judge::{Expectation, judge};
use crate::state::ClusterState;
use crate::{
    DrillError, DrillSetup, EventKind, NodeChange, ProblemKind, RunOutcome, RunReport, Scenario,
    TimelineEntry,
};

/// The shortest time for which a run waits for the fencing, and the longest.
const FENCING_SECONDS: std::ops::RangeInclusive<f64> = 90.0..=900.0;
/// The number of failed fencings after which a run stops waiting for the next.
const FAILURES_MAX: usize = 3;
/// How long services may take to return after the fencing. A dummy starts at once.
const RECOVERY_SECONDS: f64 = 60.0;
/// How long a run goes on after its outcome seems clear. A command may still be on its way to a device.
const SETTLE_SECONDS: f64 = 6.0;
/// How long a node that counts as fenced may still take to go off.
const LATE_POWER_SECONDS: f64 = 20.0;
/// How much later the devices switch off in each run of a race. Real ones vary, and an idle machine would repeat one timing.
const RACE_LAGS_MILLIS: [u64; 4] = [0, 500, 1000, 1500];
/// How long a node goes on in a race in which random delays can let both commands leave at the same time. The nodes
/// do not ask for their fencings at quite the same moment, and some draw of the delays makes up for that.
const TIE_LAG: Duration = Duration::from_secs(3);
/// How much longer than two watchdog timeouts the nodes are watched after they have lost their disks.
const DISK_LOSS_SECONDS: f64 = 15.0;
/// A pause of the harness from which on the machine counts as overloaded.
const STALL: Duration = Duration::from_secs(1);

/// One run of a scenario.
pub(crate) struct Run<'a> {
    pub(crate) setup: &'a DrillSetup,
    pub(crate) scenario: &'a Scenario,
    /// The faults of each device from the event on, by its number.
    pub(crate) faults: &'a [Vec<Fault>],
    /// Whether a split lasts until the loser has booted, and then heals.
    pub(crate) is_long: bool,
    /// Its number among the runs of the scenario, from 1.
    pub(crate) number: usize,
    /// The state of the first cluster, for which the scenario was chosen.
    pub(crate) planned: &'a ClusterState<'a>,
}

/// A run whose event has happened.
struct Watch<'a, 'c> {
    setup: &'a DrillSetup,
    cluster: &'a mut Cluster<'c>,
    expectation: Expectation<'a>,
    /// The time of the event on the cluster's clock.
    zero: f64,
}

impl Run<'_> {
    pub(crate) fn play(&self, cluster: &mut Cluster<'_>) -> Result<RunReport, DrillError> {
        let Self { setup, scenario, .. } = *self;
        let expectation =
            Expectation { services: &setup.services, idle: &setup.idle, losers: scenario.losers(setup) };
        self.check_promotions(cluster)?;
        let zero = self.break_cluster(cluster)?;

        let mut watch = Watch { setup, cluster, expectation, zero };
        let seconds_to_reset = match scenario.event {
            EventKind::DiskLoss => setup.disk_watchdog_seconds,
            EventKind::Split
            | EventKind::Hang
            | EventKind::PowerLoss
            | EventKind::StopFails
            | EventKind::DeadDevice => None,
        };
        match seconds_to_reset {
            Some(seconds) => watch.wait_for_resets(seconds)?,
            None => watch.wait_for_outcome()?,
        }
        if self.is_long && watch.outcome().problems.is_empty() {
            watch.wait_for_return()?;
        }

        let timeline = watch.timeline();
        Ok(RunReport {
            outcome: watch.outcome().with_forecast(&setup.forecast),
            spoilt: find_overload(watch.cluster, setup, scenario, &timeline),
            watched_seconds: (watch.cluster.now() - zero).round(),
            logs: watch.cluster.logs().file_name().unwrap_or_default().to_string_lossy().into_owned(),
            timeline,
        })
    }

    /// Refuses a cluster in which the node lacks a promoted service that it was chosen for.
    fn check_promotions(&self, cluster: &Cluster<'_>) -> Result<(), DrillError> {
        let (node, state) = (self.scenario.node.as_str(), ClusterState::after(cluster.timeline()));
        for service in self.setup.services.iter().filter(|service| service.promoted_max.is_some()) {
            if self.planned.places(service).contains(&node) && !state.places(service).contains(&node) {
                return Err(DrillError::Unhealthy(format!(
                    "{} is not promoted on {node} in this run",
                    service.id
                )));
            }
        }
        Ok(())
    }

    /// Makes the event happen, and returns its time.
    fn break_cluster(&self, cluster: &mut Cluster<'_>) -> Result<f64, DrillError> {
        let node = self.setup.node_number(&self.scenario.node).unwrap_or_default();
        for (device, faults) in self.faults.iter().enumerate().filter(|(_, faults)| !faults.is_empty()) {
            cluster.set_faults(device, faults.clone());
        }

        if self.scenario.is_tie(self.setup) {
            cluster.set_lag(TIE_LAG);
            cluster.set_reset_lag(TIE_LAG);
        } else if self.scenario.is_race(self.setup) {
            cluster
                .set_lag(Duration::from_millis(RACE_LAGS_MILLIS[(self.number - 1) % RACE_LAGS_MILLIS.len()]));
        }

        let zero = cluster.now();
        match self.scenario.event {
            EventKind::Split => cluster.isolate(node)?,
            EventKind::Hang => cluster.hang(node)?,
            EventKind::PowerLoss => cluster.cut_power(node),
            EventKind::StopFails => self.fail_service(cluster, node)?,
            EventKind::DiskLoss => cluster.lose_disks()?,
            EventKind::DeadDevice => {
                self.scenario
                    .silent_devices(self.setup)
                    .into_iter()
                    .for_each(|device| cluster.kill_device(device));
                cluster.hang(node)?;
            }
        }
        Ok(zero)
    }

    fn fail_service(&self, cluster: &mut Cluster<'_>, node: usize) -> Result<(), DrillError> {
        let name = &self.scenario.node;
        let state = ClusterState::after(cluster.timeline());
        let service = state.service_to_fail(name, &self.setup.services);
        let service =
            service.ok_or_else(|| DrillError::Unhealthy(format!("no service runs on {name} in this run")))?;

        cluster.record(node, NodeChange::StopFails)?;
        let id = shell_quote(&service.id);
        let output = cluster.run(
            node,
            &format!(": >/run/drill/stop-fails-{id}; crm_resource --fail --resource {id} --node {name}"),
        )?;
        // The node may be fenced before the command ends, and then there is no output.
        if !output.is_success && !output.text.is_empty() {
            return Err(DrillError::Machine(format!(
                "crm_resource could not mark {id} as failed: {}",
                output.text.trim()
            )));
        }
        Ok(())
    }
}

impl Watch<'_, '_> {
    fn timeline(&self) -> Vec<TimelineEntry> {
        from_zero(self.cluster.timeline(), self.zero)
    }

    fn outcome(&self) -> RunOutcome {
        judge(&self.timeline(), &self.expectation)
    }

    /// Waits until something is harmed, until `is_done`, or for `seconds`. It gets the timeline since the event.
    fn wait_until(
        &mut self,
        seconds: f64,
        is_done: impl Fn(&RunOutcome, &[TimelineEntry]) -> bool,
    ) -> Result<bool, DrillError> {
        let mut judged = 0;
        self.cluster.wait_until(seconds, |cluster| {
            if std::mem::replace(&mut judged, cluster.timeline().len()) == cluster.timeline().len() {
                return false;
            }
            let timeline = from_zero(cluster.timeline(), self.zero);
            let outcome = judge(&timeline, &self.expectation);
            is_harmed(&outcome)
                || is_done(&outcome, &timeline[timeline.partition_point(|entry| entry.seconds < 0.0)..])
        })
    }

    fn wait_for_outcome(&mut self) -> Result<(), DrillError> {
        let longest = self.longest(|node| node.worst_from_failure_seconds.or(node.worst_seconds));
        let limit = (longest + 30.0).clamp(*FENCING_SECONDS.start(), *FENCING_SECONDS.end());
        let has_ended = |_: &RunOutcome, timeline: &[TimelineEntry]| {
            has_change(timeline, NodeChange::FencingSucceeded) || has_given_up(timeline)
        };
        // A device that answers may only have been too slow for the first attempt.
        if !self.wait_until(limit, has_ended)? && has_change(&self.timeline(), NodeChange::OffOrdered) {
            self.wait_until(limit, has_ended)?;
        }

        let has_recovered = has_change(&self.timeline(), NodeChange::FencingSucceeded)
            && self.wait_until(LATE_POWER_SECONDS, |outcome, _| outcome.fenced_seconds.is_some())?
            && self.wait_until(RECOVERY_SECONDS, |outcome, _| outcome.recovered_seconds.is_some())?;
        self.settle()?;
        if has_recovered { self.wait_for_moves() } else { Ok(()) }
    }

    /// Waits for the services that are on their way back to the loser, which has booted again.
    fn wait_for_moves(&mut self) -> Result<(), DrillError> {
        self.wait_until(RECOVERY_SECONDS, |outcome, _| outcome.problems.is_empty()).map(drop)
    }

    /// Waits until a watchdog with this timeout would have reset each node that sbd gives up.
    fn wait_for_resets(&mut self, watchdog_seconds: u32) -> Result<(), DrillError> {
        self.wait_until(2.0 * f64::from(watchdog_seconds) + DISK_LOSS_SECONDS, |_, _| false)?;
        self.settle()
    }

    /// Keeps the split while the loser boots and could fence the others. Then it heals the split.
    fn wait_for_return(&mut self) -> Result<(), DrillError> {
        let boot_seconds = self.setup.blueprint.boot_time.as_secs_f64();
        if !self.wait_until(boot_seconds + 10.0, |_, timeline| has_change(timeline, NodeChange::Booted))? {
            return Ok(());
        }
        let fencing_seconds = self.longest(|node| node.best_from_failure_seconds.or(node.best_seconds));
        if self.wait_until(self.setup.deadtime_seconds + fencing_seconds + 15.0, |_, _| false)? {
            return self.settle();
        }

        self.cluster.heal()?;
        self.wait_until(RECOVERY_SECONDS, |_, timeline| {
            let healed = timeline.iter().rposition(|entry| entry.change == NodeChange::Reconnected);
            has_change(&timeline[healed.unwrap_or_default()..], NodeChange::MemberJoined)
        })?;
        self.cluster.wait(SETTLE_SECONDS)?;
        self.settle()?;
        self.wait_for_moves()
    }

    fn settle(&mut self) -> Result<(), DrillError> {
        self.cluster.wait(SETTLE_SECONDS)?;
        self.cluster.wait_until(LATE_POWER_SECONDS, |cluster| !cluster.is_switching_off()).map(drop)
    }

    /// Returns the longest of a time that `check` has worked out for each node.
    fn longest(&self, seconds: impl Fn(&fencelab_check::NodeReport) -> Option<u64>) -> f64 {
        self.setup.check.nodes.iter().filter_map(seconds).max().unwrap_or_default() as f64
    }
}

/// Counts the times from the event, to a tenth of a second. Rounding down keeps earlier entries before it.
fn from_zero(timeline: &[TimelineEntry], zero: f64) -> Vec<TimelineEntry> {
    let shift = |entry: &TimelineEntry| TimelineEntry {
        seconds: ((entry.seconds - zero) * 10.0).floor() / 10.0,
        ..entry.clone()
    };
    timeline.iter().map(shift).collect()
}

/// Returns whether something has happened that no later change can undo.
fn is_harmed(outcome: &RunOutcome) -> bool {
    outcome
        .problems
        .iter()
        .any(|problem| !problem.kind.is_waiting() && problem.kind != ProblemKind::FalseFencing)
}

fn has_change(timeline: &[TimelineEntry], change: NodeChange) -> bool {
    timeline.iter().any(|entry| entry.change == change)
}

fn has_given_up(timeline: &[TimelineEntry]) -> bool {
    let failures = Vec::from_iter(timeline.iter().filter(|entry| entry.change == NodeChange::FencingFailed));
    failures
        .iter()
        .any(|failure| failures.iter().filter(|other| other.node == failure.node).count() >= FAILURES_MAX)
}

/// Returns a sign that the machine was too busy for this run.
fn find_overload(
    cluster: &Cluster<'_>,
    setup: &DrillSetup,
    scenario: &Scenario,
    timeline: &[TimelineEntry],
) -> Option<String> {
    if cluster.longest_stall >= STALL {
        return Some(format!(
            "the machine paused the drill for {:.1} s",
            cluster.longest_stall.as_secs_f64()
        ));
    }
    for node in setup.node_names() {
        let log = std::fs::read(cluster.logs().join(node).join("corosync.log")).unwrap_or_default();
        if String::from_utf8_lossy(&log).contains("was not scheduled") {
            return Some(format!("the machine paused corosync on {node}"));
        }
    }

    // Nothing in a scenario separates two nodes that are both up and that it does not name.
    for entry in timeline {
        let TimelineEntry { node, subject, .. } = entry;
        let has_gone_off = || {
            timeline.iter().any(|it| {
                it.change == NodeChange::PowerOff && it.node == *subject && it.seconds <= entry.seconds
            })
        };
        if entry.change == NodeChange::MemberLost
            && ![node, subject].contains(&&scenario.node)
            && !has_gone_off()
        {
            return Some(format!("{node} lost contact with {subject} for no known reason"));
        }
    }
    None
}
