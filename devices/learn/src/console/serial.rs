//! Makes the visits to a serial line look like sessions over a network.
//!
//! A serial line has one permanent session. A client gets no greeting, presses Enter to see where it is, and may
//! find the login of its predecessor. After a logout the device starts again, and does not hang up.

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::{EventKind, Transcript};
use fencelab_wire::serial::Line;

use crate::console::orders::is_logout;
use crate::console::read::{DialogueStep, ParsedSession, clearest_login, split};

/// Returns the settings with which a line was recorded.
pub(super) fn settings(transcript: &Transcript) -> Option<Line> {
    transcript.events.iter().find_map(|event| match &event.kind {
        EventKind::Open(details) => details.get("line")?.as_str()?.parse().ok(),
        _ => None,
    })
}

/// Finds the logouts, and gives each visit without a login the prompt at which it began.
pub(super) fn join(visits: &mut [ParsedSession]) {
    let with_login = clearest_login(visits);
    let login_prompt = with_login.map(|visit| split(&visit.greeting).1.to_owned());
    let top_prompt = with_login.and_then(|visit| visit.login.last()).map(|step| step.prompt().to_owned());
    let mut left_at: Option<String> = None;
    for visit in visits.iter_mut().filter(|visit| visit.carrier.is_line()) {
        if visit.resumes() && split(&visit.greeting).1.is_empty() {
            visit.greeting = left_at.take().unwrap_or_else(|| first_screen(&visit.steps));
            // A client that logs out at once sees no other prompt than that of the login.
            if login_prompt.as_deref() == Some(split(&visit.greeting).1) {
                visit.greeting = top_prompt.clone().unwrap_or_default();
            }
        }

        drop_wakes_after_logout(&mut visit.steps, login_prompt.as_deref());
        let Some((last, earlier)) = visit.steps.split_last_mut() else { continue };
        let before = earlier.last().or(visit.login.last()).map_or(&visit.greeting, |step| &step.output);
        finish(last, split(before).1, login_prompt.as_deref());
        left_at = (!last.ends).then(|| last.prompt().to_owned());
    }
}

/// Removes the keys that a client has pressed at the prompt for the login, before it left.
fn drop_wakes_after_logout(steps: &mut Vec<DialogueStep>, login_prompt: Option<&str>) {
    let is_wake = |step: &DialogueStep| step.is_key || ["", PLACEHOLDER].contains(&step.typed.as_str());
    if let Some(last) = steps.iter().rposition(|step| !is_wake(step))
        && login_prompt.is_some_and(|prompt| !prompt.is_empty() && prompt == steps[last].prompt())
    {
        steps.truncate(last + 1);
    }
}

/// Returns what the client would have seen if it had been there earlier. Enter repeats that.
fn first_screen(steps: &[DialogueStep]) -> String {
    match steps.first() {
        Some(step) if step.typed.is_empty() && !step.prompt().is_empty() => step.output.clone(),
        _ => {
            steps.iter().map(DialogueStep::prompt).find(|prompt| !prompt.is_empty()).unwrap_or("").to_owned()
        }
    }
}

/// Decides where the last line of a visit has left the session. A client may leave before the prompt comes.
fn finish(last: &mut DialogueStep, typed_at: &str, login_prompt: Option<&str>) {
    let lacks_prompt = last.prompt().is_empty() || !last.has_echo && last.typed.starts_with(&last.output);
    last.ends |= if lacks_prompt { is_logout(&last.typed) } else { login_prompt == Some(last.prompt()) };

    if last.ends {
        last.output = last.text().to_owned();
    } else if lacks_prompt || typed_at.starts_with(last.prompt()) {
        last.output = format!("{}{typed_at}", last.text());
    }
}
