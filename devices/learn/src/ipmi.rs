//! Learns a BMC: its identity, how it opens sessions, and where its power commands differ from the
//! specification.
//!
//! The specification says which command switches and which bit reports, so marks are not needed here.

mod access;
mod audit;
mod delays;
mod rules;
mod write;

pub(crate) use power::first_reading;
pub(crate) use proof::send_writes;

use std::sync::Arc;

use self::access::BmcAccess;
pub(crate) use self::audit::audit;
use self::power::PowerHistory;
use self::read::IpmiEvidence;
use self::write::{BmcModel, OrderDelays};
use crate::description::Description;
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::error::LearnError;
use crate::note::{Certainty, LearnNote};
use crate::{timing, trial};
use fencelab_devices::IpmiFace;
use fencelab_devices::protocol::ipmi::recorded::RecordedAnswers;
use fencelab_devices::spec::DeviceSpec;
use fencelab_player::ipmi::{power, proof, read};

/// Learns a device from IPMI transcripts.
pub(crate) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let recordings = read_all(&trial::without_trials(transcripts))?;
    let mut notes = Vec::new();
    let access = BmcAccess::from_recordings(&recordings, &mut notes);
    let history = PowerHistory::from_recordings(&recordings);
    let mut rules = rules::orders(&history, &mut notes);
    rules.extend(rules::others(&recordings, &mut notes));
    let delays = write::delays(&history);
    describe(&history, &delays, &mut notes);
    let shapes = write::has_shapes(&history);
    let found = BmcModel { access: &access, history: &history, rules: &rules, delays: &delays, shapes };
    let description = write::write(&found, transcripts, options);
    let spec = spec(&description, transcripts)?;
    let proof = proof::prove(&spec, &recordings, &history);
    notes.sort_by_key(|note| note.certainty);
    Ok(LearnedDevice { toml: description.text(), recorded: None, notes, proof, spec })
}

/// Sends the recorded commands to a described device, and compares the answers.
pub(crate) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    if spec.endpoint::<IpmiFace>().is_none() {
        return Err(LearnError::Unspoken { device: spec.id.clone(), protocol: "ipmi".to_owned() });
    }
    let recordings = read_all(&trial::without_trials(transcripts))?;
    let history = PowerHistory::from_recordings(&recordings);
    Ok(proof::prove(spec, &recordings, &history))
}

/// Reads all transcripts.
fn read_all(transcripts: &[NamedTranscript]) -> Result<Vec<IpmiEvidence>, LearnError> {
    let recordings: Vec<IpmiEvidence> = transcripts
        .iter()
        .map(|named| IpmiEvidence::from_transcript(&named.name, &named.transcript))
        .collect();
    if recordings.iter().all(|recording| recording.script.sessions.is_empty()) {
        let file = transcripts.first().map(|named| named.name.clone()).unwrap_or_default();
        return Err(LearnError::NoCommands { file });
    }
    Ok(recordings)
}

/// Adds notes on what was learnt about power, and on what is missing.
fn describe(history: &PowerHistory, delays: &OrderDelays, notes: &mut Vec<LearnNote>) {
    let statuses = history.statuses.iter().filter(|status| status.answer.is_ok()).map(|status| &status.place);
    if history.statuses.is_empty() {
        let text = "the power state was never queried (Get Chassis Status); record `ipmitool … power status`";
        notes.push(LearnNote::new(Certainty::Unknown, "status", text));
    } else {
        let text = "the chassis status says whether the power is on";
        notes.push(LearnNote::new(Certainty::Certain, "status", text).with_evidence(statuses));
    }
    for (code, place) in history.refusals() {
        let meaning = fencelab_wire::ipmi::CompletionCode(code).meaning();
        let text = format!(
            "the device sometimes refused Get Chassis Status: {meaning} (0x{code:02x}); \
             the cause is unknown, so the draft never refuses it"
        );
        notes.push(LearnNote::new(Certainty::Unknown, "status", text).with_evidence([place]));
    }
    for (what, delay) in [
        ("switching off", &delays.off),
        ("switching on", &delays.on),
        ("a soft shutdown", &delays.soft_off),
        ("a power cycle", &delays.cycle),
    ] {
        if let Some(delay) = delay {
            notes.push(timing::note(what, delay));
        }
    }
    for (action, delay) in [("off", &delays.off), ("on", &delays.on)] {
        if delay.is_none() {
            let text = format!(
                "no power {action} was recorded; the draft follows the IPMI specification and switches \
                 immediately. Record `ipmitool … power {action}` and then `ipmitool … power status`"
            );
            notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
        }
    }
}

/// Loads the draft as a device. The recorded answers are added directly, because they are not in a file yet.
fn spec(
    description: &Description<'_>,
    transcripts: &[NamedTranscript],
) -> Result<Arc<DeviceSpec>, LearnError> {
    let parsed = description.load()?;
    let mut recorded = RecordedAnswers::default();
    for named in transcripts {
        recorded
            .add(&named.transcript)
            .map_err(|what| LearnError::Damaged { file: named.name.clone(), what })?;
    }
    let recorded = Arc::new(recorded);
    let mut spec = DeviceSpec::clone(&parsed);
    for face in &mut spec.faces {
        if let Some(mut ipmi_face) = face.downcast_ref::<IpmiFace>().cloned() {
            ipmi_face.recorded = Arc::clone(&recorded);
            *face = Arc::new(ipmi_face);
        }
    }
    Ok(Arc::new(spec))
}
