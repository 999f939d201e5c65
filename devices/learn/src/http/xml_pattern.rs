//! Makes the pattern for a request in XML, which holds for any order of attributes and for any prefixes of namespaces.
//!
//! SOAP libraries number their prefixes anew in each run.

use quick_xml::Reader;
use quick_xml::events::{BytesStart, Event};

/// The pattern for a prefix, if there is one.
const PREFIX: &str = "(?:[^ <>:]+:)?";
/// The pattern for any declarations of namespaces.
const NAMESPACES: &str = "(?: xmlns[^ <>]*)*";

/// Returns a regular expression with one part for each tag and each text, and with an optional blank between
/// the parts. Returns `None` if the content is not XML. `value` makes the pattern for a text.
pub(super) fn pattern(content: &str, value: &dyn Fn(&str) -> String) -> Option<String> {
    let content = content.trim();
    if !content.starts_with('<') {
        return None;
    }
    let has_namespaces = content.contains("xmlns");
    let writer = TagWriter { value, prefix: if has_namespaces { PREFIX } else { "" }, has_namespaces };
    let mut reader = Reader::from_str(content);
    let mut parts = Vec::new();
    let mut text = String::new();
    let mut is_message_id = false;
    loop {
        let start = usize::try_from(reader.buffer_position()).ok()?;
        let event = reader.read_event().ok()?;
        let tag = match &event {
            Event::Start(tag) => writer.open(tag)? + " ?>",
            Event::Empty(tag) => writer.open(tag)? + " ?/>",
            Event::End(tag) => format!("</{}>", writer.name(tag.local_name().as_ref())),
            Event::Decl(_) => r"<\?xml[^>]*>".to_owned(),
            Event::Eof => return text.trim().is_empty().then(|| parts.join(" ?")),
            _ => {
                text += content.get(start..usize::try_from(reader.buffer_position()).ok()?)?;
                continue;
            }
        };
        let words = std::mem::take(&mut text).split_whitespace().collect::<Vec<_>>().join(" ");
        if !words.is_empty() {
            // WS-Addressing gives each message a new id.
            parts.push(if is_message_id { "[^<]*".to_owned() } else { value(&words) });
        }
        is_message_id = matches!(&event, Event::Start(tag) if tag.local_name().as_ref() == "MessageID");
        parts.push(tag);
    }
}

/// The writer of the patterns for tags.
struct TagWriter<'a> {
    value: &'a dyn Fn(&str) -> String,
    prefix: &'static str,
    has_namespaces: bool,
}

impl TagWriter<'_> {
    fn name(&self, local: &str) -> String {
        format!("{}{}", self.prefix, (self.value)(local))
    }

    /// Returns the pattern for a tag up to its end.
    fn open(&self, tag: &BytesStart<'_>) -> Option<String> {
        let mut attributes = Vec::new();
        for attribute in tag.attributes() {
            let attribute = attribute.ok()?;
            let text = attribute.value.split_whitespace().collect::<Vec<_>>().join(" ");
            let name = attribute.key.local_name();
            // The value of an attribute such as `xsi:type` is a name with a prefix, too.
            let value = match text.split_once(':') {
                Some((_, local)) if self.has_namespaces && name.as_ref() == "type" => self.name(local),
                _ => (self.value)(&text),
            };
            if attribute.key.as_namespace_binding().is_none() {
                attributes.push(format!(r#"{}=["\x27]{value}["\x27]"#, self.name(name.as_ref())));
            }
        }
        attributes.sort();
        let namespaces = if self.has_namespaces { NAMESPACES } else { "" };
        let attributes = match attributes.as_slice() {
            [] => String::new(),
            [one] => format!(" {one}{namespaces}"),
            // To allow any order, this matches any of the attributes as many times as there are attributes.
            all => format!("(?: (?:{}){namespaces}){{{}}}", all.join("|"), all.len()),
        };
        Some(format!("<{}{namespaces}{attributes}", self.name(tag.local_name().as_ref())))
    }
}
