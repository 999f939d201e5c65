//! Fences a server through its BMC (baseboard management controller) with IPMI.
//!
//! Get Chassis Status reads the power state, and Chassis Control changes it. A session is opened at the
//! first request and is kept for the rest of the run. A request is repeated if the BMC is busy or the
//! session was lost.

use std::{collections::BTreeMap, time::Duration};

use fencelab_link::LinkTarget;
use fencelab_wire::ipmi::command::chassis::{ControlAction, PowerState as PowerBits};
use fencelab_wire::ipmi::command::number::{CHASSIS_CONTROL, GET_CHASSIS_STATUS};
use fencelab_wire::ipmi::{CompletionCode, NetFn, Request, Response};

use super::{
    exchange::{IpmiSession, is_power_cycle},
    refusal::is_busy,
    settings::IpmiSettings,
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode},
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

/// The pause before a retry, if a BMC is busy or has no free session.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// A BMC, or several under `port_as_ip`.
pub(crate) struct IpmiFence {
    settings: IpmiSettings,
    /// Whether the BMC is expected to list its cipher suites. iLO 3 and 4 never answer that request.
    lists_cipher_suites: bool,
    /// The open sessions by host and port.
    sessions: BTreeMap<String, IpmiSession>,
}

impl IpmiFence {
    pub(crate) fn new(settings: IpmiSettings, agent: &str) -> Self {
        Self {
            settings,
            lists_cipher_suites: !matches!(agent, "fence_ilo3" | "fence_ilo4"),
            sessions: BTreeMap::new(),
        }
    }

    /// Returns the address of the BMC that has a plug. Under `port_as_ip`, the plug is that address.
    fn target(&self, plug: &str) -> LinkTarget {
        crate::target::with_address(&self.settings.target, plug)
    }

    /// Sends a request until it is answered. If a session is lost or cannot be opened, it opens a new one
    /// while time remains.
    ///
    /// There are two limits. The first login must succeed within the login timeout, and the whole request
    /// within the sum of the login and shell timeouts.
    fn send_with_retries(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        request: &Request,
    ) -> Result<Response, AgentFailure> {
        let target = self.target(plug);
        let session_key = target.to_string();
        let deadline = context.until(context.timing.login().saturating_add(context.timing.shell()));
        let mut login_deadline = deadline.min(context.until(context.timing.login()));
        loop {
            let failure = match self.send_once(context, &target, request, login_deadline, deadline) {
                Ok(response) => {
                    // When the time is up, the caller gets even the answer of a busy BMC.
                    if !is_busy(response.completion) || context.now() >= deadline {
                        return Ok(response);
                    }
                    AgentFailure::transient(
                        FailedStep::Command,
                        format!("{}: {}", request.name(), response.completion),
                    )
                }
                // The cycle may have begun. The session stays, so that the off phase can be seen in time.
                Err(failure) if is_power_cycle(request) && self.sessions.contains_key(&session_key) => {
                    return Err(failure);
                }
                Err(failure) => {
                    // The session may be lost. The login that replaces it may use all the remaining time.
                    if let Some(session) = self.sessions.remove(&session_key) {
                        session.close(context);
                        login_deadline = deadline;
                    }
                    failure
                }
            };

            let retry_at = context.now().saturating_add(RETRY_PAUSE);
            let has_session = self.sessions.contains_key(&session_key);
            let retry_deadline = if has_session { deadline } else { login_deadline };
            if !context.may_retry(&failure) || retry_at >= retry_deadline {
                return Err(failure);
            }
            context.info(&format!("{failure}; trying again"));
            context.sleep_until(retry_at);
        }
    }

    /// Sends a request in the open session with a BMC, and logs in first if there is none.
    fn send_once(
        &mut self,
        context: &mut RunContext<'_>,
        target: &LinkTarget,
        request: &Request,
        login_deadline: Duration,
        deadline: Duration,
    ) -> Result<Response, AgentFailure> {
        let mut session = match self.sessions.remove(&target.to_string()) {
            Some(session) => session,
            None => IpmiSession::open(
                context,
                target,
                &self.settings.login,
                self.lists_cipher_suites,
                login_deadline,
            )?,
        };
        context.debug(&format!("{target}: {}", request.name()));
        let answer_deadline = deadline.min(context.until(context.timing.shell()));
        let answer = session.ask(context, request, answer_deadline);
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
        let response = self.send_with_retries(context, plug, &request)?;
        let completion = response.completion;
        if completion.is_ok() {
            return Ok(());
        }
        let action_name = control.to_string();
        let message = match completion {
            CompletionCode::NOT_IN_PRESENT_STATE => {
                format!("the bmc refuses {action_name} in the present state of the server: {completion}")
            }
            CompletionCode::INSUFFICIENT_PRIVILEGE => {
                format!(
                    "the user may not do {action_name} at privilege level {}: {completion}",
                    self.settings.login.privilege
                )
            }
            _ => format!("the bmc refuses {action_name}: {completion}"),
        };
        Err(if is_busy(completion) {
            AgentFailure::transient(FailedStep::Command, message)
        } else {
            AgentFailure::permanent(FailedStep::Command, message)
        })
    }
}

impl Fence for IpmiFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let request = Request::new(NetFn::CHASSIS, GET_CHASSIS_STATUS, []);
        let response = self.send_with_retries(context, plug, &request)?;
        if context.is_single_try && !response.completion.is_ok() {
            let message = format!("the bmc answers {}: {}", request.name(), response.completion);
            let lacks_right = response.completion == CompletionCode::INSUFFICIENT_PRIVILEGE;
            let code = lacks_right.then_some(FailureCode::Privilege);
            return Err(AgentFailure::permanent(FailedStep::Command, message).with_code(code));
        }
        let (state, warning) = read_status(&response);
        if let Some(warning) = warning {
            context.warn(&warning);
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

/// The bits of Get Chassis Status that report a fault, with their names in messages.
const POWER_FAULTS: [(u8, &str); 4] = [
    (PowerBits::OVERLOAD, "power overload"),
    (PowerBits::INTERLOCK, "interlock active"),
    (PowerBits::FAULT, "power fault"),
    (PowerBits::CONTROL_FAULT, "power control fault"),
];

/// Returns the power state in an answer to Get Chassis Status, and a warning about power faults if it reports
/// any.
fn read_status(response: &Response) -> (PowerState, Option<String>) {
    let unknown = |why: String| (PowerState::Unknown(why), None);
    if !response.completion.is_ok() {
        return unknown(format!("the bmc does not tell the power state: {}", response.completion));
    }
    if response.data.len() < STATUS_LENGTH_MIN {
        return unknown(format!(
            "the bmc's answer has {} bytes, and {STATUS_LENGTH_MIN} are needed",
            response.data.len()
        ));
    }

    // The first byte has the power state and the faults as bits.
    let power_bits = response.data[0];
    let faults: Vec<&str> =
        POWER_FAULTS.into_iter().filter(|(bit, _)| power_bits & bit != 0).map(|(_, name)| name).collect();
    let warning =
        if faults.is_empty() { None } else { Some(format!("the bmc reports {}", faults.join(", "))) };
    if power_bits & PowerBits::ON != 0 {
        return (PowerState::On, warning);
    }
    // "Off" is not reliable if the BMC also reports a power fault or a power control fault.
    if power_bits & (PowerBits::FAULT | PowerBits::CONTROL_FAULT) != 0 {
        return unknown(format!(
            "the bmc says off, but with {}, so its word is not enough",
            faults.join(" and ")
        ));
    }
    (PowerState::Off, warning)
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
