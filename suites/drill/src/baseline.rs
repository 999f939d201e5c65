//! Compares a drill with an earlier one.

use crate::{DrillReport, ScenarioReport, ScenarioVerdict};

/// A recovery is clearly slower if it takes this many times as long, and also [`SLOWER_SECONDS`] longer.
const SLOWER_FACTOR: f64 = 1.25;
const SLOWER_SECONDS: f64 = 10.0;

/// Returns a sentence for each scenario whose outcome is worse than in the baseline, or whose recovery is clearly slower.
#[must_use]
pub fn compare(baseline: &DrillReport, report: &DrillReport) -> Vec<String> {
    let regression = |new: &ScenarioReport| {
        let old = baseline.scenarios.iter().find(|old| old.scenario == new.scenario);
        Some(format!("If {}, {}.", new.title, find_regression(old, new)?))
    };
    report.scenarios.iter().filter_map(regression).collect()
}

fn find_regression(old: Option<&ScenarioReport>, new: &ScenarioReport) -> Option<String> {
    if let Some(problem) = new.gravest_problem() {
        // A blocked scenario is no failure by itself, but it is worse than one that was survived.
        let is_worse = match old.filter(|old| !old.runs.is_empty()) {
            Some(old) => old.gravest_problem().is_none_or(|earlier| problem < earlier),
            None => new.verdict == ScenarioVerdict::Failed,
        };
        return is_worse.then(|| new.outcomes[0].clone());
    }

    // Races and load spread the times, so the fastest run must be slower than the slowest one before.
    let before = recovery_times(old?).reduce(f64::max)?;
    let now = recovery_times(new).reduce(f64::min)?;
    let is_slower = now > before * SLOWER_FACTOR && now > before + SLOWER_SECONDS;
    is_slower.then(|| format!("the recovery takes {now:.0} s instead of {before:.0} s"))
}

fn recovery_times(scenario: &ScenarioReport) -> impl Iterator<Item = f64> {
    scenario.runs.iter().filter(|run| run.spoilt.is_none()).filter_map(|run| run.outcome.recovered_seconds)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EventKind, Problem, ProblemKind, RunOutcome, RunReport, Scenario};

    fn scenario(result: Result<f64, ProblemKind>) -> ScenarioReport {
        let outcome = RunOutcome {
            summary: "it goes wrong".to_owned(),
            problems: Vec::from_iter(result.err().map(|kind| Problem { kind, text: String::new() })),
            recovered_seconds: result.ok(),
            ..RunOutcome::default()
        };
        let run = RunReport {
            outcome,
            spoilt: None,
            watched_seconds: 0.0,
            logs: String::new(),
            timeline: Vec::new(),
        };
        let scenario = Scenario { event: EventKind::Hang, node: "a".to_owned() };
        ScenarioReport::new(scenario, "a hangs".to_owned(), vec![run], Vec::new(), false)
    }

    fn regression(old: Result<f64, ProblemKind>, new: Result<f64, ProblemKind>) -> Option<String> {
        find_regression(Some(&scenario(old)), &scenario(new))
    }

    #[test]
    fn only_a_graver_problem_is_a_regression() {
        assert!(regression(Ok(20.0), Err(ProblemKind::NotFenced)).is_some());
        assert!(regression(Err(ProblemKind::NotFenced), Err(ProblemKind::RunsTwice)).is_some());
        assert_eq!(regression(Err(ProblemKind::RunsTwice), Err(ProblemKind::NotFenced)), None);
        assert_eq!(regression(Err(ProblemKind::NotFenced), Ok(90.0)), None);
    }

    #[test]
    fn a_recovery_must_be_slower_by_a_quarter_and_by_ten_seconds() {
        assert_eq!(regression(Ok(20.0), Ok(30.0)), None);
        assert_eq!(regression(Ok(20.0), Ok(31.0)).unwrap(), "the recovery takes 31 s instead of 20 s");
        assert_eq!(regression(Ok(100.0), Ok(125.0)), None);
    }
}
