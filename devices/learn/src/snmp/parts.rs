//! Splits texts that have one entry for each plug, such as `1,1,0,1`.

use std::collections::BTreeSet;

use fencelab_wire::snmp::Value;

/// The limits of a list. A text with more parts, longer words or more distinct words is prose.
const PARTS_MAX: usize = 512;
const WORD_MAX: usize = 8;
const WORDS_MAX: usize = 5;

/// A text value that was split into a list.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct ValueList {
    pub(crate) separator: String,
    pub(crate) parts: Vec<String>,
}

/// Splits a value if it is a list.
pub(crate) fn split(value: &Value) -> Option<ValueList> {
    let Value::OctetString(bytes) = value else { return None };
    let text = std::str::from_utf8(bytes).ok()?;
    let separator =
        [", ", ",", "; ", ";", "|", " "].into_iter().find(|separator| text.contains(separator))?;
    let parts: Vec<String> = text.split(separator).map(str::to_owned).collect();
    let words: BTreeSet<&str> = parts.iter().map(String::as_str).collect();
    let short = parts.iter().all(|part| !part.is_empty() && part.len() <= WORD_MAX);
    (short && parts.len() <= PARTS_MAX && words.len() <= WORDS_MAX)
        .then(|| ValueList { separator: separator.to_owned(), parts })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_prose() {
        let parts = |text| split(&Value::text(text)).map(|list| (list.separator, list.parts.len()));
        assert_eq!(parts("1,1,0,1"), Some((",".to_owned(), 4)));
        assert_eq!(parts("on; off; on"), Some(("; ".to_owned(), 3)));
        assert_eq!(parts("1"), None);
        assert_eq!(parts("1,,1"), None);
        assert_eq!(parts("APC Web/SNMP Management Card"), None);
        assert_eq!(split(&Value::Integer(1)), None);
    }
}
