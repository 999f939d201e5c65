//! Replaces secrets with placeholders while a dialogue is recorded.
//!
//! In text, a secret becomes [`PLACEHOLDER`], whose fixed width hides the length of the secret. Bytes are
//! masked one by one, because the protocol fixes their width.

use std::ops::Range;

pub use fencelab_secrets::PLACEHOLDER;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::http;
use fencelab_secrets::names::is_password_or_token;
use serde_json::Value;

use crate::joined::{JoinedLine, LineJoiner, SecretParts};
use crate::scan::{HEX, Secret, SecretScan, decode_hex_field, hex_element, join, searchable};
use crate::{EventKind, Map, MessageBody, RecordedBytes, TranscriptEvent};

/// The field of an event that says what was left out of it, and why.
pub const OMITTED: &str = "omitted";

/// A body up to this size may be text without a check of how long its escapes in JSON make it.
const SHORT_BODY_BYTES_MAX: usize = 2 << 20;

/// The field that holds the values of SNMP.
const SNMP_VALUES: &str = "snmp.vars";

/// Returns the finder for a text of SNMP that can name a secret, such as a command line or a URL.
fn finder_for(field: &str, text: &str) -> Option<FieldFinder<'static>> {
    let can_name = field == SNMP_VALUES && (text.contains(['=', ':']) || text.contains("--"));
    can_name.then(|| FieldFinder::new(TextSyntax::Console))
}

/// A masker of events. It masks the secrets that it knows, and the values whose names mark them as secrets.
///
/// Messages of HTTP keep valid lengths. Content that cannot be read is left out, with a note in [`OMITTED`].
#[derive(Clone, Debug, Default)]
pub struct Redactor {
    scan: SecretScan,
    fields: Vec<String>,
}

impl Redactor {
    /// Creates a redactor that knows these secrets.
    pub fn new(scan: SecretScan) -> Self {
        Self { scan, fields: Vec::new() }
    }

    /// Adds a field to redact. Its dotted path starts with `open`, `text`, `hex` or the name of a protocol.
    #[must_use]
    pub fn field(mut self, path: impl Into<String>) -> Self {
        self.fields.push(path.into());
        self
    }

    /// Adds a secret, under a name that may be shown.
    pub fn add_secret(&mut self, name: &str, secret: impl AsRef<[u8]>) {
        let scan = std::mem::take(&mut self.scan);
        self.scan = scan.with(name, secret);
    }

    /// Returns the known secrets.
    pub fn scan(&self) -> &SecretScan {
        &self.scan
    }

    /// Adds secrets that another redactor has learnt.
    pub fn extend(&mut self, secrets: &[Secret]) {
        for secret in secrets {
            self.scan.masker.known.add(&secret.name, &secret.value);
        }
    }

    /// Remembers the secrets that an event names, so that they are masked wherever else they occur.
    pub fn learn(&mut self, event: &TranscriptEvent) {
        match &event.kind {
            EventKind::Say { body: MessageBody::Text(text), .. } => {
                http::learn(&mut self.scan.masker, text.as_bytes())
            }
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => {
                http::learn(&mut self.scan.masker, &searchable(bytes))
            }
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == "snmp" => {
                let bindings = value.get("vars").and_then(Value::as_array).into_iter().flatten();
                for text in bindings.filter_map(|binding| binding.get(2)?.as_str()) {
                    if let Some(finder) = finder_for(SNMP_VALUES, text) {
                        self.scan.masker.learn(text.as_bytes(), finder);
                    }
                }
            }
            _ => {}
        }
    }

    /// Remembers the secrets that are named in a line that was typed in several events.
    pub fn learn_line(&mut self, line: &JoinedLine) {
        line.teach_secrets(&mut self.scan.masker);
    }

    /// Masks the events of a whole transcript. A secret of a later event is masked in the earlier ones too. Events that
    /// hold only a later part of a secret are removed.
    pub fn clean_all(&mut self, events: &mut Vec<TranscriptEvent>) {
        for event in events.iter() {
            self.learn(event);
        }
        for line in LineJoiner::join_all(events) {
            self.learn_line(&line);
        }
        // Whole lines come first, because the masking of one event may hide that a secret goes on in the next.
        let mut parts = SecretParts::default();
        for line in LineJoiner::join_all(events) {
            parts.add(&line, &self.scan);
        }
        let mut numbers = 0..;
        events.retain_mut(|event| numbers.next().is_some_and(|number| parts.mask(number, event)));
        for event in events {
            self.clean(event);
        }
    }

    /// Masks an event and checks the result. If a secret is left, the whole content is masked. Returns
    /// whether that happened.
    pub fn clean(&self, event: &mut TranscriptEvent) -> bool {
        self.redact(event);
        let has_secret = !self.scan.event(event).is_empty();
        if has_secret {
            Self::blank(event);
            event.extra.insert(OMITTED.to_owned(), "all of the event: it could not be masked in part".into());
            self.redact(event);
        }
        has_secret
    }

    /// Masks a text that quotes a request. The parts between backquotes are masked as if a client had sent them.
    pub fn mask_quotation(&self, text: &str) -> String {
        let as_sent = |part: &str| self.scan.masker.mask(part, Some(FieldFinder::new(TextSyntax::Console)));
        // A secret may itself hold a backquote.
        let parts =
            Vec::from_iter(self.scan.mask_known(text).split('`').map(|part| self.scan.mask(&as_sent(part))));
        parts.join("`")
    }

    /// Redacts an event, and returns the changed fields, each once.
    pub fn redact(&self, event: &mut TranscriptEvent) -> Vec<String> {
        let mut pass = RedactionPass { redactor: self, touched: Vec::new() };
        match &mut event.kind {
            EventKind::Open(details) => pass.map("open", details),
            EventKind::Say { body: body @ (MessageBody::Text(_) | MessageBody::Hex(_)), .. } => {
                let notes = pass.mask_body(body);
                if !notes.is_empty() {
                    let earlier = event.extra.get(OMITTED).and_then(Value::as_str).map(str::to_owned);
                    let notes: Vec<String> = notes.into_iter().chain(earlier).collect();
                    event.extra.insert(OMITTED.to_owned(), notes.join("; ").into());
                }
            }
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                let has_changed = mask_range(protocol, value);
                if has_changed {
                    pass.touch(&format!("{protocol}.data"));
                }
                pass.value(protocol, value);
            }
            EventKind::Mark(mark) => {
                for (field, text) in [("action", &mut mark.action), ("plug", &mut mark.plug)] {
                    if let Some(text) = text {
                        pass.text(field, text);
                    }
                }
                pass.map("before", &mut mark.before);
                pass.map("after", &mut mark.after);
            }
            EventKind::Close(_) | EventKind::Other => {}
        }
        pass.map("", &mut event.extra);
        pass.touched
    }

    /// Masks every character and byte of an event's content, but keeps its time, sender and size. This is the
    /// last resort for an event that still holds a secret.
    pub fn blank(event: &mut TranscriptEvent) {
        match &mut event.kind {
            EventKind::Open(details) => details.values_mut().for_each(blank_value),
            EventKind::Say { body: MessageBody::Text(text), .. } => PLACEHOLDER.clone_into(text),
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => bytes.0.fill(None),
            EventKind::Say { body: MessageBody::Object { value, .. }, .. } => blank_value(value),
            EventKind::Mark(mark) => {
                mark.before.values_mut().chain(mark.after.values_mut()).for_each(blank_value)
            }
            EventKind::Close(_) | EventKind::Other => {}
        }
        event.extra.clear();
    }
}

/// Returns the range of `data` that is secret in a message of a known protocol:
/// * `rmcp+`: the authentication codes of RAKP 2, 3 and 4 (IPMI 2.0, 13.21 to 13.23), which allow an offline
///   search for the password;
/// * `ipmi`: the password of Set User Password (22.30), the keys of Set Channel Security Keys (22.25)
///   and the community of Set LAN Configuration Parameters (23.1, parameter 16).
pub fn secret_range(protocol: &str, value: &Value) -> Option<Range<usize>> {
    let number = |name: &str| value.get(name).and_then(Value::as_u64);
    let secret_start = match protocol {
        "rmcp+" => match value.get("payload")?.as_str()? {
            "rakp-2" => 40,
            "rakp-3" | "rakp-4" => 8,
            _ => return None,
        },
        "ipmi" => match (number("netfn")?, number("cmd")?) {
            // Set User Password.
            (0x06, 0x47) => 2,
            // Set Channel Security Keys, and its response.
            (0x06, 0x56) => 3,
            (0x07, 0x56) => 1,
            // Set LAN Configuration Parameters, whose second byte selects parameter 16.
            (0x0c, 0x01) if value.get("data")?.as_str()?.get(2..4) == Some("10") => 2,
            _ => return None,
        },
        _ => return None,
    };
    let data: RecordedBytes = value.get("data")?.as_str()?.parse().ok()?;
    (data.len() > secret_start).then(|| secret_start..data.len())
}

/// Returns whether a field of an event, given as a path of names, holds a secret by its name.
pub fn is_secret_field(field: &str) -> bool {
    // The names in these fields are those of plugs.
    let is_plug = ["before.", "after.", "tells."].iter().any(|start| field.starts_with(start));
    let name = field.rsplit('.').next().unwrap_or(field);
    !is_plug && is_password_or_token(name)
}

/// Returns bytes as text if they are UTF-8 and the line stays short enough, else as hex.
pub(crate) fn body_from_bytes(bytes: Vec<u8>) -> MessageBody {
    let escaped_length = |byte: &u8| match byte {
        b'"' | b'\\' | b'\n' | b'\r' | b'\t' => 2,
        ..b' ' | 0x7f.. => 6,
        _ => 1,
    };
    if bytes.len() > SHORT_BODY_BYTES_MAX
        && bytes.iter().map(escaped_length).sum::<usize>() > 2 * http::CONTENT_MAX
    {
        return MessageBody::Hex(bytes.into());
    }
    String::from_utf8(bytes)
        .map_or_else(|error| MessageBody::Hex(error.into_bytes().into()), MessageBody::Text)
}

/// Returns whether a value is a result of redaction: a placeholder, masked bytes, or empty.
pub fn is_masked(text: &str) -> bool {
    text == PLACEHOLDER || text.chars().all(|c| c == 'x')
}

/// Masks the [`secret_range`] of a message, and returns whether that changed anything.
fn mask_range(protocol: &str, value: &mut Value) -> bool {
    let Some(range) = secret_range(protocol, value) else { return false };
    let Some(Value::String(data)) = value.get_mut("data") else { return false };
    let Ok(mut bytes) = data.parse::<RecordedBytes>() else { return false };
    let touched = bytes.mask(range);
    *data = bytes.to_string();
    touched
}

fn blank_value(value: &mut Value) {
    match value {
        Value::String(text) => match text.parse::<RecordedBytes>() {
            Ok(bytes) => *text = "xx".repeat(bytes.len()),
            Err(_) => PLACEHOLDER.clone_into(text),
        },
        Value::Array(list) => list.iter_mut().for_each(blank_value),
        Value::Object(map) => map.values_mut().for_each(blank_value),
        _ => {}
    }
}

/// The state of redacting one event, which collects the changed fields.
struct RedactionPass<'a> {
    redactor: &'a Redactor,
    touched: Vec<String>,
}

impl RedactionPass<'_> {
    fn touch(&mut self, field: &str) {
        if !self.touched.iter().any(|touched| touched == field) {
            self.touched.push(field.into());
        }
    }

    fn is_secret(&self, field: &str) -> bool {
        is_secret_field(field) || self.redactor.fields.iter().any(|path| path == field)
    }

    /// Masks a turn of a stream or a datagram, and returns the notes about what was left out.
    fn mask_body(&mut self, body: &mut MessageBody) -> Vec<String> {
        let (field, content) = match body {
            MessageBody::Text(text) if self.is_secret("text") => {
                self.text("text", text);
                return Vec::new();
            }
            MessageBody::Text(text) => ("text", text.clone().into_bytes()),
            // An HTTP message with binary content is masked like a text. Other bytes are masked one by one.
            MessageBody::Hex(bytes) => match bytes.to_exact().filter(|content| http::starts_message(content))
            {
                Some(content) if !self.is_secret("hex") => ("hex", content),
                _ => {
                    self.bytes("hex", bytes, Some(FieldFinder::new(TextSyntax::Console)));
                    return Vec::new();
                }
            },
            MessageBody::Object { .. } => return Vec::new(),
        };
        let (masked, notes) = http::mask(&self.redactor.scan.masker, &content);
        if masked != content {
            *body = body_from_bytes(masked);
            self.touch(field);
        }
        notes
    }

    fn holds_secret(&self, name: &str) -> bool {
        !self.redactor.scan.masker.known.find(name.as_bytes()).is_empty()
    }

    /// Masks a string: as bytes if it is a field of hex, as a whole if its name marks it as a secret, and otherwise in parts.
    fn text(&mut self, field: &str, text: &mut String) {
        if let Some(mut bytes) = decode_hex_field(field, text) {
            self.bytes(field, &mut bytes, None);
            *text = bytes.to_string();
            return;
        }
        if self.is_secret(field) {
            if !is_masked(text) {
                PLACEHOLDER.clone_into(text);
                self.touch(field);
            }
            return;
        }
        let masked = self.redactor.scan.masker.mask(text, finder_for(field, text));
        if masked != *text {
            *text = masked;
            self.touch(field);
        }
    }

    fn bytes(&mut self, field: &str, bytes: &mut RecordedBytes, finder: Option<FieldFinder<'_>>) {
        let edits = self.redactor.scan.masker.edits(&searchable(bytes), finder);
        let mut has_changed = false;
        for edit in edits {
            has_changed |= bytes.mask(edit.range);
        }
        if self.is_secret(field) {
            has_changed |= bytes.mask(0..bytes.len());
        }
        if has_changed {
            self.touch(field);
        }
    }

    /// Masks the members of an object, including the names that hold a secret.
    fn map(&mut self, field: &str, map: &mut Map) {
        if map.keys().any(|name| self.holds_secret(name)) {
            // Two names may become the same; the number keeps both values.
            let named = std::mem::take(map).into_iter().enumerate().map(|(number, (name, value))| {
                let secret = self.holds_secret(&name);
                (if secret { format!("{PLACEHOLDER}{number}") } else { name }, value)
            });
            *map = named.collect();
            self.touch(field);
        }
        for (name, value) in map.iter_mut() {
            self.value(&join(field, name), value);
        }
    }

    fn value(&mut self, field: &str, value: &mut Value) {
        match value {
            Value::String(text) => self.text(field, text),
            Value::Array(list) => {
                let hex = hex_element(list);
                let hex_field = join(field, HEX);
                for (index, item) in list.iter_mut().enumerate() {
                    let is_hex = hex == Some(index);
                    self.value(if is_hex { &hex_field } else { field }, item);
                }
            }
            Value::Object(map) => self.map(field, map),
            Value::Number(_) if self.is_secret(field) => {
                *value = PLACEHOLDER.into();
                self.touch(field);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;
    use crate::Side;

    fn say(protocol: &str, value: Value) -> TranscriptEvent {
        TranscriptEvent::say_object(Duration::ZERO, 1, Side::Agent, protocol, value)
    }

    #[test]
    fn known_secrets_are_replaced_wherever_they_stand() {
        let redactor = Redactor::new(SecretScan::new().with("password", "calvin"));
        let mut text =
            TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, "login root/calvin and CALVIN\r\n");
        assert_eq!(redactor.redact(&mut text), ["text"]);
        assert_eq!(
            text,
            TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, "login root/******** and ********\r\n")
        );
        let mut hex = TranscriptEvent::say_hex(Duration::ZERO, 1, Side::Agent, b"\x01calvin\0");
        assert_eq!(redactor.redact(&mut hex), ["hex"]);
        assert!(
            matches!(&hex.kind, EventKind::Say { body: MessageBody::Hex(bytes), .. } if bytes.to_string() == "01xxxxxxxxxxxx00")
        );
        let mut object =
            say("ipmi", json!({"netfn": 4, "cmd": 1, "data": "0063616c76696e"})).with("note", "calvin");
        assert_eq!(redactor.redact(&mut object), ["ipmi.data", "note"]);
        assert_eq!(
            object,
            say("ipmi", json!({"netfn": 4, "cmd": 1, "data": "00xxxxxxxxxxxx"})).with("note", PLACEHOLDER)
        );
        for event in [text, hex, object] {
            assert_eq!(redactor.scan().event(&event), []);
            assert_eq!(redactor.redact(&mut event.clone()), [""; 0], "nothing is redacted twice");
        }
    }

    #[test]
    fn fields_that_hold_secrets_are_replaced_by_name() {
        let redactor = Redactor::new(SecretScan::new()).field("open.user");
        let details = json!({"user": "admin", "community": "public", "Auth-Key": 17, "cipher": 3});
        let mut event = TranscriptEvent::open(Duration::ZERO, 1, details.as_object().unwrap().clone());
        assert_eq!(redactor.redact(&mut event), ["open.user", "open.community", "open.Auth-Key"]);
        let EventKind::Open(details) = event.kind else { unreachable!() };
        assert_eq!(
            Value::Object(details),
            json!({"user": PLACEHOLDER, "community": PLACEHOLDER, "Auth-Key": PLACEHOLDER, "cipher": 3})
        );
    }

    #[test]
    fn octets_of_snmp_are_masked_byte_by_byte() {
        let redactor = Redactor::new(SecretScan::new().with("password", "calvin"));
        let vars = json!([["1.3.6", "hex", "0063616c76696eff"], ["1.3.7", "string", "a calvin"]]);
        let mut event = say("snmp", json!({"pdu": "set", "id": 1, "vars": vars}));
        redactor.redact(&mut event);
        let masked = json!([["1.3.6", "hex", "00xxxxxxxxxxxxff"], ["1.3.7", "string", "a ********"]]);
        assert_eq!(event, say("snmp", json!({"pdu": "set", "id": 1, "vars": masked})));
    }

    #[test]
    fn authentication_codes_and_passwords_of_ipmi_are_masked() {
        let redactor = Redactor::default();
        let data = "00".repeat(60);
        for (value, kept) in [
            (json!({"payload": "rakp-2", "data": data}), Some(40)),
            (json!({"payload": "rakp-3", "data": data}), Some(8)),
            (json!({"payload": "rakp-4", "data": data}), Some(8)),
            (json!({"payload": "rakp-1", "data": data}), None),
        ] {
            let mut event = say("rmcp+", value);
            let touched = redactor.redact(&mut event);
            let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = event.kind else {
                unreachable!()
            };
            let kept_data = kept.map_or(data.clone(), |kept| "00".repeat(kept) + &"xx".repeat(60 - kept));
            assert_eq!(
                (value["data"].as_str(), touched.len()),
                (Some(kept_data.as_str()), usize::from(kept.is_some()))
            );
        }
        for (netfn, cmd, data, masked) in [
            (6, 0x47, "020268656c6c6f", "0202xxxxxxxxxx"),
            (6, 0x56, "010101aaaa", "010101xxxx"),
            (7, 0x56, "01aaaa", "01xxxx"),
            (12, 1, "01107075", "0110xxxx"),
            (12, 1, "01117075", "01117075"),
            (0, 1, "01107075", "01107075"),
        ] {
            let mut event = say("ipmi", json!({"netfn": netfn, "cmd": cmd, "seq": 1, "data": data}));
            redactor.redact(&mut event);
            assert_eq!(event, say("ipmi", json!({"netfn": netfn, "cmd": cmd, "seq": 1, "data": masked})));
        }
    }

    #[test]
    fn blanked_events_hold_nothing() {
        let mut event = say("http", json!({"headers": {"calvin": "x"}, "body": "calvin", "data": "63616c"}))
            .with("k", "calvin");
        Redactor::blank(&mut event);
        assert_eq!(
            event,
            say("http", json!({"headers": {"calvin": PLACEHOLDER}, "body": PLACEHOLDER, "data": "xxxxxx"}))
        );
    }
}
