//! Learns a `[face.http]` from marked recordings.
//!
//! During a successful off or on, an agent repeats one request until its answer changes: that request reads the state. The order is
//! the request in between that no other action makes. All other requests get their recorded answer.

pub(crate) mod exchange;
mod plugs;
mod write;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::description;
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::http::exchange::{HttpRecording, HttpReplayClient, ParsedExchange};
use crate::note::{Certainty, LearnNote};
use crate::story::{ActionGoal, AgentAction, acts};
use fencelab_devices::HttpFace;
use fencelab_devices::Power;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device};

/// An HTTP recording with its marked actions.
struct MarkedRecording {
    recording: HttpRecording,
    acts: Vec<AgentAction>,
}

impl MarkedRecording {
    fn from_transcript(named: &NamedTranscript) -> Self {
        Self {
            recording: HttpRecording::from_transcript(named),
            acts: acts(&named.name.as_str().into(), &named.transcript),
        }
    }

    /// Returns each action with its exchanges.
    fn actions(&self) -> impl Iterator<Item = (&AgentAction, &[ParsedExchange])> {
        let exchanges = &self.recording.exchanges;
        let from = move |line| exchanges.partition_point(|exchange| exchange.place.line < line);
        self.acts.iter().map(move |act| (act, &exchanges[from(act.begin)..from(act.end)]))
    }
}

fn plug_name(act: &AgentAction) -> &str {
    act.plug.as_deref().unwrap_or("system")
}

pub(super) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let recordings: Vec<MarkedRecording> = transcripts.iter().map(MarkedRecording::from_transcript).collect();
    let mut notes = vec![LearnNote::new(
        Certainty::Unknown,
        "login",
        "the draft checks passwords, but not tokens and cookies",
    )];
    let plugs = plugs::find(&recordings, &mut notes)?;
    let is_plain = transcripts.iter().all(|named| named.transcript.header.link.protocol == "http");
    let tables = write::tables(&recordings, &plugs, is_plain, &mut notes);
    let written = |files: bool| {
        let mut text = description::head(transcripts);
        description::device(&mut text, transcripts, options, files, None);
        text + &tables
    };
    let spec = DeviceSpec::parse(Path::new("device.toml"), &written(false), Path::new("."))
        .map_err(LearnError::Broken)?;
    notes.sort_by_key(|note| note.certainty);
    Ok(LearnedDevice { toml: written(true), recorded: None, notes, proof: check(&spec, transcripts)?, spec })
}

/// Sends each recorded request to a device, and compares the answers.
pub(super) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let unspoken = || LearnError::Unspoken { device: spec.id.clone(), protocol: "HTTP".to_owned() };
    let (index, face) = spec.endpoint::<HttpFace>().ok_or_else(unspoken)?;
    let words = &face.console.words;
    let states =
        |text: &str| -> Vec<Power> { plugs::tokens(text).filter_map(|token| words.meaning(token)).collect() };
    let mut proof = EvidenceCheck::default();
    let mut left_out = 0;
    for marked in transcripts.iter().map(MarkedRecording::from_transcript) {
        left_out += marked.recording.missing;
        let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
        // The first action on each plug shows its initial power.
        for (act, exchanges) in marked.actions().collect::<Vec<_>>().into_iter().rev() {
            let power = match (act.wish, act.exit) {
                (ActionGoal::Power(wanted), _) if plugs::change(exchanges).is_some() => wanted.opposite(),
                (ActionGoal::Power(wanted), _) => wanted,
                (ActionGoal::Look, Some(2)) => Power::Off,
                _ => Power::On,
            };
            device.plant_mut().set(Duration::ZERO, plug_name(act), power);
        }
        // Each order takes a different time on a device, so the states that an agent sees while it waits may
        // differ.
        let waits = marked.actions().filter_map(|(_, exchanges)| {
            plugs::change(exchanges).map(|(first, last)| &exchanges[first + 1..last])
        });
        let waiting: BTreeSet<usize> = waits.flatten().map(|exchange| exchange.place.line).collect();
        let mut asker = HttpReplayClient::new(device, index);
        for exchange in &marked.recording.exchanges {
            let learnt = asker.ask(exchange);
            if exchange.response.status == 401 {
                left_out += 1;
                continue;
            }
            let is_refused = learnt.as_ref().is_none_or(|learnt| learnt.status != exchange.response.status);
            let shown = |answer: &fencelab_wire::http::Response| {
                format!("status {}\n{}", answer.status, String::from_utf8_lossy(&answer.body))
            };
            let recorded = shown(&exchange.response);
            let learnt = learnt.as_ref().map_or_else(|| "no answer".to_owned(), shown);
            proof.asked += 1;
            if recorded == learnt {
                proof.agreed += 1;
                continue;
            }
            let power = is_refused
                || states(&recorded) != states(&learnt)
                    && !asker.is_turning()
                    && !waiting.contains(&exchange.place.line);
            let request = format!("{} {}", exchange.request.method, exchange.request.target);
            proof.differences.push(AnswerDifference {
                place: exchange.place.clone(),
                request,
                recorded,
                learnt,
                power,
            });
        }
    }
    proof.excluded.extend(
        (left_out > 0).then(|| format!("{left_out} requests with a wrong login or without a whole answer")),
    );
    Ok(proof)
}
