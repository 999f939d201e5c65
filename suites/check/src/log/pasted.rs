//! Undoes what mail, Markdown and web pages do to the lines of a log.

use std::borrow::Cow;

use regex::regex;

use super::header;

/// Mail programs wrap lines at a width between these two.
const WRAP_COLUMNS: [usize; 2] = [68, 82];
/// No two lines of a log are shorter than this together.
const JOINED_BYTES_MIN: usize = 120;
const ESCAPES: [(&str, &str); 12] = [
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&#39;", "'"),
    ("\\[", "["),
    ("\\]", "]"),
    ("\\_", "_"),
    ("\\*", "*"),
    ("\\'", "'"),
    ("‘", "'"),
    ("’", "'"),
    ("\u{a0}", " "),
];

pub(super) fn unescape(line: &str) -> Cow<'_, str> {
    if line.is_ascii() && !line.contains('&') && !line.contains('\\') {
        return line.into();
    }
    ESCAPES.iter().fold(line.to_owned(), |line, (escape, plain)| line.replace(escape, plain)).into()
}

/// Splits the lines that have lost the breaks between them.
pub(super) fn split_joined(line: &str) -> Vec<&str> {
    if line.len() < JOINED_BYTES_MIN {
        return vec![line];
    }

    let next = regex!(
        r"(?-u) (?:[A-Z][a-z]{2} +\d\d? |\d{4}-\d\d-\d\dT)\d\d:\d\d:\d\d[\d.:+Z-]* (?:\[\d+\] )?[\w.-]+ +[\w/-]+(?: *\[\d+\]|:)"
    );
    let mut lines = Vec::new();
    let mut start = 0;
    for found in next.find_iter(line) {
        let before = &line[start..found.start()];
        // Pacemaker may quote a line of an agent that has a time of its own.
        if header::is_log_line(before) && !has_open_quotation(before) || start > 0 {
            lines.push(before);
            start = found.start() + 1;
        }
    }
    lines.push(&line[start..]);
    lines
}

/// Returns whether a line ends within the brackets in which Pacemaker quotes an agent.
pub(super) fn has_open_quotation(line: &str) -> bool {
    (line.contains(" [ ") || line.ends_with(" [")) && !line.contains(" ]")
}

/// Returns whether a mail program would have moved the first word of `rest` out of a line of this width.
pub(super) fn is_wrapped(width: usize, rest: &str) -> bool {
    let [least, most] = WRAP_COLUMNS;
    width <= most && width + rest.find(' ').unwrap_or(rest.len()) >= least
}

/// Returns whether a line can be the rest of a message, and is no command, list or sentence of its own.
pub(super) fn can_be_rest(text: &str) -> bool {
    !regex!(r"^(?:[$*`{]|\.\.\.|\[\S+@|\S+:\S+ ?#|(?:pcs|crm|sudo|I|We|The|This|Thanks)\b)").is_match(text)
}
