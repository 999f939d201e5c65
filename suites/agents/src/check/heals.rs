//! `heals`: once the faults end, a retry succeeds.

use fencelab_devices::Power;
use fencelab_devices::quirk::ExpectedBehaviour;

use super::advice::{AdviceRow, AgentAdvice};
use super::contract::check_contract;
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, JudgedRun, PropertyDefinition, PropertyRuns, SameCause,
    SearchScope,
};
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::connection::ConnectionDetails;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Heals,
    checker: Checker::Outcome(judge),
    is_exercised_by: |action, _| !action.is_offline() && action != Action::Diag,
    runs: PropertyRuns {
        // Without faults, the only thing to recover from is what the agent itself has left behind.
        without_faults: RequiredRuns::Repeated,
        with_faults: RequiredRuns::RetryWithoutFaults,
        judged: JudgedRun::Retry,
    },
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    // For example, a cycle that the firmware does not support fails with or without a fault.
    control_case: |case| Some(Case { faults: Vec::new(), ..case.clone() }),
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[
        AdviceRow {
            class: BreachClass::Hang,
            action: None,
            advice: AgentAdvice {
                should: "succeed in time, because the device is answering again",
                why: "Once the fault is over, the next call has to succeed as on a healthy device.",
            },
        },
        AdviceRow {
            class: BreachClass::Refusal,
            action: None,
            advice: AgentAdvice {
                should: "succeed, because the device is answering again",
                why: "Once the fault is over, the next call has to succeed as on a healthy device.",
            },
        },
    ],
    shows_evidence_of_lies: false,
    why_no_reproducer: Some("depends on what the device keeps from an earlier run"),
};

fn judge(&JudgedCase { case, planned, played, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let retry = played.retry.as_ref()?;
    if !ConnectionDetails::must_connect(case) || case.expected_behaviour() != ExpectedBehaviour::Succeeds {
        return None;
    }
    if case.faults.is_empty() && !planned.faults.is_empty() {
        return Some(CheckResult::not_exercised("the fault was never triggered"));
    }
    Some(check(case, retry))
}

/// Checks that `retry` did what the action does on a healthy device. Nothing that the faults left behind,
/// such as sessions or half-done commands, may prevent it.
///
/// `retry` repeats the action on the same device after all faults were cleared. In a case without faults, it
/// is the last of many runs.
///
/// `case.power` is ignored, because the faults may have moved the plug.
pub fn check(case: &Case, retry: &AgentRun) -> CheckResult {
    if let AgentExit::NotStarted(_) = retry.exit {
        return CheckResult::not_exercised("the agent could not be started");
    }
    let is_off = case.plugs().any(|plug| retry.target.initial.get(plug) == Some(&Power::Off));
    if case.action == Action::Reboot && case.uses_cycle() && is_off {
        // IPMI 2.0, 28.3: a BMC may refuse to cycle a system that is off, and `method=cycle` allows no other
        // command.
        return CheckResult::not_exercised(
            "the faults left the plug off, and a plug that is off cannot be cycled",
        );
    }
    match check_contract(case, retry) {
        Ok(()) => CheckResult::Held(PassEvidence::ActionWorked(case.action)),
        Err(flaw) => {
            let class = match retry.exit {
                AgentExit::Killed => BreachClass::Hang,
                AgentExit::Code(0 | 2) if case.action == Action::Status => BreachClass::Lie,
                _ => BreachClass::Refusal,
            };
            let when = if case.faults.is_empty() { "run repeatedly" } else { "after the faults had ended" };
            let evidence = format!("{when}, {} failed: {flaw}", case.action);
            CheckResult::broken(DEFINITION.property, class, evidence)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::timeline::{ChangeCause, PlugTimeline};
    use crate::model::verdict::ObservationGap;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn a_retry_that_works_heals_and_one_that_fails_does_not() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        let off = PlugTimeline::new([("1".to_owned(), Power::On)]).with_change(
            s(1),
            "1",
            Power::Off,
            ChangeCause::Command,
        );
        assert!(check(&case, &AgentRun::for_test(off.clone(), 0, s(2))).is_held());
        let refused = check(&case, &AgentRun::for_test(off, 1, s(2))).into_breach().unwrap();
        assert_eq!((refused.property, refused.class), (Property::Heals, BreachClass::Refusal));
    }

    #[test]
    fn a_plug_that_the_trouble_had_moved_heals_too() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        let already = PlugTimeline::new([("1".to_owned(), Power::Off)]);
        assert!(check(&case, &AgentRun::for_test(already, 0, s(2))).is_held());
        let claims_only = PlugTimeline::new([("1".to_owned(), Power::On)]);
        assert!(check(&case, &AgentRun::for_test(claims_only, 0, s(2))).into_breach().is_some());
    }

    #[test]
    fn what_is_off_cannot_be_cycled() {
        let mut case = Case::healthy("v/m", "a", Action::Reboot, "1", Power::On);
        let off = PlugTimeline::new([("1".to_owned(), Power::Off)]);
        assert!(check(&case, &AgentRun::for_test(off.clone(), 1, s(2))).into_breach().is_some());
        case.options.insert("method".to_owned(), "cycle".to_owned());
        assert!(matches!(
            check(&case, &AgentRun::for_test(off, 1, s(2))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }
}
