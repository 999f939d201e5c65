//! Compares an iLO with recorded RIBCL, whatever carried it. Each recorded command is sent in a script of its
//! own, from the power that the recording shows.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{ConsoleFace, Credentials, Device, DeviceSpec, Power};
use fencelab_player::NamedTranscript;
use fencelab_player::story::FIRST_EVENT_LINE;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use fencelab_wire::http::{Request, ResponseParser};
use fencelab_wire::ribcl::RibclTag;

use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{Detail, Identity, Lacking, Switching, Version};

/// The query for the power.
pub const STATUS: &str = "GET_HOST_POWER_STATUS";
/// The query for the firmware.
pub const FIRMWARE: &str = "GET_FW_VERSION";
const ORDERS: [&str; 6] = [
    "SET_HOST_POWER",
    "HOLD_PWR_BTN",
    "PRESS_PWR_BTN",
    "COLD_BOOT_SERVER",
    "WARM_BOOT_SERVER",
    "RESET_SERVER",
];
/// The start of an answer of HTTP.
const HTTP: &[u8] = b"HTTP/";
/// The most orders of one recording that are repeated.
const ORDERS_MAX: usize = 64;
/// A time by which every answer has come, and every order has been carried out.
const SETTLED: Duration = Duration::from_secs(600);

/// Returns the index of the endpoint that takes RIBCL.
pub fn endpoint(spec: &DeviceSpec) -> Option<usize> {
    spec.faces
        .iter()
        .position(|face| face.protocol() == "tls" && face.downcast_ref::<ConsoleFace>().is_none())
}

/// Compares an iLO with a recording. Returns `None` if either does not speak RIBCL.
pub fn compare(spec: &Arc<DeviceSpec>, named: &NamedTranscript) -> Option<Comparison> {
    let index = endpoint(spec)?;
    let recording = IloRecording::read(&named.transcript);
    let (first, root) = recording.first_answer()?;
    let client = IloClient { spec, index, is_http: first.is_http() };
    let line = Some(first.line);
    let mut comparison = Comparison::default();
    let carrier = |is_http| if is_http { "in HTTP" } else { "directly inside TLS" };
    let (firmware, _) = client.ask(Power::On, &format!("<{FIRMWARE}/>"));
    let Some(emulated_root) = find(&firmware, "RIBCL") else {
        comparison.add_difference(
            Switching,
            line,
            "RIBCL",
            carrier(client.is_http),
            carrier(!client.is_http),
        );
        return Some(comparison);
    };
    let [expected, actual] = [&root, &emulated_root].map(|root| root.tag.get("VERSION").unwrap_or_default());
    comparison.compare(Version, line, "the version of RIBCL", expected, actual);
    let [expected, actual] =
        [&root, &emulated_root].map(|root| if root.text.ends_with("/>") { "<RIBCL/>" } else { "<RIBCL>" });
    comparison.compare(Detail, line, "the root of a document", expected, actual);
    // Each word for a power and each query is compared only once.
    let mut compared = BTreeSet::new();
    for session in recording.sessions.values() {
        compare_identity(session, &firmware, &mut comparison);
        for word in session.power_words().into_iter().filter(|word| compared.insert(word.clone())) {
            let (answer, _) = client.ask(power(&word).unwrap_or(Power::On), &format!("<{STATUS}/>"));
            let emulated_word = power_words(&answer).pop().unwrap_or_default();
            comparison.compare(Switching, Some(session.line), STATUS, &word, &emulated_word);
        }
        for query in session.queries.iter().filter(|query| compared.insert((*query).clone())) {
            compare_query(&client, session, query, &mut comparison);
        }
    }
    compare_orders(&client, &recording, &mut comparison);
    Some(comparison)
}

fn compare_identity(session: &IloSession, emulated: &[u8], comparison: &mut Comparison) {
    let Some(recorded) = find(&session.documents(), FIRMWARE) else { return };
    let emulated = find(emulated, FIRMWARE);
    for (name, weight) in [
        ("MANAGEMENT_PROCESSOR", Identity),
        ("FIRMWARE_VERSION", Version),
        ("FIRMWARE_DATE", Lacking),
        ("LICENSE_TYPE", Lacking),
    ] {
        match (recorded.tag.get(name), emulated.as_ref().and_then(|emulated| emulated.tag.get(name))) {
            (None, _) => {}
            // The date follows the version, and the licence belongs to one unit.
            (Some(_), Some(_)) if weight == Lacking => comparison.add_agreement(weight),
            (Some(expected), actual) => {
                comparison.compare(weight, Some(session.line), name, expected, actual.unwrap_or_default())
            }
        }
    }
}

/// Compares the outcome of a query and the names of its elements. Their values belong to one unit.
fn compare_query(client: &IloClient<'_>, session: &IloSession, query: &str, comparison: &mut Comparison) {
    let recorded = session.documents();
    let (emulated, _) = client.ask(Power::On, &format!("<{query}/>"));
    // The answers can be attributed to a query only if it was the only command of its session. Otherwise all
    // that can be compared is that there was no error.
    let [expected, actual] = if session.queries.len() == 1 && !session.has_order {
        [outcome(&recorded), outcome(&emulated)]
    } else if error(&recorded).is_none() {
        [None, error(&emulated)].map(|error| error.unwrap_or_else(|| "no error".to_owned()))
    } else {
        return comparison.add_note("the queries of a session in which the real device reported an error");
    };
    let is_refused_login = expected.eq_ignore_ascii_case("error 0x005F");
    if !is_refused_login {
        comparison.compare(
            if query == STATUS { Switching } else { Lacking },
            Some(session.line),
            query,
            &expected,
            &actual,
        );
    }
}

/// Repeats each order after which the recording shows a change of power. It compares the last reading before
/// the order with the last one before the next order.
fn compare_orders(client: &IloClient<'_>, recording: &IloRecording, comparison: &mut Comparison) {
    let words = recording.power_words();
    let ends = recording.orders.iter().skip(1).map(|order| order.readings).chain([words.len()]);
    let mut has_change = false;
    for (order, end) in recording.orders.iter().zip(ends) {
        let last_of = |readings: usize| power(words.get(readings.checked_sub(1)?)?);
        let (Some(before), Some(after)) = (last_of(order.readings), last_of(end)) else { continue };
        if before != after {
            has_change = true;
            let (_, device) = client.ask(before, &order.text);
            let is_done = device.plant().timeline().iter().any(|change| change.power == after);
            let emulated_power = if is_done { after } else { before };
            let subject = format!("{} while {before}", order.text);
            comparison.compare(
                Switching,
                Some(order.line),
                &subject,
                &after.to_string(),
                &emulated_power.to_string(),
            );
        }
    }
    comparison.has_command = has_change;
    if words.is_empty() {
        comparison.add_gap("the recording never reads the power state");
    } else if recording.orders.is_empty() {
        comparison.add_gap("the recording contains no power command");
    } else if !has_change {
        comparison.add_gap("the recording shows no power change after a power command");
    }
}

/// The sessions of a transcript by their number, and its orders.
#[derive(Default)]
pub struct IloRecording {
    sessions: BTreeMap<u32, IloSession>,
    /// The power commands, in order.
    pub orders: Vec<RecordedOrder>,
}

/// What one recorded connection has asked, and what the iLO has answered.
#[derive(Default)]
struct IloSession {
    line: usize,
    /// What the client has sent of an incomplete tag.
    unread: Vec<u8>,
    queries: BTreeSet<String>,
    has_order: bool,
    answer: Vec<AnswerPiece>,
}

/// Bytes that the iLO has sent, with the line and the time at which they were complete.
#[derive(Clone)]
struct AnswerPiece {
    bytes: Vec<u8>,
    line: usize,
    at: Duration,
}

/// A power that the iLO has reported.
pub struct IloReading {
    /// Its line in the recording.
    pub line: usize,
    /// When it was recorded.
    pub at: Duration,
    /// The power that it shows.
    pub power: Power,
}

/// A power command that the client has sent.
pub struct RecordedOrder {
    /// Its line in the recording.
    pub line: usize,
    /// When it was recorded.
    pub at: Duration,
    /// Its tag, as it was sent.
    pub text: String,
    /// How often the power was read before it.
    readings: usize,
}

impl IloRecording {
    /// Reads the sessions of a transcript.
    pub fn read(transcript: &Transcript) -> Self {
        let mut recording = Self::default();
        for (line, event) in (FIRST_EVENT_LINE..).zip(&transcript.events) {
            let session = recording
                .sessions
                .entry(event.session)
                .or_insert(IloSession { line, ..IloSession::default() });
            let (from, bytes) = match &event.kind {
                EventKind::Say { from, body: MessageBody::Text(text) } => (from, text.clone().into_bytes()),
                EventKind::Say { from, body: MessageBody::Hex(bytes) } => (from, bytes.to_lossy()),
                EventKind::Open(details) => {
                    session
                        .queries
                        .extend(details.get("query").and_then(|query| query.as_str()).map(str::to_owned));
                    continue;
                }
                _ => continue,
            };
            if *from == Side::Device {
                session.answer.push(AnswerPiece { bytes, line, at: event.at });
                continue;
            }
            session.unread.extend(bytes);
            let sent: Vec<ParsedTag> = tags(&session.unread).collect();
            session.unread.drain(..sent.iter().map(|parsed| parsed.size).sum::<usize>());
            let (orders, others): (Vec<_>, Vec<_>) =
                sent.into_iter().partition(|parsed| ORDERS.contains(&&*parsed.tag.name));
            session.queries.extend(
                others.into_iter().map(|parsed| parsed.tag.name).filter(|name| name.starts_with("GET_")),
            );
            session.has_order |= !orders.is_empty();
            for order in orders.into_iter().take(ORDERS_MAX - recording.orders.len()) {
                let readings = recording.power_words().len();
                recording.orders.push(RecordedOrder { line, at: event.at, text: order.text, readings });
            }
        }
        recording
    }

    /// Returns the first session that was answered in RIBCL, and the root of that answer.
    fn first_answer(&self) -> Option<(&IloSession, ParsedTag)> {
        self.sessions.values().find_map(|session| Some((session, find(&session.documents(), "RIBCL")?)))
    }

    /// Returns whether RIBCL was answered inside HTTP, or `None` if it was not answered at all.
    pub fn is_http(&self) -> Option<bool> {
        self.first_answer().map(|(session, _)| session.is_http())
    }

    /// Returns the documents that the iLO has answered, one after the other.
    pub fn documents(&self) -> impl Iterator<Item = u8> {
        self.sessions.values().flat_map(IloSession::documents)
    }

    /// Returns the names of the queries that were sent.
    pub fn queries(&self) -> impl Iterator<Item = &str> {
        self.sessions.values().flat_map(|session| &session.queries).map(String::as_str)
    }

    /// Returns the powers that were reported, in their order.
    pub fn readings(&self) -> Vec<IloReading> {
        let mut readings = Vec::new();
        for session in self.sessions.values() {
            let contents = session.contents();
            let mut offset = 0;
            for parsed in tags(&joined(&contents)) {
                offset += parsed.size;
                if parsed.tag.name == "GET_HOST_POWER"
                    && let Some(power) = parsed.tag.get("HOST_POWER").and_then(power)
                    && let Some(&AnswerPiece { line, at, .. }) = piece_up_to(&contents, offset)
                {
                    readings.push(IloReading { line, at, power });
                }
            }
        }

        readings.sort_by_key(|reading| reading.line);
        readings
    }

    fn power_words(&self) -> Vec<String> {
        self.sessions.values().flat_map(IloSession::power_words).collect()
    }
}

impl IloSession {
    fn is_http(&self) -> bool {
        self.answer.iter().flat_map(|piece| &piece.bytes).take(HTTP.len()).eq(HTTP)
    }

    /// Returns the answer without the heads and the chunks of HTTP, which may end inside a tag.
    fn contents(&self) -> Vec<AnswerPiece> {
        let Some(last) = self.answer.last().filter(|_| self.is_http()) else { return self.answer.clone() };
        let mut parser = ResponseParser::default();
        let mut contents = Vec::new();
        for piece in &self.answer {
            parser.feed(&piece.bytes);
            while let Ok(Some(response)) = parser.take("POST") {
                contents.push(AnswerPiece { bytes: response.body, ..*piece });
            }
        }
        contents
            .extend(parser.take_last().map(|(response, _)| AnswerPiece { bytes: response.body, ..*last }));
        if contents.is_empty() { self.answer.clone() } else { contents }
    }

    fn documents(&self) -> Vec<u8> {
        joined(&self.contents())
    }

    fn power_words(&self) -> Vec<String> {
        power_words(&self.documents())
    }
}

fn joined(pieces: &[AnswerPiece]) -> Vec<u8> {
    pieces.iter().flat_map(|piece| &piece.bytes).copied().collect()
}

/// Returns the piece with which this number of bytes is complete.
fn piece_up_to(pieces: &[AnswerPiece], count: usize) -> Option<&AnswerPiece> {
    let mut end = 0;
    pieces.iter().find(|piece| {
        end += piece.bytes.len();
        end >= count
    })
}

/// A client of the emulated iLO, in virtual time.
pub struct IloClient<'a> {
    /// The description of the iLO.
    pub spec: &'a Arc<DeviceSpec>,
    /// The index of its endpoint.
    pub index: usize,
    /// Whether RIBCL is sent inside HTTP.
    pub is_http: bool,
}

impl IloClient<'_> {
    /// Sends one command to a new device with this power. Returns the documents, and the device afterwards.
    pub fn ask(&self, power: Power, command: &str) -> (Vec<u8>, Device) {
        let mut spec = DeviceSpec::clone(self.spec);
        spec.plant.plugs.iter_mut().for_each(|(_, start)| *start = power);
        let mut device = Device::new(Arc::new(spec), &Credentials::default(), 1);
        self.send(&mut device, Duration::ZERO, command);
        device.advance(SETTLED);
        let bytes = device.take_output(SETTLED).into_iter().flat_map(|output| output.bytes).collect();
        let answer = vec![AnswerPiece { bytes, line: FIRST_EVENT_LINE, at: SETTLED }];
        (IloSession { answer, ..IloSession::default() }.documents(), device)
    }

    /// Sends one command in a script of its own.
    pub fn send(&self, device: &mut Device, now: Duration, command: &str) {
        let login = Credentials::default();
        let declaration = "<?xml version=\"1.0\"?>\r\n";
        let script = format!(
            "<RIBCL VERSION=\"2.0\"><LOGIN USER_LOGIN=\"{}\" PASSWORD=\"{}\">\
             <SERVER_INFO MODE=\"write\">{command}</SERVER_INFO></LOGIN></RIBCL>",
            login.user, login.password
        );
        let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
        device.connect(now, self.index, peer, None);
        if self.is_http {
            let mut request = Request::new("POST", "/ribcl").with_header("Host", "ilo");
            request.body = [declaration, &script].concat().into_bytes();
            device.handle(now, self.index, peer, &request.to_bytes());
        } else {
            for part in [declaration, &script] {
                device.handle(now, self.index, peer, part.as_bytes());
            }
        }
    }
}

/// A tag with its text, and the number of bytes from the end of the tag before it.
pub struct ParsedTag {
    /// Its name and its attributes.
    pub tag: RibclTag,
    /// The tag as it was written.
    pub text: String,
    size: usize,
}

fn tags(mut input: &[u8]) -> impl Iterator<Item = ParsedTag> {
    std::iter::from_fn(move || {
        let (tag, size) = RibclTag::parse(input)?;
        let read = input.split_off(..size)?;
        let start = read.iter().rposition(|byte| *byte == b'<').unwrap_or(0);
        Some(ParsedTag { tag, text: String::from_utf8_lossy(read.get(start..)?).into_owned(), size })
    })
}

/// Returns the first tag with this name.
pub fn find(documents: &[u8], name: &str) -> Option<ParsedTag> {
    tags(documents).find(|parsed| parsed.tag.name == name)
}

fn power_words(documents: &[u8]) -> Vec<String> {
    let states = tags(documents).filter(|parsed| parsed.tag.name == "GET_HOST_POWER");
    states.filter_map(|parsed| parsed.tag.get("HOST_POWER").map(str::to_owned)).collect()
}

fn power(word: &str) -> Option<Power> {
    [Power::On, Power::Off].into_iter().find(|power| word.eq_ignore_ascii_case(&power.to_string()))
}

fn error(documents: &[u8]) -> Option<String> {
    let responses = tags(documents).filter(|parsed| parsed.tag.name == "RESPONSE");
    let mut codes = responses.filter_map(|parsed| parsed.tag.get("STATUS").map(str::to_owned));
    codes.find(|code| code != "0x0000").map(|code| format!("error {code}"))
}

/// Returns the error of a single command, or else the names of the elements that answer it.
fn outcome(documents: &[u8]) -> String {
    error(documents).unwrap_or_else(|| {
        let is_frame =
            |name: &str| name.starts_with(['/', '?']) || ["RIBCL", "RESPONSE", "INFORM"].contains(&name);
        let names: BTreeSet<String> =
            tags(documents).map(|parsed| parsed.tag.name).filter(|name| !is_frame(name)).collect();
        Vec::from_iter(names).join(", ")
    })
}
