//! Converts InfiniBand and RoCE packets into events.

use etherparse::{LaxNetSlice, LaxSlicedPacket, TransportSlice};
use fencelab_transcript::{Map, Side};
use fencelab_wire::infiniband::aeth::Says;
use fencelab_wire::infiniband::mad::{Mad, QUEUE_PAIRS};
use fencelab_wire::infiniband::{Malformed, Opcode, Operation, PERMISSIVE_LID, Service, Transport, U24};
use fencelab_wire::ipoib::{ARP, Ipoib};
use serde_json::{Value, json};

use super::super::super::frames::Packet;
use super::super::Speaker;
use super::super::sessions::{Events, Sessions};
use super::Known;
use super::ends::{End, Gids, gid};
use super::frame::{self, Frame};
use super::management::Management;
use super::psn::{Sequences, Tells};

/// The converter from InfiniBand packets to events, one for each.
pub(super) struct Speaking<'a> {
    port: u16,
    sessions: Sessions<'a, End>,
    sequences: Sequences,
    management: Management,
}

/// Returns whether this is a management datagram.
pub(super) fn is_managed(transport: &Transport) -> bool {
    let opcode = transport.bth.opcode;
    QUEUE_PAIRS.contains(&transport.bth.destination.0)
        && opcode.service == Service::Ud
        && opcode.operation == Operation::SendOnly
}

impl Speaker for Speaking<'_> {
    fn hear(&mut self, packet: &Packet<'_>, warnings: &mut Vec<String>) {
        let Ok(frame) = frame::find(packet, self.port) else { return };
        if frame.missing > 0 {
            warnings.push(format!(
                "packet {} was captured without its last {} bytes; the rest is kept",
                packet.number, frame.missing
            ));
        }
        let transport = match &frame.said {
            Ok(transport) => transport,
            Err(malformed) => return self.malformed(packet, &frame, *malformed, warnings),
        };
        if !is_managed(transport) {
            let value = self.sent(&frame, transport);
            return self.say(packet, &frame, frame.carrier.body(), value, None);
        }
        match Mad::parse(transport.carried())
            .and_then(|mad| self.management.value(&mad).map(|told| (mad, told)))
        {
            Ok((mad, told)) => {
                for qp in told.anew {
                    self.sequences.forget(qp);
                }
                if let Some((text, more)) = told.remark {
                    self.sessions.note(packet.time, text, more);
                }
                let answers = u8::from(mad.header.method) & 0x80 != 0;
                self.say(packet, &frame, told.protocol, told.value, Some(answers));
            }
            Err(malformed) => self.malformed(packet, &frame, malformed, warnings),
        }
    }

    fn events(&mut self) -> &mut Events {
        &mut self.sessions.events
    }
}

impl<'a> Speaking<'a> {
    pub(super) fn new(known: &'a Known) -> Self {
        Self {
            port: known.port,
            sessions: Sessions::new(|agent, device| details(&known.gids, agent, device)),
            sequences: Sequences::default(),
            management: Management::default(),
        }
    }

    /// Adds the event for a packet. If both ends have the same identifier, the one that `answers` is the
    /// device.
    fn say(
        &mut self,
        packet: &Packet<'_>,
        frame: &Frame,
        protocol: &str,
        value: Value,
        answers: Option<bool>,
    ) {
        let from = frame.ends.from;
        let to = frame.ends.to;
        match answers {
            Some(answers) if from == to => {
                let side = if answers { Side::Device } else { Side::Agent };
                self.sessions.put(packet.time, (from, to), side, protocol, value);
            }
            _ => {
                self.sessions.say(packet.time, (from, to), frame.ends.is_group, protocol, value, End::All);
            }
        }
    }

    fn malformed(
        &mut self,
        packet: &Packet<'_>,
        frame: &Frame,
        malformed: Malformed,
        warnings: &mut Vec<String>,
    ) {
        let cut = match frame.missing {
            0 => String::new(),
            missing => format!(" (its last {missing} bytes were not captured)"),
        };
        warnings.push(format!("packet {} is malformed: {malformed}{cut}", packet.number));
        let bytes = frame.captured + frame.missing;
        let value = json!({"packet": packet.number, "why": malformed.to_string() + &cut, "bytes": bytes});
        self.say(packet, frame, "malformed", value, None);
    }

    /// Describes a packet that is not a management datagram.
    fn sent(&mut self, frame: &Frame, transport: &Transport) -> Value {
        let bth = &transport.bth;
        let mut value = json!({"op": bth.opcode.to_string()});
        value["qp"] = qp(bth.destination);
        if let Some(deth) = &transport.extended.deth {
            value["from_qp"] = qp(deth.source);
        }
        if u8::from(bth.opcode) == Opcode::CNP {
            return value;
        }
        value["psn"] = bth.psn.0.into();
        match transport.extended.aeth.as_ref().map(|aeth| (aeth, aeth.says())) {
            Some((aeth, says)) => {
                value["says"] = says.to_string().into();
                value["msn"] = aeth.msn.0.into();
                if let Says::Rnr(timer) = says {
                    value["timer"] = timer.into();
                }
                if bth.opcode.is_read_response() {
                    value["bytes"] = (transport.carried().len() + frame.missing).into();
                }
            }
            None => value["bytes"] = (transport.carried().len() + frame.missing).into(),
        }
        if let Some(reth) = &transport.extended.reth {
            value["message"] = reth.length.into();
        }
        match self.sequences.take((frame.ends.from, frame.ends.to), bth) {
            Tells::Next => {}
            Tells::Again => value["retransmit"] = true.into(),
            Tells::Gap(missing) => value["gap"] = missing.into(),
        }
        if bth.is_congested() || frame.is_congested {
            value["congested"] = true.into();
        }
        if let Some(carries) = carries(transport) {
            value["carries"] = carries.into();
        }
        value
    }
}

/// Formats the number of a queue pair.
pub(super) fn qp(qp: U24) -> Value {
    format!("{:#08x}", qp.0).into()
}

/// Describes the IP packet in a Send message, if there is one.
fn carries(transport: &Transport) -> Option<String> {
    use Operation as O;
    let sent = [O::SendFirst, O::SendOnly].contains(&transport.bth.opcode.operation);
    let (header, ip) = Ipoib::recognise(transport.carried()).filter(|_| sent)?;
    if header.ether_type == ARP {
        return Some("ARP".into());
    }
    let sliced = LaxSlicedPacket::from_ip(ip).ok()?;
    let ends = match &sliced.net {
        Some(LaxNetSlice::Ipv4(ip)) => {
            format!("IPv4 {} > {}", ip.header().source_addr(), ip.header().destination_addr())
        }
        Some(LaxNetSlice::Ipv6(ip)) => {
            format!("IPv6 {} > {}", ip.header().source_addr(), ip.header().destination_addr())
        }
        _ => return None,
    };
    let inside = match &sliced.transport {
        Some(TransportSlice::Udp(udp)) => format!(" UDP {} > {}", udp.source_port(), udp.destination_port()),
        Some(TransportSlice::Tcp(tcp)) => format!(" TCP {} > {}", tcp.source_port(), tcp.destination_port()),
        Some(TransportSlice::Icmpv4(_)) => " ICMP".into(),
        Some(TransportSlice::Icmpv6(_)) => " ICMPv6".into(),
        _ => String::new(),
    };
    Some(ends + &inside)
}

/// Returns the details about both ends for a session's `open`.
fn details(gids: &Gids, agent: End, device: End) -> Map {
    let name = |end: End| match end {
        End::All => "all ports".to_owned(),
        End::Lid(PERMISSIVE_LID) => "a port at the other end of the link".to_owned(),
        End::Lid(lid) => match gids.get(&lid) {
            Some(known) => format!("LID {lid} {}", gid(*known)),
            None => format!("LID {lid}"),
        },
        End::Gid(it) => format!("GID {}", gid(it)),
        End::Ip(ip) => ip.to_string(),
    };
    let agent_name = name(agent);
    let device_name = name(device);
    let device_name = if agent == End::All { device_name + " group" } else { device_name };
    [("agent".to_owned(), agent_name.into()), ("device".to_owned(), device_name.into())].into_iter().collect()
}
