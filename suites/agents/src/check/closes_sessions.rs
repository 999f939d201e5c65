//! `closes-sessions`: the agent logs out, also after a failure, whenever the device could still be told.

use std::time::Duration;

use fencelab_devices::fault::{Fault, FaultTrait, RequestKind};
use fencelab_devices::spec::SessionTable;
use fencelab_devices::{DeviceSpec, PowerCommand, RequestOutcome};

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, JudgedRun, PropertyDefinition, PropertyRuns, PropertyTarget,
    SameCause, SearchScope,
};
use crate::model::case::Case;
use crate::model::case_runs::RequiredRuns;
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::ClosesSessions,
    checker: Checker::Conduct(judge),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns {
        without_faults: RequiredRuns::Once,
        // The second run shows whether the agent logs out when all goes well.
        with_faults: RequiredRuns::RetryWithoutFaults,
        judged: JudgedRun::First,
    },
    skip_reason,
    // search/directed/conduct.rs lists the cases of this property, among the other ways to fail.
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::As(&[(Property::Heals, BreachClass::Refusal)]),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Leftover,
        action: None,
        advice: AgentAdvice {
            should: "log out before it exits, even after a failure",
            why: "A device has room for few sessions. A cluster calls the agent again and again, and once the \
                  abandoned sessions fill the device's table, no node can be fenced.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn skip_reason(target: &PropertyTarget<'_>) -> Option<&'static str> {
    session_table(target.spec).is_none().then_some("the device has no sessions that outlast a connection")
}

fn judge(&JudgedCase { case, run, played, spec, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    // Only an emulated device counts its sessions.
    let (Some(device), Some(table)) = (&run.device, session_table(spec)) else { return None };
    let has_powered_on =
        device.orders.iter().any(|order| matches!(order.command, PowerCommand::On | PowerCommand::Cycle));
    if sessions_left(run) > 0 && has_powered_on && protocol::for_device(spec).is_silent_after_power_on() {
        return Some(CheckResult::not_exercised("the device may have been silent when the agent logged out"));
    }
    let result = check(case, table, run, played.retry.as_ref());
    Some(leak_on_draft(case, spec, run).filter(|_| result.is_held()).unwrap_or(result))
}

/// A draft has room for any leak, so a session that stays after a success counts although it fills nothing.
fn leak_on_draft(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> Option<CheckResult> {
    let is_room_unknown = spec.is_draft() && session_table(spec)?.limit.is_none();
    let has_succeeded = case.faults.is_empty() && matches!(run.exit, AgentExit::Code(0 | 2));
    (is_room_unknown && has_succeeded && sessions_left(run) > 0)
        .then(|| left_open(case, run, "the recordings do not show how many sessions the device allows"))
}

fn left_open(case: &Case, run: &AgentRun, why: &str) -> CheckResult {
    let left = sessions_left(run);
    let sessions = if left == 1 { "a session".to_owned() } else { format!("{left} sessions") };
    let evidence = format!("{} ({}) left {sessions} open; {why}", case.action, run.exit);
    CheckResult::broken(DEFINITION.property, BreachClass::Leftover, evidence)
}

/// The usual interval of the monitor of a fencing device.
const MONITOR_INTERVAL: Duration = Duration::from_secs(60);

/// Returns the table of the endpoint that agents talk to.
fn session_table(spec: &DeviceSpec) -> Option<SessionTable> {
    spec.faces.first()?.session_table()
}

/// Checks that no session stays, unless it does no harm and the agent never logs out. `retry` is the same call without faults.
fn check(case: &Case, table: SessionTable, run: &AgentRun, retry: Option<&AgentRun>) -> CheckResult {
    let left = sessions_left(run);
    if left == 0 {
        return CheckResult::Held(PassEvidence::Absent("no session stayed open"));
    }
    if !could_log_out(case, run) {
        return CheckResult::not_exercised("the agent may not have been able to log out");
    }
    // A controller has a fixed number of sessions, and frees an abandoned one only after its idle time.
    // Count the monitors within that time.
    let calls_per_idle_time =
        usize::try_from(table.idle.as_secs().div_ceil(MONITOR_INTERVAL.as_secs())).unwrap_or(usize::MAX);
    if let Some(limit) = table.limit
        && left.saturating_mul(calls_per_idle_time) >= limit
    {
        let idle = table.idle.as_secs();
        return left_open(
            case,
            run,
            &format!(
                "the device allows {limit} sessions and keeps each for {idle} s, so one call a minute uses \
                 them all up"
            ),
        );
    }
    let logs_out =
        |retry: &AgentRun| matches!(retry.exit, AgentExit::Code(0 | 2)) && sessions_left(retry) == 0;
    if !case.faults.is_empty() && retry.is_some_and(logs_out) {
        return left_open(case, run, "the agent logs out only when nothing goes wrong");
    }
    CheckResult::Held(PassEvidence::Absent("no session stayed open that could fill the device's table"))
}

fn sessions_left(run: &AgentRun) -> usize {
    run.device.as_ref().map_or(0, |device| device.sessions_left)
}

/// Returns whether the agent ended by itself, and the device answered all that it asked and would have accepted a logout.
fn could_log_out(case: &Case, run: &AgentRun) -> bool {
    let spares_sessions = |fault: &Fault| {
        let is_scoped =
            fault.scope.on.is_some_and(|on| on == RequestKind::Status || RequestKind::Control.covers(on));
        fault.kind.has(FaultTrait::AllowsLogout)
            || (is_scoped && fault.kind.has(FaultTrait::AllowsLogoutIfScoped))
    };
    matches!(run.exit, AgentExit::Code(_))
        && run.process.as_ref().is_none_or(|process| process.signal.is_none())
        && case.faults.iter().all(spares_sessions)
        && case.variation().quirk.is_none()
        && run.requests.iter().all(|request| request.outcome != RequestOutcome::Unanswered)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use fencelab_devices::{IpmiFace, ParsedDescription, Power, SiteVariation};

    use super::*;
    use crate::model::case::Action;
    use crate::model::conduct::DeviceNotes;
    use crate::model::timeline::PlugTimeline;

    fn is_broken(fault: &str, limit: Option<usize>, left_by_retry: usize) -> bool {
        let run = |exit, sessions_left| AgentRun {
            device: Some(DeviceNotes { sessions_left, ..DeviceNotes::default() }),
            ..AgentRun::for_test(PlugTimeline::default(), exit, Duration::ZERO)
        };
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.faults = Fault::parse_all(fault).unwrap();
        let table = SessionTable { limit, idle: Duration::from_secs(1800) };
        check(&case, table, &run(1, 1), Some(&run(0, left_by_retry))).into_breach().is_some()
    }

    #[test]
    fn a_session_may_stay_only_in_a_table_that_monitors_do_not_fill() {
        assert_eq!([Some(30), Some(31), None].map(|limit| is_broken("", limit, 1)), [true, false, false]);
    }

    fn bmc(is_learnt: bool) -> DeviceSpec {
        let text = format!(
            "format = '1.0'\n[device]\nvendor = 'ACME'\nmodel = 'BMC'\n\
             provenance = {{ kind = 'recorded', from = ['this test'], learnt = {is_learnt} }}\n\
             [plant]\nplugs = [{{ name = '1' }}]\n[face.ipmi]\n"
        );
        let description = ParsedDescription::parse(Path::new("device.toml"), text, Path::new(".")).unwrap();
        DeviceSpec::clone(&description.shaped(&SiteVariation::default()).unwrap())
    }

    #[test]
    fn a_draft_has_room_for_a_leak_and_names_it() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        let run = AgentRun {
            device: Some(DeviceNotes { sessions_left: 1, ..DeviceNotes::default() }),
            ..AgentRun::for_test(PlugTimeline::default(), 0, Duration::ZERO)
        };

        assert!(bmc(true).endpoint::<IpmiFace>().unwrap().1.session_limit > 60);
        assert!(leak_on_draft(&case, &bmc(true), &run).is_some());
        assert!(leak_on_draft(&case, &bmc(false), &run).is_none());
    }

    #[test]
    fn an_agent_that_logs_out_must_do_so_after_a_failure_if_it_can() {
        assert!(is_broken("not-done", None, 0));
        assert!(!is_broken("not-done", None, 1));
        assert!(!is_broken("drop", Some(8), 0));
    }
}
