//! The fault `restructure`: its arguments, and the rewriting of answers that are text.

mod claims;
mod rewrite;

use std::fmt::{self, Write as _};

pub(crate) use claims::StatedAnswer;
pub(crate) use rewrite::{ODD_NUMBER, restructured};

/// The way in which a part of an answer changes.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum StructureChange {
    /// The part has no content.
    Empty,
    /// The part is left out.
    Missing,
    /// A row comes twice, or each item of a member does.
    Doubled,
    /// A row changes places with its neighbour, or the items of a member are reversed.
    Reordered,
    /// The part has a value of another type.
    Retyped,
}

impl StructureChange {
    /// Every change.
    pub const ALL: [Self; 5] = [Self::Empty, Self::Missing, Self::Doubled, Self::Reordered, Self::Retyped];

    /// Returns the word used in expressions.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "empty",
            Self::Missing => "missing",
            Self::Doubled => "doubled",
            Self::Reordered => "reordered",
            Self::Retyped => "retyped",
        }
    }

    /// Returns whether the changed answer still has every value of the usual one.
    pub(crate) fn keeps_values(self) -> bool {
        matches!(self, Self::Doubled | Self::Reordered)
    }
}

/// The part of an answer that changes.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum AnswerPart {
    /// Every member of JSON, element or attribute of XML, or described object of SNMP that has this name.
    Member(String),
    /// This item of the first list, line of a text, or row of a table, counted from 1.
    Row(u16),
    /// The last such row.
    LastRow,
}

impl AnswerPart {
    /// Returns the index that it selects among this number of rows.
    pub(crate) fn row_among(&self, count: usize) -> Option<usize> {
        match self {
            Self::Member(_) => None,
            Self::Row(number) => usize::from(*number).checked_sub(1).filter(|index| *index < count),
            Self::LastRow => count.checked_sub(1),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        match text.strip_prefix("row:") {
            Some("last") => Some(Self::LastRow),
            Some(number) => number.parse().ok().filter(|number| *number > 0).map(Self::Row),
            None if text.is_empty() || text.contains(is_reserved) => None,
            None => unescaped(text).map(Self::Member),
        }
    }
}

impl fmt::Display for AnswerPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Row(number) => write!(f, "row:{number}"),
            Self::LastRow => f.write_str("row:last"),
            // A search takes names from answers, and each of them must be read back from the expression of a finding.
            Self::Member(name) => name.chars().try_for_each(|letter| {
                if letter != '%' && !is_reserved(letter) {
                    return f.write_char(letter);
                }
                letter.encode_utf8(&mut [0; 4]).bytes().try_for_each(|byte| write!(f, "%{byte:02X}"))
            }),
        }
    }
}

/// Reads the argument of the fault, such as `missing,row:2`.
pub(super) fn parse_argument(text: &str) -> Option<(StructureChange, AnswerPart)> {
    let (word, part) = text.split_once(',')?;
    let change = StructureChange::ALL.into_iter().find(|change| change.name() == word.trim())?;
    Some((change, AnswerPart::parse(part.trim())?))
}

/// Returns whether a character means something in an expression, or in the quotes around one.
fn is_reserved(letter: char) -> bool {
    letter.is_whitespace() || letter.is_control() || "+,():\"'".contains(letter)
}

/// Decodes each `%XX` that `Display` has written into the name of a member, so that `a%20b` becomes `a b`.
fn unescaped(text: &str) -> Option<String> {
    let decoded = percent_encoding::percent_decode_str(text).decode_utf8().ok()?;
    // Each valid escape makes the text two bytes shorter.
    (decoded.len() + 2 * text.matches('%').count() == text.len()).then(|| decoded.into_owned())
}
