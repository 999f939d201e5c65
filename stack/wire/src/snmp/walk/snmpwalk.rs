//! Parses the output of net-snmp's tools: it joins the lines of each value, and finds their object.

use std::borrow::Cow;

use super::object::{is_numeric, is_unknown, object};
use super::{ParsedWalk, WalkBuilder, WalkEntry, foreign, quote, typed};

pub(super) fn read(bytes: &[u8]) -> ParsedWalk {
    let mut reader = WalkParser {
        has_types: super::lines(bytes).any(|(_, line)| start(line).is_some_and(|(_, text)| has_type(text))),
        is_wrapped: super::lines(bytes).any(|(_, line)| is_wrapped(line)),
        ..WalkParser::default()
    };
    for (number, line) in super::lines(bytes) {
        reader.line(number, line);
    }
    reader.finish()
}

/// A value whose lines are still being collected.
#[derive(Debug)]
struct PendingValue<'a> {
    line: usize,
    object: &'a [u8],
    text: Cow<'a, [u8]>,
    goes_on: ValueContinuation,
    /// The length of its last line.
    width: usize,
}

/// The way in which a value may continue on the next line.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum ValueContinuation {
    /// The value is complete.
    No,
    /// In quotes that are not closed yet.
    Quoted,
    /// A text without quotes: anything may follow.
    Text,
    /// More hex digits.
    Hex,
    /// Hex digits, after their text rendering in brackets (`-OT`) has been broken by a line end.
    Reading,
    /// Only the object or the type has come, because a mail client has wrapped the rest.
    Wrapped,
}

/// The longest line that mail clients leave whole.
const WRAP: usize = 72;

/// The parser's state between two lines.
#[derive(Debug, Default)]
struct WalkParser<'a> {
    /// Whether any value has a type.
    has_types: bool,
    /// Whether a mail client has wrapped long lines.
    is_wrapped: bool,
    pending: Option<PendingValue<'a>>,
    collected: WalkBuilder,
}

/// Messages of the tools themselves, which may occur anywhere.
const REMARKS: [&[u8]; 5] = [
    b"Timeout: No Response",
    b"Error in packet",
    b"No more variables",
    b"End of MIB",
    b"Error: OID not increasing",
];

impl<'a> WalkParser<'a> {
    fn line(&mut self, number: usize, line: &'a [u8]) {
        let in_quotes =
            self.pending.as_ref().is_some_and(|pending| pending.goes_on == ValueContinuation::Quoted);
        if let Some((object, text)) = start(line)
            .filter(|(object, text)| !in_quotes || is_surely_object(object) && typed::is_typed(text))
        {
            return self.begin(number, object, text.into());
        }
        if let Some((object, text)) = foreign::start(line) {
            return self.begin(number, object, text.into());
        }
        let is_wrapped_value =
            self.pending.as_ref().is_some_and(|pending| pending.goes_on == ValueContinuation::Wrapped);
        if self.is_wrapped && !in_quotes && !is_wrapped_value && is_surely_object(line) {
            return self.begin(number, line, Cow::Borrowed(b""));
        }
        let is_remark = !in_quotes && REMARKS.iter().any(|remark| line.starts_with(remark));
        match &mut self.pending {
            Some(pending) if !is_remark && pending.accepts(line) => pending.add(line, self.is_wrapped),
            _ if line.trim_ascii().is_empty() => {}
            // Text that a mail client has wrapped after a value is only a rendering of it, such as a time.
            Some(_) if self.is_wrapped && !is_remark => {}
            _ => self.collected.skip(number, format!("{} is not OBJECT = TYPE: VALUE", quote(line))),
        }
    }

    fn begin(&mut self, line: usize, object: &'a [u8], text: Cow<'a, [u8]>) {
        self.flush();
        let goes_on =
            if self.is_wrapped && is_open(&text) { ValueContinuation::Wrapped } else { continuation(&text) };
        let width = object.len() + " = ".len() + text.len();
        self.pending = Some(PendingValue { line, object, text, goes_on, width });
    }

    fn flush(&mut self) {
        let Some(pending) = self.pending.take() else { return };
        let line = pending.line;
        if pending.goes_on == ValueContinuation::Quoted {
            return self.collected.skip(line, "the quotes are never closed".to_owned());
        }
        let read = object(pending.object).and_then(|object| {
            let typed::ParsedValue { value, guessed } = typed::read(&object, &pending.text, self.has_types)?;
            Ok((WalkEntry { object, value }, guessed))
        });
        match read {
            Ok((entry, guessed)) => {
                if guessed {
                    self.collected.guessed.push(line);
                }
                self.collected.add(line, entry);
            }
            Err(what) => {
                // Many files have lines like `name.part = value`. Only a walk has a module before the name or
                // a type after it.
                let is_of_walk = is_surely_object(pending.object) || typed::is_typed(&pending.text);
                if is_of_walk && is_unknown(pending.object) {
                    self.collected.unknown.push(line);
                }
                self.collected.skip(line, what);
            }
        }
    }

    fn finish(mut self) -> ParsedWalk {
        self.flush();
        self.collected.finish()
    }
}

impl PendingValue<'_> {
    fn accepts(&self, line: &[u8]) -> bool {
        match self.goes_on {
            ValueContinuation::No => false,
            ValueContinuation::Quoted
            | ValueContinuation::Text
            | ValueContinuation::Reading
            | ValueContinuation::Wrapped => true,
            ValueContinuation::Hex => {
                let first = line.split(|byte| *byte == b' ').find(|part| !part.is_empty());
                first.is_some_and(|part| part.len() == 2 && part.iter().all(u8::is_ascii_hexdigit))
            }
        }
    }

    fn add(&mut self, line: &[u8], is_wrapped: bool) {
        if self.goes_on == ValueContinuation::Reading {
            if line.trim_ascii_end().ends_with(b"]") {
                self.goes_on = ValueContinuation::Hex;
            }
            return;
        }
        let text = self.text.to_mut();
        if self.goes_on == ValueContinuation::Wrapped {
            let rest = line.strip_prefix(b"= ").unwrap_or(line);
            if !text.is_empty() {
                text.push(b' ');
            }
            text.extend_from_slice(rest);
            self.width = line.len();
            self.goes_on = if is_open(text) { ValueContinuation::Wrapped } else { continuation(text) };
            return;
        }
        // A mail client breaks a line where the next word does not fit, and may keep the space before it.
        let word = line.split(|byte| *byte == b' ').next().map_or(0, <[u8]>::len);
        let is_broken = is_wrapped && self.width + 1 + word > WRAP && self.goes_on != ValueContinuation::Hex;
        if !is_broken {
            text.push(b'\n');
        } else if !text.ends_with(b" ") {
            text.push(b' ');
        }
        text.extend_from_slice(line);
        self.width = line.len();
        match self.goes_on {
            ValueContinuation::Quoted if closes(line) => self.goes_on = ValueContinuation::No,
            ValueContinuation::Hex if opens_reading(line) => self.goes_on = ValueContinuation::Reading,
            _ => {}
        }
    }
}

/// Returns whether a line shows that a mail client has wrapped the text: it ends after `=` or a type, or
/// begins with `=`.
fn is_wrapped(line: &[u8]) -> bool {
    let is_rest = line.strip_prefix(b"= ").is_some_and(typed::is_typed);
    let is_cut = |text: &[u8]| match typed::kind(text).0 {
        b"" => line.ends_with(b" ="),
        // These have empty values.
        b"STRING" | b"Hex-STRING" | b"BITS" | b"Opaque" | b"OPAQUE" => false,
        _ => is_open(text),
    };
    is_rest || start(line).is_some_and(|(_, text)| is_cut(text))
}

/// Returns whether the text is empty or only a type.
fn is_open(text: &[u8]) -> bool {
    typed::kind(text).1.trim_ascii().is_empty()
}

/// Returns whether the value has a type, which options such as `-Oq` would leave out.
fn has_type(text: &[u8]) -> bool {
    !matches!(typed::kind(text).0, b"" | b"Opaque" | b"OPAQUE")
}

/// Returns the object and the text after it, if a value starts in this line: `OBJECT = …`, or `OBJECT …`
/// without types.
fn start(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let end = line.iter().position(|byte| *byte == b' ')?;
    let (object, rest) = line.split_at_checked(end)?;
    let rest = rest.strip_prefix(b" ")?;
    if let Some(text) =
        rest.strip_prefix(b"= ").or_else(|| rest.strip_prefix(b"=").filter(|rest| rest.is_empty()))
    {
        return could_be_object(object).then_some((object, text));
    }
    is_surely_object(object).then_some((object, rest))
}

/// Returns whether this may be a name or number with an instance after it.
fn could_be_object(object: &[u8]) -> bool {
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b".:-_[]\"'/".contains(byte);
    object.iter().all(is_part)
        && (object.contains(&b'.') || object.contains(&b'[') || is_surely_object(object))
}

/// Returns whether this is clearly an object, even in the middle of a text value.
fn is_surely_object(object: &[u8]) -> bool {
    let begins = |prefixes: &[&[u8]]| prefixes.iter().any(|prefix| object.starts_with(prefix));
    let has_module = || {
        let at = object.windows(2).position(|pair| pair == b"::");
        let is_letter = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphabetic);
        at.is_some_and(|at| at > 0 && is_letter(object.first()) && is_letter(object.get(at + 2)))
    };
    begins(&[b".1.", b"1.3.", b".0.", b".2.", b"0.", b"2."]) && is_numeric(object)
        || begins(&[b".iso.", b"iso."])
        || could_have_module(object) && has_module()
}

fn could_have_module(object: &[u8]) -> bool {
    object.iter().all(|byte| byte.is_ascii_graphic())
}

fn continuation(text: &[u8]) -> ValueContinuation {
    let (kind, rest) = typed::kind(text);
    match kind {
        b"STRING" | b"" => match rest.strip_prefix(b"\"") {
            Some(inside) if closes(inside) => ValueContinuation::No,
            Some(_) => ValueContinuation::Quoted,
            None if kind.is_empty() => ValueContinuation::No,
            None => ValueContinuation::Text,
        },
        b"Hex-STRING" if opens_reading(rest) => ValueContinuation::Reading,
        b"Hex-STRING" | b"BITS" | b"Opaque" | b"OPAQUE" => ValueContinuation::Hex,
        _ => ValueContinuation::No,
    }
}

/// Returns whether a line inside a quoted text ends with the closing quote.
fn closes(line: &[u8]) -> bool {
    let Some(before) = line.trim_ascii_end().strip_suffix(b"\"") else { return false };
    // An escaped quote belongs to the text.
    let backslashes = before.iter().rev().take_while(|byte| **byte == b'\\').count();
    backslashes.is_multiple_of(2)
}

/// Returns whether a line of hex digits ends inside their text rendering: `41 42   [A`.
fn opens_reading(line: &[u8]) -> bool {
    line.windows(3).any(|part| part == b"  [") && !line.trim_ascii_end().ends_with(b"]")
}
