//! Adds to a draft what experiments with its agent have shown.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::{LeftOut, Power};

use crate::description::{amend, state};
use crate::device::{LearnedDevice, NamedTranscript, StateWords, acts_of};
use crate::dialogue::words::usual_meaning;
use crate::escape::escape_controls;
use crate::note::{Certainty, LearnNote};
use crate::values::{list, table};

/// The faces whose states are words in a text.
const TEXT_FACES: [&str; 3] = ["http", "console", "command"];
/// The path of the table `provenance`.
const PROVENANCE: &[&str] = &["device", "provenance"];
/// The name of the state that no agent knows.
const UNKNOWN: &str = "unknown";

/// A further state for a draft.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TriedState {
    /// The text in the place of the state.
    pub shows: String,
    /// Whether the rest of each answer is that of a plug that is on. Otherwise the state is neither on nor off.
    pub is_on: bool,
}

impl TriedState {
    /// Returns its name in faults.
    #[must_use]
    pub fn name(&self) -> String {
        let words =
            self.shows.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        if self.is_on { "tried".to_owned() } else { Vec::from_iter(words).join("-").to_lowercase() }
    }
}

impl StateWords {
    /// Returns whether they plainly mean the opposite. The marks come from the agent, which then has it wrong.
    #[must_use]
    pub fn are_swapped(&self) -> bool {
        usual_meaning(&self.on) == Some(Power::Off) && usual_meaning(&self.off) == Some(Power::On)
    }

    /// Returns a third value of the same type, if the states are no words. A word would break an answer in JSON.
    #[must_use]
    pub fn third_value(&self) -> Option<String> {
        let (on, off) = (self.on.as_str(), self.off.as_str());
        if let (Ok(on), Ok(off)) = (on.parse::<u32>(), off.parse::<u32>()) {
            return (7..).find(|number| ![on, off].contains(number)).map(|number| number.to_string());
        }
        if on.parse::<bool>().is_ok() && off.parse::<bool>().is_ok() {
            return Some("null".to_owned());
        }
        self.third_hex_value()
    }

    /// Such a number may have a bit for each plug, so the bits in which on and off differ stay as they are for on.
    fn third_hex_value(&self) -> Option<String> {
        let parse = |text: &str| u32::from_str_radix(text.trim_start_matches("0x"), 16).ok();
        let (on, off) = (parse(&self.on)?, parse(&self.off)?);
        let third = on ^ 1_u32.checked_shl((on ^ off).trailing_ones())?;

        let digits = self.on.trim_start_matches("0x");
        let (prefix, width) = (self.on.strip_suffix(digits)?, digits.len());
        let is_upper = [&self.on, &self.off].iter().any(|text| text.contains(char::is_uppercase));
        Some(if is_upper { format!("{prefix}{third:0width$X}") } else { format!("{prefix}{third:0width$x}") })
    }
}

impl LearnedDevice {
    /// Returns the words for on and off, if the draft is a console, a web server or a program.
    #[must_use]
    pub fn state_words(&self) -> Option<StateWords> {
        let (_, face) = self.text_face()?;
        let word = |power: &str| Some(face.get("words")?.get(power)?.as_str()?.to_owned());
        Some(StateWords { on: word("on")?, off: word("off")? })
    }

    /// Returns whether a console switches at a command that leads to another prompt, which may be a question.
    #[must_use]
    pub fn switches_before_question(&self) -> bool {
        let Some((_, face)) = self.text_face() else { return false };
        let modes = || entries(&face, "mode");
        let is_question = |name: &toml::Value| {
            let mut answers =
                modes().filter(|it| it.get("name") == Some(name)).flat_map(|it| entries(it, "command"));
            answers.any(|it| {
                let is_typed = it.get("match").and_then(toml::Value::as_str).is_some_and(|it| !it.is_empty());
                is_typed && it.get("harmless").and_then(toml::Value::as_bool) == Some(false)
            })
        };
        let mut commands = modes().flat_map(|mode| entries(mode, "command"));
        commands.any(|it| it.get("orders").is_some() && it.get("go").is_some_and(is_question))
    }

    /// Returns the lists that the draft answers wrongly, or `None` if it gets anything else about the power wrong.
    #[must_use]
    pub fn wrong_lists(&self, transcripts: &[NamedTranscript]) -> Option<Vec<LeftOut>> {
        let grave = self.proof.differences.iter().filter(|difference| difference.power);
        let is_in_list = |file: &str| {
            let named = transcripts.iter().find(|named| named.name == file);
            named.map(acts_of).is_some_and(|acts| !acts.is_empty() && acts.iter().all(|act| act.is_listing()))
        };
        let all_in_lists = grave.clone().all(|difference| is_in_list(&difference.place.file));
        all_in_lists.then(|| Vec::from_iter(grave.take(1).map(|_| LeftOut::ListStatus)))
    }

    /// Says in the description which cases it cannot judge.
    pub fn leave_out(&mut self, parts: &[LeftOut]) {
        let parts = BTreeSet::from_iter(parts.iter().copied());
        if !parts.is_empty() {
            amend(&mut self.toml, PROVENANCE, "left-out", list(parts.iter().map(|part| part.name())));
        }
        Arc::make_mut(&mut self.spec).provenance.left_out = parts.into_iter().collect();
    }

    /// Says in the description that the agent reads the state where the draft shows it, and from no fixed text.
    pub fn note_proved_state(&mut self) {
        amend(&mut self.toml, PROVENANCE, "state-proved", true);
        amend(&mut self.toml, &[], "format", "1.1");
    }

    /// Adds something that an experiment has shown, for those who read the output and those who read the description.
    pub fn add_remark(&mut self, about: &'static str, text: String) {
        self.toml = format!("# Note: {}.\n{}", escape_controls(&text), self.toml);
        self.notes.push(LearnNote::new(Certainty::Unknown, about, text));
    }

    /// Returns the description with further states. None has a source, so they make an agent only possibly unsafe.
    #[must_use]
    pub fn with_states(&self, states: &[TriedState]) -> String {
        let (Some((face_name, face)), Some(words)) = (self.text_face(), self.state_words()) else {
            return self.toml.clone();
        };
        let third = words.third_value();
        if states.is_empty() && third.is_none() {
            return self.toml.clone();
        }

        let mut tables = Vec::new();
        let mut add = |name: &str, means: &str, shows: &str, source: &str| {
            tables.push(state(name, means, table! { "shows" => shows }, source));
        };
        if face.get("state").is_none() {
            add("power-on", "on", &words.on, "the recordings");
            add("power-off", "off", &words.off, "the recordings");
        }
        // The fault `state-unknown` shows the first state that is neither on nor off.
        add(UNKNOWN, "neither", third.as_deref().unwrap_or("Unknown"), "made up");

        let mut faults = vec![format!("state({UNKNOWN})")];
        for state in states.iter().filter(|state| state.name() != UNKNOWN) {
            add(
                &state.name(),
                if state.is_on { "on" } else { "neither" },
                &state.shows,
                "a constant of the agent",
            );
            faults.push(format!("state({})", state.name()));
        }

        let mut description = self.toml.clone();
        amend(&mut description, PROVENANCE, "unconfirmed", list(faults));
        amend(&mut description, &["face", face_name], "state", tables);
        description
    }

    pub(crate) fn text_face(&self) -> Option<(&'static str, toml::Value)> {
        let description: toml::Table = self.toml.parse().ok()?;
        TEXT_FACES.into_iter().find_map(|name| Some((name, description.get("face")?.get(name)?.clone())))
    }
}

fn entries<'a>(table: &'a toml::Value, key: &str) -> impl Iterator<Item = &'a toml::Value> + use<'a> {
    table.get(key).and_then(toml::Value::as_array).into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_third_state_among_hexadecimal_numbers_is_one_too() {
        for (on, off, third) in
            [("0x01", "0x00", Some("0x03")), ("FF", "FB", Some("FE")), ("ON", "OFF", None)]
        {
            let words = StateWords { on: on.to_owned(), off: off.to_owned() };
            assert_eq!(words.third_value().as_deref(), third);
        }
    }
}
