//! Describes the answers of a device that differ from the recording.

use std::fmt;

use similar::{ChangeTag, TextDiff};

use crate::story::EvidenceLine;

/// A request that the device answers differently from the recording. It is shown as a sentence, or for longer
/// texts as the differing lines of a diff.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub struct AnswerDifference {
    /// The request's line.
    pub place: EvidenceLine,
    /// What was asked.
    pub request: String,
    /// The recorded answer.
    pub recorded: String,
    /// The answer of the emulated device.
    pub learnt: String,
    /// Whether it is about an order or about the power of a plug, so that an agent would be misled.
    pub power: bool,
}

/// The maximum number of differing lines that are shown.
const LINES_MAX: usize = 12;

impl fmt::Display for AnswerDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { place, request, recorded, learnt, .. } = self;
        if !recorded.contains('\n') && !learnt.contains('\n') {
            let [recorded, learnt] = [recorded, learnt].map(|text| printable(text));
            return write!(
                f,
                "{place}: {}: the recording shows {recorded}, but the emulated device answers {learnt}",
                printable(request)
            );
        }
        write!(f, "{place}: the answer to `{}` differs (- recorded, + emulated)", printable(request))?;
        let changes = changes(recorded, learnt);
        for (sign, line) in changes.iter().take(LINES_MAX) {
            write!(f, "\n    {sign} {line}")?;
        }
        match changes.len().saturating_sub(LINES_MAX) {
            0 => Ok(()),
            more => write!(f, "\n    and {more} more lines"),
        }
    }
}

/// Returns the lines that differ, each with `-` or `+`.
pub fn changes(recorded: &str, learnt: &str) -> Vec<(char, String)> {
    let diff = TextDiff::from_lines(recorded, learnt);
    let changes = diff.iter_all_changes().filter_map(|change| {
        let sign = match change.tag() {
            ChangeTag::Delete => '-',
            ChangeTag::Insert => '+',
            ChangeTag::Equal => return None,
        };
        Some((sign, printable(change.value().trim_end_matches('\n'))))
    });
    changes.collect()
}

/// Escapes a device's text, so that a terminal does not act on it.
fn printable(text: &str) -> String {
    if text.is_empty() {
        return "nothing".to_owned();
    }
    escape_controls(text)
}

/// Escapes control characters. A line break would end a comment in `device.toml`, and a terminal would act on an escape
/// sequence.
pub fn escape_controls(text: &str) -> String {
    text.chars().flat_map(|c| if c.is_control() { c.escape_default().collect() } else { vec![c] }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn difference(recorded: &str, learnt: &str) -> String {
        let place = EvidenceLine { file: "off.jsonl".into(), line: 12 };
        let recorded = recorded.to_owned();
        let learnt = learnt.to_owned();
        AnswerDifference { place, request: "1".to_owned(), recorded, learnt, power: false }.to_string()
    }

    #[test]
    fn only_lines_that_differ_are_shown() {
        assert_eq!(
            difference("on", "off"),
            "off.jsonl:12: 1: the recording shows on, but the emulated device answers off"
        );
        let screen = |time: &str| format!("Outlets\n 1 on\nUp {time}\n\u{1b}[2J> ");
        assert_eq!(
            difference(&screen("3 h"), &screen("4 h")),
            "off.jsonl:12: the answer to `1` differs (- recorded, + emulated)\n    - Up 3 h\n    + Up 4 h"
        );
        assert!(
            difference("a\n\u{1b}[2J", "a\n").ends_with("\n    - \\u{1b}[2J"),
            "a terminal obeys nothing"
        );
    }
}
