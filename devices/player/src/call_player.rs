//! Makes recorded calls of an emulated device in virtual time, and reduces answers to what does not vary from run to run.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::protocol::command::recorded::RecordedCall;
use fencelab_devices::{CommandFace, Device, DeviceSpec};
use fencelab_wire::command::{CommandAnswer, CommandMessage};

/// A program may take this much longer than the recorded one.
const PATIENCE: Duration = Duration::from_secs(60);

/// The number of digits from which a word is taken for a time, an address or a counter, and not for a state.
const VARYING_DIGITS: usize = 3;

/// Returns a device whose programs accept masked logins, and the index of their endpoint.
pub fn without_login(spec: &DeviceSpec) -> Option<(DeviceSpec, usize)> {
    let index = spec.faces.iter().position(|face| !face.programs().is_empty())?;
    let mut open = spec.clone();
    if let Some(face) = spec.faces[index].downcast_ref::<CommandFace>() {
        open.faces[index] = Arc::new(face.without_login());
    }
    Some((open, index))
}

/// A client that calls the programs of an emulated device, in virtual time.
pub struct CallPlayer {
    /// The emulated device.
    pub device: Device,
    /// The index of the endpoint.
    index: usize,
    now: Duration,
}

impl CallPlayer {
    /// Returns a client of this device.
    pub fn new(device: Device, index: usize) -> Self {
        Self { device, index, now: Duration::ZERO }
    }

    /// Returns the time at which a call is made: the recorded one, unless the call before it has taken longer.
    pub fn time_of(&self, recorded: &RecordedCall) -> Duration {
        self.now.max(recorded.at)
    }

    /// Makes a recorded call, and returns its answer.
    pub fn ask(&mut self, recorded: &RecordedCall) -> Option<CommandAnswer> {
        let peer = SocketAddr::from(([192, 0, 2, 1], 1));
        self.now = self.time_of(recorded);
        let deadline = self
            .now
            .max(recorded.answer.as_ref().map_or(self.now, |(ended, _)| *ended))
            .saturating_add(PATIENCE);
        self.device.connect(self.now, self.index, peer, None);
        self.device.handle(self.now, self.index, peer, &recorded.call.to_line());
        let answer = loop {
            if let Some(output) = self.device.take_output_for(self.now, self.index).first() {
                break CommandAnswer::from_line(&output.bytes);
            }
            match self.device.next_wake_for(self.index).filter(|wake| *wake > self.now && *wake <= deadline) {
                Some(wake) => self.now = wake,
                None => break None,
            }
        };
        self.device.handle(self.now, self.index, peer, &[]);
        answer
    }
}

/// Returns an answer in one line.
pub fn describe(answer: Option<&CommandAnswer>) -> String {
    answer.map_or_else(|| "no answer".to_owned(), ToString::to_string)
}

/// Returns the exit code and the words of an answer, followed by an empty word that marks its end.
///
/// A word with many digits, such as a time, loses its digits. It keeps them if it contains the name of a
/// plug, or if it consists only of zeros and ones.
pub fn fixed_words(answer: &CommandAnswer, plugs: &[&str]) -> Vec<String> {
    let without_varying_digits = |word: &str| {
        let varies = word.matches(|letter: char| letter.is_ascii_digit()).count() >= VARYING_DIGITS
            && !plugs.iter().any(|plug| plug.len() >= VARYING_DIGITS && word.contains(plug))
            // Digits for several plugs may stand side by side.
            && word.contains(|letter| !matches!(letter, '0' | '1'));
        if varies { word.replace(|letter: char| letter.is_ascii_digit(), "") } else { word.to_owned() }
    };
    let words =
        answer.stdout.split_whitespace().chain(answer.stderr.split_whitespace()).map(without_varying_digits);
    [format!("exit {}", answer.exit)].into_iter().chain(words).chain([String::new()]).collect()
}
