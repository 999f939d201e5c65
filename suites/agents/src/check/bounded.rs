//! `bounded`: the agent ends within the time its options promise.

use std::time::Duration;

use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::Case;
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::time_limits::TimeLimits;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::Bounded,
    checker: Checker::Outcome(judge),
    is_exercised_by: |action, _| !action.is_offline(),
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::Never,
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    let exchanges = protocol::for_device(spec).exchange_counts(spec, case.by_name);
    let result = check(case, &TimeLimits::new(case, &metadata.defaults(), exchanges), run);

    // Such an agent has promised no time, so the usual timeouts are only a guess at its own.
    let is_late = matches!((&result, &run.exit), (CheckResult::Broken(_), AgentExit::Code(0..=2)));
    if is_late && metadata.is_called_verbatim() {
        return Some(CheckResult::not_exercised("the agent ended by itself, and its timeouts are not known"));
    }
    Some(result)
}

/// The longest wait for one answer when the options disable the timeouts. Even then, each exchange must have
/// a limit of its own.
const MAX_WAIT_FOR_ANSWER: Duration = Duration::from_secs(120);

/// Checks that the agent ended by itself, within [`TimeLimits::allowed_time`], and with an exit code of the contract.
pub fn check(case: &Case, timing: &TimeLimits, run: &AgentRun) -> CheckResult {
    let broken = |class, evidence: String| CheckResult::broken(DEFINITION.property, class, evidence);
    let took_seconds = run.took().as_secs_f64();
    match &run.exit {
        AgentExit::NotStarted(_) => return CheckResult::not_exercised("the program could not be started"),
        AgentExit::Signal(signal) => {
            return broken(BreachClass::Crash, format!("ended by signal {signal} after {took_seconds:.1} s"));
        }
        AgentExit::Killed if timing.allowed_time(case.action).is_some() => {
            return broken(
                BreachClass::Hang,
                format!("{} was still running after {took_seconds:.1} s, and was killed", case.action),
            );
        }
        // The contract knows 0, 1 and, for status, 2. Another code tells the caller nothing it could act on.
        AgentExit::Code(0..=2) | AgentExit::Killed => {}
        AgentExit::Code(code) => {
            return broken(
                BreachClass::Crash,
                format!("exit code {code} is not defined by the fence agent API"),
            );
        }
    }
    let Some(allowed) = timing.allowed_time(case.action) else {
        // Without timeouts, the caller limits the whole run. But an agent that has sent nothing for this long
        // is waiting for one answer without any limit.
        let last_activity = run.requests.last().map_or(run.started, |request| request.at);
        let silence = run.ended.saturating_sub(last_activity);
        if silence > MAX_WAIT_FOR_ANSWER {
            let silent_seconds = silence.as_secs();
            return broken(
                BreachClass::Hang,
                format!("{} sent no request for {silent_seconds} s and was still waiting", case.action),
            );
        }
        return CheckResult::not_exercised("the options switch the timeouts off");
    };
    if run.took() <= allowed {
        return CheckResult::Held(PassEvidence::EndedInTime { took: run.took(), allowed });
    }
    let allowed_seconds = allowed.as_secs_f64();
    broken(
        BreachClass::Hang,
        format!("{} took {took_seconds:.1} s, but its timeouts allow {allowed_seconds:.1} s", case.action),
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::PlugTimeline;
    use crate::model::verdict::ObservationGap;

    fn judge(run: &AgentRun) -> CheckResult {
        let case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        check(
            &case,
            &TimeLimits::new(&case, &BTreeMap::new(), crate::model::time_limits::ExchangeCounts::default()),
            run,
        )
    }

    fn run(ended: Duration) -> AgentRun {
        AgentRun::for_test(PlugTimeline::default(), 1, ended)
    }

    fn class(result: CheckResult) -> Option<BreachClass> {
        result.into_breach().map(|breach| breach.class)
    }

    #[test]
    fn at_the_promise_is_in_time_and_a_moment_later_is_a_hang() {
        let case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        let promise =
            TimeLimits::new(&case, &BTreeMap::new(), crate::model::time_limits::ExchangeCounts::default())
                .allowed_time(Action::Status)
                .unwrap();
        assert!(judge(&run(promise)).is_held());
        assert_eq!(class(judge(&run(promise + Duration::from_nanos(1)))), Some(BreachClass::Hang));
    }

    #[test]
    fn without_limits_a_question_still_has_one() {
        let mut case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        case.as_service = true;
        let timing =
            TimeLimits::new(&case, &BTreeMap::new(), crate::model::time_limits::ExchangeCounts::default());
        let asked = |ended| {
            let request = crate::model::run::DeviceRequest {
                at: Duration::from_secs(5),
                ..crate::model::run::DeviceRequest::for_test("status")
            };
            AgentRun { requests: vec![request], ..run(ended) }
        };
        let bound = Duration::from_secs(5) + MAX_WAIT_FOR_ANSWER;
        assert!(matches!(
            check(&case, &timing, &asked(bound)),
            CheckResult::NotObserved(ObservationGap::NotExercised(_))
        ));
        let late = asked(bound + Duration::from_nanos(1));
        assert_eq!(class(check(&case, &timing, &late)), Some(BreachClass::Hang));
    }

    #[test]
    fn killed_hangs_and_signals_crash() {
        let mut run = run(Duration::from_secs(1));
        run.exit = AgentExit::Killed;
        assert_eq!(class(judge(&run)), Some(BreachClass::Hang));
        run.exit = AgentExit::Signal(11);
        assert_eq!(class(judge(&run)), Some(BreachClass::Crash));
        run.exit = AgentExit::Code(101);
        assert_eq!(class(judge(&run)), Some(BreachClass::Crash));
        run.exit = AgentExit::Code(2);
        assert!(judge(&run).is_held());
    }
}
