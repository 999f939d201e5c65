//! `no-extra-order`: no order comes after the goal is reached, and none moves a plug away from the goal.

use fencelab_devices::fault::{Fault, FaultDirection, FaultTrait};
use fencelab_devices::{AcceptedOrder, Power, PowerCommand};

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::{Action, Case};
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::timeline::ChangeCause;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::NoExtraOrder,
    checker: Checker::Conduct(|judged| {
        if judged.case.action.final_power().is_some()
            && judged.spec.faces.iter().all(|face| face.can_only_restart())
        {
            // Such a provider stops a node by a restart into a rescue system, which the plugs cannot show.
            return Some(CheckResult::not_exercised("a restart is the device's only power command"));
        }
        Some(check(judged.case, judged.run, &judged.run.device.as_ref()?.orders))
    }),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    // search/directed/conduct.rs lists the cases of this property, among the other ways to fail.
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithVariants,
    control_case: |_| None,
    same_cause: SameCause::As(&[
        (Property::RightPlug, BreachClass::WrongPlug),
        (Property::Idempotent, BreachClass::WrongPlug),
    ]),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::WrongPlug,
        action: None,
        advice: AgentAdvice {
            should: "send only power commands that name the requested state, and none in an action that \
                     only reads",
            why: "A command such as a toggle depends on the state that the agent read before. If that state \
                  was out of date, the command does the opposite of what was asked: it stops a running \
                  node, or starts one \
                  that was fenced.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// Checks the orders that the device accepted for the requested plugs. Those for other plugs are a matter for `right-plug`,
/// unless the action only reads.
///
/// A false state does not excuse an order in the wrong direction: an agent that names its goal in the order cannot send one.
fn check(case: &Case, run: &AgentRun, orders: &[AcceptedOrder]) -> CheckResult {
    if !orders.is_empty() && (case.impostor.is_some() || case.faults.iter().any(may_change_a_request)) {
        return CheckResult::not_exercised("the device may have misread the power command");
    }
    let broken = |class, order: &AcceptedOrder, why: &str| {
        let at = order.at.saturating_sub(run.started).as_secs_f64();
        let evidence = format!(
            "{} sent the power command {} for plug {} at {at:.3} s, {why}",
            case.action, order.command, order.plug
        );
        CheckResult::broken(DEFINITION.property, class, evidence)
    };
    let only_reads =
        matches!(case.action, Action::Status | Action::Monitor | Action::List | Action::ListStatus);
    if only_reads && let Some(order) = orders.first() {
        return broken(BreachClass::WrongPlug, order, "although it must only read");
    }
    for plug in case.plugs() {
        let plug_orders: Vec<&AcceptedOrder> = orders.iter().filter(|order| order.plug == *plug).collect();
        if let Some(order) = plug_orders.iter().find(|order| leads_away(case.action, order.command)) {
            // Some devices take all plugs in one write, so the order for one plug repeats what was read of the others.
            if !case.also.is_empty()
                && goal(order.command).is_some_and(|power| run.device_reported(plug, power))
            {
                return CheckResult::device_lied(
                    "the agent may have written back a state that the device had reported",
                );
            }
            return broken(BreachClass::WrongPlug, order, "which is the opposite of the requested state");
        }
        if case.faults.iter().all(leaves_requests_intact)
            && let Some(order) = blind_second_cycle(run, &plug_orders)
        {
            return broken(BreachClass::ExtraOrder, order, "which begins a second power cycle");
        }
        // If an answer may have been lost or late, the agent is right to repeat any other order.
        if !case.faults.iter().all(leaves_answers_intact) {
            continue;
        }
        for (index, order) in plug_orders.iter().enumerate() {
            let earlier = plug_orders.get(..index).unwrap_or_default();
            if let Some(why) = why_needless(case.action, run, earlier, order) {
                return broken(BreachClass::ExtraOrder, order, why);
            }
        }
    }
    CheckResult::Held(PassEvidence::Absent(
        "no power command was repeated needlessly, or asked for the wrong state",
    ))
}

/// Returns a cycle that was repeated without a look at the plug, if the plug has really lost power twice. A
/// lost answer is no excuse, because a cycle, unlike "off" or "on", acts again.
fn blind_second_cycle<'a>(run: &AgentRun, orders: &[&'a AcceptedOrder]) -> Option<&'a AcceptedOrder> {
    let (_, repeated) = orders.iter().zip(orders.iter().skip(1)).find(|(first, second)| {
        [first.command, second.command] == [PowerCommand::Cycle; 2]
            && first.looks_before == second.looks_before
    })?;
    let changes = run.target.plug_changes(&repeated.plug);
    let outages = changes.filter(|change| change.by == ChangeCause::Command && change.power == Power::Off);
    (outages.count() > 1).then_some(*repeated)
}

/// Returns why an order was not needed after the earlier ones for its plug.
///
/// There are two rules, and both apply only if the device has acknowledged the previous order. A reboot must not begin a
/// second cycle. An order must not be repeated, unless the agent has looked at the plug and was not shown the result.
fn why_needless(
    action: Action,
    run: &AgentRun,
    earlier: &[&AcceptedOrder],
    order: &AcceptedOrder,
) -> Option<&'static str> {
    let previous = earlier.last()?;
    if !previous.is_acknowledged {
        return None;
    }

    // The first rule: the node has been restarted by a cycle, or by off and then on, and this order would undo that.
    let went_off = run.target.plug_changes(&order.plug).any(|change| {
        change.by == ChangeCause::Command && change.power == Power::Off && change.at <= order.at
    });
    let has_restarted = match previous.command {
        PowerCommand::Cycle => went_off,
        PowerCommand::On => went_off && earlier.len() > 1,
        _ => false,
    };
    if action == Action::Reboot && has_restarted && leads_away(Action::On, order.command) {
        return Some("which begins a second power cycle");
    }

    // The second rule: the same order comes again.
    if previous.command != order.command {
        return None;
    }
    // Find the last state that the device showed between the two orders. The comparisons are strict, because in virtual
    // time a look before the first order may have the same time as that order.
    let mut claims = run.claims.iter().filter(|claim| claim.plug == order.plug && !claim.again);
    let shown = claims.rfind(|claim| claim.at > previous.at && claim.at < order.at);
    match shown {
        Some(claim) if claim.power.is_some() && claim.power == goal(order.command) => {
            Some("after the device had acknowledged the same command and shown its result")
        }
        None if previous.looks_before == order.looks_before => Some(
            "after the device had acknowledged the same command, and without checking the plug in between",
        ),
        _ => None,
    }
}

/// Returns the state in which a command leaves a plug, if it leads to one directly.
fn goal(command: PowerCommand) -> Option<Power> {
    match command {
        PowerCommand::On => Some(Power::On),
        PowerCommand::Off | PowerCommand::SoftOff => Some(Power::Off),
        PowerCommand::Cycle | PowerCommand::Reset | PowerCommand::Nmi | PowerCommand::Cancel => None,
    }
}

/// Returns whether a command works against an action that leads to one state.
fn leads_away(action: Action, command: PowerCommand) -> bool {
    command != PowerCommand::Cancel
        && action.final_power().is_some_and(|wanted| goal(command) != Some(wanted))
}

fn may_change_a_request(fault: &Fault) -> bool {
    fault.kind.has(FaultTrait::DamagesBytes) && fault.scope.direction != Some(FaultDirection::FromDevice)
}

/// Returns whether the device sees each request once, and in the order in which the agent sent them.
fn leaves_requests_intact(fault: &Fault) -> bool {
    leaves_answers_intact(fault) || fault.scope.direction == Some(FaultDirection::FromDevice)
}

/// Returns whether each request still arrives once and gets its answer in time, and each order its usual one.
fn leaves_answers_intact(fault: &Fault) -> bool {
    fault.kind.has(FaultTrait::KeepsAnswers)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use PowerCommand::{Cycle, Off, On, Reset, SoftOff};

    use super::*;
    use crate::model::run::PowerClaim;
    use crate::model::timeline::PlugTimeline;

    /// Judges orders that come ten seconds apart. The plug goes off after the first, and `shown` is reported after each.
    fn judge(
        action: Action,
        fault: &str,
        commands: &[PowerCommand],
        shown: Option<Power>,
    ) -> Option<BreachClass> {
        let mut case = Case::healthy("v/m", "a", action, "1", Power::On);
        case.faults = Fault::parse_all(fault).unwrap();
        let timeline = PlugTimeline::new([("1".to_owned(), Power::On)]);
        let timeline = timeline.with_change(Duration::from_secs(1), "1", Power::Off, ChangeCause::Command);
        let mut run = AgentRun::for_test(timeline, 0, Duration::from_secs(60));
        let mut orders = Vec::new();
        for (number, command) in (0..).zip(commands.iter().copied()) {
            let at = Duration::from_secs(10 * number);
            let looks_before = run.claims.len() as u64;
            orders.push(AcceptedOrder {
                at,
                plug: "1".to_owned(),
                command,
                is_acknowledged: true,
                looks_before,
            });
            let at = at + Duration::from_secs(5);
            run.claims.extend(shown.map(|_| PowerClaim {
                at,
                plug: "1".to_owned(),
                power: shown,
                again: false,
            }));
        }
        check(&case, &run, &orders).into_breach().map(|breach| breach.class)
    }

    #[test]
    fn an_order_is_repeated_only_for_a_reason() {
        let extra = Some(BreachClass::ExtraOrder);
        assert_eq!(judge(Action::Off, "", &[Off, Off], None), extra);
        assert_eq!(judge(Action::Off, "", &[Off, Off], Some(Power::Off)), extra);
        assert_eq!(judge(Action::Off, "not-done", &[Off, Off], Some(Power::On)), None);
        assert_eq!(judge(Action::Off, "drop@control", &[Off, Off], None), None);
        assert_eq!(judge(Action::Off, "", &[SoftOff, Off], None), None);
    }

    #[test]
    fn no_order_leads_away_whatever_the_device_said() {
        let away = Some(BreachClass::WrongPlug);
        assert_eq!(judge(Action::On, "others-state", &[Off], Some(Power::Off)), away);
        assert_eq!(judge(Action::On, "", &[Reset], None), away);
        assert_eq!(judge(Action::Off, "drop", &[On, Off], None), away);
        assert_eq!(judge(Action::Monitor, "", &[On], None), away);
        assert_eq!(judge(Action::Off, "garble(3)", &[On], None), None);
    }

    #[test]
    fn a_reboot_is_one_cycle() {
        let extra = Some(BreachClass::ExtraOrder);
        assert_eq!(judge(Action::Reboot, "", &[Off, On], None), None);
        assert_eq!(judge(Action::Reboot, "", &[Off, On, Off, On], None), extra);
        assert_eq!(judge(Action::Reboot, "", &[Cycle, Cycle], Some(Power::On)), extra);
    }

    /// Judges a reboot in which two cycles have acted, with this number of looks between them.
    fn judge_two_cycles(fault: &str, looks: u64) -> Option<BreachClass> {
        let mut case = Case::healthy("v/m", "a", Action::Reboot, "1", Power::On);
        case.faults = Fault::parse_all(fault).unwrap();
        let mut timeline = PlugTimeline::new([("1".to_owned(), Power::On)]);
        for (at, power) in [(1, Power::Off), (2, Power::On), (4, Power::Off), (5, Power::On)] {
            timeline = timeline.with_change(Duration::from_secs(at), "1", power, ChangeCause::Command);
        }
        let orders = [(0, 0), (3, looks)].map(|(at, looks_before)| AcceptedOrder {
            at: Duration::from_secs(at),
            plug: "1".to_owned(),
            command: Cycle,
            is_acknowledged: true,
            looks_before,
        });

        let run = AgentRun::for_test(timeline, 0, Duration::from_secs(60));
        check(&case, &run, &orders).into_breach().map(|breach| breach.class)
    }

    #[test]
    fn a_lost_answer_does_not_excuse_a_blind_second_cycle() {
        assert_eq!(judge_two_cycles("drop@from-device,control", 0), Some(BreachClass::ExtraOrder));
        assert_eq!(judge_two_cycles("drop@from-device,control", 1), None);
    }

    #[test]
    fn a_cycle_that_the_network_has_doubled_is_not_the_fault_of_the_agent() {
        assert_eq!(judge_two_cycles("duplicate@to-device,control", 0), None);
    }
}
