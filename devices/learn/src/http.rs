//! Learns a `[face.http]` from marked recordings.
//!
//! The request whose answer follows the power reads the state, and the request after which that answer changes is the order. All
//! other requests get their recorded answer.

mod answer;
mod audit;
mod document;
mod further_states;
mod login;
mod masks;
mod model;
mod naming;
mod page;
mod page_parts;
mod plugs;
mod proof;
mod refusals;
mod response;
mod rows;
mod rule;
mod unconfirmed;
mod write;
mod xml_pattern;

pub(crate) use fencelab_player::http::{exchange, tree};

use std::sync::Arc;

pub(crate) use self::answer::for_plug;
pub(crate) use self::audit::audit;
use self::login::LearntLogin;
use self::model::HttpModel;
use self::proof::ProofHints;
use self::refusals::{Refusals, Trial};
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::error::LearnError;
use crate::http::exchange::{HttpRecording, ParsedExchange};
use crate::story::{AgentAction, acts};
use fencelab_devices::spec::DeviceSpec;
use fencelab_player::http::is_page_part;

/// An HTTP recording with its marked actions.
struct MarkedRecording {
    recording: HttpRecording,
    acts: Vec<AgentAction>,
    /// The number of exchanges that were left out as parts of a page.
    page_parts: usize,
    /// The number of exchanges that were left out with a wrong login or a missing plug.
    refused: usize,
    trial: Option<Trial>,
}

impl MarkedRecording {
    fn from_transcript(named: &NamedTranscript) -> Self {
        let mut recording = HttpRecording::with_absolute_links(named);
        let page_parts = recording.exchanges.extract_if(.., |exchange| is_page_part(exchange)).count();
        let trial = named.transcript.header.extra.get("trial").and_then(|name| Trial::parse(name.as_str()?));
        Self {
            recording,
            trial,
            refused: 0,
            acts: acts(&named.name.as_str().into(), &named.transcript),
            page_parts,
        }
    }

    /// Returns each action with its exchanges.
    fn actions(&self) -> impl Iterator<Item = (&AgentAction, &[ParsedExchange])> {
        let exchanges = &self.recording.exchanges;
        let from = move |line| exchanges.partition_point(|exchange| exchange.place.line < line);
        self.acts.iter().map(move |act| (act, &exchanges[from(act.begin)..from(act.end)]))
    }
}

/// Returns the dialogues that the device has accepted, and its refusals.
fn read(transcripts: &[NamedTranscript]) -> (Vec<MarkedRecording>, Refusals) {
    let mut recordings: Vec<_> = transcripts.iter().map(MarkedRecording::from_transcript).collect();
    masks::complete(&mut recordings);
    let refusals = Refusals::extract(&mut recordings);
    (recordings, refusals)
}

fn plug_name(act: &AgentAction) -> &str {
    act.plug.as_deref().unwrap_or("system")
}

pub(super) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let (recordings, refusals) = read(transcripts);
    let found = plugs::find(&recordings, options.state_words.as_ref())?;
    let user =
        transcripts.iter().find_map(|named| named.transcript.header.extra.get("call")?["user"].as_str());
    let login = LearntLogin::new(&found, &refusals, user);

    let mut notes = Vec::new();
    login.describe(&found, &refusals, &mut notes);
    let model = HttpModel::new(&found, &options.plugs, recordings.len(), &mut notes);
    LearnError::limit(model.plugs.len())?;
    let description = write::write(&found, &model, &login, &refusals, transcripts, options, &mut notes);
    let spec = description.load()?;
    let hints = ProofHints { starts: &model.starts, state_names: found.state_names() };
    let mut proof = proof::prove(&spec, &recordings, &hints)?;
    proof::rehearse(&spec, &found, &model, &mut proof);
    found.orders.report_doubts(&mut notes, &mut proof);
    notes.sort_by_key(|note| note.certainty);
    Ok(LearnedDevice { toml: description.text(), recorded: None, notes, proof, spec })
}

/// Sends each recorded request to a device, and compares the answers.
pub(super) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let (recordings, _) = read(transcripts);
    proof::prove(spec, &recordings, &ProofHints::default())
}
