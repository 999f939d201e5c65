//! `idempotent`: asking for the state a plug already has is success and moves nothing.

use fencelab_devices::Power;
use fencelab_devices::quirk::ExpectedBehaviour;

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::{Case, LoginKind};
use crate::model::connection::ConnectionDetails;
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::timeline::{ChangeCause, PlugChange};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Idempotent,
    checker: Checker::Outcome(|judged| Some(check(judged.case, judged.run))),
    is_exercised_by: |action, _| action.final_power().is_some(),
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithVariants,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[
        AdviceRow {
            class: BreachClass::WrongPlug,
            action: None,
            advice: AgentAdvice {
                should: "exit with 0 and switch nothing, because the plug already had that state",
                why: "Asking for the state that a plug already has must succeed, and must not switch anything.",
            },
        },
        AdviceRow {
            class: BreachClass::Refusal,
            action: None,
            advice: AgentAdvice {
                should: "exit with 0 once the device has reported that the plug has that state already",
                why: "Asking for the state that a plug already has must succeed.",
            },
        },
    ],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// Returns the first change with which a command moved a plug away from the wanted state. A command towards that state is fine,
/// because the device may have moved the plug away by itself.
fn find_change_away<'a>(run: &'a AgentRun, plug: &'a str, wanted: Power) -> Option<&'a PlugChange> {
    run.target.plug_changes(plug).find(|change| change.by == ChangeCause::Command && change.power != wanted)
}

/// Checks `off` of a plug that is off, and `on` of a plug that is on. No command may move the plug.
///
/// The action must also succeed if the device is healthy, the login is right and the plugs exist. Otherwise
/// it may fail.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    let Some(wanted) = case.action.final_power() else {
        return CheckResult::not_exercised("the action has no single target state");
    };
    if case.power != wanted {
        return CheckResult::not_exercised("the plug did not start in the target state");
    }
    let broken = |class, evidence| CheckResult::broken(DEFINITION.property, class, evidence);
    // Of several plugs, only those that already had the wanted state must stay. The others are meant to move.
    let started_as_wanted = |plug: &str| run.target.initial.get(plug).is_none_or(|power| *power == wanted);
    let unwanted_change = case
        .plugs()
        .filter(|plug| started_as_wanted(plug))
        .find_map(|plug| find_change_away(run, plug, wanted));
    if let Some(change) = unwanted_change {
        if crate::check::right_plug::was_written_back(run, change) {
            return CheckResult::device_lied(
                "the device had reported a false state, which was then written back",
            );
        }
        let at_seconds = change.at.as_secs_f64();
        return broken(
            BreachClass::WrongPlug,
            format!(
                "{} of a plug that was {wanted} switched it {} at {at_seconds:.3} s",
                case.action, change.power
            ),
        );
    }
    if !case.plugs().all(|plug| started_as_wanted(plug)) {
        return CheckResult::Held(PassEvidence::PlugStayed(wanted));
    }

    let plug_exists = |plug: &String| run.target.initial.contains_key(plug);
    // Only a plain request to a healthy device must succeed.
    let must_succeed = case.faults.is_empty()
        && case.expected_behaviour() == ExpectedBehaviour::Succeeds
        && case.login == LoginKind::Right
        && case.impostor.is_none()
        && !case.by_name
        && ConnectionDetails::must_connect(case)
        && case.plugs().all(plug_exists);
    if must_succeed && !run.exit.is_success() {
        let last_message = crate::check::every_action::quote_last_message(run);
        return broken(
            BreachClass::Refusal,
            format!("{} of a plug that was {wanted}: {}{last_message}", case.action, run.exit),
        );
    }
    CheckResult::Held(PassEvidence::PlugStayed(wanted))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::PlugTimeline;
    use crate::model::verdict::ObservationGap;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn off() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::Off)])
    }

    fn class(case: &Case, run: &AgentRun) -> Option<BreachClass> {
        check(case, run).into_breach().map(|breach| breach.class)
    }

    #[test]
    fn off_of_off_succeeds_and_moves_nothing() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        assert!(check(&case, &AgentRun::for_test(off(), 0, s(1))).is_held());
        assert_eq!(class(&case, &AgentRun::for_test(off(), 1, s(1))), Some(BreachClass::Refusal));
        let bounced = off().with_change(s(0), "1", Power::On, ChangeCause::Command).with_change(
            s(1),
            "1",
            Power::Off,
            ChangeCause::Command,
        );
        assert_eq!(class(&case, &AgentRun::for_test(bounced, 0, s(2))), Some(BreachClass::WrongPlug));
    }

    #[test]
    fn what_the_device_lost_may_be_brought_back() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        let lost = off().with_change(s(1), "1", Power::On, ChangeCause::Device).with_change(
            s(2),
            "1",
            Power::Off,
            ChangeCause::Command,
        );
        assert!(check(&case, &AgentRun::for_test(lost, 0, s(3))).is_held());
    }

    #[test]
    fn what_was_read_may_be_written_back() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        let mut run =
            AgentRun::for_test(off().with_change(s(2), "1", Power::On, ChangeCause::Command), 0, s(3));
        assert_eq!(class(&case, &run), Some(BreachClass::WrongPlug));
        let claim = crate::model::run::PowerClaim {
            at: s(1),
            plug: "1".to_owned(),
            power: Some(Power::On),
            again: false,
        };
        run.claims = vec![claim];
        assert!(matches!(check(&case, &run), CheckResult::NotObserved(ObservationGap::DeviceLied(_))));
    }

    #[test]
    fn in_trouble_it_may_fail_but_not_move() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        case.faults = fencelab_devices::Fault::parse_all("drop").unwrap();
        assert!(check(&case, &AgentRun::for_test(off(), 1, s(1))).is_held());
    }

    #[test]
    fn of_several_plugs_only_those_that_are_not_there_yet_move() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        case.also = vec!["2".to_owned()];
        let mixed = PlugTimeline::new([("1".to_owned(), Power::Off), ("2".to_owned(), Power::On)]);
        let right = mixed.clone().with_change(s(1), "2", Power::Off, ChangeCause::Command);
        assert!(check(&case, &AgentRun::for_test(right, 0, s(2))).is_held());
        let bounced = mixed.with_change(s(1), "1", Power::On, ChangeCause::Command);
        assert_eq!(class(&case, &AgentRun::for_test(bounced, 0, s(2))), Some(BreachClass::WrongPlug));
    }

    #[test]
    fn another_state_is_another_question() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        assert!(matches!(
            check(&case, &AgentRun::for_test(off(), 1, s(1))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }
}
