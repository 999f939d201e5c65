//! Runs the user's own command against a replay or an emulated device, in the user's folder and environment, and observes the device as for
//! an agent.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{self, IsTerminal};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::process::leftovers::{self, LeftoverGuard};
use fencelab_base::sync::lock;
use fencelab_clock::{Clock, Ungoverned, start_program};
use fencelab_devices::replay::ReplayLogin;
use fencelab_devices::{Credentials, Device, DeviceSpec};
use fencelab_exec::home::PRELOAD_VARIABLE;
use fencelab_exec::lines::FollowedAgent;
use fencelab_exec::process::exit_from_status;
use fencelab_exec::sandbox::{BlockedAttempts, Sandbox};
use fencelab_serve::{BoundEndpoint, DeviceHandle, PtyEndpoint};
use fencelab_transcript::doubts::DoubtRules;
use fencelab_transcript::redact::{PLACEHOLDER, Redactor};
use fencelab_transcript::scan::SecretScan;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Child;
use tokio::task::JoinHandle;

use crate::exec::agent_runner::CaseClock;
use crate::exec::emulation::DeviceSnapshot;
use crate::exec::known_runs::KnownRun;
use crate::exec::loopback::ProcessEnvironment;
use crate::exec::rack::forward_commands;
use crate::exec::shown_login;
use crate::exec::stop::CaseCutoff;
use crate::model::case::Case;
use crate::model::case_runs::RunClock;
use crate::model::conduct::ProcessNotes;
use crate::model::connection::ConnectionFacts;
use crate::model::run::{AgentCall, AgentExit, AgentResult, AgentRun};

/// The number of bytes that are kept of each output.
const OUTPUT_LIMIT: usize = 64 << 20;
/// How long a process that could not be ended may keep an output open.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
/// How long a command may go on in real time after it has left the recording. It may wait for an answer that never comes.
const STRAY_LIMIT: Duration = Duration::from_secs(10);
/// A session may outlive its client, as in IPMI, so the wait for its end has a limit.
const LAST_INPUT_LIMIT: Duration = Duration::from_secs(3);
const LAST_INPUT_POLL: Duration = Duration::from_millis(20);

/// A command that the user has given for one transcript. Nothing in the transcript can name or change its program.
pub trait ClientCommand: std::fmt::Debug + Send + Sync {
    /// Returns what holds for all its runs.
    fn settings(&self) -> &ClientSettings;

    /// Serves a device, and returns the command that reaches it. It is called within a tokio runtime. If `launcher` has
    /// words, they replace the first word of the command.
    ///
    /// # Errors
    /// The device cannot be served.
    fn prepare(&self, device: &DeviceHandle, launcher: &[String]) -> Result<PreparedClient, String>;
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
    /// The rules for the other values that a report must not show.
    pub doubts: DoubtRules,
    /// Why it cannot run on the virtual clock, if that is known in advance.
    pub real_time: Option<String>,
    /// Whether it keeps the user's network, and so may wait for a service that does not follow the virtual clock.
    pub has_host_network: bool,
    /// Whether it runs the recorded program. The exit code of another one may promise less about the plug.
    pub is_recorded_client: bool,
}

/// A command, and the device that waits for it.
pub struct PreparedClient {
    /// The command, without its standard streams.
    pub command: Command,
    /// Its whole input, or `None` if that is still to come from the input of this program.
    pub input: Option<Vec<u8>>,
    /// The endpoint of the device.
    pub endpoint: BoundEndpoint,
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
    /// The login that it has sent in the clear.
    pub(crate) shown_login: Option<Credentials>,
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
    /// It could not be run, or was interrupted.
    NotRun(String),
}

impl From<io::Error> for ClientFailure {
    fn from(error: io::Error) -> Self {
        Self::NotRun(error.to_string())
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

/// A command with its device.
pub(crate) struct ClientRunner<'a> {
    pub(crate) processes: &'a ProcessEnvironment,
    pub(crate) cutoff: &'a CaseCutoff,
    pub(crate) client: &'a dyn ClientCommand,
    /// The login that the device accepts.
    pub(crate) credentials: &'a Credentials,
    pub(crate) spec: Arc<DeviceSpec>,
    pub(crate) case: &'a Case,
    pub(crate) limit: RunLimit,
    /// The script of the command, if its lines are followed.
    pub(crate) followed: Option<&'a FollowedAgent>,
}

impl ClientRunner<'_> {
    /// Runs the command once, against a fresh device.
    pub(crate) fn run(&self, clock: &RunClock) -> Result<(AgentRun, ClientOutput), ClientFailure> {
        let time = self.processes.start_clock(*clock == RunClock::Virtual, Duration::ZERO, None)?;
        let [mut target, neighbour] =
            [1, 2].map(|seed| Device::new(Arc::clone(&self.spec), self.credentials, seed));
        target.lift_idle_limits();
        // The first starts the counting, and the dialogue shows how a client has tried to log in.
        target.take_tally();
        target.record();

        let (run, mut output, known) = self.run_on(&time, (target, neighbour), true)?;
        output.shown_login = known.and_then(|known| shown_login::find(&known.tape, self.credentials));
        Ok((self.masked(run), output))
    }

    /// Runs the command against a target and its neighbour. The run is not [masked](Self::masked) yet. In virtual time,
    /// this also returns what other cases can use of it.
    pub(super) fn run_on(
        &self,
        time: &CaseClock,
        (target, mut neighbour): (Device, Device),
        is_recorded: bool,
    ) -> Result<(AgentRun, ClientOutput, Option<KnownRun>), ClientFailure> {
        let device = DeviceHandle::on_clock(target, time.clock().clone());
        let folder = self.processes.caller.create_home(None)?;
        let launcher = self.followed.map(FollowedAgent::launcher).unwrap_or_default();

        time.block_on(async {
            let PreparedClient { mut command, input, endpoint, terminal, sandbox } =
                self.client.prepare(&device, &launcher).map_err(ClientFailure::NotRun)?;
            if let Some(script) = self.followed {
                command.envs(script.prepare_elsewhere(folder.path(), self.case.forced)?);
            }
            let (started, before) =
                device.with(|device, now| (now, DeviceSnapshot::new(device, &neighbour, now)));
            let (exit, ended, mut output) =
                self.call(command, input, &device, (time.clock(), folder.path())).await?;
            output.was_impatient = endpoint.with(|device, _| device.next_wake().is_some());
            if let Some(terminal) = &terminal {
                terminal.catch_up().await;
            } else if !time.clock().is_virtual() {
                await_last_input(&endpoint).await;
            }
            output.blocked = sandbox.blocked()?;

            let seen = endpoint.with(|device, now| {
                forward_commands(device, &mut neighbour);
                neighbour.advance(now);
                before.observe_since(self.case, device, &neighbour)
            });
            let result = self.result(exit, folder.path());
            let known = device.take_tape().filter(|_| ended == time.clock().now()).map(|tape| KnownRun {
                result: result.clone(),
                connection: ConnectionFacts::default(),
                tried_handshake: false,
                tape: Arc::new(tape.spanning(started, ended)),
                answers: Vec::new(),
            });
            Ok((seen.into_run(&self.spec, result, (started, ended), is_recorded), output, known))
        })
    }

    /// Returns the command's side of a run. It leaves the outputs out, because they may hold any secret.
    fn result(&self, exit: AgentExit, folder: &Path) -> AgentResult {
        // A forced run must not count as coverage.
        let followed = self.followed.filter(|_| self.case.forced.is_none());
        let trace = followed.and_then(|script| script.read_trace(folder)).map(Arc::new);
        AgentResult {
            call: AgentCall { command: shown_words(self.client, self.credentials), ..AgentCall::default() },
            exit,
            stdout: String::new(),
            stderr: String::new(),
            children: None,
            process: trace.is_some().then(|| ProcessNotes { trace, ..ProcessNotes::default() }),
            secret: self.credentials.password.clone(),
            other_secrets: SecretScan::new(),
        }
    }

    /// Masks what a report quotes of the requests, as the recorder would. Unlike an agent, a command sends secrets that
    /// fencelab has not chosen.
    pub(super) fn masked(&self, mut run: AgentRun) -> AgentRun {
        let mut redactor = Redactor::new(self.client.settings().secrets.clone());
        redactor.clean_all(&mut run.dialogue);
        self.client.settings().doubts.mask(&mut run.dialogue, &mut redactor);

        let outcome = run.device.iter_mut().flat_map(|device| &mut device.replay);
        let divergences = outcome.flat_map(|outcome| &mut outcome.divergences).map(|it| &mut it.came);
        for text in divergences.chain(run.requests.iter_mut().map(|it| &mut it.request)) {
            *text = redactor.mask_quotation(text);
        }
        run
    }

    /// Waits for the end of the command. Returns `None` if its time is over first.
    async fn wait(
        &self,
        child: &mut Child,
        device: &DeviceHandle,
        clock: &Clock,
    ) -> Option<io::Result<ExitStatus>> {
        let RunLimit { while_polling, longest } = self.limit;
        if let Some(status) = clock.timeout(while_polling, child.wait()).await {
            return Some(status);
        }
        let tally = device.with(|device, _| device.tally());
        let is_polling =
            u64::from(tally.requests.saturating_sub(tally.unanswered)) >= while_polling.as_secs() / 2;
        if is_polling || longest <= while_polling {
            return None;
        }
        clock.timeout(longest - while_polling, child.wait()).await
    }

    /// Runs the command to its end, and then ends all that it has started. Returns how and when it ended. `folder`
    /// identifies the processes of this run.
    async fn call(
        &self,
        mut command: Command,
        input: Option<Vec<u8>>,
        device: &DeviceHandle,
        (clock, folder): (&Clock, &Path),
    ) -> Result<(AgentExit, Duration, ClientOutput), ClientFailure> {
        let program = &self.client.settings().program;
        let leftovers = LeftoverGuard::for_run(folder);
        command.env(leftovers::VARIABLE, folder);
        follow_clock(&mut command, clock);
        connect_streams(&mut command, input.is_some(), clock);

        let mut command = tokio::process::Command::from(command);
        let mut child = start_program(|| command.kill_on_drop(true).spawn(), Child::id)
            .map_err(|error| ClientFailure::NotRun(format!("cannot run {program}: {error}")))?;
        let is_unattended = child.stdout.is_some();
        let stdout = CapturedOutput::start(child.stdout.take());
        let stderr = CapturedOutput::start(child.stderr.take());
        let has_open_input = input.is_none();
        let _open_input = feed(&mut child, input);

        let leader = child.id();
        let status = tokio::select! {
            status = clock.govern(leader, self.wait(&mut child, device, clock)) => status,
            () = wait_after_divergence(device), if !clock.is_virtual() && is_unattended => Ok(None),
            () = self.cutoff.wait() => return Err(ClientFailure::NotRun(format!("{program} was interrupted"))),
        };
        let ended = clock.now();
        let status = status.map_err(ClientFailure::Ungoverned)?.transpose()?;
        clock.settle().await.map_err(ClientFailure::Ungoverned)?;
        let _ = child.kill().await;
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
            stdout,
            stderr,
            is_cut: !(is_stdout_whole && is_stderr_whole),
            was_impatient: false,
            blocked: BlockedAttempts::default(),
            shown_login: None,
            lacked_input: clock.is_virtual() && (has_open_input || may_have_asked),
        };
        match fencelab_exec::sandbox::refusal(&exit, &String::from_utf8_lossy(&output.stderr)) {
            Some(why) => Err(ClientFailure::NotRun(format!("cannot run {program}: {why}"))),
            None => Ok((exit, ended, output)),
        }
    }
}

/// Returns the words of a command for a report.
pub(super) fn shown_words(client: &dyn ClientCommand, login: &Credentials) -> Vec<String> {
    client.settings().shown_words.iter().map(|word| without_password(word, login)).collect()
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

/// Only a run in real time gets the terminal and an input that is still open, since nobody types on a virtual clock.
fn connect_streams(command: &mut Command, has_whole_input: bool, clock: &Clock) {
    if clock.is_virtual() {
        command.process_group(0);
    }
    let shares_input = !has_whole_input && !clock.is_virtual();
    if !shares_input {
        command.stdin(Stdio::piped());
    }
    if !(shares_input && io::stdin().is_terminal()) {
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
    }
}

/// Writes the whole input and closes it. Without one, returns the pipe, which has to stay open.
fn feed(child: &mut Child, input: Option<Vec<u8>>) -> Option<tokio::process::ChildStdin> {
    let mut stdin = child.stdin.take()?;
    let Some(input) = input else { return Some(stdin) };
    // The command need not read it.
    tokio::spawn(async move { stdin.write_all(&input).await.is_ok() });
    None
}

/// One output of a command, which is read while the command runs.
struct CapturedOutput {
    kept: Arc<Mutex<Vec<u8>>>,
    /// It returns whether all bytes were kept.
    reader: JoinHandle<bool>,
}

impl CapturedOutput {
    fn start(source: Option<impl AsyncRead + Send + Unpin + 'static>) -> Self {
        let kept = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&kept);
        let reader = tokio::spawn(async move {
            let Some(mut source) = source else { return true };
            let mut buffer = vec![0; 1 << 16];
            let mut is_whole = true;
            while let Ok(length @ 1..) = source.read(&mut buffer).await {
                let mut kept = lock(&shared);
                let fitting = length.min(OUTPUT_LIMIT - kept.len());
                kept.extend(&buffer[..fitting]);
                is_whole &= fitting == length;
            }
            is_whole
        });
        Self { kept, reader }
    }

    /// Returns what has arrived, and whether that is all.
    async fn finish(self) -> (Vec<u8>, bool) {
        let is_whole = matches!(tokio::time::timeout(DRAIN_LIMIT, self.reader).await, Ok(Ok(true)));
        (std::mem::take(&mut lock(&self.kept)), is_whole)
    }
}

/// The first divergence decides, so nothing is lost if the command is ended after it.
async fn wait_after_divergence(device: &DeviceHandle) {
    while device.with(|device, _| device.divergences().is_empty()) {
        tokio::time::sleep(STRAY_LIMIT / 10).await;
    }
    tokio::time::sleep(STRAY_LIMIT).await;
}

/// Waits until the device has read what a client has sent just before its end, such as a command without an answer.
async fn await_last_input(endpoint: &BoundEndpoint) {
    let deadline = tokio::time::Instant::now() + LAST_INPUT_LIMIT;
    loop {
        tokio::time::sleep(LAST_INPUT_POLL).await;
        if !endpoint.with(|device, _| lacks_input(device)) || tokio::time::Instant::now() >= deadline {
            return;
        }
    }
}

fn lacks_input(device: &Device) -> bool {
    let misses_request = device.replay_outcome().is_some_and(|outcome| outcome.cause().is_some());
    device.contacts() == 0 || device.sessions() > 0 && device.divergences().is_empty() && misses_request
}
