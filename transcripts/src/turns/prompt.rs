//! Recognises the prompts that ask for a secret, and tracks which line of a device's output the agent is answering.

use super::words::{ANYWHERE, LAST_WORDS, STEMS, WITH_COLON};

/// The words that may follow the keyword, as in `password for lab` and `passphrase again`.
const ADDITIONS: [&str; 3] = [" for ", " of ", " again"];
/// The characters that end a prompt. The last two are the colons of Chinese and Japanese, and of Khmer.
const ENDS: [char; 5] = [':', '>', '?', '\u{ff1a}', '\u{17d6}'];
/// The colons among them, after which a value is expected.
const COLONS: [char; 3] = [':', '\u{ff1a}', '\u{17d6}'];
/// The separators after which a new sentence starts, as in `Wrong password. Login:`.
const BREAKS: [&str; 6] = [". ", "! ", "? ", ", ", "; ", " - "];
/// The number of bytes at the end of the device's last line that are examined.
const LINE_BYTES_MAX: usize = 256;
/// The number of prompts for commands that are remembered.
const ECHOING_MAX: usize = 16;

/// A recogniser of password prompts in the last line of a device's output. It ignores case, trailing spaces,
/// `:`, `>` and `?`.
#[derive(Clone, Debug, Default)]
pub struct Prompts {
    extra_words: Vec<String>,
}

impl Prompts {
    /// Creates a recogniser of `Password:`, `password for lab:`, `Passphrase`, `PIN` and the like, in many
    /// languages.
    pub fn new() -> Self {
        Self::default()
    }

    /// Also recognises prompts that end in these words.
    #[must_use]
    pub fn with(mut self, words: &str) -> Self {
        let words = without_ends(words).to_lowercase();
        if !words.is_empty() {
            self.extra_words.push(words);
        }
        self
    }

    /// Returns whether the device's last line asks for a secret.
    pub fn asks_for_secret(&self, line: &[u8]) -> bool {
        let line = strip_control_sequences(line).to_lowercase();
        self.ends_in_keyword(&line) || names_a_secret(&line)
    }

    /// Recognises a prompt whose last word asks for a secret, such as `Enter PIN>`. It needs no colon.
    fn ends_in_keyword(&self, line: &str) -> bool {
        let end = without_additions(line);
        let extra_words = self.extra_words.iter().map(String::as_str);
        LAST_WORDS.into_iter().chain(ANYWHERE).chain(extra_words).any(|word| ends_in(end, word))
    }
}

/// Returns whether the line ends in these words, apart from [`ADDITIONS`].
fn ends_in(line: &str, words: &str) -> bool {
    line.match_indices(words).any(|(at, _)| {
        let before = line.get(..at);
        let after = line.get(at + words.len()..);
        let starts_word = before.is_some_and(|before| !before.ends_with(char::is_alphanumeric));
        let is_last =
            |rest: &str| rest.is_empty() || ADDITIONS.iter().any(|addition| rest.starts_with(addition));
        starts_word && after.is_some_and(is_last)
    })
}

/// Recognises a prompt with a word for a secret anywhere before its final colon, such as `Password to unlock:`. Some languages
/// put the user's name after that word. Without a colon, it must be the last word.
fn names_a_secret(line: &str) -> bool {
    let end = without_ends(line);
    let sentence_start = BREAKS.iter().filter_map(|mark| Some(end.rfind(mark)? + mark.len())).max();
    let last_sentence = end.get(sentence_start.unwrap_or_default()..).unwrap_or_default();
    let mut stems = STEMS.iter().flat_map(|(_, stems)| *stems);
    if !line.trim_end_matches(|c: char| c.is_whitespace() || c.is_control()).ends_with(COLONS) {
        let is_last = |after: &str| after.chars().all(char::is_alphanumeric);
        return stems.any(|stem| last_sentence.rsplit_once(stem).is_some_and(|(_, after)| is_last(after)));
    }
    if WITH_COLON.contains(&last_sentence.trim()) {
        return true;
    }
    let mut words = last_sentence.split(|c: char| !c.is_alphanumeric());
    words.any(|word| ANYWHERE.contains(&word)) || stems.any(|stem| last_sentence.contains(stem))
}

/// Returns whether a line is a bare prompt without words, such as `>`.
fn is_bare(line: &[u8]) -> bool {
    without_ends(&strip_control_sequences(line)).is_empty()
}

fn without_ends(text: &str) -> &str {
    text.trim_end_matches(|c: char| c.is_whitespace() || c.is_control() || ENDS.contains(&c))
}

/// Removes the final signs of a prompt and a remark in parentheses, as in `Password (16 characters at
/// most):`.
fn without_additions(line: &str) -> &str {
    let end = without_ends(line);
    let before = end.strip_suffix(')').and_then(|end| Some(end.rsplit_once('(')?.0));
    before.map_or(end, without_ends)
}

/// Returns the text without the sequences for colours and cursor movement (ECMA-48, 5.4: CSI, parameters, a
/// final byte).
fn strip_control_sequences(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(line);
    let mut plain = String::new();
    let mut rest = text.as_ref();
    while let Some((before, sequence)) = rest.split_once("\u{1b}[") {
        plain.push_str(before);
        rest = sequence.trim_start_matches(|c: char| matches!(c, ' '..='?'));
        rest = rest.strip_prefix(|c: char| matches!(c, '@'..='~')).unwrap_or(rest);
    }
    plain.push_str(rest);
    // Khmer has invisible spaces between its words.
    plain.replace('\u{200b}', "")
}

/// A tracker of the last line of a device's output, which may be a prompt.
///
/// If that line is empty or a bare prompt such as `>`, the question is the line before it, as in `Enter password\r\n> `. That
/// does not hold for a bare prompt at which the device has echoed input before, because that one takes commands.
#[derive(Clone, Debug, Default)]
pub(super) struct LastLine {
    line: OutputLine,
    /// The previous line that had any words, because a prompt may be followed by a line end.
    before: OutputLine,
    /// The bare prompts, such as `>`, at which the device has echoed what was typed.
    echoing: Vec<String>,
    /// The bare prompt at which the agent has just typed, and the part of the echo that is still to come.
    awaited: Option<(String, Vec<u8>)>,
}

/// A line of the device's output, as far as it was recorded.
#[derive(Clone, Debug, Default)]
pub(super) struct OutputLine {
    pub(super) text: Vec<u8>,
    /// Whether a part of it, or all of it, was not recorded.
    pub(super) is_lost: bool,
}

impl LastLine {
    pub(super) fn extend(&mut self, bytes: &[u8]) {
        self.handle_echo(bytes);
        for part in bytes.split_inclusive(|byte| matches!(byte, b'\r' | b'\n')) {
            let text = part.strip_suffix(b"\r").or_else(|| part.strip_suffix(b"\n"));
            let line = &mut self.line.text;
            line.extend_from_slice(text.unwrap_or(part));
            let surplus = line.len().saturating_sub(LINE_BYTES_MAX);
            line.drain(..surplus);
            if text.is_some() {
                let line = std::mem::take(&mut self.line);
                if line.is_lost || !is_bare(&line.text) {
                    self.before = line;
                }
            }
        }
    }

    /// Compares output with the awaited echo. A bare prompt at which all of the echo arrives is a prompt for commands.
    fn handle_echo(&mut self, bytes: &[u8]) {
        let Some((prompt, expected)) = self.awaited.take() else { return };
        if bytes.starts_with(&expected) {
            self.echoing.push(prompt);
        } else if let Some(rest) = expected.strip_prefix(bytes) {
            self.awaited = Some((prompt, rest.to_vec()));
        }
    }

    /// Notes a gap in the device's output.
    pub(super) fn note_gap(&mut self) {
        self.line.is_lost = true;
    }

    /// Returns the line that the agent answers with these bytes, and forgets it.
    pub(super) fn take(&mut self, typed: &[u8]) -> OutputLine {
        let answered = self.peek().clone();
        self.await_echo(typed);
        (self.line, self.before) = Default::default();
        answered
    }

    /// Starts to wait for the echo of these bytes, if they are typed at a new bare prompt.
    fn await_echo(&mut self, typed: &[u8]) {
        let prompt = strip_control_sequences(&self.line.text).trim().to_owned();
        let typed: Vec<u8> =
            typed.iter().copied().take_while(|byte| !byte.is_ascii_control()).take(LINE_BYTES_MAX).collect();
        let is_new = self.echoing.len() < ECHOING_MAX && !self.echoing.contains(&prompt);
        if is_new && !prompt.is_empty() && !typed.is_empty() && is_bare(&self.line.text) {
            self.awaited = Some((prompt, typed));
        }
    }

    /// Returns whether the device is at a prompt for commands. The line before such a prompt is the end of an answer, unless it
    /// ends like a question: menus use one prompt for everything.
    fn awaits_command(&self) -> bool {
        self.echoing.iter().any(|prompt| prompt == strip_control_sequences(&self.line.text).trim())
            && !self.before.is_lost
            && !strip_control_sequences(&self.before.text).trim_end().ends_with(ENDS)
    }

    /// Returns the line that the agent would answer now, and keeps it.
    pub(super) fn peek(&self) -> &OutputLine {
        if !self.line.is_lost && is_bare(&self.line.text) && !self.awaits_command() {
            &self.before
        } else {
            &self.line
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_asks_for_a_secret() {
        for line in [
            "Password:",
            "Password  : ",
            "password",
            "[sudo] password for lab: ",
            "Enter passphrase for key 'k': ",
            "PIN> ",
            "lab's Password:",
            "Retype new password: ",
            "Password (16 characters at most): ",
            "PASSCODE ?",
            "\u{1b}[1mPassword:\u{1b}[0m \u{7}",
            "Password again:",
            "Pass:",
            "Kennwort",
            "Secret:",
            "Access code: ",
            "Password [lab]: ",
            "[sudo] Passwort f\u{fc}r lab: ",
            "Geben Sie das neue Passwort erneut ein: ",
            "Mot de passe de lab\u{a0}: ",
            "Contrase\u{f1}a: ",
            "[sudo] has\u{142}o u\u{17c}ytkownika lab: ",
            "\u{41f}\u{430}\u{440}\u{43e}\u{43b}\u{44c}: ",
            "lab \u{306e}\u{30d1}\u{30b9}\u{30ef}\u{30fc}\u{30c9}:",
            "\u{5bc6}\u{7801}\u{ff1a}",
            "\u{1796}\u{17b6}\u{1780}\u{17d2}\u{1799}\u{200b}\u{179f}\u{1798}\u{17d2}\u{1784}\u{17b6}\u{178f}\u{17cb}\u{a0}\u{17d6} ",
        ] {
            assert!(Prompts::new().asks_for_secret(line.as_bytes()), "{line}");
        }
        for line in [
            "",
            "login: ",
            "User Name : ",
            "Wrong password. Login: ",
            "apc> ",
            "Spin: ",
            "Change password? [y/n] ",
            "Password changed>",
            "Passwords: ",
            "Mot de passe incorrect. Identifiant : ",
            "Bypass: ",
            "Self test, 3 pass: ",
            "Secretary: ",
            "Password\u{1b}[1m accepted",
        ] {
            assert!(!Prompts::new().asks_for_secret(line.as_bytes()), "{line}");
        }
        let asks = Prompts::new().with("Magic Word: ");
        assert!(
            asks.asks_for_secret(b"the magic word>")
                && asks.asks_for_secret(b"Password:")
                && !asks.asks_for_secret(b"magic words")
        );
    }

    #[test]
    fn the_last_line_is_the_same_however_it_comes() {
        let output = b"Welcome\r\nlogin: lab\r\nPassword: ";
        for cut in 0..=output.len() {
            let mut line = LastLine::default();
            line.extend(&output[..cut]);
            line.extend(&output[cut..]);
            assert_eq!(line.take(b"").text, b"Password: ");
        }
    }

    #[test]
    fn a_prompt_may_end_its_line() {
        for output in ["Password:\r\n", "Password:\r\n\r\n> ", "Password:\r\n\u{1b}[0m"] {
            let mut line = LastLine::default();
            line.extend(output.as_bytes());
            assert_eq!(line.take(b"").text, b"Password:", "{output:?}");
            line.extend(b"\r\n");
            assert_eq!(line.take(b"").text, b"", "it was answered");
        }
    }

    #[test]
    fn an_answer_before_a_prompt_that_has_echoed_asks_for_nothing() {
        for (answer, asks) in [
            ("help\r\npasswd   change the password\r\n> ", false),
            ("help\r\nNew password:\r\n> ", true),
            ("\r\nEnter the password\r\n> ", true),
        ] {
            let mut line = LastLine::default();
            line.extend(b"> ");
            line.take(b"help\r");
            answer.as_bytes().chunks(3).for_each(|piece| line.extend(piece));
            assert_eq!(Prompts::new().asks_for_secret(&line.take(b"off 3\r").text), asks, "{answer:?}");
        }
    }
}
