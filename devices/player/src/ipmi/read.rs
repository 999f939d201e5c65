//! Parses IPMI transcripts: the commands with their answers, how sessions were opened, and the power
//! according to the marks.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::protocol::ipmi::commands::CommandId;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::ipmi::NetFn;
use fencelab_wire::ipmi::command::number;
use serde_json::Value;

use crate::story;
use crate::story::{EvidenceLine, FIRST_EVENT_LINE};
use fencelab_devices::Power;
use fencelab_devices::protocol::ipmi::replay::script::{IpmiExchange, IpmiScript};

/// Get Channel Authentication Capabilities (IPMI 2.0 §22.13).
pub const CAPABILITIES: CommandId =
    CommandId::from_netfn(NetFn::APP, number::GET_CHANNEL_AUTHENTICATION_CAPABILITIES);
/// Get Channel Cipher Suites (§22.15).
pub const CIPHER_SUITES: CommandId = CommandId::from_netfn(NetFn::APP, number::GET_CHANNEL_CIPHER_SUITES);

/// Where the GUID of the managed system begins in RAKP 2.
const RAKP2_GUID_OFFSET: usize = 24;

/// One parsed IPMI transcript.
pub struct IpmiEvidence {
    /// The name of the recording.
    pub name: Arc<str>,
    /// Its commands and their answers.
    pub script: IpmiScript,
    /// How its sessions were opened.
    pub logins: Vec<RecordedLogin>,
    /// The powers that its marks state.
    pub marks: Vec<MarkedPower>,
    /// The number of presence pings.
    pub pings: usize,
    /// The number of answers to them.
    pub pongs: usize,
    /// The system's GUID, as RAKP 2 carries it.
    pub guid: Option<[u8; 16]>,
    /// Whether an Open Session that asked for privilege 0 was answered with privilege 0.
    pub echoes_privilege: Option<bool>,
}

/// The power that a mark states.
pub struct MarkedPower {
    /// Its line in the recording.
    pub line: usize,
    /// When it was recorded.
    pub at: Duration,
    /// The power that it shows.
    pub power: Power,
}

/// The way in which a recorded IPMI session was opened.
#[derive(Clone, Debug)]
pub struct RecordedLogin {
    /// The number of the session in the recording.
    pub session: u32,
    /// Its line in the recording.
    pub line: usize,
    /// Whether it is a session of IPMI 1.5.
    pub is_v15: bool,
    /// The cipher suite, in IPMI 2.0.
    pub cipher: Option<u8>,
    /// The authentication type, in IPMI 1.5.
    pub auth: Option<String>,
}

impl IpmiEvidence {
    /// Parses a transcript.
    pub fn from_transcript(name: &str, transcript: &Transcript) -> Self {
        let name: Arc<str> = Arc::from(name);
        let mut recording = Self {
            script: IpmiScript::from_transcript(transcript),
            logins: Vec::new(),
            marks: marks(&name, transcript),
            pings: 0,
            pongs: 0,
            guid: None,
            echoes_privilege: None,
            name,
        };
        let mut asked_privilege = None;
        for (index, event) in transcript.events.iter().enumerate() {
            match &event.kind {
                EventKind::Open(details) => recording.note_session(index + FIRST_EVENT_LINE, event, details),
                EventKind::Say { from, body: MessageBody::Object { protocol, value } }
                    if protocol == "asf" =>
                {
                    match (from, value.get("type").and_then(Value::as_str)) {
                        (Side::Agent, Some("ping")) => recording.pings += 1,
                        (Side::Device, Some("pong")) => recording.pongs += 1,
                        _ => {}
                    }
                }
                EventKind::Say { body: MessageBody::Object { protocol, value }, .. }
                    if protocol == "rmcp+" =>
                {
                    recording.opening(value, &mut asked_privilege);
                }
                _ => {}
            }
        }

        // An answer that the recorder could not decode is not silence. A lenient client may have understood it.
        recording.script.outside.retain(|exchange| {
            let next = transcript.events.get(exchange.line + 1 - FIRST_EVENT_LINE).map(|event| &event.kind);
            exchange.answer.is_some()
                || !matches!(next, Some(EventKind::Say { from: Side::Device, body: MessageBody::Hex(_) }))
        });
        recording
    }

    fn note_session(&mut self, line: usize, event: &TranscriptEvent, details: &Map) {
        if details.contains_key("error") {
            return;
        }
        let text = |key: &str| details.get(key).and_then(Value::as_str);
        let cipher = details.get("cipher").and_then(Value::as_u64).and_then(|id| u8::try_from(id).ok());
        self.logins.push(RecordedLogin {
            session: event.session,
            line,
            is_v15: text("version") == Some("1.5"),
            cipher,
            auth: text("auth").map(str::to_owned),
        });
    }

    /// Reads a message of an RMCP+ login. Its masked fields are not needed here.
    fn opening(&mut self, value: &Value, asked_privilege: &mut Option<u8>) {
        let text = |key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default();
        let data = text("data");
        let byte = |at: usize| fencelab_base::hex::decode_byte(data.as_bytes().get(at * 2..at * 2 + 2)?);
        match text("payload") {
            // IPMI 2.0, table 13-9: byte 2 is the privilege that is asked for.
            "open-session-request" => *asked_privilege = byte(1),
            // Table 13-10: status code and granted privilege.
            "open-session-response" if byte(1) == Some(0) && *asked_privilege == Some(0) => {
                self.echoes_privilege = byte(2).map(|granted| granted == 0);
            }
            // Table 13-12: the GUID follows both session ids and the random number.
            "rakp-2" if byte(1) == Some(0) => {
                let mut guid = [0; 16];
                let read = guid.iter_mut().enumerate().try_for_each(|(at, slot)| {
                    *slot = byte(RAKP2_GUID_OFFSET + at)?;
                    Some(())
                });
                self.guid = self.guid.or(read.map(|()| guid));
            }
            _ => {}
        }
    }

    /// Returns how the session with this number was opened.
    pub fn login(&self, session: u32) -> Option<&RecordedLogin> {
        self.logins.iter().find(|login| login.session == session)
    }

    /// Returns a line of this recording.
    pub fn place(&self, line: usize) -> EvidenceLine {
        EvidenceLine { file: Arc::clone(&self.name), line }
    }

    /// Returns every command with its answer, inside and outside sessions, sorted by line.
    pub fn exchanges(&self) -> Vec<&IpmiExchange> {
        let inside = self.script.sessions.iter().flat_map(|session| &session.exchanges);
        let mut all: Vec<&IpmiExchange> = self.script.outside.iter().chain(inside).collect();
        all.sort_by_key(|exchange| exchange.line);
        all
    }
}

/// Returns the power according to the marks. A BMC has one plug, whatever a mark calls it.
fn marks(name: &Arc<str>, transcript: &Transcript) -> Vec<MarkedPower> {
    let at = |line: usize| transcript.events.get(line.checked_sub(FIRST_EVENT_LINE)?).map(|event| event.at);
    let mut marks = Vec::new();
    for act in story::acts(name, transcript) {
        for (line, powers) in [(act.begin, &act.before), (act.end, &act.after)] {
            if let (Some((_, power)), Some(at)) = (powers.first(), at(line)) {
                marks.push(MarkedPower { line, at, power: *power });
            }
        }
    }
    marks
}
