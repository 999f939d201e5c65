//! Walks of devices as text: snmpsim's `.snmprec`, and what net-snmp's `snmpwalk` prints.
//!
//! Both parsers accept any bytes. They keep what they can read, and report the number and the problem of
//! every other line.

mod foreign;
mod hint;
mod object;
mod snmprec;
mod snmpwalk;
mod typed;

use std::collections::BTreeSet;

use super::{Binding, Oid, Value, body};

/// An object and its value.
pub type WalkEntry = Binding;

/// A line that was skipped, with the reason.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct SkippedLine {
    /// Its number, from 1.
    pub line: usize,
    /// The problem, with a hint.
    pub what: String,
}

impl std::fmt::Display for SkippedLine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}: {}", self.line, self.what)
    }
}

/// The objects and the problems that were found in the text of a walk.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ParsedWalk {
    /// The objects in the order of a walk, each once.
    pub entries: Vec<WalkEntry>,
    /// The skipped lines in their order.
    pub skipped: Vec<SkippedLine>,
    /// The lines that came after a greater object. They were accepted.
    pub unsorted: Vec<usize>,
    /// The lines without a type (`-Oq`), whose type was guessed from the value. They were accepted.
    pub guessed: Vec<usize>,
    /// The lines whose object has a name from an unknown MIB. They are also among the skipped ones.
    pub unknown: Vec<usize>,
    /// Objects that keep what is written to them: those of snmpsim's module `writecache`.
    pub writable: BTreeSet<Oid>,
}

impl ParsedWalk {
    /// Returns whether the text is probably a walk. A log may have a few lines that look like objects, but in
    /// a walk nearly all do.
    #[must_use]
    pub fn is_likely(&self) -> bool {
        self.entries.len() + self.unknown.len() > self.skipped.len() - self.unknown.len()
    }
}

/// Reads snmpsim's format: `OID|TAG|VALUE` lines, `#` before comments.
///
/// Tags are the numbers of the types (2, 4, 5, 6, 64 to 70), with `x` for a value in hex digits, `e` for one
/// with Python's escapes, and `:module` for one that snmpsim varies. Of a varied value, the initial one is
/// used.
#[must_use]
pub fn snmprec(bytes: &[u8]) -> ParsedWalk {
    snmprec::read(bytes)
}

/// Parses the output of net-snmp's `snmpwalk`, `snmpbulkwalk` and `snmpget`, and of a few other tools. It
/// accepts values with and without types, objects as numbers or as names of standard MIBs, strings over
/// several lines, and lines that a mail client has wrapped.
#[must_use]
pub fn snmpwalk(bytes: &[u8]) -> ParsedWalk {
    snmpwalk::read(bytes)
}

/// Parses a walk in either format.
#[must_use]
pub fn read(bytes: &[u8]) -> ParsedWalk {
    let has_content = |line: &[u8]| !line.trim_ascii().is_empty() && !line.starts_with(b"#");
    match lines(bytes).map(|(_, line)| line).find(|line| has_content(line)) {
        Some(first) if snmprec::is_record(first) => snmprec(bytes),
        _ => snmpwalk(bytes),
    }
}

/// Writes snmpsim's format. Exceptions such as "no such object" are left out.
#[must_use]
pub fn to_snmprec(entries: &[WalkEntry]) -> String {
    snmprec::write(entries)
}

/// Returns the numbered lines without their endings, which are LF, CR LF, or CR if the text has no LF at all.
/// Some devices have CRs inside their strings, so the last line and the lines with complete values decide
/// whether a CR belongs to the ending.
fn lines(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let end = if bytes.contains(&b'\n') { b'\n' } else { b'\r' };
    let last_end = bytes.iter().rposition(|byte| *byte == b'\n');
    let has_returns = last_end.is_some_and(|end| bytes.get(..end).is_some_and(|line| line.ends_with(b"\r")))
        || bytes.split(|byte| *byte == b'\n').any(|line| line.ends_with(b"\r") && is_complete(line));
    let bytes = bytes.strip_suffix(&[end]).unwrap_or(bytes);
    let lines = bytes.split(move |byte| *byte == end).enumerate();
    lines.map(move |(place, line)| {
        let whole = line.strip_suffix(b"\r").filter(|_| has_returns);
        (place + 1, whole.unwrap_or(line))
    })
}

/// Returns whether a line has an object with its whole value, so that a carriage return after it cannot be part of a text.
fn is_complete(line: &[u8]) -> bool {
    let text = String::from_utf8_lossy(line.trim_ascii_end());
    let (object, value) = text.split_once(' ').unwrap_or_default();
    let is_object =
        object.contains("::") || [".1.", "1.3.", "iso."].iter().any(|start| object.starts_with(start));
    let is_whole = match value.split_once('"') {
        Some((_, quoted)) => quoted.ends_with('"') && !quoted.ends_with("\\\""),
        None => value
            .strip_prefix("= ")
            .map_or(value.parse::<i64>().is_ok(), |value| !value.starts_with("STRING:")),
    };
    snmprec::is_record(line) || is_object && is_whole
}

/// The entries and problems of a walk in the order of its lines, before sorting.
#[derive(Debug, Default)]
struct WalkBuilder {
    entries: Vec<(usize, WalkEntry)>,
    skipped: Vec<SkippedLine>,
    unsorted: Vec<usize>,
    guessed: Vec<usize>,
    unknown: Vec<usize>,
    writable: BTreeSet<Oid>,
}

impl WalkBuilder {
    fn add(&mut self, line: usize, entry: WalkEntry) {
        if self.entries.last().is_some_and(|(_, last)| last.object > entry.object) {
            self.unsorted.push(line);
        }
        self.entries.push((line, entry));
    }

    fn skip(&mut self, line: usize, what: impl Into<String>) {
        self.skipped.push(SkippedLine { line, what: what.into() });
    }

    fn finish(mut self) -> ParsedWalk {
        if !self.unsorted.is_empty() {
            // The sort is stable, so the first of several lines about one object stays first.
            self.entries.sort_by(|(_, a), (_, b)| a.object.cmp(&b.object));
        }
        let mut entries: Vec<WalkEntry> = Vec::with_capacity(self.entries.len());
        let mut taken_from = 0;
        for (line, entry) in self.entries {
            match entries.last() {
                Some(last) if last.object == entry.object => {
                    let same = if last.value == entry.value { "the same value" } else { "another value" };
                    let what = format!("{} stands in line {taken_from} already, with {same}", entry.object);
                    self.skipped.push(SkippedLine { line, what });
                }
                _ => {
                    taken_from = line;
                    entries.push(entry);
                }
            }
        }
        self.skipped.sort_by_key(|skipped| skipped.line);
        let Self { skipped, unsorted, guessed, unknown, writable, .. } = self;
        ParsedWalk { entries, skipped, unsorted, guessed, unknown, writable }
    }
}

/// The number of bytes of a wrong text that a report quotes.
const QUOTE_MAX: usize = 60;

fn quote(bytes: &[u8]) -> String {
    let text = String::from_utf8_lossy(bytes.get(..QUOTE_MAX).unwrap_or(bytes));
    format!("{text:?}{}", if bytes.len() > QUOTE_MAX { "…" } else { "" })
}

/// Returns whether an octet string can be written in a line of text and read back unchanged.
fn is_plain(bytes: &[u8]) -> bool {
    bytes.trim_ascii() == bytes && bytes.iter().all(|byte| matches!(byte, 0x20..=0x7e))
}

/// Parses a decimal number.
fn number<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    std::str::from_utf8(text.trim_ascii()).ok()?.parse().ok()
}

/// Hex digits, two a byte, with nothing between.
fn unhex(digits: &[u8]) -> Option<Vec<u8>> {
    fencelab_base::hex::decode(digits)
}

/// Formats a value for a report.
fn format_value(value: &Value) -> String {
    let (kind, json) = body::value_to_json(value);
    json.map_or(kind.clone(), |json| format!("{kind} {json}"))
}
