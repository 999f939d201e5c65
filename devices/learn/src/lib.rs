//! Learns an emulated device from recordings: which requests switch a plug, which report its power, how plugs
//! are numbered, and how long switching takes.
//!
//! [`learn`] is a pure function. It takes transcripts, and returns the text of a `device.toml` and the table
//! of recorded objects. Notes say how certain each result is and what is unknown. Every recorded request is
//! also sent to the learnt device, and the answers are compared. `devices/learn/README.md` explains its decisions.
//!
//! Such a draft is a template, which generalises to other plugs. A [`ReplayDraft`] is the draft that does not.
//!
//! The core (`knowledge`, `follow`, and the player's `story`) knows exchanges of fields and marked actions, but no
//! protocol. Each protocol's module converts its transcripts into that common model, and writes the results as its endpoint.

mod agent_reports;
mod amendments;
mod answer_times;
mod audit;
mod call;
mod command;
mod console;
mod description;
mod device;
mod dialogue;
mod error;
mod escape;
mod evidence;
mod follow;
mod http;
mod ipmi;
mod job_device;
mod job_marks;
mod knowledge;
mod note;
mod only_plug;
mod places;
mod recorded_job;
mod redfish;
mod rehearsal;
mod renaming;
mod replay_draft;
mod ribcl;
pub mod sandbox;
mod snmp;
mod timing;
mod values;

use fencelab_player::{call_player, difference, story, trial};

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::protocol::console::replay as console_replay;
use fencelab_devices::spec::DeviceSpec;

pub use amendments::TriedState;
pub use device::{
    EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript, RECORDED, StateWords, holds_device,
};
pub use difference::AnswerDifference;
pub use error::LearnError;
pub use evidence::EvidenceFit;
pub use job_device::JobDevice;
pub use job_marks::{KnownDevices, complete_marks, devices_switched_by};
pub use note::{Certainty, LearnNote};
pub use recorded_job::RecordedJob;
pub use renaming::{PlugNames, RENAMED_VARIANT};
pub use replay_draft::{MAY_SWITCH_OTHERS, ReplayDraft, ReplayDraftError};
pub use ribcl::ribcl_carrier;
pub use story::EvidenceLine;

use device::evidence_name;

/// Learns a device from its transcripts, which must be in the order in which they were recorded.
///
/// # Errors
/// Nothing can be learnt. The error says which recording is missing.
pub fn learn(transcripts: &[NamedTranscript], options: &LearnOptions) -> Result<LearnedDevice, LearnError> {
    if transcripts.is_empty() {
        return Err(LearnError::Nothing);
    }
    let mut names = BTreeSet::new();
    for named in transcripts {
        if !names.insert(evidence_name(&named.name)) {
            return Err(LearnError::SameName(evidence_name(&named.name).to_owned()));
        }
    }
    let mut learned = best_draft(&answer_times::without_invented(transcripts), options)?;
    add_surroundings(&mut learned, transcripts);
    let is_missing = |plug: &&String| learned.spec.plant.plugs.iter().all(|(name, _)| name != *plug);
    if let Some(plug) = options.plugs.iter().find(is_missing) {
        return Err(LearnError::NoSuchPlug(plug.clone()));
    }
    learned.check_evidence(transcripts)?;
    Ok(learned)
}

/// Adds what all drafts take over unchanged: the answer times, the call of the agent, and its sandbox.
fn add_surroundings(learned: &mut LearnedDevice, transcripts: &[NamedTranscript]) {
    answer_times::add(learned, transcripts);
    call::add(learned, transcripts);
    sandbox::add(learned, transcripts);
}

/// Learns from the marks as they are. If that fails, the agent's `status` may have a wrong exit code.
fn best_draft(transcripts: &[NamedTranscript], options: &LearnOptions) -> Result<LearnedDevice, LearnError> {
    let as_marked = draft(transcripts, options);
    if as_marked.as_ref().is_ok_and(|learned| learned.proof.serves()) {
        return as_marked;
    }

    let Some((corrected, note)) = agent_reports::with_expected_statuses(transcripts) else {
        return as_marked;
    };
    match draft(&corrected, options) {
        Ok(mut learned) if learned.proof.serves() || as_marked.is_err() => {
            learned.notes.push(note);
            learned.notes.sort_by_key(|note| note.certainty);
            Ok(learned)
        }
        _ => as_marked,
    }
}

fn draft(transcripts: &[NamedTranscript], options: &LearnOptions) -> Result<LearnedDevice, LearnError> {
    // An agent that does not work on the Redfish template, which needs TLS, has shown where it reads the state.
    if options.state_words.is_none() && redfish::is_spoken_in(transcripts) {
        return redfish::learn(transcripts, options);
    }
    if ribcl::is_spoken_in(transcripts) {
        return ribcl::learn(transcripts, options);
    }

    let learner = learner(transcripts)?;
    let mut learned = (learner.learn)(transcripts, options)?;
    (learner.audit)(&learned.spec, transcripts, &mut learned.proof);
    Ok(learned)
}

/// Sends every recorded request to a described device, and compares its answers. It needs no marks.
///
/// # Errors
/// The transcripts cannot be read, or the device does not speak their protocol.
pub fn check(spec: &Arc<DeviceSpec>, transcripts: &[NamedTranscript]) -> Result<EvidenceCheck, LearnError> {
    let spec = &answer_times::without_answer_times(spec);
    let transcripts = &*answer_times::without_invented(transcripts);
    if redfish::is_described_by(spec) && redfish::is_spoken_in(transcripts) {
        return redfish::check(spec, transcripts);
    }
    if ribcl::is_described_by(spec) && ribcl::is_spoken_in(transcripts) {
        return ribcl::check(spec, transcripts);
    }
    let learner = learner(transcripts)?;
    let mut proof = (learner.check)(spec, transcripts)?;
    (learner.audit)(spec, transcripts, &mut proof);
    Ok(proof)
}

/// The functions that learn and check the devices of one protocol.
struct ProtocolLearner {
    /// The names of the protocol in the headers of transcripts.
    names: &'static [&'static str],
    /// Learns a device from its transcripts.
    learn: fn(&[NamedTranscript], &LearnOptions) -> Result<LearnedDevice, LearnError>,
    /// Sends the recorded requests to a device, and compares the answers.
    check: fn(&Arc<DeviceSpec>, &[NamedTranscript]) -> Result<EvidenceCheck, LearnError>,
    /// Adds a difference for each request that switches more than the marks allow.
    audit: fn(&Arc<DeviceSpec>, &[NamedTranscript], &mut EvidenceCheck),
}

const LEARNERS: &[ProtocolLearner] = &[
    ProtocolLearner { names: &["ipmi"], learn: ipmi::learn, check: ipmi::check, audit: ipmi::audit },
    ProtocolLearner { names: &["snmp"], learn: snmp::learn, check: snmp::check, audit: snmp::audit },
    ProtocolLearner {
        names: console_replay::NAMES,
        learn: console::learn,
        check: console::check,
        audit: console::audit,
    },
    ProtocolLearner {
        names: &["command"],
        learn: command::learn,
        check: command::check,
        audit: command::audit,
    },
    ProtocolLearner { names: &["redfish"], learn: redfish::learn, check: redfish::check, audit: http::audit },
    ProtocolLearner { names: &["https", "http"], learn: http::learn, check: http::check, audit: http::audit },
];

/// Returns the learner of the protocol that all transcripts speak.
fn learner(transcripts: &[NamedTranscript]) -> Result<&'static ProtocolLearner, LearnError> {
    let mut common: Option<&'static ProtocolLearner> = None;
    for named in transcripts {
        let file = named.name.clone();
        let protocol = named.transcript.header.link.protocol.clone();
        let Some(current) = LEARNERS.iter().find(|learner| learner.names.contains(&protocol.as_str())) else {
            return Err(LearnError::Protocol { file, protocol });
        };
        if common.is_some_and(|common| common.names != current.names) {
            return Err(LearnError::Mixed { file, protocol });
        }
        common = Some(current);
    }
    common.ok_or(LearnError::Nothing)
}
