//! The implementation of `Fence` for BMCs, which opens sessions and interprets the chassis commands.

use std::{collections::BTreeMap, time::Duration};

use fencelab_link::LinkTarget;
use fencelab_wire::ipmi::command::chassis::{ControlAction, PowerState as PowerBits};
use fencelab_wire::ipmi::command::number::{CHASSIS_CONTROL, GET_CHASSIS_STATUS};
use fencelab_wire::ipmi::{CompletionCode, NetFn, Request, Response};

use super::{exchange::IpmiSession, refusal::is_busy, settings::IpmiSettings};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

/// The pause before a retry, if a BMC is busy or has no free session.
const BACK_OFF: Duration = Duration::from_millis(500);

/// A BMC, or several under `port_as_ip`.
pub(crate) struct IpmiFence {
    settings: IpmiSettings,
    /// Whether the BMC is expected to list its cipher suites. iLO 3 and 4 never answer that request.
    lists_suites: bool,
    /// The open sessions by host and port.
    sessions: BTreeMap<String, IpmiSession>,
}

impl IpmiFence {
    pub(crate) fn new(settings: IpmiSettings, agent: &str) -> Self {
        Self {
            settings,
            lists_suites: !matches!(agent, "fence_ilo3" | "fence_ilo4"),
            sessions: BTreeMap::new(),
        }
    }

    /// Returns the address of the BMC that has a plug. Under `port_as_ip`, the plug is that address.
    fn target(&self, plug: &str) -> LinkTarget {
        crate::target::with_address(&self.settings.target, plug)
    }

    /// Sends a request until it is answered. If a session is lost or cannot be opened, it opens a new one
    /// while time remains.
    fn ask(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        request: &Request,
    ) -> Result<Response, AgentFailure> {
        let target = self.target(plug);
        let until = context.until(context.timing.login().saturating_add(context.timing.shell()));
        // Only after a session was lost may a login happen later than the login timeout.
        let mut login_until = until.min(context.until(context.timing.login()));
        loop {
            let failure = match self.ask_once(context, &target, request, login_until, until) {
                Ok(response) if !is_busy(response.completion) => return Ok(response),
                Ok(response) => {
                    if context.now() >= until {
                        return Ok(response);
                    }
                    AgentFailure::transient(
                        FailedStep::Command,
                        format!("{}: {}", request.name(), response.completion),
                    )
                }
                Err(failure) => {
                    if let Some(session) = self.sessions.remove(&target.to_string()) {
                        session.close(context);
                        login_until = until;
                    }
                    failure
                }
            };
            let wake = context.now().saturating_add(BACK_OFF);
            let end = if self.sessions.contains_key(&target.to_string()) { until } else { login_until };
            if !failure.is_transient() || wake >= end || context.is_cancelled() {
                return Err(failure);
            }
            context.info(&format!("{failure}; trying again"));
            context.sleep_until(wake);
        }
    }

    fn ask_once(
        &mut self,
        context: &mut RunContext<'_>,
        target: &LinkTarget,
        request: &Request,
        login_until: Duration,
        until: Duration,
    ) -> Result<Response, AgentFailure> {
        let mut session = match self.sessions.remove(&target.to_string()) {
            Some(session) => session,
            None => IpmiSession::open(context, target, &self.settings.login, self.lists_suites, login_until)?,
        };
        context.debug(&format!("{target}: {}", request.name()));
        let until = until.min(context.until(context.timing.shell()));
        let answer = session.ask(context, request, until);
        self.sessions.insert(target.to_string(), session);
        answer
    }

    /// Sends Chassis Control (IPMI 2.0 §28.3).
    fn control(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        control: ControlAction,
    ) -> Result<(), AgentFailure> {
        let request = Request::new(NetFn::CHASSIS, CHASSIS_CONTROL, [u8::from(control)]);
        let response = self.ask(context, plug, &request)?;
        let completion = response.completion;
        if completion.is_ok() {
            return Ok(());
        }
        let what = control.to_string();
        let seen = match completion {
            CompletionCode::NOT_IN_PRESENT_STATE => {
                format!("the bmc refuses {what} in the present state of the server: {completion}")
            }
            CompletionCode::INSUFFICIENT_PRIVILEGE => {
                format!(
                    "the user may not do {what} at privilege level {}: {completion}",
                    self.settings.login.privilege
                )
            }
            _ => format!("the bmc refuses {what}: {completion}"),
        };
        Err(if is_busy(completion) {
            AgentFailure::transient(FailedStep::Command, seen)
        } else {
            AgentFailure::permanent(FailedStep::Command, seen)
        })
    }
}

impl Fence for IpmiFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let request = Request::new(NetFn::CHASSIS, GET_CHASSIS_STATUS, []);
        let response = self.ask(context, plug, &request)?;
        let (state, note) = read_status(&response);
        if let Some(note) = note {
            context.warn(&note);
        }
        Ok(state)
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let control = match wanted {
            WantedState::On => ControlAction::PowerUp,
            WantedState::Off => ControlAction::PowerDown,
        };
        self.control(context, plug, control)
    }

    fn cycle(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        self.control(context, plug, ControlAction::PowerCycle)
    }

    fn diag(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        self.control(context, plug, ControlAction::Diagnostic)
    }

    fn list(&mut self, _: &mut RunContext<'_>, _: bool) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        Ok(None)
    }

    fn close(&mut self, context: &mut RunContext<'_>) {
        context.deadline = None;
        for (_, session) in std::mem::take(&mut self.sessions) {
            session.close(context);
        }
    }
}

/// The minimum number of bytes after the completion code in the answer to Get Chassis Status.
const STATUS_LENGTH_MIN: usize = 3;

/// Returns the power state in an answer to Get Chassis Status, and an optional note for the log.
fn read_status(response: &Response) -> (PowerState, Option<String>) {
    let unknown = |why: String| (PowerState::Unknown(why), None);
    if !response.completion.is_ok() {
        return unknown(format!("the bmc does not tell the power state: {}", response.completion));
    }
    let (Some(&power), true) = (response.data.first(), response.data.len() >= STATUS_LENGTH_MIN) else {
        return unknown(format!(
            "the bmc's answer has {} bytes, and {STATUS_LENGTH_MIN} are needed",
            response.data.len()
        ));
    };
    let names = [
        (PowerBits::OVERLOAD, "power overload"),
        (PowerBits::INTERLOCK, "interlock active"),
        (PowerBits::FAULT, "power fault"),
        (PowerBits::CONTROL_FAULT, "power control fault"),
    ];
    let faults: Vec<&str> =
        names.into_iter().filter(|(bit, _)| power & bit != 0).map(|(_, name)| name).collect();
    let note = (!faults.is_empty()).then(|| format!("the bmc reports {}", faults.join(", ")));
    if power & PowerBits::ON != 0 {
        return (PowerState::On, note);
    }
    // "Off" is not reliable if the BMC also reports a power fault or a power control fault.
    if power & (PowerBits::FAULT | PowerBits::CONTROL_FAULT) != 0 {
        return unknown(format!(
            "the bmc says off, but with {}, so its word is not enough",
            faults.join(" and ")
        ));
    }
    (PowerState::Off, note)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(completion: u8, data: &[u8]) -> (PowerState, Option<String>) {
        let request = Request::new(NetFn::CHASSIS, GET_CHASSIS_STATUS, []);
        read_status(&request.answer(CompletionCode(completion), data))
    }

    #[test]
    fn only_the_documented_value_is_off() {
        assert_eq!(read(0, &[0x21, 0x10, 0x40]), (PowerState::On, None));
        assert_eq!(read(0, &[0x60, 0, 0, 0]), (PowerState::Off, None));
        for data in [&[][..], &[0x00], &[0x00, 0x00]] {
            assert!(matches!(read(0, data).0, PowerState::Unknown(_)), "{data:?}");
        }
        for completion in 1..=255 {
            assert!(matches!(read(completion, &[0x00, 0, 0]).0, PowerState::Unknown(_)), "{completion:#x}");
        }
    }

    #[test]
    fn a_fault_is_noted_and_takes_the_word_off_its_weight() {
        assert_eq!(read(0, &[0x09, 0, 0]), (PowerState::On, Some("the bmc reports power fault".to_owned())));
        assert!(matches!(read(0, &[0x08, 0, 0]).0, PowerState::Unknown(_)));
        assert!(matches!(read(0, &[0x10, 0, 0]).0, PowerState::Unknown(_)));
        assert_eq!(
            read(0, &[0x06, 0, 0]),
            (PowerState::Off, Some("the bmc reports power overload, interlock active".to_owned()))
        );
    }
}
