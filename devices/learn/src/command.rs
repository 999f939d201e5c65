//! Learns a `[face.command]` from marked recordings of programs.
//!
//! A call whose answer follows the power is a status, and gets the recorded answer for each power. The call that comes just before
//! that answer changes is the order. All other calls get their recorded answer.

mod find;
mod write;

use std::sync::Arc;

use fencelab_devices::Device;
use fencelab_devices::protocol::command::recorded::{self, RecordedCall};
use fencelab_devices::spec::DeviceSpec;
use fencelab_verify::command::compare_calls;
use fencelab_verify::{Comparison, DifferenceWeight};

use self::find::{CallFindings, CallStep};
use crate::audit::{self, AuditedRequest, RequestPlayer};
use crate::call_player::{self, CallPlayer};
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::rehearsal::{self, AgentPart, PlayedPart, RequestRole};
use crate::story::{EvidenceLine, acts};

fn place(named: &NamedTranscript, call: &RecordedCall) -> EvidenceLine {
    EvidenceLine { file: named.name.as_str().into(), line: call.line }
}

pub(super) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let found = find::find(transcripts)?;
    let mut notes = Vec::new();
    let description = write::write(&found, transcripts, options, &mut notes)?;
    let spec = description.load()?;
    notes.sort_by_key(|note| note.certainty);
    let mut proof = check(&spec, transcripts)?;
    rehearse(&spec, &found, &mut proof);
    Ok(LearnedDevice { toml: description.text(), recorded: None, notes, proof, spec })
}

/// Makes the calls of the recorded agent, for the recorded plug and for another one.
fn rehearse(spec: &DeviceSpec, found: &CallFindings, proof: &mut EvidenceCheck) {
    let Some((spec, index)) = call_player::without_login(spec) else { return };
    let role = |step: &CallStep| RequestRole::new(found.orders.contains_key(&step.key), step.shows.is_some());
    let parts = found.runs.iter().map(|run| AgentPart {
        act: &run.act,
        plug: run.plug(),
        requests: run.steps.iter().map(|step| (role(step), step)).collect(),
    });
    let play = |device: Device, steps: &[(RequestRole, &CallStep)], [recorded, plug]: [&str; 2]| {
        let mut player = CallPlayer::new(device, index);
        let mut answers = Vec::new();
        for (_, step) in steps {
            let mut call = step.recorded.clone();
            // The plug is a whole argument, or the value of one such as `--plug=NAME`.
            let names_plug = |word: &&mut String| {
                word.strip_suffix(recorded).is_some_and(|prefix| prefix.is_empty() || prefix.ends_with('='))
            };
            if step.key.names_plug()
                && let Some(word) = call.call.arguments.iter_mut().find(names_plug)
            {
                word.replace_range(word.len() - recorded.len().., plug);
            }
            answers.extend(call_player::describe(player.ask(&call).as_ref()).into_bytes());
        }
        Some(PlayedPart { device: player.device, answers, refused: None })
    };
    rehearsal::run(&Arc::new(spec), &parts.collect::<Vec<_>>(), play, proof);
}

/// Makes each recorded call of a device, and compares the answers.
pub(super) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let unspoken = || LearnError::Unspoken { device: spec.id.clone(), protocol: "command".to_owned() };
    let mut proof = EvidenceCheck::default();
    let mut remarks = Comparison::default();
    for named in transcripts {
        for compared in compare_calls(spec, named, &mut remarks).ok_or_else(unspoken)? {
            proof.asked += 1;
            let Some(weight) = compared.difference else {
                proof.agreed += 1;
                continue;
            };
            proof.differences.push(AnswerDifference {
                place: place(named, &compared.recorded),
                request: compared.recorded.call.to_string(),
                recorded: call_player::describe(compared.recorded.answer.as_ref().map(|(_, answer)| answer)),
                learnt: call_player::describe(compared.emulated.as_ref()),
                power: weight == DifferenceWeight::Switching,
            });
        }
    }
    proof.excluded = remarks.notes;
    Ok(proof)
}

impl RequestPlayer for CallPlayer {
    type Request = RecordedCall;

    fn device(&mut self) -> &mut Device {
        &mut self.device
    }

    fn play(&mut self, recorded: &RecordedCall) {
        self.ask(recorded);
    }
}

/// Adds a difference for each call that switches more than its mark allows.
pub(super) fn audit(spec: &Arc<DeviceSpec>, transcripts: &[NamedTranscript], proof: &mut EvidenceCheck) {
    let Some((spec, index)) = call_player::without_login(spec) else { return };
    let spec = Arc::new(spec);
    for named in transcripts {
        let audited = |request: RecordedCall| AuditedRequest {
            place: place(named, &request),
            name: request.call.to_string(),
            request,
        };
        let requests: Vec<_> = recorded::calls(&named.transcript).into_iter().map(audited).collect();
        let acts = acts(&named.name.as_str().into(), &named.transcript);
        audit::run(&spec, &acts, &requests, |device| CallPlayer::new(device, index), proof);
    }
}
