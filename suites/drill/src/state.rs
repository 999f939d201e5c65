//! The true state of a cluster after a part of its timeline.

use std::collections::{BTreeMap, BTreeSet};

use crate::service::Service;
use crate::{NodeChange, TimelineEntry};

/// Which nodes are up, and where the services run.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterState<'a> {
    /// The nodes that have booted, and have not lost their power since.
    pub(crate) up: BTreeSet<&'a str>,
    /// The nodes whose services serve nobody, although they could still write to a disk.
    impaired: BTreeSet<&'a str>,
    running: BTreeMap<&'a str, BTreeSet<&'a str>>,
    promoted: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

impl<'a> ClusterState<'a> {
    pub(crate) fn after(timeline: &'a [TimelineEntry]) -> Self {
        let mut state = Self::default();
        timeline.iter().for_each(|entry| state.apply(entry));
        state
    }

    pub(crate) fn apply(&mut self, entry: &'a TimelineEntry) {
        let (node, service) = (entry.node.as_str(), entry.subject.as_str());
        match entry.change {
            NodeChange::Booted => drop(self.up.insert(node)),
            NodeChange::Hangs | NodeChange::StopFails => drop(self.impaired.insert(node)),
            NodeChange::Started => drop(self.running.entry(service).or_default().insert(node)),
            NodeChange::Promoted => drop(self.promoted.entry(service).or_default().insert(node)),
            NodeChange::Demoted => drop(self.promoted.entry(service).or_default().remove(node)),
            NodeChange::Stopped => {
                self.running.entry(service).or_default().remove(node);
                self.promoted.entry(service).or_default().remove(node);
            }
            NodeChange::PowerOff => {
                self.up.remove(node);
                self.impaired.remove(node);
                for nodes in self.running.values_mut().chain(self.promoted.values_mut()) {
                    nodes.remove(node);
                }
            }
            NodeChange::PowerOn
            | NodeChange::OffOrdered
            | NodeChange::DisksLost
            | NodeChange::Isolated
            | NodeChange::Reconnected
            | NodeChange::PacemakerEnded
            | NodeChange::MemberJoined
            | NodeChange::MemberLost
            | NodeChange::FencingSucceeded
            | NodeChange::FencingFailed => {}
        }
    }

    /// Returns the nodes on which a service is active. For a promotable one, only its promoted role counts.
    pub(crate) fn places(&self, service: &Service) -> Vec<&'a str> {
        let places = if service.promoted_max.is_some() { &self.promoted } else { &self.running };
        places.get(service.id.as_str()).into_iter().flatten().copied().collect()
    }

    /// Returns whether a node runs a service in any role.
    pub(crate) fn runs(&self, node: &str, service: &Service) -> bool {
        self.running.get(service.id.as_str()).is_some_and(|nodes| nodes.contains(node))
    }

    /// Returns the service whose stop fails on a node. One that does not lead to a fencing comes first.
    pub(crate) fn service_to_fail<'s>(&self, node: &str, services: &'s [Service]) -> Option<&'s Service> {
        services.iter().filter(|service| self.runs(node, service)).min_by_key(|it| it.stop_on_fail.is_none())
    }

    /// Returns whether a service is active on more nodes than it may be.
    pub(crate) fn runs_too_often(&self, service: &Service) -> bool {
        service.promoted_max.or(service.running_max).is_some_and(|limit| self.places(service).len() > limit)
    }

    /// Returns whether a service is active on a node that works, and that is not excluded.
    pub(crate) fn is_available(&self, service: &Service, excluded: &[String]) -> bool {
        self.places(service)
            .iter()
            .any(|node| !self.impaired.contains(node) && !excluded.iter().any(|it| it == node))
    }
}
