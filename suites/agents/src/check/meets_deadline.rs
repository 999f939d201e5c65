//! `meets-deadline`: the agent ends within the limit that Pacemaker gives it, and on SIGTERM.

use super::advice::{AdviceRow, AgentAdvice};
use super::definition::{
    Checker, FindingKey, GuessRule, JudgedCase, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use super::health;
use crate::model::case::Case;
use crate::model::conduct::CallerSignal;
use crate::model::deadline::ActionDeadline;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::time_limits::TimeLimits;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::MeetsDeadline,
    checker: Checker::Conduct(judge),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    // search/directed/conduct.rs lists the cases of this property, among the other ways to fail.
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::As(&[
        (Property::Bounded, BreachClass::Hang),
        (Property::EveryAction, BreachClass::Hang),
    ]),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[AdviceRow {
        class: BreachClass::Hang,
        action: None,
        advice: AgentAdvice {
            should: "exit before the action's time limit, and immediately on SIGTERM",
            why: "Pacemaker kills an agent at its time limit. The agent can then neither say what went wrong nor \
                  clean up.",
        },
    }],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

fn judge(&JudgedCase { case, run, spec, metadata, .. }: &JudgedCase<'_>) -> Option<CheckResult> {
    Some(check(case, metadata, run, health::must_succeed(case, spec)))
}

/// Checks the time of a run. A limit in the metadata holds whatever the device does. Pacemaker's default is no promise of the
/// agent, and holds only on a healthy device.
fn check(case: &Case, metadata: &AgentMetadata, run: &AgentRun, must_succeed: bool) -> CheckResult {
    let broken = |evidence: String| CheckResult::broken(DEFINITION.property, BreachClass::Hang, evidence);
    let signal = run.process.as_ref().and_then(|process| process.signal);
    match signal {
        Some(CallerSignal::Terminated) => {
            return CheckResult::Held(PassEvidence::Absent("the agent stopped on SIGTERM"));
        }
        Some(CallerSignal::TerminationIgnored(grace)) => {
            return broken(format!("{} was still running {} s after SIGTERM", case.action, grace.as_secs()));
        }
        Some(CallerSignal::KilledEarly) => {
            return CheckResult::not_exercised("fencelab did not wait for the time limit");
        }
        Some(CallerSignal::KilledAtLimit(_)) | None => {}
    }
    let Some(ActionDeadline { limit, is_stated }) = ActionDeadline::new(metadata, case.action) else {
        return broken(format!(
            "the timeout of {} in the metadata is not a duration that Pacemaker can read",
            case.action
        ));
    };
    if signal.is_none() && run.took() <= limit {
        return CheckResult::Held(PassEvidence::EndedInTime { took: run.took(), allowed: limit });
    }
    if !case.also.is_empty()
        || !case.variation().is_empty()
        || TimeLimits::exceeds_defaults(case, &metadata.defaults())
    {
        return CheckResult::not_exercised("this call needs more time than a call with default options");
    }
    let is_healthy = must_succeed && case.faults.is_empty();
    if !is_stated && !is_healthy {
        return CheckResult::not_exercised("the metadata states no limit");
    }
    let source = if is_stated { "its metadata states" } else { "Pacemaker allows by default" };
    broken(format!("{} was still running after the {:.1} s that {source}", case.action, limit.as_secs_f64()))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::PlugTimeline;

    #[test]
    fn a_stated_limit_holds_in_trouble_and_the_default_on_a_healthy_device() {
        let mut case = Case::healthy("v/m", "a", Action::Monitor, "1", Power::On);
        let mut metadata = AgentMetadata::default();
        let is_broken = |case: &Case, metadata: &AgentMetadata, seconds, is_healthy| {
            let run = AgentRun::for_test(PlugTimeline::default(), 1, Duration::from_secs(seconds));
            check(case, metadata, &run, is_healthy).into_breach().is_some()
        };
        assert!(!is_broken(&case, &metadata, 20, true) && is_broken(&case, &metadata, 21, true));
        assert!(!is_broken(&case, &metadata, 21, false));
        metadata.timeouts.insert(Action::Monitor, "10s".to_owned());
        assert!(!is_broken(&case, &metadata, 10, false) && is_broken(&case, &metadata, 11, false));
        case.options.insert("login_timeout".to_owned(), "30".to_owned());
        assert!(!is_broken(&case, &metadata, 11, false));
    }
}
