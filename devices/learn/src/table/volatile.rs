//! Writes the words that differ between two equal calls into the patterns and templates of a draft.

pub(crate) use fencelab_devices::replay::volatile::{ECHO, SentTexts, VolatileWords};

/// The pattern of such a word. Answers repeat it by the name of the group.
pub(crate) const ECHO_PATTERN: &str = r"(?<echo>[-.\w]+)";
pub(crate) const ECHO_VARIABLE: (&str, &str) = (ECHO, "{{ echo }}");

/// Returns a pattern in which only the first volatile word has the group, whose name must be unique.
pub(crate) fn with_one_group(pattern: &str) -> String {
    const GROUP: &str = "(?<echo>";
    match pattern.split_once(GROUP) {
        Some((before, behind)) => format!("{before}{GROUP}{}", behind.replace(GROUP, "(?:")),
        None => pattern.to_owned(),
    }
}
