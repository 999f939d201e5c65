//! Turns one repetition of a recorded action into a result of the suite.

use std::collections::BTreeMap;

use super::job::{Counterpart, ReplayJob, ReplaySettings};
use super::plug::PlugVerdict;
use super::verdict::ActionVerdict;
use crate::check::every_action::breach_class;
use crate::check::{origin, require_contact};
use crate::execution::loopback::ProcessEnvironment;
use crate::model::case::Case;
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::coverage::CaseKey;
use crate::model::finding::{Finding, Repetition};
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::suite::{RECORD_AGAIN, REGRESSION, Suite};
use crate::model::unrecorded::UnjudgedCase;
use crate::model::verdict::{Breach, CheckResult, PassEvidence};
use crate::runner::draft_proof::is_recorded_agent;
use crate::search::evidence::{BreachRate, FindingFacts};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// One repetition of a recorded action by one agent.
pub(super) struct RegressionTask {
    pub(super) pair: usize,
    pub(super) job: ReplayJob,
    pub(super) counterpart: Counterpart,
}

/// The result of one repetition.
pub(super) struct RepetitionResult {
    pub(super) result: CheckResult,
    pub(super) finding: Option<Finding>,
    pub(super) made_contact: bool,
    pub(super) clock: RunClock,
    pub(super) unjudged: Option<UnjudgedCase>,
}

impl RegressionTask {
    pub(super) fn key(&self) -> CaseKey {
        let counterpart = match self.counterpart {
            Counterpart::Replay => "replayed",
            Counterpart::Description => "described",
        };
        CaseKey::from_words([REGRESSION, &self.job.recorded.label, counterpart])
    }

    /// Repeats the action, or says why it could not be played.
    pub(super) fn repeat(
        &self,
        plan: &Plan,
        pair: &TestPair,
        processes: Option<&ProcessEnvironment>,
    ) -> Result<RepetitionResult, String> {
        let (case, played) = self.job.play(plan, processes, self.counterpart, &ReplaySettings::default())?;

        let invented = origin::invented_result(&case, &played);
        let unjudged = invented.as_ref().and_then(|result| origin::unjudged(&case, &played, [result]));
        let result = invented.unwrap_or_else(|| self.judge(pair, &case, &played));
        let finding = match &result {
            CheckResult::Broken(breach) => Some(self.finding(&case, &played, breach.clone())),
            _ => None,
        };
        Ok(RepetitionResult {
            result,
            finding,
            made_contact: played.run.made_contact,
            clock: played.clock,
            unjudged,
        })
    }

    fn judge(&self, pair: &TestPair, case: &Case, played: &PlayedCase) -> CheckResult {
        let (recorded, run) = (&self.job.recorded, &played.run);
        // After another dialogue, only the described device has plugs that show the harm.
        let (verdict, counterpart, symptom) = match self.counterpart {
            Counterpart::Replay => (
                ActionVerdict::on_replay(recorded, run, &PlugVerdict::new(recorded, case, run)),
                "the replayed transcript",
                Some(Symptom::DiffersFromRecording),
            ),
            Counterpart::Description => {
                (ActionVerdict::on_description(recorded, &case.plug, run), "the described device", None)
            }
        };

        match verdict {
            ActionVerdict::AsRecorded if recorded.action.is_offline() => {
                CheckResult::Held(PassEvidence::ActionWorked(recorded.action))
            }
            ActionVerdict::AsRecorded => require_contact(run, CheckResult::Held(PassEvidence::AsRecorded)),
            ActionVerdict::Undecided(_) if !run.made_contact => {
                CheckResult::not_exercised("the agent never contacted the device")
            }
            // Recording the same agent again would change nothing. Its run on the draft is still judged.
            ActionVerdict::Undecided(_) if is_recorded_agent(pair, &recorded.transcript.header) => {
                CheckResult::not_exercised("the replay cannot follow the recorded agent")
            }
            ActionVerdict::Undecided(_) => CheckResult::not_exercised(RECORD_AGAIN),
            ActionVerdict::Lies(lie) => CheckResult::Broken(Breach {
                evidence: format!(
                    "the recorded call ({}) was repeated against {counterpart}: {}",
                    recorded.label, lie.evidence
                ),
                ..lie
            }),
            ActionVerdict::Differs(difference) => CheckResult::Broken(Breach {
                property: Property::EveryAction,
                class: breach_class(recorded.action, &run.exit),
                evidence: format!(
                    "the recorded call ({}) was repeated against {counterpart}: {difference}",
                    recorded.label
                ),
                symptom,
            }),
        }
    }

    fn finding(&self, case: &Case, played: &PlayedCase, breach: Breach) -> Finding {
        let ReplayJob { device, subject, .. } = &self.job;
        let facts = FindingFacts {
            suite: Suite::Regression,
            check: Some(REGRESSION),
            spec: device,
            actual_spec: device,
            subject,
            case,
            run: &played.run,
            breach,
            rate: BreachRate::ONCE,
            unusual: BTreeMap::new(),
            cases: vec![self.key()],
        };

        let first = ending(case, played);
        let repetition =
            Repetition::new(&played.spec, case, RequiredRuns::Once, played, move |case, repeated| {
                ending(case, repeated) == first
            });
        Finding { repetition: (!subject.agent.is_builtin()).then_some(repetition), ..facts.into_finding() }
    }
}

/// Returns what another run must have in common with this one to confirm a finding.
fn ending(case: &Case, played: &PlayedCase) -> impl PartialEq + use<> {
    let run = &played.run;
    let divergence = run.device.as_ref().and_then(|device| Some(device.replay.as_ref()?.cause()?.kind));
    (run.exit.clone(), run.target.state_at(&case.plug, run.ended), divergence)
}
