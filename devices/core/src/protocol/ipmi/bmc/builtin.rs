//! The built-in answers of a BMC, which apply unless a rule says otherwise.

use std::time::Duration;

use fencelab_wire::ipmi::{CompletionCode, NetFn, Request, Response};

use crate::face::FaceContext;
use crate::plant::PowerCommand;
use crate::protocol::ipmi::bmc::{Bmc, IpmbController, app, chassis, configuration, storage};
use crate::protocol::ipmi::commands::CommandId;
use crate::protocol::ipmi::described::IpmiFace;

/// The settings that some commands change and others read back.
#[derive(Clone, Debug)]
pub(super) struct BmcSettings {
    pub(super) guid: [u8; 16],
    /// Power restore policy, if it was set (IPMI 2.0 table 28-8).
    pub(super) policy: Option<u8>,
    /// System boot options by parameter (IPMI 2.0 §28.13), without the parameter's number.
    pub(super) boot_options: Vec<(u8, Vec<u8>)>,
    /// When the machine had last started at the time when the boot flags were set.
    pub(super) start_before_boot_flags: Option<Duration>,
    pub(super) configuration: configuration::Configuration,
    /// Set Watchdog Timer's six bytes.
    pub(super) watchdog: [u8; 6],
    /// The time until which Identify is on.
    pub(super) identify_until: Option<Duration>,
    /// The last acknowledged reason for a restart (IPMI 2.0 table 28-11).
    pub(super) restart_cause: u8,
    /// The newest reservation of SDR repository and SEL.
    pub(super) reservation: u16,
    /// When the SEL was last cleared.
    pub(super) sel_cleared: Option<Duration>,
    /// SEL time minus the run's time, in seconds.
    pub(super) sel_clock: u32,
}

impl BmcSettings {
    pub(super) fn new(guid: [u8; 16]) -> Self {
        Self {
            guid,
            policy: None,
            boot_options: Vec::new(),
            start_before_boot_flags: None,
            configuration: configuration::Configuration::default(),
            watchdog: [0; 6],
            identify_until: None,
            restart_cause: 0,
            reservation: 0,
            sel_cleared: None,
            // 2026-01-01T00:00:00Z: any fixed instant will do, runs have no calendar.
            sel_clock: 1_767_225_600,
        }
    }
}

/// The inputs of a built-in command handler.
pub(super) struct CommandInput<'a> {
    pub(super) now: Duration,
    pub(super) face: &'a IpmiFace,
    pub(super) id: CommandId,
    /// The index of the plug that the request is about.
    pub(super) plug: usize,
    pub(super) data: &'a [u8],
}

/// The result of a command handler: the data, or an error's completion code.
pub(super) type CommandResult = Result<Vec<u8>, CompletionCode>;

impl Bmc {
    /// Returns the built-in answer, and the order to carry out unless a rule or a fault changes the answer.
    /// `recorded` is what the real device has answered to the same request.
    pub(super) fn builtin(
        &mut self,
        now: Duration,
        face: &IpmiFace,
        request: &Request,
        recorded: Option<Response>,
        context: &mut FaceContext<'_>,
    ) -> (Response, Option<PowerCommand>) {
        let IpmbController { plug, memory, .. } = &mut self.controller;
        let (plug, id) = (*plug, CommandId::from_netfn(request.netfn, request.command));
        let input = CommandInput { now, face, id, plug, data: &request.data };
        let mut command = None;
        // The chassis commands and the ACPI power state depend on the plug, so their handlers come before
        // recorded answers. For any other command, a recorded answer comes first.
        let answer = match request.netfn {
            NetFn::CHASSIS => match chassis::answer(&input, memory, context, &mut command, recorded.as_ref())
            {
                Some(answer) => answer,
                None => return (recorded.unwrap_or_else(|| invalid(request)), None),
            },
            NetFn::APP if id == CommandId::ACPI_POWER_STATE => chassis::acpi(context.plant, plug),
            _ => match recorded {
                Some(recorded) => return (recorded, None),
                None => {
                    let answer = match request.netfn {
                        NetFn::APP => {
                            app::answer(&input, memory).or_else(|| memory.configuration.answer_app(&input))
                        }
                        NetFn::SENSOR | NetFn::STORAGE => storage::answer(&input, memory, context.plant),
                        NetFn::TRANSPORT => memory.configuration.answer_transport(&input),
                        _ => None,
                    };
                    answer.unwrap_or(Err(CompletionCode::INVALID_COMMAND))
                }
            },
        };
        let response = match answer {
            Ok(data) => request.answer(CompletionCode::OK, data),
            Err(completion) => request.answer(completion, Vec::new()),
        };
        (response, command)
    }
}

fn invalid(request: &Request) -> Response {
    request.answer(CompletionCode::INVALID_COMMAND, Vec::new())
}
