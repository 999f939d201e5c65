//! Asks an agent for a plug that does not exist, against the recording of that question.
//!
//! A draft that only replays has no case for a missing plug, so this recording has the only refusal of the real device.

use super::regression::{RecordedAction, ReplayJob, SecondPlug, TRIAL};
use crate::exec::loopback::ProcessEnvironment;
use crate::model::run::AgentExit;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The value of [`TRIAL`] in such a recording.
const MISSING_PLUG: &str = "missing-plug";

/// Returns a trouble if the agent takes the device's refusal for "off".
pub(super) fn check(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
) -> Option<UntestedPart> {
    if pair.subject.command.is_some() || pair.spec.left_out_faults().is_empty() {
        return None;
    }
    let recorded = find_recording(pair)?;
    let (file, plug) = (recorded.file.clone(), recorded.plug.clone()?);

    let job = ReplayJob::new(&pair.spec, &pair.subject, recorded);
    let only_plug = SecondPlug { name: plug.clone(), statuses: Vec::new() };
    let (case, played) = job.play_for_plug(plan, processes, &only_plug, &plug).ok()?;
    if played.run.exit != AgentExit::Code(2) || case.flag("missing_as_off") {
        return None;
    }

    let why = format!(
        "the agent reports \"off\" for a plug that does not exist ({file}), so a mistake in the host map would count \
         as a successful fencing. Make the agent fail if the device refuses the request"
    );
    let agent = pair.subject.agent.to_string();
    Some(UntestedPart::of_pair(UntestedReason::Other, &agent, &pair.spec.id, &why).with_subject(MISSING_PLUG))
}

fn find_recording(pair: &TestPair) -> Option<RecordedAction> {
    let folder = &pair.spec.folder;
    folder.names().into_iter().filter(|file| file.ends_with(".jsonl")).find_map(|file| {
        let transcript = folder.transcript(&file).ok()?;
        transcript.header.extra.get(TRIAL).filter(|trial| *trial == MISSING_PLUG)?;
        RecordedAction::all_in(&file, &transcript, &pair.spec).into_iter().next()
    })
}
