//! Judges a timeline by the true state.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::scheduler::Forecast;
use crate::service::Service;
use crate::state::ClusterState;
use crate::wording::{join_with_and, name_some};
use crate::{NodeChange, TimelineEntry};

/// The number of times after which a node that goes off again and again is in a loop.
const LOOP_LENGTH: usize = 3;

/// The ways in which a cluster can fail, from the gravest.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProblemKind {
    /// A service is active on more nodes than it may be.
    RunsTwice,
    /// The cluster counts a node as fenced that never went off.
    FalseFencing,
    /// All nodes are off at the same time.
    NobodySurvives,
    /// A node goes off that had nothing to do with the event.
    WrongNodeOff,
    /// The fencing goes on after the first loser has booted.
    FenceLoop,
    /// The failed node is not fenced.
    NotFenced,
    /// A service does not return.
    ServiceDown,
}

impl ProblemKind {
    /// Returns whether the cluster only waits, which harms no data and no other node.
    pub(crate) fn is_waiting(self) -> bool {
        matches!(self, Self::NotFenced | Self::ServiceDown)
    }
}

/// Something that has gone wrong in a run.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Problem {
    /// Its kind.
    pub kind: ProblemKind,
    /// What has happened, as a part of a sentence.
    pub text: String,
}

/// What has come of an event.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct RunOutcome {
    /// The outcome in one line.
    pub summary: String,
    /// What has gone wrong, from the gravest.
    pub problems: Vec<Problem>,
    /// The nodes that have gone off, in order.
    pub went_off: Vec<String>,
    /// The time from the failure until a node was off and the cluster knew that.
    pub fenced_seconds: Option<f64>,
    /// The time from the failure until the fencing had ended and all services ran.
    pub recovered_seconds: Option<f64>,
}

impl RunOutcome {
    /// Adds the services that the run has recovered or could not boot, and that the user's own cluster would not.
    pub(crate) fn with_forecast(mut self, forecast: &Forecast) -> Self {
        let stranded = self.went_off.first().and_then(|loser| forecast.stranded.get_key_value(loser));
        let Some((loser, stranding)) = stranded.filter(|_| self.problems.is_empty()) else { return self };

        let text = format!("{}, according to Pacemaker's scheduler", stranding.stays_down());
        self.summary = format!("{loser} is fenced, but {text}");
        self.problems.push(Problem { kind: ProblemKind::ServiceDown, text });
        self.recovered_seconds = None;
        self
    }
}

/// What a cluster should do after an event.
pub(crate) struct Expectation<'a> {
    pub(crate) services: &'a [Service],
    /// The services that do not run in the healthy cluster. They need not run afterwards, but must not run twice.
    pub(crate) idle: &'a [Service],
    /// The nodes of which one should be fenced. After a split of two nodes, either may lose. Without any,
    /// all nodes should keep running.
    pub(crate) losers: Vec<&'a str>,
}

/// Judges the timeline of a run, in which the failure is at the time 0.
pub(crate) fn judge(timeline: &[TimelineEntry], expectation: &Expectation<'_>) -> RunOutcome {
    let (before, after) = timeline.split_at(timeline.partition_point(|entry| entry.seconds < 0.0));
    let mut judge = Judge {
        expectation,
        first_state: ClusterState::after(before),
        state: ClusterState::after(before),
        outcome: RunOutcome::default(),
        reported: None,
        has_rebooted: false,
        recovered: BTreeSet::new(),
    };
    after.iter().for_each(|entry| judge.follow(entry));
    judge.finish(after)
}

struct Judge<'a> {
    expectation: &'a Expectation<'a>,
    first_state: ClusterState<'a>,
    state: ClusterState<'a>,
    outcome: RunOutcome,
    /// The first report of a successful fencing of a node that may lose.
    reported: Option<&'a TimelineEntry>,
    has_rebooted: bool,
    /// The services that have been available on a surviving node since the fencing.
    recovered: BTreeSet<&'a str>,
}

impl<'a> Judge<'a> {
    fn follow(&mut self, entry: &'a TimelineEntry) {
        self.state.apply(entry);
        match entry.change {
            NodeChange::PowerOff => self.follow_power_off(entry),
            NodeChange::Booted => self.has_rebooted = true,
            NodeChange::FencingSucceeded if self.expectation.losers.contains(&entry.subject.as_str()) => {
                self.reported.get_or_insert(entry);
            }
            NodeChange::Started | NodeChange::Promoted => self.find_doubles(entry),
            NodeChange::PowerOn
            | NodeChange::OffOrdered
            | NodeChange::Hangs
            | NodeChange::StopFails
            | NodeChange::DisksLost
            | NodeChange::Isolated
            | NodeChange::Reconnected
            | NodeChange::PacemakerEnded
            | NodeChange::Stopped
            | NodeChange::Demoted
            | NodeChange::MemberJoined
            | NodeChange::MemberLost
            | NodeChange::FencingSucceeded
            | NodeChange::FencingFailed => {}
        }

        if self.reported.is_some_and(|report| self.outcome.went_off.contains(&report.subject)) {
            self.outcome.fenced_seconds.get_or_insert(entry.seconds);
        }
        if self.outcome.fenced_seconds.is_none() {
            return;
        }

        let unavailable = self.unavailable();
        let ids = self.expectation.services.iter().map(|service| service.id.as_str());
        self.recovered.extend(ids.filter(|id| !unavailable.contains(id)));
        if unavailable.is_empty() {
            self.outcome.recovered_seconds.get_or_insert(entry.seconds);
        }
    }

    fn follow_power_off(&mut self, entry: &TimelineEntry) {
        let (node, seconds) = (&entry.node, entry.seconds);
        let is_first_loser = self.outcome.went_off.first().is_none_or(|first| first == node);
        self.outcome.went_off.push(node.clone());
        let count = self.outcome.went_off.iter().filter(|other| *other == node).count();

        if self.has_rebooted && !is_first_loser {
            let first = &self.outcome.went_off[0];
            self.add(
                ProblemKind::FenceLoop,
                format!("{first} boots again, and {node} goes off after {seconds:.0} s"),
            );
        } else if self.state.up.is_empty() {
            let nodes = if self.expectation.losers.len() == 2 { "both" } else { "all" };
            self.add(ProblemKind::NobodySurvives, format!("{nodes} nodes are off after {seconds:.0} s"));
        } else if self.expectation.losers.is_empty() {
            self.add(ProblemKind::WrongNodeOff, format!("{node} goes off after {seconds:.0} s"));
        } else if !self.expectation.losers.contains(&node.as_str()) {
            self.add(
                ProblemKind::WrongNodeOff,
                format!("the wrong node, {node}, goes off after {seconds:.0} s"),
            );
        } else if count >= LOOP_LENGTH {
            self.add(ProblemKind::FenceLoop, format!("{node} goes off {count} times"));
        }
    }

    fn find_doubles(&mut self, entry: &TimelineEntry) {
        let mut services = self.expectation.services.iter().chain(self.expectation.idle);
        if let Some(service) =
            services.find(|service| service.id == entry.subject && self.state.runs_too_often(service))
        {
            let text = format!("{} after {:.0} s", describe_place(service, &self.state), entry.seconds);
            self.add(ProblemKind::RunsTwice, text);
        }
    }

    fn unavailable(&self) -> Vec<&'a str> {
        // The return of a failed node is no recovery. Afterwards, a service may move back to it.
        let services = self.expectation.services.iter().filter(|service| {
            let has_recovered = self.recovered.contains(service.id.as_str());
            !self.state.is_available(service, if has_recovered { &[] } else { &self.outcome.went_off })
        });
        services
            .filter(|service| !self.is_down_with_node(service))
            .map(|service| service.id.as_str())
            .collect()
    }

    /// Returns whether a service belongs to a node that has gone off.
    fn is_down_with_node(&self, service: &Service) -> bool {
        let mut homes = self.first_state.places(service).into_iter();
        service.is_node_local && homes.all(|home| self.outcome.went_off.iter().any(|node| node == home))
    }

    /// Adds a problem, unless there is one of its kind.
    fn add(&mut self, kind: ProblemKind, text: String) {
        if self.outcome.problems.iter().all(|problem| problem.kind != kind) {
            self.outcome.problems.push(Problem { kind, text });
        }
    }

    fn finish(mut self, timeline: &[TimelineEntry]) -> RunOutcome {
        if let Some(report) = self.reported.filter(|_| self.outcome.fenced_seconds.is_none()) {
            self.add(
                ProblemKind::FalseFencing,
                format!("{} is reported as fenced, but never goes off", report.subject),
            );
        }

        // A run ends soon after any harm, so it does not show whether the cluster would still recover.
        if self.outcome.problems.is_empty() {
            if self.reported.is_none() && !self.expectation.losers.is_empty() {
                let was_ordered = timeline.iter().any(|entry| {
                    entry.change == NodeChange::OffOrdered
                        || entry.change == NodeChange::PowerOff && !entry.subject.is_empty()
                });
                let text = match (self.outcome.went_off.first(), &self.expectation.losers[..]) {
                    (Some(node), _) if was_ordered => {
                        format!("{node} goes off, but its fencing is reported as failed")
                    }
                    (_, [node]) => format!("{node} is not fenced"),
                    _ => "no node is fenced".to_owned(),
                };
                self.add(ProblemKind::NotFenced, text);
            }
            match self.unavailable()[..] {
                [] => {}
                [service] => self.add(ProblemKind::ServiceDown, format!("{service} stays down")),
                ref services => {
                    self.add(ProblemKind::ServiceDown, format!("{} stay down", name_some(services)))
                }
            }
        }

        self.outcome.problems.sort_by_key(|problem| problem.kind);
        if self.outcome.problems.is_empty() {
            self.outcome.summary = self.describe_recovery(timeline);
            // This happens to a node that boots before its fencing has ended.
            if let Some(ended) = timeline.iter().find(|entry| entry.change == NodeChange::PacemakerEnded) {
                self.outcome.summary +=
                    &format!("; Pacemaker exits on {} after {:.0} s", ended.node, ended.seconds);
            }
        } else {
            self.outcome.recovered_seconds = None;
            self.outcome.summary =
                Vec::from_iter(self.outcome.problems.iter().map(|it| it.text.as_str())).join("; ");
        }
        self.outcome
    }

    fn describe_recovery(&self, timeline: &[TimelineEntry]) -> String {
        let Some(TimelineEntry { subject: loser, .. }) = self.reported else {
            return "all nodes and services keep running".to_owned();
        };
        let is_failure = |entry: &&TimelineEntry| {
            entry.change == NodeChange::FencingFailed
                && self.reported.is_some_and(|it| it.node == entry.node && it.seconds >= entry.seconds)
        };
        let attempt = match timeline.iter().filter(is_failure).count() {
            0 => String::new(),
            failures => format!(", at attempt {}", failures + 1),
        };
        let fenced = format!(
            "{loser} is fenced after {:.0} s{attempt}",
            self.outcome.fenced_seconds.unwrap_or_default()
        );
        let recovered = self.outcome.recovered_seconds.unwrap_or_default();

        // Services may move again later, when the loser has returned.
        let first_state = &self.first_state;
        let mut state = first_state.clone();
        timeline.iter().take_while(|entry| entry.seconds <= recovered).for_each(|entry| state.apply(entry));
        let has_moved = |service: &&Service| {
            state.places(service).iter().any(|node| !first_state.places(service).contains(node))
        };
        match Vec::from_iter(self.expectation.services.iter().filter(has_moved))[..] {
            [] => format!("{fenced}; no service moves"),
            [service] => format!("{fenced}; {} after {recovered:.0} s", describe_place(service, &state)),
            ref services => format!("{fenced}; {} services run again after {recovered:.0} s", services.len()),
        }
    }
}

fn describe_place(service: &Service, state: &ClusterState<'_>) -> String {
    let verb = if service.promoted_max.is_some() { "is promoted" } else { "runs" };
    format!("{} {verb} on {}", service.id, join_with_and(state.places(service)))
}

#[cfg(test)]
mod tests;
