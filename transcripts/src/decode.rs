//! Parses one line of JSON as a header or an event.

use std::time::Duration;

use serde_json::Value;

use crate::error::{Error, FilePosition};
use crate::{
    ActionMark, ClientIdentity, DeviceIdentity, EventKind, FormatVersion, LinkInfo, Map, MessageBody,
    RecordedBytes, Side, TranscriptEvent, TranscriptHeader, json,
};

/// The exclusive limit for the time of an event, in seconds (31 years).
const LATEST_S: f64 = 1e9;

/// The fields that decide the kind of an event. Each event has exactly one of them.
pub(crate) const KINDS: [&str; 4] = ["open", "close", "from", "mark"];

/// The fields that always hold the body of an event. Without any of them, the body is the first other field
/// that holds an object or an array.
pub(crate) const BODIES: [&str; 6] = ["text", "hex", "ipmi", "rmcp+", "asf", "snmp"];

/// An error in a field of a line that is valid JSON.
pub(crate) struct FieldError {
    pub(crate) path: Vec<&'static str>,
    pub(crate) what: String,
    pub(crate) hint: String,
}

impl FieldError {
    fn new(path: &[&'static str], what: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { path: path.to_vec(), what: what.into(), hint: hint.into() }
    }

    /// Converts it to an error with a file, line and column.
    pub(crate) fn into_error(self, file: &str, line: usize, text: &str) -> Error {
        let column = json::column(text, json::locate(text, &self.path));
        Error::Line {
            place: FilePosition { file: file.into(), line, column },
            field: (!self.path.is_empty()).then(|| self.path.join(".")),
            what: self.what,
            hint: self.hint,
        }
    }
}

/// Parses a line as the header.
pub(crate) fn parse_header_line(file: &str, line: usize, text: &str) -> Result<TranscriptHeader, Error> {
    let map = object(file, line, text)?;
    header(map).map_err(|error| error.into_error(file, line, text))
}

/// Parses a line as an event in a transcript of this version.
pub(crate) fn parse_event_line(
    file: &str,
    line: usize,
    text: &str,
    version: FormatVersion,
) -> Result<TranscriptEvent, Error> {
    let map = object(file, line, text)?;
    event(map, version).map_err(|error| error.into_error(file, line, text))
}

fn object(file: &str, line: usize, text: &str) -> Result<Map, Error> {
    json::object(text).map_err(|syntax| Error::Line {
        place: FilePosition { file: file.into(), line, column: json::column(text, syntax.offset) },
        field: None,
        what: syntax.what,
        hint: syntax.hint,
    })
}

fn header(mut map: Map) -> Result<TranscriptHeader, FieldError> {
    let mut top = FieldReader { map: &mut map, path: &[] };
    let version = top.required("transcript", "\"transcript\":\"1.0\"")?;
    let version: FormatVersion = version.parse().map_err(|()| {
        FieldError::new(
            &["transcript"],
            format!("is {version:?}, not a version"),
            "write major.minor, such as \"1.0\"",
        )
    })?;
    if !version.is_readable() {
        return Err(FieldError::new(
            &["transcript"],
            format!(
                "is {version}, but this release of fencelab reads only {}.x",
                FormatVersion::CURRENT.major
            ),
            "use a release of fencelab that supports this version",
        ));
    }
    let mut device = top.object("device")?.ok_or_else(|| missing("device", "{\"vendor\":…,\"model\":…}"))?;
    let mut fields = FieldReader { map: &mut device, path: &["device"] };
    let device = DeviceIdentity {
        vendor: fields.required("vendor", "the device's maker")?,
        model: fields.required("model", "the device's model")?,
        firmware: fields.string("firmware")?,
        extra: device,
    };
    let mut link = top.object("link")?.ok_or_else(|| missing("link", "{\"protocol\":…,\"transport\":…}"))?;
    let mut fields = FieldReader { map: &mut link, path: &["link"] };
    let link = LinkInfo {
        protocol: fields.required("protocol", "the protocol, such as \"ipmi\"")?,
        transport: fields.required("transport", "the transport, such as \"udp\"")?,
        port: fields.integer("port", "a port, 0 to 65535")?,
        extra: link,
    };
    let speaker = match top.object("speaker")? {
        None => None,
        Some(mut speaker) => {
            let mut fields = FieldReader { map: &mut speaker, path: &["speaker"] };
            let name = fields.required("name", "the name of the client program")?;
            Some(ClientIdentity { name, version: fields.string("version")?, extra: speaker })
        }
    };
    Ok(TranscriptHeader {
        version,
        device,
        link,
        speaker,
        captured: top.string("captured")?,
        by: top.string("by")?,
        licence: top.string("licence")?,
        provenance: top.string("provenance")?,
        redacted: top.strings("redacted")?,
        extra: map,
    })
}

fn event(map: Map, version: FormatVersion) -> Result<TranscriptEvent, FieldError> {
    // An event of a newer minor version is kept if it has a time and a session.
    let original = (version > FormatVersion::CURRENT).then(|| map.clone());
    known_event(map).or_else(|error| match original {
        Some(original) => other_event(original).map_err(|_| error),
        None => Err(error),
    })
}

fn other_event(mut map: Map) -> Result<TranscriptEvent, FieldError> {
    let (at, session) = time_and_session(&mut map)?;
    Ok(TranscriptEvent { at, session, kind: EventKind::Other, extra: map })
}

fn time_and_session(map: &mut Map) -> Result<(Duration, u32), FieldError> {
    let at = match map.shift_remove("t") {
        Some(Value::Number(t)) => t.as_f64().unwrap_or(f64::NAN),
        Some(_) => {
            return Err(FieldError::new(
                &["t"],
                "is not a number",
                "write seconds from the start, such as 0.25",
            ));
        }
        None => return Err(missing("t", "seconds from the start, such as 0.25")),
    };
    if !(0.0..LATEST_S).contains(&at) {
        return Err(FieldError::new(
            &["t"],
            "is not a valid time in a recording",
            "write seconds from the start, from 0 to 1e9",
        ));
    }
    // The range check above makes the cast exact.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "0 ≤ at < 1e9, so below 2⁵³")]
    let at = Duration::from_micros((at * 1e6).round() as u64);
    let mut fields = FieldReader { map, path: &[] };
    let session = fields.integer("s", "a session's number, or 0 for none")?;
    Ok((at, session.ok_or_else(|| missing("s", "the session's number, or 0 for none"))?))
}

fn known_event(mut map: Map) -> Result<TranscriptEvent, FieldError> {
    let (at, session) = time_and_session(&mut map)?;
    let mut kinds = KINDS.into_iter().filter(|kind| map.contains_key(*kind));
    let kind = kinds.next().ok_or_else(|| {
        FieldError::new(
            &[],
            "the event has none of `open`, `close`, `from` and `mark`",
            "add one of these fields to say what happened",
        )
    })?;
    if let Some(second) = kinds.next() {
        return Err(FieldError::new(
            &[second],
            format!("cannot be in the same event as `{kind}`"),
            "write two events",
        ));
    }
    let mut fields = FieldReader { map: &mut map, path: &[] };
    let kind = match kind {
        "open" => EventKind::Open(fields.object("open")?.unwrap_or_default()),
        "close" => EventKind::Close(fields.side("close")?),
        "from" => EventKind::Say { from: fields.side("from")?, body: body(fields.map)? },
        _ => EventKind::Mark(ActionMark {
            phase: fields.required("mark", "\"begin\", \"end\" or \"note\"")?,
            action: fields.string("action")?,
            plug: fields.string("plug")?,
            before: fields.object("before")?.unwrap_or_default(),
            exit: fields.integer("exit", "an exit code")?,
            after: fields.object("after")?.unwrap_or_default(),
        }),
    };
    Ok(TranscriptEvent { at, session, kind, extra: map })
}

/// Removes the body of a message from its fields. It is the one of [`BODIES`], or else the first object or array.
fn body(map: &mut Map) -> Result<MessageBody, FieldError> {
    let mut known = BODIES.into_iter().filter(|name| map.contains_key(*name));
    let name = match known.next() {
        Some(name) => match known.next() {
            Some(second) => {
                return Err(FieldError::new(
                    &[second],
                    format!("is a second body in an event that already has `{name}`"),
                    "write two events",
                ));
            }
            None => name.to_owned(),
        },
        None => map
            .iter()
            .find(|(_, v)| v.is_object() || v.is_array())
            .map(|(name, _)| name.clone())
            .ok_or_else(|| {
                FieldError::new(&["from"], "says nothing", "add one of `text`, `hex` and a protocol's object")
            })?,
    };
    match (name.as_str(), map.shift_remove(&name)) {
        ("text", Some(Value::String(text))) => Ok(MessageBody::Text(text)),
        ("text", _) => Err(FieldError::new(&["text"], "is not a string", "put the text in quotes")),
        ("hex", Some(Value::String(hex))) => {
            hex.parse::<RecordedBytes>().map(MessageBody::Hex).map_err(|why| {
                FieldError::new(
                    &["hex"],
                    why.to_string(),
                    "write two hex digits per byte, and `xx` for a redacted byte",
                )
            })
        }
        ("hex", _) => Err(FieldError::new(&["hex"], "is not a string", "write hex digits in quotes")),
        (_, Some(value)) if value.is_object() || value.is_array() => {
            Ok(MessageBody::Object { protocol: name, value })
        }
        (known, _) => {
            let known = BODIES.into_iter().find(|body| *body == known).unwrap_or("from");
            Err(FieldError::new(
                &[known],
                "is neither an object nor an array",
                "write the message as an object",
            ))
        }
    }
}

fn missing(field: &'static str, example: &str) -> FieldError {
    FieldError::new(&[field], "is missing", format!("add {example}"))
}

/// A reader that removes the known fields from an object. Those that remain are unknown to this version.
struct FieldReader<'a> {
    map: &'a mut Map,
    path: &'a [&'static str],
}

impl FieldReader<'_> {
    fn error(&self, field: &'static str, what: impl Into<String>, hint: impl Into<String>) -> FieldError {
        let mut path = self.path.to_vec();
        path.push(field);
        FieldError { path, what: what.into(), hint: hint.into() }
    }

    fn string(&mut self, field: &'static str) -> Result<Option<String>, FieldError> {
        match self.map.shift_remove(field) {
            None => Ok(None),
            Some(Value::String(text)) => Ok(Some(text)),
            Some(_) => Err(self.error(field, "is not a string", "write it in quotes, or leave it out")),
        }
    }

    fn required(&mut self, field: &'static str, example: &str) -> Result<String, FieldError> {
        self.string(field)?.ok_or_else(|| self.error(field, "is missing", format!("add {example}")))
    }

    fn object(&mut self, field: &'static str) -> Result<Option<Map>, FieldError> {
        match self.map.shift_remove(field) {
            None => Ok(None),
            Some(Value::Object(map)) => Ok(Some(map)),
            Some(_) => Err(self.error(field, "is not an object", "write it in braces")),
        }
    }

    fn integer<T: TryFrom<i64>>(
        &mut self,
        field: &'static str,
        example: &str,
    ) -> Result<Option<T>, FieldError> {
        match self.map.shift_remove(field) {
            None => Ok(None),
            Some(value) => match value.as_i64().and_then(|n| T::try_from(n).ok()) {
                Some(number) => Ok(Some(number)),
                None => Err(self.error(field, format!("is {value}"), format!("write {example}"))),
            },
        }
    }

    fn strings(&mut self, field: &'static str) -> Result<Vec<String>, FieldError> {
        let Some(value) = self.map.shift_remove(field) else { return Ok(Vec::new()) };
        let list =
            value.as_array().and_then(|list| list.iter().map(|v| v.as_str().map(String::from)).collect());
        list.ok_or_else(|| self.error(field, "is not a list of strings", "write names in brackets"))
    }

    fn side(&mut self, field: &'static str) -> Result<Side, FieldError> {
        let name = self.required(field, "\"agent\" or \"device\"")?;
        Side::from_name(&name)
            .ok_or_else(|| self.error(field, format!("is {name:?}"), "write \"agent\" or \"device\""))
    }
}
