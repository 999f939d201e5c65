//! Formats counts and durations for messages.

use std::time::Duration;

/// The share of some work that must be done before a message estimates the time for the rest.
pub const ENOUGH_TO_ESTIMATE: f64 = 0.05;

/// Returns a number with its noun, such as `1 finding` or `2 findings`.
pub fn counted(number: usize, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

/// Returns `1 case` or `200 cases`.
pub fn counted_cases(cases: u64) -> String {
    counted(usize::try_from(cases).unwrap_or(usize::MAX), "case")
}

/// Returns `plug 3`, or `plug "system"` for a name that could be misread as a word of the sentence.
pub fn named_plug(plug: &str) -> String {
    if plug.chars().all(char::is_alphabetic) { format!("plug \"{plug}\"") } else { format!("plug {plug}") }
}

/// Returns a text with a capital first letter.
pub fn capitalise(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Formats a duration such as `40 s`, `4 min` or `1 h 20 min`.
pub fn format_duration(time: Duration) -> String {
    let seconds = time.as_secs();
    match seconds {
        0..=99 => format!("{seconds} s"),
        100..=5_999 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h {} min", seconds / 3600, seconds % 3600 / 60),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_in_words() {
        let words = [40, 100, 121, 6_000].map(|seconds| format_duration(Duration::from_secs(seconds)));
        assert_eq!(words, ["40 s", "2 min", "3 min", "1 h 40 min"]);
    }
}
