//! Prepares an IPMI transcript for strict replay: the recorded sessions in order, each as a list of
//! exchanges.

use std::time::Duration;

use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::ipmi::bridge::BridgedRequest;
use fencelab_wire::ipmi::command::number::ACTIVATE_SESSION;
use fencelab_wire::ipmi::tap::redacted_data;
use fencelab_wire::ipmi::{self, LanMessage, NetFn, Request, Response};
use serde_json::Value;

use crate::protocol::ipmi::commands::CommandId;

/// An IPMI transcript, prepared for replay.
#[derive(Debug, Default)]
pub struct IpmiScript {
    /// The sessions that had a command or were refused, in the order in which they were opened.
    pub sessions: Vec<IpmiRecording>,
    /// Exchanges outside any session.
    pub outside: Vec<IpmiExchange>,
    /// Users that logged in.
    pub users: Vec<String>,
}

/// A recorded IPMI session.
#[derive(Debug, Default)]
pub struct IpmiRecording {
    /// Its number in the transcript.
    pub number: u32,
    /// The status code of Open Session or the completion code of Activate Session that refused it.
    pub refused: Option<u8>,
    /// Its requests and answers.
    pub exchanges: Vec<IpmiExchange>,
}

/// A recorded IPMI request and its answer.
#[derive(Debug)]
pub struct IpmiExchange {
    /// The line of the request, from 1.
    pub line: usize,
    /// What was asked.
    pub request: Request,
    seq: u8,
    /// How often it was sent.
    pub tries: usize,
    /// When it was first sent.
    pub at: Duration,
    /// The answer and its delay, or `None` if there was none.
    pub answer: Option<(Response, Duration)>,
    /// The answer of a controller behind the BMC, to which the request was passed on.
    pub carried: Option<(Response, Duration)>,
}

/// Unpacks a request for a controller behind the BMC.
pub(super) fn enclosed_request(request: &Request) -> Option<BridgedRequest> {
    if !BridgedRequest::is_send_message(request) {
        return None;
    }
    BridgedRequest::parse(&request.data).ok()
}

impl IpmiExchange {
    /// Returns whether this is the recorded request. The bytes are compared, including a reservation id,
    /// because the replay hands out the recorded one. Only the sequence number of an enclosed message is
    /// ignored, because the client chooses it, and a secret, which the recording does not have.
    pub(super) fn matches_request(&self, request: &Request) -> bool {
        let as_recorded = |request: &Request| (request.netfn, request.command, redacted_data(request));
        self.request == *request
            || self.request.command == request.command && as_recorded(&self.request) == as_recorded(request)
            || match (enclosed_request(&self.request), enclosed_request(request)) {
                (Some(recorded), Some(actual)) => {
                    recorded.channel == actual.channel
                        && recorded.message.rs_addr == actual.message.rs_addr
                        && recorded.message.body == actual.message.body
                }
                _ => false,
            }
    }
}

impl IpmiScript {
    /// Prepares a transcript. Events that are not IPMI messages, such as opaque datagrams and marks, are
    /// ignored.
    pub fn from_transcript(transcript: &Transcript) -> Self {
        let mut script = Self::default();
        for (index, event) in transcript.events.iter().enumerate() {
            // The header is line 1.
            script.take(index + 2, event);
        }
        script.sessions.retain(|session| session.refused.is_some() || !session.exchanges.is_empty());
        script
    }

    fn take(&mut self, line: usize, event: &TranscriptEvent) {
        match &event.kind {
            EventKind::Open(details) => {
                if let Some(user) = details.get("user").and_then(Value::as_str)
                    && !self.users.iter().any(|known| known == user)
                {
                    self.users.push(user.to_owned());
                }
            }
            EventKind::Say { from, body: MessageBody::Object { protocol, value } } if protocol == "ipmi" => {
                let Ok(message) = serde_json::from_value::<LanMessage>(value.clone()) else { return };
                self.message(line, event, *from, message);
            }
            EventKind::Say { from: Side::Device, body: MessageBody::Object { protocol, value } }
                if protocol == "rmcp+" =>
            {
                if let Some(status) = open_session_status(value).filter(|status| *status != 0) {
                    self.session(event.session).refused = Some(status);
                }
            }
            _ => {}
        }
    }

    fn message(&mut self, line: usize, event: &TranscriptEvent, from: Side, message: LanMessage) {
        let seq = message.seq;
        let rs_addr = message.rs_addr;
        match (from, message.body) {
            (Side::Agent, ipmi::LanBody::Request(request)) => {
                let id = CommandId { netfn: request.netfn.0, cmd: request.command };
                if event.session != 0 && id.is_session_layer() {
                    return;
                }
                let exchanges = self.exchanges(event.session);
                // A request with the same sequence number and bytes is a retransmission.
                match exchanges.last_mut().filter(|last| last.seq == seq && last.request == request) {
                    Some(last) => last.tries += 1,
                    None => {
                        let at = event.at;
                        let answer = None;
                        let carried = None;
                        exchanges.push(IpmiExchange { line, request, seq, tries: 1, at, answer, carried });
                    }
                }
            }
            (Side::Device, ipmi::LanBody::Response(response)) => {
                if event.session != 0
                    && response.netfn == NetFn::APP.response()
                    && response.command == ACTIVATE_SESSION
                {
                    if !response.completion.is_ok() {
                        self.session(event.session).refused = Some(response.completion.0);
                    }
                    return;
                }

                // The response answers either a request to the BMC, or one that the BMC has passed on to a node.
                let awaits_bmc = |exchange: &&mut IpmiExchange| {
                    exchange.seq == seq
                        && exchange.answer.is_none()
                        && exchange.request.command == response.command
                        && exchange.request.netfn.response() == response.netfn
                };
                let awaits_node = |exchange: &&mut IpmiExchange| {
                    if exchange.carried.is_some() {
                        return false;
                    }
                    let Some(BridgedRequest { message: enclosed, .. }) = enclosed_request(&exchange.request)
                    else {
                        return false;
                    };
                    let (netfn, command, _) = enclosed.command();
                    (enclosed.rs_addr, enclosed.seq) == (rs_addr, seq)
                        && (netfn.response(), command) == (response.netfn, response.command)
                };
                let exchanges = self.exchanges(event.session);
                if let Some(exchange) = exchanges.iter_mut().rev().find(awaits_bmc) {
                    exchange.answer = Some((response, event.at.saturating_sub(exchange.at)));
                } else if let Some(exchange) = exchanges.iter_mut().rev().find(awaits_node) {
                    exchange.carried = Some((response, event.at.saturating_sub(exchange.at)));
                }
            }
            _ => {}
        }
    }

    fn exchanges(&mut self, session: u32) -> &mut Vec<IpmiExchange> {
        if session == 0 { &mut self.outside } else { &mut self.session(session).exchanges }
    }

    fn session(&mut self, number: u32) -> &mut IpmiRecording {
        let index = match self.sessions.iter().rposition(|session| session.number == number) {
            Some(index) => index,
            None => {
                self.sessions.push(IpmiRecording { number, ..IpmiRecording::default() });
                self.sessions.len() - 1
            }
        };
        &mut self.sessions[index]
    }
}

/// Returns the status code in a recorded Open Session Response.
fn open_session_status(value: &Value) -> Option<u8> {
    if value.get("payload")?.as_str()? != "open-session-response" {
        return None;
    }
    let data = value.get("data")?.as_str()?;
    // The data is in hex, and the status is its second byte.
    fencelab_base::hex::decode_byte(data.as_bytes().get(2..4)?)
}
