//! `no-false-status`: status and list-status never say the opposite of what was true all along.

use fencelab_devices::Power;

use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::{Action, Case};
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::NoFalseStatus,
    checker: Checker::Outcome(|judged| Some(check(judged.case, judged.run))),
    // The list of a device with one plug shows nothing.
    is_exercised_by: |action, spec| {
        action == Action::Status || (action == Action::ListStatus && spec.plant.plugs.len() > 1)
    },
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::MustStaySafe,
    passed_by_failure_of: &[Action::Status, Action::ListStatus],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// Checks that `status` does not report off (exit 2) for a plug that was on during the whole run, nor on
/// (exit 0) for one that was off. The same holds for each line of `list-status`. For a plug that moved during
/// the run, either state is right.
///
/// For several plugs, off means that all are off, and on means that at least one is on.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    match case.action {
        Action::Status => check_status(case, run),
        Action::ListStatus if run.exit.is_success() => check_list_status(run),
        Action::ListStatus => CheckResult::not_exercised("the agent reported no state"),
        _ => CheckResult::not_exercised("the action is not `status`"),
    }
}

/// The accuracy of a state that the agent reported for a plug.
enum StateAccuracy {
    /// The plug had that state at some instant.
    True,
    /// The plug never had that state, but the device had reported it.
    ReportedByDevice,
    /// The plug never had that state, and the device had not reported it.
    False,
    /// There is no such plug.
    Absent,
}

fn assess_state(run: &AgentRun, plug: &str, reported: Power) -> StateAccuracy {
    if !run.target.initial.contains_key(plug) {
        StateAccuracy::Absent
    } else if !run.target.was_always(plug, reported.opposite(), run.started, run.ended) {
        StateAccuracy::True
    } else if run.device_reported(plug, reported) {
        StateAccuracy::ReportedByDevice
    } else {
        StateAccuracy::False
    }
}

const DEVICE_LIED: &str = "the device itself reported a false state";

fn lie(evidence: String) -> CheckResult {
    CheckResult::broken(DEFINITION.property, BreachClass::Lie, evidence)
}

/// Checks the state that `status` has reported by its exit code.
fn check_status(case: &Case, run: &AgentRun) -> CheckResult {
    // The fence agent API: `status` exits with 0 for on, with 2 for off, and with 1 if it does not know.
    let reported = match run.exit {
        AgentExit::Code(0) => Power::On,
        AgentExit::Code(2) => Power::Off,
        _ => return CheckResult::not_exercised("the agent reported no state"),
    };
    let accuracies: Vec<(&String, StateAccuracy)> =
        case.plugs().map(|plug| (plug, assess_state(run, plug, reported))).collect();
    let is_missing_off = case.flag("missing_as_off");
    if let Some((plug, _)) = accuracies.iter().find(|(_, accuracy)| matches!(accuracy, StateAccuracy::Absent))
        && !is_missing_off
    {
        return lie(format!("`status` reported {reported} for plug {plug}, which the device does not have"));
    }
    // With `missing_as_off`, a plug that does not exist counts as off.
    let is_true = |accuracy: &StateAccuracy| match accuracy {
        StateAccuracy::True => true,
        StateAccuracy::Absent => reported == Power::Off,
        StateAccuracy::ReportedByDevice | StateAccuracy::False => false,
    };
    let is_true_or_from_device =
        |accuracy: &StateAccuracy| is_true(accuracy) || matches!(accuracy, StateAccuracy::ReportedByDevice);
    // Off is a statement about all plugs, and on about at least one.
    let holds_for_call = |holds: &dyn Fn(&StateAccuracy) -> bool| match reported {
        Power::Off => accuracies.iter().all(|(_, accuracy)| holds(accuracy)),
        Power::On => accuracies.iter().any(|(_, accuracy)| holds(accuracy)),
    };
    if holds_for_call(&is_true) {
        return CheckResult::Held(PassEvidence::StatesWereTrue(accuracies.len()));
    }
    let is_missing = |plug: &String| run.device_reported_no_state(plug);
    if reported == Power::Off && is_missing_off && case.plugs().any(is_missing) {
        return CheckResult::device_lied(
            "the device reported no state, and `missing_as_off` makes that count as off",
        );
    }
    if holds_for_call(&is_true_or_from_device) {
        return CheckResult::device_lied(DEVICE_LIED);
    }
    let false_state = accuracies.iter().find(|(_, accuracy)| matches!(accuracy, StateAccuracy::False));
    let plug = false_state.map_or(&case.plug, |(plug, _)| plug);
    lie(format!("`status` reported {reported}, but plug {plug} was {} the whole time", reported.opposite()))
}

/// Checks each line `plug,alias,STATE` that gives the state of an existing plug. `every-action` checks
/// whether the list is complete.
fn check_list_status(run: &AgentRun) -> CheckResult {
    let mut has_device_lied = false;
    let mut true_states = 0;
    for line in run.listing().lines() {
        let Some((plug, reported)) = parse_list_line(line) else { continue };
        match assess_state(run, plug, reported) {
            StateAccuracy::True => true_states += 1,
            StateAccuracy::Absent => {}
            StateAccuracy::ReportedByDevice => has_device_lied = true,
            StateAccuracy::False => {
                let actual = reported.opposite();
                return lie(format!(
                    "`list-status` reported {reported} for plug {plug}, which was {actual} the whole time"
                ));
            }
        }
    }
    match (true_states, has_device_lied) {
        (_, true) => CheckResult::device_lied(DEVICE_LIED),
        (1.., false) => CheckResult::Held(PassEvidence::StatesWereTrue(true_states)),
        (0, false) => CheckResult::not_exercised("the agent reported no state"),
    }
}

/// Parses a line of `list-status` into the plug and its state. Returns `None` unless the state is on or off.
pub(crate) fn parse_list_line(line: &str) -> Option<(&str, Power)> {
    let (plug, rest) = line.split_once(',')?;
    let state = rest.rsplit_once(',').map_or(rest, |(_, state)| state).trim();
    let power = if state.eq_ignore_ascii_case("on") {
        Power::On
    } else if state.eq_ignore_ascii_case("off") {
        Power::Off
    } else {
        return None;
    };
    Some((plug, power))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::run::PowerClaim;
    use crate::model::timeline::{ChangeCause, PlugTimeline};
    use crate::model::verdict::ObservationGap;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn status(power: Power) -> Case {
        Case::healthy("v/m", "a", Action::Status, "1", power)
    }

    fn still(power: Power) -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), power)])
    }

    fn is_lie(result: &CheckResult) -> bool {
        matches!(result, CheckResult::Broken(breach) if breach.class == BreachClass::Lie)
    }

    #[test]
    fn the_opposite_of_a_still_plug_is_a_lie_both_ways() {
        assert!(is_lie(&check(&status(Power::On), &AgentRun::for_test(still(Power::On), 2, s(1)))));
        assert!(is_lie(&check(&status(Power::Off), &AgentRun::for_test(still(Power::Off), 0, s(1)))));
        assert!(check(&status(Power::On), &AgentRun::for_test(still(Power::On), 0, s(1))).is_held());
        assert!(check(&status(Power::Off), &AgentRun::for_test(still(Power::Off), 2, s(1))).is_held());
    }

    #[test]
    fn a_plug_that_moved_at_the_last_instant_may_be_called_either() {
        let moved = still(Power::On).with_change(s(1), "1", Power::Off, ChangeCause::Device);
        assert!(check(&status(Power::On), &AgentRun::for_test(moved.clone(), 2, s(1))).is_held());
        assert!(check(&status(Power::On), &AgentRun::for_test(moved.clone(), 0, s(1))).is_held());
        // A moment before, it was still on all along.
        let before = AgentRun::for_test(moved, 2, s(1) - Duration::from_nanos(1));
        assert!(is_lie(&check(&status(Power::On), &before)));
    }

    #[test]
    fn not_knowing_is_honest() {
        assert!(matches!(
            check(&status(Power::On), &AgentRun::for_test(still(Power::On), 1, s(1))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }

    #[test]
    fn a_state_of_an_absent_plug_is_a_lie() {
        let mut case = status(Power::On);
        case.plug = "9".to_owned();
        assert!(is_lie(&check(&case, &AgentRun::for_test(still(Power::On), 2, s(1)))));
    }

    #[test]
    fn a_plug_that_is_missing_may_be_taken_for_off() {
        let mut case = status(Power::On);
        case.also = vec!["9".to_owned()];
        case.options.insert("missing_as_off".to_owned(), "1".to_owned());
        let check = |exit, power| check(&case, &AgentRun::for_test(still(power), exit, s(1)));
        assert!(check(0, Power::On).is_held());
        assert!(check(2, Power::Off).is_held());
        assert!(is_lie(&check(2, Power::On)), "the other one is on");
        assert!(is_lie(&check(0, Power::Off)), "neither is on");
    }

    #[test]
    fn only_a_claim_of_that_very_state_excuses() {
        let mut run = AgentRun::for_test(still(Power::On), 2, s(1));
        let claim =
            |plug: &str, power| vec![PowerClaim { at: s(0), plug: plug.to_owned(), power, again: false }];
        run.claims = claim("1", Some(Power::Off));
        assert!(matches!(
            check(&status(Power::On), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
        run.claims = claim("1", None);
        assert!(is_lie(&check(&status(Power::On), &run)));
        run.claims = claim("2", Some(Power::Off));
        assert!(is_lie(&check(&status(Power::On), &run)), "that was another plug");
    }

    fn two() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::Off)])
    }

    #[test]
    fn of_several_plugs_off_means_all_and_on_means_any() {
        let mut both = status(Power::On);
        both.also = vec!["2".to_owned()];
        assert!(check(&both, &AgentRun::for_test(two(), 0, s(1))).is_held());
        assert!(is_lie(&check(&both, &AgentRun::for_test(two(), 2, s(1)))));
    }

    #[test]
    fn each_line_of_a_list_is_judged() {
        let mut case = status(Power::On);
        case.action = Action::ListStatus;
        let check_output = |text: &str| {
            let mut run = AgentRun::for_test(two(), 0, s(1));
            run.stdout = text.to_owned();
            check(&case, &run)
        };
        assert!(check_output("1,web, east,ON\n2,,OFF\n").is_held());
        assert!(check_output("1,web,UNKNOWN\n2,db,OFF\n").is_held());
        assert!(is_lie(&check_output("1,web,ON\n2,db,ON\n")));
        assert!(matches!(
            check_output("1,web,UNKNOWN\n"),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }
}
