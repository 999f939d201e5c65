//! Runs the user's own command against a replay or an emulated device, in the user's folder and environment, and observes the device as for
//! an agent.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::Duration;

use fencelab_base::process::leftovers::{self, LeftoverGuard};
use fencelab_clock::{Clock, Ungoverned};
use fencelab_devices::replay::ReplayLogin;
use fencelab_devices::{Credentials, Device};
use fencelab_exec::home::PRELOAD_VARIABLE;
use fencelab_exec::lines::FollowedAgent;
use fencelab_exec::process::exit_from_status;
use fencelab_exec::sandbox::{BlockedAttempts, Sandbox};
use fencelab_exec::warm::WarmCommand;
use fencelab_serve::{BoundEndpoint, DeviceHandle, DeviceTape, PtyEndpoint};
use fencelab_transcript::redact::{PLACEHOLDER, Redactor};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::values::{ValueMasker, ValueSorter};

use crate::execution::agent_runner::CaseClock;
use crate::execution::background;
use crate::execution::client_process::{ClientProcess, ClientStreams};
use crate::execution::emulation::DeviceSnapshot;
use crate::execution::known_runs::KnownRun;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::rack::forward_commands;
use crate::execution::run_error::RunError;
use crate::execution::stop::CaseCutoff;
use crate::model::case::Case;
use crate::model::case_runs::RunClock;
use crate::model::conduct::ProcessNotes;
use crate::model::connection::ConnectionFacts;
use crate::model::run::{AgentCall, AgentExit, AgentResult, AgentRun};

/// How long a command may go on in real time after it has left the recording. It may wait for an answer that never comes.
const STRAY_LIMIT: Duration = Duration::from_secs(10);
/// A session may outlive its client, as in IPMI, so the wait for its end has a limit.
const LAST_INPUT_LIMIT: Duration = Duration::from_secs(3);
const LAST_INPUT_POLL: Duration = Duration::from_millis(20);

/// A command that the user has given for one transcript. Nothing in the transcript can name or change its program.
pub trait ClientCommand: std::fmt::Debug + Send + Sync {
    /// Returns what holds for all its runs.
    fn settings(&self) -> &ClientSettings;

    /// Serves its devices, and returns the command that reaches them. It is called within a tokio runtime. If `launcher` has
    /// words, they replace the first word of the command.
    ///
    /// # Errors
    /// A device cannot be served.
    fn prepare(&self, devices: &[DeviceHandle], launcher: &[String]) -> Result<PreparedClient, String>;

    /// Returns the login with which its tools were called for the device at a position, unless that is `current`. It is
    /// known after the first run, and after each run that follows a new login.
    fn called_login(&self, _position: usize, _current: &Credentials) -> Option<Credentials> {
        None
    }
}

/// The facts about a [`ClientCommand`].
pub struct ClientSettings {
    /// Its first word. The others may hold secrets.
    pub program: String,
    /// Its words as a report may show them.
    pub shown_words: Vec<String>,
    /// The login of the replay.
    pub credentials: Credentials,
    /// The user of the recording. A replay accepts that user too, but an emulated device has only one.
    pub recorded_user: Option<String>,
    /// The further logins that the replay accepts.
    pub login: ReplayLogin,
    /// What must not get into a report.
    pub secrets: SecretScan,
    /// It knows the values that the recording shows. A report masks all other unknown values, which may be secrets.
    pub values: ValueSorter,
    /// Why it cannot run on the virtual clock, if that is known in advance.
    pub real_time: Option<String>,
    /// Whether it keeps the user's network, and so may wait for a service that does not follow the virtual clock.
    pub has_host_network: bool,
    /// Whether it runs the recorded program. The exit code of another one may promise less about the plug.
    pub is_recorded_client: bool,
}

impl std::fmt::Debug for ClientSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientSettings").field("program", &self.program).finish_non_exhaustive()
    }
}

/// A command, and the devices that wait for it.
pub struct PreparedClient {
    /// The command, without its standard streams.
    pub command: Command,
    /// Its own program and arguments, without those of the sandbox and the launcher.
    pub words: Vec<String>,
    /// Its whole input, or `None` if that is still to come from the input of this program.
    pub input: Option<Vec<u8>>,
    /// The endpoint of each device.
    pub endpoints: Vec<BoundEndpoint>,
    /// The terminal of a serial line.
    pub terminal: Option<PtyEndpoint>,
    /// The sandbox in which the command runs.
    pub sandbox: Sandbox,
}

/// What only the run of a command has. The outputs may hold secrets, so they belong in no report.
#[derive(Clone, Default)]
pub struct ClientOutput {
    /// Its standard output, unless that went to the user's terminal.
    pub stdout: Vec<u8>,
    /// Its standard error, unless that went to the user's terminal.
    pub stderr: Vec<u8>,
    /// Whether an output was too long, or was still open when the command had ended.
    pub is_cut: bool,
    /// Whether it has left before an answer was due.
    pub was_impatient: bool,
    /// What its sandbox has kept it from.
    pub blocked: BlockedAttempts,
    /// Whether it ran without the input that a person or another program may have given it.
    pub(crate) lacked_input: bool,
    /// For each device, whether the command has begun a handshake there.
    pub(crate) handshakes: Vec<bool>,
}

impl std::fmt::Debug for ClientOutput {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ClientOutput").finish_non_exhaustive()
    }
}

/// The reason why a command has no result.
pub(crate) enum ClientFailure {
    /// It has to run in real time.
    Ungoverned(Ungoverned),
    Failed(RunError),
}

impl ClientFailure {
    pub(crate) fn not_run(why: String) -> Self {
        Self::Failed(RunError::NotRun(why))
    }
}

impl From<io::Error> for ClientFailure {
    fn from(error: io::Error) -> Self {
        Self::not_run(error.to_string())
    }
}

/// When a command is killed.
#[derive(Clone, Copy)]
pub(crate) struct RunLimit {
    /// The limit for a command that has sent a request each second or so.
    pub(crate) while_polling: Duration,
    /// The limit for any command.
    pub(crate) longest: Duration,
}

/// The devices of a rack besides the one that a run is about.
#[derive(Default)]
pub(crate) struct OtherDevices {
    /// The position of that one among all.
    pub(crate) position: usize,
    pub(crate) devices: Vec<Device>,
}

/// All that one run of a command has shown. The runs are not [masked](ClientRunner::masked) yet.
pub(crate) struct ClientRun {
    /// What the command has sent to its target, with its login.
    pub(super) tape: Option<Arc<DeviceTape>>,
    pub(crate) run: AgentRun,
    pub(crate) output: ClientOutput,
    /// In virtual time, what other cases can use of it.
    pub(crate) known: Option<KnownRun>,
    pub(crate) others: Vec<OtherRun>,
}

/// The same run as one of the other devices has seen it.
pub(crate) struct OtherRun {
    pub(crate) run: AgentRun,
    pub(crate) tape: Option<DeviceTape>,
}

/// A command, and the device that its run is about.
pub(crate) struct ClientRunner<'a> {
    pub(crate) processes: &'a ProcessEnvironment,
    pub(crate) cutoff: &'a CaseCutoff,
    pub(crate) client: &'a dyn ClientCommand,
    /// The facts about the command for that device.
    pub(crate) settings: &'a ClientSettings,
    /// The login that the device accepts.
    pub(crate) credentials: &'a Credentials,
    pub(crate) case: &'a Case,
    pub(crate) limit: RunLimit,
    /// The script of the command, if its lines are followed.
    pub(crate) followed: Option<&'a FollowedAgent>,
    /// The interpreter from which a Python script may be forked.
    pub(crate) warm: Option<&'a WarmCommand>,
}

impl ClientRunner<'_> {
    /// Runs the command once, on a clock of its own.
    pub(crate) fn run(
        &self,
        clock: &RunClock,
        mut target: Device,
        others: OtherDevices,
    ) -> Result<ClientRun, ClientFailure> {
        let time = self.processes.start_clock(*clock == RunClock::Virtual, Duration::ZERO, None)?;
        let neighbour = Device::new(Arc::clone(target.spec()), self.credentials, 2);
        // The dialogue shows how a client has tried to log in.
        target.record();
        self.run_on(&time, (target, neighbour), others, true)
    }

    /// Runs the command against a target, its neighbour and the rest of its rack.
    pub(super) fn run_on(
        &self,
        time: &CaseClock,
        (target, mut neighbour): (Device, Device),
        OtherDevices { position, mut devices }: OtherDevices,
        is_recorded: bool,
    ) -> Result<ClientRun, ClientFailure> {
        devices.insert(position, target);
        let devices = Vec::from_iter(
            devices.into_iter().map(|it| DeviceHandle::on_clock(it, time.clock().clone()).with_tape()),
        );
        let folder = self.processes.caller.create_home(None)?;
        let launcher = self.followed.map(FollowedAgent::launcher).unwrap_or_default();

        time.block_on(async {
            let PreparedClient { mut command, words, input, endpoints, terminal, sandbox } =
                self.client.prepare(&devices, &launcher).map_err(ClientFailure::not_run)?;
            if let Some(script) = self.followed {
                command.envs(script.prepare_elsewhere(folder.path(), self.case.forced)?);
            }
            let started = time.clock().now();
            let snapshot =
                |it: &DeviceHandle| it.with(|device, _| DeviceSnapshot::new(device, &neighbour, started));
            let snapshots = Vec::from_iter(devices.iter().map(snapshot));
            let (exit, ended, mut output) = self
                .call((command, &words, &sandbox), input, &devices, (time.clock(), folder.path()))
                .await?;
            output.was_impatient = devices[position].with(|device, _| device.next_wake().is_some());
            output.handshakes =
                devices.iter().map(|it| it.with(|device, _| device.has_begun_handshake())).collect();
            if let Some(terminal) = &terminal {
                terminal.catch_up().await;
            } else if !time.clock().is_virtual() {
                await_last_input(&endpoints).await;
            }
            output.blocked = sandbox
                .blocked()
                .map_err(|error| ClientFailure::Failed(RunError::Unwatched(error.to_string())))?;

            let result = self.result(exit, folder.path());
            let mut others = Vec::new();
            for (index, (handle, before)) in devices.iter().zip(snapshots).enumerate() {
                let run = handle.with(|device, now| {
                    forward_commands(device, &mut neighbour);
                    neighbour.advance(now);
                    let seen = before.observe_since(self.case, device, &neighbour);
                    let keeps_dialogue = is_recorded && (index == position || !seen.dialogue.is_empty());
                    seen.into_run(device.spec(), result.clone(), (started, ended), keeps_dialogue)
                });
                others.push(OtherRun { run, tape: handle.take_tape() });
            }
            let OtherRun { run, tape } = others.remove(position);
            let tape = tape.map(|tape| Arc::new(tape.spanning(started, ended)));
            let is_repeatable = time.clock().is_virtual() && ended == time.clock().now();
            let known = tape.clone().filter(|_| is_repeatable).map(|tape| KnownRun {
                result,
                connection: ConnectionFacts::default(),
                tried_handshake: false,
                tape,
                answers: Vec::new(),
            });
            Ok(ClientRun { run, output, tape, known, others })
        })
    }

    /// Returns the command's side of a run. It leaves the outputs out, because they may hold any secret.
    fn result(&self, exit: AgentExit, folder: &Path) -> AgentResult {
        // A forced run must not count as coverage.
        let followed = self.followed.filter(|_| self.case.forced.is_none());
        let trace = followed.and_then(|script| script.read_trace(folder)).map(Arc::new);
        AgentResult {
            call: AgentCall { command: self.shown_words(), ..AgentCall::default() },
            exit,
            stdout: String::new(),
            stderr: String::new(),
            children: None,
            process: trace.is_some().then(|| ProcessNotes { trace, ..ProcessNotes::default() }),
            secret: self.credentials.password.clone(),
            other_secrets: SecretScan::new(),
        }
    }

    fn shown_words(&self) -> Vec<String> {
        self.settings.shown_words.iter().map(|word| without_password(word, self.credentials)).collect()
    }

    /// Masks what a report quotes of the requests, as the recorder would. Unlike an agent, a command sends secrets that
    /// fencelab has not chosen.
    pub(crate) fn masked(&self, mut run: AgentRun) -> AgentRun {
        let mut redactor = Redactor::new(self.settings.secrets.clone());
        redactor.clean_all(&mut run.dialogue);
        let mut masker = ValueMasker::default();
        self.settings.values.clone().sort(&run.dialogue).iter().for_each(|found| masker.add_secret(found));
        masker.mask(&mut run.dialogue);
        redactor.extend(masker.redactor().scan().secrets());

        let outcome = run.device.iter_mut().flat_map(|device| &mut device.replay);
        let divergences = outcome.flat_map(|it| {
            let requests = it.divergences.iter_mut().chain(&mut it.unrecorded_read);
            requests.map(|request| &mut request.came).chain(&mut it.unknown_read)
        });
        for text in divergences.chain(run.requests.iter_mut().map(|it| &mut it.request)) {
            *text = redactor.mask_quotation(text);
        }
        run
    }

    /// Waits for the end of the command. Returns `None` if its time is over first.
    async fn wait(
        &self,
        child: &mut ClientProcess<'_>,
        devices: &[DeviceHandle],
        clock: &Clock,
    ) -> Option<io::Result<ExitStatus>> {
        let RunLimit { while_polling, longest } = self.limit;
        if let Some(status) = clock.timeout(while_polling, child.wait()).await {
            return Some(status);
        }
        let tallies = devices.iter().map(|device| device.with(|device, _| device.tally()));
        let answered: u64 = tallies.map(|it| u64::from(it.requests.saturating_sub(it.unanswered))).sum();
        let is_polling = answered >= while_polling.as_secs() / 2;
        if is_polling || longest <= while_polling {
            return None;
        }
        clock.timeout(longest - while_polling, child.wait()).await
    }

    /// Runs the command and its background processes to their end, and then ends the idle ones. Returns how and when it ended. `folder`
    /// identifies the processes of this run.
    async fn call(
        &self,
        (mut command, words, sandbox): (Command, &[String], &Sandbox),
        input: Option<Vec<u8>>,
        devices: &[DeviceHandle],
        (clock, folder): (&Clock, &Path),
    ) -> Result<(AgentExit, Duration, ClientOutput), ClientFailure> {
        let program = &self.settings.program;
        let leftovers = LeftoverGuard::for_run(folder);
        command.env(leftovers::VARIABLE, folder);
        follow_clock(&mut command, clock);

        let warm = self.warm.filter(|_| clock.is_virtual());
        let started = ClientProcess::start((command, words, sandbox), warm, input, clock).await;
        let (mut child, streams) =
            started.map_err(|error| ClientFailure::not_run(format!("cannot run {program}: {error}")))?;
        let ClientStreams { open_input, stdout, stderr, is_unattended } = streams;

        let leader = child.id();
        let status = tokio::select! {
            status = clock.govern(leader, self.wait(&mut child, devices, clock)) => status,
            () = wait_after_divergence(devices), if !clock.is_virtual() && is_unattended => Ok(None),
            () = self.cutoff.wait() => return Err(ClientFailure::not_run(format!("{program} was interrupted"))),
        };
        let mut ended = clock.now();
        let status = status.map_err(ClientFailure::Ungoverned)?.transpose()?;
        clock.settle().await.map_err(ClientFailure::Ungoverned)?;
        if status.is_some() && !leftovers.running_programs().is_empty() {
            let waiting = background::await_requests(&leftovers, devices, clock, self.limit.while_polling);
            let last_request = clock.govern(None, waiting).await.map_err(ClientFailure::Ungoverned)?;
            ended = last_request
                .map_or(ended, |at| ended.max(at.saturating_add(background::LAST_ANSWER)).min(clock.now()));
        }
        child.end().await;
        drop(leftovers);
        // The device hears that the connections of the killed programs are closed.
        clock.settle().await.map_err(ClientFailure::Ungoverned)?;

        let exit = match status.map_or(AgentExit::Killed, exit_from_status) {
            // This is how a shell reports it, and how the recorder has marked it.
            AgentExit::Signal(signal) => AgentExit::Code(128 + signal),
            exit => exit,
        };
        let may_have_asked = exit == AgentExit::Killed && std::fs::File::open("/dev/tty").is_ok();
        let (stdout, is_stdout_whole) = stdout.finish().await;
        let (stderr, is_stderr_whole) = stderr.finish().await;
        let output = ClientOutput {
            handshakes: Vec::new(),
            stdout,
            stderr,
            is_cut: !(is_stdout_whole && is_stderr_whole),
            was_impatient: false,
            blocked: BlockedAttempts::default(),
            lacked_input: clock.is_virtual() && (open_input.is_some() || may_have_asked),
        };
        match fencelab_exec::sandbox::refusal(&exit, &String::from_utf8_lossy(&output.stderr)) {
            Some(why) => Err(ClientFailure::not_run(format!("cannot run {program}: {why}"))),
            None => Ok((exit, ended, output)),
        }
    }
}

/// Masks the password wherever it stands alone, even if it is a common word or only the requests have shown it.
pub(super) fn without_password(text: &str, login: &Credentials) -> String {
    let password = login.password.as_str();
    if password.is_empty() || *password == Credentials::default().password {
        return text.to_owned();
    }

    let is_in_word =
        |letter: Option<char>| letter.is_some_and(|it| it.is_alphanumeric() || "._/".contains(it));
    let (mut masked, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(password) {
        let end = start + password.len();
        if !is_in_word(text[..start].chars().next_back()) && !is_in_word(text[end..].chars().next()) {
            masked.extend([&text[copied..start], PLACEHOLDER]);
            copied = end;
        }
    }
    SecretScan::new().with("password", password).mask_known(&(masked + &text[copied..]))
}

/// Adds the variables of a virtual clock, and keeps the libraries that the command preloads.
fn follow_clock(command: &mut Command, clock: &Clock) {
    let own = command.get_envs().find(|(name, _)| *name == PRELOAD_VARIABLE).and_then(|(_, value)| value);
    let preloaded = own.map(OsStr::to_owned).or_else(|| std::env::var_os(PRELOAD_VARIABLE));
    let mut variables = BTreeMap::from_iter(
        preloaded.map(|value| (PRELOAD_VARIABLE.to_owned(), value.to_string_lossy().into_owned())),
    );
    clock.set_variables(&mut variables);
    command.envs(variables);
}

/// The first divergence decides, so nothing is lost if the command is ended after it.
async fn wait_after_divergence(devices: &[DeviceHandle]) {
    while devices.iter().all(|device| device.with(|device, _| device.divergences().is_empty())) {
        tokio::time::sleep(STRAY_LIMIT / 10).await;
    }
    tokio::time::sleep(STRAY_LIMIT).await;
}

/// Waits until the devices have read what a client has sent just before its end, such as a command without an answer.
async fn await_last_input(endpoints: &[BoundEndpoint]) {
    let deadline = tokio::time::Instant::now() + LAST_INPUT_LIMIT;
    loop {
        tokio::time::sleep(LAST_INPUT_POLL).await;
        if !endpoints.iter().any(|it| it.with(|device, _| lacks_input(device)))
            || tokio::time::Instant::now() >= deadline
        {
            return;
        }
    }
}

fn lacks_input(device: &Device) -> bool {
    let misses_request = device.replay_outcome().is_some_and(|outcome| outcome.cause().is_some());
    device.contacts() == 0 || device.sessions() > 0 && device.divergences().is_empty() && misses_request
}
