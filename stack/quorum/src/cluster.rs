//! All nodes of a cluster, and the steps that can happen to it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context, bail};

use crate::rules::Rules;
use crate::voter::{Decision, Event, Voter};
use crate::{Nodes, list};

/// One step. It is displayed as the option of `fencelab quorum`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Step {
    /// Each set becomes a partition, and its nodes start if they are down. Other nodes stay where they are.
    Split(Vec<Nodes>),
    /// All running nodes form one partition.
    Heal,
    /// These nodes fail at the same moment.
    Down(Nodes),
    /// These nodes shut down one after the other.
    Leave(Nodes),
    /// These nodes start, and join the largest partition.
    Up(Nodes),
    /// The device votes for these nodes and no others.
    Vote(Nodes),
    /// The window of `last_man_standing` passes.
    Wait,
    /// An administrator sets the expected votes at a node.
    Expect(u64, u32),
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Split(parts) => {
                write!(f, "--split {}", parts.iter().map(list).collect::<Vec<_>>().join("/"))
            }
            Self::Heal => f.write_str("--heal"),
            Self::Down(nodes) => write!(f, "--down {}", list(nodes)),
            Self::Leave(nodes) => write!(f, "--leave {}", list(nodes)),
            Self::Up(nodes) => write!(f, "--up {}", list(nodes)),
            Self::Vote(nodes) if nodes.is_empty() => f.write_str("--vote none"),
            Self::Vote(nodes) => write!(f, "--vote {}", list(nodes)),
            Self::Wait => f.write_str("--wait"),
            Self::Expect(votes, node) => write!(f, "--expect {votes}@{node}"),
        }
    }
}

/// A cluster.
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
        let (mut cluster, all) = (Self::cold(rules), rules.votes.keys().copied().collect());
        cluster.form(&all);
        all.iter().for_each(|id| cluster.vote(*id, rules.device_votes > 0));
        cluster
    }

    /// Returns the partitions.
    #[must_use]
    pub fn rings(&self) -> BTreeSet<Nodes> {
        self.voters.values().map(|voter| voter.ring().clone()).collect()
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

    /// Gives an event to those of the nodes that run.
    pub fn deliver(&mut self, nodes: &Nodes, event: &Event) {
        self.voters
            .iter_mut()
            .filter(|(id, _)| nodes.contains(id))
            .for_each(|(_, voter)| voter.handle(event.clone()));
    }

    /// Has these nodes form a ring. One that is down starts in a ring of its own first.
    pub fn form(&mut self, ring: &Nodes) {
        for id in ring {
            if !self.voters.contains_key(id) {
                self.voters.insert(*id, Voter::new(self.rules, *id, self.tracked.remove(id).unwrap_or(0)));
                if ring.len() > 1 {
                    self.form(&[*id].into());
                }
            }
        }
        self.deliver(ring, &Event::Ring(ring.clone()));
        let statuses: Vec<_> = ring.iter().map(|id| Event::Status(self.voters[id].status())).collect();
        statuses.iter().chain([&Event::Synchronized]).for_each(|event| self.deliver(ring, event));
    }

    /// Sets the vote of the device at one node.
    pub fn vote(&mut self, id: u32, vote: bool) {
        let Some(voter) = self.voters.get_mut(&id) else { return };
        let before = voter.status();
        voter.handle(Event::Device(vote));
        if voter.status() != before {
            let (ring, event) = (voter.ring().clone(), Event::Status(voter.status()));
            self.voters
                .values_mut()
                .filter(|voter| *voter.ring() == ring)
                .for_each(|voter| voter.handle(event.clone()));
        }
    }

    /// Has the partitions of these nodes go on without them.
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

    /// Takes a step whose nodes are all in the rules. A device keeps its vote in the largest partition that had it.
    ///
    /// # Errors
    /// The step is not possible now.
    pub fn take(&mut self, step: &Step) -> anyhow::Result<()> {
        let (running, rings): (Nodes, _) = (self.voters.keys().copied().collect(), self.rings());
        let largest =
            |rings: BTreeSet<Nodes>| rings.into_iter().rev().max_by_key(Nodes::len).unwrap_or_default();
        match step {
            Step::Down(nodes) | Step::Leave(nodes) | Step::Vote(nodes) if !nodes.is_subset(&running) => {
                bail!("node {} is down", list(&(nodes - &running)))
            }
            Step::Up(nodes) if !nodes.is_disjoint(&running) => {
                bail!("node {} is up already", list(&(nodes & &running)))
            }
            Step::Vote(_) if self.rules.device_votes == 0 => {
                bail!("the file has no quorum device with a model and votes")
            }
            Step::Split(parts) => {
                let named: Nodes = parts.iter().flatten().copied().collect();
                if named.len() < parts.iter().map(Nodes::len).sum() {
                    bail!("a node can be in one partition only");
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
            Step::Up(nodes) => self.form(&(nodes | &largest(rings.clone()))),
            Step::Vote(nodes) => running.iter().for_each(|id| self.vote(*id, nodes.contains(id))),
            Step::Wait => self.deliver(&running, &Event::WindowPassed),
            Step::Expect(votes, id) => {
                let voter = self.voters.get(id).with_context(|| format!("node {id} is down"))?;
                let (ring, now) = (voter.ring().clone(), voter.decision());
                if *votes < now.votes.max(1)
                    || now.is_quorate() && votes / 2 >= now.votes && !self.rules.two_node
                {
                    bail!(
                        "corosync refuses expected votes that are below the present votes, or that would end the quorum"
                    );
                }
                self.deliver(&ring, &Event::Expect(*votes));
            }
        }
        if self.rings() != rings {
            let had_vote = self.voters.values().filter(|voter| voter.decision().of_device > 0);
            let winner = largest(had_vote.map(|voter| voter.ring().clone()).collect());
            self.rules.votes.keys().for_each(|id| self.vote(*id, winner.contains(id)));
        }
        Ok(())
    }
}
