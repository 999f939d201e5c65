//! Splits the sessions of a console transcript into the login and the steps after it.

use std::ops::Range;

use fencelab_devices::protocol::console::replay::login::RecordedLogin;
use fencelab_devices::protocol::console::replay::script::{ConsoleRecording, ReplayKey};

use crate::dialogue::RecordedStep;
use crate::wording::{is_same_prompt, plain, prompt};

/// One recorded session.
pub(super) struct ConsoleSession {
    /// What the device sent before the first input, or after the login.
    pub(super) welcome: String,
    /// The line at which the session begins.
    pub(super) line: usize,
    /// The prompts for the user and for the password, if the device has asked. The first may be missing.
    pub(super) login: Option<[String; 2]>,
    pub(super) steps: Vec<RecordedStep>,
}

impl ConsoleSession {
    pub(super) fn new(recording: &ConsoleRecording) -> Self {
        // Returns the output that came after a number of keystrokes in this range.
        let output_between = |from: usize, to: usize| {
            let before = |stroke: usize| recording.outputs.partition_point(|output| output.after < stroke);
            let outputs = recording.outputs.get(before(from)..before(to)).unwrap_or_default();
            let bytes: Vec<u8> = outputs.iter().flat_map(|output| output.bytes.iter().copied()).collect();
            plain(&String::from_utf8_lossy(&bytes))
        };
        let mut steps = Vec::new();
        let mut from = 0;
        let login = recording.login().map_or(0..0, RecordedLogin::strokes);
        let mut login_steps = 0..0;
        for (at, stroke) in recording.strokes.iter().enumerate() {
            let request = match stroke.key {
                ReplayKey::Enter => without_erased(&recording.text(from..at)),
                ReplayKey::Byte(byte) if byte.is_ascii_control() && !b"\t\x08\x7f".contains(&byte) => {
                    char::from(byte).to_string()
                }
                // A menu answers a key at once, with more than its echo.
                ReplayKey::Byte(byte) if from == at && is_menu(&output_between(at + 1, at + 2), byte) => {
                    char::from(byte).to_string()
                }
                _ => continue,
            };
            steps.push(RecordedStep {
                line: stroke.line,
                at: stroke.at,
                request,
                is_key: stroke.key != ReplayKey::Enter,
                answer: output_between(from + 1, at + 2),
            });
            from = at + 1;
            login_steps.start += usize::from(from <= login.start);
            login_steps.end += usize::from(from <= login.end);
        }
        let line = recording.strokes.first().map_or(1, |stroke| stroke.line);
        let mut session = Self { welcome: output_between(0, 1), line, login: None, steps };
        session.take_login(login_steps);
        session
    }

    /// Removes the steps up to the end of the login, and keeps its prompts.
    fn take_login(&mut self, login: Range<usize>) {
        let Some(password) = login.clone().last() else { return };
        let before =
            |step: usize| step.checked_sub(1).map_or(&self.welcome, |before| &self.steps[before].answer);
        let user = Some(login.start).filter(|user| *user < password);
        let prompts = [user.map_or("", |user| prompt(before(user))), prompt(before(password))];
        self.login = Some(prompts.map(str::to_owned));
        let welcome = format!("{}\n{}", self.welcome, self.steps[password].answer);
        self.welcome = welcome;
        self.steps.drain(..=password);
    }

    /// Removes the steps by which a client has come back to `first_prompt` from where another has left a serial line.
    /// Returns whether there were any.
    pub(super) fn skip_way_back(&mut self, first_prompt: &str) -> bool {
        // Such a client has pressed a key to see where it is, and has then pressed more to leave.
        let is_wake = |step: &RecordedStep| step.is_key || step.request.is_empty();
        if self.login.is_some()
            || !prompt(&self.welcome).is_empty()
            || !self.steps.first().is_some_and(is_wake)
        {
            return false;
        }
        let is_back = |step: &RecordedStep| is_same_prompt(prompt(&step.answer), first_prompt);
        let Some(back) = self.steps.iter().position(is_back).filter(|back| *back > 0) else { return false };

        self.welcome = std::mem::take(&mut self.steps[back].answer);
        self.steps.drain(..=back);
        true
    }

    /// Moves output back to the step that caused it. A client may type before the device has finished, and the
    /// log of an agent has the rest of an answer only with the next one. `prompts` are those of the device
    /// before each step.
    pub(super) fn realign(&mut self, prompts: &[&str]) {
        /// The number of lines that a client may have typed before the device answers the first of them.
        const TYPED_AHEAD: usize = 8;
        for (index, expected) in prompts.iter().enumerate().take(self.steps.len()) {
            let (earlier, rest) = self.steps.split_at_mut(index);
            let before = earlier.last_mut().map_or(&mut self.welcome, |step| &mut step.answer);
            if is_same_prompt(prompt(before), expected) {
                continue;
            }
            // Every empty line looks like an empty prompt.
            let steps_searched = if expected.is_empty() { 1 } else { TYPED_AHEAD };
            let later: String = rest.iter().take(steps_searched).map(|step| step.answer.as_str()).collect();
            let unfinished = before.rsplit('\n').next().unwrap_or_default();
            let ends_prompt = |at: &usize| {
                let line = match later[..*at].rsplit_once('\n') {
                    Some((_, line)) => line.to_owned(),
                    None => format!("{unfinished}{}", &later[..*at]),
                };
                is_same_prompt(line.trim(), expected)
            };
            // Look for the echo of this step right after the expected prompt. All output before it belongs to
            // the previous step. A control key has no echo but the end of the line.
            let echo = format!("{}\n", plain(&rest[0].request));
            let mut bytes_to_move =
                later.match_indices(&echo).map(|(at, _)| at).find(ends_prompt).unwrap_or(0);
            for step in rest.iter_mut().take(steps_searched) {
                let taken = bytes_to_move.min(step.answer.len());
                before.extend(step.answer.drain(..taken));
                bytes_to_move -= taken;
            }
        }
    }

    /// Finds the commands of a session whose client was not recorded, by their echo after the device's prompt.
    pub(super) fn split_at_prompts(&mut self, is_prompt: impl Fn(&str) -> bool) {
        /// A prompt is no longer than this.
        const PROMPT_LENGTH: usize = 80;
        let text = std::mem::take(&mut self.welcome);
        for line in text.split_inclusive('\n') {
            let signs =
                line.char_indices().take(PROMPT_LENGTH).filter(|(_, char)| char.is_ascii_punctuation());
            let end = signs.map(|(at, _)| at + 1).find(|end| is_prompt(line[..*end].trim()));
            let (head, typed) = match end {
                Some(end) if line.ends_with('\n') => line.split_at(end),
                _ => (line, ""),
            };
            self.steps.last_mut().map_or(&mut self.welcome, |step| &mut step.answer).push_str(head);
            if !typed.is_empty() {
                let request = typed.trim().to_owned();
                self.steps.push(RecordedStep {
                    line: self.line,
                    at: std::time::Duration::ZERO,
                    request,
                    is_key: false,
                    answer: typed.to_owned(),
                });
            }
        }
    }
}

/// Returns whether the output after a key begins a new line, with or without the echo of the key.
fn is_menu(output: &str, key: u8) -> bool {
    key.is_ascii_alphanumeric() && output.strip_prefix(char::from(key)).unwrap_or(output).starts_with('\n')
}

/// Applies the backspaces of a typed line.
fn without_erased(typed: &str) -> String {
    let mut line = String::new();
    for char in typed.chars() {
        if matches!(char, '\u{8}' | '\u{7f}') {
            line.pop();
        } else {
            line.push(char);
        }
    }
    line
}
