//! Counts the skipped and truncated packets of a capture, and summarises them in warnings.

use std::collections::BTreeMap;

use super::frames::CapturedPacket;
use super::ip::UnusablePacket;

/// The number of truncated packets that get a warning each. A short snap length truncates all of them.
const NAMED_MAX: usize = 20;

/// The count of a capture's packets, and of each problem with them.
#[derive(Default)]
pub(super) struct PacketTally {
    packets: u64,
    fragments: ProblemCount,
    links: BTreeMap<u32, u64>,
    /// The number of each truncated packet that gets a warning, and the number of bytes that it lacks.
    cut: Vec<(u64, usize)>,
    /// The number of further truncated packets.
    more_cut: u64,
    /// The packets that were cut off before their protocol shows.
    short: ProblemCount,
}

/// The number of packets that have one problem, and the first of them.
#[derive(Default)]
struct ProblemCount {
    count: u64,
    first: u64,
}

impl ProblemCount {
    fn push(&mut self, number: u64) {
        if self.count == 0 {
            self.first = number;
        }
        self.count += 1;
    }
}

impl PacketTally {
    /// Counts a packet that was used.
    pub(super) fn count(&mut self) {
        self.packets += 1;
    }

    /// Counts a packet that was used although its last bytes were not captured.
    pub(super) fn count_truncated(&mut self, number: u64, missing: usize) {
        if self.cut.len() < NAMED_MAX {
            self.cut.push((number, missing));
        } else {
            self.more_cut += 1;
        }
    }

    /// Counts a packet that was skipped.
    pub(super) fn count_skipped(&mut self, packet: &CapturedPacket<'_>, other: UnusablePacket) {
        self.packets += 1;
        match other {
            UnusablePacket::Fragment => self.fragments.push(packet.number),
            UnusablePacket::Link(link) => *self.links.entry(link).or_default() += 1,
            UnusablePacket::Else if packet.data.len() < packet.length => self.short.push(packet.number),
            UnusablePacket::Else => {}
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
        let ProblemCount { count, first } = self.fragments;
        if count > 0 {
            warnings
                .push(format!("{count} fragments of IP packets are left out, the first is packet {first}"));
        }
        let ProblemCount { count, first } = self.short;
        if count > 0 {
            warnings.push(format!(
                "{count} packets were captured too short to identify, the first is packet {first}"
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
