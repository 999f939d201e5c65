//! What can be wrong with a device folder: what it is, where it is, and how to fix it.

use std::fmt;
use std::path::{Path, PathBuf};

use fencelab_base::position::TextPosition;
use fencelab_base::spelling;

/// An error in a device folder. It is shown as `file:line:column: problem; hint`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// The file that has the error. It is empty if the error is not about a file.
    pub file: PathBuf,
    /// Line and column, both from 1, where known.
    pub position: Option<(usize, usize)>,
    /// What is wrong, in lower case.
    pub what: String,
    /// How to fix it, where that is known.
    pub hint: Option<String>,
}

impl std::error::Error for Error {}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.file.as_os_str().is_empty() {
            write!(f, "{}", self.file.display())?;
            if let Some((line, column)) = self.position {
                write!(f, ":{line}:{column}")?;
            }
            f.write_str(": ")?;
        }
        f.write_str(&self.what)?;
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

impl Error {
    /// Creates an error about a whole file.
    pub(crate) fn in_file(file: &Path, what: impl Into<String>, hint: Option<String>) -> Self {
        Self { file: file.to_owned(), position: None, what: what.into(), hint }
    }

    /// Creates an error at a byte offset of `text`.
    pub(crate) fn at(
        file: &Path,
        text: &str,
        byte: usize,
        what: impl Into<String>,
        hint: Option<String>,
    ) -> Self {
        let TextPosition { line, column } = TextPosition::from_offset(text, byte);
        Self { file: file.to_owned(), position: Some((line, column)), what: what.into(), hint }
    }
}

/// Returns the candidate nearest to `word`, if it is near enough for `word` to be a typing error.
pub(crate) fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let limit = (word.chars().count() / 3).max(2);
    candidates
        .into_iter()
        .map(|candidate| (distance(word, candidate), candidate))
        .filter(|(distance, _)| *distance <= limit)
        // Of two equally near ones, the one that the word began with was meant.
        .min_by_key(|(distance, candidate)| (*distance, !candidate.starts_with(word)))
        .map(|(_, candidate)| candidate)
}

/// Returns a hint for an unknown word: `did you mean …?` if a candidate is near, or else the list of all candidates.
pub(crate) fn suggest<'a>(
    word: &str,
    candidates: impl IntoIterator<Item = &'a str> + Clone,
) -> Option<String> {
    if let Some(near) = nearest(word, candidates.clone()) {
        return Some(format!("did you mean `{near}`?"));
    }
    let all: Vec<&str> = candidates.into_iter().collect();
    if all.is_empty() { None } else { Some(format!("available: {}", all.join(", "))) }
}

/// Returns the number of edits between two words. Words are cut at 64 characters, so that a huge one does not take long.
fn distance(a: &str, b: &str) -> usize {
    let cut = |word: &str| word.chars().take(64).collect::<String>();
    spelling::distance(&cut(a), &cut(b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distances() {
        for (a, b, d) in [("", "", 0), ("a", "", 1), ("kitten", "sitting", 3), ("off", "of", 1)] {
            assert_eq!(distance(a, b), d, "{a} {b}");
        }
        assert_eq!(
            nearest("chassis-controll", ["chassis-control", "chassis-status"]),
            Some("chassis-control")
        );
        assert_eq!(nearest("zzz", ["chassis-control"]), None);
    }
}
