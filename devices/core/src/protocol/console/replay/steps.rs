//! Cuts the sessions of a console into requests, and finds the prompts at which each of them can be typed.

use std::ops::Range;
use std::time::Duration;

use super::frames::KnownFrames;
use super::script::{ConsoleRecording, ConsoleScript, RecordedOutput, ReplayKey, frame_text};
use super::talk::quoted;
use crate::replay::request::{Purpose, RecordedRequest};
use crate::wording;

/// A line, a frame, a key that is answered by itself, or the opening of a session.
#[derive(Debug)]
pub(super) struct ConsoleStep {
    pub(super) session: usize,
    /// Its keystrokes. An opening has none.
    pub(super) strokes: Range<usize>,
    pub(super) request: RecordedRequest,
    /// Whether it is part of a login.
    has_login: bool,
    /// Whether it is a step of a draft, all of whose recordings have worked.
    is_of_draft: bool,
    /// Whether it is a frame, which means the same whatever the device has sent before.
    is_frame: bool,
    /// Where the console is after it.
    leads_to: ConsolePlace,
}

/// What a console has shown last.
#[derive(Clone, Debug, Default)]
struct ConsolePlace {
    prompt: String,
    screen: String,
    /// The last prompt that the console has really shown. Lines without an answer may have followed it.
    shown_prompt: String,
}

impl ConsolePlace {
    /// Returns the part that gives a line its meaning. All menus may have the same prompt.
    fn for_line(&self, line: &str) -> &str {
        // WTI's `/S` is a command, although it has only one letter.
        let is_choice =
            line.chars().filter(|letter| letter.is_alphabetic()).count() < 2 && !line.contains([' ', '/']);
        if is_choice || wording::confirms(line) { &self.screen } else { &self.prompt }
    }

    /// Returns whether there is no prompt, or one from before the login.
    fn is_logged_out(&self, earlier: &[ConsoleStep]) -> bool {
        let login = earlier.iter().rposition(|step| step.has_login).unwrap_or(0);
        self.prompt.is_empty() || earlier[..login].iter().any(|step| step.leads_to.prompt == self.prompt)
    }

    fn after(&self, line: &str, output: &str, is_of_draft: bool) -> Self {
        // Lines that are answered together form one request.
        if output.is_empty() {
            let begun = format!("{}\n{line}", self.for_line(line));
            return Self { prompt: begun.clone(), screen: begun, shown_prompt: self.shown_prompt.clone() };
        }

        let screen = wording::without_values(output.strip_prefix(line).unwrap_or(output));
        let prompt = prompt_of(output, is_of_draft);
        Self { shown_prompt: prompt.clone(), prompt, screen }
    }
}

/// Returns the last line of an output. A draft takes any number of polls, so it ignores a counter or a clock there.
fn prompt_of(output: &str, is_of_draft: bool) -> String {
    let line = output.rsplit(['\r', '\n']).next().unwrap_or_default().trim();
    line.replace(|letter: char| is_of_draft && letter.is_ascii_digit(), "")
}

impl ConsoleStep {
    /// Returns whether this step was recorded at the place to which `last` leads.
    pub(super) fn can_follow(&self, last: &Self) -> bool {
        let place = &self.request.place;
        let is_at_place = self.is_frame
            || place == last.leads_to.for_line(&self.request.content)
            // A poll after a command without an answer is the same as any other.
            || self.is_of_draft && *place == last.leads_to.shown_prompt;
        // The login of another session may have been refused.
        let is_same_login = !self.has_login || self.is_of_draft || self.session == last.session;
        !self.strokes.is_empty() && is_same_login && is_at_place
    }
}

/// Returns the steps of all sessions in their recorded order.
pub(super) fn steps(script: &ConsoleScript, is_of_draft: bool) -> Vec<ConsoleStep> {
    let frames = script.has_frames().then(|| KnownFrames::new(script));
    let mut steps = Vec::new();
    for (index, session) in script.sessions.iter().enumerate() {
        steps.extend(session_steps(index, session, frames.as_ref(), is_of_draft));
    }
    steps.sort_by_key(|step| step.request.line);
    steps
}

/// `frames` is `None` for a console that takes lines.
fn session_steps(
    index: usize,
    session: &ConsoleRecording,
    frames: Option<&KnownFrames>,
    is_of_draft: bool,
) -> Vec<ConsoleStep> {
    if let Some(command) = session.only_command() {
        return vec![command_step(index, session, command)];
    }

    let last_output = session.outputs.last().map_or(0, |output| output.after);
    let mut steps: Vec<ConsoleStep> = Vec::new();
    let mut is_leaving = false;
    let ends = match frames {
        Some(frames) => frames.ends(session),
        None => (0..=session.strokes.len()).filter(|end| ends_step(session, *end)).collect(),
    };
    for end in ends {
        let start = steps.last().map_or(0, |last| last.strokes.end);
        let keys = &session.strokes[start..end];
        // A command that reads a password, such as `sudo -S virsh destroy web`, switches when the session opens.
        let order = session.command.clone().filter(|command| end == 0 && wording::switches(command));
        let content = order.unwrap_or_else(|| session.text(start..end));
        let is_frame = frames.is_some_and(|frames| keys.len() >= frames.shortest);
        let output = session.output_after(end);
        let is_binary = is_frame || !output.iter().any(u8::is_ascii_graphic);
        let output = if is_binary && std::str::from_utf8(&output).is_err() {
            frame_text(&Vec::from_iter(output.iter().copied().map(Some)))
        } else {
            String::from_utf8_lossy(&output).into_owned()
        };
        let has_login = end == 0
            || session.is_before_password(end)
            || keys.iter().any(|stroke| stroke.key == ReplayKey::Secret);

        // A serial line does not greet. It has shown its prompt to the last client, and shows it again now.
        if let [opening] = steps.as_mut_slice()
            && session.outputs_after(0).is_empty()
            && !has_login
            && !output.is_empty()
        {
            opening.leads_to.prompt = prompt_of(&output, is_of_draft);
            opening.leads_to.shown_prompt.clone_from(&opening.leads_to.prompt);
        }

        let place = steps.last().map(|last| last.leads_to.clone()).unwrap_or_default();
        let leads_to = place.after(&content, &output, is_of_draft);
        // A serial line never hangs up, and elsewhere the client may do so first.
        let is_closed = session.hung_up == Some(end)
            || end == session.strokes.len()
                && leads_to.prompt != place.prompt
                && leads_to.is_logged_out(&steps);
        // A frame has no word by which a goodbye could be told from a command.
        let is_last = !is_frame
            && (end > last_output || is_closed && wording::states(&output).is_empty())
            && steps.iter().any(|step| step.request.purpose != Purpose::Login && step.request.took.is_some());
        is_leaving = wording::logs_out(&content) || is_leaving && content.is_empty();
        let is_about_session = (has_login && !wording::reads(&content) || is_last || is_leaving)
            && !wording::switches(&content)
            && !wording::confirms(&content);

        let (line, at) = keys.last().map_or(session.opened, |stroke| (stroke.line, stroke.at));
        let request = RecordedRequest {
            line,
            at,
            took: answer_time(session, session.outputs_after(end)),
            purpose: if is_about_session { Purpose::Login } else { Purpose::Unknown },
            name: quoted(&content),
            place: if is_frame { String::new() } else { place.for_line(&content).to_owned() },
            connection: Some(index),
            content,
            answer: Some(output),
            ..RecordedRequest::default()
        };
        steps.push(ConsoleStep {
            session: index,
            strokes: start..end,
            request,
            has_login,
            is_of_draft,
            is_frame,
            leads_to,
        });
    }
    steps
}

/// Returns the only step of a session that has run one command.
fn command_step(index: usize, session: &ConsoleRecording, command: &str) -> ConsoleStep {
    let (line, at) = session.opened;
    let output = String::from_utf8_lossy(&session.output_after(0)).into_owned();
    let request = RecordedRequest {
        line,
        at,
        took: Some(answer_time(session, session.outputs_after(0)).unwrap_or_default()),
        name: quoted(command),
        content: command.to_owned(),
        // Some commands report the power by their exit status.
        answer: Some(format!("{} {output}", session.status.unwrap_or_default())),
        ..RecordedRequest::default()
    };
    ConsoleStep {
        session: index,
        strokes: 0..0,
        request,
        has_login: false,
        is_of_draft: false,
        is_frame: false,
        leads_to: ConsolePlace::default(),
    }
}

/// Returns the time until the end of an answer, without what a serial line has needed to carry it.
fn answer_time(session: &ConsoleRecording, outputs: &[RecordedOutput]) -> Option<Duration> {
    let (last, earlier) = outputs.split_last()?;
    let bytes = earlier.iter().map(|output| output.bytes.len()).sum();
    Some(last.delay.saturating_sub(session.settings.map_or(Duration::ZERO, |line| line.transfer_time(bytes))))
}

/// Returns whether a step ends after this number of keystrokes.
fn ends_step(session: &ConsoleRecording, end: usize) -> bool {
    match end.checked_sub(1).map(|last| session.strokes[last].key) {
        None | Some(ReplayKey::Enter) => true,
        _ if end == session.strokes.len() => true,
        Some(ReplayKey::Byte(_)) => session.output_after(end).contains(&b'\n'),
        Some(ReplayKey::Masked | ReplayKey::Secret) => false,
    }
}
