//! Types a recorded session at an emulated console, in virtual time.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::protocol::console::EnterKey;
use fencelab_devices::{ConsoleFace, Credentials, Device, DeviceSpec, RequestOutcome};
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::telnet::{Config, Telnet};

use crate::verify::dialogue::{self, PlayedPowers, PlayedStep, RecordedStep};
use crate::verify::wording::{plain, prompt};

/// A client waits this long for more output.
const PATIENCE: Duration = Duration::from_secs(15);
/// The pause of a client before it answers a prompt of the login.
const PAUSE: Duration = Duration::from_secs(1);
/// Longer pauses of a recording are shortened to this, so that the session does not end for being idle.
const PAUSE_MAX: Duration = Duration::from_secs(50);

/// What an emulated console said in one session.
pub(super) struct PlayedSession {
    /// The prompts for the user and for the password, if the device has asked. The first may be empty.
    pub(super) login: Option<[String; 2]>,
    /// All that it said up to the first prompt for a command.
    pub(super) welcome: String,
    pub(super) steps: Vec<PlayedStep>,
}

impl PlayedSession {
    /// Returns the prompt before each step, and the last one.
    pub(super) fn prompts(&self) -> Vec<&str> {
        let texts = std::iter::once(&self.welcome).chain(self.steps.iter().map(|step| &step.answer));
        texts.map(|text| prompt(text)).collect()
    }
}

/// A client of one emulated console.
struct ConsoleClient<'a> {
    device: Device,
    /// The index of the endpoint.
    index: usize,
    face: &'a ConsoleFace,
    telnet: Telnet,
    now: Duration,
}

/// When a step was typed, by each of the two clocks.
struct StepTimes {
    recorded: Duration,
    emulated: Duration,
}

fn peer() -> SocketAddr {
    SocketAddr::from(([192, 0, 2, 1], 40_000))
}

/// Logs in to a new device as the lab's user, and types the steps with their recorded pauses.
pub(super) fn play(
    spec: &Arc<DeviceSpec>,
    (index, face): (usize, &ConsoleFace),
    steps: &[RecordedStep],
    powers: PlayedPowers<'_>,
) -> PlayedSession {
    let telnet = Telnet::new(Config::client());
    let mut client = ConsoleClient { device: powers.device(spec), index, face, telnet, now: Duration::ZERO };
    let mut session = client.log_in();
    client.device.take_events();
    let mut previous: Option<StepTimes> = None;
    for step in steps {
        if let Some(previous) = &previous {
            let pause = step.at.saturating_sub(previous.recorded).min(PAUSE_MAX);
            client.now = client.now.max(previous.emulated + pause);
        }
        previous = Some(StepTimes { recorded: step.at, emulated: client.now });
        session.steps.push(client.step(step, powers));
    }
    session
}

impl ConsoleClient<'_> {
    fn log_in(&mut self) -> PlayedSession {
        let Credentials { user, password, .. } = Credentials::default();
        let device_prompts = self.device.prompts_for_login(self.index);
        self.device.connect(self.now, self.index, peer(), (!device_prompts).then_some(&user));
        let mut welcome = self.receive();
        if self.face.carrier.is_line() {
            welcome += &self.send("");
        }
        let mut login = None;
        if device_prompts
            && let Some(asked) = &self.face.console.login
            && asked.password.is_some()
        {
            let user_prompt =
                if asked.user.is_some() { self.answer_prompt(&mut welcome, &user) } else { String::new() };
            let password_prompt = self.answer_prompt(&mut welcome, &password);
            login = Some([user_prompt, password_prompt]);
        }
        self.now += PAUSE;
        PlayedSession { login, welcome, steps: Vec::new() }
    }

    /// Answers the prompt at the end of `welcome`, and appends what the device says then. Returns that prompt.
    fn answer_prompt(&mut self, welcome: &mut String, answer: &str) -> String {
        let asked = prompt(welcome).to_owned();
        self.now += PAUSE;
        welcome.push_str(&self.send(answer));
        asked
    }

    fn step(&mut self, step: &RecordedStep, powers: PlayedPowers<'_>) -> PlayedStep {
        let orders = powers.begin_step(&mut self.device, self.now);
        let was_turning = dialogue::is_turning(&self.device);
        let last_log_number = |device: &Device| device.requests().last().map(|log| log.number);
        let log_number_before = last_log_number(&self.device);
        let answer = if step.is_key {
            self.device.handle(self.now, self.index, peer(), step.request.as_bytes());
            self.receive()
        } else {
            self.send(&with_lab_login(&step.request))
        };
        let is_unknown = last_log_number(&self.device) != log_number_before
            && self.device.requests().last().is_some_and(|log| log.outcome == RequestOutcome::Unknown);
        PlayedStep { is_unknown, ..PlayedStep::observe(&mut self.device, orders, was_turning, answer) }
    }

    fn send(&mut self, line: &str) -> String {
        let mut bytes = line.as_bytes().to_vec();
        bytes.push(if self.face.console.enter == EnterKey::Lf { b'\n' } else { b'\r' });
        self.device.handle(self.now, self.index, peer(), &bytes);
        self.receive()
    }

    /// Takes the output until the device has no more to say.
    fn receive(&mut self) -> String {
        let mut bytes = Vec::new();
        let mut time = self.now;
        loop {
            for output in self.device.take_output_for(time, self.index) {
                bytes.extend(self.telnet.receive(&output.bytes).data);
                self.now = time;
            }
            match self.device.next_wake_for(self.index) {
                Some(wake) if wake > time && wake <= self.now + PATIENCE => time = wake,
                _ => break,
            }
        }
        self.now = self.now.max(time);
        plain(&String::from_utf8_lossy(&bytes))
    }
}

/// Puts the lab's login into a line that has a masked password, as in `login USER PASSWORD`.
fn with_lab_login(line: &str) -> String {
    let Credentials { user, password, .. } = Credentials::default();
    match line.split(' ').collect::<Vec<_>>().as_slice() {
        [command, _, PLACEHOLDER] => format!("{command} {user} {password}"),
        _ => line.replace(PLACEHOLDER, &password),
    }
}
