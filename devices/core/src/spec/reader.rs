//! Reads parsed TOML into the types of a description.
//!
//! The deserializer of the `toml` crate offers each type every kind of value and three kinds of map, so the
//! compiler generates the code of each table three times. This one offers a type only what it asks for, and
//! leaves the rare values to that crate.

use std::fmt;
use std::ops::Range;

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeSeed, Expected, Unexpected, Visitor};
use toml::Spanned;
use toml::de::{DeValue, ValueDeserializer};

/// An error of deserialization, with the position of the value.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ReadError {
    pub(crate) message: String,
    pub(crate) span: Option<Range<usize>>,
}

impl de::Error for ReadError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self { message: message.to_string(), span: None }
    }

    fn invalid_type(found: de::Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        // serde names the struct, which means nothing to the author of a `device.toml`.
        let expected = expected.to_string();
        let expected = if expected.starts_with("struct ") { "a table" } else { &expected };
        Self::custom(format_args!("invalid type: {found}, expected {expected}"))
    }

    fn invalid_length(length: usize, expected: &dyn de::Expected) -> Self {
        // serde also reads a struct from a list, and fails here if the list is too short.
        if expected.to_string().starts_with("struct ") {
            return Self::custom("invalid type: sequence, expected a table");
        }
        Self::custom(format_args!("invalid length {length}, expected {expected}"))
    }
}

impl From<toml::de::Error> for ReadError {
    fn from(error: toml::de::Error) -> Self {
        Self { message: error.message().to_owned(), span: error.span() }
    }
}

impl ReadError {
    /// Gives the error a position, unless an inner value has given it one.
    fn at(mut self, span: (usize, usize)) -> Self {
        self.span.get_or_insert(span.0..span.1);
        self
    }
}

/// The deserializer of one TOML value, with its position in the file.
#[derive(Clone, Copy)]
struct ValueReader<'a> {
    value: ReaderInput<'a>,
    span: (usize, usize),
}

/// The input of a deserializer: a part of the document, or an offset that belongs to one.
#[derive(Clone, Copy)]
enum ReaderInput<'a> {
    Toml(&'a DeValue<'a>),
    Key(&'a str),
    /// The start or the end of a [`Spanned`].
    Offset(usize),
}

/// A value in the form that serde's visitors take.
enum VisitorInput<'a> {
    Bool(bool),
    Integer(i64),
    Text(&'a str),
    List(ListItems<'a>),
    Table(TableEntries<'a>),
    /// A float, a date, or an integer that needs more than 63 bits.
    Rare(&'a DeValue<'a>),
}

impl<'a> ValueReader<'a> {
    fn new(value: &'a Spanned<DeValue<'a>>) -> Self {
        Self::with_span(ReaderInput::Toml(value.get_ref()), value.span())
    }

    fn with_span(value: ReaderInput<'a>, span: Range<usize>) -> Self {
        Self { value, span: (span.start, span.end) }
    }

    fn content(self) -> VisitorInput<'a> {
        let value = match self.value {
            ReaderInput::Key(key) => return VisitorInput::Text(key),
            ReaderInput::Offset(offset) => return VisitorInput::Integer(offset as i64),
            ReaderInput::Toml(value) => value,
        };

        match value {
            DeValue::String(text) => VisitorInput::Text(text),
            DeValue::Boolean(flag) => VisitorInput::Bool(*flag),
            DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
                .map_or(VisitorInput::Rare(value), VisitorInput::Integer),
            DeValue::Float(_) | DeValue::Datetime(_) => VisitorInput::Rare(value),
            DeValue::Array(items) => VisitorInput::List(ListItems(items.iter())),
            DeValue::Table(table) => {
                let entries = table.iter().flat_map(|(key, value)| {
                    [Self::with_span(ReaderInput::Key(key.get_ref()), key.span()), Self::new(value)]
                });
                VisitorInput::Table(TableEntries(Vec::from_iter(entries).into_iter()))
            }
        }
    }

    /// Returns the deserializer of the `toml` crate for a value at this position.
    fn fallback(self, value: &DeValue<'a>) -> ValueDeserializer<'a> {
        Spanned::new(self.span.0..self.span.1, value.clone()).into()
    }

    /// Returns the entries of which serde makes a [`Spanned`]. `fields` name the start, the end and the value.
    fn spanned(self, fields: &'static [&'static str]) -> TableEntries<'a> {
        let values = [ReaderInput::Offset(self.span.0), ReaderInput::Offset(self.span.1), self.value];
        let entries = fields.iter().zip(values).flat_map(|(field, value)| [ReaderInput::Key(field), value]);
        TableEntries(Vec::from_iter(entries.map(|value| Self { value, ..self })).into_iter())
    }

    fn mismatch(content: &VisitorInput<'_>, expected: &dyn Expected) -> ReadError {
        let unexpected = match content {
            VisitorInput::Bool(flag) => Unexpected::Bool(*flag),
            VisitorInput::Integer(number) => Unexpected::Signed(*number),
            VisitorInput::Text(text) => Unexpected::Str(text),
            VisitorInput::List(_) => Unexpected::Seq,
            VisitorInput::Table(_) => Unexpected::Map,
            VisitorInput::Rare(value) => Unexpected::Other(value.type_str()),
        };
        de::Error::invalid_type(unexpected, expected)
    }

    fn read<S: DeserializeSeed<'a>>(self, seed: S) -> Result<S::Value, ReadError> {
        seed.deserialize(self).map_err(|error| error.at(self.span))
    }
}

/// Defines methods of the deserializer that accept only one kind of content.
macro_rules! accept {
    ($kind:ident, $visit:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, ReadError> {
            match self.content() {
                VisitorInput::$kind(content) => visitor.$visit(content),
                other => Err(Self::mismatch(&other, &visitor)),
            }
        }
    )*};
}

impl<'a> de::Deserializer<'a> for ValueReader<'a> {
    type Error = ReadError;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.content() {
            VisitorInput::Bool(flag) => visitor.visit_bool(flag),
            VisitorInput::Integer(number) => visitor.visit_i64(number),
            VisitorInput::Text(text) => visitor.visit_borrowed_str(text),
            VisitorInput::List(items) => visitor.visit_seq(items),
            VisitorInput::Table(entries) => visitor.visit_map(entries),
            VisitorInput::Rare(value) => Ok(self.fallback(value).deserialize_any(visitor)?),
        }
    }

    accept!(Text, visit_borrowed_str: deserialize_char deserialize_str deserialize_string deserialize_identifier);
    accept!(List, visit_seq: deserialize_seq);
    accept!(Table, visit_map: deserialize_map);

    /// TOML has no null: an option is `None` only where its key is missing.
    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'a>>(self, _: &str, visitor: V) -> Result<V::Value, ReadError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'a>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        if serde_spanned::de::is_spanned(name) {
            return visitor.visit_map(self.spanned(fields));
        }
        match self.content() {
            VisitorInput::Table(entries) => visitor.visit_map(entries),
            // serde reads the fields of a table from a list, too, and stored descriptions may rely on that.
            VisitorInput::List(items) => visitor.visit_seq(items),
            other => Err(Self::mismatch(&other, &visitor)),
        }
    }

    fn deserialize_enum<V: Visitor<'a>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match (self.content(), self.value) {
            (VisitorInput::Text(word), _) => visitor.visit_enum(StrDeserializer::new(word)),
            (_, ReaderInput::Toml(value)) => {
                Ok(self.fallback(value).deserialize_enum(name, variants, visitor)?)
            }
            (other, _) => Err(Self::mismatch(&other, &"a word")),
        }
    }

    serde::forward_to_deserialize_any! {
        <W: Visitor<'a>> bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64
        bytes byte_buf unit unit_struct tuple tuple_struct ignored_any
    }
}

/// The remaining items of a list.
struct ListItems<'a>(std::slice::Iter<'a, Spanned<DeValue<'a>>>);

impl<'a> de::SeqAccess<'a> for ListItems<'a> {
    type Error = ReadError;

    fn next_element_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<Option<S::Value>, ReadError> {
        let Some(item) = self.0.next() else { return Ok(None) };
        Ok(Some(ValueReader::new(item).read(seed)?))
    }
}

/// The remaining keys and values of a table, alternating.
struct TableEntries<'a>(std::vec::IntoIter<ValueReader<'a>>);

impl<'a> de::MapAccess<'a> for TableEntries<'a> {
    type Error = ReadError;

    fn next_key_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<Option<S::Value>, ReadError> {
        let Some(key) = self.0.next() else { return Ok(None) };
        Ok(Some(key.read(seed)?))
    }

    fn next_value_seed<S: DeserializeSeed<'a>>(&mut self, seed: S) -> Result<S::Value, ReadError> {
        match self.0.next() {
            Some(value) => value.read(seed),
            None => Err(de::Error::custom("a key has no value")),
        }
    }
}

/// Reads a value. Each error has the place of the innermost value that it is about.
pub(crate) fn read<'a, T: de::Deserialize<'a>>(value: &'a Spanned<DeValue<'a>>) -> Result<T, ReadError> {
    ValueReader::new(value).read(std::marker::PhantomData)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;
    use toml::de::DeTable;

    use super::*;
    use crate::plant::Power;

    #[derive(Debug, Deserialize, PartialEq)]
    #[serde(deny_unknown_fields)]
    struct Sample {
        name: Spanned<String>,
        count: Option<Spanned<u8>>,
        offset: Option<i64>,
        ratio: Option<f64>,
        power: Option<Power>,
        on: Option<bool>,
        large: Option<u64>,
        anything: Option<serde_json::Value>,
        #[serde(default)]
        parts: Vec<Sample>,
        #[serde(default)]
        words: BTreeMap<Spanned<String>, String>,
    }

    #[test]
    fn values_errors_and_places_are_those_of_the_toml_crate() {
        for rest in [
            "count = 0x1f\noffset = -1_000\nratio = 1.5\npower = 'off'\non = true",
            "ratio = 2\noffset = +0\nwords = { a = \"\\u00e9\", 'b c' = '' }",
            "[[parts]]\nname = 'inner'\ncount = 0o17",
            "large = 0xffff_ffff_ffff_ffff\npower = { off = {} }",
            "anything = { at = 2020-01-02, list = [1, 2.5, 'three'] }",
            "count = 256",
            "count = -1",
            "count = '1'",
            "count = 1.5",
            "on = 1",
            "power = 'dim'",
            "colour = 1",
            "parts = 'none'",
            "parts = [3]",
            "parts = [[]]",
            "words = { a = [] }",
            "words = []",
            "[[parts]]\ncount = 1",
        ] {
            let text = format!("name = 'outer'\n{rest}\n");
            let table = DeTable::parse(&text).unwrap();
            let table = Spanned::new(table.span(), DeValue::Table(table.into_inner()));
            let ours = read::<Sample>(&table).map_err(|error| (error.message, error.span));
            let theirs =
                toml::from_str::<Sample>(&text).map_err(|error| (error.message().to_owned(), error.span()));
            // Only the name of the struct is left out.
            let theirs = theirs.map_err(|(message, span)| match message.split_once("struct Sample") {
                None => (message, span),
                Some((start, "")) => (format!("{start}a table"), span),
                Some(_) => ("invalid type: sequence, expected a table".to_owned(), span),
            });
            // `Debug` shows the places, which `PartialEq` ignores.
            assert_eq!(format!("{ours:?}"), format!("{theirs:?}"), "{rest}");
        }
    }

    #[test]
    fn an_error_has_its_place_and_names_no_struct() {
        for (text, found, place) in
            [("parts = [3]", "integer `3`", 9..10), ("parts = [[]]", "sequence", 9..11)]
        {
            let table = DeTable::parse(text).unwrap();
            let table = Spanned::new(table.span(), DeValue::Table(table.into_inner()));
            let error = read::<Sample>(&table).unwrap_err();
            assert_eq!(error.message, format!("invalid type: {found}, expected a table"));
            assert_eq!(error.span, Some(place));
        }
    }
}
