//! Learns an iLO that takes RIBCL, directly inside TLS or in `POST /ribcl`: its identity, its further queries, and its delays.
//!
//! RIBCL says which tag switches and which reports, so marks are not needed here. The proof is that of `verify`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{ConsoleCarrier, DeviceSpec, Power, PowerCommand};
use fencelab_transcript::Transcript;
use fencelab_verify::DifferenceWeight;
use fencelab_verify::ribcl::{FIRMWARE, IloClient, IloRecording, STATUS, compare, endpoint, find};

use crate::description::{self, Description};
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript};
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::follow::DelayBounds;
use crate::note::{Certainty, LearnNote};
use crate::only_plug;
use crate::story::{EvidenceLine, FIRST_EVENT_LINE};
use crate::timing;
use crate::trial::Trial;
use crate::values::{dotted, in_braces, pairs, table};

const HTTPS: &str = "https";

/// Returns the protocol that has carried the RIBCL of a recording inside TLS, as a header names it.
///
/// The recorder treats both alike, so only the answers show it. A replay depends on the right name.
#[must_use]
pub fn ribcl_carrier(transcript: &Transcript) -> Option<&'static str> {
    let bare = ConsoleCarrier::Tls.name();
    if ![bare, HTTPS].contains(&transcript.header.link.protocol.as_str()) {
        return None;
    }
    IloRecording::read(transcript).is_http().map(|is_http| if is_http { HTTPS } else { bare })
}

/// Returns whether the recordings are streams in which an iLO reports its power or answers a power command.
pub(crate) fn is_spoken_in(transcripts: &[NamedTranscript]) -> bool {
    let mut protocols = transcripts.iter().map(|named| &named.transcript.header.link.protocol);
    protocols.all(|protocol| protocol == HTTPS || ConsoleCarrier::from_protocol(protocol).is_some())
        && transcripts.iter().any(|named| is_about_power(&IloRecording::read(&named.transcript)))
}

fn is_about_power(recording: &IloRecording) -> bool {
    !recording.readings().is_empty() || !recording.orders.is_empty() && recording.is_http().is_some()
}

pub(crate) fn is_described_by(spec: &DeviceSpec) -> bool {
    endpoint(spec).is_some()
}

pub(crate) fn learn(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<LearnedDevice, LearnError> {
    let mut draft = IloDraft::new(transcripts, options);
    let changes = draft.changes();
    let mut notes = vec![LearnNote::new(Certainty::Certain, "status", format!("{STATUS} reports the power"))];

    // Only some firmware starts a server when its button is held.
    let plain = draft.description().load()?;
    draft.hold_toggles = changes
        .iter()
        .any(|change| change.to == Power::On && draft.command(change, &plain) == Some(PowerCommand::Off));

    let spec = draft.description().load()?;
    for (command, what) in [
        (PowerCommand::Off, "switching off"),
        (PowerCommand::On, "switching on"),
        (PowerCommand::SoftOff, "a soft shutdown"),
    ] {
        let own: Vec<_> =
            changes.iter().filter(|change| draft.command(change, &spec) == Some(command)).collect();
        let Some(first) = own.first() else { continue };
        let mut delay = DelayBounds::default();
        for (elapsed, place, power) in own.iter().flat_map(|change| &change.readings) {
            delay.add_reading(*elapsed, place, *power == first.to);
        }

        let text =
            format!("`{}` switches the server {} if it is {}", first.order, first.to, first.to.opposite());
        notes.push(LearnNote::new(Certainty::Certain, "orders", text).with_evidence([&first.place]));
        notes.push(timing::note(what, &delay));
        draft.delays.push((command.to_string(), timing::value(&delay)));
    }

    for power in [Power::Off, Power::On] {
        if changes.iter().all(|change| change.to != power) {
            let text = format!(
                "no recording shows the server going {power}; the draft follows the RIBCL \
                 manual. Record an {power} with a status before and after it"
            );
            notes.push(LearnNote::new(Certainty::Unknown, "orders", text));
        }
    }
    notes.sort_by_key(|note| note.certainty);

    let spec = draft.description().load()?;
    let proof = check(&spec, transcripts)?;
    Ok(LearnedDevice { toml: draft.description().text(), recorded: None, notes, proof, spec })
}

/// Sends the recorded commands to a described iLO, and compares the answers.
pub(crate) fn check(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
) -> Result<EvidenceCheck, LearnError> {
    let mut proof = EvidenceCheck::default();
    for named in transcripts.iter().filter(|named| Trial::of(named).is_none()) {
        let Some(comparison) = compare(spec, named) else { continue };
        proof.agreed += comparison.switching + comparison.identity + comparison.others;
        proof.excluded.extend(comparison.notes);
        proof.differences.extend(comparison.differences.into_iter().map(|difference| AnswerDifference {
            place: place(named, difference.line.unwrap_or(FIRST_EVENT_LINE)),
            request: difference.subject,
            recorded: difference.recorded,
            learnt: difference.emulated,
            power: difference.weight == DifferenceWeight::Switching,
        }));
    }

    proof.excluded.dedup();
    proof.asked = proof.agreed + proof.differences.len();
    Ok(proof)
}

fn place(named: &NamedTranscript, line: usize) -> EvidenceLine {
    EvidenceLine { file: named.name.as_str().into(), line }
}

/// An order after which the power changed.
struct IloChange {
    order: String,
    place: EvidenceLine,
    to: Power,
    /// The readings up to the first with the new power, each with its time since the order.
    readings: Vec<(Duration, EvidenceLine, Power)>,
}

/// The description of an iLO, as far as it is known.
struct IloDraft<'a> {
    transcripts: &'a [NamedTranscript],
    recordings: Vec<IloRecording>,
    options: LearnOptions,
    /// All that the iLO has sent.
    documents: Vec<u8>,
    hold_toggles: bool,
    delays: Vec<(String, Duration)>,
}

impl<'a> IloDraft<'a> {
    fn new(transcripts: &'a [NamedTranscript], options: &LearnOptions) -> Self {
        let recordings: Vec<_> =
            transcripts.iter().map(|named| IloRecording::read(&named.transcript)).collect();
        let documents = recordings.iter().flat_map(IloRecording::documents).collect();
        let options = options.clone();
        let mut draft =
            Self { transcripts, recordings, options, documents, hold_toggles: false, delays: Vec::new() };

        // Agents choose their command by the version, so the draft must report the recorded one.
        if let Some(version) = draft.attribute(FIRMWARE, "FIRMWARE_VERSION") {
            draft.options.firmware = Some(version);
        }
        draft
    }

    fn is_http(&self) -> bool {
        self.recordings.iter().find_map(IloRecording::is_http) == Some(true)
    }

    /// Returns the command for which a device takes the order of a change.
    fn command(&self, change: &IloChange, spec: &Arc<DeviceSpec>) -> Option<PowerCommand> {
        let client = IloClient { spec, index: endpoint(spec)?, is_http: self.is_http() };
        let (_, device) = client.ask(change.to.opposite(), &change.order);
        device.orders().first().map(|order| order.command)
    }

    /// Returns the name of the server on the page `/xmldata`, from which clients learn the generation of an iLO.
    fn product(&self) -> Option<String> {
        let documents = String::from_utf8_lossy(&self.documents);
        Some(documents.split_once("<SPN>")?.1.split_once("</SPN>")?.0.to_owned())
    }

    fn attribute(&self, tag: &str, name: &str) -> Option<String> {
        find(&self.documents, tag)?.tag.get(name).map(str::to_owned)
    }

    fn changes(&self) -> Vec<IloChange> {
        let mut changes = Vec::new();
        for (named, recording) in self.transcripts.iter().zip(&self.recordings) {
            let readings = recording.readings();
            for (index, order) in recording.orders.iter().enumerate() {
                let end = recording.orders.get(index + 1).map_or(usize::MAX, |next| next.line);
                let (before, after) = readings.split_at(readings.partition_point(|it| it.line < order.line));
                let Some(to) = before.last().map(|reading| reading.power.opposite()) else { continue };
                let Some(last) = after.iter().position(|it| it.power == to && it.line < end) else {
                    continue;
                };

                let readings = after[..=last].iter();
                let readings =
                    readings.map(|it| (it.at.saturating_sub(order.at), place(named, it.line), it.power));
                let place = place(named, order.line);
                changes.push(IloChange {
                    order: order.text.clone(),
                    place,
                    to,
                    readings: readings.collect(),
                });
            }
        }
        changes
    }

    fn description(&self) -> Description<'a> {
        let device =
            description::device(self.transcripts, &self.options, (!self.is_http()).then_some("fence_ilo"));
        let first = self.recordings.iter().flat_map(IloRecording::readings).next();
        let power = first.map_or(Power::On, |reading| reading.power);
        let plant = table! {
            "plugs" => description::plugs([(only_plug::name(self.transcripts), power)]),
            "delay" => in_braces(pairs(self.delays.clone())),
        };
        let face = table! {
            "http" => self.is_http().then_some(true),
            "product" => self.product(),
            "version" => self.attribute("RIBCL", "VERSION"),
            "processor" => self.attribute(FIRMWARE, "MANAGEMENT_PROCESSOR"),
            "firmware-date" => self.attribute(FIRMWARE, "FIRMWARE_DATE"),
            "licence" => self.attribute(FIRMWARE, "LICENSE_TYPE"),
            "closes-root" => find(&self.documents, "RIBCL").is_some_and(|root| root.text.ends_with("/>")),
            "informs" => find(&self.documents, "INFORM").is_some(),
            "hold-toggles" => self.hold_toggles,
            "queries" => dotted(pairs(self.further_queries())),
        };
        Description { transcripts: self.transcripts, device, plant, face: ("ribcl", face) }
    }

    /// Returns the answers to the other queries. `GET_NAME` is answered by an element `GET_NAME` or `NAME`.
    fn further_queries(&self) -> BTreeMap<&str, String> {
        let documents = String::from_utf8_lossy(&self.documents);
        let mut answers = BTreeMap::new();
        for query in self.recordings.iter().flat_map(IloRecording::queries) {
            let names = [query, query.trim_start_matches("GET_")];
            if ![STATUS, FIRMWARE].contains(&query)
                && let Some(element) = names.iter().find_map(|name| find(&self.documents, name))
                && let Some(start) = documents.find(&element.text)
                && let Some((answer, _)) = documents[start..].split_once("</RIBCL>")
            {
                answers.insert(query, answer.to_owned());
            }
        }
        answers
    }
}
