//! Cuts the sessions of a console into requests, and finds the prompts at which each of them can be typed.

use std::ops::Range;
use std::time::Duration;

use super::script::{ConsoleRecording, ConsoleScript, RecordedOutput, ReplayKey};
use super::talk::quoted;
use crate::replay::request::{Purpose, RecordedRequest};
use crate::wording;

/// A line, a key that is answered by itself, or the opening of a session.
#[derive(Debug)]
pub(super) struct ConsoleStep {
    pub(super) session: usize,
    /// Its keystrokes. An opening has none.
    pub(super) strokes: Range<usize>,
    pub(super) request: RecordedRequest,
    /// Whether it is part of a login, which may have been refused in another session.
    has_login: bool,
    /// Where the console is after it.
    leads_to: ConsolePlace,
}

/// What a console has shown last.
#[derive(Clone, Debug, Default)]
struct ConsolePlace {
    prompt: String,
    screen: String,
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

    fn after(&self, line: &str, output: &str) -> Self {
        // Lines that are answered together form one request.
        if output.is_empty() {
            let begun = format!("{}\n{line}", self.for_line(line));
            return Self { prompt: begun.clone(), screen: begun };
        }

        let screen = wording::without_values(output.strip_prefix(line).unwrap_or(output));
        Self { prompt: last_line(output), screen }
    }
}

fn last_line(output: &str) -> String {
    output.rsplit(['\r', '\n']).next().unwrap_or_default().trim().to_owned()
}

impl ConsoleStep {
    /// Returns whether this step was recorded at the place to which `last` leads.
    pub(super) fn can_follow(&self, last: &Self) -> bool {
        !self.strokes.is_empty()
            && (!self.has_login || self.session == last.session)
            && self.request.place == last.leads_to.for_line(&self.request.content)
    }
}

/// Returns the steps of all sessions in their recorded order.
pub(super) fn steps(script: &ConsoleScript) -> Vec<ConsoleStep> {
    let sessions = script.sessions.iter().enumerate();
    let mut steps: Vec<_> = sessions.flat_map(|(index, session)| session_steps(index, session)).collect();
    steps.sort_by_key(|step| step.request.line);
    steps
}

fn session_steps(index: usize, session: &ConsoleRecording) -> Vec<ConsoleStep> {
    if let Some(command) = session.only_command() {
        return vec![command_step(index, session, command)];
    }

    let last_output = session.outputs.last().map_or(0, |output| output.after);
    let mut steps: Vec<ConsoleStep> = Vec::new();
    let mut is_leaving = false;
    for end in (0..=session.strokes.len()).filter(|end| ends_step(session, *end)) {
        let start = steps.last().map_or(0, |last| last.strokes.end);
        let keys = &session.strokes[start..end];
        let content = session.text(start..end);
        let output = String::from_utf8_lossy(&session.output_after(end)).into_owned();
        let has_login = end == 0
            || session.is_before_password(end)
            || keys.iter().any(|stroke| stroke.key == ReplayKey::Secret);

        // A serial line does not greet. It has shown its prompt to the last client, and shows it again now.
        if let [opening] = steps.as_mut_slice()
            && session.outputs_after(0).is_empty()
            && !has_login
            && !output.is_empty()
        {
            opening.leads_to.prompt = last_line(&output);
        }

        let place = steps.last().map(|last| last.leads_to.clone()).unwrap_or_default();
        let leads_to = place.after(&content, &output);
        // A serial line never hangs up, and elsewhere the client may do so first.
        let is_closed = session.hung_up == Some(end)
            || end == session.strokes.len()
                && leads_to.prompt != place.prompt
                && leads_to.is_logged_out(&steps);
        let is_last = (end > last_output || is_closed && wording::states(&output).is_empty())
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
            place: place.for_line(&content).to_owned(),
            content,
            answer: Some(output),
            ..RecordedRequest::default()
        };
        steps.push(ConsoleStep { session: index, strokes: start..end, request, has_login, leads_to });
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
