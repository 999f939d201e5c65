//! Serves one transcript in real time, and reports where a client differs from it.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use fencelab_devices::replay::{DivergenceKind, ReplayOutcome};
use fencelab_devices::spec::FaceTransport;
use fencelab_devices::time::Pace;
use fencelab_devices::{Device, DeviceSpec};
use fencelab_recorder::ListenLocation;
use fencelab_recorder::import::console::LOG_GAP;
use fencelab_recorder::run::exit_code;
use fencelab_serve::{BoundEndpoint, DeviceHandle, PtyEndpoint};
use fencelab_transcript::{ActionMark, EventKind, Transcript};

use super::ReplayArgs;
use super::login::{self, LoginEnd};
use crate::client_command;
use crate::credentials;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::input;
use crate::output;
use crate::protocol::stand_ins;
use crate::ready::ready_line;
use crate::signals::{ShutdownSignals, runtime};
use crate::terminal::harmless;

/// A session may outlive its client, as in IPMI, so the wait for its end has a limit.
const LAST_INPUT_LIMIT: Duration = Duration::from_secs(3);
const LAST_INPUT_POLL: Duration = Duration::from_millis(10);

pub(super) fn run(args: &ReplayArgs) -> Result<ExitKind, VerbError> {
    let transcript = input::transcript(&args.file)?;
    if fencelab_recorder::fabric::Counter::new(&transcript.header).is_some() {
        let words = "this is a recording of a cluster, not of a device; name the transports for its load, for example `--transport udp,rc`";
        return Err(VerbError::new(ExitKind::Usage, format!("{}: {words}", args.file.display())));
    }
    let has_fixed_host = transcript.header.link.extra.contains_key(fencelab_learn::sandbox::FIXED_HOST);
    if has_fixed_host && !args.command.is_empty() && !args.command.iter().any(|word| word.contains("{host}"))
    {
        let words = "the recorded client chooses its host by itself, and would reach the real device; leave out \
                     the command and name it by --agent, which runs it in a sandbox";
        return Err(VerbError::new(ExitKind::Refused, format!("{}: {words}", args.file.display())));
    }
    let recorded = RecordedRun::from_transcript(&transcript);
    let mut spec = DeviceSpec::from_transcript(transcript).or_exit(ExitKind::Input)?;
    // A command gets the recording once. Without one, it starts again for each client.
    if !args.command.is_empty() {
        spec = spec.at_pace(if args.no_delays { Pace::INSTANT } else { Pace::RECORDED });
    }

    let mut device = Device::new(spec.clone(), &credentials::lab(), 1);
    if args.command.is_empty() {
        device.keep_recorded_timing(!args.no_delays);
    } else {
        // It shows how a client that makes no request has tried to log in.
        device.record();
    }
    let name = harmless(&args.file.display().to_string());
    runtime()?.block_on(async {
        let mut signals = ShutdownSignals::catch()?;
        let device = DeviceHandle::new(device);
        let served = ReplayEndpoint::open(&device, &spec, args)?;
        let place = served.place();
        let face = spec.faces.first().map_or("", |face| face.protocol());
        let folder = spec.faces.first().map_or(Ok(None), |face| stand_ins::write(&**face, &place))?;
        let mut ready = ready_line(&name, 0, face, &place, None);
        if let Some(folder) = &folder {
            ready.insert(stand_ins::FIELD.to_owned(), folder.display().to_string().into());
        }
        let ready = serde_json::Value::Object(ready);
        if args.command.is_empty() {
            output::line(ready)?;
            signals.wait().await;
            served.catch_up();
            return report_differences(&name, &device, None);
        }
        eprintln!("{ready}");
        let status = command(&args.command, &place, folder.as_deref(), &mut signals).await?;
        served.catch_up();
        await_last_input(&device).await;
        let place = folder.is_none().then(|| place.to_string());
        let run = exit_code(status).map(|exit| ClientRun { exit, recorded, place });
        report_differences(&name, &device, run)
    })
}

/// Waits until the device has read what a client has sent just before its end, such as a logout.
async fn await_last_input(device: &DeviceHandle) {
    let lacks_input = || {
        device.with(|device, _| {
            device.sessions() > 0
                && device.divergences().is_empty()
                && device.replay_outcome().is_some_and(|outcome| outcome.cause().is_some())
        })
    };

    let deadline = Instant::now() + LAST_INPUT_LIMIT;
    while lacks_input() && Instant::now() < deadline {
        tokio::time::sleep(LAST_INPUT_POLL).await;
    }
}

/// The socket or pseudo-terminal on which the replay serves.
enum ReplayEndpoint {
    Socket(BoundEndpoint),
    Terminal(PtyEndpoint),
}

impl ReplayEndpoint {
    fn open(device: &DeviceHandle, spec: &DeviceSpec, args: &ReplayArgs) -> Result<Self, VerbError> {
        if spec.faces.first().is_some_and(|face| face.transport() == FaceTransport::Serial) {
            let terminal = PtyEndpoint::share(device, 0)
                .map_err(|error| anyhow!("cannot make a pseudo-terminal: {error}"));
            return Ok(Self::Terminal(terminal.or_exit(ExitKind::System)?));
        }
        let socket = BoundEndpoint::share(device, 0, SocketAddr::new(args.listen, args.port))
            .map_err(|error| anyhow!("cannot listen on {}:{}: {error}", args.listen, args.port));
        Ok(Self::Socket(socket.or_exit(ExitKind::Network)?))
    }

    fn catch_up(&self) {
        if let Self::Socket(served) = self {
            served.catch_up();
        }
    }

    fn place(&self) -> ListenLocation {
        match self {
            Self::Socket(served) => ListenLocation::Address(served.address),
            Self::Terminal(pty) => ListenLocation::Path(pty.path.clone()),
        }
    }
}

/// The facts about the recorded run with which a new run is compared.
struct RecordedRun {
    /// The exit code, if it was one single run.
    exit: Option<i32>,
    /// The lines of the transcript in which a client logs in at a console: the user, and the masked password.
    logins: BTreeSet<usize>,
    /// The lines at which the log of an agent lacks what the device said, other than the prompt for the password.
    gaps: Vec<usize>,
}

impl RecordedRun {
    fn from_transcript(transcript: &Transcript) -> Self {
        let ends: Vec<Option<i32>> = transcript
            .events
            .iter()
            .filter_map(|event| match &event.kind {
                EventKind::Mark(mark) if mark.phase == ActionMark::END => Some(mark.exit),
                _ => None,
            })
            .collect();
        let exit = if let [exit] = ends.as_slice() { *exit } else { None };
        let logins = login::lines(&transcript.events);
        // The header is line 1, so the first event is line 2. A gap right before a line of the login is only its
        // prompt.
        let is_gap = |line: &usize| {
            let text = transcript.events[line - 2].extra.get("text");
            text.is_some_and(|text| text == LOG_GAP) && !logins.contains(&(line + 1))
        };
        let gaps = (2..transcript.events.len() + 2).filter(is_gap).collect();
        Self { exit, logins, gaps }
    }
}

async fn command(
    words: &[String],
    place: &ListenLocation,
    folder: Option<&Path>,
    signals: &mut ShutdownSignals,
) -> Result<std::process::ExitStatus, VerbError> {
    let mut words = place.substitute(words);
    if let Some(folder) = folder {
        words = stand_ins::substitute(&words, folder);
    }
    let command = client_command::prepare(&words, None, place.address(), folder)?;
    client_command::run(command, &words, signals).await
}

/// The result of a command that ran against the replay.
struct ClientRun {
    exit: i32,
    recorded: RecordedRun,
    /// Where the replay has listened. It is `None` for programs, which are reached through their stand-ins.
    place: Option<String>,
}

/// Prints where the run differs from the recorded one. `run` is `None` if the replay has served without a command.
///
/// A failed login makes everything after it differ, so it is explained and nothing more is compared.
fn report_differences(
    name: &str,
    device: &DeviceHandle,
    run: Option<ClientRun>,
) -> Result<ExitKind, VerbError> {
    let (outcome, events, owes_answer) = device
        .with(|device, _| (device.replay_outcome(), device.take_events(), device.next_wake().is_some()));
    let ReplayOutcome { mut divergences, answered, skipped, .. } = outcome.unwrap_or_default();
    // The recording of a refused login has no request to miss.
    let has_missed_requests = skipped > 0 || !divergences.is_empty();
    // Without a command, nobody has promised to go through the whole recording.
    if run.is_none() {
        divergences = device.with(|device, _| device.divergences().to_vec());
    }

    let mut exit = ExitKind::Success;
    // The first difference may be the user or the password that the client has typed at a console.
    if let (Some(first), Some(run)) = (divergences.first(), &run)
        && let Some(line) = first.line.filter(|line| run.recorded.logins.contains(line))
    {
        eprintln!("{name}:{line}:1: {}", harmless(&login::explain_console(&first.came)));
        return Ok(ExitKind::Findings);
    }
    for divergence in &divergences {
        exit = ExitKind::Findings;
        let place = divergence.line.map_or_else(|| name.to_owned(), |line| format!("{name}:{line}:1"));
        let at = divergence.at.as_secs_f64();
        eprintln!(
            "{place}: at {at:.6} s the client said {}; recorded is {}",
            harmless(&divergence.came),
            harmless(&divergence.expected)
        );
    }
    let Some(ClientRun { exit: exit_code, recorded, place }) = run else { return Ok(exit) };
    // The client has made no request in a session. Its login is blamed only if nothing else differs before that,
    // because a first request that differs is not counted either.
    if answered == 0 && has_missed_requests {
        if divergences.first().is_none_or(|first| first.kind == DivergenceKind::OtherLogin) {
            let end = match divergences.first() {
                Some(_) => LoginEnd::Refused,
                None if owes_answer => LoginEnd::Impatient,
                None => LoginEnd::Unknown,
            };
            eprintln!("{name}: {}", harmless(&login::explain(&events, place.as_deref(), end)));
        }
        return Ok(ExitKind::Findings);
    }
    if let Some(recorded_code) = recorded.exit
        && recorded_code != exit_code
    {
        exit = ExitKind::Findings;
        eprintln!("{name}: the command ended with exit code {exit_code}; recorded is {recorded_code}");
    }
    let has_failed = exit != ExitKind::Success || exit_code == 1;
    if has_failed && let Some(line) = recorded.gaps.first() {
        eprintln!(
            "{name}:{line}:1: the agent did not log what the device said here, so the replay cannot say it; if the agent \
             waits for that, record the dialogue with `fencelab record`"
        );
    }
    Ok(exit)
}
