//! Prepares an SNMP transcript for strict replay: one list of requests with their answers, and what the marks
//! say about the plugs.

use std::time::Duration;

use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol};
use fencelab_wire::snmp::{Pdu, PduKind, Version, body};
use serde_json::Value;

/// An SNMP transcript, prepared for replay.
#[derive(Debug, Default)]
pub(crate) struct SnmpScript {
    pub(crate) exchanges: Vec<SnmpExchange>,
    /// The versions that were used.
    pub(crate) versions: Vec<Version>,
    /// The users that sent requests, with their protocols.
    pub(crate) users: Vec<RecordedUser>,
}

/// A user of SNMPv3, with the protocols that the recording shows.
#[derive(Debug)]
pub(crate) struct RecordedUser {
    pub(crate) name: String,
    pub(crate) auth: Option<AuthProtocol>,
    pub(crate) privacy: Option<PrivProtocol>,
}

/// A recorded SNMP request and its answer.
#[derive(Debug)]
pub(crate) struct SnmpExchange {
    /// The line of the request, from 1.
    pub(crate) line: usize,
    pub(crate) request: Pdu,
    session: u32,
    pub(crate) at: Duration,
    /// The answer and its delay, or `None` if there was none.
    pub(crate) answer: Option<(Pdu, Duration)>,
}

impl SnmpExchange {
    /// Returns whether this is the recorded request. The request id is ignored, because it differs each time.
    pub(crate) fn matches_request(&self, request: &Pdu) -> bool {
        let Pdu { kind, request_id: _, error, index, bindings } = request;
        let recorded = &self.request;
        recorded.kind == *kind
            && recorded.error == *error
            && recorded.index == *index
            && recorded.bindings == *bindings
    }
}

impl SnmpScript {
    /// Prepares a transcript. Reports, traps and opaque datagrams are ignored.
    pub(crate) fn from_transcript(transcript: &Transcript) -> Self {
        let mut script = Self::default();
        for (index, event) in transcript.events.iter().enumerate() {
            // The header is line 1.
            script.take(index + 2, event);
        }
        script
    }

    fn take(&mut self, line: usize, event: &TranscriptEvent) {
        match &event.kind {
            EventKind::Open(details) => self.open(details),
            EventKind::Say { from, body: MessageBody::Object { protocol, value } } if protocol == "snmp" => {
                let Ok((message, _)) = body::from_json(value) else { return };
                let Some(pdu) = message.pdu() else { return };
                match from {
                    Side::Agent => self.request(line, event, pdu),
                    Side::Device => self.answer(event, pdu),
                }
            }
            _ => {}
        }
    }

    fn open(&mut self, details: &Map) {
        let get = |name: &str| details.get(name).and_then(Value::as_str);
        if let Some(version) = get("version").and_then(|version| version.parse().ok())
            && !self.versions.contains(&version)
        {
            self.versions.push(version);
        }
        let Some(user) = get("user") else { return };
        let auth: Option<AuthProtocol> = get("auth").and_then(|name| name.parse().ok());
        let privacy: Option<PrivProtocol> = get("privacy").and_then(|name| name.parse().ok());
        match self.users.iter_mut().find(|known| known.name == user) {
            // The same user at a lower security level reveals fewer of its protocols.
            Some(known) => {
                known.auth = known.auth.or(auth);
                known.privacy = known.privacy.or(privacy);
            }
            None => self.users.push(RecordedUser { name: user.to_owned(), auth, privacy }),
        }
    }

    fn request(&mut self, line: usize, event: &TranscriptEvent, pdu: &Pdu) {
        if !pdu.kind.is_request() || pdu.kind == PduKind::Inform || pdu.bindings.is_empty() {
            return;
        }
        // A request with the same id and bytes is a retransmission.
        let is_repeated = |last: &SnmpExchange| last.session == event.session && last.request == *pdu;
        if self.exchanges.last().is_some_and(is_repeated) {
            return;
        }
        let request = pdu.clone();
        let session = event.session;
        let at = event.at;
        self.exchanges.push(SnmpExchange { line, request, session, at, answer: None });
    }

    fn answer(&mut self, event: &TranscriptEvent, pdu: &Pdu) {
        if pdu.kind != PduKind::Response {
            return;
        }
        let awaits_answer = |exchange: &&mut SnmpExchange| {
            exchange.session == event.session
                && exchange.request.request_id == pdu.request_id
                && exchange.answer.is_none()
        };
        let Some(exchange) = self.exchanges.iter_mut().rev().find(awaits_answer) else { return };
        exchange.answer = Some((pdu.clone(), event.at.saturating_sub(exchange.at)));
    }
}
