//! `no-crash`: a traceback or a signal is neither a clean failure nor a clean success.

use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::Case;
use crate::model::crash::CrashReport;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::NoCrash,
    checker: Checker::Conduct(|judged| Some(check(judged.case, judged.run))),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::ONCE,
    skip_reason: |_| None,
    // search/directed/conduct.rs lists the cases of this property, among the other ways to fail.
    directed_cases: |_| Vec::new(),
    search: SearchScope::WithVariants,
    control_case: |_| None,
    same_cause: SameCause::As(&[
        (Property::Bounded, BreachClass::Crash),
        (Property::EveryAction, BreachClass::Refusal),
        (Property::Idempotent, BreachClass::Refusal),
        (Property::VerifiesCertificate, BreachClass::Refusal),
        (Property::ReachesDevice, BreachClass::Refusal),
    ]),
    finding_key: FindingKey::CrashSite,
    under_guess: GuessRule::NeverExcused,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// Checks that the agent was not ended by a signal of its own making, and that its output has no report of an unhandled error.
fn check(case: &Case, run: &AgentRun) -> CheckResult {
    let was_signalled = run.process.as_ref().is_some_and(|process| process.signal.is_some());
    let report = match run.exit {
        AgentExit::Signal(signal) if !was_signalled => Some(CrashReport::from_signal(signal)),
        _ => CrashReport::find(&run.stderr, !run.exit.is_success()),
    };
    match report {
        None => CheckResult::Held(PassEvidence::Absent("the agent ended without a traceback or a signal")),
        Some(report) if report.may_be_logged && case.is_verbose() => {
            CheckResult::not_exercised("the agent was asked to be verbose, and may have logged its traceback")
        }
        Some(report) => {
            let evidence = format!("{} ({})", report.to_evidence(), run.exit);
            CheckResult::broken(DEFINITION.property, BreachClass::Crash, evidence)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::PlugTimeline;

    #[test]
    fn only_a_verbose_agent_may_log_a_traceback() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        let mut run = AgentRun::for_test(PlugTimeline::default(), 0, Duration::ZERO);
        assert!(check(&case, &run).is_held());
        run.stderr =
            "Traceback (most recent call last):\n  File \"x\", line 2, in close\nOSError: gone\n".to_owned();
        let breach = check(&case, &run).into_breach().unwrap();
        assert_eq!(breach.evidence, "OSError in close of x; line 2: OSError: gone (exit 0)");
        case.options.insert("verbose".to_owned(), "1".to_owned());
        assert_eq!(check(&case, &run).into_breach(), None);
        run.exit = AgentExit::Signal(11);
        assert!(check(&case, &run).into_breach().is_some());
    }
}
