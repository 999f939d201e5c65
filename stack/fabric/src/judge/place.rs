//! Tells a bad host from a bad link, by which pairs of a matrix are bad.

use super::wording::list;
use crate::bench::{HostPair, MeasuredCase};

/// The most pairs that a sentence names.
const NAMED_PAIRS_MAX: usize = 4;

/// The place of a fault that slows down several pairs, none of which is slow alone.
pub(super) const SHARED_UPLINK: &str =
    "only while several pairs send at once, so look for a narrow uplink that they share";

/// Returns the host that has missed at least four in five of the packets that a ring has lost.
pub(super) fn lossy_receiver<'a>(hosts: &'a [String], ring: &MeasuredCase) -> Option<&'a String> {
    let missed = |node: usize| {
        ring.runs.iter().filter_map(|run| run.missed.get(node)).map(|it| *it as f64).sum::<f64>()
    };
    let total: f64 = (0..hosts.len()).map(missed).sum();
    hosts.get((0..hosts.len()).find(|node| total > 0.0 && missed(*node) >= 0.8 * total)?)
}

/// The part of a fabric that explains its bad pairs.
#[derive(Debug, Default, PartialEq)]
pub(super) struct FaultPlace {
    /// The hosts that are bad with each of their partners.
    pub(super) hosts: Vec<String>,
    /// The bad pairs that have none of those hosts.
    pub(super) pairs: Vec<[String; 2]>,
    /// Whether there are several pairs and all are bad, so that no host stands out.
    is_everywhere: bool,
}

impl FaultPlace {
    /// Finds the place. Each figure that was measured comes with its pair, and with whether it is bad.
    pub(super) fn find<'a>(figures: impl IntoIterator<Item = (&'a HostPair, bool)>) -> Option<Self> {
        let mut measured: Vec<(&HostPair, bool)> = Vec::new();
        for (pair, is_bad) in figures {
            match measured.iter_mut().find(|(other, _)| other.hosts == pair.hosts) {
                Some((_, has_bad_figure)) => *has_bad_figure |= is_bad,
                None => measured.push((pair, is_bad)),
            }
        }
        let bad = Vec::from_iter(measured.iter().filter(|(_, is_bad)| *is_bad).map(|(pair, _)| &pair.hosts));
        if bad.is_empty() {
            return None;
        }
        if bad.len() == measured.len() && bad.len() > 1 {
            return Some(Self { is_everywhere: true, ..Self::default() });
        }

        let mut hosts = Vec::new();
        for host in bad.iter().copied().flatten() {
            let own = Vec::from_iter(measured.iter().filter(|(pair, _)| pair.hosts.contains(host)));
            if own.len() > 1 && own.iter().all(|(_, is_bad)| *is_bad) && !hosts.contains(host) {
                hosts.push(host.clone());
            }
        }
        let pairs =
            bad.into_iter().filter(|pair| !pair.iter().any(|host| hosts.contains(host))).cloned().collect();
        Some(Self { hosts, pairs, is_everywhere: false })
    }

    /// Returns every host that it names.
    pub(super) fn all_hosts(&self) -> Vec<String> {
        let mut hosts = [self.hosts.clone(), self.pairs.concat()].concat();
        hosts.sort();
        hosts.dedup();
        hosts
    }

    /// Returns words such as `on every link of c` or `between a and b`.
    pub(super) fn describe(&self) -> String {
        if self.is_everywhere {
            return String::from("between all hosts");
        }
        let mut parts = Vec::new();
        if !self.hosts.is_empty() {
            parts.push(format!("on every link of {}", list(&self.hosts)));
        }
        parts.extend(
            self.pairs.iter().take(NAMED_PAIRS_MAX).map(|[one, other]| format!("between {one} and {other}")),
        );
        if self.pairs.len() > NAMED_PAIRS_MAX {
            parts.push(format!("in {} more pairs", self.pairs.len() - NAMED_PAIRS_MAX));
        }
        parts.join(", and ")
    }
}
