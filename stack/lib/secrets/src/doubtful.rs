//! Finds what may still be a secret in a masked text: a value after the name of a secret, and a long random text.

use std::ops::Range;

use crate::fields::{FieldFinder, TextSyntax, spaced};
use crate::position;

/// A shorter run of letters and digits is more often a serial number than a token.
const RANDOM_MIN: usize = 24;
/// The minimum number of changes between letters and digits in a random text.
const RANDOM_CHANGES_MIN: usize = 5;

/// A value in a text that may be a secret.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DoubtfulValue {
    /// The name before it. A long random text needs none.
    pub name: Option<String>,
    /// Where it stands.
    pub range: Range<usize>,
}

/// Returns the values that follow the name of a secret but are not masked, and the long random texts.
#[must_use]
pub fn find_values(text: &[u8], syntax: TextSyntax) -> Vec<DoubtfulValue> {
    // What is not masked on a console, because it may be a prompt, is still doubtful.
    let mut spaced = if syntax == TextSyntax::Console { spaced::suspects(text) } else { Vec::new() };
    let syntax = if syntax == TextSyntax::Console { TextSyntax::Log } else { syntax };

    let mut fields = FieldFinder::new(syntax).find(text);
    // In a log or on a console, a value that could be ordinary text does not count.
    fields.retain(|it| {
        it.is_secret() && !it.is_masked() && (syntax != TextSyntax::Log || !it.secrets().is_empty())
    });
    spaced.retain(|value| fields.iter().all(|field| field.range.start != value.range.start));

    let named = fields
        .into_iter()
        .map(|it| (it.name, it.range))
        .chain(spaced.into_iter().map(|it| (it.name, it.range)));
    let named = named.map(|(name, range)| DoubtfulValue { name: Some(name), range });
    named.chain(random_texts(text).into_iter().map(|range| DoubtfulValue { name: None, range })).collect()
}

fn random_texts(text: &[u8]) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let is_line_start = at == 0 || text[at - 1] == b'\n';
        // An entity tag is a hash of the content.
        let end = if is_line_start && has_entity_tag(&text[at..]) {
            position(text, at, |byte| byte == b'\n')
        } else {
            position(text, at, |byte| !byte.is_ascii_alphanumeric())
        };
        if is_long_random(&text[at..end]) {
            found.push(at..end);
        }
        at = end + 1;
    }
    found
}

/// Returns whether a line starts like the header field `ETag`, `If-Match` or `If-None-Match`.
fn has_entity_tag(line: &[u8]) -> bool {
    line.get(..4)
        .is_some_and(|start| [b"etag", b"if-m", b"if-n"].iter().any(|it| start.eq_ignore_ascii_case(*it)))
}

/// Returns whether a word is a long run of random letters and digits.
#[must_use]
pub fn is_long_random(word: &[u8]) -> bool {
    word.len() >= RANDOM_MIN
        && word.iter().all(u8::is_ascii_alphanumeric)
        && digit_changes(word) >= RANDOM_CHANGES_MIN
}

fn digit_changes(word: &[u8]) -> usize {
    word.windows(2).filter(|pair| pair[0].is_ascii_digit() != pair[1].is_ascii_digit()).count()
}
