//! Checks a console against the recordings by typing every recorded line again, in virtual time.

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use crate::console::model::KnownPowers;
use crate::console::player::{ConsolePlayer, with_lab_login};
use crate::console::read::{ConsoleEvidence, DialogueStep, ParsedSession};
use crate::device::EvidenceCheck;
use crate::dialogue::words;
use crate::difference::AnswerDifference;
use crate::difference::changes;
use crate::rehearsal;
use crate::story::EvidenceLine;
use fencelab_devices::ConsoleFace;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device};

/// Types the recorded lines, and compares the answers. Each recording starts with its known powers.
pub(super) fn prove(spec: &Arc<DeviceSpec>, read: &ConsoleEvidence, starts: &[KnownPowers]) -> EvidenceCheck {
    let mut proof = EvidenceCheck::default();
    let words = spec.endpoint::<ConsoleFace>().map(|(_, face)| face.console.words.clone());
    let words = words.map(|words| [words.on, words.off]).unwrap_or_default();
    let spec = without_line_time(spec);
    let mut verifier = ConsoleVerifier {
        player: new_player(&spec),
        read,
        words: &words,
        proof: &mut proof,
        has_failed_text: false,
    };
    for (file, powers) in starts.iter().enumerate() {
        let mut visits = read.visits.iter().filter(|visit| visit.file == file).peekable();
        let Some(first) = visits.peek() else { continue };
        if first.resumes() {
            verifier.player.resume(first.carrier);
        } else {
            verifier.player = new_player(&spec);
        }

        let start = verifier.player.now;
        for (plug, power) in powers {
            verifier.player.device.plant_mut().set(start, plug, *power);
        }
        visits.for_each(|visit| verifier.visit(visit, start));
    }
    proof
}

fn new_player(spec: &Arc<DeviceSpec>) -> ConsolePlayer {
    ConsolePlayer::new(Device::new(Arc::clone(spec), &Credentials::default(), 1))
}

/// Makes the serial line of a device so fast that each input can be typed at its recorded time. The speed that
/// a recording names need not be the true one, as with a console on USB.
fn without_line_time(spec: &DeviceSpec) -> Arc<DeviceSpec> {
    let mut spec = spec.clone();
    for face in &mut spec.faces {
        if let Some(mut fast) = face.downcast_ref::<ConsoleFace>().filter(|it| it.carrier.is_line()).cloned()
        {
            Arc::make_mut(&mut fast.console).line.speed = 100_000_000;
            *face = Arc::new(fast);
        }
    }
    Arc::new(spec)
}

/// A client that types recorded sessions at an emulated console, and collects the differences.
struct ConsoleVerifier<'a> {
    player: ConsolePlayer,
    read: &'a ConsoleEvidence,
    /// The words for on and off.
    words: &'a [String; 2],
    proof: &'a mut EvidenceCheck,
    /// Whether a text that cannot be made has been reported.
    has_failed_text: bool,
}

impl ConsoleVerifier<'_> {
    /// Plays a session of a recording that began at `start` by the device's clock.
    fn visit(&mut self, visit: &ParsedSession, start: Duration) {
        let steps: Vec<&DialogueStep> = visit.login.iter().chain(&visit.steps).collect();
        self.player.wait_until(steps.first().map_or(start, |step| start + step.at));
        let Some(greeting) = self.player.connect(visit.carrier) else { return };
        let (eol, is_line) = (self.read.manner.eol, visit.carrier.is_line());
        if !is_line && !visit.waits_for_enter {
            let greeting = greeting.replace(eol, "\n");
            self.compare(&visit.opened, "a connection", &visit.greeting, &greeting, self.is_turning());
        }

        for (index, step) in steps.iter().enumerate() {
            self.player.wait_until(start + step.at);
            // The step before the password is the name, and the lab's user has another than the recorded one.
            let typed =
                if index + 2 == visit.login.len() { Credentials::default().user } else { step.typed.clone() };
            let output = self.player.send(&typed, step.is_key).replace(eol, "\n");
            let output = if self.read.manner.echo { without_echo(&typed, &output) } else { output };

            // It is chance whether a goodbye arrives when the agent disconnects at once.
            let is_last = index + 1 == steps.len() && (is_line || !step.ends);
            let compared = if is_last && output.starts_with(&step.output) { &step.output } else { &output };
            self.compare(&step.place, &step.typed, &step.output, compared, self.is_turning());
        }
    }

    /// Returns whether a plug is switching, so that what is shown depends on the timing.
    fn is_turning(&self) -> bool {
        self.player.device.plant().plugs().iter().any(fencelab_devices::Plug::is_turning)
    }

    /// Returns whether two answers show different powers, which they do if the word for on or for off occurs
    /// more often in the differing lines of one than in those of the other.
    fn differs_in_power(&self, recorded: &str, learnt: &str) -> bool {
        let changes = changes(recorded, learnt);
        let count = |sign: char, word: &String| {
            let lines = changes.iter().filter(|(side, _)| *side == sign);
            // A digit must not be found within a number.
            let occurrences = |line: &String| match word.parse::<u32>() {
                Ok(_) => words::split(line).iter().filter(|other| other.text == word).count(),
                Err(_) => line.matches(word.as_str()).count(),
            };
            lines.map(|(_, line)| occurrences(line)).sum::<usize>()
        };
        // One recorded line with a third state says nothing against the power that the draft shows in its place.
        let is_third_state = matches!(changes.as_slice(), [('-', _), ('+', _)])
            && self.words.iter().all(|word| count('-', word) == 0);
        !is_third_state
            && self.words.iter().any(|word| !word.is_empty() && count('-', word) != count('+', word))
    }

    fn compare(
        &mut self,
        place: &EvidenceLine,
        request: &str,
        recorded: &str,
        learnt: &str,
        is_turning: bool,
    ) {
        self.proof.asked += 1;
        if let Some(learnt) = rehearsal::text_error(&self.player.device)
            && !self.has_failed_text
        {
            self.has_failed_text = true;
            let (place, request, recorded) = (place.clone(), request.to_owned(), "an answer".to_owned());
            self.proof.differences.push(AnswerDifference { place, request, recorded, learnt, power: true });
            return;
        }
        if recorded == learnt {
            self.proof.agreed += 1;
            return;
        }
        self.proof.differences.push(AnswerDifference {
            place: place.clone(),
            request: request.to_owned(),
            recorded: recorded.to_owned(),
            learnt: learnt.to_owned(),
            power: !is_turning && self.differs_in_power(recorded, learnt),
        });
    }
}

/// Removes the echo from an answer, or the mask characters after a password.
fn without_echo(typed: &str, output: &str) -> String {
    if typed == PLACEHOLDER {
        return output.split_once('\n').map_or(output, |(_, rest)| rest).to_owned();
    }
    let echo = format!("{}\n", with_lab_login(typed));
    output.strip_prefix(&echo).unwrap_or(output).to_owned()
}
