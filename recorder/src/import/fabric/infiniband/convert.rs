//! Converts InfiniBand and RoCE packets into events.

use std::time::Duration;

use etherparse::{LaxNetSlice, LaxSlicedPacket, TransportSlice};
use fencelab_transcript::{Map, Side};
use fencelab_wire::infiniband::aeth::AckSyndrome;
use fencelab_wire::infiniband::mad::{Mad, QUEUE_PAIRS};
use fencelab_wire::infiniband::{
    MalformedBytes, Opcode, PERMISSIVE_LID, Transport, TransportOperation, TransportService, U24,
};
use fencelab_wire::ipoib::{ARP, IpoibHeader};
use serde_json::{Value, json};

use super::super::super::frames::CapturedPacket;
use super::super::PacketConverter;
use super::super::sessions::{PendingEvents, SessionTable};
use super::InfiniBandFacts;
use super::ends::{GidTable, PortEnd, format_gid};
use super::frame::{self, TransportFrame};
use super::management::ManagementState;
use super::psn::{PsnTracker, SequenceCheck};

/// The bit of a management method that marks a response.
const RESPONSE_BIT: u8 = 0x80;

/// The converter from InfiniBand packets to events, one for each.
pub(super) struct InfiniBandConverter<'a> {
    port: u16,
    gids: &'a GidTable,
    sessions: SessionTable<'a, PortEnd>,
    sequences: PsnTracker,
    management: ManagementState,
}

/// Returns whether this is a management datagram.
pub(super) fn is_management(transport: &Transport) -> bool {
    let opcode = transport.bth.opcode;
    QUEUE_PAIRS.contains(&transport.bth.destination.0)
        && opcode.service == TransportService::Ud
        && opcode.operation == TransportOperation::SendOnly
}

impl PacketConverter for InfiniBandConverter<'_> {
    fn handle_packet(&mut self, packet: &CapturedPacket<'_>, warnings: &mut Vec<String>) {
        let Ok(frame) = frame::find(packet, self.port) else { return };
        let transport = match &frame.parsed {
            Ok(transport) => transport,
            Err(malformed) => return self.malformed(packet, &frame, *malformed, warnings),
        };
        if !is_management(transport) {
            let value = self.describe_packet(packet.time, &frame, transport);
            return self.push_event(packet, &frame, frame.carrier.body(), value, None);
        }
        match Mad::parse(transport.unpadded_payload())
            .and_then(|mad| self.management.describe(&mad).map(|description| (mad, description)))
        {
            Ok((mad, description)) => {
                for qp in description.restarted_queue_pairs {
                    self.sequences.forget(qp);
                }
                if let Some((text, fields)) = description.remark {
                    self.sessions.note(packet.time, text, fields);
                }
                let is_response = u8::from(mad.header.method) & RESPONSE_BIT != 0;
                self.push_event(packet, &frame, description.protocol, description.value, Some(is_response));
            }
            Err(malformed) => self.malformed(packet, &frame, malformed, warnings),
        }
    }

    fn events(&mut self) -> &mut PendingEvents {
        &mut self.sessions.events
    }
}

impl<'a> InfiniBandConverter<'a> {
    pub(super) fn new(known: &'a InfiniBandFacts) -> Self {
        Self {
            port: known.port,
            gids: &known.gids,
            sessions: SessionTable::new(|agent, device| details(&known.gids, agent, device)),
            sequences: PsnTracker::new(),
            management: ManagementState::default(),
        }
    }

    /// Adds the event for a packet. If both ends have the same identifier, the sender of a response is the
    /// device.
    fn push_event(
        &mut self,
        packet: &CapturedPacket<'_>,
        frame: &TransportFrame,
        protocol: &str,
        value: Value,
        is_response: Option<bool>,
    ) {
        let from = frame.ends.from;
        let to = frame.ends.to;
        match is_response {
            Some(is_response) if from == to => {
                let side = if is_response { Side::Device } else { Side::Agent };
                self.sessions.push_with_sides(packet.time, (from, to), side, protocol, value);
            }
            _ => {
                self.sessions.push_message(
                    packet.time,
                    (from, to),
                    frame.ends.is_group,
                    protocol,
                    value,
                    PortEnd::All,
                );
            }
        }
    }

    fn malformed(
        &mut self,
        packet: &CapturedPacket<'_>,
        frame: &TransportFrame,
        malformed: MalformedBytes,
        warnings: &mut Vec<String>,
    ) {
        let cut = match frame.missing {
            0 => String::new(),
            missing => format!(" (its last {missing} bytes were not captured)"),
        };
        warnings.push(format!("packet {} is malformed: {malformed}{cut}", packet.number));
        let bytes = frame.captured + frame.missing;
        let value = json!({"packet": packet.number, "why": malformed.to_string() + &cut, "bytes": bytes});
        self.push_event(packet, frame, "malformed", value, None);
    }

    /// Describes a packet that is not a management datagram.
    fn describe_packet(&mut self, time: Duration, frame: &TransportFrame, transport: &Transport) -> Value {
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
        match transport.extended.aeth.as_ref().map(|aeth| (aeth, aeth.decode_syndrome())) {
            Some((aeth, syndrome)) => {
                value["says"] = syndrome.to_string().into();
                value["msn"] = aeth.msn.0.into();
                if let AckSyndrome::Rnr(timer) = syndrome {
                    value["timer"] = timer.into();
                }
                if bth.opcode.is_read_response() {
                    value["bytes"] = payload_bytes(frame, transport).into();
                }
            }
            None => value["bytes"] = payload_bytes(frame, transport).into(),
        }
        if let Some(reth) = &transport.extended.reth {
            value["message"] = reth.length.into();
        }
        let ends = (frame.ends.from, frame.ends.to);
        match self.sequences.check(ends, time, transport, payload_bytes(frame, transport)) {
            SequenceCheck::Next => {}
            SequenceCheck::Again => value["retransmit"] = true.into(),
            SequenceCheck::Gap(missing) => value["gap"] = missing.into(),
        }
        if bth.is_congested() || frame.is_congested {
            value["congested"] = true.into();
        }
        if frame.ends.is_group {
            value["sender"] = end_name(self.gids, frame.ends.from).into();
        }
        if let Some(carries) = describe_ip(transport) {
            value["carries"] = carries.into();
        }
        value
    }
}

/// Returns the size that the payload had on the wire, even if its end was not captured.
fn payload_bytes(frame: &TransportFrame, transport: &Transport) -> usize {
    const ICRC_BYTES: usize = 4;
    match transport.icrc {
        Some(_) => transport.unpadded_payload().len(),
        None => (transport.payload.len() + frame.missing).saturating_sub(ICRC_BYTES + transport.bth.pad()),
    }
}

/// Formats the number of a queue pair.
pub(super) fn qp(qp: U24) -> Value {
    format!("{:#08x}", qp.0).into()
}

/// Describes the IP packet in a Send message, if there is one.
fn describe_ip(transport: &Transport) -> Option<String> {
    use TransportOperation as O;
    if ![O::SendFirst, O::SendOnly].contains(&transport.bth.opcode.operation) {
        return None;
    }
    let (header, ip) = IpoibHeader::recognise(transport.unpadded_payload())?;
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

fn end_name(gids: &GidTable, end: PortEnd) -> String {
    match end {
        PortEnd::All => "all ports".to_owned(),
        PortEnd::Lid(PERMISSIVE_LID) => "a port at the other end of the link".to_owned(),
        PortEnd::Lid(lid) => match gids.get(&lid) {
            Some(known) => format!("LID {lid} {}", format_gid(*known)),
            None => format!("LID {lid}"),
        },
        PortEnd::Gid(gid) => format!("GID {}", format_gid(gid)),
        PortEnd::Ip(ip) => ip.to_string(),
    }
}

/// Returns the details about both ends for a session's `open`.
fn details(gids: &GidTable, agent: PortEnd, device: PortEnd) -> Map {
    let agent_name = end_name(gids, agent);
    let device_name = end_name(gids, device);
    let device_name = if agent == PortEnd::All { device_name + " group" } else { device_name };
    [("agent".to_owned(), agent_name.into()), ("device".to_owned(), device_name.into())].into_iter().collect()
}
