//! Compares a console with recorded sessions: the login, the prompts, and the answers. It needs no marks.

mod client;
mod sessions;

use std::sync::Arc;

use fencelab_devices::{ConsoleCarrier, ConsoleFace, DeviceSpec, Power};
use fencelab_player::NamedTranscript;
use fencelab_player::trial::Trial;

use self::client::PlayedSession;
use self::sessions::ConsoleSession;
use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{Lacking, Switching, Version};
use super::dialogue::{self, Coverage, DialogueVerifier, PlayedPowers, quoted};
use super::wording::{self, FixedWording, is_same_prompt, prompt};
use crate::VerifyError;

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let carrier = ConsoleCarrier::from_protocol(&named.transcript.header.link.protocol);
    let consoles = spec.faces.iter().filter_map(|face| face.downcast_ref::<ConsoleFace>());
    // Prefer the console that has the recorded carrier.
    let Some(face) = consoles.min_by_key(|face| Some(face.carrier) != carrier) else {
        return Ok(None);
    };
    let mut comparison = Comparison::default();
    if let Some(carrier) = carrier.filter(|carrier| *carrier != face.carrier) {
        comparison.add_difference(
            Lacking,
            None,
            "the console's transport",
            carrier.name(),
            face.carrier.name(),
        );
    }
    let is_ssh = [carrier, Some(face.carrier)].contains(&Some(ConsoleCarrier::Ssh));
    let mut coverage = Coverage::default();
    for recording in &fencelab_player::console::sessions::sessions(&named.transcript) {
        let mut session = ConsoleSession::new(recording);
        if Trial::of(named) == Some(Trial::WrongLogin) {
            // The device is asked with the right password, so only the prompts of the login can agree.
            session.steps.clear();
        }
        let play =
            |spec, session: &ConsoleSession, powers| client::play(spec, face.carrier, &session.steps, powers);
        if recording.strokes.is_empty() {
            let idle = play(spec, &session, PlayedPowers::Held(Power::On));
            session.split_at_prompts(|text| !text.is_empty() && is_same_prompt(text, prompt(&idle.welcome)));
            comparison.add_note(
                "the login, because the client was not recorded; its commands are taken from the echo",
            );
        }

        if face.carrier.is_line() {
            let idle = client::play(spec, face.carrier, &[], PlayedPowers::Held(Power::On));
            if session.skip_way_back(prompt(&idle.welcome)) {
                comparison.add_note(
                    "the commands that leave the menu in which an earlier client left the serial line",
                );
            }
        }

        // A first play shows the prompts of the device, by which the recorded answers are aligned.
        let requests = session.steps.iter().map(|step| step.request.as_str());
        let spec = &dialogue::with_recorded_names(spec, requests, &mut comparison);
        let wording = FixedWording { power: &face.console.words, names: dialogue::plug_names(spec) };
        let played = client::play(spec, face.carrier, &session.steps, PlayedPowers::Held(Power::On));
        session.realign(&played.prompts());
        drop_cut_list(&mut session, &played, &wording, &mut comparison);
        compare_login(&session, &played, is_ssh, &mut comparison);
        compare_versions(&session, &played, &wording, &mut comparison);
        let followed = compare_prompts(&session, &played, &mut comparison);
        let recorded = &session.steps[..followed];
        let play = |powers: PlayedPowers<'_>| client::play(spec, face.carrier, recorded, powers).steps;
        let verifier =
            DialogueVerifier { recorded, wording: &wording, plugs: spec.plant.plugs.len(), play: &play };
        coverage.include(verifier.compare(&mut comparison));
    }
    dialogue::note_gaps(coverage, &mut comparison);
    Ok(Some(comparison))
}

/// Leaves out the last answer if it is a list in the middle of which the client has hung up.
fn drop_cut_list(
    session: &mut ConsoleSession,
    played: &PlayedSession,
    wording: &FixedWording<'_>,
    comparison: &mut Comparison,
) {
    let mut steps = session.steps.iter_mut().zip(&played.steps);
    let Some((step, played_step)) = steps.rfind(|(step, _)| !step.answer.is_empty()) else { return };
    // The list is cut off if it shows some powers, but fewer than the device's, and does not end at its
    // prompt.
    let shown = wording.powers(&step.answer).len();
    if !played_step.is_order
        && (1..wording.powers(&played_step.answer).len()).contains(&shown)
        && !is_same_prompt(prompt(&step.answer), prompt(&played_step.answer))
    {
        step.answer.clear();
        comparison.add_note("the last answer, which is cut off");
    }
}

fn compare_login(
    session: &ConsoleSession,
    played: &PlayedSession,
    is_ssh: bool,
    comparison: &mut Comparison,
) {
    let line = Some(session.line);
    match (&session.login, &played.login) {
        (Some(recorded), Some(emulated)) => {
            for ((expected, actual), what) in recorded.iter().zip(emulated).zip(["user", "password"]) {
                // A unit may put its name before the prompt, as in `host login:`.
                let without_host = if actual.ends_with("login:") {
                    expected.split_once(' ').map(|(_, rest)| rest)
                } else {
                    None
                };
                if expected.is_empty() {
                    comparison
                        .add_note(format!("the prompt for the {what}, which the recording does not have"));
                } else if is_same_prompt(expected, actual) || without_host == actual.rsplit(' ').next() {
                    comparison.add_agreement(Switching);
                } else {
                    comparison.add_difference(
                        Switching,
                        line,
                        &format!("the prompt for the {what}"),
                        quoted(expected),
                        quoted(actual),
                    );
                }
            }
        }
        // The prompt for the password may be that of the SSH client.
        (Some([_, password]), None) if !is_ssh => {
            comparison.add_difference(Switching, line, "the login", quoted(password), "no login");
        }
        (None, Some(_)) => comparison.add_note("the login, which the recording does not have"),
        _ => {}
    }
}

/// Compares the versions in the lines of the banner that both have.
fn compare_versions(
    session: &ConsoleSession,
    played: &PlayedSession,
    wording: &FixedWording<'_>,
    comparison: &mut Comparison,
) {
    for line in played.welcome.lines().filter(|line| !wording.fixed_words(line).is_empty()) {
        let actual = wording::versions(line);
        if !actual.is_empty()
            && let Some(recorded) = wording.find_line(&session.welcome, line)
        {
            let subject = format!("the banner `{}`", wording.fixed_words(line).join(" "));
            comparison.compare(Version, Some(session.line), &subject, &wording::versions(recorded), &actual);
        }
    }
}

/// Compares the prompt before each step. Returns the number of steps whose answers are worth comparing: after
/// several other prompts, the device is somewhere else than the recorded one.
fn compare_prompts(session: &ConsoleSession, played: &PlayedSession, comparison: &mut Comparison) -> usize {
    /// The number of prompts that may differ before the rest of a session is left out.
    const OTHER_PROMPTS: usize = 8;
    let texts = std::iter::once(&session.welcome).chain(session.steps.iter().map(|step| &step.answer));
    let mut differing = 0;
    for (index, ((step, before), actual)) in session.steps.iter().zip(texts).zip(played.prompts()).enumerate()
    {
        let expected = prompt(before);
        // The log of an agent ends a text where the agent's pattern ends, so the rest of a prompt may stand at
        // the start of the next answer.
        let is_split = !expected.is_empty()
            && actual.strip_prefix(expected).is_some_and(|rest| step.answer.starts_with(rest));
        if is_same_prompt(expected, actual) || is_split {
            comparison.add_agreement(Switching);
        } else if expected.is_empty() || actual.is_empty() && step.answer.is_empty() {
            comparison.add_note("prompts that the recording does not have");
        } else {
            comparison.add_difference(
                Switching,
                Some(step.line),
                "the prompt",
                quoted(expected),
                quoted(actual),
            );
            differing += 1;
            if differing == OTHER_PROMPTS {
                return index;
            }
        }
    }
    session.steps.len()
}
