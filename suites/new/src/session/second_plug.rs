//! Finds where the agent names its plug, by calling it for a second one. Only the `status` of that plug is real.

use fencelab_devices::Power;
use fencelab_devices::protocol::ipmi::replay::is_bridged;
use fencelab_learn::NamedTranscript;
use fencelab_suites::draft_proof::{Observation, TRIAL};
use fencelab_suites::plug_trial::{self, SECOND_PLUG};

use super::Session;
use super::aim::made_up_name;
use crate::error::Error;
use crate::listing;
use crate::plug::ONLY_PLUG;
use crate::plug_places::PlugPlaces;
use crate::requests;

/// The most plugs whose status is asked to find one that is on.
const ASKED_LIMIT: usize = 3;

impl Session<'_> {
    /// Compares the calls for a plug that has just gone off and on with those for another one.
    pub(super) fn find_plug_places(&mut self, plug: &str) -> Result<PlugPlaces, Error> {
        let is_bridged = self.recordings.iter().any(|(_, transcript)| is_bridged(transcript));
        let is_bmc = self.caller.speaks_to_bmc() && !is_bridged;
        if plug == ONLY_PLUG || is_bmc || !plug_trial::is_harmless() || self.caller.is_interrupted() {
            return Ok(PlugPlaces::default());
        }

        let mut recordings = self.recordings.clone();
        let other_spare = self.plan.plugs.iter().find(|other| *other != plug).cloned();
        let second = match other_spare {
            Some(other) => {
                self.folder.notes.second_plug = self.plan.plugs.get(1).cloned();
                other
            }
            None => {
                let Some(second) = self.choose_second_plug(plug)? else { return Ok(PlugPlaces::default()) };
                second
            }
        };
        recordings.extend(self.second_status.clone());

        let named = recordings.into_iter().enumerate().map(|(index, (action, transcript))| NamedTranscript {
            name: format!("{index}-{action}.jsonl"),
            transcript,
        });
        let variables = self.options.variables.clone();
        let program = self.agent.absolute_program();

        let mut places = PlugPlaces::default();
        for [own, other] in plug_trial::dialogues(&program, variables, &Vec::from_iter(named), &second) {
            places.compare(&requests::read(&own), &requests::read(&other));
        }
        Ok(places)
    }

    /// Returns a plug that is on if `status` finds one, and saves its recording.
    ///
    /// By now, `status` has shown the spare plug both off and on, so it is known to switch nothing.
    fn choose_second_plug(&mut self, plug: &str) -> Result<Option<String>, Error> {
        let candidates = self.second_plug_candidates(plug);
        // A list may be incomplete, so the device is asked even if it seems to have one machine.
        let may_be_bmc = self.lists_one_machine() && !self.agent.is_plugin;
        let (real, unasked): (Vec<_>, Vec<_>) =
            candidates.into_iter().partition(|name| self.reads_state && *name != made_up_name(plug));
        // A made-up name has been tried already, or the user has ruled that out.
        let mut chosen = unasked.into_iter().next().filter(|_| !may_be_bmc);

        // A line of a list may be part of a log, so a name counts only if its `status` works.
        for name in real.iter().take(ASKED_LIMIT) {
            let status = self.status(name);
            let is_same_machine = may_be_bmc && self.status_requests.are_same(&status.requests(), name);
            if status.state() == Some(Power::On) && !is_same_machine {
                self.keep(status, Some(Power::On), Observation::default());
                self.second_status = self.recordings.pop();
                chosen = Some(name.clone());
                break;
            }
            if status.state() == Some(Power::Off) && !may_be_bmc {
                chosen.get_or_insert_with(|| name.clone());
            }
        }

        if let Some((_, transcript)) = &mut self.second_status {
            transcript.header.extra.insert(TRIAL.to_owned(), SECOND_PLUG.into());
        }
        self.folder.notes.second_plug.clone_from(&chosen);
        self.save(SECOND_PLUG, Vec::from_iter(self.second_status.clone()))?;
        Ok(chosen)
    }

    fn second_plug_candidates(&self, plug: &str) -> Vec<String> {
        let agent = self.agent;
        let list = self.list.as_deref().unwrap_or_default();
        let mut names = listing::other_names(list, plug);
        if names.is_empty() && self.options.missing_plug.as_deref() != Some("none") {
            names = neighbours(plug);
        }
        names.retain(|name| agent.check_serves(name).is_ok());
        names.sort_by_key(|name| is_number(name) != is_number(plug));
        names
    }
}

fn is_number(name: &str) -> bool {
    name.bytes().all(|byte| byte.is_ascii_digit())
}

/// The name of a plug that ends in a number, such as `db09`.
pub(super) struct NumberedName<'a> {
    stem: &'a str,
    pub(super) number: u32,
    width: usize,
}

impl<'a> NumberedName<'a> {
    pub(super) fn parse(plug: &'a str) -> Option<Self> {
        let stem = plug.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let digits = &plug[stem.len()..];
        let width = if digits.starts_with('0') { digits.len() } else { 1 };
        Some(Self { stem, number: digits.parse().ok()?, width })
    }

    /// Spells another number in the same way.
    pub(super) fn with_number(&self, number: u32) -> String {
        format!("{}{number:0width$}", self.stem, width = self.width)
    }
}

/// Returns the names after and before a plug, or else a made-up one.
fn neighbours(plug: &str) -> Vec<String> {
    if let Some(name) = NumberedName::parse(plug) {
        let numbers = [name.number.checked_add(1), name.number.checked_sub(1).filter(|before| *before > 0)];
        return numbers.into_iter().flatten().map(|number| name.with_number(number)).collect();
    }

    if let [letter] = plug.as_bytes()
        && letter.is_ascii_alphabetic()
    {
        let letters = [letter + 1, letter - 1].into_iter().filter(u8::is_ascii_alphabetic);
        return letters.map(|letter| char::from(letter).to_string()).collect();
    }
    vec![made_up_name(plug)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_neighbour_is_spelt_like_its_plug() {
        assert_eq!(neighbours("1"), ["2"]);
        assert_eq!(neighbours("fc1/10"), ["fc1/11", "fc1/9"]);
        assert_eq!(neighbours("db09"), ["db10", "db08"]);
        assert_eq!(neighbours("A"), ["B"]);
        assert_eq!(neighbours("web"), ["nosuchplug"]);
    }
}
