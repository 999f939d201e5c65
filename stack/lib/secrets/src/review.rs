//! Lists what is masked in a file, and what still looks like a secret. It never shows a value.

use std::collections::BTreeMap;

use crate::fields::{FieldFinder, TextSyntax};
use crate::{PLACEHOLDER, doubtful, find};

/// The maximum number of entries in one line.
const LISTED_MAX: usize = 8;

/// A summary of what is masked, what is left out and what may still be a secret in one or more files.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct MaskingReview {
    /// The number of masks for each name.
    masked: BTreeMap<String, usize>,
    /// What was left out, by the reason.
    omitted: BTreeMap<String, Occurrences>,
    /// What may still be a secret, by its description.
    suspects: BTreeMap<String, Occurrences>,
}

/// Where something was first seen, and how often.
#[derive(Clone, Debug, Eq, PartialEq)]
struct Occurrences {
    first_place: String,
    count: usize,
}

impl MaskingReview {
    /// Looks at a text. `place` says where it is, for example `line 3`.
    pub fn add_text(&mut self, place: &str, text: &[u8], syntax: TextSyntax) {
        let field_syntax = if syntax == TextSyntax::Console { TextSyntax::Log } else { syntax };
        // Each masked field accounts for one of the masks. The others are left over for secrets without a name.
        let mut unnamed_masks = count_masks(text);
        for field in FieldFinder::new(field_syntax).find(text) {
            if field.is_secret() && field.is_masked() {
                unnamed_masks = unnamed_masks.saturating_sub(1);
                self.add_masked(&field.name, 1);
            }
        }
        self.add_masked("typed or known secrets", unnamed_masks);

        let values = doubtful::find_values(text, syntax);
        for name in values.iter().filter_map(|value| value.name.as_ref()) {
            count(&mut self.suspects, format!("the value of `{name}`"), place);
        }
        if values.iter().any(|value| value.name.is_none()) {
            count(&mut self.suspects, "a long random text".to_owned(), place);
        }
    }

    /// Counts values that are masked.
    pub fn add_masked(&mut self, name: &str, number: usize) {
        if number > 0 {
            *self.masked.entry(name.to_owned()).or_default() += number;
        }
    }

    /// Counts something that was left out.
    pub fn add_omitted(&mut self, place: &str, note: &str) {
        count(&mut self.omitted, note.to_owned(), place);
    }

    /// Returns one line for each of the three lists that is not empty.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let masked = self.masked.iter().map(|(name, count)| format!("{name} ({count})")).collect();
        let omitted = with_places(&self.omitted);
        let lines = [list_line("masked", masked), list_line("left out", omitted), self.suspects_line()];
        lines.into_iter().flatten().collect()
    }

    /// Returns the line that lists what may still be a secret, if there is any such text.
    #[must_use]
    pub fn suspects_line(&self) -> Option<String> {
        list_line("may still be a secret, so check it before you share the file", with_places(&self.suspects))
    }
}

/// Returns the number of runs of asterisks that are exactly as long as the placeholder.
fn count_masks(text: &[u8]) -> usize {
    let mut masks = 0;
    let mut at = 0;
    while let Some(start) = find(text, at, PLACEHOLDER.as_bytes()) {
        at = crate::position(text, start, |byte| byte != b'*');
        masks += usize::from(at - start == PLACEHOLDER.len());
    }
    masks
}

/// Describes each entry of a list together with its first place.
fn with_places(list: &BTreeMap<String, Occurrences>) -> Vec<String> {
    list.iter()
        .map(|(what, Occurrences { first_place, count })| match count - 1 {
            0 => format!("{what} ({first_place})"),
            more => format!("{what} ({first_place} and {more} more)"),
        })
        .collect()
}

/// Returns the line for one list, unless the list is empty.
fn list_line(title: &str, mut entries: Vec<String>) -> Option<String> {
    if entries.len() > LISTED_MAX {
        let more = entries.split_off(LISTED_MAX).len();
        entries.push(format!("and {more} others"));
    }
    (!entries.is_empty()).then(|| format!("{title}: {}", entries.join(", ")))
}

fn count(list: &mut BTreeMap<String, Occurrences>, what: String, place: &str) {
    let occurrences =
        list.entry(what).or_insert_with(|| Occurrences { first_place: place.to_owned(), count: 0 });
    occurrences.count += 1;
}
