//! Runs the cases of the known bugs again. That shows which results a change of fencelab alters, and finds no new bug.

use anyhow::ensure;
use clap::Args;
use fencelab_base::parallel;
use fencelab_suites::{Finding, Property};

use crate::agent::{BugKey, SurveyedAgent};
use crate::case_file::{self, CaseFile};
use crate::lab::Lab;

/// An unsafe case waits while it is confirmed in real time.
const CASES_AT_ONCE: usize = 3;

/// The cases to run. Without an option, it has all.
#[derive(Args)]
pub(crate) struct CaseSelection {
    /// Run only the cases of this agent. Repeat it for several.
    #[arg(long, value_name = "NAME")]
    agent: Vec<String>,
    /// Run only the cases of this property. Repeat it for several.
    #[arg(long, value_name = "NAME")]
    property: Vec<Property>,
}

impl CaseSelection {
    fn has(&self, agent: &SurveyedAgent, case: &Finding) -> bool {
        (self.agent.is_empty() || self.agent.iter().any(|name| agent.has_name(name)))
            && (self.property.is_empty() || self.property.iter().any(|property| case.is_of(*property)))
    }
}

/// What has become of a case.
enum Replayed {
    Same,
    Changed(Box<Finding>),
    Gone,
}

/// Gives each selected case its new result, and removes those that show nothing.
///
/// # Errors
/// A result has changed, or a case could not run. Such a case stays as it is.
pub(crate) fn run(file: &mut CaseFile, lab: &Lab, selection: &CaseSelection) -> anyhow::Result<()> {
    let (mut count, mut problems) = (0, Vec::new());
    for agent in file.agents.iter_mut().filter(|agent| lab.has_release(&agent.release)) {
        let (chosen, mut cases): (Vec<_>, Vec<_>) =
            agent.cases.iter().cloned().partition(|it| selection.has(agent, it));
        if chosen.is_empty() {
            continue;
        }
        println!("{} {}: {} cases", agent.name, agent.release, chosen.len());
        count += chosen.len();

        let results = parallel::map(CASES_AT_ONCE, chosen.iter(), |case| replay(lab, &agent.release, case));
        for (case, result) in chosen.into_iter().zip(results) {
            let label = format!("{} {}: {}\n    {}", agent.name, agent.release, case.title(), case.replay);
            match result {
                Ok(Replayed::Same) => cases.push(case),
                Ok(Replayed::Changed(new)) => {
                    problems.push(format!("changed: {label}"));
                    cases.push(*new);
                }
                Ok(Replayed::Gone) => problems.push(format!("gone: {label}")),
                Err(error) => {
                    problems.push(format!("not run: {label}\n    {error:#}"));
                    cases.push(case);
                }
            }
        }
        agent.replace_cases(cases);
    }

    ensure!(count > 0, "no case is selected");
    ensure!(
        problems.is_empty(),
        "{} of {count} cases did not show their known result; read `git diff`, and commit it if it is right:\n{}",
        problems.len(),
        problems.join("\n")
    );
    println!("All {count} cases have their known result.");
    Ok(())
}

fn replay(lab: &Lab, release: &str, case: &Finding) -> anyhow::Result<Replayed> {
    let stored = lab.run_case(release, case, tempfile::tempdir()?.path())?;
    let found = stored.findings.iter().map(case_file::to_case).collect::<Result<Vec<_>, _>>()?;

    let result = compare(case, found);
    // Without this, an agent that lacks a module here would lose all its bugs.
    if matches!(result, Replayed::Gone) {
        stored.check_agent_ran(case.is_static() || case.action.is_offline())?;
    }
    Ok(result)
}

fn compare(case: &Finding, mut found: Vec<Finding>) -> Replayed {
    found.retain(|it| it.harm().is_some() && (&it.check, it.action) == (&case.check, case.action));
    if found.iter().any(|it| has_same_result(it, case)) {
        return Replayed::Same;
    }
    match found.into_iter().min_by_key(|it| it.symptom != case.symptom) {
        Some(new) => Replayed::Changed(Box::new(new)),
        None => Replayed::Gone,
    }
}

/// Returns whether two findings give the same entries in the rendered files.
fn has_same_result(new: &Finding, old: &Finding) -> bool {
    BugKey::of(new) == BugKey::of(old)
        && (&new.triggers, new.library_bug(), new.basis) == (&old.triggers, old.library_bug(), old.basis)
        && (&new.condition_sources, &new.workaround) == (&old.condition_sources, &old.workaround)
        && new.asleep == old.asleep
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::tests::finding;

    #[test]
    fn a_case_is_the_same_changed_or_gone() {
        let after = |members| compare(&finding(&json!({})), vec![finding(&members)]);

        assert!(matches!(after(json!({"id": "another"})), Replayed::Same));
        assert!(matches!(after(json!({"basis": "possible"})), Replayed::Changed(_)));
        assert!(matches!(after(json!({"asleep": true})), Replayed::Changed(_)));
        assert!(matches!(after(json!({"triggers": ["error"]})), Replayed::Changed(_)));
        assert!(matches!(after(json!({"property": "no-leak"})), Replayed::Gone));
    }
}
