//! Finds the logins in a recorded console session. Replays, `learn` and `verify` all read them here.
//!
//! A client does not always begin with its name. It may wake the console with Enter or a control key, and the device
//! may take that for an attempt to log in. On a serial line it may also log out and in again, within one session.

use std::ops::Range;

use fencelab_transcript::redact::PLACEHOLDER;

use super::script::{ConsoleRecording, ReplayKey};
use crate::wording;

/// A login, with all that has led up to it. Each range is one of keystrokes.
#[derive(Clone, Debug)]
pub struct RecordedLogin {
    /// The first keystroke that wakes the console, or else that of the first attempt.
    pub(super) start: usize,
    /// The attempts that the device has refused before the last one.
    refused: Vec<LoginAttempt>,
    last: LoginAttempt,
    /// Whether the client was logged in already, and has typed its password all the same.
    pub(super) is_needless: bool,
}

#[derive(Clone, Debug)]
struct LoginAttempt {
    /// `None` if only a password was typed.
    name: Option<ConsoleInput>,
    password: ConsoleInput,
}

/// A line, or a key that acts by itself.
#[derive(Clone, Debug)]
struct ConsoleInput {
    /// Its keystrokes, with the one that ends it.
    strokes: Range<usize>,
    kind: InputKind,
    /// The prompt at which it was typed. It is empty if the recording lacks it.
    prompt: String,
    /// The prompt that ends its answer.
    next_prompt: String,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum InputKind {
    /// An empty line, or a single key.
    Wake,
    Secret,
    Logout,
    Text,
}

impl RecordedLogin {
    /// Returns the keystrokes of the last attempt: the name, if there is one, and the password.
    #[must_use]
    pub fn strokes(&self) -> Range<usize> {
        self.last.first().strokes.start..self.last.password.strokes.end
    }

    /// Returns the name of each attempt, without its Enter.
    pub(super) fn names(&self) -> impl Iterator<Item = Range<usize>> {
        let names = self.refused.iter().chain([&self.last]).filter_map(|attempt| attempt.name.as_ref());
        names.map(|name| name.strokes.start..name.strokes.end - 1)
    }
}

impl LoginAttempt {
    fn first(&self) -> &ConsoleInput {
        self.name.as_ref().unwrap_or(&self.password)
    }

    /// Returns whether the device has asked for it because it has refused `earlier`. Otherwise it is a command that
    /// needs a password of its own, as `enable` does.
    fn follows_refusal_of(&self, earlier: &Self) -> bool {
        let Some(name) = &self.name else {
            return may_be_same(&self.password.prompt, &earlier.password.prompt);
        };
        // The two questions of a login end alike, and a prompt for commands ends in another sign.
        may_be_same(&name.prompt, &earlier.first().prompt) && earlier.name.is_some()
            || may_be_same(last_sign(&name.prompt), last_sign(&self.password.prompt))
    }
}

/// An empty text is one that the recording lacks.
fn may_be_same(one: &str, other: &str) -> bool {
    one == other || one.is_empty() || other.is_empty()
}

fn last_sign(prompt: &str) -> &str {
    prompt.char_indices().next_back().map_or("", |(at, _)| &prompt[at..])
}

/// Returns the logins of a session. `is_line` says whether it is one on a serial line.
pub(super) fn find(session: &ConsoleRecording, is_line: bool) -> Vec<RecordedLogin> {
    let inputs = inputs(session, is_line);
    let mut logins: Vec<RecordedLogin> = Vec::new();
    let mut rest = inputs.as_slice();
    let mut previous = None;
    while let Some(first) = rest.first() {
        let is_due = previous.is_none_or(|kind| kind == InputKind::Logout);
        let found =
            take_login(rest, is_line).filter(|(login, _)| is_due || is_asked_as_before(login, &logins));
        if let Some((login, after)) = found {
            logins.push(login);
            (rest, previous) = (after, Some(InputKind::Secret));
        } else {
            let skipped = count_wakes(rest).max(1);
            (rest, previous) = (&rest[skipped..], Some(first.kind));
        }
    }
    logins
}

fn is_asked_as_before(login: &RecordedLogin, earlier: &[RecordedLogin]) -> bool {
    let prompt = &login.last.first().prompt;
    let first = earlier.iter().find(|login| !login.is_needless);
    !prompt.is_empty() && first.is_some_and(|first| first.last.first().prompt == *prompt)
}

/// Returns the login with which some inputs begin, and the inputs after it.
fn take_login(inputs: &[ConsoleInput], is_line: bool) -> Option<(RecordedLogin, &[ConsoleInput])> {
    let start = inputs.first()?.strokes.start;
    let (mut last, mut rest) = take_attempt(inputs)?;
    let mut refused = Vec::new();
    while let Some((next, after)) = take_attempt(rest).filter(|(next, _)| next.follows_refusal_of(&last)) {
        refused.push(std::mem::replace(&mut last, next));
        rest = after;
    }

    let ConsoleInput { prompt, next_prompt, .. } = &last.password;
    let is_needless = is_line && !prompt.is_empty() && prompt == next_prompt;
    Some((RecordedLogin { start, refused, last, is_needless }, rest))
}

fn take_attempt(inputs: &[ConsoleInput]) -> Option<(LoginAttempt, &[ConsoleInput])> {
    let (name, password, rest) = match &inputs[count_wakes(inputs)..] {
        [password, rest @ ..] if password.kind == InputKind::Secret => (None, password, rest),
        [name, password, rest @ ..] if password.kind == InputKind::Secret => (Some(name), password, rest),
        _ => return None,
    };
    // A logout is no name, unless the device was already asking for one.
    let is_logout = |name: &ConsoleInput| {
        name.kind == InputKind::Logout && !may_be_same(last_sign(&name.prompt), last_sign(&password.prompt))
    };
    if name.is_some_and(is_logout) {
        return None;
    }
    Some((LoginAttempt { name: name.cloned(), password: password.clone() }, rest))
}

fn count_wakes(inputs: &[ConsoleInput]) -> usize {
    inputs.iter().take_while(|input| input.kind == InputKind::Wake).count()
}

fn inputs(session: &ConsoleRecording, is_line: bool) -> Vec<ConsoleInput> {
    let mut inputs = Vec::new();
    let mut start = 0;
    let mut prompt = session.prompt_after(0..1);
    for (at, stroke) in session.strokes.iter().enumerate() {
        let is_key = match stroke.key {
            ReplayKey::Enter => false,
            ReplayKey::Byte(byte) if byte.is_ascii_control() && !b"\t\x08\x7f".contains(&byte) => true,
            // A line may have been left at a menu that answers any key.
            ReplayKey::Byte(_) if is_line && at == start && session.output_after(at + 1).contains(&b'\n') => {
                true
            }
            ReplayKey::Byte(_) | ReplayKey::Masked | ReplayKey::Secret => continue,
        };

        let next_prompt = session.prompt_after(start + 1..at + 2);
        inputs.push(ConsoleInput {
            strokes: start..at + 1,
            kind: kind_of(&session.text(start..at), is_key),
            prompt: std::mem::replace(&mut prompt, next_prompt.clone()),
            next_prompt,
        });
        start = at + 1;
    }
    inputs
}

fn kind_of(text: &str, is_key: bool) -> InputKind {
    // A line such as `login admin ********` is a command, and no answer to a prompt.
    if text.contains(PLACEHOLDER) && !text.trim().contains(' ') {
        InputKind::Secret
    } else if is_key || text.trim().is_empty() {
        InputKind::Wake
    } else if wording::logs_out(text) {
        InputKind::Logout
    } else {
        InputKind::Text
    }
}
