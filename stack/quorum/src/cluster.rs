//! A model of votequorum on all nodes of a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::Nodes;
use crate::rules::Rules;
use crate::step::{Step, StepError};
use crate::voter::{Decision, Event, Voter};

/// The modelled quorum services of all nodes, with the delivery of messages between them.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct Cluster<'a> {
    rules: &'a Rules,
    /// The nodes that run.
    pub voters: BTreeMap<u32, Voter<'a>>,
    tracked: BTreeMap<u32, u64>,
}

impl<'a> Cluster<'a> {
    /// Returns a cluster whose nodes are all down.
    #[must_use]
    pub fn cold(rules: &'a Rules) -> Self {
        Self { rules, voters: BTreeMap::new(), tracked: BTreeMap::new() }
    }

    /// Returns a cluster whose nodes all run together, with the vote of the device if there is one.
    #[must_use]
    pub fn whole(rules: &'a Rules) -> Self {
        let mut cluster = Self::cold(rules);
        let all = rules.votes.keys().copied().collect();
        cluster.form(&all);
        all.iter().for_each(|id| cluster.vote(*id, rules.device_votes > 0));
        cluster
    }

    /// Returns the partitions.
    #[must_use]
    pub fn rings(&self) -> BTreeSet<Nodes> {
        let by_lowest: BTreeMap<_, _> =
            self.voters.values().map(|voter| (voter.ring().first(), voter.ring())).collect();
        by_lowest.into_values().map(|ring| Nodes::clone(ring)).collect()
    }

    /// Returns the decisions in a partition. Its members can disagree.
    #[must_use]
    pub fn decisions(&self, ring: &Nodes) -> Vec<(Nodes, Decision)> {
        let mut groups: Vec<(Nodes, Decision)> = Vec::new();
        for (id, voter) in self.voters.iter().filter(|(id, _)| ring.contains(id)) {
            match groups.iter_mut().find(|group| group.1 == voter.decision()) {
                Some(group) => group.0.extend([id]),
                None => groups.push(([*id].into(), voter.decision())),
            }
        }
        groups
    }

    /// Returns whether more than one partition has a quorate node.
    #[must_use]
    pub fn has_split_brain(&self) -> bool {
        let mut rings = self.voters.values().filter(|voter| voter.decision().is_quorate()).map(Voter::ring);
        rings.next().is_some_and(|first| rings.any(|other| other != first))
    }

    /// Delivers an event to those of the nodes that run.
    pub fn deliver(&mut self, nodes: &Nodes, event: &Event) {
        self.deliver_all(nodes, std::slice::from_ref(event));
    }

    fn deliver_all(&mut self, nodes: &Nodes, events: &[Event]) {
        for id in nodes {
            if let Some(voter) = self.voters.get_mut(id) {
                events.iter().for_each(|event| voter.handle(event.clone()));
            }
        }
    }

    /// Forms a ring of these nodes. A node that is down first starts in a ring of its own.
    pub fn form(&mut self, ring: &Nodes) {
        for id in ring {
            if !self.voters.contains_key(id) {
                self.voters.insert(*id, Voter::new(self.rules, *id, self.tracked.remove(id).unwrap_or(0)));
                if ring.len() > 1 {
                    self.form(&[*id].into());
                }
            }
        }
        self.deliver(ring, &Event::Ring(Rc::new(ring.clone())));
        let statuses = ring.iter().map(|id| Event::Status(self.voters[id].status()));
        self.deliver_all(ring, &statuses.chain([Event::Synchronized]).collect::<Vec<_>>());
    }

    /// Sets the vote of the device at one node.
    pub fn vote(&mut self, id: u32, vote: bool) {
        let Some(voter) = self.voters.get_mut(&id) else { return };
        let before = voter.status();
        voter.handle(Event::Device(vote));
        if voter.status() != before {
            self.announce(id);
        }
    }

    /// Sends the status of a node to its ring, as the node does when its device registers or changes its
    /// vote.
    pub(crate) fn announce(&mut self, id: u32) {
        let Some(voter) = self.voters.get(&id) else { return };
        let ring = voter.ring().clone();
        let event = Event::Status(voter.status());
        let members = self.voters.values_mut().filter(|voter| *voter.ring() == ring);
        members.for_each(|voter| voter.handle(event.clone()));
    }

    /// Forms the partitions of these nodes again without them.
    fn part_from(&mut self, nodes: &Nodes) {
        self.rings()
            .iter()
            .filter(|ring| !ring.is_disjoint(nodes))
            .for_each(|ring| self.form(&(ring - nodes)));
    }

    fn stop(&mut self, nodes: &Nodes) {
        self.tracked.extend(nodes.iter().filter_map(|id| Some((*id, self.voters.remove(id)?.tracked))));
        self.part_from(nodes);
    }

    /// Returns the nodes that run.
    #[must_use]
    pub fn running(&self) -> Nodes {
        self.voters.keys().copied().collect()
    }

    /// Returns the largest partition that has a node for which `fits` is true. The lowest node breaks a tie.
    pub(crate) fn largest_ring(&self, fits: impl Fn(&Voter<'_>) -> bool) -> Nodes {
        let rings = self.voters.values().filter(|voter| fits(voter)).map(Voter::ring);
        let largest = rings.min_by_key(|ring| (std::cmp::Reverse(ring.len()), ring.first()));
        largest.map(|ring| Nodes::clone(ring)).unwrap_or_default()
    }

    /// Applies a step whose nodes are all in the rules. The votes of a device stay as they are, unless the
    /// step sets them.
    pub(crate) fn take(&mut self, step: &Step) -> Result<(), StepError> {
        let running = self.running();
        match step {
            Step::Down(nodes) | Step::Leave(nodes) | Step::Vote(nodes) if !nodes.is_subset(&running) => {
                return Err(StepError::Down(nodes - &running));
            }
            Step::Up(nodes) if !nodes.is_disjoint(&running) => return Err(StepError::Up(nodes & &running)),
            Step::Vote(_) if self.rules.device_votes == 0 => return Err(StepError::NoDevice),
            Step::Split(parts) => {
                let named: Nodes = parts.iter().flatten().copied().collect();
                let rings = self.rings();
                if named.len() < parts.iter().map(Nodes::len).sum() {
                    return Err(StepError::Overlap);
                }
                self.part_from(&named);
                parts.iter().filter(|part| !rings.contains(part)).for_each(|part| self.form(part));
            }
            Step::Heal => return self.take(&Step::Split(vec![running])),
            Step::Down(nodes) => self.stop(nodes),
            Step::Leave(nodes) => {
                for id in nodes {
                    self.deliver(&running, &Event::Leaves(*id));
                    self.stop(&[*id].into());
                }
            }
            Step::Up(nodes) => self.form(&(nodes | &self.largest_ring(|_| true))),
            Step::Vote(nodes) => running.iter().for_each(|id| self.vote(*id, nodes.contains(id))),
            Step::Wait => self.deliver(&running, &Event::WindowPassed),
            Step::Expect(votes, id) => {
                let voter = self.voters.get(id).ok_or_else(|| StepError::Down([*id].into()))?;
                let ring = voter.ring().clone();
                let now = voter.decision();
                if *votes < now.votes.max(1)
                    || now.is_quorate() && votes / 2 >= now.votes && !self.rules.two_node
                {
                    return Err(StepError::ExpectedVotes);
                }
                self.deliver(&ring, &Event::Expect(*votes));
            }
            // votequorum learns of these only through the device.
            Step::LoseArbiter(_)
            | Step::ReachArbiter(_)
            | Step::FailHeuristics(_)
            | Step::PassHeuristics(_) => {}
        }
        Ok(())
    }
}
