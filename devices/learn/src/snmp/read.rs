//! Parses SNMP transcripts into the common model of exchanges.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::snmp::{Oid, Pdu, PduKind, Value, body};

use crate::device::NamedTranscript;
use crate::error::LearnError;
use crate::snmp::parts;
use crate::snmp::table::{ObservedObject, ObservedObjects};
use crate::story;
use crate::story::{EvidenceLine, FIRST_EVENT_LINE, FieldExchange, FieldRecording, FieldRecordings};

/// An SNMP object, or one part of a text such as `1,1,0`, that may hold a plug's power. Parts are counted
/// from 0.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct SnmpField {
    pub(crate) object: Oid,
    pub(crate) part: Option<u32>,
}

/// The versions, communities, users and contexts that appear in the recordings.
#[derive(Clone, Debug, Default)]
pub(crate) struct SnmpLogins {
    pub(crate) versions: BTreeSet<String>,
    /// Whether anything was written with each community, by its number.
    pub(crate) communities: BTreeMap<u64, bool>,
    /// The name, authentication protocol and privacy protocol of each user.
    pub(crate) users: BTreeSet<(String, Option<String>, Option<String>)>,
    pub(crate) contexts: BTreeSet<String>,
    /// Whether the agent was called without a community.
    pub(crate) is_built_in: bool,
}

/// The parsed SNMP transcripts.
#[derive(Debug, Default)]
pub(crate) struct SnmpEvidence {
    pub(crate) story: FieldRecordings<SnmpField>,
    pub(crate) table: ObservedObjects,
    pub(crate) access: SnmpLogins,
    /// What separates the parts of an object's text.
    pub(crate) separators: BTreeMap<Oid, String>,
    /// What was last written to an object.
    pub(crate) written: BTreeMap<Oid, Value>,
    pub(crate) refused: Vec<RefusedWrite>,
}

/// A write that the device has answered with an error.
#[derive(Debug)]
pub(crate) struct RefusedWrite {
    pub(crate) object: Oid,
    pub(crate) value: String,
    pub(crate) error: String,
    pub(crate) place: EvidenceLine,
}

/// Formats a value for codes, rules and notes.
pub(crate) fn code(value: &Value) -> String {
    match value {
        Value::OctetString(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) if !text.chars().any(char::is_control) => text.to_owned(),
            _ => fencelab_base::hex::encode_spaced(bytes),
        },
        Value::ObjectId(object) => object.to_string(),
        Value::IpAddress([a, b, c, d]) => format!("{a}.{b}.{c}.{d}"),
        other => other.as_number().map_or_else(|| format!("{other:?}"), |number| number.to_string()),
    }
}

/// Reads all transcripts.
pub(crate) fn read(transcripts: &[NamedTranscript]) -> Result<SnmpEvidence, LearnError> {
    let mut read = SnmpEvidence::default();
    for named in transcripts {
        let name: Arc<str> = Arc::from(named.name.as_str());
        let recording = SnmpParser::new(&mut read, &name, &named.transcript).read(&named.transcript)?;
        read.story.push(recording);
        read.access.is_built_in |= CallTemplate::lacks_password(&named.transcript.header);
    }
    Ok(read)
}

/// Returns the PDU of an event and its sender. Traps and messages that could not be decrypted are skipped.
pub(crate) fn pdu(event: &TranscriptEvent) -> Result<Option<(Side, Pdu)>, String> {
    let EventKind::Say { from, body: MessageBody::Object { protocol, value } } = &event.kind else {
        return Ok(None);
    };
    if protocol != "snmp" {
        return Ok(None);
    }
    match body::from_json(value).map_err(|error| error.to_string())?.0 {
        fencelab_wire::snmp::PduBody::Pdu(pdu) => Ok(Some((*from, pdu))),
        fencelab_wire::snmp::PduBody::TrapV1(_) => Ok(None),
    }
}

/// Returns whether a description can hold this value.
pub(crate) fn is_plain(value: &Value) -> bool {
    let odd = matches!(value, Value::Null | Value::Opaque(_) | Value::Unknown(..));
    !odd && !value.is_exception()
}

/// Returns whether an `open` event says that only the device's side was recorded.
pub(crate) fn is_one_sided(details: &fencelab_transcript::Map) -> bool {
    details.contains_key("unheard")
}

/// The last value of an object in one recording.
struct NewestValue {
    value: Value,
    /// The number of accepted writes in the recording when this value was seen.
    writes: u32,
    /// How often the value has changed since the last write.
    changes: u32,
}

/// The parser of one SNMP transcript.
struct SnmpParser<'a> {
    read: &'a mut SnmpEvidence,
    name: &'a Arc<str>,
    acts: Vec<story::AgentAction>,
    lines: story::ActionIndex,
    /// The index of the exchange of each request without an answer yet, by session and id.
    asked: BTreeMap<(u32, i32), usize>,
    exchanges: Vec<FieldExchange<SnmpField>>,
    /// The request of each exchange, at the same index.
    requests: Vec<Pdu>,
    newest: HashMap<Oid, NewestValue>,
    /// The number of writes that were accepted so far.
    writes: u32,
    /// The number of each session's community.
    community: BTreeMap<u32, u64>,
    /// The sessions without requests, which are walks that were imported from text.
    one_sided: BTreeSet<u32>,
}

impl<'a> SnmpParser<'a> {
    fn new(read: &'a mut SnmpEvidence, name: &'a Arc<str>, transcript: &Transcript) -> Self {
        let acts = story::acts(name, transcript);
        Self {
            read,
            name,
            lines: story::ActionIndex::new(&acts),
            acts,
            asked: BTreeMap::new(),
            exchanges: Vec::new(),
            requests: Vec::new(),
            newest: HashMap::new(),
            writes: 0,
            community: BTreeMap::new(),
            one_sided: BTreeSet::new(),
        }
    }

    fn read(mut self, transcript: &Transcript) -> Result<FieldRecording<SnmpField>, LearnError> {
        for (index, event) in transcript.events.iter().enumerate() {
            let place = EvidenceLine { file: Arc::clone(self.name), line: index + FIRST_EVENT_LINE };
            if let EventKind::Open(details) = &event.kind {
                self.open(event.session, details);
                continue;
            }
            let message = pdu(event).map_err(|what| LearnError::Unreadable { place: place.clone(), what })?;
            match message {
                Some((Side::Agent, pdu)) if pdu.kind.is_request() => self.request(event, place, pdu),
                Some((Side::Device, pdu)) if pdu.kind == PduKind::Response => {
                    self.answer(event, &place, &pdu)
                }
                _ => {}
            }
        }
        Ok(FieldRecording { acts: self.acts, exchanges: self.exchanges })
    }

    fn open(&mut self, session: u32, details: &fencelab_transcript::Map) {
        let text = |key: &str| details.get(key).and_then(serde_json::Value::as_str).map(str::to_owned);
        if is_one_sided(details) {
            self.one_sided.insert(session);
        }
        let access = &mut self.read.access;
        if let Some(version) = text("version") {
            access.versions.insert(version);
        }
        if let Some(context) = text("context")
            && !context.is_empty()
        {
            access.contexts.insert(context);
        }
        // The discovery of an engine has no user.
        if let Some(user) = text("user").filter(|user| !user.is_empty()) {
            access.users.insert((user, text("auth"), text("privacy")));
        }
        if let Some(number) = details.get("access").and_then(serde_json::Value::as_u64) {
            self.community.insert(session, number);
        }
    }

    fn request(&mut self, event: &TranscriptEvent, place: EvidenceLine, pdu: Pdu) {
        let key = (event.session, pdu.request_id);
        // This is a retransmission, and only the first request counts.
        let repeated = self.asked.get(&key).is_some_and(|index| self.requests.get(*index) == Some(&pdu));
        if repeated {
            return;
        }
        self.asked.insert(key, self.exchanges.len());
        let wrote = if pdu.kind == PduKind::Set { self.written_fields(&pdu) } else { Vec::new() };
        let act = self.lines.act(place.line);
        self.exchanges.push(FieldExchange {
            at: event.at,
            place,
            act,
            named: pdu.kind == PduKind::Get,
            wrote,
            accepted: false,
            reported: Vec::new(),
        });
        self.requests.push(pdu);
    }

    /// Returns the fields that a Set writes. In a list, these are only the parts that it changes.
    fn written_fields(&self, pdu: &Pdu) -> Vec<(SnmpField, String)> {
        let mut wrote = Vec::new();
        for binding in pdu.bindings.iter().filter(|binding| is_plain(&binding.value)) {
            let old = self.newest.get(&binding.object).map(|newest| &newest.value);
            match (parts::split(&binding.value), old.and_then(parts::split)) {
                (Some(new), Some(old))
                    if new.separator == old.separator && new.parts.len() == old.parts.len() =>
                {
                    for (part, (new, _)) in
                        (0..).zip(new.parts.iter().zip(&old.parts)).filter(|(_, (new, old))| new != old)
                    {
                        let field = SnmpField { object: binding.object.clone(), part: Some(part) };
                        wrote.push((field, new.clone()));
                    }
                }
                _ => wrote
                    .push((SnmpField { object: binding.object.clone(), part: None }, code(&binding.value))),
            }
        }
        wrote
    }

    /// Completes the exchange that a response belongs to, and adds its values to the table of observed
    /// objects.
    fn answer(&mut self, event: &TranscriptEvent, place: &EvidenceLine, pdu: &Pdu) {
        let asked = self.asked.remove(&(event.session, pdu.request_id));
        if asked.is_none() && self.one_sided.contains(&event.session) {
            // Treat it as a step of a walk. The request is unknown, and is not needed.
            self.request(event, place.clone(), Pdu::new(PduKind::GetNext, pdu.request_id, Vec::new()));
            self.asked.remove(&(event.session, pdu.request_id));
        }
        let made_up_request =
            if self.one_sided.contains(&event.session) { self.exchanges.len().checked_sub(1) } else { None };
        let Some(index) = asked.or(made_up_request) else { return };
        let (Some(exchange), Some(request)) = (self.exchanges.get_mut(index), self.requests.get(index))
        else {
            return;
        };
        let is_set = request.kind == PduKind::Set;
        if !pdu.error.is_ok() {
            if is_set {
                // The error index counts the bindings from 1.
                let blamed =
                    usize::try_from(pdu.index).ok().and_then(|index| index.checked_sub(1)).unwrap_or(0);
                if let Some(binding) = request.bindings.get(blamed).or(request.bindings.first()) {
                    self.read.refused.push(RefusedWrite {
                        object: binding.object.clone(),
                        value: code(&binding.value),
                        error: pdu.error.to_string(),
                        place: place.clone(),
                    });
                }
                exchange.wrote.clear();
            }
            return;
        }
        // A community that never got an answer is not one of the device's.
        if let Some(number) = self.community.get(&event.session) {
            *self.read.access.communities.entry(*number).or_default() |= is_set;
        }
        if is_set {
            exchange.accepted = true;
            self.writes += 1;
            let written = request.bindings.iter().filter(|binding| is_plain(&binding.value));
            let written = written.map(|binding| (binding.object.clone(), binding.value.clone()));
            self.read.written.extend(written);
        }
        let answered: Vec<_> = pdu
            .bindings
            .iter()
            .filter(|binding| !binding.value.is_exception() && binding.value != Value::Null)
            .collect();
        for binding in answered {
            let object = || binding.object.clone();
            if !is_set {
                exchange.reported.push((SnmpField { object: object(), part: None }, code(&binding.value)));
                if let Some(list) = parts::split(&binding.value) {
                    self.read.separators.insert(object(), list.separator.clone());
                    exchange.reported.extend(
                        (0..)
                            .zip(list.parts)
                            .map(|(part, text)| (SnmpField { object: object(), part: Some(part) }, text)),
                    );
                }
            }
            // Count how often the value has changed since the last accepted write.
            let newest = self.newest.get(&binding.object);
            let changes = match newest {
                Some(NewestValue { value, writes, changes }) if *writes == self.writes => {
                    changes + u32::from(*value != binding.value)
                }
                _ => 0,
            };
            let was_seen = newest.is_some();
            self.newest
                .insert(object(), NewestValue { value: binding.value.clone(), writes: self.writes, changes });
            if is_set {
                continue;
            }
            let seen = self.read.table.objects.entry(object()).or_insert_with(|| ObservedObject {
                first: binding.value.clone(),
                place: place.clone(),
                changed: false,
                restless: false,
                drifted: false,
            });
            seen.drifted |= !was_seen && seen.first != binding.value;
            seen.changed |= seen.first != binding.value;
            // After an order, a state may change twice: to an intermediate value and to its goal. Before the
            // first order it must not change at all.
            let expected_changes = if self.writes == 0 { 0 } else { 2 };
            seen.restless |= changes > expected_changes;
        }
    }
}
