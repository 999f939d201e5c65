//! Turns the measured delay of an order into a value for the draft and a note.

use std::time::Duration;

use toml_edit::Table;

use crate::escape::escape_controls;
use crate::follow::{DelayBounds, format_seconds};
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use crate::values::{IntoItem, TableEdits};
use fencelab_devices::Power;
use fencelab_devices::duration;

/// Returns the name of the switching to this power, as the subject of a sentence.
pub(crate) fn switching(power: Power) -> &'static str {
    match power {
        Power::On => "switching on",
        Power::Off => "switching off",
    }
}

/// Returns the value for the draft. If the bounds contradict each other it is the longest wait, because an
/// agent that copes with that copes with the others.
pub(crate) fn value(delay: &DelayBounds) -> Duration {
    let longest =
        || delay.after.as_ref().map_or(Duration::ZERO, |(time, _)| *time + Duration::from_millis(1));
    delay.estimate().unwrap_or_else(longest)
}

/// Adds a time to the key `delay` of `[plant]`.
pub(crate) fn set_delay(plant: &mut Table, key: &str, time: Duration) {
    plant["delay"][key] = time.into_item();
}

/// Adds a measured time to the key `delay` of `[plant]`, with a comment on the measurement.
pub(crate) fn add_delay(plant: &mut Table, key: &str, what: &str, delay: &DelayBounds) {
    set_delay(plant, key, value(delay));
    plant.explain("delay", &format!("{}.", sentence(what, delay).1));
}

/// Returns a sentence about the delay, and its certainty.
fn sentence(what: &str, delay: &DelayBounds) -> (Certainty, String) {
    match (&delay.after, &delay.within) {
        (None, None) => (
            Certainty::Unknown,
            format!(
                "the recordings do not show how long {what} takes, because the \
                state was not read after the power command"
            ),
        ),
        (after, Some((Duration::ZERO, _))) if after.as_ref().is_none_or(|(time, _)| time.is_zero()) => (
            Certainty::Unknown,
            format!("the recordings do not show how long {what} takes, because no time passes in them"),
        ),
        (None, Some((within, _))) => {
            (Certainty::Likely, format!("{what} takes at most {}", format_seconds(*within)))
        }
        (Some((after, _)), None) => (
            Certainty::Unknown,
            format!(
                "the recordings do not show how long {what} takes, because the last status query, {} after the command, still showed the old state",
                format_seconds(*after)
            ),
        ),
        (Some((after, _)), Some((within, _))) if delay.estimate().is_some() => (
            Certainty::Certain,
            format!("{what} takes between {} and {}", format_seconds(*after), format_seconds(*within)),
        ),
        (Some((after, _)), Some((within, _))) => (
            Certainty::Unknown,
            format!(
                "the time for {what} varies: once it took longer than {}, and once at most {}",
                format_seconds(*after),
                format_seconds(*within)
            ),
        ),
    }
}

/// Returns a note about the delay, with the value that the draft uses.
pub(crate) fn note(what: &str, delay: &DelayBounds) -> LearnNote {
    let (certainty, text) = sentence(what, delay);
    let text = format!("{text}; the draft uses {}", duration::format(value(delay)));
    LearnNote::new(certainty, "delay", text)
        .with_evidence(delay.after.iter().chain(&delay.within).map(|(_, place)| place))
}

/// Returns a note about the state that a plug shows while it switches to a power.
pub(crate) fn state_note(state: &str, power: Power, place: &EvidenceLine) -> LearnNote {
    let text = format!("the status is `{}` while the plug is {}", escape_controls(state), switching(power));
    LearnNote::new(Certainty::Likely, "delay", text).with_evidence([place])
}
