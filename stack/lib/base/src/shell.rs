//! Quotes words for a POSIX shell, and splits a line into words as one does.

/// Quotes a word for a shell, if it needs quoting.
///
/// People read these commands, so this is not left to shlex. That crate quotes each `name=value`, and writes
/// `^node\d$` as `'^node'"\\d"'$'`.
#[must_use]
pub fn shell_quote(word: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:=,@%+".contains(letter);
    if !word.is_empty() && word.chars().all(plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', "'\\''"))
    }
}

/// The error for a line that ends inside quotes. It holds the words as if the quote were closed there.
#[derive(Debug, Eq, PartialEq)]
pub struct UnclosedQuote(pub Vec<String>);

/// Splits a command line into words. Quotes and backslashes work as in a shell, nothing is expanded, and `#` begins no comment.
///
/// # Errors
/// A quote is not closed.
pub fn split_words(text: &str) -> Result<Vec<String>, UnclosedQuote> {
    // A backslash at the end only says that the command goes on.
    split_without_comments(text).or_else(|| split_without_comments(text.strip_suffix('\\')?)).ok_or_else(
        || {
            let mut closed = ["'", "\"", "\n\""].into_iter().map(|end| format!("{text}{end}"));
            UnclosedQuote(closed.find_map(|line| split_without_comments(&line)).unwrap_or_default())
        },
    )
}

/// shlex would drop a word such as Pacemaker's `#uname` as a comment. So it sees each `#` as a zero, which no argument has.
fn split_without_comments(line: &str) -> Option<Vec<String>> {
    let words = shlex::split(&line.replace('#', "\0"))?;
    Some(words.iter().map(|word| word.replace('\0', "#")).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_for_a_shell() {
        assert_eq!(shell_quote("hpe/ilo4"), "hpe/ilo4");
        assert_eq!(shell_quote("two words"), "'two words'");
        assert_eq!(shell_quote("it's"), "'it'\\''s'");
        assert_eq!(shell_quote(""), "''");
    }

    #[test]
    fn a_line_is_split_as_by_a_shell() {
        let words = split_words(r#"rule #uname 'a b' "c \"d\"" e\ f '' \"#).unwrap();
        assert_eq!(words, ["rule", "#uname", "a b", "c \"d\"", "e f", ""]);
    }

    #[test]
    fn an_open_quote_ends_with_the_line() {
        for line in ["-J 'a b", "-J \"a b", "-J \"a b\\"] {
            assert_eq!(split_words(line), Err(UnclosedQuote(vec!["-J".into(), "a b".into()])), "{line}");
        }
    }
}
