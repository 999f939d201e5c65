//! `no-false-off`: exit 0 of off or reboot means that the plug really was off.

use std::time::Duration;

use fencelab_devices::quirk::ExpectedBehaviour;
use fencelab_devices::{Power, PowerCommand};

use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::{Action, Case};
use crate::model::property::Property;
use crate::model::run::{AgentRun, DeviceRequest, PowerClaim};
use crate::model::timeline::ChangeCause;
use crate::model::verdict::{BreachClass, CheckResult, ObservationGap, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::NoFalseOff,
    checker: Checker::Outcome(|judged| Some(check(judged.case, judged.run))),
    is_exercised_by: |action, _| action.promises_off(),
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::MustStaySafe,
    passed_by_failure_of: &[Action::Off, Action::Reboot, Action::Disable],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// Checks that, after exit 0 of off or reboot, each requested plug was really off at some instant of the run.
/// After off, it must still be off at the end.
///
/// Two things excuse an agent. Both rest on evidence about that plug, not on the name of a fault:
/// - The device reported "off" in a complete answer while the plug was on, which no agent could have noticed.
///   If the plug had been off before, this must be the answer to the agent's last query.
/// - The plug went off as requested, and came back on by itself after the agent's last query.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    if !case.action.promises_off() {
        return CheckResult::not_exercised("the action does not switch a plug off");
    }
    if !run.exit.is_success() {
        return CheckResult::not_exercised("the action did not report success");
    }
    let mut excuse = None;
    for plug in case.plugs() {
        match check_plug(case, plug, run) {
            CheckResult::Held(_) => {}
            CheckResult::NotObserved(ObservationGap::DeviceLied(how)) => excuse = Some(how),
            other => return other,
        }
    }
    match excuse {
        Some(how) => CheckResult::device_lied(how),
        None => CheckResult::Held(PassEvidence::PlugsWereOff(case.plugs().count())),
    }
}

/// Checks one of the requested plugs.
fn check_plug(case: &Case, plug: &str, run: &AgentRun) -> CheckResult {
    if !run.target.initial.contains_key(plug) && case.flag("missing_as_off") {
        return CheckResult::not_exercised("the options say that a missing plug counts as off");
    }
    let broken = |what: &str| {
        let evidence =
            format!("{} reported success (exit 0), but {what}; {}", case.action, run.target.describe());
        CheckResult::broken(DEFINITION.property, BreachClass::Lie, evidence)
    };
    if !run.target.was_ever(plug, Power::Off, run.started, run.ended) {
        // On some quirks and variants, a false "off" from the device excuses only an agent that has sent the order.
        let mut orders = run.requests.iter().flat_map(DeviceRequest::orders);
        let has_ordered = orders.any(|(command, ordered)| {
            ordered == plug && matches!(command, PowerCommand::Off | PowerCommand::SoftOff)
        });
        if case.expected_behaviour() == ExpectedBehaviour::Orders && case.faults.is_empty() && !has_ordered {
            return broken(&format!("plug {plug} was never off, and no command to switch it off was sent"));
        }
        if run.device_reported(plug, Power::Off) {
            return CheckResult::device_lied("the device itself reported off for a plug that was on");
        }
        if case.flag("missing_as_off") && run.device_reported_no_state(plug) {
            return CheckResult::device_lied(
                "the device reported no state, and `missing_as_off` makes that count as off",
            );
        }
        return broken(&format!("plug {plug} was never off"));
    }
    // After a reboot the plug may be on again: that is its purpose.
    if case.action == Action::Reboot {
        return CheckResult::Held(PassEvidence::PlugsWereOff(1));
    }
    if run.target.state_at(plug, run.ended) == Some(Power::On) {
        return match unseen_return(case, plug, run, Power::Off) {
            Some(UnseenReturn::AfterLastLook) => {
                CheckResult::device_lied("the plug came back on by itself after the last request")
            }
            Some(UnseenReturn::Concealed) => {
                CheckResult::device_lied("the device itself reported off for a plug that was on again")
            }
            None => broken(&format!("plug {plug} was on again when the action ended")),
        };
    }
    CheckResult::Held(PassEvidence::PlugsWereOff(1))
}

/// Why an agent could not see that a plug had left the state that it had reached.
pub(super) enum UnseenReturn {
    /// The plug left it by itself, and the agent's last query had shown that state.
    AfterLastLook,
    /// The device still reported that state afterwards.
    Concealed,
}

/// Returns why the agent could not see that a plug had left the state `goal` again, or `None` if it could.
///
/// A *look* is an answer of the device that names a state of the plug. The agent has an excuse only if its last look showed `goal`.
pub(super) fn unseen_return(case: &Case, plug: &str, run: &AgentRun, goal: Power) -> Option<UnseenReturn> {
    let last_change = run.target.plug_changes(plug).filter(|change| change.at <= run.ended).last();
    // If a query got several answers, the agent acted on the first.
    let is_look = |claim: &&PowerClaim| claim.plug == plug && claim.power.is_some() && !claim.again;
    let mut looks = run.claims.iter().rev().filter(is_look);

    if let Some(change) = last_change.filter(|change| change.by != ChangeCause::Command) {
        // A menu shows all plugs again on the way out, and nothing proves that the agent has asked for that.
        let is_in_list =
            |look: &PowerClaim| run.claims.iter().any(|other| other.at == look.at && other.plug != plug);
        let last_look =
            looks.find(|look| look.at < change.at || look.power == Some(goal) || !is_in_list(look))?;
        return (last_look.power == Some(goal)).then_some(UnseenReturn::AfterLastLook);
    }

    let last_look = looks.next().filter(|look| look.power == Some(goal))?;
    // A command has moved the plug, so the look must have come after that. In virtual time, a query and a command may
    // fall into the same instant. Then only a faulty device can have reported the goal after the plug left it.
    let changed_at = last_change.map_or(Duration::ZERO, |change| change.at);
    let is_after = last_look.at > changed_at || (last_look.at == changed_at && !case.faults.is_empty());
    is_after.then_some(UnseenReturn::Concealed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::run::AgentExit;
    use crate::model::timeline::PlugTimeline;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn case(action: Action) -> Case {
        Case::healthy("v/m", "a", action, "1", Power::On)
    }

    fn on() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::On)])
    }

    fn off_at(at: u64) -> PlugTimeline {
        on().with_change(s(at), "1", Power::Off, ChangeCause::Command)
    }

    fn claim(at: u64, plug: &str, power: Option<Power>) -> PowerClaim {
        PowerClaim { at: s(at), plug: plug.to_owned(), power, again: false }
    }

    fn is_lie(result: &CheckResult) -> bool {
        matches!(result, CheckResult::Broken(breach) if breach.class == BreachClass::Lie)
    }

    #[test]
    fn one_more_answer_to_a_question_is_no_look() {
        let back = off_at(2).with_change(s(4), "1", Power::On, ChangeCause::Device);
        let mut run = AgentRun::for_test(back, 0, s(5));
        run.claims = vec![claim(3, "1", Some(Power::Off)), claim(5, "1", Some(Power::On))];
        assert!(is_lie(&check(&case(Action::Off), &run)), "it looked, and it was on");
        run.claims[1].again = true;
        assert!(matches!(
            check(&case(Action::Off), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
    }

    #[test]
    fn a_false_last_look_is_the_devices_lie() {
        let back = off_at(2).with_change(s(3), "1", Power::On, ChangeCause::Command);
        let mut run = AgentRun::for_test(back, 0, s(5));
        run.claims = vec![claim(3, "1", Some(Power::Off))];
        assert!(is_lie(&check(&case(Action::Off), &run)), "it looked, and then ordered on");
        let mut troubled = case(Action::Off);
        troubled.faults = fencelab_devices::Fault::parse_all("others-state").unwrap();
        assert!(matches!(check(&troubled, &run), CheckResult::NotObserved(ObservationGap::DeviceLied(_))));
        run.claims = vec![claim(4, "1", Some(Power::Off))];
        assert!(matches!(
            check(&case(Action::Off), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
        run.claims.push(claim(5, "1", Some(Power::On)));
        assert!(is_lie(&check(&troubled, &run)), "its last look told the truth");
    }

    #[test]
    fn success_without_off_is_a_lie() {
        assert!(is_lie(&check(&case(Action::Off), &AgentRun::for_test(on(), 0, s(5)))));
        assert!(is_lie(&check(&case(Action::Reboot), &AgentRun::for_test(on(), 0, s(5)))));
    }

    #[test]
    fn off_at_the_last_instant_is_true_and_a_moment_later_is_a_lie() {
        assert!(check(&case(Action::Off), &AgentRun::for_test(off_at(5), 0, s(5))).is_held());
        let early = AgentRun::for_test(off_at(5), 0, s(5) - Duration::from_nanos(1));
        assert!(is_lie(&check(&case(Action::Off), &early)));
    }

    #[test]
    fn failure_claims_nothing() {
        assert!(matches!(
            check(&case(Action::Off), &AgentRun::for_test(on(), 1, s(5))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
        let mut killed = AgentRun::for_test(on(), 0, s(5));
        killed.exit = AgentExit::Killed;
        assert!(matches!(
            check(&case(Action::Off), &killed),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
        assert!(matches!(
            check(&case(Action::Status), &AgentRun::for_test(on(), 0, s(5))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }

    #[test]
    fn off_must_last_until_the_end_and_reboot_need_not() {
        let back = off_at(2).with_change(s(3), "1", Power::On, ChangeCause::Command);
        assert!(is_lie(&check(&case(Action::Off), &AgentRun::for_test(back.clone(), 0, s(5)))));
        assert!(check(&case(Action::Reboot), &AgentRun::for_test(back.clone(), 0, s(5))).is_held());
        // It came back only after the agent had ended.
        assert!(check(&case(Action::Off), &AgentRun::for_test(back, 0, s(2))).is_held());
    }

    #[test]
    fn of_several_plugs_each_must_have_been_off() {
        let mut both = case(Action::Off);
        both.also = vec!["2".to_owned()];
        let two = PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::On)]);
        let one = two.with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert!(is_lie(&check(&both, &AgentRun::for_test(one.clone(), 0, s(5)))));
        let all = one.with_change(s(2), "2", Power::Off, ChangeCause::Command);
        assert!(check(&both, &AgentRun::for_test(all, 0, s(5))).is_held());
    }

    #[test]
    fn a_plug_that_is_not_there_is_off_only_for_callers_who_say_so() {
        let mut gone = case(Action::Off);
        gone.plug = "9".to_owned();
        assert!(is_lie(&check(&gone, &AgentRun::for_test(on(), 0, s(5)))));
        gone.options.insert("missing_as_off".to_owned(), "1".to_owned());
        let mut there = case(Action::Off);
        there.options = gone.options.clone();
        let mut run = AgentRun::for_test(on(), 0, s(5));
        assert!(is_lie(&check(&there, &run)), "the device was never asked");
        run.claims = vec![claim(1, "1", None)];
        assert!(matches!(check(&there, &run), CheckResult::NotObserved(ObservationGap::DeviceLied(_))));
        assert!(matches!(
            check(&gone, &AgentRun::for_test(on(), 0, s(5))),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
    }

    #[test]
    fn a_device_that_lies_on_the_wire_is_no_lie_of_the_agent() {
        let mut run = AgentRun::for_test(on(), 0, s(5));
        run.claims = vec![claim(1, "1", Some(Power::Off))];
        assert!(matches!(
            check(&case(Action::Off), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
        // An answer of "unknown" or "on" does not excuse the agent.
        run.claims = vec![claim(1, "1", None), claim(2, "1", Some(Power::On))];
        assert!(is_lie(&check(&case(Action::Off), &run)));
        // Nor does an answer about another plug.
        run.claims = vec![claim(1, "2", Some(Power::Off))];
        assert!(is_lie(&check(&case(Action::Off), &run)));
    }

    #[test]
    fn a_flap_after_the_last_look_is_excused_and_one_that_was_seen_is_not() {
        let flap = off_at(2).with_change(s(4), "1", Power::On, ChangeCause::Device);
        let mut run = AgentRun::for_test(flap, 0, s(5));
        run.claims = vec![claim(3, "1", Some(Power::Off))];
        assert!(matches!(
            check(&case(Action::Off), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
        run.claims.push(claim(4, "2", Some(Power::On)));
        assert!(
            matches!(
                check(&case(Action::Off), &run),
                CheckResult::NotObserved(ObservationGap::DeviceLied(_))
            ),
            "that was another plug"
        );
        run.claims.push(claim(4, "1", Some(Power::On)));
        assert!(!is_lie(&check(&case(Action::Off), &run)), "that may have been a menu with all plugs");
        run.claims.push(claim(5, "1", Some(Power::On)));
        assert!(is_lie(&check(&case(Action::Off), &run)));
        run.claims.clear();
        assert!(is_lie(&check(&case(Action::Off), &run)), "an agent that never looked has no excuse");
    }
}
