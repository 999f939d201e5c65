//! Counts the skipped and truncated packets of a capture, and summarises them in warnings.

use std::collections::BTreeMap;

use super::frames::Packet;
use super::ip::Other;

/// The number of truncated packets that get a warning each. A short snap length truncates all of them.
const NAMED_MAX: usize = 20;

/// The count of a capture's packets, and of each problem with them.
#[derive(Default)]
pub(super) struct Passed {
    packets: u64,
    fragments: Several,
    links: BTreeMap<u32, u64>,
    cut: Vec<(u64, usize)>,
    more_cut: u64,
    short: Several,
}

/// The number of packets that have one problem, and the first of them.
#[derive(Default)]
struct Several {
    count: u64,
    first: u64,
}

impl Several {
    fn push(&mut self, number: u64) {
        if self.count == 0 {
            self.first = number;
        }
        self.count += 1;
    }
}

impl Passed {
    /// Counts a packet that was used.
    pub(super) fn count(&mut self) {
        self.packets += 1;
    }

    /// Counts a packet that was used although its last bytes were not captured.
    pub(super) fn cut(&mut self, number: u64, missing: usize) {
        if self.cut.len() < NAMED_MAX {
            self.cut.push((number, missing));
        } else {
            self.more_cut += 1;
        }
    }

    /// Counts a packet that was skipped.
    pub(super) fn leave(&mut self, packet: &Packet<'_>, other: Other) {
        self.packets += 1;
        match other {
            Other::Fragment => self.fragments.push(packet.number),
            Other::Link(link) => *self.links.entry(link).or_default() += 1,
            Other::Else if packet.data.len() < packet.length => self.short.push(packet.number),
            Other::Else => {}
        }
    }

    /// Returns the number of packets.
    pub(super) fn packets(&self) -> u64 {
        self.packets
    }

    /// Returns the warnings for the user.
    pub(super) fn warnings(self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (number, missing) in self.cut {
            warnings.push(format!(
                "packet {number} was captured without its last {missing} bytes; the rest is kept"
            ));
        }
        if self.more_cut > 0 {
            warnings.push(format!("{} more packets were captured without their last bytes", self.more_cut));
        }
        let Several { count, first } = self.fragments;
        if count > 0 {
            warnings
                .push(format!("{count} fragments of IP packets are left out, the first is packet {first}"));
        }
        let Several { count, first } = self.short;
        if count > 0 {
            warnings.push(format!(
                "{count} packets were captured too short to tell what they are, the first is packet {first}"
            ));
        }
        for (link, count) in self.links {
            warnings.push(format!(
                "{count} packets with link-layer type {link} are left out: it is not supported"
            ));
        }
        warnings
    }
}
