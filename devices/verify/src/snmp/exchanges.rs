//! Pairs the requests and the answers of an SNMP transcript.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencelab_mibs::{RecordedObjects, WalkSurvey};
use fencelab_player::NamedTranscript;
use fencelab_player::story::{EvidenceLine, FIRST_EVENT_LINE};
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};
use fencelab_wire::snmp::{Binding, ErrorStatus, Oid, Pdu, PduBody, PduKind, Value, body};

use crate::VerifyError;

/// A recorded answer with its request.
pub(super) struct SnmpExchange {
    pub(super) line: usize,
    pub(super) at: Duration,
    /// A walk that was imported from text has no requests.
    pub(super) request: Option<Pdu>,
    pub(super) answer: Pdu,
    /// The number of the session's community.
    pub(super) community: Option<u64>,
}

impl SnmpExchange {
    /// Returns the request, if it is a Set.
    pub(super) fn write(&self) -> Option<&Pdu> {
        self.request.as_ref().filter(|request| request.kind == PduKind::Set)
    }

    fn is_get(&self) -> bool {
        self.request.as_ref().is_some_and(|request| request.kind == PduKind::Get)
    }

    /// Returns the values that were read.
    pub(super) fn readings(&self) -> impl Iterator<Item = &Binding> {
        let is_read = self.write().is_none() && self.answer.error.is_ok();
        let has_value = |binding: &&Binding| !binding.value.is_exception() && binding.value != Value::Null;
        let bindings: &[Binding] = if is_read { &self.answer.bindings } else { &[] };
        bindings.iter().filter(has_value)
    }

    /// Returns the instances that were asked for by name, and do not exist.
    pub(super) fn absent(&self) -> impl Iterator<Item = &Oid> {
        // SNMP v1 has no exceptions. Its error index names the missing instance, counting from 1.
        let blamed = if self.answer.error == ErrorStatus::NO_SUCH_NAME {
            usize::try_from(self.answer.index).ok()
        } else {
            None
        };
        let bindings: &[Binding] = if self.is_get() { &self.answer.bindings } else { &[] };
        (1..)
            .zip(bindings)
            .filter(move |(at, binding)| binding.value.is_exception() || blamed == Some(*at))
            .map(|(_, binding)| &binding.object)
    }

    /// Returns whether it is a step of a walk.
    pub(super) fn is_walk(&self) -> bool {
        self.write().is_none() && !self.is_get()
    }

    /// Returns whether it is a step of a walk that began before this subtree, and so shows its first instance.
    pub(super) fn enters(&self, subtree: &Oid) -> bool {
        let is_before = |request: &Pdu| request.bindings.iter().any(|binding| binding.object <= *subtree);
        self.is_walk() && self.request.as_ref().is_none_or(is_before)
    }
}

fn pdu(event: &TranscriptEvent) -> Result<Option<(Side, Pdu)>, String> {
    match &event.kind {
        EventKind::Say { from, body: MessageBody::Object { protocol, value } } if protocol == "snmp" => {
            match body::from_json(value).map_err(|error| error.to_string())?.0 {
                PduBody::Pdu(pdu) => Ok(Some((*from, pdu))),
                PduBody::TrapV1(_) => Ok(None),
            }
        }
        _ => Ok(None),
    }
}

/// Returns the first value of an object with its line, and reads no further.
pub(super) fn first_value(named: &NamedTranscript, object: &Oid) -> Option<(usize, Value)> {
    (FIRST_EVENT_LINE..).zip(&named.transcript.events).find_map(|(line, event)| {
        let (_, answer) =
            pdu(event).ok()?.filter(|(side, pdu)| *side == Side::Device && pdu.error.is_ok())?;
        let binding = answer
            .bindings
            .into_iter()
            .find(|binding| binding.object == *object && !binding.value.is_exception())?;
        Some((line, binding.value))
    })
}

/// Returns what `import` finds in the values that were read first.
pub(super) fn survey(exchanges: &[SnmpExchange]) -> WalkSurvey {
    let mut objects = RecordedObjects::new();
    for binding in exchanges.iter().flat_map(SnmpExchange::readings) {
        objects.entry(binding.object.clone()).or_insert_with(|| binding.value.clone());
    }
    WalkSurvey::new(&objects, None)
}

/// Returns the exchanges in the order of their answers, and the number of requests without an answer.
pub(super) fn read(named: &NamedTranscript) -> Result<(Vec<SnmpExchange>, usize), VerifyError> {
    let mut exchanges = Vec::new();
    // The line, the time and the PDU of each request that has no answer yet, by session and id.
    let mut pending: BTreeMap<(u32, i32), (usize, Duration, Pdu)> = BTreeMap::new();
    let mut one_sided = BTreeSet::new();
    let mut communities = BTreeMap::new();
    for (line, event) in (FIRST_EVENT_LINE..).zip(&named.transcript.events) {
        if let EventKind::Open(details) = &event.kind {
            if details.contains_key("unheard") {
                one_sided.insert(event.session);
            }
            communities.insert(event.session, details.get("access").and_then(serde_json::Value::as_u64));
        }
        let place = || EvidenceLine { file: named.name.as_str().into(), line };
        let message = pdu(event).map_err(|what| VerifyError::Unreadable { place: place(), what })?;
        let community = communities.get(&event.session).copied().flatten();
        match message {
            Some((Side::Agent, request)) if request.kind.is_request() => {
                let key = (event.session, request.request_id);
                // Of retransmissions, the first counts.
                if pending.get(&key).is_none_or(|(.., known)| *known != request) {
                    pending.insert(key, (line, event.at, request));
                }
            }
            Some((Side::Device, answer)) if answer.kind == PduKind::Response => {
                if let Some((line, at, request)) = pending.remove(&(event.session, answer.request_id)) {
                    exchanges.push(SnmpExchange { line, at, request: Some(request), answer, community });
                } else if one_sided.contains(&event.session) {
                    exchanges.push(SnmpExchange { line, at: event.at, request: None, answer, community });
                }
            }
            _ => {}
        }
    }
    Ok((exchanges, pending.len()))
}
