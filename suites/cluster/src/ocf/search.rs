//! Learns what an agent's service is, plays the cases, and shortens those that fail.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use crate::simulation::{SearchReport, SeededDice, ShrinkStrategy, shrink};
use fencelab_host::Semaphore;
use serde::{Deserialize, Serialize};

use crate::ocf::action::ExitCode;
use crate::ocf::facts::{self, ServiceState};
use crate::ocf::inside::{OcfCase, StepObservation};
use crate::ocf::judge::{ActionFault, PropertyViolation, judge};
use crate::ocf::metadata::OcfMetadata;
use crate::ocf::sandbox::{self, SandboxError};
use crate::ocf::{CaseStep, FindingCondition, OcfAction, OcfProperty, Recipe};

/// The fixed cases. The first three cover what ocf-tester does.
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
/// The steps that random cases are drawn from. An `@` gets a random percentage from 30 to 100.
const RANDOM_STEPS: [&str; 14] = [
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
/// The programs that `uninstall` never removes, because the agent itself needs them.
const SHARED_PROGRAMS: [&str; 7] = ["sh", "bash", "dash", "python", "perl", "sleep", "busybox"];

/// The reason why an agent was not tested completely.
#[derive(Debug, thiserror::Error)]
enum SkipReason {
    #[error(transparent)]
    Sandbox(#[from] SandboxError),
    #[error("it needs {0}")]
    Needs(String),
    #[error("it needs parameters:{}", .0.iter().map(|name| format!(" -o {name}=…")).collect::<String>())]
    Parameters(Vec<String>),
    #[error("start fails with {codes}: {reason}")]
    StartFails { codes: String, reason: String },
    #[error("start succeeds, but no service can be seen; say with --alive how to see it")]
    NoService,
}

/// A property that an agent has broken, with the steps that show it, as it appears in reports.
#[derive(Debug, Deserialize, Serialize)]
pub struct OcfFinding {
    /// The property.
    pub property: OcfProperty,
    /// The condition under which it appears, or `none`.
    pub condition: String,
    /// What the agent does wrong.
    pub what: String,
    /// The steps, with commas between them.
    pub steps: String,
    /// Each step with its exit codes, the true state after it, and what the agent has printed.
    pub story: Vec<[String; 4]>,
    /// The reason from the file of expected findings, if it is listed there.
    pub expected: Option<String>,
}

/// The result of testing one agent.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct AgentReport {
    /// Its name.
    pub agent: String,
    /// Its file.
    pub path: PathBuf,
    /// The facts that make up its service.
    pub service: BTreeSet<String>,
    /// The number of cases that were played.
    pub cases: usize,
    /// The reason why not all cases were played.
    pub untested: Option<String>,
    /// The properties that no case could have broken. The first reports lack them.
    #[serde(default)]
    pub not_observed: BTreeSet<OcfProperty>,
    /// Its findings, the most severe first.
    pub findings: Vec<OcfFinding>,
}

impl SearchReport for AgentReport {
    fn agent(&self) -> &str {
        &self.agent
    }

    fn has_checked(&self, property: &str) -> bool {
        self.untested.is_none() && self.not_observed.iter().all(|unobserved| unobserved.name() != property)
    }

    fn mark_expected(&mut self, property: &str, accepted: impl Fn(&str) -> bool, reason: &str) -> bool {
        let mut is_found = false;
        for finding in &mut self.findings {
            if finding.property.name() == property && accepted(&finding.condition) {
                finding.expected = Some(reason.to_owned());
                is_found = true;
            }
        }
        is_found
    }
}

/// The settings of a search, with which any number of agents can be tested.
pub struct OcfSearch<'a> {
    /// The timeout of each action.
    pub timeout: Duration,
    /// The only case to play, unless it is empty.
    pub steps: &'a [CaseStep],
    /// The number of random cases after the fixed ones.
    pub random: usize,
    /// Their seed.
    pub seed: u64,
    /// Limits the sandboxes that run at the same time, for all agents together.
    pub jobs: Semaphore,
    /// Returns whether to end early.
    pub is_stopped: &'a (dyn Fn() -> bool + Sync),
    /// A function that is called after each sandbox.
    pub progress: &'a (dyn Fn() + Sync),
}

fn steps(text: &str) -> Vec<CaseStep> {
    text.split(' ').map(|step| step.parse().expect("the steps in this file are valid")).collect()
}

impl OcfSearch<'_> {
    /// Tests one agent.
    #[must_use]
    pub fn test(&self, recipe: &Recipe) -> AgentReport {
        let mut outcome = AgentReport {
            agent: recipe.name(),
            path: recipe.path.clone(),
            not_observed: OcfProperty::ALL.iter().copied().collect(),
            ..AgentReport::default()
        };
        outcome.untested = self.run_cases(recipe, &mut outcome).err().map(|error| error.to_string());
        outcome.findings.sort_by_key(|finding| (finding.property, finding.story.len()));
        outcome
    }

    fn play(
        &self,
        base: &OcfCase,
        steps: Vec<CaseStep>,
    ) -> Result<(OcfCase, Vec<StepObservation>), SandboxError> {
        let case = OcfCase { steps, ..base.clone() };
        let observations = self.jobs.run(|| sandbox::play(&case, self.is_stopped))?;
        (self.progress)();
        Ok((case, observations))
    }

    /// Plays and judges all cases, and records the results in `outcome`.
    fn run_cases(&self, recipe: &Recipe, outcome: &mut AgentReport) -> Result<(), SkipReason> {
        let mut base = OcfCase {
            recipe: recipe.clone(),
            timeout: self.timeout.max(Duration::from_secs(recipe.seconds.into())),
            ..OcfCase::default()
        };
        let metadata = if recipe.lsb {
            OcfMetadata::default()
        } else {
            let (_, observations) = self.play(&base, steps("meta-data"))?;
            outcome.not_observed.remove(&OcfProperty::Metadata);
            OcfMetadata::parse(&observations[1].metadata)
        };
        if !metadata.faults.is_empty() {
            let condition = "none".to_owned();
            let steps = "meta-data".to_owned();
            outcome.findings.push(OcfFinding {
                property: OcfProperty::Metadata,
                condition,
                what: metadata.faults.join("; "),
                steps,
                story: Vec::new(),
                expected: None,
            });
        }
        self.learn_service(&mut base, &metadata)?;
        outcome.service.clone_from(&base.service);

        // The cause of each finding so far, with the conditions that it needs. A violation gives a new finding unless
        // one of these has the same cause, and needs only conditions that the violation has too.
        let mut known = Vec::<(ViolationCause, BTreeSet<FindingCondition>)>::new();
        let mut result = Ok(());
        let cases = self.cases(&base, &metadata).into_iter();
        for played in
            fencelab_base::parallel::map(self.jobs.permits(), cases, |steps| self.play(&base, steps))
        {
            let (case, observations) = match played {
                Ok(played) => played,
                Err(error) => {
                    result = Err(error.into());
                    continue;
                }
            };
            outcome.cases += 1;
            let judged = judge(&case, &metadata, &observations);
            outcome.not_observed.retain(|property| !judged.observed.contains(property));
            for violation in judged.violations {
                let mut given = conditions(&case.steps[..violation.steps]);
                // Reusing the ids of a service includes its crash.
                if given.contains(&FindingCondition::ReusePid) {
                    given.insert(FindingCondition::Crash);
                }
                if !known
                    .iter()
                    .any(|(other, needed)| *other == cause(&violation) && needed.is_subset(&given))
                {
                    let (finding, needed) = self.shorten(&case, &metadata, &observations, &violation);
                    known.push((cause(&violation), needed));
                    outcome.findings.push(finding);
                }
            }
        }
        result
    }

    /// Finds out what the service consists of, by starting it twice, and stores that in `base`.
    fn learn_service(&self, base: &mut OcfCase, metadata: &OcfMetadata) -> Result<(), SkipReason> {
        if let Some(needs) = &base.recipe.needs {
            return Err(SkipReason::Needs(needs.clone()));
        }
        let (_, observations) = self.play(base, steps("start monitor stop start"))?;
        // Observation 0 is from before the first step, and observation N from after step N.
        if observations[1].codes != [Some(ExitCode::Success)] {
            let mut missing = metadata.required.clone();
            missing.retain(|name| !base.recipe.parameters.contains_key(name));
            return Err(if missing.is_empty() {
                SkipReason::StartFails {
                    codes: codes(&observations[1]),
                    reason: observations[1].reason.clone(),
                }
            } else {
                SkipReason::Parameters(missing)
            });
        }
        // These are the facts before the start, after it, after the stop, and after the second start.
        base.service = facts::infer_service([0, 1, 3, 4].map(|at| &observations[at].facts));
        if base.service.is_empty() {
            return Err(SkipReason::NoService);
        }
        let forks = observations[1..].iter().map(|observation| observation.forks);
        base.forks = [OcfAction::Start, OcfAction::Monitor, OcfAction::Stop].into_iter().zip(forks).collect();
        // A version at the end of the name is ignored, as in `python3.11`.
        let is_shared = |program: &PathBuf| {
            SHARED_PROGRAMS.iter().any(|name| {
                program
                    .to_string_lossy()
                    .trim_end_matches(|c: char| !c.is_alphabetic())
                    .ends_with(&format!("/{name}"))
            })
        };
        base.programs =
            observations[1].daemons.values().filter(|program| !is_shared(program)).cloned().collect();
        Ok(())
    }

    /// Returns the fixed and the random cases, without the steps that do not apply to this agent.
    fn cases(&self, base: &OcfCase, metadata: &OcfMetadata) -> Vec<Vec<CaseStep>> {
        if !self.steps.is_empty() {
            return vec![self.steps.to_vec()];
        }
        let mut dice = SeededDice::new(self.seed);
        let mut draw = |_| dice.pick(&RANDOM_STEPS).replace('@', &format!("@{}", 30 + dice.below(71)));
        let random = (0..self.random)
            .map(|_| steps(&((0..6).map(&mut draw).collect::<Vec<_>>().join(" ") + " monitor stop")));
        let applies = |step: &CaseStep| match (step, step.calls().first()) {
            // These two troubles need a service with a process.
            (CaseStep::Reuse | CaseStep::Freeze, _) => facts::has(&base.service, "process"),
            // The basic actions apply to every agent, and so do the steps without a call.
            (
                _,
                Some(
                    OcfAction::Start
                    | OcfAction::Stop
                    | OcfAction::Monitor
                    | OcfAction::Probe
                    | OcfAction::Unknown,
                )
                | None,
            ) => true,
            (_, Some(action @ (OcfAction::Reload | OcfAction::MigrateTo))) => metadata.has(*action),
            (_, Some(OcfAction::Promote | OcfAction::Demote)) if !base.recipe.may_be_promoted() => false,
            // An init script has none of the other actions.
            _ => !base.recipe.lsb,
        };
        // The case `start uninstall …` is left out if there is no program to remove. It would only make the shell
        // library deny that its tools exist.
        let fixed = CASES
            .iter()
            .filter(|case| !case.starts_with("start uninstall") || !base.programs.is_empty())
            .map(|case| steps(case));
        fixed.chain(random).map(|case| case.into_iter().filter(applies).collect()).collect()
    }

    /// Leaves out each step that a violation does not need. Returns the finding and its conditions.
    fn shorten(
        &self,
        case: &OcfCase,
        metadata: &OcfMetadata,
        observations: &[StepObservation],
        violation: &PropertyViolation,
    ) -> (OcfFinding, BTreeSet<FindingCondition>) {
        let steps = &case.steps[..violation.steps];
        let mut best = (finding(case, observations, violation), conditions(steps));
        // The last step shows the violation, so it stays. Steps that the user gave are played only as they are.
        if !self.steps.is_empty() {
            return best;
        }
        let Some((last, earlier)) = steps.split_last() else { return best };
        // This plays other steps before the last one. If the last step then still shows the violation, it stores that
        // run in `best` and returns true.
        let mut fails = |earlier: &[CaseStep]| {
            let fewer = earlier.iter().chain([last]).cloned().collect();
            let Ok((case, observations)) = self.play(case, fewer) else { return false };
            let judged = judge(&case, metadata, &observations);
            let Some(repeated) = judged.violations.iter().find(|found| {
                (found.property, found.action, found.steps)
                    == (violation.property, violation.action, case.steps.len())
            }) else {
                return false;
            };
            best = (finding(&case, &observations, repeated), conditions(&case.steps));
            true
        };
        // Most steps change nothing, so it saves time to try without all of those first.
        let changes = |step: &&CaseStep| {
            step.condition().is_some()
                || step.calls().iter().any(|action| matches!(action, OcfAction::Start | OcfAction::Stop))
        };
        let changing: Vec<CaseStep> = earlier.iter().filter(changes).cloned().collect();
        let start =
            if changing.len() < earlier.len() && fails(&changing) { changing } else { earlier.to_vec() };
        shrink(start, ShrinkStrategy::RepeatedPasses, fails);
        best
    }
}

/// The key by which violations are grouped. Those with the same key are one finding.
type ViolationCause = (OcfProperty, Option<OcfAction>);

fn cause(violation: &PropertyViolation) -> ViolationCause {
    let action = match (violation.property, violation.fault, violation.action) {
        // All actions that an agent does not have share one cause.
        (_, ActionFault::WrongCode { right: ExitCode::Unimplemented, .. }, _) => None,
        (OcfProperty::ExitCodes, _, OcfAction::Probe) => Some(OcfAction::Monitor),
        (OcfProperty::ExitCodes, _, action) => Some(action),
        // Only wrong exit codes are told apart by their action.
        _ => None,
    };
    (violation.property, action)
}

fn conditions(steps: &[CaseStep]) -> BTreeSet<FindingCondition> {
    steps.iter().filter_map(CaseStep::condition).collect()
}

fn codes(observation: &StepObservation) -> String {
    observation
        .codes
        .iter()
        .map(|code| code.map_or("no end".to_owned(), |code| format!("exit {code}")))
        .collect::<Vec<_>>()
        .join(", ")
}

fn finding(case: &OcfCase, observations: &[StepObservation], violation: &PropertyViolation) -> OcfFinding {
    let steps = &case.steps[..violation.steps];
    let state =
        |observation: &StepObservation| match ServiceState::from_facts(&case.service, &observation.facts) {
            ServiceState::Partial => {
                format!("only {}", Vec::from_iter(&case.service & &observation.facts).join(", "))
            }
            ServiceState::Running => "running".to_owned(),
            ServiceState::Stopped => "stopped".to_owned(),
        };
    let names = Vec::from_iter(conditions(steps).into_iter().map(FindingCondition::name));
    OcfFinding {
        property: violation.property,
        condition: if names.is_empty() { "none".to_owned() } else { names.join("+") },
        what: format!("{} {}", violation.action, violation.fault),
        steps: steps.iter().map(CaseStep::to_string).collect::<Vec<_>>().join(","),
        story: steps
            .iter()
            .zip(&observations[1..])
            .map(|(step, after)| [step.to_string(), codes(after), state(after), after.reason.clone()])
            .collect(),
        expected: None,
    }
}
