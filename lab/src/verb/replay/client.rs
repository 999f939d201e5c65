//! The user's command as the client of one transcript: how it is started, and why it may have failed.

use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_devices::replay::DivergenceKind;
use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_exec::AgentExit;
use fencelab_exec::sandbox::{NetworkReach, Reach, Sandbox};
use fencelab_recorder::import::console::LOG_GAP;
use fencelab_serve::{DeviceHandle, EndpointSecurity, Network};
use fencelab_suites::replay::{ActionVerdict, ClientCommand, ClientSettings, PreparedClient, ReplayedAction};
use fencelab_transcript::Transcript;

use super::endpoint::ReplayEndpoint;
use super::login::{self, AcceptedLogin};
use super::login_failure::{ExpectedLogin, LoginEnd};
use super::route::{ANY_PORT, ClientRoute};
use super::sandbox;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::protocol::stand_ins;
use crate::report::replay::ReplayRow;
use crate::ssh_wrapper::SshWrapper;
use crate::{authority, client_command, network};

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
        mut text: CommandText,
        (face, mut route): (Arc<dyn FaceSpec>, ClientRoute),
        login: AcceptedLogin,
        is_recorded_client: bool,
    ) -> Self {
        sandbox::lead_to_replay(&mut text.reach, &mut route, face.transport(), &text.words);
        let has_host_network = text.reach.network == NetworkReach::Host;
        let real_time = if face.transport() == FaceTransport::Serial {
            Some("the device is on a serial line")
        } else {
            (has_host_network && route.is_shared())
                .then_some("other programs may connect to --listen or --port")
        };
        let settings = ClientSettings {
            program: text.words.first().cloned().unwrap_or_default(),
            shown_words: text.words.iter().map(|word| login.secrets.mask(word)).collect(),
            recorded_user: login.users.first().filter(|_| login.is_recorded).cloned(),
            credentials: login.credentials.clone(),
            login: login.further.clone(),
            secrets: login.secrets.clone(),
            doubts: login.doubts.clone(),
            real_time: real_time.map(str::to_owned),
            has_host_network,
            is_recorded_client,
        };
        let (name, gap) = (name.to_owned(), first_gap(transcript));
        Self { name, text, face, route, login, settings, gap, failure: Mutex::default() }
    }

    /// Returns the error for a run that has failed with these words.
    pub(crate) fn failure(&self, why: &str) -> VerbError {
        // The command has run then, but nothing shows whether it has tried other hosts.
        let exit = if why.contains("could not watch") { ExitKind::Untested } else { ExitKind::Command };
        lock(&self.failure).take().unwrap_or_else(|| VerbError::new(exit, why.to_owned()))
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
                "the command also tried to reach {hosts}, which fencelab blocked; if it needs a service there, add --host-network"
            ));
        }
        let has_sent_other_request =
            replayed.run.device.as_ref().is_some_and(|device| device.has_left_recording);
        let has_failed = !replayed.run.exit.is_success() || !replayed.run.made_contact;
        if !blocked.channels.is_empty() {
            row.notes.extend(blocked.describe_paths());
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
            None if outcome.answered > 0 => return None,
            None if replayed.output.as_ref()?.was_impatient => LoginEnd::Impatient,
            None => LoginEnd::Unknown,
            Some(_) => return None,
        };
        let AcceptedLogin { users, password_name, secrets, .. } = &self.login;
        let expected = ExpectedLogin { users, password_name, secrets };
        Some(expected.explain(&replayed.run.dialogue, end))
    }

    fn try_prepare(&self, device: &DeviceHandle, launcher: &[String]) -> Result<PreparedClient, VerbError> {
        let (endpoint, sandbox) = self.serve(device)?;
        if self.settings.has_host_network && self.route.is_shared() {
            eprintln!("{}", endpoint.ready_line(&self.name));
        }

        let input = match &self.text.input {
            Some(input) if self.text.has_piped_options => {
                Some(fill(&[String::from_utf8_lossy(input).into_owned()], &endpoint).concat().into_bytes())
            }
            input => input.clone(),
        };
        let command = self.command(&endpoint, &sandbox, launcher)?;
        Ok(PreparedClient { command, input, endpoint: endpoint.socket, terminal: endpoint.terminal, sandbox })
    }

    /// Opens the endpoint of the replay, and makes the sandbox of the command around it.
    fn serve(&self, device: &DeviceHandle) -> Result<(ReplayEndpoint, Sandbox), VerbError> {
        let mut reach = self.text.reach.clone();
        let security = EndpointSecurity { key_login: self.login.key.clone(), ..EndpointSecurity::default() };
        // A terminal has to exist before the sandbox can show it.
        if self.face.transport() == FaceTransport::Serial {
            let endpoint = ReplayEndpoint::open(device, &Network::default(), ANY_PORT, &security)?;
            if let Some(terminal) = &endpoint.terminal {
                sandbox::show_terminal(&mut reach, &self.route, &terminal.path);
            }
            return Ok((endpoint, network::start_sandbox(&reach)?));
        }

        let ssh = (self.face.transport() == FaceTransport::Ssh)
            .then(|| SshWrapper::new(self.settings.has_host_network));
        let ssh = ssh.transpose().or_exit(ExitKind::System)?;
        if let Some(ssh) = &ssh {
            reach.replacements = ssh.replacements().or_exit(ExitKind::System)?;
        }
        let sandbox = network::start_sandbox(&reach)?;
        if reach.device.is_some() {
            network::check_redirect(&sandbox, &self.text.words)?;
        }

        let (address, name) = match &self.route {
            ClientRoute::Given(address) => (*address, None),
            ClientRoute::Redirected { address, name } => (*address, name.as_deref()),
            ClientRoute::StandIns | ClientRoute::SerialPort(_) => (ANY_PORT, None),
        };
        let endpoint =
            ReplayEndpoint::open(device, &sandbox.network().or_exit(ExitKind::System)?, address, &security)?;
        if let Some(ssh) = &ssh {
            ssh.aim_at(name, endpoint.socket.address).or_exit(ExitKind::System)?;
        }
        Ok((endpoint, sandbox))
    }

    fn command(
        &self,
        endpoint: &ReplayEndpoint,
        sandbox: &Sandbox,
        launcher: &[String],
    ) -> Result<Command, VerbError> {
        let (mut words, server) = (fill(&self.text.words, endpoint), endpoint.place.address());
        if !launcher.is_empty() {
            words.splice(..1, launcher.iter().cloned());
        }
        let mut command =
            client_command::prepare(&words, Some(sandbox), server, endpoint.stand_ins.as_deref())?;
        let keeps_network = self.settings.has_host_network;
        // A command with placeholders was written for a replay, and needs none of the user's settings.
        if keeps_network || self.text.words.iter().any(|word| word.contains("{host}")) {
            client_command::hide_ssh_settings(&mut command)?;
        }
        if let Some(server) = server.filter(|_| !keeps_network || self.text.reach.device.is_some()) {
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

    fn prepare(&self, device: &DeviceHandle, launcher: &[String]) -> Result<PreparedClient, String> {
        self.try_prepare(device, launcher)
            .map_err(|failure| format!("{:#}", lock(&self.failure).insert(failure).error))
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
