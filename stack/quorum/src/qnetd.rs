//! A model of how corosync-qnetd 3.0 decides, including its faults. [`crate::arbiter`] has other, safer rules.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::Nodes;
use crate::device::NetOptions;
use crate::qnet::{Algorithm, HeuristicsResult, TieBreaker};

/// A report to qnetd about one node.
#[derive(Clone, Debug)]
pub(crate) enum Report {
    /// The node is in this ring. If it was not connected, it is now.
    Ring(Rc<Nodes>, HeuristicsResult),
    /// The result of its heuristics has changed.
    Heuristics(HeuristicsResult),
    /// corosync on the node has finished forming a ring, or has gained or lost quorum.
    Quorum,
    /// Its connection has ended.
    Closed,
}

/// The last answer that the algorithm lms gave to a node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Answer {
    None,
    Wait,
    Vote(bool),
}

/// qnetd's record of one connected node.
#[derive(Clone, Debug, Eq, PartialEq)]
struct Client {
    ring: Rc<Nodes>,
    heuristics: HeuristicsResult,
    answer: Answer,
}

/// The connected nodes of one ring.
struct Partition<'a> {
    ring: &'a Rc<Nodes>,
    score: usize,
    size: usize,
}

/// The votes that qnetd sends, in their order.
pub(crate) type Votes = Vec<(u32, bool)>;

/// A model of qnetd's state for one cluster.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Qnetd {
    clients: BTreeMap<u32, Client>,
    /// The partition that ffsplit has chosen last.
    active: Rc<Nodes>,
}

fn score(heuristics: HeuristicsResult) -> usize {
    match heuristics {
        HeuristicsResult::Fail => 0,
        HeuristicsResult::Undefined => 1,
        HeuristicsResult::Pass => 2,
    }
}

/// Returns the partition with the highest key, unless several share that.
fn sole_leader<'a>(partitions: &[Partition<'a>], key: fn(&Partition<'_>) -> usize) -> Option<&'a Rc<Nodes>> {
    let highest = partitions.iter().map(key).max()?;
    let mut leaders = partitions.iter().filter(|partition| key(partition) == highest);
    leaders.next().filter(|_| leaders.next().is_none()).map(|partition| partition.ring)
}

impl Qnetd {
    pub(crate) fn is_connected(&self, id: u32) -> bool {
        self.clients.contains_key(&id)
    }

    /// Returns a key that is equal for two nodes if it makes no difference which of them reports last.
    pub(crate) fn traits(&self, options: &NetOptions, id: u32) -> impl Eq + use<> {
        let ids = || self.clients.keys();
        let may_break_tie = [ids().next(), ids().next_back()].contains(&Some(&id))
            || options.tie_breaker == TieBreaker::Node(id);
        (self.clients.get(&id).cloned(), may_break_tie.then_some(id))
    }

    /// Continues as if qnetd had voted for these nodes and no others.
    pub(crate) fn assume_vote(&mut self, nodes: &Nodes) {
        self.active = Rc::new(nodes.clone());
        self.clients.iter_mut().for_each(|(id, client)| client.answer = Answer::Vote(nodes.contains(id)));
    }

    /// Handles a report about one of the `configured` nodes, and returns the votes that qnetd sends.
    pub(crate) fn receive(
        &mut self,
        options: &NetOptions,
        configured: &Nodes,
        id: u32,
        report: &Report,
    ) -> Votes {
        if let Report::Ring(ring, _) = report {
            let new = || Client {
                ring: ring.clone(),
                heuristics: HeuristicsResult::Undefined,
                answer: Answer::None,
            };
            self.clients.entry(id).or_insert_with(new);
        }
        let Some(client) = self.clients.get(&id) else { return Votes::new() };
        let (ring, heuristics) = match report {
            Report::Ring(ring, heuristics) => (ring.clone(), *heuristics),
            Report::Heuristics(heuristics) => (client.ring.clone(), *heuristics),
            Report::Quorum | Report::Closed => (client.ring.clone(), client.heuristics),
        };
        // qnetd stores a report only after it has decided, and both algorithms read parts of the old one.
        let votes = match (options.algorithm, report) {
            (Algorithm::Lms, Report::Ring(..) | Report::Quorum) => {
                self.lms(options, id, &ring).into_iter().collect()
            }
            (Algorithm::Lms, Report::Heuristics(_)) | (Algorithm::Ffsplit, Report::Quorum) => Votes::new(),
            (Algorithm::Lms, Report::Closed) => {
                self.clients.remove(&id);
                Votes::new()
            }
            (Algorithm::Ffsplit, Report::Closed) => {
                self.clients.remove(&id);
                self.ffsplit(options, configured, id, heuristics)
            }
            (Algorithm::Ffsplit, Report::Ring(..) | Report::Heuristics(_)) => {
                self.clients.entry(id).and_modify(|client| client.ring = ring.clone());
                self.ffsplit(options, configured, id, heuristics)
            }
        };
        self.clients.entry(id).and_modify(|client| (client.ring, client.heuristics) = (ring, heuristics));
        votes
    }

    /// Expires the timers of lms, which answer the nodes that were asked to wait.
    pub(crate) fn answer_waiting(&mut self, options: &NetOptions) -> Votes {
        let waiting = self.clients.iter().filter(|(_, client)| client.answer == Answer::Wait);
        let waiting: Vec<_> = waiting.map(|(id, client)| (*id, client.ring.clone())).collect();
        waiting.into_iter().filter_map(|(id, ring)| self.lms(options, id, &ring)).collect()
    }

    fn partitions(&self) -> Vec<Partition<'_>> {
        let mut partitions: Vec<Partition<'_>> = Vec::new();
        for client in self.clients.values() {
            let score = score(client.heuristics);
            match partitions.iter_mut().find(|partition| *partition.ring == client.ring) {
                Some(partition) => {
                    (partition.score, partition.size) = (partition.score + score, partition.size + 1)
                }
                None => partitions.push(Partition { ring: &client.ring, score, size: 1 }),
            }
        }
        partitions
    }

    /// Decides for all nodes, as soon as they agree about their rings. `news` is the sender's result of heuristics.
    ///
    /// A sender that has just closed its connection gets no vote, but still counts for its partition.
    fn ffsplit(
        &mut self,
        options: &NetOptions,
        configured: &Nodes,
        sender: u32,
        news: HeuristicsResult,
    ) -> Votes {
        let partitions = self.partitions();
        let is_agreed = |ring: &Rc<Nodes>| {
            ring.iter().filter_map(|id| self.clients.get(id)).all(|member| member.ring == *ring)
        };
        if !partitions.iter().all(|partition| is_agreed(partition.ring)) {
            return Votes::new();
        }
        let favourite = options.tie_breaker.among(configured.iter().copied());
        let ranks = self.clients.iter().filter_map(|(id, client)| {
            let partition = partitions.iter().find(|partition| *partition.ring == client.ring)?;
            // Each node ranks its partition, but only the sender does so with the new result.
            let own = if *id == sender { news } else { client.heuristics };
            let departed = usize::from(client.ring.contains(&sender) && !self.is_connected(sender));
            let rank = (
                partition.score - score(client.heuristics) + score(own) + departed * score(news),
                partition.size + departed,
                options.keeps_active && self.active.contains(id),
                favourite.is_some_and(|id| client.ring.contains(&id)),
            );
            (client.ring.len() * 2 >= configured.len()).then_some((rank, &client.ring))
        });
        self.active = ranks.max_by_key(|(rank, _)| *rank).map(|(_, ring)| ring.clone()).unwrap_or_default();
        let mut votes: Votes = self.clients.keys().map(|id| (*id, self.active.contains(id))).collect();
        votes.sort_by_key(|(_, vote)| *vote);
        votes
    }

    /// Decides for one node only. The others keep their votes, whatever has changed for them.
    fn lms(&mut self, options: &NetOptions, id: u32, ring: &Rc<Nodes>) -> Option<(u32, bool)> {
        let own = self.clients.get(&id)?;
        let mut elsewhere =
            self.clients.iter().filter(|(other, client)| **other != id && client.ring != *ring);
        let partitions = self.partitions();
        let answer =
            if elsewhere.clone().any(|(other, client)| own.ring.contains(other) || client.ring.contains(&id))
            {
                Answer::Wait
            } else if partitions.len() == 1 {
                Answer::Vote(true)
            } else if own.answer == Answer::None
                && elsewhere.any(|(_, client)| client.answer == Answer::Vote(true))
            {
                // A node that has just connected does not take the vote from another one, and still counts as
                // new.
                return Some((id, false));
            } else {
                let leader = sole_leader(&partitions, |it| it.score)
                    .or_else(|| sole_leader(&partitions, |it| it.size));
                Answer::Vote(leader.map_or_else(
                    || self.wins_lms_tie(options.tie_breaker, id, ring),
                    |leader| leader == ring,
                ))
            };
        self.clients.get_mut(&id)?.answer = answer;
        match answer {
            Answer::Vote(vote) => Some((id, vote)),
            Answer::None | Answer::Wait => None,
        }
    }

    fn wins_lms_tie(&self, tie_breaker: TieBreaker, id: u32, ring: &Rc<Nodes>) -> bool {
        let Some(favourite) = tie_breaker.among(self.clients.keys().copied()) else { return false };
        // If the tie breaker is a node id, only that node wins the tie, not the other members of its
        // partition.
        let shares = !matches!(tie_breaker, TieBreaker::Node(_));
        favourite == id || shares && self.clients.get(&favourite).is_some_and(|client| client.ring == *ring)
    }
}
