//! Writes a header or an event as its canonical line.

use serde_json::Value;

use crate::decode::{BODIES, KINDS};
use crate::{EventKind, Map, MessageBody, TranscriptEvent, TranscriptHeader};

/// A builder of `{"name":value,…}`. It skips a field whose name it has already written.
struct LineBuilder {
    text: String,
    names: Vec<String>,
}

impl LineBuilder {
    fn new() -> Self {
        Self { text: "{".into(), names: Vec::new() }
    }

    fn raw(&mut self, name: &str, json: &str) {
        if self.names.iter().any(|n| n == name) {
            return;
        }
        if !self.names.is_empty() {
            self.text.push(',');
        }
        self.text.push_str(&Value::from(name).to_string());
        self.text.push(':');
        self.text.push_str(json);
        self.names.push(name.into());
    }

    fn put(&mut self, name: &str, value: &Value) {
        self.raw(name, &value.to_string());
    }

    fn string(&mut self, name: &str, value: &str) {
        self.put(name, &value.into());
    }

    fn optional(&mut self, name: &str, value: Option<&String>) {
        if let Some(value) = value {
            self.string(name, value);
        }
    }

    /// Adds an object unless it is empty.
    fn nonempty_map(&mut self, name: &str, map: &Map) {
        if !map.is_empty() {
            self.raw(name, &object(map));
        }
    }

    fn extra(&mut self, map: &Map) {
        for (name, value) in map {
            self.put(name, value);
        }
    }

    fn end(mut self) -> String {
        self.text.push('}');
        self.text
    }
}

/// Returns the line of a header, without a line feed.
pub(crate) fn header(header: &TranscriptHeader) -> String {
    let mut device = LineBuilder::new();
    device.string("vendor", &header.device.vendor);
    device.string("model", &header.device.model);
    device.optional("firmware", header.device.firmware.as_ref());
    device.extra(&header.device.extra);
    let mut link = LineBuilder::new();
    link.string("protocol", &header.link.protocol);
    link.string("transport", &header.link.transport);
    if let Some(port) = header.link.port {
        link.put("port", &port.into());
    }
    link.extra(&header.link.extra);

    let mut line = LineBuilder::new();
    line.string("transcript", &header.version.to_string());
    line.raw("device", &device.end());
    line.raw("link", &link.end());
    if let Some(speaker) = &header.speaker {
        let mut inner = LineBuilder::new();
        inner.string("name", &speaker.name);
        inner.optional("version", speaker.version.as_ref());
        inner.extra(&speaker.extra);
        line.raw("speaker", &inner.end());
    }
    line.optional("captured", header.captured.as_ref());
    line.optional("by", header.by.as_ref());
    line.optional("licence", header.licence.as_ref());
    line.optional("provenance", header.provenance.as_ref());
    if !header.redacted.is_empty() {
        line.put("redacted", &header.redacted.clone().into());
    }
    line.extra(&header.extra);
    line.end()
}

/// Returns the line of an event, without a line feed.
pub(crate) fn event(event: &TranscriptEvent) -> String {
    let mut line = LineBuilder::new();
    line.raw("t", &seconds(event.at.as_micros()));
    line.put("s", &event.session.into());
    match &event.kind {
        EventKind::Open(details) => line.raw("open", &object(details)),
        EventKind::Close(side) => line.string("close", side.name()),
        EventKind::Say { from, body } => {
            line.string("from", from.name());
            match body {
                MessageBody::Text(text) => line.string("text", text),
                MessageBody::Hex(bytes) => line.string("hex", &bytes.to_string()),
                MessageBody::Object { protocol, value } => line.put(protocol, value),
            }
        }
        EventKind::Mark(mark) => {
            line.string("mark", &mark.phase);
            line.optional("action", mark.action.as_ref());
            line.optional("plug", mark.plug.as_ref());
            line.nonempty_map("before", &mark.before);
            if let Some(exit) = mark.exit {
                line.put("exit", &exit.into());
            }
            line.nonempty_map("after", &mark.after);
        }
        EventKind::Other => {}
    }
    line.extra(&event.extra);
    line.end()
}

/// Returns the reason if an event would not be read back unchanged.
pub(crate) fn problem(event: &TranscriptEvent) -> Option<String> {
    let fields_of_kind: &[&str] = match &event.kind {
        EventKind::Mark(_) => &["action", "plug", "before", "exit", "after"],
        EventKind::Say { .. } => &BODIES,
        EventKind::Other => return Some("this release does not know that kind of event".into()),
        _ => &[],
    };
    let is_reserved = |name: &str| ["t", "s"].contains(&name) || KINDS.contains(&name);
    if let Some(name) =
        event.extra.keys().find(|name| is_reserved(name) || fields_of_kind.contains(&name.as_str()))
    {
        return Some(format!("the extra field `{name}` has the same name as a standard field"));
    }
    if event.at.as_secs() >= 1_000_000_000 {
        return Some("`t` is beyond 1e9 seconds".into());
    }
    if let EventKind::Say { body: MessageBody::Object { protocol, value }, .. } = &event.kind {
        if is_reserved(protocol) || protocol == "text" || protocol == "hex" {
            return Some(format!("`{protocol}` is not the name of a protocol"));
        }
        if !value.is_object() && !value.is_array() {
            return Some(format!("`{protocol}` is neither an object nor an array"));
        }
        if event.extra.contains_key(protocol) {
            return Some(format!("the extra field `{protocol}` has the same name as the event's body"));
        }
    }
    None
}

fn object(map: &Map) -> String {
    // Writing an object of strings, numbers and the like to memory cannot fail.
    serde_json::to_string(map).unwrap_or_default()
}

/// Formats seconds with one to six decimals, as in `0.0`, `0.25` and `1.000001`.
fn seconds(micros: u128) -> String {
    let fraction = format!("{:06}", micros % 1_000_000);
    let kept = fraction.trim_end_matches('0');
    format!("{}.{}", micros / 1_000_000, if kept.is_empty() { "0" } else { kept })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_decimal() {
        for (micros, text) in [
            (0, "0.0"),
            (1, "0.000001"),
            (250_000, "0.25"),
            (1_238_100, "1.2381"),
            (60_000_000, "60.0"),
            (999_999_999_999_999, "999999999.999999"),
        ] {
            assert_eq!(seconds(micros), text);
        }
    }
}
