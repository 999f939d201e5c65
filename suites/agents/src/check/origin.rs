//! The rule for all protocols: a result that depends on an invented answer is neither a finding nor a pass.

use fencelab_devices::fault::{FaultGroup, RequestKind};
use fencelab_devices::{DeviceSpec, HttpFace, Invention, Power, PowerCommand, RequestOutcome};
use fencelab_exec::plugin::NODE_PARAMETERS;

use super::contract::check_contract;
use super::health::must_succeed;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::case_runs::PlayedCase;
use crate::model::harm::Harm;
use crate::model::property::Property;
use crate::model::run::{AgentRun, DeviceRequest};
use crate::model::unrecorded::{GapWeight, UnjudgedCase};
use crate::model::verdict::{Breach, BreachClass, CheckResult, ObservationGap};
use crate::model::{no_rights, protocol};

const MAX_QUOTED_CHARS: usize = 240;

/// Turns a result into "not observed" if it depends on something that the device has invented in this run.
pub(crate) fn apply(case: &Case, spec: &DeviceSpec, run: &AgentRun, result: &mut CheckResult) {
    let breach = match &*result {
        CheckResult::NotObserved(_) => return,
        // A secret is exposed, whichever answer has led there.
        CheckResult::Broken(breach) if breach.class == BreachClass::Leak => return,
        CheckResult::Broken(breach) => Some(breach),
        CheckResult::Held(_) => None,
    };
    if let Some(invention) = invented_setting(case, spec, run) {
        *result = CheckResult::NotObserved(ObservationGap::Invented { invention, may_be_unsafe: false });
        return;
    }

    // A command that has done its whole job has passed, whatever it has read on the way.
    if unsupported_read(run).is_some() && (breach.is_some() || !run.exit.is_success()) {
        let may_be_unsafe =
            breach.is_some_and(|it| it.harm() == Some(Harm::Unsafe) || it.class == BreachClass::Hang);
        let invention = Invention::ReadWithoutWrite;
        *result = CheckResult::NotObserved(ObservationGap::Invented { invention, may_be_unsafe });
        return;
    }

    let invention = match breach {
        Some(breach) => invention_behind(breach, case, spec, run),
        None => {
            let refusal = run.requests.iter().find_map(|request| invented_refusal(case, spec, request));
            refusal.or(possible_order(case, run).map(|_| Invention::UnknownEffect))
        }
    };
    if let Some(invention) = invention {
        // Without the dialogue, a breach may still turn out to be the device's own lie.
        let may_be_unsafe = run.recorded && breach.is_some_and(|it| it.harm() == Some(Harm::Unsafe));
        *result = CheckResult::NotObserved(ObservationGap::Invented { invention, may_be_unsafe });
    }
}

/// Applies the rule for each run that the result of a property rests on.
pub(crate) fn apply_to_runs(case: &Case, played: &PlayedCase, property: Property, result: &mut CheckResult) {
    apply(case, &played.spec, &played.run, result);

    let further = match property {
        Property::Heals => played.retry.as_ref(),
        Property::Parity => played.other.as_ref(),
        Property::ObeysOptions => played.plain.as_ref().map(|plain| &plain.played.run),
        _ => None,
    };
    if let Some(run) = further {
        apply(case, &played.spec, run, result);
    }
}

/// Applies the rule to the difference between two versions. That they send other requests remains a fact.
pub(crate) fn apply_to_comparison(case: &Case, played: &PlayedCase, result: &mut CheckResult) {
    if matches!(result, CheckResult::Broken(breach) if breach.class.is_failure()) {
        apply(case, &played.spec, &played.run, result);
    }
}

/// Returns the result of a run in which a draft has invented a refusal, for a suite without checkers.
pub(crate) fn invented_result(case: &Case, played: &PlayedCase) -> Option<CheckResult> {
    let mut requests = played.run.requests.iter().filter(|_| played.spec.is_draft());
    let invention = requests.find_map(|request| invented_refusal(case, &played.spec, request))?;
    Some(CheckResult::NotObserved(ObservationGap::Invented { invention, may_be_unsafe: false }))
}

/// Returns a read of a user's command whose recorded answer may show a write that has not happened.
fn unsupported_read(run: &AgentRun) -> Option<&String> {
    run.replay_outcome()?.unsupported_read.as_ref()
}

/// Returns what is invented about a whole case, whatever the agent asks.
fn invented_setting(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> Option<Invention> {
    match case.login {
        login if !protocol::is_checked(spec, login) => Some(Invention::UncheckedLogin),
        LoginKind::WrongPassword | LoginKind::UnknownUser if spec.is_draft() && was_let_in(run) => {
            Some(Invention::UncheckedLogin)
        }
        LoginKind::NoRights if no_rights::is_invented(spec) => Some(Invention::NoRights),
        _ => (spec.is_draft() && case.variation().changes_plugs()).then_some(Invention::Shape),
    }
}

/// Returns whether the device has shown or switched a plug, or has refused nothing.
fn was_let_in(run: &AgentRun) -> bool {
    let has_refused = run.requests.iter().any(|request| request.outcome.is_error());
    let mut accepted = run.requests.iter().filter(|request| request.outcome == RequestOutcome::Accepted);
    accepted.any(|request| !has_refused || !matches!(request.kind, RequestKind::Session | RequestKind::Other))
}

/// Returns the invention if the real device might have carried a request out, or refused it in other words.
fn invented_refusal(case: &Case, spec: &DeviceSpec, request: &DeviceRequest) -> Option<Invention> {
    // No description of a program claims to have all its calls.
    if request.outcome == RequestOutcome::Unknown && !spec.is_draft() && has_programs(spec) {
        return Some(Invention::UnknownRequest);
    }

    match (request.origin.invention()?, asks_for_missing_plug(case, spec)) {
        // If the case says that the plug does not exist, only the wording of that can be invented.
        (Invention::UnknownPlug, true) | (Invention::FrozenState | Invention::UnknownEffect, _) => None,
        (Invention::UnknownRequest, true) => Some(Invention::MissingPlug),
        (Invention::MissingPlug, false) => Some(Invention::UnknownPlug),
        (invention, _) => Some(invention),
    }
}

/// Returns a request that may have switched more on the real device than on the draft.
fn possible_order<'a>(case: &Case, run: &'a AgentRun) -> Option<&'a DeviceRequest> {
    if case.action.final_power().is_none() && !is_idle_reboot(case, run) {
        return None;
    }
    run.requests.iter().find(|request| request.origin.invention() == Some(Invention::UnknownEffect))
}

/// Returns whether the device has taken no request of a reboot for a power command.
pub(crate) fn is_idle_reboot(case: &Case, run: &AgentRun) -> bool {
    case.action == Action::Reboot && run.requests.iter().all(|request| request.orders().next().is_none())
}

/// Returns whether the agent has ordered a cycle of a plug that was off, and the draft has left it off.
fn has_idle_cycle(spec: &DeviceSpec, run: &AgentRun) -> bool {
    // IPMI 2.0 §28.3 says what happens then.
    if spec.faces.first().is_some_and(|face| face.protocol() == "ipmi") {
        return false;
    }

    run.requests.iter().flat_map(DeviceRequest::orders).any(|(command, plug)| {
        command == PowerCommand::Cycle
            && run.target.initial.get(plug) == Some(&Power::Off)
            && run.target.plug_changes(plug).next().is_none()
    })
}

fn asks_for_missing_plug(case: &Case, spec: &DeviceSpec) -> bool {
    is_about_plug(case.action) && case.plugs().any(|plug| spec.plant.index(plug).is_none())
}

/// Returns whether the recorded call sets a plugin up for other plugs only. No cluster asks it for this one.
fn is_outside_host_list(case: &Case, spec: &DeviceSpec) -> bool {
    let plugins = spec.provenance.call.iter().filter(|call| call.program.starts_with("external/"));
    let lists =
        plugins.flat_map(|call| &call.options).filter(|it| it.is_fixed() && it.is_named(NODE_PARAMETERS));
    let words = lists.flat_map(|option| option.value.split([' ', '\t', ',', ';', ':', '=']));
    let listed = Vec::from_iter(words.filter_map(|word| spec.plant.index(word)));

    !listed.is_empty()
        && is_about_plug(case.action)
        && spec.plant.index(&case.plug).is_some_and(|plug| !listed.contains(&plug))
}

fn is_about_plug(action: Action) -> bool {
    action.final_power().is_some() || matches!(action, Action::Reboot | Action::Status)
}

/// Returns the invention that may have caused a breach.
fn invention_behind(breach: &Breach, case: &Case, spec: &DeviceSpec, run: &AgentRun) -> Option<Invention> {
    if !spec.is_draft() {
        return None;
    }

    if matches!(breach.class, BreachClass::Refusal | BreachClass::Crash) && is_outside_host_list(case, spec) {
        return Some(Invention::Shape);
    }

    for request in &run.requests {
        // No later answer undoes a power command for another plug.
        if breach.class == BreachClass::WrongPlug
            && request.orders().any(|(_, plug)| case.plugs().all(|asked| asked != plug))
        {
            return None;
        }
        if let Some(invention) = invented_refusal(case, spec, request) {
            return Some(invention);
        }
    }

    if is_idle_reboot(case, run) && possible_order(case, run).is_some() {
        return Some(Invention::UnknownEffect);
    }

    // The harm of a crash depends on whether the plug has come on.
    if matches!(breach.class, BreachClass::Refusal | BreachClass::Crash) && has_idle_cycle(spec, run) {
        return Some(Invention::CycleWhileOff);
    }

    let is_about_state = matches!(breach.class, BreachClass::Lie | BreachClass::Refusal);
    (is_about_state && frozen_answer(case, run).is_some()).then_some(Invention::FrozenState)
}

/// Returns the request with a frozen state that the agent may have gone by.
fn frozen_answer<'a>(case: &Case, run: &'a AgentRun) -> Option<&'a DeviceRequest> {
    if matches!(case.action, Action::Monitor | Action::List) {
        return None;
    }

    // A list uses all its answers. For one plug, a later status replaces them.
    let newest_first = run.requests.iter().rev();
    newest_first
        .take_while(|request| case.action == Action::ListStatus || request.kind != RequestKind::Status)
        .find(|request| request.origin.invention() == Some(Invention::FrozenState))
}

/// Describes a case for the report, if the rule has withheld any of its results.
pub(crate) fn unjudged<'a>(
    case: &Case,
    played: &PlayedCase,
    results: impl IntoIterator<Item = &'a CheckResult>,
) -> Option<UnjudgedCase> {
    let withheld = results.into_iter().filter_map(|result| match *result {
        CheckResult::NotObserved(ObservationGap::Invented { invention, may_be_unsafe }) => {
            Some((may_be_unsafe, invention))
        }
        _ => None,
    });
    let (may_be_unsafe, invention) = withheld.max()?;
    let (spec, run) = (&*played.spec, &played.run);

    let weight = if invention == Invention::ReadWithoutWrite {
        if may_be_unsafe { GapWeight::MayBeUnsafe } else { GapWeight::Recordable }
    } else if spec.is_draft() || invention == Invention::UncheckedLogin {
        weigh(case, spec, invention, may_be_unsafe)
    } else if case.faults.is_empty() && must_succeed(case, spec) && check_contract(case, run).is_ok() {
        GapWeight::OrdinaryCall
    } else {
        // On a described device, a failure is a finding that names the request itself.
        return None;
    };

    let mut requests =
        [run].into_iter().chain(&played.other).chain(&played.retry).flat_map(|it| &it.requests);
    let request = match invention {
        Invention::FrozenState => frozen_answer(case, run),
        Invention::ReadWithoutWrite => None,
        // It holds a password other than the run's own, which would not be masked.
        _ if case.login != LoginKind::Right => None,
        Invention::UnknownEffect => possible_order(case, run),
        _ => requests.find(|request| invented_refusal(case, spec, request) == Some(invention)),
    };
    Some(UnjudgedCase {
        weight,
        invention,
        fault: case.fault_expression(),
        uses_cycle: case.action == Action::Reboot && case.uses_cycle(),
        action: case.action,
        plug: case.plug.clone(),
        request: request.map(|request| quote(request, run)).or_else(|| unsupported_read(run).cloned()),
    })
}

fn weigh(case: &Case, spec: &DeviceSpec, invention: Invention, may_be_unsafe: bool) -> GapWeight {
    if case.impostor.is_some() || invention == Invention::Shape && is_outside_host_list(case, spec) {
        return GapWeight::Incidental;
    }

    let is_ordinary = is_ordinary_call(case, spec);
    let is_recordable = match invention {
        Invention::RefusedLogin | Invention::UncheckedLogin => case.login != LoginKind::Right,
        // The search has made up the name of this plug, so no recording can be expected to have it.
        _ if case.details.contains(&CallDetail::Guessed) => false,
        _ => asks_for_missing_plug(case, spec),
    };
    // A plug that was off is fenced, whatever a cycle does to it.
    if is_ordinary && is_about_plug(case.action) && invention != Invention::CycleWhileOff {
        GapWeight::OrdinaryCall
    } else if may_be_unsafe {
        GapWeight::MayBeUnsafe
    } else if is_ordinary || is_recordable && case.faults.is_empty() {
        GapWeight::Recordable
    } else {
        GapWeight::Incidental
    }
}

/// Returns whether the agent has chosen its requests without a strange option or answer. A power command that
/// does not work is neither, and some agents then try a stronger one.
fn is_ordinary_call(case: &Case, spec: &DeviceSpec) -> bool {
    let mut plain = case.clone();
    plain.faults.retain(|fault| fault.kind.entry().group != FaultGroup::Control);
    plain.options.remove("method");

    plain.faults.is_empty()
        && case.shape.is_empty()
        && (case.details.is_empty() || case.details.pacemaker().is_some())
        && must_succeed(&plain, spec)
}

/// Adds to a failure on a described device that its description lacks a request of the agent.
pub(crate) fn hint_at_description(case: &Case, spec: &DeviceSpec, run: &AgentRun, result: &mut CheckResult) {
    if let CheckResult::Broken(breach) = result
        && matches!(breach.class, BreachClass::Refusal | BreachClass::Crash)
        && let Some(request) = undescribed_request(case, spec, run)
    {
        breach.evidence += &format!(
            "; the description of the device lacks the request `{request}`, so add it there if real devices have it"
        );
    }
}

/// Returns the last request for which an HTTP device or a program has no answer. A cloud or a tool can do far
/// more than its description, so the agent may be right. A fault or another device would explain the request.
pub(super) fn undescribed_request(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> Option<String> {
    let is_http = spec.faces.first().is_some_and(|face| face.downcast_ref::<HttpFace>().is_some());
    if !(is_http || has_programs(spec)) || !case.faults.is_empty() || case.impostor.is_some() {
        return None;
    }

    let last = run.requests.iter().rfind(|request| request.outcome == RequestOutcome::Unknown)?;
    Some(quote(last, run))
}

fn has_programs(spec: &DeviceSpec) -> bool {
    spec.faces.first().is_some_and(|face| !face.programs().is_empty())
}

fn quote(request: &DeviceRequest, run: &AgentRun) -> String {
    // The secret is masked before the text is cut, because a part of it would not be recognized later.
    let text = if run.secret.is_empty() {
        request.request.clone()
    } else {
        request.request.replace(&run.secret, "***")
    };
    text.chars().take(MAX_QUOTED_CHARS).collect()
}
