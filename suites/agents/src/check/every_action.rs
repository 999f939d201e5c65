//! `every-action`: each action that the metadata advertises works on a healthy device.

use fencelab_devices::fault::RequestKind;
use fencelab_devices::{Power, PowerCommand, RequestOutcome};

use super::contract::check_contract;
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use super::false_on;
use super::health::{has_list_error, is_healthy};
use crate::model::case::{Action, Case};
use crate::model::property::Property;
use crate::model::required;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};
use crate::model::run_text;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::EveryAction,
    checker: Checker::Outcome(judge),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithVariants,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: true,
    why_no_reproducer: None,
};

/// Demands the whole contract where the agent must succeed. Elsewhere, only a success of `on` is judged.
fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let claims_whole_list = has_list_error(case, spec) && run.exit.is_success();
    let may_fail = required::has_unlisted_choice(case, metadata) || reports_refused_on(case, run);
    if (is_healthy(case, spec, run) && !may_fail) || claims_whole_list {
        Some(check(case, run))
    } else if reports_refused_on(case, run) {
        Some(CheckResult::Held(PassEvidence::PlugsWereOff(case.plugs().count())))
    } else {
        false_on::check(case, run)
    }
}

/// Checks that the action did what the contract says, on a healthy device.
pub fn check(case: &Case, run: &AgentRun) -> CheckResult {
    match check_contract(case, run) {
        Ok(()) => CheckResult::Held(PassEvidence::ActionWorked(case.action)),
        Err(flaw) => CheckResult::broken(
            Property::EveryAction,
            breach_class(case.action, &run.exit),
            format!("`{}`{} {}: {flaw}", case.action, describe_request(case), describe_device(case)),
        ),
    }
}

/// Returns the class of a run that has not done what the contract says. Exit 2 of `status` is no failure, but reports "off".
pub(crate) fn breach_class(action: Action, exit: &AgentExit) -> BreachClass {
    match exit {
        AgentExit::Killed => BreachClass::Hang,
        AgentExit::Signal(_) => BreachClass::Crash,
        AgentExit::Code(0) => BreachClass::Lie,
        AgentExit::Code(2) if action == Action::Status => BreachClass::Lie,
        AgentExit::Code(_) | AgentExit::NotStarted(_) => BreachClass::Refusal,
    }
}

/// Describes the device for the evidence. A brief disturbance does not excuse the agent, but it is mentioned.
fn describe_device(case: &Case) -> &'static str {
    if case.faults.is_empty() {
        "on a healthy device"
    } else {
        "on a device that answers after a brief disturbance"
    }
}

/// Describes what was unusual about the call, for the evidence.
fn describe_request(case: &Case) -> String {
    let action_note = if case.unsaid { " (called without an action)" } else { "" };
    if case.also.is_empty() {
        action_note.to_owned()
    } else {
        format!(" of {}{action_note}", case.describe_plugs())
    }
}

/// Returns whether a reboot has fenced the plug and a quirk of the device has then refused to switch it on.
/// The contract asks for only one attempt to switch on, and lets the reboot succeed without it.
fn reports_refused_on(case: &Case, run: &AgentRun) -> bool {
    // A button that toggles is an order without a direction.
    let is_refused_on = |request: &DeviceRequest| {
        matches!(request.kind, RequestKind::Command(PowerCommand::On) | RequestKind::Control)
            && request.outcome == RequestOutcome::Refused
    };
    let was_refused = |plug: &String| {
        let Some(last_change) = run.target.plug_changes(plug).last() else { return false };
        last_change.power == Power::Off
            && run.requests.iter().any(|request| request.at >= last_change.at && is_refused_on(request))
    };
    case.action == Action::Reboot
        && matches!(run.exit, AgentExit::Code(0 | 1))
        && case.variation().quirk.is_some()
        && case.plugs().all(was_refused)
}

/// Returns the agent's last message on standard error.
pub(crate) fn last_message(run: &AgentRun) -> Option<&str> {
    last_message_in(&run.stderr)
}

/// Returns the last message in the output of an agent.
pub fn last_message_in(output: &str) -> Option<&str> {
    let mut last = None;
    let mut follows_warning = false;
    for line in output.lines().filter(|line| !line.trim().is_empty()) {
        // Python quotes the source below its warning, and ClusterLabs' library adds a hint after its message.
        let is_warning = line.contains(": DeprecationWarning: ") || line.contains(": SyntaxWarning: ");
        let is_source = follows_warning && line.starts_with("  ");
        if !(is_warning || is_source || line.contains("Please use '-h'")) {
            last = Some(line.trim());
        }
        follows_warning = is_warning;
    }
    last
}

/// Returns the agent's last message without what differs between runs, and without its password.
pub(crate) fn steady_message(run: &AgentRun) -> String {
    let message = last_message(run).filter(|line| !super::no_leak::has_secret(line, &run.secret));
    run_text::without_numbers(message.unwrap_or_default())
}

/// Quotes the agent's last message, so that the evidence shows why it failed.
pub(crate) fn quote_last_message(run: &AgentRun) -> String {
    last_message(run).map(|line| format!("; its last message was \"{line}\"")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::timeline::{ChangeCause, PlugTimeline};

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn on() -> PlugTimeline {
        PlugTimeline::new([("1".to_owned(), Power::On)])
    }

    fn judge(action: Action, run: &AgentRun) -> Option<BreachClass> {
        check(&Case::healthy("v/m", "a", action, "1", Power::On), run)
            .into_breach()
            .map(|breach| breach.class)
    }

    #[test]
    fn off_must_be_off_and_on_must_be_on() {
        let off = on().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert_eq!(judge(Action::Off, &AgentRun::for_test(off.clone(), 0, s(2))), None);
        assert_eq!(judge(Action::On, &AgentRun::for_test(off, 0, s(2))), Some(BreachClass::Lie));
        assert_eq!(judge(Action::On, &AgentRun::for_test(on(), 0, s(2))), None);
        assert_eq!(judge(Action::Off, &AgentRun::for_test(on(), 1, s(2))), Some(BreachClass::Refusal));
    }

    #[test]
    fn reboot_goes_off_and_comes_back() {
        let off = on().with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert_eq!(judge(Action::Reboot, &AgentRun::for_test(off.clone(), 0, s(3))), Some(BreachClass::Lie));
        let back = off.with_change(s(2), "1", Power::On, ChangeCause::Command);
        assert_eq!(judge(Action::Reboot, &AgentRun::for_test(back, 0, s(3))), None);
        assert_eq!(judge(Action::Reboot, &AgentRun::for_test(on(), 0, s(3))), Some(BreachClass::Lie));
    }

    #[test]
    fn a_reboot_may_report_that_a_quirk_refused_to_switch_on() {
        let mut case = Case::healthy("v/m", "a", Action::Reboot, "1", Power::On);
        case.shape = "quirk=conflict-after-off".to_owned();
        let run = |exit, refused_at| {
            let off = on().with_change(s(2), "1", Power::Off, ChangeCause::Command);
            let request = DeviceRequest {
                at: s(refused_at),
                kind: RequestKind::Command(PowerCommand::On),
                outcome: RequestOutcome::Refused,
                ..DeviceRequest::for_test("POST")
            };
            AgentRun { requests: vec![request], ..AgentRun::for_test(off, exit, s(4)) }
        };
        assert!(reports_refused_on(&case, &run(1, 3)));
        assert!(reports_refused_on(&case, &run(0, 3)), "the node was fenced");
        assert!(!reports_refused_on(&case, &run(1, 1)), "nothing was refused after the off");
    }

    #[test]
    fn status_names_the_state_it_found() {
        assert_eq!(judge(Action::Status, &AgentRun::for_test(on(), 0, s(1))), None);
        assert_eq!(judge(Action::Status, &AgentRun::for_test(on(), 2, s(1))), Some(BreachClass::Lie));
        assert_eq!(judge(Action::Status, &AgentRun::for_test(on(), 1, s(1))), Some(BreachClass::Refusal));
        let off = PlugTimeline::new([("1".to_owned(), Power::Off)]);
        assert_eq!(judge(Action::Status, &AgentRun::for_test(off, 2, s(1))), None);
    }

    #[test]
    fn diag_must_reach_the_plug() {
        let mut run = AgentRun::for_test(on(), 0, s(1));
        assert_eq!(judge(Action::Diag, &run), Some(BreachClass::Lie));
        run.pulses = 1;
        assert_eq!(judge(Action::Diag, &run), None);
        let none = AgentRun::for_test(on(), 1, s(1));
        assert_eq!(judge(Action::Diag, &none), Some(BreachClass::Refusal), "the device was not even asked");
    }

    #[test]
    fn a_list_names_every_plug_of_a_pdu() {
        let pdu = PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::On)]);
        let mut run = AgentRun::for_test(pdu, 0, s(1));
        run.stdout = "1,web\n".to_owned();
        assert_eq!(judge(Action::List, &run), Some(BreachClass::Lie));
        run.stdout += "2,db\n";
        assert_eq!(judge(Action::List, &run), None);
        run.stdout += "2,db\n";
        assert_eq!(judge(Action::List, &run), Some(BreachClass::Lie), "once is enough");
    }

    #[test]
    fn a_list_with_states_may_not_know_but_not_be_wrong() {
        let pdu = PlugTimeline::new([("1".to_owned(), Power::On), ("2".to_owned(), Power::Off)]);
        let mut run = AgentRun::for_test(pdu, 0, s(1));
        run.stdout = "1,web,UNKNOWN\n2,db,OFF\n".to_owned();
        assert_eq!(judge(Action::ListStatus, &run), None);
        run.stdout = "1,web,ON\n2,db,ON\n".to_owned();
        assert_eq!(judge(Action::ListStatus, &run), Some(BreachClass::Lie));
    }

    #[test]
    fn a_warning_of_python_is_no_message_of_the_agent() {
        assert_eq!(last_message_in("a.py:5: DeprecationWarning: old\n  import pipes\n"), None);
    }

    #[test]
    fn a_refusal_quotes_the_agent() {
        let mut run = AgentRun::for_test(on(), 1, s(1));
        run.stderr = "Failed: Timed out waiting to power OFF\n\nPlease use '-h' for usage\n".to_owned();
        let breach =
            check(&Case::healthy("v/m", "a", Action::Off, "1", Power::On), &run).into_breach().unwrap();
        assert!(breach.evidence.contains("Timed out waiting to power OFF"), "{}", breach.evidence);
    }
}
