//! Calls and answers as the texts that the interpreter reads and writes.
//!
//! A call is one line, such as `virsh destroy my%20machine`. An answer is one text with three parts:
//!
//! ```text
//! FIELD exit code FIELD standard error HEAD_END standard output
//! ```

use std::fmt::Write as _;

use fencelab_wire::command::{CommandAnswer, CommandCall};
use regex::regex;

use crate::interpreter::session::HEAD_END;

/// Begins the exit code, and then standard error, in the head of an answer.
const FIELD: char = '\u{1}';

/// The exit code for an answer whose own cannot be read.
const UNREADABLE: u8 = 255;

/// Returns the line that patterns are matched against: the program and its arguments, with one blank between them.
pub(super) fn call_line(call: &CommandCall) -> String {
    let words = std::iter::once(&call.program).chain(&call.arguments);
    words.map(|word| encode_word(word)).collect::<Vec<_>>().join(" ")
}

/// Returns a line as the log shows it. Each run has its own loopback address, and the logs of two runs are compared.
pub(super) fn logged_line(line: &str) -> String {
    regex!(r"\b127(\.\d+){3}(:\d+)?\b").replace_all(line, "{host}").into_owned()
}

/// Writes blanks, control characters and `%` as in a URL, so that `\S+` matches one whole argument.
pub(super) fn encode_word(word: &str) -> String {
    let mut encoded = String::new();
    for letter in word.chars() {
        if letter == '%' || letter.is_whitespace() || letter.is_control() {
            letter.encode_utf8(&mut [0; 4]).bytes().for_each(|byte| _ = write!(encoded, "%{byte:02X}"));
        } else {
            encoded.push(letter);
        }
    }
    encoded
}

/// Undoes [`encode_word`]. The characters that mark the head of an answer stay encoded, because answers may repeat a word.
pub(super) fn decode_word(word: &str) -> String {
    let mut word = word.to_owned();
    for byte in 0..b'\t' {
        word = word.replace(&format!("%0{byte}"), &format!("%250{byte}"));
    }
    percent_encoding::percent_decode_str(&word).decode_utf8_lossy().into_owned()
}

/// Joins the parts of an answer, each of which may be a template.
pub(super) fn answer_text(exit: &str, stderr: &str, stdout: &str) -> String {
    format!("{FIELD}{exit}{FIELD}{stderr}{HEAD_END}{stdout}")
}

/// Reads what the interpreter has made of an [`answer_text`]. The fault `empty` leaves nothing of it.
pub(super) fn read_answer(text: &str) -> CommandAnswer {
    if text.is_empty() {
        return CommandAnswer::default();
    }
    if let Some(fields) = text.strip_prefix(FIELD)
        && let Some((head, output)) = fields.split_once(HEAD_END)
        && let Some((exit, stderr)) = head.split_once(FIELD)
    {
        // The fault `error-with-body` puts the usual answer after that of an error.
        let stdout = match output.split_once(FIELD) {
            Some((error_stdout, usual_answer)) => {
                error_stdout.to_owned() + usual_answer.split_once(HEAD_END).map_or("", |(_, stdout)| stdout)
            }
            None => output.to_owned(),
        };
        CommandAnswer { stdout, stderr: stderr.to_owned(), exit: exit.trim().parse().unwrap_or(UNREADABLE) }
    } else {
        // This is the message of a template that has failed.
        CommandAnswer::failure(UNREADABLE, text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_argument_stays_one_word() {
        let word = "[a] 100%20\u{a0}é\n";
        assert_eq!(encode_word(word), "[a]%20100%2520%C2%A0é%0A");
        assert_eq!(decode_word(&encode_word(word)), word);
        assert_eq!(decode_word(&encode_word("\u{1}\u{2}")), "%01%02");
    }

    #[test]
    fn an_error_keeps_its_exit_code_before_the_usual_output() {
        let answer = read_answer(&(answer_text("3", "busy\n", "") + &answer_text("0", "", "on\n")));
        assert_eq!(
            answer,
            CommandAnswer { stdout: "on\n".to_owned(), ..CommandAnswer::failure(3, "busy\n") }
        );
        assert_eq!(read_answer(&answer_text("none", "", "")).exit, UNREADABLE);
        assert_eq!(read_answer("unknown filter").exit, UNREADABLE);
    }
}
