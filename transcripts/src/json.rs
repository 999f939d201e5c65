//! Parses the JSON of one line, refuses duplicate fields, and finds the position of a field for error
//! messages.

use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use crate::Map;

/// A syntax error, with its byte offset in the line, a message and a hint.
pub(crate) struct SyntaxError {
    pub(crate) offset: usize,
    pub(crate) what: String,
    pub(crate) hint: String,
}

/// Parses one line as an object. A duplicate field is an error at any depth, because one of the two would be
/// lost.
pub(crate) fn object(line: &str) -> Result<Map, SyntaxError> {
    let mut parser = serde_json::Deserializer::from_str(line);
    let value = UniqueFields.deserialize(&mut parser).and_then(|value| parser.end().map(|()| value));
    match value {
        Ok(Value::Object(map)) => Ok(map),
        Ok(_) => Err(SyntaxError {
            offset: 0,
            what: "the line is not a JSON object".into(),
            hint: "write one object per line: {\"t\":0.0,\"s\":1,…}".into(),
        }),
        Err(error) => {
            let text = error.to_string();
            let what = text.rsplit_once(" at line ").map_or(text.as_str(), |(what, _)| what);
            Err(SyntaxError {
                offset: error.column().saturating_sub(1),
                what: format!("not JSON: {what}"),
                hint: if error.is_eof() {
                    "the line is cut off; complete or delete it".into()
                } else if what.starts_with("duplicate") {
                    "keep one of the two".into()
                } else {
                    "write one JSON object per line".into()
                },
            })
        }
    }
}

/// A deserializer of JSON values that refuses duplicate fields.
struct UniqueFields;

impl<'de> DeserializeSeed<'de> for UniqueFields {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for UniqueFields {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_string<E>(self, value: String) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element_seed(Self)? {
            list.push(item);
        }
        Ok(Value::Array(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some(name) = fields.next_key::<String>()? {
            if map.contains_key(&name) {
                return Err(de::Error::custom(format_args!("duplicate field `{name}`")));
            }
            map.insert(name, fields.next_value_seed(Self)?);
        }
        Ok(Value::Object(map))
    }
}

/// Returns the column of a byte of the line, in characters from 1.
pub(crate) fn column(line: &str, offset: usize) -> usize {
    line.char_indices().take_while(|(at, _)| *at < offset).count() + 1
}

/// Returns the byte offset of a field's name in a line of valid JSON. If only a part of the path exists, it
/// is the offset of the deepest such part, and otherwise 0.
pub(crate) fn locate(line: &str, path: &[&str]) -> usize {
    let mut walk = JsonCursor { line, at: 0 };
    let mut found = 0;
    let mut rest = path;
    while let Some((name, deeper)) = rest.split_first() {
        let Some(offset) = walk.enter(name) else { break };
        found = offset;
        rest = deeper;
    }
    found
}

/// A cursor in a line of valid JSON, which skips values without building them.
struct JsonCursor<'a> {
    line: &'a str,
    at: usize,
}

impl JsonCursor<'_> {
    /// Moves into the object that starts here, to the value of the named field. Returns the offset of the
    /// name.
    fn enter(&mut self, wanted: &str) -> Option<usize> {
        self.skip_whitespace();
        self.take(b'{')?;
        loop {
            self.skip_whitespace();
            let start = self.at;
            self.skip_string()?;
            let name: String = serde_json::from_str(self.line.get(start..self.at)?).ok()?;
            self.skip_whitespace();
            self.take(b':')?;
            self.skip_whitespace();
            if name == wanted {
                return Some(start);
            }
            self.skip_value()?;
            self.skip_whitespace();
            self.take(b',')?;
        }
    }

    fn peek(&self) -> Option<u8> {
        self.line.as_bytes().get(self.at).copied()
    }

    fn take(&mut self, wanted: u8) -> Option<()> {
        (self.peek()? == wanted).then(|| self.at += 1)
    }

    fn skip_whitespace(&mut self) {
        while self.peek().is_some_and(|b| b.is_ascii_whitespace()) {
            self.at += 1;
        }
    }

    fn skip_string(&mut self) -> Option<()> {
        self.take(b'"')?;
        loop {
            let byte = self.peek()?;
            self.at += if byte == b'\\' { 2 } else { 1 };
            if byte == b'"' {
                return Some(());
            }
        }
    }

    fn skip_value(&mut self) -> Option<()> {
        let mut depth = 0_usize;
        loop {
            match self.peek()? {
                b'"' => self.skip_string()?,
                b'{' | b'[' => {
                    depth += 1;
                    self.at += 1;
                }
                b'}' | b']' if depth == 0 => return Some(()),
                b'}' | b']' => {
                    depth -= 1;
                    self.at += 1;
                }
                b',' if depth == 0 => return Some(()),
                _ => self.at += 1,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_located() {
        let line = r#" {"a\"":[1,{"c":2}], "é":{"x":"}{","c":3},"c":4}"#;
        assert_eq!(locate(line, &["c"]), line.rfind("\"c\"").unwrap());
        assert_eq!(locate(line, &["é", "c"]), line.find("\"c\":3").unwrap());
        assert_eq!(locate(line, &["é", "none"]), line.find("\"é\"").unwrap(), "the deepest that is there");
        assert_eq!(locate(line, &["none"]), 0);
        assert_eq!(column(line, line.rfind("\"c\"").unwrap()), line.chars().count() - 5);
    }

    #[test]
    fn a_field_twice_is_refused_at_any_depth() {
        for line in [r#"{"a":1,"a":2}"#, r#"{"a":[{"b":1,"b":1}]}"#] {
            let error = object(line).err().unwrap();
            assert!(error.what.contains("duplicate field"), "{}", error.what);
        }
        assert!(object(r#"{"a":{"b":1},"b":{"b":1}}"#).is_ok());
    }
}
