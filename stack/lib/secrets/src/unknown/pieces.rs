//! Splits a message into the pieces that can hold a value, and leaves out its names, its markup and its user.

use regex::bytes::{Regex, regex};

use crate::escapes::EscapeKind;
use crate::fields::{FieldFinder, TextSyntax};
use crate::http::{self, RawHttpMessage};
use crate::inline::login_password;
use crate::names::NameKind;

/// The beginnings of the header fields that a client's library fills in. The secrets among them are masked by position.
const STANDARD_FIELDS: [&str; 20] = [
    "accept",
    "authorization",
    "cache-control",
    "connection",
    "content-",
    "date",
    "expect",
    "host",
    "if-",
    "keep-alive",
    "odata-",
    "origin",
    "pragma",
    "proxy-",
    "referer",
    "sec-",
    "te:",
    "transfer-encoding",
    "upgrade",
    "user-agent",
];
/// Binary data has shorter rows of printable bytes by chance.
const SHORTEST_IN_BINARY: usize = 6;

/// A part of a message, with the escapes that it may have.
pub(super) struct Piece {
    pub(super) text: Vec<u8>,
    pub(super) escapes: Option<EscapeKind>,
}

pub(super) fn split_message(message: &[u8]) -> Vec<Piece> {
    let (requests, rest) = http::split(message);
    let mut pieces = Vec::from_iter(requests.iter().flat_map(split_request));
    if is_binary(rest) {
        let rows = rest.split(|byte| !byte.is_ascii_alphanumeric());
        pieces.extend(rows.filter(|row| row.len() >= SHORTEST_IN_BINARY).map(|row| piece(row, None)));
    } else {
        pieces.extend(split_text(rest, TextSyntax::Console));
    }
    pieces
}

fn is_binary(bytes: &[u8]) -> bool {
    std::str::from_utf8(bytes).is_err() && bytes.iter().any(crate::ordinary::is_binary_byte)
}

fn split_request(request: &RawHttpMessage<'_>) -> Vec<Piece> {
    let mut lines = request.head().trim_ascii_start().split(|byte| *byte == b'\n');
    let target = lines.next().and_then(|line| line.split(|byte| *byte == b' ').nth(1));
    let mut pieces = split_form(target.unwrap_or_default());
    for line in lines {
        let name = line.to_ascii_lowercase();
        if !STANDARD_FIELDS.iter().any(|known| name.starts_with(known.as_bytes())) {
            let value = line.splitn(2, |byte| *byte == b':').nth(1).unwrap_or(line);
            pieces.extend(split_text(value.trim_ascii(), TextSyntax::Data));
        }
    }

    let mut content = request.content();
    if request.why_unreadable(&content).is_some() {
        return pieces;
    }
    let kind = request.field("content-type").unwrap_or_default();
    if kind.contains("multipart") {
        blank(&mut content, regex!(r"(?mi-u)^(?:--|content-).*"));
    }
    // curl calls any content a form.
    let is_form = kind.contains("urlencoded") && !is_document(&content);
    pieces.extend(if is_form { split_form(&content) } else { split_text(&content, TextSyntax::Data) });
    pieces
}

/// Splits the target of a request, or a form.
fn split_form(text: &[u8]) -> Vec<Piece> {
    let mut text = without_logins(text, TextSyntax::Data);
    blank(&mut text, regex!(r"(?-u)(?:^|[?&;])[A-Za-z_][A-Za-z_.\[\]-]*\d{0,3}\]?=(?:[^=]|$)"));
    let parts = text.split(|byte| b"/?&;+".contains(byte));
    parts.map(|part| piece(part, Some(EscapeKind::Percent))).collect()
}

/// Splits JSON or XML at its quotes. Any other text stays whole, because a quote there may be part of a password.
fn split_text(text: &[u8], syntax: TextSyntax) -> Vec<Piece> {
    let (is_document, is_xml) = (is_document(text), text.trim_ascii_start().starts_with(b"<"));
    let mut text = without_logins(text, syntax);
    blank(&mut text, regex!(r#"(?-u)"[\w@.#-]+"\s*:"#));
    blank(&mut text, regex!(r"(?-u)(?:^|\s)--[a-z][a-z-]*\b"));
    if !is_document {
        return vec![Piece { text, escapes: None }];
    }
    if is_xml {
        blank(&mut text, regex!(r#"(?-u)<[/?]?[\w:.-]+|\sxmlns[\w:]*\s*=\s*"[^"]*"|\s[\w:.-]+\s*=\s*["']"#));
        let parts = text.split(|byte| b"\"<>".contains(byte));
        return parts.map(|part| piece(part, Some(EscapeKind::Entity))).collect();
    }
    let parts = regex!(r#"(?s-u)"((?:[^"\\]|\\.)*)"|([\w.+-]+)"#).captures_iter(&text);
    let values = parts.filter_map(|part| part.get(1).or(part.get(2)));
    values.map(|value| piece(value.as_bytes(), Some(EscapeKind::Backslash))).collect()
}

fn is_document(text: &[u8]) -> bool {
    regex!(r#"(?s-u)^\s*(?:[\[{\s]+".*[\]}]|<[?/]?[A-Za-z].*>)\s*$"#).is_match(text)
}

/// Returns a text with blanks in the place of its masks and its user names.
fn without_logins(text: &[u8], syntax: TextSyntax) -> Vec<u8> {
    let mut rest = text.to_vec();
    for field in FieldFinder::new(syntax).find(text) {
        if field.kind == NameKind::User && !text[field.range.clone()].iter().any(|byte| b": ".contains(byte))
        {
            rest[field.range].fill(b' ');
        }
    }
    if let Some(password) = login_password(text) {
        let line = text[..password.start].iter().rposition(|byte| b"\r\n".contains(byte));
        rest[line.unwrap_or_default()..password.start].fill(b' ');
    }
    blank(&mut rest, regex!(r"(?-u)(?:[\w.-]+:)?\*{8}|\*\*\?\d+\*\*"));
    rest
}

/// Overwrites each match with blanks. The first byte of a value after `=` stays.
fn blank(text: &mut [u8], pattern: &Regex) {
    let places = Vec::from_iter(pattern.find_iter(text).map(|found| found.range()));
    for mut place in places {
        if matches!(text[place.clone()], [.., b'=', last] if !b"\"'".contains(&last)) {
            place.end -= 1;
        }
        text[place].fill(b' ');
    }
}

fn piece(text: &[u8], escapes: Option<EscapeKind>) -> Piece {
    Piece { text: text.to_vec(), escapes }
}
