//! Groups the datagrams of a capture by device, and decides which end of each flow is the device.
//!
//! While the capture is read, each flow assumes that its first datagram went to the device. At the end, the ports and the
//! contents decide, and the directions of a flow are reversed if the assumption was wrong.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_wire::tap::Direction;

use super::spool::{DatagramSpool, SpoolSlot};
use super::udp::UdpDatagram;
use crate::link::DatagramProtocol;

/// The index entry of one datagram of the link's protocol. Nothing else about a packet stays in memory.
pub(super) struct DatagramEntry {
    /// Microseconds since 1970.
    pub(super) micros: u64,
    pub(super) slot: SpoolSlot,
    /// The number of the flow (pair of addresses), which identifies the client.
    pub(super) flow: u32,
    pub(super) direction: Direction,
    /// The direction that its contents imply, or else its place after the datagram before it.
    apparent: Direction,
}

/// A filter for the datagrams of one protocol: those of a given port, or else those of flows in which the
/// protocol was recognised at least once.
pub(super) struct DatagramFilter {
    protocol: &'static dyn DatagramProtocol,
    port: Option<u16>,
    /// The index in `flows` for each pair of addresses, of which the lower one comes first.
    known: HashMap<(SocketAddr, SocketAddr), usize>,
    flows: Vec<UdpFlow>,
}

/// All datagrams between two addresses.
struct UdpFlow {
    /// The sender of the first datagram.
    first_sender: SocketAddr,
    first_receiver: SocketAddr,
    /// Their directions assume that the first receiver is the device.
    datagrams: Vec<DatagramEntry>,
    /// Positive if the contents support that assumption.
    votes: i64,
    /// Whether the contents have shown a datagram to the device, and one from it.
    shown: [bool; 2],
    /// The apparent directions of encrypted datagrams, by their receiver.
    receivers: HashMap<u32, Direction>,
}

fn opposite(direction: Direction) -> Direction {
    if direction == Direction::ToDevice { Direction::FromDevice } else { Direction::ToDevice }
}

impl DatagramFilter {
    pub(super) fn new(protocol: &'static dyn DatagramProtocol, port: Option<u16>) -> Self {
        Self { protocol, port, known: HashMap::new(), flows: Vec::new() }
    }

    /// Takes one datagram, and returns whether it is kept.
    pub(super) fn offer(
        &mut self,
        time: Duration,
        datagram: &UdpDatagram<'_>,
        spool: &mut DatagramSpool,
    ) -> io::Result<bool> {
        let UdpDatagram { from, to, payload, .. } = *datagram;
        let ends = if from < to { (from, to) } else { (to, from) };
        let wanted = match self.port {
            Some(port) => from.port() == port || to.port() == port,
            None => self.known.contains_key(&ends) || self.protocol.recognises(payload),
        };
        if !wanted {
            return Ok(false);
        }
        let number = *self.known.entry(ends).or_insert_with(|| {
            self.flows.push(UdpFlow {
                first_sender: from,
                first_receiver: to,
                datagrams: Vec::new(),
                votes: 0,
                shown: [false; 2],
                receivers: HashMap::new(),
            });
            self.flows.len() - 1
        });
        let flow = &mut self.flows[number];
        let direction = if from == flow.first_sender { Direction::ToDevice } else { Direction::FromDevice };
        // If the contents do not show the direction, the two sides are assumed to take turns. Encrypted datagrams for the same
        // receiver all get the direction of the first one.
        let shown = self.protocol.direction(payload);
        let in_turn = flow.datagrams.last().map_or(Direction::ToDevice, |last| opposite(last.apparent));
        let apparent = shown.unwrap_or_else(|| match self.protocol.receiver(payload) {
            Some(receiver) => *flow.receivers.entry(receiver).or_insert(in_turn),
            None => in_turn,
        });
        if let Some(apparent_direction) = shown {
            flow.shown[usize::from(apparent_direction == Direction::FromDevice)] = true;
            // A client that answers a device's call looks like a device, so the first vote breaks a tie.
            let weight = if flow.votes == 0 { 3 } else { 2 };
            flow.votes += if apparent_direction == direction { weight } else { -weight };
        }
        let micros = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        flow.datagrams.push(DatagramEntry {
            micros,
            slot: spool.add(payload)?,
            flow: number as u32,
            direction,
            apparent,
        });
        Ok(true)
    }

    /// Returns each device with the datagrams to and from it, in chronological order.
    ///
    /// A device sends notifications from a separate port. They are assigned to the device that is queried at
    /// the same IP address, if there is exactly one.
    pub(super) fn dialogues(self, warnings: &mut Vec<String>) -> BTreeMap<SocketAddr, Vec<DatagramEntry>> {
        let mut dialogues: BTreeMap<SocketAddr, Vec<DatagramEntry>> = BTreeMap::new();
        let mut notifications = Vec::new();
        for mut flow in self.flows {
            if flow.has_false_addresses() {
                let (from, to) = (flow.first_sender, flow.first_receiver);
                warnings.push(format!(
                    "all packets go from {from} to {to}, although some are requests and some are answers; \
                     each packet's direction is inferred from its contents"
                ));
                // The first receiver is the device, unless the ports say otherwise.
                flow.votes = 1;
                flow.datagrams.iter_mut().for_each(|entry| entry.direction = entry.apparent);
                let device = flow.device(self.protocol, self.port);
                dialogues.entry(device).or_default().append(&mut flow.datagrams);
                continue;
            }
            let device = flow.device(self.protocol, self.port);
            if flow.is_notification(self.protocol, device) {
                notifications.push((device, flow));
            } else {
                flow.add_to(dialogues.entry(device).or_default(), device);
            }
        }
        for (device, entries) in &dialogues {
            if entries.iter().all(|entry| entry.direction == Direction::FromDevice) {
                warnings.push(format!(
                    "{device}: the capture has only answers, and no requests; capture both directions, for example \
                     with the filter `host {}`",
                    device.ip()
                ));
            }
        }
        let queried: Vec<SocketAddr> = dialogues.keys().copied().collect();
        for (caller, flow) in notifications {
            let mut same_host = queried.iter().filter(|device| device.ip() == caller.ip());
            let device = match (same_host.next(), same_host.next()) {
                (Some(device), None) => *device,
                _ => caller,
            };
            flow.add_to(dialogues.entry(device).or_default(), caller);
        }
        for entries in dialogues.values_mut() {
            entries.sort_unstable_by_key(|entry| (entry.micros, entry.slot));
        }
        dialogues
    }
}

impl UdpFlow {
    /// Returns whether requests and answers have the same sender, as in a capture that `text2pcap` has made of a hex dump.
    fn has_false_addresses(&self) -> bool {
        self.shown == [true; 2] && self.datagrams.iter().all(|entry| entry.direction == Direction::ToDevice)
    }

    /// Returns the end that is the device. Known ports decide first (the protocol's or a client's), then the
    /// contents. Otherwise it is the end that did not send first.
    fn device(&self, protocol: &dyn DatagramProtocol, port: Option<u16>) -> SocketAddr {
        let (a, b) = (self.first_sender, self.first_receiver);
        let is_client = |end: SocketAddr| protocol.client_ports().contains(&end.port());
        let named = port.filter(|port| !protocol.client_ports().contains(port));
        let ports = named.map_or(protocol.ports().to_vec(), |port| vec![port]);
        let is_a = match (ports.contains(&a.port()), ports.contains(&b.port())) {
            (has_a, has_b) if has_a != has_b => has_a,
            _ if is_client(a) != is_client(b) => is_client(b),
            _ => self.votes < 0,
        };
        if is_a { a } else { b }
    }

    /// Returns whether this flow carries the device's notifications: the other end has a port that receives them, or the
    /// device has begun the flow from a port that is not the protocol's.
    fn is_notification(&self, protocol: &dyn DatagramProtocol, device: SocketAddr) -> bool {
        let (from, to) = (self.first_sender, self.first_receiver);
        let client = if to == device { from } else { to };
        !protocol.client_ports().is_empty()
            && (protocol.client_ports().contains(&client.port())
                || from == device && !protocol.ports().contains(&device.port()))
    }

    /// Moves the datagrams into a dialogue, with their directions as they are if `device` is the device.
    fn add_to(mut self, dialogue: &mut Vec<DatagramEntry>, device: SocketAddr) {
        if device != self.first_receiver {
            for DatagramEntry { direction, .. } in &mut self.datagrams {
                *direction = opposite(*direction);
            }
        }
        // The longer list is not copied.
        if dialogue.len() < self.datagrams.len() {
            std::mem::swap(dialogue, &mut self.datagrams);
        }
        dialogue.append(&mut self.datagrams);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::link::ipmi::IpmiOverLan;
    use crate::link::ipmi::tests::{CHASSIS_STATUS, PING};

    fn datagram<'a>(from: &str, to: &str, payload: &'a [u8], at: u64) -> (Duration, UdpDatagram<'a>) {
        (
            Duration::from_secs(at),
            UdpDatagram { from: from.parse().unwrap(), to: to.parse().unwrap(), payload, missing: 0 },
        )
    }

    fn devices(port: Option<u16>, datagrams: Vec<(Duration, UdpDatagram<'_>)>) -> Vec<(String, usize)> {
        let mut picker = DatagramFilter::new(&IpmiOverLan, port);
        let mut spool = DatagramSpool::new();
        for (time, datagram) in datagrams {
            picker.offer(time, &datagram, &mut spool).unwrap();
        }
        picker
            .dialogues(&mut Vec::new())
            .into_iter()
            .map(|(device, entries)| (device.to_string(), entries.len()))
            .collect()
    }

    #[test]
    fn the_bmc_is_who_has_the_port_else_who_is_asked_else_who_did_not_speak_first() {
        let client = "10.0.0.1:4000";
        let bmc = "10.0.0.2:623";
        assert_eq!(devices(None, vec![datagram(bmc, client, &CHASSIS_STATUS, 0)]), [(bmc.into(), 1)]);
        let bmc = "10.0.0.2:6230";
        assert_eq!(devices(None, vec![datagram(client, bmc, &PING, 0)]), [(bmc.into(), 1)]);
        let mut answer = CHASSIS_STATUS;
        answer[15] = 0x04;
        assert_eq!(
            devices(None, vec![datagram(bmc, client, &answer, 0)]),
            [(bmc.into(), 1)],
            "capture began late"
        );
        let mut encrypted = CHASSIS_STATUS;
        (encrypted[4], encrypted[5]) = (6, 0xc0);
        assert_eq!(devices(None, vec![datagram(client, bmc, &encrypted, 0)]), [(bmc.into(), 1)]);
    }

    #[test]
    fn the_contents_give_the_directions_if_all_packets_have_one() {
        use Direction::{FromDevice, ToDevice};
        let mut answer = CHASSIS_STATUS;
        answer[15] = 0x04;
        let encrypted = |receiver: u8| {
            let mut packet = CHASSIS_STATUS;
            (packet[4], packet[5], packet[6]) = (6, 0xc0, receiver);
            packet
        };
        // The first encrypted request is repeated.
        let payloads = [CHASSIS_STATUS, answer, encrypted(1), encrypted(1), encrypted(2), encrypted(1)];
        for (from, to) in [("10.1.1.1:4000", "10.2.2.2:623"), ("10.2.2.2:623", "10.1.1.1:4000")] {
            let mut picker = DatagramFilter::new(&IpmiOverLan, None);
            let mut spool = DatagramSpool::new();
            for (at, payload) in (0..).zip(&payloads) {
                let (time, datagram) = datagram(from, to, payload, at);
                picker.offer(time, &datagram, &mut spool).unwrap();
            }
            let mut warnings = Vec::new();
            let dialogues = picker.dialogues(&mut warnings);
            let entries = &dialogues[&"10.2.2.2:623".parse().unwrap()];
            let directions: Vec<Direction> = entries.iter().map(|entry| entry.direction).collect();
            assert_eq!(directions, [ToDevice, FromDevice, ToDevice, ToDevice, FromDevice, ToDevice]);
            assert!(matches!(&warnings[..], [warning] if warning.contains("inferred from its contents")));
        }
    }

    #[test]
    fn what_is_not_ipmi_is_left_out_but_all_of_a_known_flow_is_kept() {
        let client = "10.0.0.1:4000";
        let bmc = "10.0.0.2:6230";
        let dns = || datagram("10.0.0.1:53", "10.0.0.2:53", b"dns", 0);
        let junk = || datagram(bmc, client, b"junk", 2);
        assert_eq!(devices(None, vec![dns(), datagram(client, bmc, &PING, 1), junk()]), [(bmc.into(), 2)]);
        assert_eq!(devices(None, vec![junk()]), []);
        assert_eq!(devices(Some(6230), vec![junk(), dns()]), [(bmc.into(), 1)]);
    }
}
