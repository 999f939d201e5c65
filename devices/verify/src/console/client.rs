//! Types a recorded session at an emulated console, in virtual time.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{ConsoleCarrier, Device, DeviceSpec, RequestOutcome};
use fencelab_player::console::player::ConsolePlayer;

use crate::dialogue::{self, PlayedPowers, PlayedStep, RecordedStep};
use crate::wording::{plain, prompt};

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

/// When a step was typed, by each of the two clocks.
struct StepTimes {
    recorded: Duration,
    emulated: Duration,
}

/// Logs in to a new device as the lab's user, and types the steps with their recorded pauses.
pub(super) fn play(
    spec: &Arc<DeviceSpec>,
    carrier: ConsoleCarrier,
    steps: &[RecordedStep],
    powers: PlayedPowers<'_>,
) -> PlayedSession {
    let mut client = ConsolePlayer::new(powers.device(spec));
    let mut session = log_in(&mut client, carrier);
    client.device.take_events();
    let mut previous: Option<StepTimes> = None;
    for step in steps {
        if let Some(previous) = &previous {
            let pause = step.at.saturating_sub(previous.recorded).min(PAUSE_MAX);
            client.wait_until(previous.emulated + pause);
        }
        previous = Some(StepTimes { recorded: step.at, emulated: client.now });
        session.steps.push(play_step(&mut client, step, powers));
    }
    session
}

fn log_in(client: &mut ConsolePlayer, carrier: ConsoleCarrier) -> PlayedSession {
    let mut welcome = plain(&client.connect(carrier).unwrap_or_default());
    append(&mut welcome, &client.wake());

    let mut prompts = Vec::new();
    for answer in client.log_in() {
        prompts.push(prompt(&welcome).to_owned());
        append(&mut welcome, &answer);
    }
    let login = prompts.pop().map(|password| [prompts.pop().unwrap_or_default(), password]);
    PlayedSession { login, welcome, steps: Vec::new() }
}

/// Appends an answer on a new line. Without an echo, nothing else sets two prompts apart.
fn append(text: &mut String, answer: &str) {
    if !answer.is_empty() && !answer.contains('\n') {
        text.push('\n');
    }
    text.push_str(&plain(answer));
}

fn play_step(client: &mut ConsolePlayer, step: &RecordedStep, powers: PlayedPowers<'_>) -> PlayedStep {
    let orders = powers.begin_step(&mut client.device, client.now);
    let was_turning = dialogue::is_turning(&client.device);
    let log_number_before = last_log_number(&client.device);
    let answer = plain(&client.send(&step.request, step.is_key));

    let is_unknown = last_log_number(&client.device) != log_number_before
        && client.device.requests().last().is_some_and(|log| log.outcome == RequestOutcome::Unknown);
    PlayedStep { is_unknown, ..PlayedStep::observe(&mut client.device, orders, was_turning, answer) }
}

fn last_log_number(device: &Device) -> Option<u64> {
    device.requests().last().map(|log| log.number)
}
