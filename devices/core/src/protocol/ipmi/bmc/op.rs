//! Maps IPMI requests to the kinds of request by which faults select them.

use fencelab_wire::ipmi::bridge::innermost;
use fencelab_wire::ipmi::command::chassis::ControlAction;
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::server::Received;
use fencelab_wire::ipmi::{NetFn, Request};

use super::boot_options;
use crate::fault::RequestKind;
use crate::plant::PowerCommand;
use crate::protocol::ipmi::commands::{CommandId, command_name};

/// Returns the kind of a request.
pub(crate) fn request_kind(request: &Request) -> RequestKind {
    // For a node behind the BMC, the enclosed request counts and not the Send Message.
    let carried = innermost(request);
    let request = carried.as_ref().map_or(request, |(carried, _)| carried);
    let id = CommandId { netfn: request.netfn.0, cmd: request.command };
    match id {
        CommandId::CHASSIS_STATUS | CommandId::ACPI_POWER_STATE => RequestKind::Status,
        CommandId::CHASSIS_CONTROL => {
            control(&request.data).map_or(RequestKind::Control, RequestKind::Command)
        }
        _ if id.is_session_layer() || id == CommandId::SYSTEM_GUID => RequestKind::Session,
        _ => RequestKind::Other,
    }
}

/// Returns whether a request is a write of the standard that switches no plug.
///
/// Tools surround the boot flags with further boot options, and go on if those are refused. So only the flags count.
pub(crate) fn is_setting(request: &Request) -> bool {
    const WRITING_VERBS: [&str; 3] = ["set-", "clear-", "write-"];

    let carried = innermost(request);
    let request = carried.as_ref().map_or(request, |(carried, _)| carried);
    if (request.netfn, request.command) == (NetFn::CHASSIS, number::SET_SYSTEM_BOOT_OPTIONS) {
        return boot_options::override_in(&request.data).is_some();
    }
    let id = CommandId { netfn: request.netfn.0, cmd: request.command };
    let name = command_name(id);
    WRITING_VERBS.iter().any(|verb| name.starts_with(verb)) && !id.is_session_layer()
}

/// Returns the kind of a datagram that the session layer has decoded.
pub(crate) fn received_kind(received: &Received) -> RequestKind {
    match received {
        Received::Command { request, .. } => request_kind(request),
        Received::Reply(_) => RequestKind::Session,
        Received::Nothing => RequestKind::Other,
    }
}

/// Parses the command in a Chassis Control request (IPMI 2.0 table 28-4, bits 3:0).
pub(super) fn control(data: &[u8]) -> Option<PowerCommand> {
    match ControlAction::from(data.first()? & 0x0f) {
        ControlAction::PowerDown => Some(PowerCommand::Off),
        ControlAction::PowerUp => Some(PowerCommand::On),
        ControlAction::PowerCycle => Some(PowerCommand::Cycle),
        ControlAction::HardReset => Some(PowerCommand::Reset),
        ControlAction::Diagnostic => Some(PowerCommand::Nmi),
        ControlAction::SoftShutdown => Some(PowerCommand::SoftOff),
        _ => None,
    }
}
