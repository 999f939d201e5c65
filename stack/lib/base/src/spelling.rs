//! Edit distances, for "did you mean" hints. Each caller decides how far a suggestion may be from what was typed.

/// Returns the number of edits between two words. An edit inserts, deletes or replaces a character, or swaps two neighbours.
pub use strsim::damerau_levenshtein as distance;

/// Returns the candidate that is nearest to `word`, if it is at most `max_edits` away. Of equally near candidates, the
/// one that sorts first wins.
pub fn nearest<T: AsRef<str> + Ord>(
    word: &str,
    candidates: impl IntoIterator<Item = T>,
    max_edits: usize,
) -> Option<T> {
    let ranked = candidates.into_iter().map(|candidate| (distance(word, candidate.as_ref()), candidate));
    let (edits, candidate) = ranked.min()?;
    (edits <= max_edits).then_some(candidate)
}

#[cfg(test)]
mod tests {
    use super::nearest;

    #[test]
    fn the_nearest_candidate_wins_within_the_limit() {
        assert_eq!(nearest("of", ["list", "on", "off"], 1), Some("off"));
        assert_eq!(nearest("onn", ["off", "on"], 2), Some("on"));
        assert_eq!(nearest("dorp", ["drop"], 1), Some("drop"));
        assert_eq!(nearest("prod", ["drop"], 1), None);
    }
}
