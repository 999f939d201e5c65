//! Builds the tables and values of a `device.toml`.
//!
//! [`table!`] and [`braces!`] take `KEY => VALUE`, and leave out each key whose value is `None`.

use std::time::Duration;

use fencelab_devices::spec::toml_text::quoted;
use fencelab_devices::{Power, PowerCommand, duration};
use toml_edit::{Array, ArrayOfTables, Item, Table, Value};

use crate::escape::escape_controls;
use crate::story::EvidenceLine;

/// Returns a table that gets a heading.
macro_rules! table {
    ($($key:expr => $value:expr),* $(,)?) => {
        $crate::values::pairs([$(($key, $crate::values::IntoItem::into_item($value))),*])
    };
}

/// Returns a table in braces.
macro_rules! braces {
    ($($entries:tt)*) => { $crate::values::in_braces($crate::values::table! { $($entries)* }) };
}

pub(crate) use {braces, table};

/// Something that a key can have as its value.
pub(crate) trait IntoItem {
    fn into_item(self) -> Item;
}

macro_rules! into_item {
    ($($kind:ty),+: $this:ident => $item:expr) => {
        $(impl IntoItem for $kind {
            fn into_item(self) -> Item {
                let $this = self;
                $item
            }
        })+
    };
}

into_item!(Item: item => item);
into_item!(bool, Value, Table: value => value.into());
into_item!(u8, u16, u32: number => i64::from(number).into());
into_item!(&str, &String: string => text(string).into());
into_item!(String: string => text(&string).into());
into_item!(Power, PowerCommand, &EvidenceLine: shown => shown.to_string().into_item());
into_item!(Duration: time => duration::format(time).into());
into_item!(Vec<Table>: tables => ArrayOfTables::from_iter(tables).into());

impl<T: IntoItem> IntoItem for Option<T> {
    fn into_item(self) -> Item {
        self.map_or(Item::None, T::into_item)
    }
}

/// Adds keys and comments to a table.
pub(crate) trait TableEdits {
    /// Adds a key, unless its value is `None`.
    fn set(&mut self, key: &str, value: impl IntoItem);

    /// Adds a line of comment above a key, if the table has that key.
    fn explain(&mut self, key: &str, comment: &str);
}

impl TableEdits for Table {
    fn set(&mut self, key: &str, value: impl IntoItem) {
        let item = value.into_item();
        if !item.is_none() {
            self.insert(key, item);
        }
    }

    fn explain(&mut self, key: &str, comment: &str) {
        let Some(mut key) = self.key_mut(key) else { return };
        let earlier = key.leaf_decor().prefix().and_then(|lines| lines.as_str()).unwrap_or_default();
        let lines = format!("{earlier}# {}\n", escape_controls(comment));
        key.leaf_decor_mut().set_prefix(lines);
    }
}

pub(crate) fn pairs(entries: impl IntoIterator<Item = (impl AsRef<str>, impl IntoItem)>) -> Table {
    let mut table = Table::new();
    for (key, value) in entries {
        table.set(key.as_ref(), value);
    }
    table
}

pub(crate) fn in_braces(table: Table) -> Value {
    table.into_inline_table().into()
}

/// Returns a table whose keys are written as `TABLE.KEY`.
pub(crate) fn dotted(mut table: Table) -> Table {
    table.set_dotted(true);
    table
}

/// Puts a line of comment above the heading of a table.
pub(crate) fn introduced(comment: &str, mut table: Table) -> Table {
    table.decor_mut().set_prefix(format!("\n# {comment}\n"));
    table
}

/// Puts a comment behind the heading of a table.
pub(crate) fn remarked(comment: &str, mut table: Table) -> Table {
    table.decor_mut().set_suffix(format!(" # {}", escape_controls(comment)));
    table
}

/// Returns `false`, with a comment behind it.
pub(crate) fn false_because(comment: &str) -> Value {
    Value::from(false).decorated(" ", format!("  # {comment}"))
}

pub(crate) fn list(entries: impl IntoIterator<Item = impl IntoItem>) -> Value {
    entries.into_iter().filter_map(|entry| entry.into_item().into_value().ok()).collect()
}

/// Returns a list with a line for each table, if there are several.
pub(crate) fn rows(tables: impl IntoIterator<Item = Table>) -> Value {
    let mut rows = Array::from_iter(tables.into_iter().map(in_braces));
    if rows.len() > 1 {
        rows.iter_mut().for_each(|row| row.decor_mut().set_prefix("\n    "));
        rows.set_trailing_comma(true);
        rows.set_trailing("\n");
    }
    rows.into()
}

/// Returns a string in one line and in double quotes, in which each control character is visible.
pub(crate) fn text(text: &str) -> Value {
    quoted(text).parse().unwrap_or_else(|_| text.into())
}

/// Returns a string that keeps its lines, if it has several and needs no escapes.
pub(crate) fn block(lines: &str) -> Value {
    let needs_escapes = lines.contains(|c: char| c == '\\' || c.is_control() && c != '\n');
    if needs_escapes || lines.matches('\n').count() < 2 { text(lines) } else { lines.into() }
}

/// Returns a regular expression, without further escapes if it can.
pub(crate) fn pattern(regex: &str) -> Value {
    if regex.contains(char::is_control) { text(regex) } else { regex.into() }
}

/// Returns a status or an exit code, which is a template if it depends on the power.
pub(crate) fn number_or_template(code: &str) -> Value {
    code.parse::<i64>().map_or_else(|_| text(code), Value::from)
}

/// Returns a number that is written in hexadecimal.
pub(crate) fn hexadecimal<T: std::fmt::UpperHex + Into<i64>>(number: T) -> Value {
    format!("0x{number:00$X}", 2 * size_of::<T>()).parse().unwrap_or_else(|_| number.into().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_keeps_the_quotes_at_its_end() {
        for (start, count) in
            ["one\ntwo\n", "one\ntwo\\\n"].into_iter().flat_map(|it| (0..7).map(move |n| (it, n)))
        {
            let text = format!("{start}{}", "\"".repeat(count));
            let table: toml::Table = table! { "text" => block(&text) }.to_string().parse().unwrap();
            assert_eq!(table["text"].as_str(), Some(text.as_str()));
        }
    }
}
