//! Escapes untrusted text for Markdown, so that the name of a plug or an agent cannot become markup.

use crate::conclusion::Conclusion;
use crate::terminal::{harmless, harmless_lines};

/// Characters that begin markup wherever they stand.
const MARKUP: &str = "\\`*[]<>&~$";

/// Renders a headline, with its notes as a list.
pub fn conclusion(conclusion: &Conclusion) -> String {
    let mut text = format!("**{}**\n\n", prose(&conclusion.headline.replace('`', "")));
    text.extend(conclusion.notes.iter().map(|note| format!("- {}\n", prose(&note.replace('`', "")))));
    if conclusion.notes.is_empty() { text } else { text + "\n" }
}

/// Escapes text for a sentence or a title.
pub fn prose(text: &str) -> String {
    let text = harmless(text);
    let mut prose = String::with_capacity(text.len());
    let mut before = ' ';
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        // Inside of a word, as in `fence_apc`, an underscore is no markup.
        let in_word = before.is_alphanumeric() && rest.peek().is_some_and(|next| next.is_alphanumeric());
        if MARKUP.contains(c) || c == '_' && !in_word {
            prose.push('\\');
        }
        prose.push(c);
        before = c;
    }
    prose
}

/// Returns inline code, enclosed in more backticks than the text has in a row.
pub fn span(text: &str) -> String {
    let text = harmless(text);
    let fence = fence(&text, 1);
    // Markdown removes one blank on each side again. The blanks keep the text's own backticks apart from the
    // enclosing ones.
    let blank =
        if text.is_empty() || text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']) { " " } else { "" };
    format!("{fence}{blank}{text}{blank}{fence}")
}

/// Returns a code block that its own text cannot end.
pub fn block(text: &str) -> String {
    let text = harmless_lines(text);
    let fence = fence(&text, 3);
    format!("{fence}\n{text}\n{fence}")
}

/// Returns one backtick more than the longest run of them in a text, and at least `min_length`.
fn fence(text: &str, min_length: usize) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or_default();
    "`".repeat(min_length.max(longest + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_no_markup() {
        assert_eq!(prose("fence_apc: off"), "fence_apc: off");
        assert_eq!(prose("<script>alert(\"plug\")</script>"), "\\<script\\>alert(\"plug\")\\</script\\>");
        assert_eq!(prose("_a_ *b* `c` [d](e) &lt;"), "\\_a\\_ \\*b\\* \\`c\\` \\[d\\](e) \\&lt;");
        assert_eq!(prose("a\n# b"), "a\\\\n# b", "a name has no lines");
    }

    #[test]
    fn code_is_not_ended_by_its_text() {
        assert_eq!([span("off"), span("a`b"), span("`id`")], ["`off`", "``a`b``", "`` `id` ``"]);
        assert_eq!(block("a"), "```\na\n```");
        assert_eq!(block("```\nb"), "````\n```\nb\n````");
    }
}
