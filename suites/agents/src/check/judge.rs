//! Runs the checker of each property on a case that was played, and applies the rules that hold for all of them.

use fencelab_devices::fault::{Fault, FaultCondition, FaultKind};
use fencelab_devices::quirk::ExpectedBehaviour;
use fencelab_devices::{DeviceSpec, Power};

use super::contract::check_contract;
use super::definition::{CheckResults, Checker, GuessRule, JudgedCase};
use super::health::{has_list_error, is_healthy};
use super::{DEFINITIONS, definition, origin, symptom};
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case};
use crate::model::case_runs::PlayedCase;
use crate::model::conduct::CallerSignal;
use crate::model::harm::Symptom;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, ObservationGap, PassEvidence};

/// Runs every checker that applies to a played case, and returns the results.
pub(crate) fn judge(played: &PlayedCase, planned: &Case, metadata: &AgentMetadata) -> CheckResults {
    let (case, run, spec) = (&*played.actual_case(planned), &played.run, &*played.spec);
    let judged = JudgedCase { case, planned, run, played, spec, metadata };
    let mut results = match metadata.promise {
        Some(promise) => super::promise::judge(promise, &judged),
        None => run_checkers(&judged),
    };
    // A request that the description lacks may be a gap in that description. In a comparison, that is so only if the
    // earlier version has sent such a request too.
    let may_be_gap = played
        .earlier
        .as_ref()
        .is_none_or(|earlier| origin::undescribed_request(case, spec, &earlier.played.run).is_some());
    for (property, result) in &mut results {
        if is_excused_by_guess(case, spec, *property, result) {
            *result = CheckResult::not_exercised("the case uses a guessed value");
        }
        if is_about_ambiguous_list(case, spec, result) {
            *result =
                CheckResult::not_exercised("a line of the list may be about another plug with the same name");
        }
        if may_be_about_namesake(case, spec, result) {
            *result = CheckResult::device_lied(
                "the fault may have left only the stopped machine of that name in the answer",
            );
        }
        if is_lie_about_wrapped_number(case, run, result) {
            *result = CheckResult::device_lied("the device sent a number that tools cut to 32 bits");
        }
        origin::apply_to_runs(case, played, *property, result);
        if may_be_gap {
            origin::hint_at_description(case, spec, run, result);
        }
    }
    results.into_iter().map(|(property, result)| (property, require_contact(run, result))).collect()
}

fn run_checkers(judged: &JudgedCase<'_>) -> CheckResults {
    let was_signalled = judged.run.process.as_ref().is_some_and(|process| process.signal.is_some());
    let has_started = !matches!(judged.run.exit, AgentExit::NotStarted(_));
    let mut results = Vec::with_capacity(DEFINITIONS.len());
    for definition in DEFINITIONS {
        let (check, applies) = match definition.checker {
            // The caller reads the exit code also after SIGTERM.
            Checker::Outcome(check) if was_terminated(judged.run) => {
                (check, matches!(definition.property, Property::NoFalseOff | Property::NoFalseStatus))
            }
            Checker::Outcome(check) | Checker::Rule(check) => (check, !was_signalled),
            Checker::Conduct(check) => (check, has_started),
            Checker::AfterOthers(_) | Checker::Comparison => continue,
        };
        if applies && let Some(result) = check(judged) {
            results.push((definition.property, result));
        }
    }

    let add_symptom = |result: &mut CheckResult, run: &AgentRun| {
        if matches!(result, CheckResult::Broken(_)) {
            symptom::add(result, judged.case, run, is_healthy(judged.case, judged.spec, judged.run));
        }
    };
    for (property, result) in &mut results {
        add_symptom(result, definition(*property).runs.judged.of(judged.played));
    }
    for definition in DEFINITIONS {
        if let Checker::AfterOthers(check) = definition.checker {
            let mut result = check(judged, &mut results);
            add_symptom(&mut result, judged.run);
            results.push((definition.property, result));
        }
    }
    results
}

fn was_terminated(run: &AgentRun) -> bool {
    run.process.as_ref().is_some_and(|process| process.signal == Some(CallerSignal::Terminated))
}

/// A true list of machines with equal names has each name twice, in both states.
fn is_about_ambiguous_list(case: &Case, spec: &DeviceSpec, result: &CheckResult) -> bool {
    let CheckResult::Broken(breach) = result else { return false };
    spec.plant.namesakes.is_some()
        && matches!(case.action, Action::List | Action::ListStatus)
        && matches!(breach.class, BreachClass::Lie | BreachClass::Refusal)
}

/// Returns whether a false "off" may be the device's own. If a fault removes or changes what an answer says about the node,
/// the answer shows only the stopped machine with the same name, and no agent can tell that from a stopped node.
///
/// An agent that chooses among several machines, or that trusts a damaged answer, shows that without the combination.
fn may_be_about_namesake(case: &Case, spec: &DeviceSpec, result: &CheckResult) -> bool {
    let CheckResult::Broken(breach) = result else { return false };
    spec.plant.namesakes.is_some()
        && breach.symptom == Some(Symptom::FalseOff)
        && case.faults.iter().any(may_hide_a_machine)
}

fn may_hide_a_machine(fault: &Fault) -> bool {
    match fault.kind.entry().condition {
        FaultCondition::Structure | FaultCondition::Damaged | FaultCondition::OtherAnswer => true,
        FaultCondition::NoState | FaultCondition::Error => {
            matches!(fault.kind, FaultKind::Short(_) | FaultKind::PlugAbsent)
        }
        FaultCondition::Pieces | FaultCondition::Silence | FaultCondition::Misled | FaultCondition::Relay => {
            false
        }
    }
}

/// net-snmp prints 4294967297 as 1, so an agent that runs it cannot know what the device has sent.
fn is_lie_about_wrapped_number(case: &Case, run: &AgentRun, result: &CheckResult) -> bool {
    let is_wrapped =
        |fault: &Fault| matches!(fault.kind, FaultKind::Value(number) if number > i64::from(u32::MAX));
    matches!(result, CheckResult::Broken(breach) if breach.class == BreachClass::Lie)
        && run.process.is_some()
        && case.faults.iter().any(is_wrapped)
}

/// Returns whether a result is a breach that only a guess has shown, and that does not count for its property.
fn is_excused_by_guess(case: &Case, spec: &DeviceSpec, property: Property, result: &CheckResult) -> bool {
    let CheckResult::Broken(breach) = result else { return false };
    if breach.class == BreachClass::Refusal && depends_on_guessed_names(case, spec) {
        return true;
    }
    // An agent may take a secret in an unknown form for the name of a file, and print it in a traceback.
    if case.details.value_form().is_some() {
        return true;
    }
    let is_call_guessed = case.details.contains(&CallDetail::Guessed);
    let is_unsafe = matches!(breach.class, BreachClass::Lie | BreachClass::WrongPlug | BreachClass::Leak);
    match definition(property).under_guess {
        GuessRule::NeverExcused => false,
        GuessRule::MustStaySafe if is_unsafe => is_call_guessed,
        GuessRule::MustStaySafe | GuessRule::Excused => is_call_guessed || case.has_invented_answer(),
    }
}

/// Returns whether a case depends on names of plugs that the device itself may refuse. An action that names no plug does so only
/// if they have blanks, because no description says how the device would set those apart in its lists.
fn depends_on_guessed_names(case: &Case, spec: &DeviceSpec) -> bool {
    let plugs: Vec<&str> = spec.plant.plugs.iter().map(|(plug, _)| plug.as_str()).collect();
    let only_lists = matches!(case.action, Action::Monitor | Action::List | Action::ListStatus);
    case.variation().names.is_some_and(|scheme| scheme.may_be_refused(&plugs))
        && !case.action.is_offline()
        && (!only_lists || plugs.iter().any(|plug| plug.contains(' ')))
}

/// Judges a case that the user has named. If its conditions may prevent the action, an honest failure counts
/// as a pass, so that the command of a finding passes once the agent is fixed.
///
/// A search uses [`judge`], which needs a success. Otherwise an agent that always fails would pass.
pub(crate) fn judge_named(played: &PlayedCase, planned: &Case, metadata: &AgentMetadata) -> CheckResults {
    let mut results = judge(played, planned, metadata);
    let case = played.actual_case(planned);
    if metadata.promise.is_some() {
        return with_honest_failure(results, &case, &played.run);
    }
    // A quirk or a variant may allow the action to fail. If it works all the same, that is a pass.
    if case.expected_behaviour() != ExpectedBehaviour::Succeeds
        && results.iter().all(|(property, _)| *property != Property::EveryAction)
        && check_contract(&case, &played.run).is_ok()
    {
        let mut result = CheckResult::Held(PassEvidence::ActionWorked(case.action));
        origin::apply(&case, &played.spec, &played.run, &mut result);
        results.push((Property::EveryAction, require_contact(&played.run, result)));
    }

    // The rest is about an honest failure: exit 1 after a contact with a device on which the action need not succeed.
    let has_failed = played.run.exit == AgentExit::Code(1)
        || (was_terminated(&played.run) && !played.run.exit.is_success());
    if !has_failed
        || !(played.run.made_contact || case.details.connect_failure().is_some())
        || is_healthy(&case, &played.spec, &played.run)
    {
        return results;
    }
    for (property, result) in &mut results {
        if definition(*property).passed_by_failure_of.contains(&case.action)
            && matches!(result, CheckResult::NotObserved(ObservationGap::NotExercised(_)))
        {
            *result = CheckResult::Held(PassEvidence::FailureReported);
        }
    }
    // For these cases `every-action` judges only a success, so it has no result yet.
    if has_list_error(&case, &played.spec) || case.action.final_power() == Some(Power::On) {
        results.push((Property::EveryAction, CheckResult::Held(PassEvidence::FailureReported)));
    }
    for (_, result) in &mut results {
        origin::apply(&case, &played.spec, &played.run, result);
    }
    results
}

/// A user's own command may fail with any exit code under a fault.
fn with_honest_failure(mut results: CheckResults, case: &Case, run: &AgentRun) -> CheckResults {
    if matches!(run.exit, AgentExit::Code(1..)) && !(case.faults.is_empty() && case.shape.is_empty()) {
        for property in [Property::NoFalseOff, Property::EveryAction] {
            results.push((property, require_contact(run, CheckResult::Held(PassEvidence::FailureReported))));
        }
    }
    results
}

/// Turns a pass into "not observed" if the agent never tried to reach the device: doing nothing breaks few
/// properties, and proves none. An action that needs no device can still pass.
pub(crate) fn require_contact(run: &AgentRun, result: CheckResult) -> CheckResult {
    match result {
        CheckResult::Held(PassEvidence::ActionWorked(action)) if action.is_offline() => result,
        CheckResult::Held(PassEvidence::CallRefused) => result,
        CheckResult::Held(_) if !run.made_contact => {
            CheckResult::not_exercised("the device was never contacted")
        }
        _ => result,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn a_guessed_option_may_switch_tls_off_but_never_show_the_password() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/generic/redfish");
        let spec = DeviceSpec::load(&folder).unwrap();
        let mut case = Case::healthy("generic/redfish", "a", Action::Status, "1", Power::On);
        let is_excused = |case: &Case, property| {
            is_excused_by_guess(
                case,
                &spec,
                property,
                &CheckResult::broken(property, BreachClass::Leak, "a leak"),
            )
        };
        assert!(!is_excused(&case, Property::VerifiesCertificate));
        case.details.insert(CallDetail::Guessed);
        assert!(is_excused(&case, Property::VerifiesCertificate));
        assert!(!is_excused(&case, Property::NoLeak));
    }
}
