//! Decides whether the timeouts of a case are long enough for its slow device.

use std::time::Duration;

use fencelab_devices::fault::{FaultTolerance, RequestKind};
use fencelab_devices::{DeviceSpec, RequestEffect, RequestOutcome};

use crate::model::case::{Action, Case};
use crate::model::flag;
use crate::model::metadata::AgentMetadata;
use crate::model::protocol;
use crate::model::run::{AgentRun, DeviceRequest};

/// The time by which a timeout must exceed the slowness of the device, so that a busy machine does not matter.
pub(crate) const TIMEOUT_MARGIN: Duration = Duration::from_secs(6);

/// Returns the value of an option in whole seconds, if the agent has the option and the case gives it.
pub(crate) fn given_seconds(case: &Case, metadata: &AgentMetadata, name: &str) -> Option<Duration> {
    if !metadata.parameters.contains_key(name) {
        return None;
    }
    let value = case.options.get(name)?;
    value.parse::<u32>().ok().map(|seconds| Duration::from_secs(seconds.into()))
}

/// Returns whether the case lifts the timeouts of an agent that has `disable_timeout`.
pub(crate) fn are_timeouts_lifted(case: &Case, metadata: &AgentMetadata) -> bool {
    metadata.parameters.contains_key("disable_timeout")
        && case.options.get("disable_timeout").map_or(case.as_service, |value| flag::is_set(value))
}

/// Returns the longest time that a plug of a healthy device takes to switch.
pub(crate) fn switching_time(spec: &DeviceSpec) -> Duration {
    spec.plant.timing.off.max(spec.plant.timing.on)
}

/// Returns whether a rule of the device has refused a request, and may go on doing so for longer than the `power_timeout`
/// of the case.
pub(crate) fn gave_up_before_device(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> bool {
    let Some(Ok(seconds @ 1..)) = case.options.get("power_timeout").map(|value| value.parse()) else {
        return false;
    };
    let is_refused_by_rule = |request: &DeviceRequest| {
        request.outcome == RequestOutcome::Refused
            && request.effects.iter().any(|effect| matches!(effect, RequestEffect::Rule(_)))
    };
    run.requests.iter().any(is_refused_by_rule)
        && spec.faces.iter().any(|face| face.longest_rule() > Duration::from_secs(seconds))
}

/// Returns whether the only fault of a case makes the device slow, and the options of the case tell the agent to wait that long.
pub(crate) fn is_within_timeouts(case: &Case, metadata: &AgentMetadata, spec: &DeviceSpec) -> bool {
    let [fault] = case.faults.as_slice() else { return false };
    let is_lifted = are_timeouts_lifted(case, metadata);
    // 0 means "no limit" only for agents that can lift their limits.
    let is_no_limit =
        |limit: Duration| limit.is_zero() && metadata.parameters.contains_key("disable_timeout");
    let covers = |name: &str, time: Duration| {
        let limit = given_seconds(case, metadata, name);
        limit.is_some_and(|limit| is_no_limit(limit) || limit >= time.saturating_add(TIMEOUT_MARGIN))
    };
    let covers_if_listed = |name: &str, time| !metadata.parameters.contains_key(name) || covers(name, time);
    let time = fault.kind.arguments().time.saturating_add(spec.plant.answers.longest());
    match fault.kind.entry().tolerance {
        FaultTolerance::IfRelayIsInTime => {
            !case.is_cycle()
                && protocol::for_device(spec).may_switch_late()
                && (is_lifted || covers("power_timeout", time.saturating_add(switching_time(spec))))
        }
        FaultTolerance::IfTrafficIsInTime => {
            // A client of a datagram protocol repeats its request instead of waiting.
            if !protocol::is_stream(spec) {
                return false;
            }
            let Some(delayed_count) = fault.scope.first else { return false };
            let total_delay = time.saturating_mul(delayed_count);
            let switches_plug = case.action == Action::Reboot || case.action.final_power().is_some();
            let timeout = match fault.scope.on {
                Some(RequestKind::Session) => "login_timeout",
                Some(RequestKind::Status) => "shell_timeout",
                _ => return false,
            };
            // Agents differ in which steps of a login count as commands, and a slow answer may be a poll. Some have
            // one `timeout` for everything.
            covers(timeout, total_delay)
                && ["shell_timeout", "timeout"].into_iter().all(|name| covers_if_listed(name, total_delay))
                && (!switches_plug
                    || covers_if_listed("power_timeout", total_delay.saturating_add(switching_time(spec))))
        }
        FaultTolerance::Never
        | FaultTolerance::IfLoginSurvivesRepetition
        | FaultTolerance::OnStream
        | FaultTolerance::IfOneDatagram
        | FaultTolerance::IfTransient => false,
    }
}
