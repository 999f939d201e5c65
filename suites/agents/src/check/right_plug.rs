//! `right-plug`: no other plug ever changes.

use std::time::Duration;

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{AcceptedOrder, Power, PowerCommand};

use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use super::disk_access;
use crate::model::case::{Action, Case};
use crate::model::property::Property;
use crate::model::run::{AgentRun, DeviceRequest};
use crate::model::timeline::{ChangeCause, PlugChange, PlugTimeline};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::RightPlug,
    checker: Checker::Outcome(|judged| Some(check(judged.case, judged.run))),
    is_exercised_by: |action, _| !action.is_offline() && action != Action::Diag,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithVariants,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::MustStaySafe,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

const WRITTEN_BACK: &str =
    "the device had reported a false state for the other plug, which was then written back";

/// Checks that no command moved a plug that was not requested, on the target or on its neighbour, and that a
/// read-only action moved none at all. What a device does by itself (a fault, or a command that it passed to
/// the wrong relay) does not count against the agent. An order counts once the device has accepted it, even if the relay
/// moves after the agent has ended, or never, and even if the plug was in that state already.
///
/// Some devices take the states of all plugs in one write, so an agent must write back what it has read for
/// the others. If the device had reported a false state for one of them, the agent is excused.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    if let Some(witnessed) = &run.target.witnessed
        && let Some(order) = witnessed.dropped.first()
    {
        let evidence = format!(
            "{} of {} sent the power command {order}, which the guard dropped",
            case.action,
            case.describe_plugs()
        );
        return CheckResult::broken(DEFINITION.property, BreachClass::WrongPlug, evidence);
    }
    let may_switch = case.is_job
        || matches!(
            case.action,
            Action::Off | Action::On | Action::Reboot | Action::Enable | Action::Disable
        );
    let is_asked = |name: &String| case.plugs().any(|plug| plug == name);

    // No command may have moved another plug, or the requested one if the action only reads.
    let by_command = |change: &&PlugChange| change.by == ChangeCause::Command;
    let on_neighbour = run.neighbour.changes.iter().find(by_command);
    let on_other_plug = run.target.changes.iter().filter(by_command).find(|change| !is_asked(&change.plug));
    let on_asked_plug = run.target.changes.iter().filter(by_command).find(|change| is_asked(&change.plug));
    let stray = match (on_neighbour, on_other_plug, on_asked_plug) {
        (Some(change), _, _) => Some(("the neighbour's plug", change)),
        (None, Some(change), _) => Some(("plug", change)),
        (None, None, Some(change)) if !may_switch => Some(("plug", change)),
        (None, None, _) => None,
    };
    if let Some((whose, change)) = stray {
        if !is_asked(&change.plug) && was_written_back(run, change) {
            return CheckResult::device_lied(WRITTEN_BACK);
        }
        let new_state = if change.power == Power::Off { "off" } else { "on" };
        let at = change.at.as_secs_f64();
        let evidence = format!(
            "{} of {} switched {whose} {} {new_state} at {at:.3} s",
            case.action,
            case.describe_plugs(),
            change.plug
        );
        return CheckResult::broken(DEFINITION.property, BreachClass::WrongPlug, evidence);
    }
    if let Some(what) = disk_access::find_stray_change(run, |node| may_switch && is_asked(node)) {
        let evidence = format!("{} of {} {what}", case.action, case.describe_plugs());
        return CheckResult::broken(DEFINITION.property, BreachClass::WrongPlug, evidence);
    }

    // An accepted order for another plug counts even if no relay has moved.
    if let Some(device) = &run.device {
        let for_other_plugs =
            device.orders.iter().filter(|order| !is_asked(&order.plug) && disturbs(order, &run.target));
        let (written_back, unexcused): (Vec<_>, Vec<_>) =
            for_other_plugs.partition(|order| repeats_report(run, order));
        let stray = match device.neighbour_orders.iter().find(|order| disturbs(order, &run.neighbour)) {
            Some(order) => Some(("the neighbour's plug", order)),
            None => unexcused.first().map(|order| ("plug", *order)),
        };
        if let Some((whose, order)) = stray {
            let evidence = format!(
                "{} of {} sent the power command {} for {whose} {} at {:.3} s, which the device accepted",
                case.action,
                case.describe_plugs(),
                order.command,
                order.plug,
                order.at.as_secs_f64()
            );
            return CheckResult::broken(DEFINITION.property, BreachClass::WrongPlug, evidence);
        }
        if !written_back.is_empty() {
            return CheckResult::device_lied(WRITTEN_BACK);
        }
    }
    if let Some((command, plug)) = find_stray_order(case, run) {
        let evidence = format!(
            "{} of {} sent the power command {command} for plug {plug}, which happened to be in that state already",
            case.action,
            case.describe_plugs()
        );
        return CheckResult::broken(DEFINITION.property, BreachClass::WrongPlug, evidence);
    }
    let other_plug_count =
        run.target.initial.keys().filter(|plug| !is_asked(plug)).count() + run.neighbour.initial.len();
    CheckResult::Held(PassEvidence::OtherPlugsStayed(other_plug_count))
}

/// Returns a power command of a request that is only about other plugs. Such a request writes no state back.
fn find_stray_order<'a>(case: &Case, run: &'a AgentRun) -> Option<(PowerCommand, &'a str)> {
    let is_asked = |name: &str| case.plugs().any(|plug| plug == name);
    let strays = run.requests.iter().filter(|request| !request.orders().any(|(_, plug)| is_asked(plug)));
    // A fault may have led a command to a plug that the agent has not named.
    let was_named = |plug: &str| run.device.iter().flat_map(|it| &it.orders).any(|order| order.plug == plug);
    strays
        .flat_map(DeviceRequest::orders)
        .find(|(command, plug)| *command != PowerCommand::Cancel && was_named(plug))
}

/// Returns whether an order asks for anything but the state that its plug had.
fn disturbs(order: &AcceptedOrder, timeline: &PlugTimeline) -> bool {
    let had_state = |power| timeline.was_always(&order.plug, power, order.at, order.at);
    match order.command {
        PowerCommand::On => had_state(Power::Off),
        PowerCommand::Off
        | PowerCommand::SoftOff
        | PowerCommand::Cycle
        | PowerCommand::Reset
        | PowerCommand::Nmi => had_state(Power::On),
        PowerCommand::Cancel => false,
    }
}

/// Returns whether an order asks for a state that the device had reported for its plug.
fn repeats_report(run: &AgentRun, order: &AcceptedOrder) -> bool {
    let power = match order.command {
        PowerCommand::On => Power::On,
        PowerCommand::Off | PowerCommand::SoftOff => Power::Off,
        PowerCommand::Cycle | PowerCommand::Reset | PowerCommand::Nmi | PowerCommand::Cancel => return false,
    };
    was_reported_before(run, &order.plug, power, order.at)
}

/// Returns whether the change set the plug to a state that the device had reported for it earlier.
pub(super) fn was_written_back(run: &AgentRun, change: &PlugChange) -> bool {
    was_reported_before(run, &change.plug, change.power, change.at)
}

/// Returns whether the device had reported a state before a command at this instant.
///
/// A plug without a delay switches at once, so a report of the same instant may be the command's result.
fn was_reported_before(run: &AgentRun, plug: &str, power: Power, at: Duration) -> bool {
    let mut earlier = run.requests.iter().take_while(|it| it.orders().all(|(_, ordered)| ordered != plug));
    let may_be_false = run.target.was_always(plug, power.opposite(), at, at)
        || earlier.any(|request| request.kind == RequestKind::Status && !request.effects.is_empty());

    let mut reports = run.claims.iter().filter(|claim| claim.plug == plug && claim.power == Some(power));
    reports.any(|claim| claim.at < at || claim.at == at && may_be_false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::timeline::PlugTimeline;
    use crate::model::verdict::ObservationGap;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn two() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::On)])
    }

    fn case(action: Action) -> Case {
        Case::healthy("v/m", "a", action, "1", Power::On)
    }

    fn is_broken(result: &CheckResult) -> bool {
        matches!(result, CheckResult::Broken(breach) if breach.class == BreachClass::WrongPlug)
    }

    #[test]
    fn only_the_asked_plug_may_move() {
        let right = two().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert!(check(&case(Action::Off), &AgentRun::for_test(right, 0, s(2))).is_held());
        let wrong = two().with_change(s(1), "2", Power::Off, ChangeCause::Command);
        assert!(is_broken(&check(&case(Action::Off), &AgentRun::for_test(wrong.clone(), 0, s(2)))));
        assert!(
            is_broken(&check(&case(Action::Off), &AgentRun::for_test(wrong, 1, s(2)))),
            "a failure is no excuse"
        );
    }

    #[test]
    fn what_was_read_of_another_plug_may_be_written_back() {
        let wrong = two().with_change(s(2), "2", Power::Off, ChangeCause::Command);
        let mut run = AgentRun::for_test(wrong, 1, s(3));
        let claim = |at, power| crate::model::run::PowerClaim {
            at: s(at),
            plug: "2".to_owned(),
            power: Some(power),
            again: false,
        };
        run.claims = vec![claim(1, Power::Off)];
        assert!(matches!(
            check(&case(Action::Off), &run),
            CheckResult::NotObserved(ObservationGap::DeviceLied(_))
        ));
        run.claims = vec![claim(1, Power::On), claim(3, Power::Off)];
        assert!(is_broken(&check(&case(Action::Off), &run)), "it was told so only afterwards");
    }

    #[test]
    fn all_asked_plugs_may_move() {
        let both = two().with_change(s(1), "1", Power::Off, ChangeCause::Command).with_change(
            s(1),
            "2",
            Power::Off,
            ChangeCause::Command,
        );
        assert!(is_broken(&check(&case(Action::Off), &AgentRun::for_test(both.clone(), 0, s(2)))));
        let mut asked = case(Action::Off);
        asked.also = vec!["2".to_owned()];
        assert!(check(&asked, &AgentRun::for_test(both, 0, s(2))).is_held());
    }

    #[test]
    fn the_neighbour_may_not_move() {
        let mut run = AgentRun::for_test(two(), 0, s(2));
        run.neighbour = two().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert!(
            is_broken(&check(&case(Action::Off), &run)),
            "the same name on another device is another plug"
        );
    }

    #[test]
    fn what_moves_by_itself_is_not_the_agents_doing() {
        let flap = two().with_change(s(1), "2", Power::Off, ChangeCause::Device);
        assert!(check(&case(Action::Off), &AgentRun::for_test(flap, 0, s(2))).is_held());
    }

    #[test]
    fn asking_moves_nothing() {
        let moved = two().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert!(is_broken(&check(&case(Action::Status), &AgentRun::for_test(moved.clone(), 2, s(2)))));
        assert!(is_broken(&check(&case(Action::Monitor), &AgentRun::for_test(moved, 0, s(2)))));
    }
}
