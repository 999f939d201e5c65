//! Reads the YAML of a cassette as JSON. The library's own loader drops the tag that marks binary content.

use std::collections::HashMap;

use serde_json::{Map, Value, json};
use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

/// The member that holds binary content, as in the JSON of VCR.
pub(super) const BASE64: &str = "base64_string";
/// The deepest nesting that is read.
const DEPTH_MAX: usize = 64;
/// Aliases may make a document this many times as large as its text.
const GROWTH_MAX: usize = 16;

/// Why a text cannot be read, and where.
pub(super) struct YamlError {
    pub(super) line: usize,
    pub(super) reason: String,
}

struct YamlReader<'a> {
    parser: Parser<std::str::Chars<'a>>,
    line: usize,
    /// The value of each anchor, with its size.
    anchors: HashMap<usize, (Value, usize)>,
    /// The bytes that copies of values may still take.
    room: usize,
}

/// Returns the first document of a text. Numbers and booleans stay texts.
pub(super) fn read(text: &str) -> Result<Value, YamlError> {
    let parser = Parser::new_from_str(text);
    let room = text.len().saturating_mul(GROWTH_MAX);
    let mut reader = YamlReader { parser, line: 1, anchors: HashMap::new(), room };
    Ok(reader.value(0)?.unwrap_or_default())
}

impl YamlReader<'_> {
    fn error(&self, reason: &str) -> YamlError {
        YamlError { line: self.line, reason: reason.to_owned() }
    }

    fn event(&mut self) -> Result<Event, YamlError> {
        loop {
            let (event, place) = self.parser.next_token().map_err(|error| YamlError {
                line: error.marker().line(),
                reason: error.info().to_owned(),
            })?;
            self.line = place.line();
            if !matches!(event, Event::Nothing | Event::StreamStart | Event::DocumentStart) {
                return Ok(event);
            }
        }
    }

    fn take_room(&mut self, size: usize) -> Result<(), YamlError> {
        self.room = self
            .room
            .checked_sub(size)
            .ok_or_else(|| self.error("its YAML aliases expand to too much data"))?;
        Ok(())
    }

    /// Returns the next value, or `None` at the end of a list or a mapping.
    fn value(&mut self, depth: usize) -> Result<Option<Value>, YamlError> {
        if depth > DEPTH_MAX {
            return Err(self.error("it is nested too deeply"));
        }
        let (value, anchor) = match self.event()? {
            Event::Scalar(text, _, anchor, Some(tag)) if tag.suffix == "binary" => {
                (json!({BASE64: text}), anchor)
            }
            Event::Scalar(text, TScalarStyle::Plain, anchor, _) if ["", "~", "null"].contains(&&*text) => {
                (Value::Null, anchor)
            }
            Event::Scalar(text, _, anchor, _) => (Value::String(text), anchor),
            Event::SequenceStart(anchor, _) => {
                let mut items = Vec::new();
                while let Some(item) = self.value(depth + 1)? {
                    items.push(item);
                }
                (Value::Array(items), anchor)
            }
            Event::MappingStart(anchor, _) => {
                let mut members = Map::new();
                while let Some(key) = self.value(depth + 1)? {
                    let value = self.value(depth + 1)?.unwrap_or_default();
                    members.insert(key.as_str().unwrap_or_default().to_owned(), value);
                }
                (Value::Object(members), anchor)
            }
            Event::Alias(anchor) => {
                let (value, size) = self.anchors.get(&anchor).cloned().unwrap_or_default();
                self.take_room(size)?;
                return Ok(Some(value));
            }
            _ => return Ok(None),
        };
        // The parser gives the anchor 0 to a value that has none.
        if anchor != 0 {
            let size = value.to_string().len();
            self.take_room(size)?;
            self.anchors.insert(anchor, (value.clone(), size));
        }
        Ok(Some(value))
    }
}
