//! Reads a transcript as requests and their answers, in the words that the table of a reproducer has for its protocol.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use fencelab_devices::fault::FaultKind;
use fencelab_devices::{DeviceSpec, Fault, Power};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use serde_json::{Value, json};

use super::made_up::mask_addresses;

/// What a transcript has in place of a secret.
pub(super) const MASK: &str = "********";

/// The part of a row's request that any text fits.
pub(super) const ANY: &str = "{any}";

/// The errors of SNMP in the order of their numbers, from 1 (RFC 3416, 3).
const SNMP_ERRORS: &str = "too-big no-such-name bad-value read-only gen-err no-access wrong-type wrong-length \
    wrong-encoding wrong-value no-creation inconsistent-value resource-unavailable commit-failed undo-failed \
    authorization-error not-writable inconsistent-name";

/// The bytes of a request to fence_virtd that hold the name of the machine.
const VIRT_MACHINE_NAME: std::ops::Range<usize> = 4..68;

/// The kinds of protocols that a reproducer can play.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Link {
    /// A console, or XML that comes line by line.
    Lines,
    Http,
    Snmp,
    Ipmi,
    Smapi,
    Virt,
    /// Calls of a program.
    Program,
}

impl Link {
    /// Returns the kind of the protocol that the header of a transcript names.
    pub(super) fn of(protocol: &str) -> anyhow::Result<Self> {
        Ok(match protocol {
            "telnet" | "ssh" | "tls" | "raw" => Link::Lines,
            "http" | "https" | "redfish" => Link::Http,
            "snmp" => Link::Snmp,
            "ipmi" => Link::Ipmi,
            "smapi" => Link::Smapi,
            "virt" => Link::Virt,
            "command" => Link::Program,
            other => bail!("a reproducer cannot emulate the protocol {other}"),
        })
    }
}

/// What a device sends for a request. The default is silence.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Answer {
    /// What goes over a stream. For HTTP with a `head`, only the content.
    pub(super) bytes: Vec<u8>,
    /// The status line and the fields of HTTP, without the length.
    pub(super) head: Vec<String>,
    /// The answer of a protocol that is not a stream.
    pub(super) decoded: Option<Value>,
    /// The error of SNMP, and the index of its object.
    pub(super) error: Option<Value>,
    /// How long the answer takes, in tenths of a second.
    pub(super) tenths: u32,
    /// The number of bytes after which the answer pauses.
    pub(super) cut_at: Option<usize>,
    pub(super) hangs_up: bool,
}

/// A change of a plug that a request causes.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Switch {
    pub(super) plug: String,
    pub(super) power: Power,
    /// The delay, in hundredths of a second.
    pub(super) hundredths: u32,
}

/// A request with its answer.
#[derive(Clone, Debug, Default)]
pub(super) struct Exchange {
    pub(super) at: Duration,
    pub(super) request: String,
    /// The variable in which a program has got the password.
    pub(super) password_variable: Option<String>,
    /// On a console, the line before it.
    pub(super) after: String,
    pub(super) answer: Answer,
    /// The plugs whose state the answer reports.
    pub(super) tells: BTreeSet<String>,
    /// The true states of all plugs at that time: `on`, `off`, `turning on` or `turning off`.
    pub(super) states: BTreeMap<String, String>,
    pub(super) switches: Vec<Switch>,
}

/// The exchanges of one run, in order.
pub(super) type Dialogue = Vec<Exchange>;

/// The events of one exchange, while it is being read.
struct Turn<'a> {
    at: Duration,
    request: Vec<u8>,
    message: Option<&'a Value>,
    after: String,
    answer: Answer,
    events: Vec<TranscriptEvent>,
}

/// Reads all exchanges of a transcript. Their states and switches are left empty.
pub(super) fn read(
    link: Link,
    transcript: &Transcript,
    spec: &DeviceSpec,
    faults: &[Fault],
) -> anyhow::Result<Dialogue> {
    let mut sessions: BTreeMap<u32, SessionReader<'_>> = BTreeMap::new();
    for (position, event) in transcript.events.iter().enumerate() {
        sessions.entry(event.session).or_default().read(link, position, event)?;
    }
    let mut turns: Vec<(usize, Turn<'_>)> =
        sessions.into_values().flat_map(|session| session.turns).collect();
    turns.sort_by_key(|(position, _)| *position);
    let mut dialogue = Vec::new();
    for (_, mut turn) in turns {
        repair_request(&mut turn.request, faults);
        let Some(request) = describe_request(link, &turn) else { continue };
        let tells = spec.claims(&turn.events).into_iter().map(|claim| claim.plug).collect();
        let answer = tidy_answer(link, turn.answer);
        let request = mask_addresses(&request);
        let mut variables =
            turn.message.and_then(|message| message["variables"].as_object()).into_iter().flatten();
        dialogue.push(Exchange {
            password_variable: variables.find(|(_, value)| *value == MASK).map(|(name, _)| name.clone()),
            at: turn.at,
            request,
            after: turn.after,
            answer,
            tells,
            ..Exchange::default()
        });
    }
    Ok(dialogue)
}

/// Puts the variable with the password before each call of a program, as in a shell, so that the played device checks it.
pub(super) fn show_password_variables(dialogue: &mut [Exchange]) {
    for exchange in dialogue {
        if let Some(name) = &exchange.password_variable {
            exchange.request = format!("{name}={MASK} {}", exchange.request);
        }
    }
}

/// Groups the events of one session into turns, each with the position of its first event.
#[derive(Default)]
struct SessionReader<'a> {
    turns: Vec<(usize, Turn<'a>)>,
    /// On a console, the beginning of a line whose end has not come yet.
    partial_line: Vec<u8>,
    previous_line: String,
}

impl<'a> SessionReader<'a> {
    fn read(&mut self, link: Link, position: usize, event: &'a TranscriptEvent) -> anyhow::Result<()> {
        match &event.kind {
            EventKind::Open(details) if link == Link::Lines => {
                ensure!(!details.contains_key("command"), "a reproducer cannot run a command over SSH");
                ensure!(!details.contains_key("error"), "a reproducer cannot refuse a login to SSH");
                self.begin_line(position, event, "(connect)");
            }
            EventKind::Close(Side::Device) if link != Link::Program => {
                if let Some((_, turn)) = self.turns.last_mut() {
                    turn.answer.hangs_up = true;
                }
            }
            // These only set up a session of IPMI.
            EventKind::Say { body: MessageBody::Object { protocol, .. }, .. }
                if ["rmcp+", "asf"].contains(&protocol.as_str()) => {}
            EventKind::Say { from, body: MessageBody::Object { value, .. } } => {
                self.read_message(link, position, event, *from, value)?;
            }
            EventKind::Say { .. } if matches!(link, Link::Snmp | Link::Ipmi) => {
                bail!("a reproducer cannot emulate a damaged datagram");
            }
            EventKind::Say { from, body: MessageBody::Text(text) } => {
                self.read_bytes(link, position, event, *from, text.as_bytes());
            }
            EventKind::Say { from, body: MessageBody::Hex(bytes) } => {
                self.read_bytes(link, position, event, *from, &bytes.to_lossy());
            }
            _ => {}
        }
        Ok(())
    }

    fn begin(
        &mut self,
        position: usize,
        event: &TranscriptEvent,
        request: &[u8],
        message: Option<&'a Value>,
    ) {
        let after = self.previous_line.clone();
        let events = vec![event.clone()];
        let turn = Turn {
            at: event.at,
            request: request.to_vec(),
            message,
            after,
            answer: Answer::default(),
            events,
        };
        self.turns.push((position, turn));
    }

    fn begin_line(&mut self, position: usize, event: &TranscriptEvent, line: &str) {
        self.begin(position, event, line.as_bytes(), None);
        if !line.is_empty() {
            line.clone_into(&mut self.previous_line);
        }
    }

    /// Adds bytes of a stream to the turns: those of the device to the answer of the last turn, and those of the agent
    /// to a request.
    fn read_bytes(&mut self, link: Link, position: usize, event: &TranscriptEvent, from: Side, bytes: &[u8]) {
        match (from, self.turns.last_mut()) {
            (Side::Device, None) => {}
            // The first message of fence_virtd is its proof and its challenge. They differ from run to run, so they do
            // not become a part of the answer.
            (Side::Device, Some((_, turn))) if link == Link::Virt && turn.events.len() == 1 => {
                turn.events.push(event.clone());
            }
            (Side::Device, Some((_, turn))) => {
                if turn.answer.bytes.is_empty() {
                    turn.answer.tenths = tenths(event.at.saturating_sub(turn.at));
                }
                let interim = b"HTTP/1.1 100 Continue\r\n\r\n";
                turn.answer.bytes.extend(bytes.strip_prefix(interim).unwrap_or(bytes));
                turn.events.push(event.clone());
            }
            (Side::Agent, _) if link == Link::Lines => self.read_lines(position, event, bytes),
            // A request may come in several pieces. It is complete when its answer begins.
            (Side::Agent, Some((_, turn))) if turn.answer.bytes.is_empty() => turn.request.extend(bytes),
            (Side::Agent, _) => self.begin(position, event, bytes, None),
        }
    }

    /// Begins a turn for each line that the agent has completed with these bytes.
    ///
    /// An empty line counts only if it comes alone. Otherwise the answer to it cannot be told from that to the line
    /// before.
    fn read_lines(&mut self, position: usize, event: &TranscriptEvent, bytes: &[u8]) {
        let mut lines = Vec::new();
        for byte in bytes {
            match byte {
                b'\r' | b'\n' => lines.push(std::mem::take(&mut self.partial_line)),
                0 => {}
                other => self.partial_line.push(*other),
            }
        }
        let mut lines: Vec<String> =
            lines.iter().map(|line| String::from_utf8_lossy(line).trim().to_owned()).collect();
        if lines.iter().all(String::is_empty) {
            lines.truncate(1);
        } else {
            lines.retain(|line| !line.is_empty());
        }
        lines.iter().for_each(|line| self.begin_line(position, event, line));
    }

    /// Reads a decoded message. A message from the agent begins a turn. A message from the device answers the latest
    /// request that has the same `id` and `seq`.
    fn read_message(
        &mut self,
        link: Link,
        position: usize,
        event: &TranscriptEvent,
        from: Side,
        message: &'a Value,
    ) -> anyhow::Result<()> {
        if from == Side::Agent {
            self.begin(position, event, &[], Some(message));
            return Ok(());
        }
        let is_answered =
            |request: &Value| request["id"] == message["id"] && request["seq"] == message["seq"];
        let Some((_, turn)) = self.turns.iter_mut().rfind(|(_, turn)| turn.message.is_some_and(is_answered))
        else {
            return Ok(());
        };
        turn.events.push(event.clone());
        turn.answer.tenths = tenths(event.at.saturating_sub(turn.at));
        turn.answer.decoded = Some(match link {
            Link::Snmp => message["vars"].clone(),
            Link::Ipmi => {
                let code = message["cc"].as_u64().context("an answer of IPMI has no completion code")?;
                format!("{code:02x} {}", spaced_hex(&message["data"])).trim().into()
            }
            _ => serde_json::from_str(&mask_addresses(&message.to_string()))?,
        });
        if link == Link::Snmp
            && let Some(error) = message.get("error")
        {
            let number = SNMP_ERRORS.split(' ').position(|name| error == name).map(|at| json!(at + 1));
            turn.answer.error =
                Some(json!([number.as_ref().unwrap_or(error), message["index"].as_u64().unwrap_or(0)]));
        }
        Ok(())
    }
}

fn tenths(time: Duration) -> u32 {
    u32::try_from(time.as_millis() / 100).unwrap_or(u32::MAX)
}

fn spaced_hex(data: &Value) -> String {
    let digits = data.as_str().unwrap_or_default().as_bytes();
    digits.chunks(2).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}

/// Undoes the fault `garble`, which inverts one byte of a request. A transcript has the request as it has arrived, but
/// the played device gets it as it was sent. An inverted byte is recognised by not being ASCII.
fn repair_request(request: &mut [u8], faults: &[Fault]) {
    for fault in faults {
        if let FaultKind::Garble(offset) = fault.kind
            && let Some(at) = usize::from(offset).checked_rem(request.len())
            && let Some(byte) = request.get_mut(at).filter(|byte| !byte.is_ascii())
        {
            *byte = !*byte;
        }
    }
}

/// Returns the words for a request, or `None` if the table needs no row for it.
fn describe_request(link: Link, turn: &Turn<'_>) -> Option<String> {
    let text = String::from_utf8_lossy(&turn.request);
    let word = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let words: Vec<String> = match link {
        Link::Lines => return Some(text.into_owned()),
        Link::Http => {
            let (head, content) = text.split_once("\r\n\r\n")?;
            let (line, _version) = head.lines().next()?.rsplit_once(' ')?;
            return Some(format!("{line}\n{content}").trim().to_owned());
        }
        // Each text comes after its length, which is three zeros and one more byte. The lengths no longer fit, because
        // the password is masked, so the request is split at the zeros.
        Link::Smapi => {
            let fields = text.split("\0\0\0").skip(2);
            fields.map(|field| field.chars().skip(1).collect()).collect()
        }
        Link::Virt => {
            let verbs = ["null", "off", "reboot", "on", "status", "monitor", "list"];
            let machine = turn.request.get(VIRT_MACHINE_NAME)?.split(|byte| *byte == 0).next()?;
            let verb = verbs.get(usize::from(*turn.request.first()?))?;
            vec![(*verb).to_owned(), String::from_utf8_lossy(machine).into_owned()]
        }
        Link::Snmp => {
            let message = turn.message?;
            // A request without objects only asks for the engine of SNMP 3.
            let objects = message["vars"].as_array().filter(|objects| !objects.is_empty())?;
            // Each object is `[name, type, value]`, and the type is left out.
            let parts = objects.iter().flat_map(|object| [object.get(0), object.get(2)]).flatten();
            [&message["pdu"]].into_iter().chain(parts).map(word).collect()
        }
        Link::Ipmi => {
            // The other functions set up the session, which the stand-in for ipmitool does not need.
            let message = turn.message.filter(|message| message["netfn"] == 0)?;
            vec![format!("00 {:02x}", message["cmd"].as_u64()?), spaced_hex(&message["data"])]
        }
        Link::Program => {
            let message = turn.message?;
            [&message["program"]].into_iter().chain(message["arguments"].as_array()?).map(word).collect()
        }
    };
    Some(words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" "))
}

/// Masks addresses, and separates the head of HTTP from the content, whose length changes with them. A damaged answer stays whole.
fn tidy_answer(link: Link, mut answer: Answer) -> Answer {
    let Ok(text) = std::str::from_utf8(&answer.bytes) else { return answer };
    if link == Link::Lines {
        answer.bytes = mask_addresses(text).into_bytes();
    } else if link == Link::Http
        && let Some((head, content)) = text.split_once("\r\n\r\n")
    {
        let length = format!("Content-Length: {}", content.len());
        if head.lines().any(|line| line.eq_ignore_ascii_case(&length)) {
            let is_kept = |line: &&str| !line.eq_ignore_ascii_case(&length) && !line.starts_with("Date: ");
            answer.head = head.lines().filter(is_kept).map(mask_addresses).collect();
            answer.bytes = mask_addresses(content).into_bytes();
        }
    }
    answer
}
