//! The status of a ring node, which explains why a ring did not form.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ring::{RingPhase, RingStatistics};
use crate::transport::{NodeId, TransportCounters};

/// The status of a node when it was stopped.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct RingNodeStatus {
    /// Its phase of the protocol.
    pub doing: RingPhase,
    /// The members of its current or last ring.
    pub members: BTreeSet<NodeId>,
    /// For each node, the number of packets received from it, and the age of the last one in seconds.
    pub heard: Vec<(u64, f64)>,
    /// The number of packets that it sent.
    pub sent: u64,
    /// The longest time between two readings of its clock, in seconds. For that long it did nothing.
    pub longest_pause: f64,
    /// Its ring's statistics.
    pub tally: RingStatistics,
    /// Its transport's error counters.
    pub counters: TransportCounters,
}

impl fmt::Display for RingNodeStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { doing, members, heard, sent, longest_pause, tally, counters } = self;
        let words = match doing {
            RingPhase::Gather => "was looking for other nodes, and was last in a ring of",
            RingPhase::Commit => "was waiting for a new ring, and was last in a ring of",
            RingPhase::Recover => "was entering a new ring, and was last in a ring of",
            RingPhase::Operate => "was in a ring of",
        };
        write!(f, "{words} {members:?}; it sent {sent} packets and heard ")?;
        let mut separator = "";
        for (node, (count, ago)) in heard.iter().enumerate().filter(|(_, (count, _))| *count > 0) {
            let ago = Duration::try_from_secs_f64(*ago).unwrap_or_default();
            write!(f, "{separator}{count} from node {node}, the last {ago:.1?} ago")?;
            separator = ", ";
        }
        if separator.is_empty() {
            write!(f, "nothing")?;
        }
        let pause = Duration::try_from_secs_f64(*longest_pause).unwrap_or_default();
        write!(f, "; it lost the token {} times, and paused for at most {pause:.1?}", tally.token_losses)?;
        let TransportCounters { dropped, refused, rnr, retransmits, port_retransmits, reconnects, .. } =
            counters;
        for (count, words) in [
            (dropped, "dropped"),
            (refused, "refused by the device"),
            (rnr, "without a buffer (RNR)"),
            (retransmits, "retransmitted"),
            (port_retransmits, "retransmitted by the whole port"),
            (reconnects, "reconnected"),
        ] {
            if *count > 0 {
                write!(f, ", {count} {words}")?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_reports_what_it_received_and_lost() {
        let mut standing = RingNodeStatus {
            doing: RingPhase::Gather,
            members: BTreeSet::from([0, 2]),
            heard: vec![(7, 29.25), (0, 31.0), (3, 0.012)],
            sent: 41,
            longest_pause: 0.051,
            tally: RingStatistics { token_losses: 2, ..RingStatistics::default() },
            counters: TransportCounters { refused: 9, ..TransportCounters::default() },
        };
        assert_eq!(
            standing.to_string(),
            "was looking for other nodes, and was last in a ring of {0, 2}; it sent 41 packets and heard 7 from node 0, \
             the last 29.2s ago, 3 from node 2, the last 12.0ms ago; it lost the token 2 times, and paused for at most \
             51.0ms, 9 refused by the device"
        );
        standing.heard = vec![(0, 1.0)];
        assert!(standing.to_string().contains("heard nothing; it"), "{standing}");
    }
}
