//! Which part of an answer carries what it says of a plug: in the words of its line, and in its bytes on the wire.

use std::ops::Range;

/// The marked parts of one line.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Offence {
    /// Which part of the line's words.
    pub(crate) words: Range<usize>,
    /// The bytes that said it, where they can be told.
    pub(crate) bytes: Option<Bytes>,
}

/// Bytes of a message, as far as they matter.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Bytes {
    /// What they are.
    pub(crate) of: &'static str,
    /// Two digits for each, with a space between.
    pub(crate) hex: String,
    /// Which part of that is meant.
    pub(crate) mark: Range<usize>,
}

impl Bytes {
    pub(crate) fn new(of: &'static str, bytes: &[u8], marked: Range<usize>) -> Self {
        let hex: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        // Three characters for each byte but the last.
        let from = marked.start.min(bytes.len());
        let to = marked.end.min(bytes.len());
        let mark = if from < to { from * 3..to * 3 - 1 } else { 0..0 };
        Self { of, hex: hex.join(" "), mark }
    }
}

/// A text cut at a mark: what is before it, the mark, what is after it.
pub(crate) fn cut<'a>(text: &'a str, mark: &Range<usize>) -> (&'a str, &'a str, &'a str) {
    let parts = (text.get(..mark.start), text.get(mark.clone()), text.get(mark.end..));
    match parts {
        (Some(before), Some(marked), Some(after)) => (before, marked, after),
        _ => (text, "", ""),
    }
}

/// The part of a line that is the answer's own: behind the arrow, where there is one.
pub(crate) fn said(words: &str) -> Range<usize> {
    let from = words.find("→ ").map_or(0, |at| at + "→ ".len());
    from..words.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_that_is_nowhere_marks_nothing() {
        assert_eq!(cut("ä", &(1..2)), ("ä", "", ""));
    }
}
