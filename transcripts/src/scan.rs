//! Checks headers and events for known secrets before they are written.
//!
//! The search is that of [`fencelab_secrets::audit`], which shares no code with the masking. A secret is also
//! searched for cut to 20 and to 16 bytes, as IPMI cuts it. A secret of fewer than [`SHORTEST`] bytes is
//! found only where it is a whole value.

use std::fmt;

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{PLACEHOLDER, SecretMasker};
pub use fencelab_secrets::{SHORTEST, Secret, given};

use serde_json::Value;

use crate::{Error, EventKind, Map, MessageBody, RecordedBytes, TranscriptEvent, TranscriptHeader};

/// The lengths to which IPMI cuts a password: RMCP+ and IPMI 1.5 (IPMI 2.0, 22.30, Set User Password).
const CUTS: [usize; 2] = [20, 16];

/// A set of secrets to search for. Its `Debug` shows only their names.
#[derive(Clone, Default)]
pub struct SecretScan {
    pub(crate) masker: SecretMasker,
}

/// A place where a secret was found. It never holds the secret itself.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SecretLeak {
    /// The secret's name, as given to [`SecretScan::with`].
    pub secret: String,
    /// The line in the canonical text, from 1. It is 0 if a single event was searched.
    pub line: usize,
    /// The dotted path of the field that holds it.
    pub field: String,
}

impl fmt::Debug for SecretScan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.masker.known.fmt(f)
    }
}

impl SecretScan {
    /// Creates a scan without secrets.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a secret, under a name that may be shown. An empty secret is ignored.
    #[must_use]
    pub fn with(mut self, name: impl Into<String>, secret: impl AsRef<[u8]>) -> Self {
        let name = name.into();
        let raw = secret.as_ref();
        for length in [raw.len()].into_iter().chain(CUTS) {
            self.masker.known.add(&name, raw.get(..length).unwrap_or_default());
        }
        self
    }

    /// Adds the password of a user. The hashes of both together are masked too.
    #[must_use]
    pub fn with_login(mut self, user: &str, password: &[u8]) -> Self {
        self.masker.known.add_login(user, password);
        self.with("password", password)
    }

    /// Returns whether there are no secrets.
    pub fn is_empty(&self) -> bool {
        self.secrets().is_empty()
    }

    /// Returns what the user must be told about secrets that cannot be masked everywhere.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.secrets().iter().filter_map(Secret::warning)
    }

    /// Returns the secrets in the order in which they were added.
    pub fn secrets(&self) -> &[Secret] {
        self.masker.known.as_slice()
    }

    /// Returns a text, such as the output of an agent, without these secrets and without the values that are named as secrets.
    pub fn mask(&self, text: &str) -> String {
        let masked = self.masker.mask(text, Some(FieldFinder::new(TextSyntax::Data)));
        let short = self.secrets().iter().filter(|secret| secret.value.len() < SHORTEST);
        short.fold(masked, |text, secret| text.replace(&*String::from_utf8_lossy(&secret.value), PLACEHOLDER))
    }

    /// Returns a text without these secrets. All other values stay, whatever their names are.
    pub fn mask_known(&self, text: &str) -> String {
        self.masker.mask(text, None)
    }

    /// Returns whether a text holds one of the secrets, in any encoding.
    pub fn is_in(&self, text: &str) -> bool {
        let mut found = LeakCollector::new(self);
        found.text("", text);
        !found.leaks.is_empty()
    }

    /// Returns the secrets that are left in a header. `by`, `licence` and `redacted` are not searched,
    /// because they hold fixed words that a password may happen to equal.
    pub fn header(&self, header: &TranscriptHeader) -> Vec<SecretLeak> {
        let mut found = LeakCollector::new(self);
        for (field, text) in [
            ("device.vendor", Some(&header.device.vendor)),
            ("device.model", Some(&header.device.model)),
            ("device.firmware", header.device.firmware.as_ref()),
            ("link.protocol", Some(&header.link.protocol)),
            ("link.transport", Some(&header.link.transport)),
            ("speaker.name", header.speaker.as_ref().map(|s| &s.name)),
            ("speaker.version", header.speaker.as_ref().and_then(|s| s.version.as_ref())),
            ("captured", header.captured.as_ref()),
            ("provenance", header.provenance.as_ref()),
        ] {
            if let Some(text) = text {
                found.text(field, text);
            }
        }
        found.map("device", &header.device.extra);
        found.map("link", &header.link.extra);
        if let Some(speaker) = &header.speaker {
            found.map("speaker", &speaker.extra);
        }
        found.map("", &header.extra);
        found.leaks
    }

    /// Returns the secrets that are left in an event.
    pub fn event(&self, event: &TranscriptEvent) -> Vec<SecretLeak> {
        let mut found = LeakCollector::new(self);
        match &event.kind {
            EventKind::Open(details) => found.map("open", details),
            EventKind::Say { body: MessageBody::Text(text), .. } => found.text("text", text),
            EventKind::Say { body: MessageBody::Hex(bytes), .. } => found.bytes("hex", bytes),
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                found.value(protocol, value)
            }
            EventKind::Mark(mark) => {
                found.text("action", mark.action.as_deref().unwrap_or_default());
                found.text("plug", mark.plug.as_deref().unwrap_or_default());
                found.map("before", &mark.before);
                found.map("after", &mark.after);
            }
            EventKind::Close(_) | EventKind::Other => {}
        }
        found.map("", &event.extra);
        found.leaks
    }

    /// Returns the secrets that are left in these bytes.
    pub(crate) fn leaks(&self, bytes: &[u8]) -> Vec<&Secret> {
        self.masker.known.audit().leaks(bytes)
    }

    /// Returns the error that reports these leaks, if there are any.
    pub(crate) fn error(leaks: Vec<SecretLeak>) -> Option<Error> {
        let others = leaks.len().saturating_sub(1);
        let SecretLeak { secret, line, field } = leaks.into_iter().next()?;
        let place = if line == 0 { format!("`{field}`") } else { format!("line {line}, `{field}`") };
        Some(Error::Secret { secret, place, others })
    }
}

/// Returns bytes with an asterisk for each one that is masked.
pub(crate) fn searchable(bytes: &RecordedBytes) -> Vec<u8> {
    bytes.0.iter().map(|byte| byte.unwrap_or(b'*')).collect()
}

/// A visitor of JSON values that collects the leaks in them.
struct LeakCollector<'a> {
    scan: &'a SecretScan,
    leaks: Vec<SecretLeak>,
}

impl<'a> LeakCollector<'a> {
    fn new(scan: &'a SecretScan) -> Self {
        Self { scan, leaks: Vec::new() }
    }

    fn add(&mut self, field: &str, bytes: &[u8]) {
        for secret in self.scan.leaks(bytes) {
            let leak = SecretLeak { secret: secret.name.clone(), line: 0, field: field.into() };
            if !self.leaks.contains(&leak) {
                self.leaks.push(leak);
            }
        }
    }

    fn text(&mut self, field: &str, text: &str) {
        if let Some(bytes) = decode_hex_field(field, text) {
            self.bytes(field, &bytes);
        } else {
            self.add(field, text.as_bytes());
        }
    }

    fn bytes(&mut self, field: &str, bytes: &RecordedBytes) {
        self.add(field, &searchable(bytes));
    }

    fn map(&mut self, field: &str, map: &Map) {
        for (name, value) in map {
            let field = join(field, name);
            self.add(&field, name.as_bytes());
            self.value(&field, value);
        }
    }

    fn value(&mut self, field: &str, value: &Value) {
        match value {
            Value::String(text) => self.text(field, text),
            Value::Array(list) => {
                let hex = hex_element(list);
                let hex_field = join(field, HEX);
                for (index, item) in list.iter().enumerate() {
                    let is_hex = hex == Some(index);
                    self.value(if is_hex { &hex_field } else { field }, item);
                }
            }
            Value::Object(map) => self.map(field, map),
            _ => {}
        }
    }
}

/// Appends a name to a dotted path.
pub(crate) fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.into() } else { format!("{path}.{name}") }
}

/// The name in a path of a list element that holds bytes as hex.
pub(crate) const HEX: &str = "hex";

/// Decodes a field that holds bytes as hex, which is one named `data` or [`HEX`]. Its digits must not be
/// searched as text.
pub(crate) fn decode_hex_field(field: &str, text: &str) -> Option<RecordedBytes> {
    let name = field.rsplit('.').next().unwrap_or(field);
    if name == "data" || name == HEX { text.parse().ok() } else { None }
}

/// Returns the index of the list element that holds bytes as hex. It is the last of `[object, type, value]`
/// or `["hex", value]`, if the type says so (FORMAT.md, 6.5).
pub(crate) fn hex_element(list: &[Value]) -> Option<usize> {
    let [.., Value::String(kind), Value::String(_)] = list else { return None };
    let is_hex = kind == "hex" || kind == "opaque" || kind.starts_with("0x");
    (is_hex && list.len() <= 3).then(|| list.len() - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_found(secret: &str, bytes: impl Into<RecordedBytes>) -> bool {
        let event = TranscriptEvent::say_hex(std::time::Duration::ZERO, 1, crate::Side::Agent, bytes);
        !SecretScan::new().with("password", secret).event(&event).is_empty()
    }

    #[test]
    fn a_secret_too_short_is_found_only_whole() {
        assert!(is_found("abc", b"ABC") && is_found("abc", b"abc\0\0\0") && is_found("abcd", b"xabcdx"));
        assert!(!is_found("abc", b"abcd"));
    }

    #[test]
    fn a_long_secret_is_found_cut_to_sixteen_bytes() {
        assert!(is_found("correct horse battery", b"..correct horse ba"));
        assert!(!is_found("correct horse battery", b"..correct horse b"));
    }

    #[test]
    fn a_redacted_byte_matches_nothing() {
        let mut bytes = RecordedBytes::from(b"root calvin");
        assert!(is_found("calvin", bytes.clone()));
        bytes.mask(6..7);
        assert!(!is_found("calvin", bytes));
    }

    #[test]
    fn debug_shows_no_secret() {
        let shown = format!("{:?}", SecretScan::new().with("password", "hunter2"));
        assert_eq!(shown, r#"{"password"}"#);
    }
}
