//! A simulated network in virtual time, which applies the faults of a scenario.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::simulation::{EventQueue, ScenarioFinding, SeededDice};
use fencelab_quorum::NodeSet;

use crate::splits::scenario::{ClusterFault, SplitScenario};

const TICK: Duration = Duration::from_millis(100);

/// The network and the clocks of a simulated cluster, with the log of events for a finding. `M` is a message.
pub(crate) struct SimulatedNetwork<'a, M> {
    pub(crate) now: Duration,
    pub(crate) dice: SeededDice,
    /// The nodes that stay connected, and since when.
    pub(crate) calm: Option<(NodeSet, Duration)>,
    pub(crate) down: NodeSet,
    /// The number of faults so far. Only a fault changes who reaches whom.
    pub(crate) faults: usize,
    scenario: &'a SplitScenario,
    /// The faults of the scenario that are still to come.
    pending: &'a [(Duration, ClusterFault)],
    /// When the daemon of each node last started.
    started: Vec<Duration>,
    /// Until when the checks of each node fail.
    ill_until: Vec<Duration>,
    /// The pairs of a sender and a receiver between which no message gets through.
    cuts: BTreeSet<(u32, u32)>,
    loss_percent: u32,
    max_delay_ms: u32,
    /// The messages on their way, each after its sender and its receiver.
    in_flight: EventQueue<(u32, u32, M)>,
    /// When the last ordered message from a sender to a receiver arrives.
    last_arrivals: BTreeMap<(u32, u32), Duration>,
    story: Vec<(Duration, String)>,
}

impl<'a, M> SimulatedNetwork<'a, M> {
    pub(crate) fn new(scenario: &'a SplitScenario) -> Self {
        let zeros = vec![Duration::ZERO; scenario.clocks.len()];
        Self {
            now: Duration::ZERO,
            dice: SeededDice::new(!scenario.seed),
            calm: None,
            down: NodeSet::new(),
            faults: 0,
            scenario,
            pending: &scenario.troubles,
            started: zeros.clone(),
            ill_until: zeros,
            cuts: BTreeSet::new(),
            loss_percent: 0,
            max_delay_ms: 0,
            in_flight: EventQueue::default(),
            last_arrivals: BTreeMap::new(),
            story: Vec::new(),
        }
    }

    /// Advances the time by one tick, and returns the nodes whose daemons have stopped or started. Returns
    /// `None` at the end of the scenario.
    pub(crate) fn tick(&mut self) -> Option<NodeSet> {
        self.now += TICK;
        let mut changed = NodeSet::new();
        if let [(at, fault), rest @ ..] = self.pending
            && *at <= self.now
        {
            self.pending = rest;
            self.faults += 1;
            self.note(fault);
            let before = self.down.clone();
            self.apply_fault(fault);
            changed =
                if let ClusterFault::Restart(node) = fault { [*node].into() } else { &before ^ &self.down };
            changed.iter().for_each(|node| self.started[*node as usize] = self.now);
        }
        (self.now < self.scenario.end).then_some(changed)
    }

    fn apply_fault(&mut self, fault: &ClusterFault) {
        let mut cut = |from: &NodeSet, to: &NodeSet| {
            self.cuts.extend(from.iter().flat_map(|a| to.iter().map(|b| (*a, *b))).filter(|(a, b)| a != b))
        };
        match fault {
            ClusterFault::Split(side) => {
                let others = (1..=self.scenario.size).filter(|node| !side.contains(node)).collect();
                cut(side, &others);
                cut(&others, side);
            }
            ClusterFault::OneWay(from, to) => cut(from, to),
            ClusterFault::Heal => {
                self.cuts.clear();
                self.loss_percent = 0;
                self.max_delay_ms = 0;
            }
            ClusterFault::Loss(percent) => self.loss_percent = *percent,
            ClusterFault::Delay(ms) => self.max_delay_ms = *ms,
            ClusterFault::Crash(node) => self.down.extend([node]),
            ClusterFault::StartAll => self.down.clear(),
            ClusterFault::Restart(_) => {}
            ClusterFault::Ill(node) => self.ill_until[*node as usize] = self.now + Duration::from_secs(15),
            ClusterFault::Calm(nodes) => {
                // Node 0 is the arbiter.
                let is_in = |node: &u32| *node == 0 || nodes.contains(node);
                self.cuts.retain(|(a, b)| !(is_in(a) && is_in(b)));
                self.down.retain(|node| !is_in(node));
                self.ill_until.fill(self.now);
                // The network is calm only after the delayed messages have arrived.
                let since = self.in_flight.last_time().unwrap_or(self.now);
                self.loss_percent = 0;
                self.max_delay_ms = 0;
                self.calm = Some((nodes.clone(), since));
            }
        }
    }

    /// Returns a span of time as the clock of a node measures it.
    pub(crate) fn local_duration(&self, node: u32, span: Duration) -> Duration {
        span * self.scenario.clocks[node as usize] / 1000
    }

    /// Returns the time since the daemon of a node started, by its own clock.
    pub(crate) fn clock(&self, node: u32) -> Duration {
        self.local_duration(node, self.now - self.started[node as usize])
    }

    pub(crate) fn is_healthy(&self, node: u32) -> bool {
        self.now >= self.ill_until[node as usize]
    }

    pub(crate) fn reaches(&self, from: u32, to: u32) -> bool {
        !self.cuts.contains(&(from, to)) && !self.down.contains(&to)
    }

    pub(crate) fn is_perfect(&self) -> bool {
        self.cuts.is_empty() && self.loss_percent + self.max_delay_ms == 0
    }

    fn arrival(&mut self) -> Duration {
        self.now + Duration::from_millis((1 + self.dice.below(self.max_delay_ms + 1)).into())
    }

    /// Sends like UDP: a message may be lost, or overtake another one.
    pub(crate) fn send_datagram(&mut self, from: u32, to: u32, message: M) {
        if self.reaches(from, to) && self.dice.below(100) >= self.loss_percent {
            let at = self.arrival();
            self.in_flight.schedule(at, (from, to, message));
        }
    }

    /// Sends like TCP: a loss delays this message and those after it.
    pub(crate) fn send_in_order(&mut self, from: u32, to: u32, message: M) {
        let mut at = self.arrival();
        while self.dice.below(100) < self.loss_percent {
            at += TICK * 3;
        }
        let at = *self.last_arrivals.entry((from, to)).and_modify(|last| *last = at.max(*last)).or_insert(at);
        self.in_flight.schedule(at, (from, to, message));
    }

    /// Returns the sender, receiver and content of a message that arrives now.
    pub(crate) fn receive(&mut self) -> Option<(u32, u32, M)> {
        self.in_flight.pop_due(self.now).map(|(_, message)| message)
    }

    /// Adds a line to the story of a finding.
    pub(crate) fn note(&mut self, what: impl ToString) {
        self.story.push((self.now, what.to_string()));
    }

    /// Returns a finding with the story so far, unless a property holds.
    pub(crate) fn require(
        &self,
        holds: bool,
        property: &'static str,
        scenario: &str,
    ) -> Result<(), ScenarioFinding> {
        if holds {
            Ok(())
        } else {
            Err(ScenarioFinding { property, scenario: scenario.to_owned(), story: self.story.clone() })
        }
    }
}
