//! `no-leftovers`: no file and no process stays behind.

use super::definition::{
    Checker, FindingKey, GuessRule, PropertyDefinition, PropertyRuns, SameCause, SearchScope,
};
use crate::model::case::Case;
use crate::model::case_runs::RequiredRuns;
use crate::model::conduct::{CallerSignal, ProcessNotes};
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

pub(super) const DEFINITION: PropertyDefinition = PropertyDefinition {
    property: Property::NoLeftovers,
    checker: Checker::Conduct(|judged| Some(check(judged.case, judged.run, judged.run.process.as_ref()?))),
    is_exercised_by: |_, _| true,
    runs: PropertyRuns::always(RequiredRuns::WithSurvivorsWatched),
    skip_reason: |target| target.is_builtin.then_some("a built-in agent does not run as a process here"),
    // search/directed/conduct.rs lists the cases of this property, among the other ways to fail.
    directed_cases: |_| Vec::new(),
    search: SearchScope::Usual,
    control_case: |_| None,
    same_cause: SameCause::As(&[(Property::MeetsDeadline, BreachClass::Hang)]),
    finding_key: FindingKey::Condition,
    under_guess: GuessRule::Excused,
    passed_by_failure_of: &[],
    advice: &[],
    shows_evidence_of_lies: false,
    why_no_reproducer: None,
};

/// The number of names that the evidence lists.
const NAMES_SHOWN: usize = 3;

/// Checks what the caller found after the agent had ended.
fn check(case: &Case, run: &AgentRun, process: &ProcessNotes) -> CheckResult {
    let ending = match process.signal {
        Some(CallerSignal::Terminated) => "ended by SIGTERM".to_owned(),
        Some(CallerSignal::KilledAtLimit(limit)) => {
            format!("still waiting at its limit of {} s, and killed", limit.as_secs())
        }
        None if matches!(run.exit, AgentExit::Code(_)) => run.exit.to_string(),
        _ => return CheckResult::not_exercised("the agent had no chance to clean up"),
    };
    let broken = |what: &str, names: &[String]| {
        let shown: Vec<String> = names.iter().take(NAMES_SHOWN).map(|name| format!("{name:?}")).collect();
        let more = if names.len() > NAMES_SHOWN { " and more" } else { "" };
        let evidence = format!("{} ({ending}) left {}{more} {what}", case.action, shown.join(", "));
        CheckResult::broken(DEFINITION.property, BreachClass::Leftover, evidence)
    };
    if !process.files.is_empty() {
        return broken("in its folder", &process.files);
    }
    match process.programs.as_deref() {
        None => CheckResult::Held(PassEvidence::Absent("no file was left behind")),
        Some([]) => CheckResult::Held(PassEvidence::Absent("no file or process was left behind")),
        Some(programs) => broken("running", programs),
    }
}
