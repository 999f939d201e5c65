//! Maps IPMI requests to the kinds of request by which faults select them.

use fencelab_wire::ipmi::Request;
use fencelab_wire::ipmi::bridge::innermost;
use fencelab_wire::ipmi::command::chassis::Control;
use fencelab_wire::ipmi::server::Received;

use crate::fault::Op;
use crate::plant::Command;
use crate::protocol::ipmi::commands::CommandId;

/// Returns the kind of a request.
pub(crate) fn of(request: &Request) -> Op {
    // For a node behind the BMC, the enclosed request counts and not the Send Message.
    let carried = innermost(request);
    let request = carried.as_ref().map_or(request, |(carried, _)| carried);
    let id = CommandId { netfn: request.netfn.0, cmd: request.command };
    match id {
        CommandId::CHASSIS_STATUS | CommandId::ACPI_POWER_STATE => Op::Status,
        CommandId::CHASSIS_CONTROL => control(&request.data).map_or(Op::Control, Op::Command),
        _ if id.is_session_layer() || id == CommandId::SYSTEM_GUID => Op::Session,
        _ => Op::Other,
    }
}

/// Returns the kind of a datagram that the session layer has decoded.
pub(crate) fn of_received(received: &Received) -> Op {
    match received {
        Received::Command { request, .. } => of(request),
        Received::Reply(_) => Op::Session,
        Received::Nothing => Op::Other,
    }
}

/// Parses the command in a Chassis Control request (IPMI 2.0 table 28-4, bits 3:0).
pub(super) fn control(data: &[u8]) -> Option<Command> {
    match Control::from(data.first()? & 0x0f) {
        Control::PowerDown => Some(Command::Off),
        Control::PowerUp => Some(Command::On),
        Control::PowerCycle => Some(Command::Cycle),
        Control::HardReset => Some(Command::Reset),
        Control::Diagnostic => Some(Command::Nmi),
        Control::SoftShutdown => Some(Command::SoftOff),
        _ => None,
    }
}
