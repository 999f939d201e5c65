//! Finds the lines that a device does not echo. If it echoes other lines, they are secrets, whatever the prompt was.
//!
//! The echo of a pasted line may come long after it was typed, so a line is held back until its echo has come, or until the device
//! has clearly gone past it. The work for each line is bounded.
//!
//! [`EchoDetector`] splits the agent's input into lines, which wait in [`WaitingLines`] until the device's output shows them. The
//! bytes of both sides stay in [`HeldBytes`] meanwhile. A line is identified by its `start`, its offset in all that the agent has
//! sent. A key is a line of at most one character, and a paste is several lines that were sent without waiting for answers.

mod held;
mod waiting;

use std::collections::HashSet;
use std::time::Duration;

use fencelab_transcript::turns::Prompts;
use fencelab_transcript::{ActionMark, Side, TranscriptEvent};

use held::HeldBytes;
use waiting::{COMPARED_MAX, TypedLine, WaitingLines};

/// The number of bytes that are kept from the end of a line, for both sides.
const LINE_MAX: usize = 1024;
/// If more than this is held back, the lines that still wait for their echo count as not echoed.
const HELD_MAX: usize = 64 << 20;
/// The shortest end of a line that counts as the echo of all of it.
const SCROLLED_MIN: usize = 16;
/// The characters that devices echo instead of a hidden character.
const MASKS: [char; 3] = ['*', '\u{2022}', '\u{25cf}'];
/// The field of a note that holds the number of masked lines.
const MASKED_LINES: &str = "masked-lines";

/// A filter that holds back typed input until it is known whether the device echoes it.
#[derive(Debug, Default)]
pub(super) struct EchoDetector {
    /// Whether the device has echoed anything.
    device_echoes_input: bool,
    /// The prompts at which it has echoed. Input there is a command, even if it is not echoed.
    prompts: HashSet<Vec<u8>>,
    /// The device's unfinished line.
    line: Vec<u8>,
    /// The number of pieces that the device has sent.
    output_chunks: usize,
    reply: DeviceReply,
    /// The agent's unfinished line, if it has not been echoed yet, with its bytes.
    typing: Option<(TypedLine, Vec<u8>)>,
    waiting: WaitingLines,
    held: HeldBytes,
    /// Set while several lines wait that were sent before the device has echoed anything.
    paste: Option<EarlyPaste>,
    /// The end of what the device has sent.
    recent: Vec<u8>,
}

/// The evidence that the device echoes pasted lines, which may have been sent before its first prompt.
#[derive(Debug, Default)]
struct EarlyPaste {
    /// The number of device lines that ended in a pasted line. A single one may be a coincidence.
    echoes: usize,
    /// Whether the device has asked for a password.
    has_asked_for_password: bool,
    /// The start of the line that answers the password prompt, if the session begins with the paste.
    password: Option<usize>,
}

/// The device's output since a line was typed while no other line was waiting.
#[derive(Debug, Default)]
struct DeviceReply {
    /// The prompt at which that line was typed.
    prompt: Vec<u8>,
    /// The end of what the device had sent by then.
    recent: Vec<u8>,
    /// Where that line begins in what the agent has sent.
    start: usize,
    /// The visible text of the device's first line, once that line is complete.
    first: Option<String>,
    /// Its unfinished line.
    line: Vec<u8>,
    /// The end of the visible text of its complete lines. A terminal may break an echo into several lines.
    words: String,
}

impl DeviceReply {
    /// Returns whether the line before the prompt may have asked for a password.
    fn follows_question(&self) -> bool {
        let mut lines = self.recent.rsplit(|byte| matches!(byte, b'\r' | b'\n')).skip(1);
        lines
            .find(|line| !line.trim_ascii().is_empty())
            .is_some_and(|line| Prompts::new().asks_for_secret(line))
    }
}

/// Returns whether the device echoes anything in a dialogue.
pub(crate) fn device_echoes<'a>(mut chunks: impl Iterator<Item = (Side, &'a [u8])>) -> bool {
    let mut echo = EchoDetector::default();
    chunks.any(|(side, bytes)| {
        echo.handle_bytes(Duration::ZERO, side, bytes);
        echo.device_echoes_input
    })
}

/// Returns the note for the transcript that this number of lines was masked, unless it is zero.
pub(super) fn unechoed_note(at: Duration, session: u32, count: usize) -> Option<TranscriptEvent> {
    (count > 0).then(|| {
        TranscriptEvent::mark(at, session, ActionMark::new(ActionMark::NOTE))
            .with(
                "text",
                format!("typed lines that are masked because the device did not echo them: {count}"),
            )
            .with(MASKED_LINES, count)
    })
}

/// Returns the warning for the user if lines of a transcript are masked only because the device did not echo them.
#[must_use]
pub fn unechoed_warning(events: &[TranscriptEvent]) -> Option<String> {
    let count = |event: &TranscriptEvent| event.extra.get(MASKED_LINES)?.as_u64();
    let lines = match events.iter().filter_map(count).sum() {
        0_u64 => return None,
        1 => "1 typed line is masked as a password, because the device did not echo it".to_owned(),
        count => format!("{count} typed lines are masked as passwords, because the device did not echo them"),
    };
    Some(format!("{lines}; if a command is missing, record again and wait for the prompt before each line"))
}

/// An instruction from the echo detection to its caller.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum EchoStep {
    /// Record these bytes.
    Say(Duration, Side, Vec<u8>),
    /// The agent's next input is a secret, up to the end of its line.
    Secret,
    /// A line of the agent has been replaced by the placeholder.
    Masked,
}

impl EchoDetector {
    /// Notes that the device echoes, which is known from elsewhere.
    pub(super) fn assume_echo(&mut self) {
        let was_known = std::mem::replace(&mut self.device_echoes_input, true);
        if was_known {
            return;
        }
        let paste = self.paste.take();
        if paste.is_none() {
            // Until now, only a paste was held back. These lines have been passed on already.
            self.waiting = WaitingLines::default();
            self.typing = None;
        }
    }

    /// Returns the time of the oldest bytes that are held back.
    pub(super) fn pending_since(&self) -> Option<Duration> {
        self.held.pending_since()
    }

    /// Handles bytes of one side, and returns the steps for those that can now be released.
    pub(super) fn handle_bytes(&mut self, at: Duration, side: Side, bytes: &[u8]) -> Vec<EchoStep> {
        match side {
            Side::Agent => self.handle_input(bytes),
            Side::Device => self.handle_output(bytes),
        }
        self.held.push(at, side, bytes);
        if self.held.size() > HELD_MAX {
            return self.settle();
        }
        // Lines are held back only if the device may echo them.
        let may_echo = self.device_echoes_input || self.paste.is_some();
        let hold_from = if may_echo { self.oldest_line().map(|line| line.start) } else { None };
        self.held.release(hold_from)
    }

    /// Returns the oldest line that waits for its echo, whether it is complete or not.
    fn oldest_line(&self) -> Option<&TypedLine> {
        self.waiting.first().or(self.typing.as_ref().map(|(line, _)| line))
    }

    /// Decides about all lines, because the device has had enough time to echo them.
    pub(super) fn give_up(&mut self) -> Vec<EchoStep> {
        // The silence counts as an answer, so that the lines are judged as not echoed.
        self.output_chunks += 1;
        self.settle()
    }

    /// Decides about all lines, because both sides have paused.
    pub(super) fn settle(&mut self) -> Vec<EchoStep> {
        self.decide_all();
        self.held.release(None)
    }

    fn decide_all(&mut self) {
        let typing = self.typing.take();
        for line in self.waiting.drain() {
            self.handle_missing_echo(&line);
        }
        if let Some((line, _)) = typing {
            self.handle_missing_echo(&line);
        }
        self.paste = None;
    }

    /// Decides whether a line whose echo has not come is a secret, and masks it if so.
    fn handle_missing_echo(&mut self, line: &TypedLine) {
        // `self.reply` is the direct answer only to the first line of those that were typed in a row.
        let is_first = line.start == self.reply.start;
        let reply = self.reply.first.clone().unwrap_or_else(|| visible_text(&self.reply.line));
        let is_password = self.paste.as_ref().is_some_and(|paste| paste.password == Some(line.start));
        let is_secret = match line.text.as_str() {
            _ if is_password && !self.device_echoes_input => line.start >= self.held.released(),
            // Without an answer, nothing says whether it would have been echoed.
            _ if !self.device_echoes_input || line.output_chunks == self.output_chunks => false,
            // The line has been passed on already.
            _ if line.start < self.held.released() => false,
            // The device has echoed at this prompt before, so the line is a command.
            _ if is_first && self.prompts.contains(&self.reply.prompt) && !self.reply.follows_question() => {
                false
            }
            // The device answered with asterisks or the like, as it does for a password.
            text if is_first && is_masks(&reply) => !is_masks(text) && !text.is_empty(),
            // Its echo has begun.
            text if is_first
                && self.reply.first.is_none()
                && !reply.is_empty()
                && text.starts_with(&reply) =>
            {
                false
            }
            _ => !line.is_key(),
        };
        if is_secret {
            self.held.mask(line.start);
        }
    }

    /// Returns whether the only waiting line has had its answer, so that no echo will come for it.
    fn is_turn_over(&self) -> bool {
        let typing = self.typing.as_ref().map(|(line, _)| line);
        let line = match (self.waiting.len(), typing) {
            (0, Some(line)) if line.is_key() => Some(line),
            (1, None) => self.waiting.first(),
            _ => None,
        };
        let Some(line) = line else { return false };
        if line.output_chunks >= self.output_chunks {
            return false;
        }
        if line.is_key() {
            return true;
        }
        // The device has answered with an empty line or with masks, and is at its next prompt.
        let has_prompt = |line: &[u8]| !line.trim_ascii().is_empty();
        line.start == self.reply.start
            && has_prompt(&self.reply.prompt)
            && has_prompt(&self.line)
            && self.reply.first.as_ref().is_some_and(|first| first.is_empty() || is_masks(first))
    }

    /// Returns whether the device may have begun to echo a paste.
    fn may_echo_paste(&self) -> bool {
        let has_begun = |line: &TypedLine| {
            self.reply.first.is_none() && line.text.starts_with(&visible_text(&self.reply.line))
        };
        self.paste
            .as_ref()
            .is_some_and(|paste| paste.echoes > 0 || self.waiting.first().is_some_and(has_begun))
    }

    /// Splits the agent's bytes into lines that wait for their echo.
    fn handle_input(&mut self, bytes: &[u8]) {
        let is_answered = self.reply.first.is_some() || !self.reply.line.is_empty();
        let is_answered_without_echo = !self.device_echoes_input && is_answered && !self.may_echo_paste();
        // New input means that the earlier lines have had their chance to be echoed, unless this is a paste.
        if self.is_turn_over() || is_answered_without_echo {
            self.decide_all();
        }
        let mut start = self.held.typed();
        for part in bytes.split_inclusive(|byte| matches!(byte, b'\r' | b'\n')) {
            if self.typing.is_none() && self.waiting.len() == 0 {
                self.reply = DeviceReply {
                    prompt: self.line.clone(),
                    recent: self.recent.clone(),
                    start,
                    ..DeviceReply::default()
                };
            }
            let new =
                || (TypedLine { start, output_chunks: self.output_chunks, text: String::new() }, Vec::new());
            let (mut line, mut typed) = self.typing.take().unwrap_or_else(new);
            append(&mut typed, part);
            // A key such as Tab or an arrow makes the device show something else.
            let is_edited = typed.iter().any(|byte| matches!(byte, b'\t' | 0x1b));
            // Nobody types a binary frame, and its answer may repeat a part of it by chance. telnet sends one NUL after a return.
            let is_frame = !self.device_echoes_input && typed.iter().skip(1).any(|byte| *byte == 0);
            line.text = if is_edited || is_frame { String::new() } else { visible_text(&typed) };
            keep_end(&mut line.text);
            if !matches!(part.last(), Some(b'\r' | b'\n')) {
                self.typing = Some((line, typed));
            } else if !line.is_key() || line.start == self.reply.start && !line.text.is_empty() {
                // A complete line waits for its echo. An empty one never does, and a key only if it is the first line.
                self.waiting.push(line);
            }
            start += part.len();
        }
        let is_typing = self.typing.as_ref().is_some_and(|(line, _)| !line.text.is_empty());
        if !self.device_echoes_input && self.waiting.len() + usize::from(is_typing) > 1 {
            self.paste.get_or_insert_default();
        }
    }

    /// Searches the device's bytes for the echoes of the waiting lines.
    fn handle_output(&mut self, bytes: &[u8]) {
        self.output_chunks += 1;
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            if self.typing.is_some() || self.waiting.len() > 0 {
                append(&mut self.reply.line, part);
                if let Some(paste) = &mut self.paste {
                    paste.has_asked_for_password |= Prompts::new().asks_for_secret(&self.reply.line);
                }
                self.find_echo(part.ends_with(b"\n"));
                // One match may be chance. Two, or one and a password prompt, show that the device echoes.
                if self
                    .paste
                    .as_ref()
                    .is_some_and(|paste| paste.echoes + usize::from(paste.has_asked_for_password) > 1)
                {
                    self.assume_echo();
                }
            }
        }
        self.find_pasted_password(bytes);
        append(&mut self.recent, &bytes[bytes.len().saturating_sub(LINE_MAX)..]);
        let end = bytes.iter().rposition(|byte| matches!(byte, b'\r' | b'\n'));
        if end.is_some() {
            self.line.clear();
        }
        append(&mut self.line, &bytes[end.map_or(0, |end| end + 1)..]);
    }

    /// Notes which line of a pasted login is the password, because a device that echoes nothing gives no other sign.
    fn find_pasted_password(&mut self, bytes: &[u8]) {
        let is_at_start = self.waiting.first().is_some_and(|line| line.start == 0);
        let Some(paste) = self.paste.as_mut().filter(|paste| is_at_start && paste.password.is_none()) else {
            return;
        };
        let shown = [&self.recent, &bytes[..bytes.len().min(LINE_MAX)]].concat();
        paste.password = lines_before_password(&shown).and_then(|count| self.waiting.start_of(count));
    }

    /// Looks for an echo in the device's current line.
    fn find_echo(&mut self, is_complete: bool) {
        let shown = visible_text(&self.reply.line);
        let is_first_line = self.reply.first.is_none();
        if is_complete {
            self.reply.line.clear();
            self.reply.first.get_or_insert_with(|| shown.clone());
        }
        let oldest = self.oldest_line();
        let expected =
            oldest.filter(|line| is_first_line && line.start == self.reply.start && !line.text.is_empty());
        let is_exact_echo = expected.is_some_and(|line| shown == line.text);
        // The usual case: the reply begins with the echo of the oldest line.
        if expected.is_some_and(|line| shown.starts_with(&line.text) || is_scrolled(&shown, &line.text)) {
            // That line is the first waiting one, or else the one that is being typed.
            let echoed = self.waiting.pop();
            if echoed.is_none() {
                self.typing = None;
            }
            // The rest of this line must not count as the echo of another one.
            self.reply.line.clear();
            let has_prompt = !self.reply.prompt.trim_ascii().is_empty();
            if is_exact_echo && has_prompt {
                self.prompts.insert(self.reply.prompt.clone());
            }
            if is_exact_echo && (has_prompt || shown.contains(char::is_alphabetic)) {
                self.assume_echo();
            }
        } else if is_complete && !shown.is_empty() {
            // The echo of a pasted line follows a prompt or other output, so compare the end of the line.
            self.reply.words.push_str(&shown);
            keep_end(&mut self.reply.words);
            let waiting = self.waiting.len();
            if let Some(line) = self.waiting.remove_echoed(&self.reply.words) {
                self.handle_missing_echo(&line);
            }
            if let Some(paste) = &mut self.paste {
                // Lines without letters, such as the lengths in the protocol of Redis, recur in answers by chance.
                paste.echoes +=
                    usize::from(self.waiting.len() < waiting && shown.contains(char::is_alphabetic));
            }
        } else if !is_complete && self.waiting.len() == 0 {
            // The line that is being typed stops waiting if its echo has come, or if it has no text to compare.
            self.typing
                .take_if(|(line, _)| line.text.is_empty() || !line.is_key() && shown.ends_with(&line.text));
        } else if !is_complete && self.waiting.len() == 1 && self.typing.is_none() {
            // The last waiting line may be echoed without a line end.
            self.waiting.pop_if(|line| !line.is_key() && shown.ends_with(&line.text));
        }
        // A key waits only until the device has completed a line.
        if is_complete && let Some(key) = self.waiting.pop_if(TypedLine::is_key) {
            self.handle_missing_echo(&key);
        }
    }
}

/// Returns how many lines a device takes before the password, if its output asks for one. That is 1 if it asks for a user.
fn lines_before_password(shown: &[u8]) -> Option<usize> {
    let pieces = shown.split_inclusive(|byte| b":\r\n".contains(byte));
    let prompts = Vec::from_iter(pieces.filter(|piece| piece.ends_with(b":")));
    let position = prompts.iter().position(|prompt| Prompts::new().asks_for_secret(prompt))?;
    let before = prompts[..position].last().map(|prompt| visible_text(prompt)).unwrap_or_default();
    Some(usize::from(["login:", "name:", "user:"].iter().any(|end| before.ends_with(end))))
}

/// Returns whether a terminal that cannot wrap shows the end of a long line, after a `<` for the rest.
fn is_scrolled(shown: &str, typed: &str) -> bool {
    shown.rsplit_once('<').is_some_and(|(_, end)| end.len() >= SCROLLED_MIN && typed.ends_with(end))
}

/// Removes the character that a line editor prints twice at the right margin: once to wrap, and again after a return.
fn without_wrapping(line: &[u8]) -> Vec<u8> {
    let is_repeated = |at: usize| at >= 2 && line[at - 1] == b'\r' && line[at - 2] == line[at];
    (0..line.len()).filter(|at| !is_repeated(*at)).map(|at| line[at]).collect()
}

fn is_masks(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| MASKS.contains(&c))
}

/// Appends to a line, of which only the end is kept.
fn append(line: &mut Vec<u8>, bytes: &[u8]) {
    line.extend_from_slice(bytes);
    line.drain(..line.len().saturating_sub(LINE_MAX));
}

/// Shortens a text to the end that is compared.
fn keep_end(text: &mut String) {
    let mut starts = text.len().saturating_sub(COMPARED_MAX)..=text.len();
    text.drain(..starts.find(|at| text.is_char_boundary(*at)).unwrap_or_default());
}

/// Returns the visible text of a line, without blanks, control characters and cursor movements.
fn visible_text(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(&without_wrapping(line)).to_lowercase();
    let mut parts = text.split("\u{1b}[");
    let first = parts.next().unwrap_or_default();
    let after_sequences = parts
        .map(|part| part.trim_start_matches(|c: char| matches!(c, ' '..='?')).get(1..).unwrap_or_default());
    let parts = std::iter::once(first).chain(after_sequences);
    parts.flat_map(str::chars).filter(|c| !c.is_whitespace() && !c.is_control()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    use Side::{Agent, Device};

    /// Returns the text of a dialogue, with `<` before each secret line.
    fn mark_secrets(known: bool, chunks: &[(Side, &str)]) -> String {
        let mut echo = EchoDetector::default();
        if known {
            echo.assume_echo();
        }
        let mut steps: Vec<EchoStep> = chunks
            .iter()
            .flat_map(|(side, text)| echo.handle_bytes(Duration::ZERO, *side, text.as_bytes()))
            .collect();
        steps.extend(echo.settle());
        let text = |step: EchoStep| match step {
            EchoStep::Say(_, _, bytes) => String::from_utf8(bytes).unwrap(),
            EchoStep::Secret => "<".into(),
            EchoStep::Masked => "#".into(),
        };
        steps.into_iter().map(text).collect()
    }

    #[test]
    fn lengths_that_recur_in_an_answer_are_no_echo() {
        let request = "*2\r\n$7\r\nHGETALL\r\n$5\r\npower\r\n";
        let answer = "*2\r\n$5\r\nnode3\r\n$7\r\nrunning\r\n";

        let text =
            mark_secrets(false, &[(Agent, request), (Device, answer), (Agent, request), (Device, answer)]);

        assert_eq!(text, [request, answer].concat().repeat(2));
    }

    #[test]
    fn a_binary_frame_that_its_answer_repeats_is_no_echo() {
        let chunks = [
            (Agent, "\0\0\0\x1cfind\0\0node2\0\0\0\n"),
            (Device, "\0\0\0\x1cfind\0\x01node2\0\0\0\n"),
            (Agent, "\0\0\0\x1cstop\0\0node2\0\0\0\n"),
            (Device, "\0\0\0\x08done\n"),
        ];

        assert_eq!(mark_secrets(false, &chunks), String::from_iter(chunks.map(|(_, bytes)| bytes)));
    }

    #[test]
    fn a_line_that_the_device_does_not_show_is_a_secret() {
        let name = [(Device, "Who? "), (Agent, "lab\r"), (Device, "lab\r\nMagic word? ")];
        let login = |rest: &[(Side, &str)]| mark_secrets(false, &[&name[..], rest].concat());
        let before = "Who? lab\rlab\r\nMagic word? ";
        let word = [(Agent, "sesame\r"), (Device, "\r\n"), (Device, "Hello lab\r\n$ ")];
        assert_eq!(login(&word), format!("{before}<sesame\r\r\nHello lab\r\n$ "));
        let stars =
            [(Agent, "s"), (Device, "*"), (Agent, "es"), (Device, "**"), (Agent, "\r"), (Device, "\r\n$ ")];
        assert_eq!(login(&stars), format!("{before}<s*<es**\r\r\n$ "));
        let ahead = [(Agent, "sesame\rls\r"), (Device, "\r\n$ ls\r\n$ ")];
        assert_eq!(login(&ahead), format!("{before}<sesame\rls\r\r\n$ ls\r\n$ "));
        assert_eq!(mark_secrets(true, &[(Agent, "sesame\r"), (Device, "\r\n$ ")]), "<sesame\r\r\n$ ");
    }

    #[test]
    fn what_is_shown_and_what_cannot_be_known_is_no_secret() {
        for chunks in [
            &[(Agent, "status 3\r"), (Device, "status 3\r\non\r\n> ")][..],
            &[(Agent, "st"), (Device, "s"), (Agent, "at\r"), (Device, "tat\r\non\r\n> ")],
            &[(Agent, "sta\t\r"), (Device, "status\r\non\r\n> ")],
            &[(Agent, "1\r"), (Device, "\r\n1- Outlets\r\n> ")],
            &[(Agent, "\x1b[A\r"), (Device, "status\r\n> ")],
            &[(Agent, "status\r"), (Device, "3: on\r\n> status\r\n> ")],
            &[(Agent, "exit\r")],
            // The device has echoed at this prompt before.
            &[(Device, "> "), (Agent, "st\r"), (Device, "st\r\n> "), (Agent, "quit\r"), (Device, "bye\r\n")],
        ] {
            assert!(!mark_secrets(true, chunks).contains('<'), "{chunks:?}");
        }
        let silent =
            [(Agent, "status\r"), (Device, "status: on\r\n"), (Agent, "off\r"), (Device, "done\r\n")];
        assert!(!mark_secrets(false, &silent).contains('<'), "an answer is no echo");
        let mut slow = EchoDetector::default();
        slow.assume_echo();
        assert_eq!(slow.handle_bytes(Duration::ZERO, Agent, b"sesame\r"), []);
        assert_eq!(slow.give_up().first(), Some(&EchoStep::Secret));
        assert_eq!(
            mark_secrets(false, &[(Agent, "status\r"), (Device, "on\r\n")]),
            "status\ron\r\n",
            "it shows nothing"
        );
    }

    #[test]
    fn an_echo_that_the_terminal_has_wrapped_or_scrolled_is_an_echo() {
        let typed = "vm --folder=/var/lib/production 3\r";
        for shown in [
            "vm --folder=/var/lib/prod\rduction 3",
            "vm --folder=/var/lib/prod \ruction 3",
            "vm --folder=/var/lib/prod\r\nuction 3",
            "\r<var/lib/production 3",
        ] {
            let answer = format!("{shown}\r\non\r\n> ");
            assert!(!mark_secrets(true, &[(Agent, typed), (Device, &answer)]).contains("<vm"), "{shown:?}");
        }
    }

    /// Returns a paste of these lines and the echoes with their answers, both cut into pieces that alternate.
    fn paste(lines: &[String], answer: &str, sizes: [usize; 2]) -> String {
        let typed: String = lines.iter().flat_map(|line| [line, "\r\n"]).collect();
        let shown = |line: &String| match line.as_str() {
            "enable" => "enable\r\nMagic word? ".to_owned(),
            "sesame" => "\r\n> ".to_owned(),
            line => format!("{line}\r\n{answer}> "),
        };
        let mut chunks = vec![(Device, "> ".to_owned())];
        let mut sent = 0;
        let mut due = String::new();
        let mut next = 0;
        let ends: Vec<usize> = typed.match_indices('\n').map(|(at, _)| at).collect();
        while sent < typed.len() || !due.is_empty() {
            let end = typed.len().min(sent + sizes[0]);
            chunks.extend((end > sent).then(|| (Agent, typed[sent..end].to_owned())));
            sent = end;
            while ends.get(next).is_some_and(|end| *end < sent) {
                due += &shown(&lines[next]);
                next += 1;
            }
            let piece: String = due.drain(..due.len().min(sizes[1])).collect();
            chunks.extend((!piece.is_empty()).then_some((Device, piece)));
        }
        mark_secrets(true, &chunks.iter().map(|(side, text)| (*side, text.as_str())).collect::<Vec<_>>())
    }

    #[test]
    fn pasted_commands_are_kept_however_late_their_echo_comes() {
        let command =
            |number: usize| if number.is_multiple_of(3) { format!("off {number}") } else { "/s".to_owned() };
        let mut lines: Vec<String> = (0..90).map(command).collect();
        // An answer may end like a command that is still waiting.
        let answer = "Outlet is on, and draws 0.4 A at 230 V of its bank\r\n".repeat(8) + "Try /s\r\n";
        let cuts = || {
            [1, 3, 4, 8, 50, 9999].into_iter().flat_map(|typed| [7, 100, 4096].map(|shown| [typed, shown]))
        };
        for sizes in cuts() {
            assert_eq!(paste(&lines, &answer, sizes).matches('<').count(), 0, "{sizes:?}");
        }
        lines.splice(40..40, ["enable", "sesame"].map(str::to_owned));
        // Single keys that are each followed by an answer look like the choices of a menu.
        for sizes in cuts().filter(|[typed, _]| *typed > 1) {
            let output = paste(&lines, &answer, sizes);
            assert!(output.matches('<').count() == 1 && output.contains("<s"), "{sizes:?}");
        }
    }

    #[test]
    fn the_number_of_secrets_that_are_searched_everywhere_is_limited() {
        let lines: String =
            (0..100).flat_map(|number| ["word".to_owned(), number.to_string(), "\r".to_owned()]).collect();
        let output = mark_secrets(true, &[(Agent, &lines), (Device, "\r\nBusy\r\n")]);
        assert_eq!([output.matches("<word").count(), output.matches("#********\r").count()], [64, 36]);
        assert!(!output.contains("word64"));
    }

    #[test]
    fn the_password_of_a_pasted_login_is_a_secret() {
        let prompt = "User Name : ";
        let typed = "lab\rZk7mQ9vx\roff 3\r";
        let shown = "lab\r\nPassword : \r\nWelcome\r\n> off 3\r\nOK\r\n> ";
        let pieces = |side, text: &'static str, size| {
            text.as_bytes().chunks(size).map(move |piece| (side, std::str::from_utf8(piece).unwrap()))
        };
        for size in [1, 2, 5, 99] {
            for mut chunks in [
                vec![(Device, prompt), (Agent, typed)],
                vec![(Agent, typed), (Device, prompt)],
                vec![(Device, prompt), (Agent, &typed[..4]), (Agent, &typed[4..])],
            ] {
                chunks.extend(pieces(Device, shown, size));
                chunks.extend([(Agent, "status\r"), (Device, "status\r\nOK\r\n> ")]);
                let marked = mark_secrets(false, &chunks);
                assert!(
                    marked.matches('<').count() == 1 && marked.contains("<Zk7"),
                    "{chunks:?}: {marked:?}"
                );
            }
        }
        let silent = [(Agent, "status\roff 3\ron 3\r"), (Device, "Wrong status\r\nOK\r\nOK\r\n")];
        assert!(!mark_secrets(false, &silent).contains('<'));
    }

    #[test]
    fn the_password_of_a_pasted_login_is_a_secret_without_any_echo() {
        let (with_user, alone) = ("admin\nhedgehog\noff 3\n", "hedgehog\noff 3\n");
        for chunks in [
            [(Device, "login: "), (Agent, with_user), (Device, "Password: pdu> Outlet 3: OFF\r\npdu> ")],
            [(Agent, with_user), (Device, "Firmware: 2\r\nUser Name : "), (Device, "\r\nPassword : \r\n> ")],
            [(Agent, alone), (Device, "Firmware: 2\r\nPassword: "), (Device, "> OK\r\n> ")],
        ] {
            let marked = mark_secrets(false, &chunks);
            assert!(marked.matches('<').count() == 1 && marked.contains("<hedgehog"), "{marked:?}");
        }
    }

    #[test]
    fn after_a_line_about_a_password_the_echo_decides() {
        let asked =
            [(Device, "> "), (Agent, "pw\r"), (Device, "pw\r\nEnter the password\r\n> "), (Agent, "off 3\r")];
        for (answer, is_secret) in [("\r\nOK\r\n> ", true), ("off 3\r\nOK\r\n> ", false)] {
            assert_eq!(
                mark_secrets(false, &[&asked[..], &[(Device, answer)]].concat()).contains('<'),
                is_secret
            );
        }
    }
}
