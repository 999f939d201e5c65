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
    let is_harmful = |c: char| c.is_control() || UNSEEN.iter().any(|range| range.contains(&c));
    text.chars().map(|c| if is_harmful(c) { c.escape_default().to_string() } else { c.to_string() }).collect()
}

/// The same for several lines, which stay lines.
#[must_use]
pub fn harmless_lines(text: &str) -> String {
    text.split('\n').map(harmless).collect::<Vec<_>>().join("\n")
}
