//! The user's command as the client of one transcript: its login, and why it may have failed.

use std::sync::Arc;

use fencelab_devices::replay::DivergenceKind;
use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_exec::AgentExit;
use fencelab_exec::sandbox::{NetworkReach, Reach};
use fencelab_recorder::import::console::LOG_GAP;
use fencelab_suites::replay::{ActionVerdict, ClientSettings, ReplayedAction};
use fencelab_transcript::Transcript;

use super::login::{self, AcceptedLogin};
use super::login_failure::{ExpectedLogin, LoginEnd, ends_with_refusal};
use super::route::ClientRoute;
use super::sandbox;
use crate::report::replayed_actions::ReplayRow;

/// The words and the input of a command. They may hold secrets, and placeholders for the place of the replay.
pub(super) struct CommandText {
    pub(super) words: Vec<String>,
    /// `None` if the input is still to come.
    pub(super) input: Option<Vec<u8>>,
    /// Whether the input holds the options of a fence agent, in which placeholders count.
    pub(super) has_piped_options: bool,
    /// What the command may reach.
    pub(super) reach: Reach,
}

/// A command that is set up for one transcript.
pub(crate) struct TranscriptClient {
    pub(super) name: String,
    pub(super) text: CommandText,
    pub(super) face: Arc<dyn FaceSpec>,
    pub(super) route: ClientRoute,
    pub(super) login: AcceptedLogin,
    pub(crate) settings: Arc<ClientSettings>,
    /// The first line at which the log of an agent lacks what the device said.
    gap: Option<usize>,
}

impl std::fmt::Debug for TranscriptClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TranscriptClient").field("route", &self.route).finish_non_exhaustive()
    }
}

impl TranscriptClient {
    pub(super) fn new(
        (name, transcript): (&str, &Transcript),
        text: CommandText,
        (face, route): (Arc<dyn FaceSpec>, ClientRoute),
        login: AcceptedLogin,
        is_recorded_client: bool,
    ) -> Self {
        let has_host_network = text.reach.network == NetworkReach::Host;
        let real_time = if face.transport() == FaceTransport::Serial {
            Some("the device is on a serial line")
        } else {
            (has_host_network && route.is_shared())
                .then_some("other programs may connect to --listen or --port")
        };
        let settings = ClientSettings {
            program: text.words.first().cloned().unwrap_or_default(),
            shown_words: text.words.iter().map(|word| login.shown_word(word)).collect(),
            recorded_user: login.users.first().filter(|_| login.is_recorded).cloned(),
            credentials: login.credentials.clone(),
            login: login.further.clone(),
            secrets: login.secrets.clone(),
            values: login.values.clone(),
            real_time: real_time.map(str::to_owned),
            has_host_network,
            is_recorded_client,
        };
        let (name, gap) = (name.to_owned(), first_gap(transcript));
        Self { name, text, face, route, login, settings: Arc::new(settings), gap }
    }

    /// Adds to a row what is known here about the cause of its result.
    pub(super) fn explain(&self, row: &mut ReplayRow, replayed: &ReplayedAction) {
        let differs = matches!(replayed.verdict, ActionVerdict::Differs(_));
        if differs && let Some(reason) = self.find_cause(replayed) {
            row.reason = reason;
        } else if let Some(line) = self.gap.filter(|_| differs || !replayed.run.exit.is_success()) {
            row.notes.push(format!(
                "line {line}: the agent's log lacks the device's output at this point, so the replay \
                 cannot send it; if the agent waits for that output, record the dialogue with `fencelab \
                 record`"
            ));
        }

        let blocked = replayed.output.as_ref().map(|output| output.blocked.clone()).unwrap_or_default();
        if let Some(hosts) =
            blocked.host_list().filter(|_| !matches!(replayed.verdict, ActionVerdict::Undecided(_)))
        {
            row.notes.push(format!(
                "the command also tried to reach {hosts}, which fencelab blocked. {}",
                blocked.host_advice()
            ));
        }
        let has_sent_other_request = replayed.run.device.as_ref().is_some_and(|device| {
            device.has_left_recording || device.replay.as_ref().is_some_and(|it| it.unrecorded_read.is_some())
        });
        let has_failed = !replayed.run.exit.is_success() || !replayed.run.made_contact;
        if !blocked.channels.is_empty() {
            let is_new = |note: &String| replayed.verdict != ActionVerdict::Undecided(note.clone());
            row.notes.extend(blocked.describe_paths().into_iter().filter(is_new));
        } else if differs && has_failed && !has_sent_other_request && blocked.hosts.is_empty() {
            row.notes.push(sandbox::ADVICE.to_owned());
        }
    }

    /// Returns a cause that makes everything after it differ, such as a failed login.
    fn find_cause(&self, replayed: &ReplayedAction) -> Option<String> {
        let outcome = replayed.run.device.as_ref()?.replay.as_ref()?;
        if replayed.run.exit == AgentExit::Killed && outcome.divergences.is_empty() {
            return Some(
                "the command did not exit and was killed; it may have been waiting for input".to_owned(),
            );
        }
        if !replayed.run.made_contact {
            return Some(format!("the command never reached the replay; {}", self.route.advice(&*self.face)));
        }

        let end = match outcome.cause() {
            Some(cause) if cause.kind == DivergenceKind::OtherLogin => LoginEnd::Refused,
            None if ends_with_refusal(&replayed.run.dialogue) => LoginEnd::Refused,
            None if outcome.answered > 0 => return None,
            None if replayed.output.as_ref()?.was_impatient => LoginEnd::Impatient,
            None => LoginEnd::Unknown,
            Some(_) => return None,
        };
        let AcceptedLogin { users, password_name, secrets, .. } = &self.login;
        let expected = ExpectedLogin { users, password_name, secrets };
        Some(expected.explain(&replayed.run.dialogue, end))
    }
}

/// A gap right before a line of the login is only its prompt, and does not count.
fn first_gap(transcript: &Transcript) -> Option<usize> {
    let logins = login::lines(&transcript.events);
    let mut lines = (Transcript::FIRST_EVENT_LINE..).zip(&transcript.events);
    lines.find_map(|(line, event)| {
        let is_gap = event.extra.get("text").is_some_and(|text| text == LOG_GAP);
        (is_gap && !logins.contains(&(line + 1))).then_some(line)
    })
}
