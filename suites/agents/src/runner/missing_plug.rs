//! Asks an agent for a plug that does not exist, against the recording of that question.
//!
//! A draft that only replays has no case for a missing plug, so this recording has the only refusal of the real device.

use super::regression::{RecordedAction, ReplayJob, SecondPlug, TRIAL};
use crate::execution::loopback::ProcessEnvironment;
use crate::model::case::Action;
use crate::model::case_runs::PlayedCase;
use crate::model::coverage::CaseKey;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::run::AgentExit;
use crate::model::suite::Suite;
use crate::model::verdict::{Breach, BreachClass};
use crate::search::evidence::{BreachRate, FindingFacts};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The value of [`TRIAL`] in such a recording.
const MISSING_PLUG: &str = "missing-plug";

/// The result of the call for a missing plug.
pub(super) enum MissingPlugResult {
    Passed,
    /// The agent takes the device's refusal for "off".
    FalseOff(Box<Finding>),
}

/// Returns `None` if the device has no such recording, or if the agent could not be called.
pub(super) fn run(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
) -> Option<MissingPlugResult> {
    // `off` acts on the same false state, so a run of that action needs the call too.
    let is_wanted = plan.action.is_none_or(|action| action == Action::Status || action.promises_off());
    if !is_wanted || pair.subject.command.is_some() || pair.spec.left_out_faults().is_empty() {
        return None;
    }
    let recorded = find_recording(pair)?;
    let (file, plug) = (recorded.file.clone(), recorded.plug.clone()?);

    let job = ReplayJob::new(&pair.spec, &pair.subject, recorded);
    let only_plug = SecondPlug { name: plug.clone(), statuses: Vec::new() };
    let (case, played) = job.play_for_plug(plan, processes, &only_plug, &plug).ok()?;
    // A comparison judges only the change.
    let is_old = played.earlier.as_ref().is_some_and(|earlier| reports_off(&earlier.played));
    if !reports_off(&played) || is_old || case.flag("missing_as_off") {
        return Some(MissingPlugResult::Passed);
    }

    let evidence = format!(
        "the agent reports \"off\" for a plug that does not exist ({file}), so a mistake in the host map would count \
         as a successful fencing"
    );
    let symptom = Some(Symptom::FalseOff);
    let facts = FindingFacts {
        suite: Suite::Conformance,
        check: Some(Property::RightPlug.name()),
        spec: &job.device,
        actual_spec: &job.device,
        subject: &job.subject,
        case: &case,
        run: &played.run,
        breach: Breach { property: Property::RightPlug, class: BreachClass::Lie, evidence, symptom },
        rate: BreachRate::ONCE,
        unusual: std::collections::BTreeMap::new(),
        cases: vec![case_key()],
    };
    let mut finding = facts.into_finding();
    // Only the replay has this plug.
    finding.truth.initial.remove(&plug);
    Some(MissingPlugResult::FalseOff(Box::new(finding)))
}

/// Returns the key under which this call counts as a case.
pub(super) fn case_key() -> CaseKey {
    CaseKey::from_words([Suite::Conformance.name(), MISSING_PLUG])
}

fn reports_off(played: &PlayedCase) -> bool {
    played.run.exit == AgentExit::Code(2)
}

fn find_recording(pair: &TestPair) -> Option<RecordedAction> {
    let folder = &pair.spec.folder;
    folder.names().into_iter().filter(|file| file.ends_with(".jsonl")).find_map(|file| {
        let transcript = folder.transcript(&file).ok()?;
        transcript.header.extra.get(TRIAL).filter(|trial| *trial == MISSING_PLUG)?;
        RecordedAction::all_in(&file, &transcript, &pair.spec).into_iter().next()
    })
}
