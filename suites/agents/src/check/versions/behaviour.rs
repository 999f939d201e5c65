//! `same-behaviour`: two versions of an agent do the same in a case in which the other properties judge them alike.

use fencelab_devices::{Power, PowerCommand};

use super::{dialogue, interface};
use crate::check::advice::{AdviceRow, AgentAdvice};
use crate::check::contract::check_contract;
use crate::check::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::check::every_action::{last_message, quote_last_message};
use crate::check::require_contact;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::case_runs::{EarlierRuns, PlayedCase, RunClock};
use crate::model::harm::Symptom;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::run_text::without_numbers;
use crate::model::timeline::ChangeCause;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(crate) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::SameBehaviour,
    checker: Checker::Comparison,
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Refusal,
        action: None,
        advice: AgentAdvice {
            should: "keep doing what its earlier version could do",
            why: "The earlier version did this, and clusters rely on it.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: Some("needs the earlier version of the agent"),
};

/// A difference between two runs: its class, and the evidence.
pub(super) type RunDifference = (BreachClass, String);

/// Compares the run of the tested version with that of the earlier one, and returns the gravest difference. `has_lied` says whether
/// the earlier version lied in this case.
pub(super) fn check(case: &Case, played: &PlayedCase, earlier: &EarlierRuns, has_lied: bool) -> CheckResult {
    let new = &played.run;
    let old = &earlier.played.run;
    let is_undisturbed =
        [played, &earlier.played].iter().all(|version| version.actual_case(case).faults.is_empty());
    let is_virtual = !matches!(played.clock, RunClock::Real(_));
    let [new_again, old_again] = match &earlier.repeated {
        Some(repeated) => repeated.each_ref(),
        None => [new, old],
    };
    let runs = dialogue::VersionRuns {
        new: [new, new_again],
        old: [old, old_again],
        random: &earlier.random,
        is_virtual,
    };
    let mut differences = Vec::new();
    differences.extend(compare_success(case, new, old, is_undisturbed, has_lied));
    if case.action == Action::Metadata
        && let (Ok(new), Ok(old)) = (AgentMetadata::parse(&new.stdout), AgentMetadata::parse(&old.stdout))
    {
        differences.extend(interface::compare(&new, &old));
        differences.extend(interface::compare_ports(&new, &old, &played.spec));
    }
    differences.extend(compare_fencing(case, new, old).filter(|_| !has_lied));
    differences.extend(compare_plugs(case, new, old, is_undisturbed));
    // In real time, it depends on timing when a fault acts, and so do the requests that follow.
    if is_undisturbed || is_virtual {
        differences.extend(runs.compare_sent(is_undisturbed));
    }
    let slowdown = runs.added_time().or_else(|| runs.added_work()).filter(|_| is_undisturbed);
    // A longer wait is the slowdown itself.
    differences.extend(
        runs.compare_waits().filter(|(class, _)| slowdown.is_none() || *class != BreachClass::Change),
    );
    differences.extend(runs.compare_printed(case.action));
    differences.extend(compare_messages(new, old));
    // An option that the earlier version ignored may forbid what it did, and a guess accuses nobody. Of two machines
    // with one name, the earlier version has only chosen the node by luck.
    let is_comparable = case.options.keys().all(|key| earlier.metadata.parameters.contains_key(key))
        && !case.details.contains(&CallDetail::Guessed)
        && !case.has_invented_answer()
        && played.spec.plant.namesakes.is_none();
    let graded = differences.into_iter().map(|(class, evidence)| match class {
        BreachClass::Refusal if !is_comparable => (BreachClass::CheckOnHardware, evidence),
        _ => (class, evidence),
    });
    let gravest = graded.min_by_key(|(class, _)| *class);
    if let Some(result) = slowdown.and_then(|slowdown| with_slowdown(gravest.as_ref(), slowdown)) {
        return result;
    }

    match gravest {
        Some((class, evidence)) => CheckResult::broken(Property::SameBehaviour, class, evidence)
            .with_symptom(class.is_failure().then_some(Symptom::Fails)),
        None if case.action.is_offline() => CheckResult::Held(PassEvidence::SameRuns(0)),
        None => require_contact(new, CheckResult::Held(PassEvidence::SameRuns(new.requests.len()))),
    }
}

/// Adds a slowdown to the gravest other difference, whose class stays. Beside a failure or an improvement,
/// it does not matter.
fn with_slowdown(gravest: Option<&RunDifference>, slowdown: String) -> Option<CheckResult> {
    let (class, evidence) = match gravest {
        None => (BreachClass::Change, slowdown),
        Some((class @ (BreachClass::Change | BreachClass::CheckOnHardware), evidence)) => {
            (*class, format!("{evidence}; {slowdown}"))
        }
        Some(_) => return None,
    };
    Some(CheckResult::broken(Property::SameBehaviour, class, evidence).with_symptom(Some(Symptom::Slower)))
}

/// Compares the exit codes. It is worse to lose a success that was well founded. Whether any other success is right, only hardware can say.
fn compare_success(
    case: &Case,
    new: &AgentRun,
    old: &AgentRun,
    is_undisturbed: bool,
    has_lied: bool,
) -> Option<RunDifference> {
    let action = case.action;
    // A success is lost if the earlier version has worked and the tested one breaks the contract. A fix may cost a success
    // that was a lie, but not one on a healthy device. A cycle by a reset breaks the contract, and still counts as working.
    if has_worked(case, old, is_undisturbed)
        && (is_undisturbed || !has_lied)
        && !(case.uses_cycle() && has_worked(case, new, is_undisturbed))
        && let Err(what) = check_contract(case, new)
    {
        return Some((
            BreachClass::Refusal,
            format!("`{action}` worked in the earlier version, and does not now: {what}"),
        ));
    }
    if new.exit == old.exit {
        return None;
    }
    // Another exit code needs hardware if the tested version reports a result, or the earlier one did so without lying.
    let has_result =
        |run: &AgentRun| run.exit.is_success() || action == Action::Status && run.exit == AgentExit::Code(2);
    let class = if has_result(new) || has_result(old) && !has_lied {
        BreachClass::CheckOnHardware
    } else {
        BreachClass::Change
    };
    Some((
        class,
        format!("{} now, but {} in the earlier version{}", new.exit, old.exit, quote_last_message(new)),
    ))
}

/// Returns whether a run did what the contract says, and not by luck: an agent that takes every answer for "off" is right whenever the
/// plug is off.
fn has_worked(case: &Case, run: &AgentRun, is_undisturbed: bool) -> bool {
    // Whether the device has reported this state for each plug. `None` stands for the state that the plug had in the end.
    let was_shown = |power: Option<Power>| {
        case.plugs().all(|plug| {
            let power = power.or_else(|| run.target.state_at(plug, run.ended));
            power.is_some_and(|power| run.device_reported(plug, power))
        })
    };
    // A success is well founded if the device has shown the agent the state that it reports.
    let is_founded = match case.action {
        Action::Off | Action::On | Action::Enable | Action::Disable | Action::Status => was_shown(None),
        Action::Reboot if case.uses_cycle() => is_undisturbed,
        Action::Reboot => was_shown(Some(Power::Off)),
        // Under a fault, a success of these may only mean that the agent has not noticed it. The same goes for an incomplete call.
        Action::Monitor | Action::List | Action::ListStatus | Action::Diag => {
            is_undisturbed && run.made_contact
        }
        Action::Metadata | Action::Manpage | Action::ValidateAll | Action::Call => case.details.is_empty(),
    };
    is_founded
        && case.login == LoginKind::Right
        && case.impostor.is_none()
        && (has_cycled(case, run) || check_contract(case, run).is_ok())
}

/// Returns whether `method=cycle` has succeeded, and a device without faults has accepted the command. The contract counts
/// neither a reset nor a cycle that is still to come, but for a cluster both have worked.
pub(super) fn has_cycled(case: &Case, run: &AgentRun) -> bool {
    let mut orders = run.requests.iter().flat_map(DeviceRequest::orders);
    let is_ordered = orders.any(|(command, plug)| command == PowerCommand::Cycle && plug == case.plug);
    let is_coming = is_ordered && case.faults.is_empty() && case.power == Power::On;
    case.is_cycle() && run.exit.is_success() && (run.pulses > 0 || is_coming)
}

/// It is worse to leave a node running because of an unknown state, even if no version can confirm the "off".
fn compare_fencing(case: &Case, new: &AgentRun, old: &AgentRun) -> Option<RunDifference> {
    let has_switched_off = |run: &AgentRun, plug: &str| {
        run.target
            .plug_changes(plug)
            .any(|change| change.by == ChangeCause::Command && change.power == Power::Off)
    };
    let is_lost = |plug: &&String| {
        has_switched_off(old, plug) && !has_switched_off(new, plug) && new.device_reported_no_state(plug)
    };
    let plug =
        case.plugs().find(is_lost).filter(|_| case.action.promises_off() && case.impostor.is_none())?;
    let evidence = format!(
        "the earlier version switched plug {plug} off, but the new version leaves it on{}",
        quote_last_message(new)
    );
    Some((BreachClass::Refusal, evidence))
}

/// Compares what the agent did to the plugs.
fn compare_plugs(case: &Case, new: &AgentRun, old: &AgentRun, is_undisturbed: bool) -> Option<RunDifference> {
    let moves = |run: &AgentRun| {
        let ordered = run.target.changes.iter().filter(|change| change.by == ChangeCause::Command);
        let mut moves: Vec<String> =
            ordered.map(|change| format!("plug {} {}", change.plug, change.power)).collect();
        if run.pulses > 0 {
            moves.push("a reset or an interrupt".to_owned());
        }
        moves
    };
    let [new_moves, old_moves] = [new, old].map(moves);
    // A reset leaves the plug on, so its success looks the same whether or not the device has carried it out.
    let must_act =
        is_undisturbed && case.action == Action::Reboot && new.exit.is_success() && old.exit.is_success();
    let class = match (new_moves.is_empty(), old_moves.is_empty()) {
        _ if new_moves == old_moves => return None,
        (true, _) if must_act => BreachClass::Refusal,
        (_, true) if must_act => BreachClass::Improvement,
        _ => BreachClass::CheckOnHardware,
    };
    let [new_moves, old_moves] = [new_moves, old_moves]
        .map(|moves| if moves.is_empty() { "nothing".to_owned() } else { moves.join(", ") });
    Some((
        class,
        format!("the new version switched {new_moves}, and the earlier version switched {old_moves}"),
    ))
}

/// Compares the last message of a failure.
fn compare_messages(new: &AgentRun, old: &AgentRun) -> Option<RunDifference> {
    let [new_message, old_message] = [new, old].map(|run| match last_message(run) {
        Some(line) => without_numbers(&format!("\"{line}\"")),
        None => "nothing".to_owned(),
    });
    if new.exit.is_success() || new_message == old_message {
        return None;
    }
    Some((BreachClass::Change, format!("the last message changed from {old_message} to {new_message}")))
}
