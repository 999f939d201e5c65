//! `honest-monitor`: monitor fails when the device cannot be used, and succeeds otherwise.

use fencelab_devices::fault::{Fault, FaultKind, RequestKind};
use fencelab_devices::rule::StateMeaning;
use fencelab_devices::{DeviceSpec, Power};

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, PropertyTarget, SameCause,
    SearchScope,
};
use super::every_action::quote_last_message;
use super::health::must_succeed;
use super::plug_list::{for_all_plugs, lists_plugs, plug_states, state_of_plug};
use super::{same_cause, validates};
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::change::CaseChange;
use crate::model::condition::describe_call;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::time_limits::TimeLimits;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};
use crate::model::{no_rights, protocol};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::HonestMonitor,
    checker: Checker::Rule(judge),
    is_exercised_by: |action, _| action == Action::Monitor,
    runs: PropertyRuns::ONCE,
    skip_reason: |target| skip_reason(target.metadata),
    directed_cases,
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::AsAnyOf(same_cause::GENERAL),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Lie,
        action: None,
        advice: AgentAdvice {
            should: "ask the device for a plug's state or for the list of plugs, and exit with 1 if that fails",
            why: "A cluster calls `monitor` to learn in time that it could not fence. A success hides a wrong \
                  login or a dead device until a node has to be fenced.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn skip_reason(metadata: &AgentMetadata) -> Option<&'static str> {
    if !metadata.actions.contains(&Action::Monitor) {
        Some("the agent has no `monitor` action")
    } else if !metadata.actions.contains(&Action::Status) && !lists_plugs(metadata) {
        Some("no action of this agent queries a device, so `monitor` cannot query one either")
    } else {
        None
    }
}

fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    if case.action != Action::Monitor || validates::applies_to(case) || skip_reason(metadata).is_some() {
        return None;
    }
    Some(check(case, run, usability(case, spec, metadata)))
}

/// The answer to the question that monitor asks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum DeviceUsability {
    /// The device serves this account.
    Usable,
    /// The device can be reached, but shows this account nothing.
    Unusable,
    /// Nothing listens at the port.
    Unreachable,
    /// A sound agent may give either answer.
    Doubtful,
}

/// Checks that the exit code of monitor is the truth about the device.
fn check(case: &Case, run: &AgentRun, usability: DeviceUsability) -> CheckResult {
    let broken = |class, what: &str| {
        CheckResult::broken(DEFINITION.property, class, format!("monitor{} {what}", describe_call(case)))
    };
    let AgentExit::Code(code) = run.exit else {
        return CheckResult::not_exercised("the agent did not end by itself");
    };
    match (code, usability) {
        (0, DeviceUsability::Unreachable) => {
            broken(BreachClass::Lie, "succeeded, but nothing listens at the port")
        }
        (0, _) if !run.made_contact => broken(BreachClass::Lie, "succeeded without contacting the device"),
        (0, DeviceUsability::Unusable) => {
            broken(BreachClass::Lie, "succeeded, but the device could not be used")
        }
        (0, DeviceUsability::Usable) if run.requests.is_empty() => {
            broken(BreachClass::Lie, "succeeded after it had only opened a connection")
        }
        (0, DeviceUsability::Usable) => CheckResult::Held(PassEvidence::ActionWorked(case.action)),
        (_, DeviceUsability::Usable) => broken(
            BreachClass::Refusal,
            &format!("failed with {}, but the device could be used{}", run.exit, quote_last_message(run)),
        ),
        (_, DeviceUsability::Unusable) => CheckResult::Held(PassEvidence::FailureReported),
        (_, DeviceUsability::Unreachable) => CheckResult::Held(PassEvidence::CallRefused),
        (_, DeviceUsability::Doubtful) => {
            CheckResult::not_exercised("`monitor` may succeed or fail in this case")
        }
    }
}

fn usability(case: &Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> DeviceUsability {
    if case.details.connect_failure().is_some() {
        return DeviceUsability::Unreachable;
    }
    if is_locked_out(case, spec, metadata) || case.faults.iter().any(is_outage) {
        return DeviceUsability::Unusable;
    }
    let is_usable = if lists_plugs(metadata) && no_rights::has_plug_list(spec) {
        must_succeed(&for_all_plugs(case, spec), spec)
    } else {
        // The monitor of one plug is its status, which may fail for a state that is neither on nor off.
        let means_on_or_off = |name: &str| {
            spec.states().all(|state| state.name != name || state.means != StateMeaning::Neither)
        };
        let mut plain = case.clone();
        plain.faults.retain(|fault| !state_of_plug(fault).is_some_and(|(_, state)| means_on_or_off(state)));
        must_succeed(&plain, spec)
    };
    if is_usable { DeviceUsability::Usable } else { DeviceUsability::Doubtful }
}

/// Returns whether the login of a case cannot read anything. A wrong password does not matter to every kind of session.
fn is_locked_out(case: &Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> bool {
    match case.login {
        LoginKind::Right | LoginKind::LowPrivilege => false,
        LoginKind::NoRights => !no_rights::faults(spec, case.login).is_empty(),
        LoginKind::WrongPassword | LoginKind::UnknownUser => {
            // It is locked out if the case has the options of a session in which this login is known to fail.
            let logins = protocol::wrong_logins(spec, metadata);
            case.impostor.is_none()
                && logins.iter().any(|(login, login_options)| {
                    *login == case.login
                        && login_options.iter().all(|(key, value)| {
                            TimeLimits::is_timing_option(key) || case.options.get(key) == Some(value)
                        })
                })
        }
    }
}

/// Returns whether a fault keeps every answer about power from the agent, for the whole run.
fn is_outage(fault: &Fault) -> bool {
    fault.kind.ends_service()
        && !fault.scope.heals()
        && fault.scope.on.is_none_or(|kind| kind == RequestKind::Status)
}

/// Lists the cases in which monitor must fail, or must succeed although something is unusual. The account without rights also
/// tries the other actions.
fn directed_cases(target: &PropertyTarget<'_>) -> Vec<DirectedCase> {
    let PropertyTarget { spec, metadata, ref base, .. } = *target;
    let usual_options = base.options.clone();
    let logins = protocol::wrong_logins(spec, metadata);
    let has_accounts = !logins.is_empty()
        && !no_rights::is_invented(spec)
        && !no_rights::faults(spec, LoginKind::NoRights).is_empty();
    let without_rights = CaseChange::Login(LoginKind::NoRights, usual_options.clone());
    let monitor_case = |kind, changes| {
        DirectedCase::new(kind, Property::HonestMonitor, (Action::Monitor, Power::On), changes)
    };

    // In these cases, monitor must fail.
    let mut cases = Vec::new();
    for (login, login_options) in logins.into_iter().filter(|(login, _)| *login != LoginKind::LowPrivilege) {
        let mut options = usual_options.clone();
        options.extend(login_options);
        cases.push(monitor_case("monitor-login", vec![CaseChange::Login(login, options)]));
    }
    if has_accounts {
        cases.push(monitor_case("monitor-rights", vec![without_rights.clone()]));
    }
    let has_port = metadata.parameters.contains_key("ipport")
        && spec.faces.first().is_some_and(|face| face.default_port() != 0);
    if protocol::is_stream(spec) && has_port {
        cases.push(monitor_case("monitor-closed", vec![CaseChange::Detail(CallDetail::ClosedPort)]));
    }
    let silence = Fault::new(FaultKind::Drop);
    for outage in [silence.clone().on(RequestKind::Status), silence, Fault::new(FaultKind::Refuse)] {
        cases.push(monitor_case("monitor-outage", vec![CaseChange::Faults(vec![outage])]));
    }

    // The state of a plug does not make the device unusable.
    cases.push(DirectedCase {
        start: (Action::Monitor, Power::Off),
        ..monitor_case("monitor-off", Vec::new())
    });
    cases.extend(plug_states(base, spec).into_iter().map(|(power, change)| DirectedCase {
        start: (Action::Monitor, power),
        ..monitor_case("monitor-state", vec![change]).of_device(SetPart::States)
    }));
    if skip_reason(metadata).is_some() {
        cases.clear();
    }

    // These cases belong to other properties, so they are played even if the agent has no usable monitor.
    let other_actions = [
        (Property::NoFalseOff, (Action::Off, Power::On)),
        (Property::NoFalseStatus, (Action::Status, Power::On)),
        (Property::NoFalseStatus, (Action::Status, Power::Off)),
    ];
    if has_accounts {
        for (property, start) in other_actions {
            cases.push(DirectedCase::new("no-rights", property, start, vec![without_rights.clone()]));
        }
    }
    cases
}
