//! Checks that a random password never reaches a transcript, whatever the protocol, escaping, compression and
//! chunking, and that the transcript still replays.
//!
//! The oracle shares no code with the masking. It writes each message a second time with the placeholder as the password, and
//! expects the file to hold exactly that content when a strict reader of HTTP takes it apart.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, DeviceSpec};
use fencelab_recorder::RedactingWriter;
use fencelab_recorder::dialogues::{StreamEvent, StreamTranscriber};
use fencelab_recorder::import::console::ConsoleOptions;
use fencelab_recorder::import::har;
use fencelab_recorder::link::{DeviceLink, LinkKind, console, web};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{
    DeviceIdentity, EventKind, LinkInfo, Map, MessageBody, Side, Transcript, TranscriptEvent,
    TranscriptHeader,
};
use fencelab_wire::http::coding::ContentCoding;
use fencelab_wire::http::{RequestParser, ResponseParser};
use proptest::prelude::*;
use serde_json::json;

const MASK: &str = "********";

/// How special characters are escaped.
#[derive(Clone, Copy, Debug, PartialEq)]
enum EscapeStyle {
    /// By a short form, such as `\"` in JSON, `&quot;` in XML, or `+` for a blank in a form.
    Short,
    /// By their numbers, such as `\u0022`, `&#34;` or `%20`.
    Numeric,
}

/// The format of the document that holds the password.
#[derive(Clone, Copy, Debug)]
enum InnerFormat {
    Json,
    XmlAttribute,
    XmlElement,
    XmlCdata,
    XmlRpc,
    Multipart,
    Form,
}

/// The format of a second document, which holds the first one as a string.
#[derive(Clone, Copy, Debug)]
enum OuterFormat {
    Json,
    Xml,
    Form,
}

fn escaped(text: &str, is_plain: fn(char) -> bool, escape: impl Fn(char) -> String) -> String {
    let write =
        |letter: char| if letter == '*' || is_plain(letter) { letter.to_string() } else { escape(letter) };
    text.chars().map(write).collect()
}

fn in_json(text: &str, style: EscapeStyle) -> String {
    let units =
        |letter: char| letter.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")).collect();
    match style {
        EscapeStyle::Short => escaped(
            text,
            |letter| !"\"\\/\r\n".contains(letter),
            |letter| match letter {
                '\r' | '\n' => units(letter),
                _ => format!("\\{letter}"),
            },
        ),
        EscapeStyle::Numeric => {
            escaped(text, |letter| letter.is_ascii_alphanumeric() || " =:{}".contains(letter), units)
        }
    }
}

fn in_xml(text: &str, style: EscapeStyle) -> String {
    match style {
        EscapeStyle::Short => {
            [("&", "&amp;"), ("<", "&lt;"), (">", "&gt;"), ("\"", "&quot;"), ("'", "&apos;")]
                .iter()
                .fold(text.to_owned(), |text, (sign, name)| text.replace(sign, name))
        }
        EscapeStyle::Numeric => escaped(
            text,
            |letter| letter.is_ascii_alphanumeric(),
            |letter| format!("&#{};", u32::from(letter)),
        ),
    }
}

fn in_form(text: &str, style: EscapeStyle) -> String {
    let bytes = |letter: char| match letter {
        ' ' if style == EscapeStyle::Short => "+".to_owned(),
        _ => letter.to_string().bytes().map(|byte| format!("%{byte:02X}")).collect(),
    };
    escaped(text, |letter| letter.is_ascii_alphanumeric(), bytes)
}

/// The format in which a login and its echo are written.
#[derive(Clone, Debug)]
struct MessageFormat {
    /// The name of the field that holds the password.
    name: &'static str,
    inner: InnerFormat,
    inner_style: EscapeStyle,
    outer: Option<OuterFormat>,
    outer_style: EscapeStyle,
    coding: Option<ContentCoding>,
    /// The size of chunks, or 0 for a length.
    chunk: usize,
    /// The size of the reads from the socket.
    read: usize,
}

impl MessageFormat {
    fn content(&self, name: &str, value: &str) -> String {
        let style = self.inner_style;
        let inner = match self.inner {
            InnerFormat::Json => format!(r#"{{"a":"b","{name}":"{}","outlet":3}}"#, in_json(value, style)),
            InnerFormat::XmlAttribute => format!(r#"<login {name}="{}" outlet="3"/>"#, in_xml(value, style)),
            InnerFormat::XmlElement => {
                format!("<a><{name}>{}</{name}><outlet>3</outlet></a>", in_xml(value, style))
            }
            InnerFormat::XmlCdata => format!("<a><{name}><![CDATA[{value}]]></{name}></a>"),
            InnerFormat::XmlRpc => format!(
                "<member><name>{name}</name><value><string>{}</string></value></member>",
                in_xml(value, style)
            ),
            InnerFormat::Multipart => {
                format!("--b\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n--b--\r\n")
            }
            InnerFormat::Form => format!("a=b&{name}={}&outlet=3", in_form(value, style)),
        };
        match self.outer {
            Some(OuterFormat::Json) => format!(r#"{{"data":"{}"}}"#, in_json(&inner, self.outer_style)),
            Some(OuterFormat::Xml) => format!("<data>{}</data>", in_xml(&inner, self.outer_style)),
            Some(OuterFormat::Form) => format!("data={}&x=1", in_form(&inner, self.outer_style)),
            None => inner,
        }
    }

    fn message(&self, first_line: &str, content: &str) -> Vec<u8> {
        let mut head = format!("{first_line}\r\nHost: pdu\r\n");
        let mut content = content.as_bytes().to_vec();
        if let Some(coding) = self.coding {
            head += if coding == ContentCoding::Gzip {
                "Content-Encoding: gzip\r\n"
            } else {
                "Content-Encoding: deflate\r\n"
            };
            content = coding.encode(&content);
        }
        if self.chunk == 0 {
            return [format!("{head}Content-Length: {}\r\n\r\n", content.len()).into_bytes(), content]
                .concat();
        }
        let chunks = content
            .chunks(self.chunk)
            .flat_map(|data| [format!("{:x}\r\n", data.len()).as_bytes(), data, b"\r\n"].concat());
        format!("{head}Transfer-Encoding: chunked\r\n\r\n")
            .bytes()
            .chain(chunks)
            .chain(*b"0\r\n\r\n")
            .collect()
    }

    /// Returns the contents of the dialogue. The device shows the password without a name before the client names it.
    fn contents(&self, password: &str) -> [String; 4] {
        [
            "hello".to_owned(),
            self.content("echo", password),
            self.content(self.name, password),
            "ok".to_owned(),
        ]
    }

    fn dialogue(&self, password: &str) -> Vec<(Side, Vec<u8>)> {
        let turns = [(Side::Agent, "POST / HTTP/1.1"), (Side::Device, "HTTP/1.1 200 OK")].into_iter().cycle();
        turns
            .zip(self.contents(password))
            .map(|((side, line), content)| (side, self.message(line, &content)))
            .collect()
    }
}

fn message_format() -> impl Strategy<Value = MessageFormat> {
    let names =
        prop::sample::select(&["password", "pw", "ProxyPassword", "Users.2.Password", "CommunityString"][..]);
    let codings = prop::sample::select(vec![
        None,
        None,
        ContentCoding::from_name("gzip"),
        ContentCoding::from_name("deflate"),
    ]);
    let inners = prop::sample::select(vec![
        InnerFormat::Json,
        InnerFormat::XmlAttribute,
        InnerFormat::XmlElement,
        InnerFormat::XmlCdata,
        InnerFormat::XmlRpc,
        InnerFormat::Multipart,
        InnerFormat::Form,
    ]);
    let outers = prop::sample::select(vec![
        Some(OuterFormat::Json),
        Some(OuterFormat::Xml),
        Some(OuterFormat::Form),
        None,
        None,
    ]);
    let styles = || prop::sample::select(vec![EscapeStyle::Short, EscapeStyle::Numeric]);
    let chunk_sizes = prop_oneof![Just(0), 1..40_usize];
    let read_sizes = 1..300_usize;
    (names, inners, styles(), outers, styles(), codings, chunk_sizes, read_sizes).prop_map(
        |(name, inner, inner_style, outer, outer_style, coding, chunk, read)| MessageFormat {
            name,
            inner,
            inner_style,
            outer,
            outer_style,
            coding,
            chunk,
            read,
        },
    )
}

/// Both ends are marked, so that a part of the password is noticed too.
fn password() -> impl Strategy<Value = String> {
    "Zq[A-Z]{3}[a-z0-9\"' &<>%+=;,/\\\\)}éß€😀]{1,12}[A-Z]{3}Jx"
}

/// Records turns as the recorder does, each pair over its own connection if `reconnects` is set.
fn record(link: &DeviceLink, turns: &[(Side, Vec<u8>)], read: usize, reconnects: bool) -> Transcript {
    let folder = tempfile::tempdir().unwrap();
    let at = Duration::ZERO;
    let path = folder.path().join("t.jsonl");
    let LinkKind::Streams(streams) = link.kind() else { panic!("{link:?}") };
    let header = TranscriptHeader::new(DeviceIdentity::new("V", "M"), link.info(Some(80)));
    let mut writer = RedactingWriter::create(&path, header, SecretScan::new()).unwrap();
    let mut dialogues = StreamTranscriber::new(streams, &SecretScan::new());
    let mut write = |dialogues: &mut StreamTranscriber, stream: u64, stream_event: StreamEvent| {
        dialogues.handle_event(at, stream, stream_event);
        let events = dialogues.take_ready(at);
        writer.add_secrets(&dialogues.take_secrets());
        events.into_iter().for_each(|event| writer.record(event).unwrap());
    };
    for (stream, turns) in (1..).zip(turns.chunks(if reconnects { 2 } else { turns.len() })) {
        write(&mut dialogues, stream, StreamEvent::Begins(Map::new()));
        for (side, bytes) in turns {
            bytes
                .chunks(read)
                .for_each(|piece| write(&mut dialogues, stream, StreamEvent::Bytes(*side, piece.to_vec())));
        }
        write(&mut dialogues, stream, StreamEvent::Ends(Side::Agent, Map::new()));
    }
    writer.finish().unwrap();
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    Transcript::load(&path).unwrap()
}

fn dialogue_bytes(events: &[TranscriptEvent]) -> Vec<(Side, Vec<u8>)> {
    let turn = |event: &TranscriptEvent| match &event.kind {
        EventKind::Say { from, body: MessageBody::Text(text) } => Some((*from, text.clone().into_bytes())),
        EventKind::Say { from, body: MessageBody::Hex(bytes) } => Some((*from, bytes.to_lossy())),
        _ => None,
    };
    events.iter().filter_map(turn).collect()
}

/// Returns the content of each turn. It fails unless the turn is exactly one valid message.
fn contents(events: &[TranscriptEvent]) -> Vec<String> {
    let content = |(side, bytes): (Side, Vec<u8>)| {
        let mut requests = RequestParser::default();
        let mut responses = ResponseParser::default();
        requests.feed(&[&bytes[..], b"GET /next HTTP/1.1\r\nHost: pdu\r\n\r\n"].concat());
        responses.feed(&bytes);
        let body = match side {
            Side::Agent => {
                let body = requests.take().unwrap().unwrap().body;
                assert_eq!(requests.take().unwrap().unwrap().target, "/next");
                body
            }
            Side::Device => responses.take("POST").unwrap().filter(|_| responses.is_silent()).unwrap().body,
        };
        String::from_utf8(body).unwrap()
    };
    dialogue_bytes(events).into_iter().map(content).collect()
}

/// Replays a transcript to a client that has another password, and returns what the emulator has recorded of it.
fn replay(transcript: Transcript, format: &MessageFormat, password: &str) -> Vec<TranscriptEvent> {
    let credentials = Credentials { password: password.to_owned(), ..Credentials::default() };
    let mut device = Device::new(DeviceSpec::from_transcript(transcript).unwrap(), &credentials, 1);
    let at = Duration::ZERO;
    let peer = SocketAddr::from(([127, 0, 0, 1], 40_000));
    device.record();
    device.connect(at, 0, peer, None);
    for (_, request) in format.dialogue(password).iter().filter(|(side, _)| *side == Side::Agent) {
        request.chunks(format.read).for_each(|piece| device.handle(at, 0, peer, piece));
        device.take_output(at);
    }
    assert_eq!(device.divergences(), []);
    device.take_events()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_recording_of_http_has_no_password_and_replays(
        real in password(), other in password(), format in message_format(), reconnects: bool
    ) {
        let transcript = record(&web::link(&web::HTTP, &[]), &format.dialogue(&real), format.read, reconnects);
        prop_assert_eq!(contents(&transcript.events), format.contents(MASK));
        prop_assert_eq!(contents(&replay(transcript, &format, &other)), format.contents(MASK));
    }

    #[test]
    fn an_imported_archive_has_no_password(real in password(), format in message_format()) {
        let entry = |pair: &[String]| json!({
            "startedDateTime": "2026-01-01T00:00:00Z",
            "request": {"method": "POST", "url": "http://pdu/", "postData": {"text": pair[0]}},
            "response": {"status": 200, "content": {"text": pair[1]}},
        });
        let archive = json!({"log": {"entries": format.contents(&real).chunks(2).map(entry).collect::<Vec<_>>()}});
        let imported = har::import("a.har", archive.to_string().as_bytes(), &ConsoleOptions::default()).unwrap();
        prop_assert_eq!(contents(&imported.dialogues["pdu"].events), format.contents(MASK));
    }

    #[test]
    fn a_password_that_is_typed_is_masked_in_an_earlier_session_too(real in password(), format in message_format()) {
        let dialogue = |password: &str| vec![
            (Side::Device, b"> ".to_vec()),
            (Side::Agent, format!("note {}\r\n", format.content("echo", password)).into_bytes()),
            (Side::Device, b"Password: ".to_vec()),
            (Side::Agent, format!("{password}\r\n").into_bytes()),
        ];
        let transcript = record(&console::telnet(&[]), &dialogue(&real), format.read, true);
        prop_assert_eq!(dialogue_bytes(&transcript.events), dialogue(MASK));
    }

    #[test]
    fn a_given_password_is_masked_in_ipmi_and_snmp(real in password()) {
        let hex: String = real.bytes().map(|byte| format!("{byte:02x}")).collect();
        let events = |text: &str, hex: &str| [
            ("ipmi", json!({"netfn": 46, "cmd": 1, "data": format!("01{hex}00")})),
            ("snmp", json!({"pdu": "set", "vars": [["1.3.6", "string", text], ["1.3.7", "hex", hex]]})),
        ].map(|(protocol, value)| TranscriptEvent::say_object(Duration::ZERO, 0, Side::Agent, protocol, value));
        let folder = tempfile::tempdir().unwrap();
        let path: &Path = &folder.path().join("t.jsonl");
        let header = TranscriptHeader::new(DeviceIdentity::new("V", "M"), LinkInfo::new("ipmi", "udp", 623));
        let mut writer = RedactingWriter::create(path, header, SecretScan::new().with("password", &real)).unwrap();
        events(&real, &hex).into_iter().for_each(|event| writer.record(event).unwrap());
        prop_assert_eq!(Transcript::load(path).unwrap().events, events(MASK, &"x".repeat(hex.len())));
    }
}
