//! Finds the places of the values in JSON, which `serde_json` does not tell.

use serde::de::IgnoredAny;

use super::{Node, NodeKind, Strictness};

impl Node {
    /// Returns the tree of a text that is one object, one list or one string.
    #[must_use]
    pub fn from_json(text: &str, strictness: Strictness) -> Option<Self> {
        let json = text.trim_start_matches('\u{feff}');
        let is_valid = match strictness {
            Strictness::Strict => serde_json::from_str::<serde_json::Value>(json).is_ok(),
            // This does not check the ranges of numbers, nor the pairs of surrogates.
            Strictness::Lenient => serde_json::from_str::<IgnoredAny>(json).is_ok(),
        };
        if !is_valid {
            return None;
        }
        value(text, text.find(['{', '[', '"'])?, strictness.depth_limit())
    }
}

/// Skips white space and separators. The text is known to be valid, so their places need no check.
fn next_token(text: &str, from: usize) -> Option<usize> {
    Some(from + text.get(from..)?.find(|letter: char| !letter.is_whitespace() && !",:".contains(letter))?)
}

/// Reads the value that begins at the offset `start`, with all that it contains.
fn value(text: &str, start: usize, levels_left: usize) -> Option<Node> {
    let rest = text.get(start..)?;
    let scalar = |length: usize| Node::new(NodeKind::Scalar, start..start + length, start..start + length);
    let kind = match rest.chars().next()? {
        '{' => NodeKind::Object,
        '[' => NodeKind::List,
        '"' => return string_length(rest).map(scalar),
        _ => return rest.find(|letter: char| letter.is_whitespace() || ",]}".contains(letter)).map(scalar),
    };
    let mut children = Vec::new();
    let mut at = next_token(text, start + 1)?;
    while !text.get(at..)?.starts_with(['}', ']']) {
        let levels_left = levels_left.checked_sub(1)?;
        let mut child = value(text, at, levels_left)?;
        if kind == NodeKind::Object {
            // In an object, what has just been read is the key. The child reaches from there to the end of
            // the value.
            let name = serde_json::from_str(text.get(child.whole.clone())?).ok();
            let member = value(text, next_token(text, child.whole.end)?, levels_left)?;
            let written_name = at + 1..child.whole.end - 1;
            child = Node { name, written_name, whole: at..member.whole.end, ..member };
        }
        at = next_token(text, child.whole.end)?;
        children.push(child);
    }
    Some(Node { children, ..Node::new(kind, start..at + 1, start..at + 1) })
}

/// Returns the length of the string at the start of a text, with both quotes.
fn string_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    let end = text.bytes().skip(1).position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    });
    Some(end? + 2)
}
