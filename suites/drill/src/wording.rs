//! Words that several messages share.

/// Joins words as a sentence does: `a, b and c`.
pub(crate) fn join_with_and(words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let words = Vec::from_iter(words.into_iter().map(|word| word.as_ref().to_owned()));
    match words.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => words.concat(),
    }
}

/// Names the first few of many services.
pub(crate) fn name_some(services: &[&str]) -> String {
    match services {
        [first, second, others @ ..] if others.len() > 1 => {
            format!("{first}, {second} and {} more", others.len())
        }
        _ => join_with_and(services),
    }
}
