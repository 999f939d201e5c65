//! Text from outside in a terminal.

use std::ops::RangeInclusive;

/// Characters that nobody sees but that change the order or the lines of what is around them (Unicode's bidirectional controls and
/// separators). Text could look like another one with them.
const UNSEEN: [RangeInclusive<char>; 5] = [
    '\u{61c}'..='\u{61c}',
    '\u{200e}'..='\u{200f}',
    '\u{2028}'..='\u{202e}',
    '\u{2066}'..='\u{2069}',
    '\u{feff}'..='\u{feff}',
];

/// Text that came from outside, made safe for a terminal: control characters and unseen ones are spelled out.
#[must_use]
pub fn harmless(text: &str) -> String {
    spelled_out(text, |c| c.is_control() || is_unseen(c))
}

/// The same for a whole page of HTML or XML, whose line ends and tabs stay.
#[must_use]
pub fn harmless_page(text: &str) -> String {
    spelled_out(text, |c| c.is_control() && !c.is_ascii_whitespace() || is_unseen(c))
}

fn is_unseen(c: char) -> bool {
    !c.is_ascii() && UNSEEN.iter().any(|range| range.contains(&c))
}

fn spelled_out(text: &str, is_harmful: fn(char) -> bool) -> String {
    let mut spelled = String::with_capacity(text.len());
    for c in text.chars() {
        if is_harmful(c) {
            spelled.extend(c.escape_default());
        } else {
            spelled.push(c);
        }
    }
    spelled
}

/// The same for several lines, which stay lines.
#[must_use]
pub fn harmless_lines(text: &str) -> String {
    text.split('\n').map(harmless).collect::<Vec<_>>().join("\n")
}
