//! Makes untrusted text safe to print in a terminal.

use std::ops::RangeInclusive;

/// Invisible characters that change the order or the line breaks of the text around them (Unicode's
/// bidirectional controls and separators). They can make one text look like another.
const INVISIBLE: [RangeInclusive<char>; 5] = [
    '\u{61c}'..='\u{61c}',
    '\u{200e}'..='\u{200f}',
    '\u{2028}'..='\u{202e}',
    '\u{2066}'..='\u{2069}',
    '\u{feff}'..='\u{feff}',
];

/// Returns the text with control characters and invisible characters escaped.
#[must_use]
pub fn harmless(text: &str) -> String {
    escape_where(text, |c| c.is_control() || is_invisible(c))
}

/// Escapes a page of HTML or XML like [`harmless`], but keeps line ends and tabs.
#[must_use]
pub fn harmless_page(text: &str) -> String {
    escape_where(text, |c| c.is_control() && !c.is_ascii_whitespace() || is_invisible(c))
}

fn is_invisible(c: char) -> bool {
    !c.is_ascii() && INVISIBLE.iter().any(|range| range.contains(&c))
}

fn escape_where(text: &str, is_harmful: fn(char) -> bool) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        if is_harmful(c) {
            escaped.extend(c.escape_default());
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Escapes a text like [`harmless`], but keeps its lines.
#[must_use]
pub fn harmless_lines(text: &str) -> String {
    text.split('\n').map(harmless).collect::<Vec<_>>().join("\n")
}
