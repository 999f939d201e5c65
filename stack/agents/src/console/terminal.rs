//! Reads all consoles in one way: sends a line, and collects output until the device has finished its answer.
//!
//! An answer is complete when the output ends with a prompt, and nothing is parsed before then. Three
//! mechanisms keep text that looks like a prompt from ending an answer early, however the bytes are split:
//!
//! - The *echo*. Nearly every device echoes its input. Once a device has done so, each answer begins after
//!   the echo of the line that was sent, so earlier output is never taken for it.
//! - The *known prompt*. The last line after the login is kept as the exact prompt. The pattern of the
//!   dialect or the user is needed only if the device sometimes shows another one.
//! - The *repetition*. If a prompt is short or matches only the pattern, the agent sends an empty line, and a
//!   device at its prompt then repeats it. In a menu or during an order, an empty line could be an answer.
//!   There, and if the device does not react, the prompt counts only after a moment of silence.
//!
//! Any failure here ends the session. The next query opens a new one, which cannot contain old output.

use std::time::Duration;

use fencelab_link::{LinkTarget, ReadResult, StreamLink, StreamTransport};

use super::{
    kind::ConsoleKind,
    pattern::{EndingProof, OutputEnding},
    text::{ScreenText, one_line},
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode, link_failure},
};

/// The maximum size of the output before a prompt, in bytes.
const ANSWER_MAX: usize = 1 << 20;

/// The number of bytes at the end of the output that are searched for a prompt.
const TAIL_BYTES: usize = 512;

/// The length in characters from which a prompt is unlikely to appear alone on a line of an answer.
const DISTINCTIVE_LENGTH: usize = 3;

/// The silence that must follow a short known prompt.
const SHORT_SETTLING: Duration = Duration::from_millis(100);

/// The silence that must follow a prompt that matches only the pattern or comes without an echo, unless the
/// device repeats it.
const LONG_SETTLING: Duration = Duration::from_millis(500);

/// Ctrl-U, which erases the line that is being typed, and Enter.
const ERASE_LINE_AND_ENTER: &str = "\x15\r";

/// The patterns by which the end of an answer is recognized.
pub(crate) struct ExpectedOutput<'e> {
    /// The possible endings of the output.
    pub(crate) endings: &'e [OutputEnding],
    /// The questions that may interrupt the output, with their replies.
    pub(crate) pagers: &'e [PagerPrompt],
    pub(crate) repeats: RepeatablePrompts,
}

/// The prompts that may safely be confirmed with an empty line.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RepeatablePrompts {
    /// None, because the device could take the line as an answer.
    Never,
    /// Only the known prompt.
    Known,
    /// Also a prompt that matches only the pattern.
    Any,
}

/// A question that interrupts the output, such as whether to show the next page.
pub(crate) struct PagerPrompt {
    pub(crate) ending: OutputEnding,
    /// The reply, which is sent unchanged.
    pub(crate) reply: &'static str,
}

/// The maximum number of such questions in one answer.
const PAGES_MAX: u32 = 200;

/// A device's complete answer to one input.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct ConsoleAnswer {
    /// The text between the echo and the ending.
    pub(crate) text: String,
    /// The text of the ending.
    pub(crate) end: String,
    /// The whole line that has the ending.
    pub(crate) line: String,
    /// The index of the ending among the expected endings.
    pub(crate) ending: usize,
}

/// A connection to a console, with what is known about its echo and its prompt.
pub(crate) struct Terminal {
    stream: Box<dyn StreamLink>,
    pub(crate) target: LinkTarget,
    /// The line ending that is sent.
    pub(crate) eol: &'static str,
    text: ScreenText,
    /// Whether the device echoes, once that is known.
    echoes: Option<bool>,
    /// The exact prompt, once it is known.
    prompt: Option<String>,
    /// Whether a requested repetition of the prompt is still outstanding.
    repetition_pending: bool,
    /// The patterns of the prompts.
    pub(crate) prompts: Vec<OutputEnding>,
    /// Whether an empty line makes the device repeat its prompt. In a menu, it could select an entry.
    repeats: bool,
}

impl Terminal {
    /// Opens the connection, without sending anything.
    pub(crate) fn open(
        context: &mut RunContext<'_>,
        target: &LinkTarget,
        transport: &StreamTransport,
        kind: &ConsoleKind,
        prompts: Vec<OutputEnding>,
        until: Duration,
    ) -> Result<Self, AgentFailure> {
        let stream = context.stream(target, transport, until).map_err(|error| link_failure(&error))?;
        Ok(Self {
            stream,
            target: target.clone(),
            eol: kind.eol,
            text: ScreenText::default(),
            echoes: None,
            prompt: None,
            repetition_pending: false,
            prompts,
            repeats: !kind.menu,
        })
    }

    /// Returns the end of the output that is not yet part of an answer.
    pub(crate) fn unanswered(&self) -> String {
        self.text.tail(TAIL_BYTES)
    }

    /// Returns whether the device echoes, which ties each answer to its command.
    pub(crate) fn has_echo(&self) -> bool {
        self.echoes == Some(true)
    }

    /// Keeps the last line of an answer as the exact prompt.
    pub(crate) fn remember_prompt(&mut self, answer: &ConsoleAnswer) {
        let prompt = answer.line.trim();
        self.prompt = if prompt.is_empty() { None } else { Some(prompt.to_owned()) };
    }

    /// Discards earlier output, and sends bytes for which no echo is expected.
    pub(crate) fn send_raw(&mut self, bytes: &str) -> Result<(), AgentFailure> {
        self.discard_output()?;
        self.send(bytes)
    }

    /// Wakes a device on a serial line, and reads its output. Partly typed input is erased first, so that
    /// Enter runs no command.
    pub(crate) fn wake_serial_line(&mut self, until: Duration) -> Result<(), AgentFailure> {
        // Enter is CR here. Telnet's CR LF would count as two lines.
        self.eol = "\r";
        self.send(ERASE_LINE_AND_ENTER)?;
        loop {
            let quiet = self.stream.now().saturating_add(LONG_SETTLING).min(until);
            match self.receive(quiet)? {
                ReadResult::Bytes(bytes) => self.text.push(&bytes),
                ReadResult::Silence => return Ok(()),
                ReadResult::End => return Err(self.failure(None, "has hung up")),
            }
            if self.text.len() > ANSWER_MAX {
                return Err(self.failure(None, "talks on and on"));
            }
        }
    }

    /// Discards earlier output, sends a line, and returns the answer to it.
    pub(crate) fn ask(
        &mut self,
        context: &mut RunContext<'_>,
        line: &str,
        expected: &ExpectedOutput<'_>,
        until: Duration,
    ) -> Result<ConsoleAnswer, AgentFailure> {
        self.discard_output()?;
        let eol = self.eol;
        self.send(&format!("{line}{eol}"))?;
        self.read_answer(context, Some(line), expected, until)
    }

    /// Reads until the output ends as expected. `command` is the line whose echo begins the answer.
    pub(crate) fn read_answer(
        &mut self,
        context: &mut RunContext<'_>,
        command: Option<&str>,
        expected: &ExpectedOutput<'_>,
        until: Duration,
    ) -> Result<ConsoleAnswer, AgentFailure> {
        // An empty line has no echo.
        let command = command.filter(|line| !line.trim().is_empty());
        let mut echo = PendingEcho { line: command, found: false };
        let mut pages = 0;
        let mut probed_prompt: Option<ProbedPrompt> = None;
        loop {
            self.cut_echo(&mut echo);
            if let Some(pager) = self.pager(expected, &echo) {
                pages += 1;
                if pages > PAGES_MAX {
                    return Err(self.failure(command, "asks without end whether to go on"));
                }
                self.text.drop_last_line();
                self.send(pager.reply)?;
            }
            if context.now() > until.saturating_add(LONG_SETTLING) {
                return Err(self.failure(command, "has not come to a prompt in time"));
            }
            let mut found = self.find_ending(expected, &echo);
            if let Some(found) = &mut found
                && found.repeats
                && self.repeats
            {
                self.confirm_by_repetition(found, &mut probed_prompt)?;
            }

            // An ending counts once its time of silence has passed without more output.
            let wait = found.as_ref().map_or(until, |found| context.now().saturating_add(found.settling));
            match self.receive(wait)? {
                ReadResult::Bytes(bytes) => self.text.push(&bytes),
                ReadResult::Silence => {
                    if let Some(found) = found {
                        // This prompt answers the empty line after an earlier command, so keep waiting.
                        if echo.is_awaited() && probed_prompt.is_none() && self.is_late_repetition() {
                            self.repetition_pending = false;
                            self.text.clear();
                            continue;
                        }
                        return Ok(self.take_answer(found, &echo));
                    }
                    return Err(self.failure(command, "has not come to a prompt in time"));
                }
                ReadResult::End => return Err(self.failure(command, "has hung up")),
            }
            if self.text.len() > ANSWER_MAX {
                return Err(self.failure(command, "talks on and on without a prompt"));
            }
        }
    }

    /// Asks the device to repeat the prompt `found`, or marks `found` as confirmed if it is that repetition.
    fn confirm_by_repetition(
        &mut self,
        found: &mut MatchedEnding,
        probed_prompt: &mut Option<ProbedPrompt>,
    ) -> Result<(), AgentFailure> {
        if let Some(probed) = probed_prompt.as_ref()
            && self.text.after(probed.end).trim() == probed.line
        {
            found.repeated = Some(probed.end);
            found.line.clone_from(&probed.line);
            found.settling = Duration::ZERO;
            return Ok(());
        }
        if probed_prompt.is_none() {
            self.repetition_pending = true;
            self.send(self.eol)?;
        }
        // An earlier match may have been text inside the answer, or the device may have redrawn its screen.
        *probed_prompt = Some(ProbedPrompt { end: self.text.len(), line: found.line.trim().to_owned() });
        Ok(())
    }

    /// Drops the output up to the end of the echo, because it is not part of the answer.
    fn cut_echo(&mut self, echo: &mut PendingEcho<'_>) {
        if !echo.found
            && let Some(line) = echo.line
            && let Some(end) = self.text.end_of_echo(line, self.prompt.as_deref())
        {
            // The line break stays, because prompts are recognized at the beginning of a line.
            self.text.drop_front(end - 1);
            echo.found = true;
            self.echoes = Some(true);
            self.repetition_pending = false;
        }
    }

    /// Returns whether the answer can have ended, which is impossible while an expected echo is missing.
    fn may_end(&self, echo: &PendingEcho<'_>) -> bool {
        !echo.is_awaited() || self.echoes != Some(true)
    }

    fn pager<'e>(&self, expected: &ExpectedOutput<'e>, echo: &PendingEcho<'_>) -> Option<&'e PagerPrompt> {
        if expected.pagers.is_empty() || !self.may_end(echo) {
            return None;
        }
        let tail = self.text.tail(TAIL_BYTES);
        expected.pagers.iter().find(|pager| pager.ending.start(&tail).is_some())
    }

    /// Returns the expected ending at which the output stops, and the evidence that it still needs.
    fn find_ending(&self, expected: &ExpectedOutput<'_>, echo: &PendingEcho<'_>) -> Option<MatchedEnding> {
        if !self.may_end(echo) {
            return None;
        }
        let tail = self.text.tail(TAIL_BYTES);
        let line_start = tail.rfind('\n').map_or(0, |at| at + 1);
        let (index, ending, start) = expected
            .endings
            .iter()
            .enumerate()
            .find_map(|(index, ending)| Some((index, ending, ending.start(&tail)?)))?;
        let last_line = tail.get(line_start..).unwrap_or_default();
        let is_known_prompt = self.prompt.as_deref().is_some_and(|prompt| prompt == last_line.trim());
        // A prompt may follow the answer on the same line, unless the whole line is the known prompt.
        let end =
            if is_known_prompt { last_line } else { tail.get(start.max(line_start)..).unwrap_or_default() };
        let is_distinctive = ending.proof == EndingProof::Distinctive;
        // The weaker the evidence, the longer the silence that must follow:
        // - Before the echo, the ending may be old output, unless the device is known not to echo.
        // - A distinctive pattern, or a known prompt such as `apc>`, counts at once.
        // - A short known prompt such as `>` may also begin a line of the answer.
        // - Any other prompt only matches the pattern.
        let settling = if echo.is_awaited() {
            if is_distinctive && self.echoes == Some(false) { SHORT_SETTLING } else { LONG_SETTLING }
        } else if is_distinctive
            || (is_known_prompt && last_line.trim().chars().count() >= DISTINCTIVE_LENGTH)
        {
            Duration::ZERO
        } else if is_known_prompt {
            SHORT_SETTLING
        } else {
            LONG_SETTLING
        };
        // Instead of waiting for that silence, a prompt may be confirmed with an empty line.
        let repeats = ending.proof == EndingProof::Repetition
            && !settling.is_zero()
            && !echo.is_awaited()
            && match expected.repeats {
                RepeatablePrompts::Never => false,
                RepeatablePrompts::Known => is_known_prompt,
                RepeatablePrompts::Any => true,
            };
        Some(MatchedEnding {
            index,
            end: end.to_owned(),
            line: last_line.to_owned(),
            settling,
            repeats,
            repeated: None,
        })
    }

    /// Returns whether the only output is a late repetition of the prompt.
    fn is_late_repetition(&self) -> bool {
        self.repetition_pending && self.prompt.as_deref() == Some(self.text.all().trim())
    }

    /// Takes the answer out of the buffer, after its ending is confirmed.
    fn take_answer(&mut self, found: MatchedEnding, echo: &PendingEcho<'_>) -> ConsoleAnswer {
        if let Some(end) = found.repeated {
            self.repetition_pending = false;
            self.text.truncate(end);
        }
        if echo.is_awaited() {
            self.echoes.get_or_insert(false);
        }
        let all = self.text.all();
        self.text.clear();
        let text = match all.strip_suffix(&found.end) {
            Some(before_ending) if found.repeated.is_none() => before_ending,
            // A repeated line is the prompt as a whole, even if the pattern matches only a part of it.
            _ => all.rfind('\n').map_or("", |at| all.get(..=at).unwrap_or_default()),
        };
        let text = text.to_owned();
        ConsoleAnswer { text, end: found.end, line: found.line, ending: found.index }
    }

    /// Discards all output that has arrived so far, because it belongs to earlier commands.
    fn discard_output(&mut self) -> Result<(), AgentFailure> {
        let now = self.stream.now();
        let mut length = 0;
        while let ReadResult::Bytes(bytes) = self.receive(now)? {
            length += bytes.len();
            // The bytes may end inside an escape sequence, whose state the buffer must keep.
            self.text.push(&bytes);
            if length > ANSWER_MAX {
                return Err(self.failure(None, "talks on and on"));
            }
        }
        self.text.clear();
        Ok(())
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, AgentFailure> {
        self.stream.receive(until).map_err(|error| link_failure(&error))
    }

    fn send(&mut self, bytes: &str) -> Result<(), AgentFailure> {
        self.stream.send(bytes.as_bytes()).map_err(|error| link_failure(&error))
    }

    /// Sends the commands that end the session, without waiting for an answer.
    pub(crate) fn log_out(&mut self, lines: &[&str]) {
        for line in lines {
            let eol = self.eol;
            // The device may already have hung up.
            let _ = self.send(&format!("{line}{eol}"));
        }
    }

    /// Returns a failure that quotes the last line of the output.
    pub(crate) fn failure(&self, command: Option<&str>, problem: &str) -> AgentFailure {
        let target = &self.target;
        let after = command.map(|line| format!(" after {:?}", one_line(line))).unwrap_or_default();
        let tail = self.text.tail(TAIL_BYTES);
        let last_line = tail.lines().rev().map(one_line).find(|line| !line.is_empty());
        let is_at_prompt = last_line.as_ref().is_some_and(|line| line.trim_end().ends_with(['>', '#', '$']));
        let message = match last_line {
            Some(line) => format!("{target} {problem}{after}; the last line was {line:?}"),
            None => format!("{target} {problem}{after}; it said nothing"),
        };
        AgentFailure::transient(
            if command.is_some() { FailedStep::Command } else { FailedStep::Login },
            message,
        )
        .with_code(is_at_prompt.then_some(FailureCode::Prompt))
    }
}

/// The line that was sent, and whether the device has echoed it.
struct PendingEcho<'l> {
    line: Option<&'l str>,
    found: bool,
}

impl PendingEcho<'_> {
    /// Returns whether an echo is expected and has not yet arrived.
    fn is_awaited(&self) -> bool {
        self.line.is_some() && !self.found
    }
}

/// A prompt that the device was asked to repeat.
struct ProbedPrompt {
    /// The position in the output at which the prompt ends.
    end: usize,
    line: String,
}

/// An ending at which the output currently stops, and which may still need confirmation.
struct MatchedEnding {
    index: usize,
    /// The text of the ending, or its last line if it has several.
    end: String,
    /// The whole last line.
    line: String,
    /// The silence that must follow.
    settling: Duration,
    /// Whether it may be confirmed with an empty line.
    repeats: bool,
    /// The position of its end, if the device has since repeated it.
    repeated: Option<usize>,
}
