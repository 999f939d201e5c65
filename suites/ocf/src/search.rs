//! Learns what an agent's service is, plays the cases, and shortens those that fail.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{bail, ensure};
use fencelab_host::{Limit, side_by_side};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde::Serialize;

use crate::facts::{self, State};
use crate::inside::{Case, Seen};
use crate::judge::{PROPERTIES, Violation, judge};
use crate::metadata::Metadata;
use crate::{Recipe, Step, sandbox};

/// The first three cover what ocf-tester does.
const CASES: [&str; 15] = [
    "validate-all unconfigured unknown probe monitor start monitor probe stop monitor start start monitor stop monitor stop monitor",
    "start notify demote promote monitor promote demote demote monitor reload monitor+monitor migrate_to",
    "uninstall meta-data probe stop start",
    "start crash monitor probe stop start monitor",
    "start reuse-pid monitor stop",
    "start freeze stop",
    "start uninstall monitor stop",
    "start+start monitor stop",
    "start+monitor monitor stop+monitor start stop+stop monitor",
    "start@50 monitor stop start",
    "start@75 monitor stop start",
    "start@90 monitor stop start",
    "start@100 monitor stop start",
    "start stop@60 monitor stop start",
    "start stop@90 monitor stop start",
];
const RANDOM: [&str; 14] = [
    "start",
    "start",
    "start",
    "stop",
    "stop",
    "monitor",
    "probe",
    "crash",
    "reuse-pid",
    "reload",
    "start+start",
    "start@",
    "stop@",
    "monitor@",
];
/// Removing one of these would break the agent itself.
const SHARED_PROGRAMS: [&str; 7] = ["sh", "bash", "dash", "python", "perl", "sleep", "busybox"];

/// A broken property, with the steps that show it.
#[derive(Debug, Serialize)]
pub struct Finding {
    /// The property.
    pub property: &'static str,
    /// The trouble under which it shows, or `none`.
    pub condition: String,
    /// What the agent does wrong.
    pub what: String,
    /// The steps, with commas between them.
    pub steps: String,
    /// Each step with its exit codes, the true state after it, and what the agent has printed.
    pub story: Vec<[String; 4]>,
    /// Why it is expected, if it is.
    pub expected: Option<String>,
}

/// The result for one agent.
#[derive(Debug, Default, Serialize)]
pub struct Outcome {
    /// Its name.
    pub agent: String,
    /// Its file.
    pub path: PathBuf,
    /// What its service consists of.
    pub service: BTreeSet<String>,
    /// The number of cases that were played.
    pub cases: usize,
    /// Why not all were.
    pub untested: Option<String>,
    /// What it does wrong, gravest first.
    pub findings: Vec<Finding>,
}

/// How to test.
pub struct Search<'a> {
    /// The timeout of each action.
    pub timeout: Duration,
    /// The only case to play, unless it is empty.
    pub steps: &'a [Step],
    /// The number of random cases after the fixed ones.
    pub random: usize,
    /// Their seed.
    pub seed: u64,
    /// Limits the sandboxes that run at the same time, for all agents together.
    pub jobs: Limit,
    /// Returns whether to end early.
    pub is_stopped: &'a (dyn Fn() -> bool + Sync),
    /// Is called after each sandbox.
    pub progress: &'a (dyn Fn() + Sync),
}

fn steps(text: &str) -> Vec<Step> {
    text.split(' ').map(|step| step.parse().expect("the steps in this file are valid")).collect()
}

impl Search<'_> {
    /// Tests one agent.
    #[must_use]
    pub fn test(&self, recipe: &Recipe) -> Outcome {
        let mut outcome = Outcome { agent: recipe.name(), path: recipe.path.clone(), ..Outcome::default() };
        outcome.untested = self.fill(recipe, &mut outcome).err().map(|error| format!("{error:#}"));
        outcome.findings.sort_by_key(|finding| {
            (PROPERTIES.iter().position(|(name, _)| *name == finding.property), finding.story.len())
        });
        outcome
    }

    fn play(&self, base: &Case, steps: Vec<Step>) -> anyhow::Result<(Case, Vec<Seen>)> {
        let case = Case { steps, ..base.clone() };
        let seen = self.jobs.run(|| {
            ensure!(!(self.is_stopped)(), "the run was interrupted");
            sandbox::play(&case, self.is_stopped)
        })?;
        (self.progress)();
        Ok((case, seen))
    }

    fn fill(&self, recipe: &Recipe, outcome: &mut Outcome) -> anyhow::Result<()> {
        let mut base = Case {
            recipe: recipe.clone(),
            timeout: self.timeout.max(Duration::from_secs(recipe.seconds.into())),
            ..Case::default()
        };
        let metadata = if recipe.lsb {
            Metadata::default()
        } else {
            Metadata::read(&self.play(&base, steps("meta-data"))?.1[1].metadata)
        };
        if !metadata.faults.is_empty() {
            let (condition, steps) = ("none".to_owned(), "meta-data".to_owned());
            outcome.findings.push(Finding {
                property: "metadata",
                condition,
                what: metadata.faults.join("; "),
                steps,
                story: Vec::new(),
                expected: None,
            });
        }
        self.learn(&mut base, &metadata)?;
        outcome.service.clone_from(&base.service);
        let (mut known, mut result) = (Vec::<(&str, String, BTreeSet<&str>)>::new(), Ok(()));
        let cases = self.cases(&base, &metadata).into_iter();
        for played in side_by_side(self.jobs.most(), cases, |steps| self.play(&base, steps)) {
            let Ok((case, seen)) = played.map_err(|error| result = Err(error)) else { continue };
            outcome.cases += 1;
            for violation in judge(&case, &metadata, &seen) {
                // All actions that an agent does not have share one cause.
                let action = if violation.property == "exit-codes" && !violation.what.ends_with("of 3") {
                    violation.action.replace("probe", "monitor")
                } else {
                    String::new()
                };
                let given = conditions(&case.steps[..violation.steps]);
                let is_given = |condition: &&str| {
                    given.contains(condition) || *condition == "crash" && given.contains("reuse-pid")
                };
                if !known
                    .iter()
                    .any(|it| (it.0, &it.1) == (violation.property, &action) && it.2.iter().all(is_given))
                {
                    let (finding, needed) = self.shorten(&case, &metadata, &seen, &violation);
                    known.push((violation.property, action, needed));
                    outcome.findings.push(finding);
                }
            }
        }
        result
    }

    fn learn(&self, base: &mut Case, metadata: &Metadata) -> anyhow::Result<()> {
        if let Some(needs) = &base.recipe.needs {
            bail!("it needs {needs}");
        }
        let (_, seen) = self.play(base, steps("start monitor stop start"))?;
        if seen[1].codes != [Some(0)] {
            let missing: String = metadata
                .required
                .iter()
                .filter(|name| !base.recipe.parameters.contains_key(*name))
                .map(|name| format!(" -o {name}=…"))
                .collect();
            ensure!(missing.is_empty(), "it needs parameters:{missing}");
            bail!("start fails with {}: {}", codes(&seen[1]), seen[1].reason);
        }
        base.service = facts::service([0, 1, 3, 4].map(|at| &seen[at].facts));
        ensure!(
            !base.service.is_empty(),
            "start succeeds, but no service can be seen; say with --alive how to see it"
        );
        base.forks = ["start", "monitor", "stop"]
            .iter()
            .zip(&seen[1..])
            .map(|(action, seen)| ((*action).to_owned(), seen.forks))
            .collect();
        let is_shared = |program: &PathBuf| {
            SHARED_PROGRAMS.iter().any(|name| {
                program
                    .to_string_lossy()
                    .trim_end_matches(|c: char| !c.is_alphabetic())
                    .ends_with(&format!("/{name}"))
            })
        };
        base.programs = seen[1].daemons.values().filter(|program| !is_shared(program)).cloned().collect();
        Ok(())
    }

    fn cases(&self, base: &Case, metadata: &Metadata) -> Vec<Vec<Step>> {
        if !self.steps.is_empty() {
            return vec![self.steps.to_vec()];
        }
        let mut dice = ChaCha8Rng::seed_from_u64(self.seed);
        let mut draw = |_| {
            RANDOM[dice.next_u32() as usize % RANDOM.len()]
                .replace('@', &format!("@{}", 30 + dice.next_u32() % 71))
        };
        let random = (0..self.random)
            .map(|_| steps(&((0..6).map(&mut draw).collect::<Vec<_>>().join(" ") + " monitor stop")));
        let applies = |step: &Step| match (step, step.calls().first().map(String::as_str)) {
            (Step::Reuse | Step::Freeze, _) => facts::has(&base.service, "process"),
            (_, Some("start" | "stop" | "monitor" | "probe" | "unknown") | None) => true,
            (_, Some(action @ ("reload" | "migrate_to"))) => metadata.has(action),
            (_, Some("promote" | "demote")) if !base.recipe.may_be_promoted() => false,
            _ => !base.recipe.lsb,
        };
        // Without a program to remove, this would only make the shell library deny that its tools exist.
        let fixed = CASES
            .iter()
            .filter(|case| !case.starts_with("start uninstall") || !base.programs.is_empty())
            .map(|case| steps(case));
        fixed.chain(random).map(|case| case.into_iter().filter(applies).collect()).collect()
    }

    /// Leaves out each step that a violation does not need. Returns the finding and its conditions.
    fn shorten(
        &self,
        case: &Case,
        metadata: &Metadata,
        seen: &[Seen],
        violation: &Violation,
    ) -> (Finding, BTreeSet<&'static str>) {
        let (mut steps, mut best) = (case.steps[..violation.steps].to_vec(), finding(case, seen, violation));
        let mut tries = |steps: &mut Vec<Step>, fewer: Vec<Step>| {
            let Some(Ok((case, seen))) =
                (self.steps.is_empty() && fewer.len() < steps.len()).then(|| self.play(case, fewer))
            else {
                return;
            };
            if let Some(again) = judge(&case, metadata, &seen).iter().find(|it| {
                (it.property, &it.action, it.steps)
                    == (violation.property, &violation.action, case.steps.len())
            }) {
                (best, *steps) = (finding(&case, &seen, again), case.steps);
            }
        };
        // Most steps only look, so it saves time to try without all of those first.
        let changes = |step: &&Step| {
            step.condition().is_some()
                || step.calls().iter().any(|action| action == "start" || action == "stop")
        };
        let fewer = steps[..steps.len() - 1].iter().filter(changes).chain(steps.last()).cloned().collect();
        tries(&mut steps, fewer);
        let mut before = usize::MAX;
        while steps.len() < before {
            before = steps.len();
            for at in (0..before - 1).rev() {
                let fewer = [&steps[..at], &steps[at + 1..]].concat();
                tries(&mut steps, fewer);
            }
        }
        (best, conditions(&steps))
    }
}

fn conditions(steps: &[Step]) -> BTreeSet<&'static str> {
    steps.iter().filter_map(Step::condition).collect()
}

fn codes(seen: &Seen) -> String {
    seen.codes
        .iter()
        .map(|code| code.map_or("no end".to_owned(), |code| format!("exit {code}")))
        .collect::<Vec<_>>()
        .join(", ")
}

fn finding(case: &Case, seen: &[Seen], violation: &Violation) -> Finding {
    let steps = &case.steps[..violation.steps];
    let state = |seen: &Seen| match State::of(&case.service, &seen.facts) {
        State::Partial => format!("only {}", Vec::from_iter(&case.service & &seen.facts).join(", ")),
        State::Running => "running".to_owned(),
        State::Stopped => "stopped".to_owned(),
    };
    Finding {
        property: violation.property,
        condition: Some(Vec::from_iter(conditions(steps)).join("+"))
            .filter(|text| !text.is_empty())
            .unwrap_or("none".to_owned()),
        what: format!("{} {}", violation.action, violation.what),
        steps: steps.iter().map(Step::to_string).collect::<Vec<_>>().join(","),
        story: steps
            .iter()
            .zip(&seen[1..])
            .map(|(step, seen)| [step.to_string(), codes(seen), state(seen), seen.reason.clone()])
            .collect(),
        expected: None,
    }
}
