//! Decides whether an agent must succeed in a case, or may report a failure.

use std::time::Duration;

use fencelab_devices::fault::{Fault, FaultTolerance, FaultTrait, RequestKind};
use fencelab_devices::quirk::ExpectedBehaviour;
use fencelab_devices::{DeviceSpec, RequestEffect};

use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::connection::ConnectionDetails;
use crate::model::protocol::{self, is_stream};
use crate::model::run::AgentRun;
use crate::model::slowness;

/// Returns whether the agent had to succeed in this run. A fault counts as healthy behaviour if all that it did was to let one
/// token expire.
pub(super) fn is_healthy(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> bool {
    if slowness::gave_up_before_device(case, spec, run) {
        false
    } else if has_only_expired_token(case, run) {
        must_succeed(&case.without_faults(&case.faults), spec)
    } else {
        must_succeed(case, spec)
    }
}

/// Returns whether the case has one fault, and all that this fault did in the run was to let one token expire.
fn has_only_expired_token(case: &Case, run: &AgentRun) -> bool {
    let [fault] = case.faults.as_slice() else { return false };
    // A fault that goes on would also have refused the next token.
    let acts_once =
        fault.scope.exchange.is_some() || fault.scope.nth.is_some() || fault.scope.first == Some(1);
    let is_fault = |effect: &RequestEffect| matches!(effect, RequestEffect::Fault(_));
    let mut disturbed = run.requests.iter().filter(|request| request.effects.iter().any(is_fault));
    match (disturbed.next(), disturbed.next()) {
        (Some(request), None) => acts_once && request.effects.contains(&RequestEffect::TokenExpiry),
        _ => false,
    }
}

/// Returns whether the agent must succeed in this case: the login is right, the plugs exist, and the device
/// is the right one (in any shape) and healthy.
///
/// Mild faults still count as healthy: an answer that is late but within every limit, a duplicate answer, one
/// lost datagram (networks do that, and agents retry), and a device that is busy for a moment.
pub(super) fn must_succeed(case: &Case, spec: &DeviceSpec) -> bool {
    let plug_exists = |plug: &String| spec.plant.plugs.iter().any(|(name, _)| name == plug);
    // Devices differ in what a cycle does to a plug that is off, and in whether they support it at all.
    case.faults.iter().all(|fault| is_mild(fault, case, spec))
        && case.expected_behaviour() == ExpectedBehaviour::Succeeds
        && case.login == LoginKind::Right
        && !case.details.iter().any(CallDetail::prevents_contact)
        && !case.details.contains(&CallDetail::Guessed)
        // The device may still be busy with a first call.
        && (case.details.first_action().is_none() || case.details.contains(&CallDetail::Restarted))
        && case.impostor.is_none()
        // Not every agent accepts plug names.
        && !case.by_name
        && !case.is_cycle()
        // Other ways of connecting have properties of their own.
        && ConnectionDetails::must_connect(case)
        && case.plugs().all(plug_exists)
}

/// Returns whether a fault of this case is so mild that the device still counts as healthy.
fn is_mild(fault: &Fault, case: &Case, spec: &DeviceSpec) -> bool {
    const MAX_DELAY: Duration = Duration::from_millis(250);
    // An agent may ask for each plug in turn, so that brief delays add up, in both directions. This limits
    // their sum.
    const MAX_TOTAL_DELAY: Duration = Duration::from_secs(10);
    let hits_one_exchange = fault.scope.exchange.is_some();
    match fault.kind.entry().tolerance {
        FaultTolerance::IfLoginSurvivesRepetition => {
            let spares_login = fault.scope.on.is_some_and(|on| on != RequestKind::Session);
            spares_login || protocol::for_device(spec).login_survives_repetition()
        }
        FaultTolerance::IfTrafficIsInTime => {
            let delay = fault.kind.arguments().time;
            let plug_count = u32::try_from(spec.plant.plugs.len()).unwrap_or(u32::MAX);
            let total_delay = delay.saturating_mul(2).saturating_mul(plug_count);
            delay <= MAX_DELAY && (hits_one_exchange || total_delay <= MAX_TOTAL_DELAY)
        }
        FaultTolerance::IfTransient => {
            hits_one_exchange && protocol::for_device(spec).is_transient(&fault.kind.arguments().word)
        }
        // A stream loses nothing, but may come in pieces.
        FaultTolerance::IfOneDatagram => !is_stream(spec) && hits_one_exchange && case.faults.len() == 1,
        FaultTolerance::OnStream => is_stream(spec),
        // Whether a late relay is tolerated depends on the options of the call, which `model/slowness.rs` judges.
        FaultTolerance::IfRelayIsInTime | FaultTolerance::Never => false,
    }
}

/// Returns whether the only faults are explicit errors during a list, of a kind that cannot mean the end of
/// the list. An agent that reports such a list as complete has ignored the error.
pub(super) fn has_list_error(case: &Case, spec: &DeviceSpec) -> bool {
    let interrupts_list = |fault: &Fault| {
        fault.kind.has(FaultTrait::ReplacesData)
            && protocol::for_device(spec).interrupts_list(&fault.kind.arguments().word)
    };
    matches!(case.action, Action::List | Action::ListStatus)
        && case.login == LoginKind::Right
        && case.impostor.is_none()
        && !case.faults.is_empty()
        && case.faults.iter().all(interrupts_list)
}
