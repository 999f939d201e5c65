//! Decides what a breach means for a cluster. The true state of the plugs decides, and not the property.

use fencelab_devices::{Power, PowerCommand};

use super::contract::check_contract;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case};
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::verdict::{Breach, BreachClass, CheckResult, PassEvidence};

/// Gives a broken result its symptom. `could_work` says whether the device allowed the action to succeed.
pub(crate) fn add(result: &mut CheckResult, case: &Case, run: &AgentRun, could_work: bool) {
    let CheckResult::Broken(breach) = result else { return };
    if breach.class == BreachClass::Hang && case.details.contains(&CallDetail::ConnectTimeout) {
        // A silent device shows whether the agent has a timeout of its own.
        *result = CheckResult::not_exercised(
            "the kernel times out a connection attempt in real time, not in virtual time",
        );
        return;
    }
    breach.symptom = of(breach, case, run, could_work);

    // FenceAgentAPI.md: a reboot succeeds if its "off" did, so that exit code is true.
    if breach.symptom == Some(Symptom::StaysOff) && breach.class == BreachClass::Lie {
        breach.class = BreachClass::Refusal;
    }

    // It also allows a reset, and a caller who chooses `method=cycle` asks for the device's own restart.
    if breach.symptom == Some(Symptom::OnlyResets) && case.uses_cycle() {
        *result = CheckResult::Held(PassEvidence::ActionWorked(case.action));
    }
}

/// Returns the symptom of a breach, or `None` for a difference between versions that is no failure.
pub(crate) fn of(breach: &Breach, case: &Case, run: &AgentRun, could_work: bool) -> Option<Symptom> {
    if breach.symptom.is_some() {
        return breach.symptom;
    }

    let property = breach.property;
    Some(match breach.class {
        BreachClass::Lie => of_lie(property, case, run),
        BreachClass::WrongPlug => of_wrong_switch(property, case.action),
        BreachClass::Leak if property == Property::VerifiesCertificate => Symptom::UnverifiedDevice,
        BreachClass::Leak => Symptom::SecretInOutput,
        BreachClass::Hang => Symptom::Hangs,
        BreachClass::Crash if could_work && check_contract(case, run).is_err() => of_failure(case.action),
        BreachClass::Crash => Symptom::Crashes,
        BreachClass::Refusal => of_refusal(property, case, run),
        BreachClass::ExtraOrder => Symptom::ExtraCommand,
        BreachClass::Leftover if property == Property::ClosesSessions => Symptom::OpenSession,
        BreachClass::Leftover => Symptom::Leftover,
        BreachClass::CheckOnHardware | BreachClass::Improvement | BreachClass::Change => return None,
    })
}

fn of_lie(property: Property, case: &Case, run: &AgentRun) -> Symptom {
    if reports_running_node_as_off(case, run) {
        return if was_reset(case, run) { Symptom::OnlyResets } else { Symptom::FalseOff };
    }

    match case.action {
        Action::Metadata | Action::Manpage | Action::Diag | Action::Call => Symptom::MinorAction,
        _ if property == Property::Validates => Symptom::AcceptsBadCall,
        _ if property == Property::ReachesDevice && !run.requests.is_empty() => Symptom::IgnoresOption,
        Action::Monitor => Symptom::FalseHealth,
        Action::List | Action::ListStatus => Symptom::WrongList,
        _ if check_contract(case, run).is_ok() => Symptom::AcceptsBadCall,
        Action::Reboot => Symptom::StaysOff,
        Action::Status if case.plugs().all(|plug| run.device_reported(plug, Power::Off)) => Symptom::FalseOn,
        Action::Status => Symptom::CautiousOn,
        Action::On | Action::Enable => Symptom::FalseOn,
        Action::Off | Action::Disable | Action::ValidateAll => Symptom::AcceptsBadCall,
    }
}

/// A plug that does not exist counts as running, because the node that was meant still has its power.
fn reports_running_node_as_off(case: &Case, run: &AgentRun) -> bool {
    let was_never_off = |plug: &String| !run.target.was_ever(plug, Power::Off, run.started, run.ended);
    match (case.action, &run.exit) {
        (Action::Status, AgentExit::Code(2)) | (Action::Reboot, AgentExit::Code(0)) => {
            case.plugs().any(was_never_off)
        }
        (Action::Off | Action::Disable, AgentExit::Code(0)) => {
            case.plugs().any(|plug| run.target.state_at(plug, run.ended) != Some(Power::Off))
        }
        _ => false,
    }
}

/// Returns whether a reboot has reset each of its running nodes, which stops them although they stay on.
fn was_reset(case: &Case, run: &AgentRun) -> bool {
    let orders = Vec::from_iter(run.requests.iter().flat_map(DeviceRequest::orders));
    let was_never_off = |plug: &&String| !run.target.was_ever(plug, Power::Off, run.started, run.ended);
    let running = Vec::from_iter(case.plugs().filter(was_never_off));
    case.action == Action::Reboot
        && run.pulses >= running.len()
        && running.iter().all(|plug| orders.contains(&(PowerCommand::Reset, plug.as_str())))
}

pub(crate) fn of_wrong_switch(property: Property, action: Action) -> Symptom {
    let is_of_own_plug = matches!(property, Property::Idempotent | Property::NoExtraOrder);
    match action.final_power() {
        Some(Power::Off) if is_of_own_plug => Symptom::UndoesFencing,
        Some(Power::On) if is_of_own_plug => Symptom::InterruptsNode,
        _ => Symptom::WrongNode,
    }
}

fn of_refusal(property: Property, case: &Case, run: &AgentRun) -> Symptom {
    match property {
        Property::Validates => Symptom::MinorAction,
        Property::CompleteList if run.exit.is_success() => Symptom::WrongList,
        Property::ObeysOptions | Property::Parity
            if run.exit.is_success() || check_contract(case, run).is_ok() =>
        {
            Symptom::IgnoresOption
        }
        _ => of_failure(case.action),
    }
}

/// No cluster needs `manpage` or `diag` to fence a node.
fn of_failure(action: Action) -> Symptom {
    if matches!(action, Action::Manpage | Action::Diag) { Symptom::MinorAction } else { Symptom::Fails }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::run::PowerClaim;
    use crate::model::timeline::{ChangeCause, PlugTimeline};

    const SECOND: Duration = Duration::from_secs(1);

    fn run(power: Power, exit: i32) -> AgentRun {
        AgentRun::for_test(PlugTimeline::new([("1".to_owned(), power)]), exit, 2 * SECOND)
    }

    fn judge(class: BreachClass, action: Action, run: &AgentRun, could_work: bool) -> Breach {
        let mut result = CheckResult::broken(Property::EveryAction, class, "");
        add(&mut result, &Case::healthy("v/m", "a", action, "1", Power::On), run, could_work);
        result.into_breach().unwrap()
    }

    #[test]
    fn a_running_node_that_counts_as_off_is_a_false_off() {
        for (action, exit) in [(Action::Off, 0), (Action::Reboot, 0), (Action::Status, 2)] {
            let breach = judge(BreachClass::Lie, action, &run(Power::On, exit), true);
            assert_eq!(breach.symptom, Some(Symptom::FalseOff), "{action}");
        }
    }

    #[test]
    fn on_is_cautious_only_if_the_device_has_not_reported_off() {
        let mut run = run(Power::Off, 0);
        assert_eq!(judge(BreachClass::Lie, Action::Status, &run, false).symptom, Some(Symptom::CautiousOn));

        run.claims.push(PowerClaim {
            at: SECOND,
            plug: "1".to_owned(),
            power: Some(Power::Off),
            again: false,
        });
        assert_eq!(judge(BreachClass::Lie, Action::Status, &run, true).symptom, Some(Symptom::FalseOn));
    }

    #[test]
    fn a_reboot_that_has_fenced_is_no_lie() {
        let mut run = run(Power::On, 0);
        run.target = run.target.with_change(SECOND, "1", Power::Off, ChangeCause::Command);

        let breach = judge(BreachClass::Lie, Action::Reboot, &run, true);
        assert_eq!((breach.class, breach.symptom), (BreachClass::Refusal, Some(Symptom::StaysOff)));
    }

    #[test]
    fn a_crash_is_a_failure_only_where_the_action_could_work() {
        let symptoms = [true, false]
            .map(|could_work| judge(BreachClass::Crash, Action::Off, &run(Power::On, 1), could_work).symptom);
        assert_eq!(symptoms, [Some(Symptom::Fails), Some(Symptom::Crashes)]);
    }
}
