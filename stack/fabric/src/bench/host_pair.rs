//! The results of one pair of hosts in the matrix, and the order in which the pairs are measured.

use serde::{Deserialize, Serialize};

use crate::transport::NodeId;

/// The most partners that a host is measured with. Up to eight hosts, that covers all pairs.
pub const PARTNERS_MAX: usize = 7;

/// The results of one transport between two hosts.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct HostPair {
    /// The names of the hosts.
    pub hosts: [String; 2],
    /// The rate of the slower of their wires in Gbit/s, if both are known.
    pub wire_gigabits: Option<f64>,
    /// The runs, during which the other pairs of its round were measured too.
    pub runs: Vec<PairRun>,
    /// The repeats, during which all other hosts were silent, from version 1.14 on.
    #[serde(default)]
    pub alone: AloneRuns,
    /// Why a run has failed. No further one is tried then.
    pub failure: Option<String>,
}

/// The loads of a pair that were repeated. Each is repeated only as long as its figures are open.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct AloneRuns {
    /// The ping-pongs of short messages.
    pub pings: Vec<PingRun>,
    /// The ping-pongs of full frames.
    pub full_frames: Vec<MessageCount>,
    /// The streams from the first host to the second, and back, in Gbit/s.
    pub gigabits_per_s: [Vec<f64>; 2],
}

/// One of the loads that make up a run of a pair.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum PairProbe {
    Ping,
    FullFrames,
    /// A stream, with the index of its sender in the pair.
    Stream(usize),
}

/// The messages of a ping-pong.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct MessageCount {
    /// Their number.
    pub messages: u64,
    /// How many of them were lost or sent again.
    pub lost: u64,
}

/// One ping-pong of short messages.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct PingRun {
    /// Half of the median round trip, in microseconds.
    pub latency_us: f64,
    /// Half of the fastest round trip, in microseconds.
    pub least_latency_us: f64,
    /// Its messages.
    #[serde(flatten)]
    pub count: MessageCount,
}

/// Short ping-pongs between two hosts, and a short stream in each direction.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct PairRun {
    /// The ping-pong of short messages.
    #[serde(flatten)]
    pub ping: PingRun,
    /// The ping-pong of full frames, from version 1.14 on.
    #[serde(default)]
    pub full_frames: Option<MessageCount>,
    /// The bandwidth from the first host to the second, and back, in Gbit/s.
    pub gigabits_per_s: [f64; 2],
    /// The share of the time for which the receiver of each stream has worked.
    pub receiver_load: [f64; 2],
}

impl HostPair {
    /// Returns whether nothing got through.
    #[must_use]
    pub fn is_dead(&self) -> bool {
        self.failure.is_some() && self.runs.is_empty()
    }

    /// Returns all ping-pongs of short messages.
    pub(crate) fn pings(&self) -> impl Iterator<Item = &PingRun> {
        self.runs.iter().map(|run| &run.ping).chain(&self.alone.pings)
    }

    /// Returns all ping-pongs of full frames.
    pub(crate) fn full_frames(&self) -> impl Iterator<Item = &MessageCount> {
        self.runs.iter().flat_map(|run| &run.full_frames).chain(&self.alone.full_frames)
    }

    /// Returns the latency of each run, in microseconds.
    #[must_use]
    pub fn latencies(&self) -> Vec<f64> {
        self.pings().map(|run| run.latency_us).collect()
    }

    /// Returns the Gbit/s of each run with which one of the hosts has sent to the other.
    #[must_use]
    pub fn bandwidths(&self, sender: &str) -> Vec<f64> {
        let direction = self.direction(sender);
        let in_rounds = self.runs.iter().map(|run| run.gigabits_per_s[direction]);
        in_rounds.chain(self.alone.gigabits_per_s[direction].iter().copied()).collect()
    }

    /// Returns how often a load was repeated alone.
    pub(crate) fn repeats(&self, probe: PairProbe) -> usize {
        match probe {
            PairProbe::Ping => self.alone.pings.len(),
            PairProbe::FullFrames => self.alone.full_frames.len(),
            PairProbe::Stream(sender) => self.alone.gigabits_per_s[sender].len(),
        }
    }

    /// Returns the index of a sender's stream in a run.
    pub(crate) fn direction(&self, sender: &str) -> usize {
        usize::from(self.hosts[0] != sender)
    }

    /// Returns whether it is the pair of these hosts, in any order.
    #[must_use]
    pub fn is_between(&self, one: &str, other: &str) -> bool {
        self.hosts == [one, other] || self.hosts == [other, one]
    }
}

/// Returns the rounds of a tournament, in each of which a host has at most one partner.
///
/// Two hosts meet in the round that the sum of their numbers gives. That leaves one host without a partner, which
/// meets the last host if their count is even.
pub(super) fn rounds(hosts: usize) -> Vec<Vec<[NodeId; 2]>> {
    let circle = hosts.saturating_sub(1) | 1;
    let mut all = Vec::new();
    for sum in 1..=circle.min(PARTNERS_MAX) {
        let partner = |node: NodeId| match (sum + circle - node) % circle {
            other if other == node => circle,
            other => other,
        };
        let pairs = (0..circle).map(|node| [node, partner(node)]);
        all.push(pairs.filter(|[node, other]| node < other && *other < hosts).collect());
    }
    all
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn up_to_eight_hosts_each_pair_meets_once() {
        for hosts in 2..=8 {
            let pairs = rounds(hosts).concat();
            assert_eq!(pairs.len(), hosts * (hosts - 1) / 2);
            assert_eq!(BTreeSet::from_iter(&pairs).len(), pairs.len());
        }
    }

    #[test]
    fn any_number_of_hosts_takes_seven_rounds_and_includes_each() {
        for hosts in 9..=64 {
            let all = rounds(hosts);
            let seats = all.concat().concat();
            assert_eq!(all.len(), PARTNERS_MAX);
            assert!(
                (0..hosts).all(|host| seats.iter().filter(|seat| **seat == host).count() >= 6),
                "{hosts}"
            );
        }
    }

    #[test]
    fn no_host_has_two_partners_at_once() {
        for round in (2..=64).flat_map(rounds) {
            assert_eq!(BTreeSet::from_iter(round.concat()).len(), 2 * round.len());
        }
    }
}
