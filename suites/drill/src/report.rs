//! The result of a drill, which is also its JSON.

use fencelab_check::RepairPlan;
use serde::{Deserialize, Serialize};

use crate::{ProblemKind, RunOutcome, Scenario, ServiceRow, TimelineEntry};

/// The result of a drill.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct DrillReport {
    /// The result in words.
    pub answer: DrillAnswer,
    /// The result.
    pub verdict: DrillVerdict,
    /// What the result rests on or leaves out, with a sentence for each thing. The differences come first.
    #[serde(default)]
    pub conditions: Vec<String>,
    /// The plan of `check` for the configuration. The advice ends with it.
    #[serde(default)]
    pub plan: RepairPlan,
    /// The name of the cluster.
    pub cluster: Option<String>,
    /// The names of its nodes.
    pub nodes: Vec<String>,
    /// What happens to each service when each node is lost.
    #[serde(default)]
    pub services: Vec<ServiceRow>,
    /// What was played.
    pub scenarios: Vec<ScenarioReport>,
    /// How the result is worse than the baseline, or `None` without a baseline.
    pub regressions: Option<Vec<String>>,
    /// The programs that have really run.
    pub real: Vec<String>,
    /// The emulated devices, each with its resources.
    pub emulated: Vec<String>,
    /// Sentences about what is not as in the real cluster.
    pub remarks: Vec<String>,
    /// Those of the remarks that prevent a pass.
    #[serde(default)]
    pub differences: Vec<String>,
    /// The folder of the logs.
    pub logs: Option<String>,
}

/// The result of a drill in words.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct DrillAnswer {
    /// What has happened, in at most two sentences.
    pub what: String,
    /// What to do about it.
    pub advice: Option<String>,
}

/// The result of a drill.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum DrillVerdict {
    /// No scenario has failed, and all were played.
    Survives,
    /// A scenario has failed.
    Fails,
    /// None has failed, but the runs do not show that the cluster survives.
    Undecided,
    /// Nothing has run.
    NotDrilled,
}

/// The result of one scenario.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ScenarioVerdict {
    /// The cluster has recovered in each run.
    Survived,
    /// The event leaves no device that can fence the node, so the cluster waits for an administrator.
    Blocked,
    /// Something has gone wrong in a run.
    Failed,
    /// Not all runs could be played.
    NotDrilled,
}

/// The runs of one scenario.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ScenarioReport {
    /// The event and its node.
    #[serde(flatten)]
    pub scenario: Scenario,
    /// The event in words.
    pub title: String,
    /// The result.
    pub verdict: ScenarioVerdict,
    /// Each different outcome and how often it came, from the gravest.
    pub outcomes: Vec<String>,
    /// The runs that count.
    pub runs: Vec<RunReport>,
    /// The runs that do not count, because the machine was too busy.
    #[serde(default)]
    pub discarded: Vec<RunReport>,
}

/// One run of a scenario.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct RunReport {
    /// What has come of the event.
    #[serde(flatten)]
    pub outcome: RunOutcome,
    /// A sign that the machine was too busy. Such a run counts only if the cluster has recovered all the same.
    pub spoilt: Option<String>,
    /// How long the cluster was watched after the event.
    pub watched_seconds: f64,
    /// The name of its folder among the logs.
    pub logs: String,
    /// All that has happened.
    pub timeline: Vec<TimelineEntry>,
}

impl DrillReport {
    /// Returns the verdict as a headline says it.
    #[must_use]
    pub fn label(&self) -> &'static str {
        match self.verdict {
            DrillVerdict::Survives => "SURVIVES",
            DrillVerdict::Fails => "FAILS",
            DrillVerdict::Undecided => "UNDECIDED",
            // Before format 2.0, an undecided drill was stored as not drilled.
            DrillVerdict::NotDrilled if self.scenarios.iter().any(ScenarioReport::has_run) => "UNDECIDED",
            DrillVerdict::NotDrilled => "NOT DRILLED",
        }
    }
}

impl ScenarioVerdict {
    /// Returns it as a table says it.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Survived => "ok",
            Self::Blocked => "blocked",
            Self::Failed => "FAILED",
            Self::NotDrilled => "not drilled",
        }
    }
}

impl RunReport {
    pub(crate) fn gravest_problem(&self) -> Option<ProblemKind> {
        self.outcome.problems.first().map(|problem| problem.kind)
    }
}

impl ScenarioReport {
    /// `gaps` has the reason for each run that is missing. `may_block` says whether waiting is all that the cluster can do.
    pub(crate) fn new(
        scenario: Scenario,
        title: String,
        mut runs: Vec<RunReport>,
        mut gaps: Vec<String>,
        may_block: bool,
    ) -> Self {
        runs.sort_by_key(|run| (run.gravest_problem().is_none(), run.gravest_problem()));
        let verdict = match runs.first().and_then(RunReport::gravest_problem) {
            Some(problem) if !may_block || !problem.is_waiting() => ScenarioVerdict::Failed,
            _ if !gaps.is_empty() => ScenarioVerdict::NotDrilled,
            Some(_) => ScenarioVerdict::Blocked,
            None => ScenarioVerdict::Survived,
        };

        let mut outcomes = Vec::new();
        for group in group_alike(&runs) {
            let summary = &group[0].outcome.summary;
            outcomes.push(match runs.len() {
                1 => summary.clone(),
                // Only one run lasts until the loser has booted.
                _ if group[0].gravest_problem() == Some(ProblemKind::FenceLoop) && group.len() == 1 => {
                    format!("{summary}, in the run that waited for the fenced node to boot")
                }
                all => format!("{summary}, in {} of {all} runs", group.len()),
            });
        }
        gaps.dedup();
        outcomes.extend(gaps);
        Self { scenario, title, verdict, outcomes, runs, discarded: Vec::new() }
    }

    pub(crate) fn has_run(&self) -> bool {
        !self.runs.is_empty() || !self.discarded.is_empty()
    }

    /// Returns one run for each different outcome.
    #[must_use]
    pub fn typical_runs(&self) -> Vec<&RunReport> {
        group_alike(&self.runs).into_iter().map(|group| group[0]).collect()
    }

    pub(crate) fn gravest_problem(&self) -> Option<ProblemKind> {
        self.runs.iter().filter_map(RunReport::gravest_problem).min()
    }
}

/// Groups the runs with the same gravest problem, and those without any by their loser.
fn group_alike(runs: &[RunReport]) -> Vec<Vec<&RunReport>> {
    let mut groups: Vec<Vec<&RunReport>> = Vec::new();
    for run in runs {
        let is_alike = |other: &RunReport| {
            other.gravest_problem() == run.gravest_problem()
                && (run.gravest_problem().is_some()
                    || other.outcome.went_off.first() == run.outcome.went_off.first())
        };
        match groups.iter_mut().find(|group| is_alike(group[0])) {
            Some(group) => group.push(run),
            None => groups.push(vec![run]),
        }
    }
    groups
}
