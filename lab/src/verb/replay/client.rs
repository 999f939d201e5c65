//! The user's command as the client of one transcript: how it is started, and why it may have failed.

use std::net::SocketAddr;
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_devices::replay::DivergenceKind;
use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_exec::AgentExit;
use fencelab_exec::sandbox::RecordingSandbox;
use fencelab_exec::testability::named_programs;
use fencelab_recorder::import::console::LOG_GAP;
use fencelab_serve::{DeviceHandle, EndpointSecurity};
use fencelab_suites::replay::{ActionVerdict, ClientCommand, ClientSettings, PreparedClient, ReplayedAction};
use fencelab_transcript::Transcript;

use super::endpoint::ReplayEndpoint;
use super::login::{self, AcceptedLogin};
use super::login_failure::{ExpectedLogin, LoginEnd};
use super::route::{ANY_PORT, ClientRoute};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::protocol::stand_ins;
use crate::report::replay::ReplayRow;
use crate::{authority, client_command, network};

/// The words and the input of a command. They may hold secrets, and placeholders for the place of the replay.
pub(super) struct CommandText {
    pub(super) words: Vec<String>,
    /// `None` if the input is still to come.
    pub(super) input: Option<Vec<u8>>,
    /// Whether the input holds the options of a fence agent, in which placeholders count.
    pub(super) has_piped_options: bool,
}

/// What decides how strictly a command is judged.
#[derive(Clone, Copy)]
pub(super) struct ClientKind {
    pub(super) is_recorded_client: bool,
    /// Whether it is replayed to one file, without a report.
    pub(super) is_plain: bool,
}

/// A command that is set up for one transcript.
pub(super) struct TranscriptClient {
    name: String,
    text: CommandText,
    face: Arc<dyn FaceSpec>,
    route: ClientRoute,
    login: AcceptedLogin,
    settings: ClientSettings,
    /// The first line at which the log of an agent lacks what the device said.
    gap: Option<usize>,
    /// Why the replay could not be served, with the exit code for that.
    failure: Mutex<Option<VerbError>>,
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
        ClientKind { is_recorded_client, is_plain }: ClientKind,
    ) -> Self {
        let real_time = if face.transport() == FaceTransport::Serial {
            Some("the device is on a serial line")
        } else {
            route.is_shared().then_some("other programs may connect to --listen or --port")
        };
        let settings = ClientSettings {
            program: text.words.first().cloned().unwrap_or_default(),
            credentials: login.credentials.clone(),
            login: login.further.clone(),
            secrets: login.secrets.clone(),
            real_time: real_time.map(str::to_owned),
            is_recorded_client,
            // Scripts rely on the exit codes of a plain replay, which does not end with 8.
            requires_evidence: is_recorded_client && !is_plain,
        };
        let (name, gap) = (name.to_owned(), first_gap(transcript));
        Self { name, text, face, route, login, settings, gap, failure: Mutex::default() }
    }

    /// Returns the error for a run that has failed with these words.
    pub(super) fn failure(&self, why: &str) -> VerbError {
        lock(&self.failure).take().unwrap_or_else(|| VerbError::new(ExitKind::Command, why.to_owned()))
    }

    /// Adds to a row what is known here about the cause of its result.
    pub(super) fn explain(&self, row: &mut ReplayRow, replayed: &ReplayedAction) {
        let differs = matches!(replayed.verdict, ActionVerdict::Differs(_));
        if differs && let Some(reason) = self.find_cause(replayed) {
            row.reason = reason;
        } else if let Some(line) = self.gap.filter(|_| differs || !replayed.run.exit.is_success()) {
            row.notes.push(format!(
                "line {line}: the agent did not log what the device said here, so the replay cannot say it; if the agent \
                 waits for that, record the dialogue with `fencelab record`"
            ));
        }
    }

    /// Returns a cause that makes everything after it differ, such as a failed login.
    fn find_cause(&self, replayed: &ReplayedAction) -> Option<String> {
        let outcome = replayed.run.device.as_ref()?.replay.as_ref()?;
        if replayed.run.exit == AgentExit::Killed && outcome.divergences.is_empty() {
            return Some("the command did not end, and was killed; it may have waited for input".to_owned());
        }
        if !replayed.run.made_contact {
            return Some(format!("the command never reached the replay; {}", self.route.advice(&*self.face)));
        }

        let end = match outcome.cause() {
            Some(cause) if cause.kind == DivergenceKind::OtherLogin => LoginEnd::Refused,
            None if outcome.answered > 0 => return None,
            None if replayed.output.as_ref()?.was_impatient => LoginEnd::Impatient,
            None => LoginEnd::Unknown,
            Some(_) => return None,
        };
        let AcceptedLogin { users, password_name, secrets, .. } = &self.login;
        let expected = ExpectedLogin { users, password_name, secrets };
        Some(expected.explain(&replayed.run.dialogue, end))
    }

    fn try_prepare(&self, device: &DeviceHandle) -> Result<PreparedClient, VerbError> {
        let (sandbox, address) = match &self.route {
            ClientRoute::Given(address) => (None, *address),
            ClientRoute::Isolated { address, name } => {
                (Some(self.isolate(*address, name.as_deref())?), *address)
            }
            ClientRoute::StandIns => (Some(self.isolate(ANY_PORT, None)?), ANY_PORT),
            // Its device is not on the network, so it also runs where it cannot be isolated.
            ClientRoute::SerialPort(_) => (self.isolate(ANY_PORT, None).ok(), ANY_PORT),
        };
        let network = sandbox.as_ref().map(|sandbox| sandbox.network().clone()).unwrap_or_default();
        let security = EndpointSecurity { key_login: self.login.key.clone(), ..EndpointSecurity::default() };
        let endpoint = ReplayEndpoint::open(device, &network, address, &security)?;
        if self.route.is_shared() {
            eprintln!("{}", endpoint.ready_line(&self.name));
        }

        let input = match &self.text.input {
            Some(input) if self.text.has_piped_options => {
                Some(fill(&[String::from_utf8_lossy(input).into_owned()], &endpoint).concat().into_bytes())
            }
            input => input.clone(),
        };
        Ok(PreparedClient {
            command: self.command(&endpoint, sandbox.as_ref())?,
            input,
            endpoint: endpoint.socket,
            terminal: endpoint.terminal,
            resources: Box::new(sandbox),
        })
    }

    fn isolate(&self, address: SocketAddr, name: Option<&str>) -> Result<RecordingSandbox, VerbError> {
        RecordingSandbox::start(&named_programs(&self.text.words), name, Some(address.ip())).map_err(|error| {
            let words = format!(
                "{}: the command might reach the real device, so it runs only in a network of its own: {error}; write \
                 {{host}} and {{port}} in its arguments",
                self.name
            );
            VerbError::new(ExitKind::Refused, words)
        })
    }

    fn command(
        &self,
        endpoint: &ReplayEndpoint,
        sandbox: Option<&RecordingSandbox>,
    ) -> Result<Command, VerbError> {
        let (words, server) = (fill(&self.text.words, endpoint), endpoint.place.address());
        let mut command = client_command::prepare(&words, sandbox, server, endpoint.stand_ins.as_deref())?;
        if let Some(server) = server.filter(|_| sandbox.is_some()) {
            network::avoid_proxies(&mut command, server.ip(), false);
        }
        if self.face.transport() == FaceTransport::Tls {
            authority::trust(&mut command).or_exit(ExitKind::System)?;
        }
        Ok(command)
    }
}

impl ClientCommand for TranscriptClient {
    fn settings(&self) -> &ClientSettings {
        &self.settings
    }

    fn prepare(&self, device: &DeviceHandle) -> Result<PreparedClient, String> {
        self.try_prepare(device).map_err(|failure| format!("{:#}", lock(&self.failure).insert(failure).error))
    }
}

fn fill(words: &[String], endpoint: &ReplayEndpoint) -> Vec<String> {
    let words = endpoint.place.substitute(words);
    match &endpoint.stand_ins {
        Some(folder) => stand_ins::substitute(&words, folder),
        None => words,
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
