//! Narrows the results of the checkers to what a user's own command has [promised](CommandPromise).

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{PowerCommand, RequestOutcome};

use super::definition::{CheckResults, JudgedCase};
use super::{every_action, symptom};
use crate::model::case::{Action, Case};
use crate::model::promise::{CommandPromise, POLLING_LIMIT};
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

/// Removes the results that belong to the fence agent API, and corrects the others.
pub(super) fn narrow(promise: CommandPromise, judged: &JudgedCase<'_>, results: &mut CheckResults) {
    let JudgedCase { case, run, .. } = *judged;
    results.retain(|(property, _)| CommandPromise::PROPERTIES.contains(property));
    for (property, result) in results {
        let class = if let CheckResult::Broken(breach) = result { Some(breach.class) } else { None };
        *result = match (*property, class) {
            (Property::Bounded, _) => check_end(case, run),
            // The other plug may have had that state already, so its timeline need not show the command.
            (Property::RightPlug, None) if let Some(plug) = other_plug(case, run) => CheckResult::broken(
                Property::RightPlug,
                BreachClass::WrongPlug,
                format!("the command was sent for plug {plug}, but the recording is of plug {}", case.plug),
            ),
            (Property::NoFalseOff | Property::EveryAction, _)
                if let Some(command) = other_command(case, run) =>
            {
                let evidence = format!(
                    "{} reported success (exit 0), but its power command was `{command}`, unlike in the recording",
                    case.action
                );
                CheckResult::broken(*property, BreachClass::Lie, evidence)
            }
            (Property::Idempotent, None) if fails_for_the_wanted_state(case, run) => CheckResult::broken(
                Property::Idempotent,
                BreachClass::Refusal,
                format!(
                    "the plug was {} already, so the device refused the command: {}",
                    case.power, run.exit
                ),
            ),
            (Property::NoFalseOff | Property::EveryAction, Some(BreachClass::Lie))
                if promise == CommandPromise::Accepted =>
            {
                check_acceptance(*property, case, run)
            }
            // A script is written for one device, and may give up whenever that does anything unusual.
            (
                Property::EveryAction | Property::Idempotent,
                Some(BreachClass::Refusal | BreachClass::Crash),
            ) if !is_as_recorded(case) => {
                CheckResult::not_exercised("the command may fail if the device behaves unusually")
            }
            (Property::EveryAction, Some(BreachClass::Hang)) => {
                CheckResult::not_exercised("the command did not end")
            }
            _ => continue,
        };
        symptom::add(result, case, run, is_as_recorded(case));
    }
}

fn is_as_recorded(case: &Case) -> bool {
    case.faults.is_empty() && case.shape.is_empty()
}

/// A command has no timeouts that fencelab knows, and may exit with any code.
fn check_end(case: &Case, run: &AgentRun) -> CheckResult {
    match run.exit {
        AgentExit::Killed if run.took() >= POLLING_LIMIT => CheckResult::broken(
            Property::Bounded,
            BreachClass::Hang,
            format!(
                "{} was still running after {} minutes, and was killed",
                case.action,
                run.took().as_secs() / 60
            ),
        ),
        AgentExit::Killed => {
            CheckResult::not_exercised("the command is known to hang, so it was stopped early")
        }
        _ => CheckResult::Held(PassEvidence::EndedInTime {
            took: run.took(),
            allowed: run.took().max(POLLING_LIMIT),
        }),
    }
}

/// Returns another plug than that of the case, if the command has addressed one and the device was not told to confuse them.
fn other_plug<'a>(case: &Case, run: &'a AgentRun) -> Option<&'a str> {
    let mut plugs = run.device.as_ref()?.orders.iter().map(|order| order.plug.as_str());
    plugs.find(|plug| *plug != case.plug).filter(|_| is_as_recorded(case))
}

/// Returns the last power command of a successful `off` or `on`, if that command leaves the plug in the other state.
fn other_command(case: &Case, run: &AgentRun) -> Option<PowerCommand> {
    let command = run.device.as_ref()?.orders.last()?.command;
    let leaves_off = matches!(command, PowerCommand::Off | PowerCommand::SoftOff);
    let fits = match case.action {
        Action::Off => leaves_off,
        Action::On => !leaves_off,
        _ => true,
    };
    (run.exit.is_success() && !fits).then_some(command)
}

fn is_power_command(request: &DeviceRequest) -> bool {
    matches!(request.kind, RequestKind::Command(_) | RequestKind::Control)
}

/// Checks a success after which the plug does not have the new state. It is true if the device has taken the command.
fn check_acceptance(property: Property, case: &Case, run: &AgentRun) -> CheckResult {
    let mut commands = run.requests.iter().filter(|request| is_power_command(request));
    let was_passed_on = run.device.as_ref().is_some_and(|device| !device.orders.is_empty());
    if was_passed_on || commands.clone().any(|request| request.outcome == RequestOutcome::Accepted) {
        return CheckResult::Held(PassEvidence::ActionWorked(case.action));
    }

    let cause = match commands.next() {
        Some(request) if request.outcome == RequestOutcome::Unanswered => {
            "the device did not answer the power command"
        }
        Some(_) => "the device refused the power command",
        None => "no power command reached the device",
    };
    let last_message = every_action::quote_last_message(run);
    let evidence = format!("{} reported success (exit 0), but {cause}{last_message}", case.action);
    CheckResult::broken(property, BreachClass::Lie, evidence)
}

/// Many BMCs refuse to switch a server to the state that it has.
fn fails_for_the_wanted_state(case: &Case, run: &AgentRun) -> bool {
    let is_refused_command =
        |request: &DeviceRequest| is_power_command(request) && request.outcome == RequestOutcome::Refused;
    case.action.final_power() == Some(case.power)
        && matches!(run.exit, AgentExit::Code(1..))
        && run.requests.iter().any(is_refused_command)
}
