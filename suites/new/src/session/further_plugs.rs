//! Notices a power command that names a further plug in the same request, as `off 3,6` does.
//!
//! The form of a request only gives a suspicion, because the 6 may be a delay. So the device is asked for that plug.

use fencelab_devices::Power;
use fencelab_suites::check::further_plugs::{PlugPeer, find_peers, has_word, is_same_kind, last_word};
use fencelab_suites::plug_trial;

use super::Session;
use super::aim::made_up_name;
use crate::error::Error;
use crate::listing;
use crate::plug_places::PlugPlaces;
use crate::requests::SentRequest;

/// The most plugs whose status is asked after one command.
const ASKED_LIMIT: usize = 4;

/// A word of a power command that may name a further plug.
pub(super) struct Suspect {
    peer: PlugPeer,
    /// The name by which the agent would know that plug, if that can be told.
    name: Option<String>,
    request: SentRequest,
}

impl Suspect {
    fn accuse(&self, plug: &str, why: &str) -> Error {
        let words = format!(
            "ANOTHER PLUG MAY HAVE CHANGED STATE (right-plug): a power command for plug {plug} also names plug {}:{}\n\
             {why} Check every plug that this command names, and restore it yourself. Then fix the agent.",
            self.name.as_ref().unwrap_or(&self.peer.word),
            self.request.quote()
        );
        Error::Findings(words)
    }
}

impl Session<'_> {
    /// Returns the suspects of a call that now have the state to which it has switched its plug. A list needs no help.
    pub(super) fn find_companions(&mut self, plug: &str, call: &[SentRequest], state: Power) -> Vec<Suspect> {
        if self.watch.is_some() {
            return Vec::new();
        }
        let mut suspects =
            self.find_suspects(plug, &self.status_requests.commands(call, &[]), &PlugPlaces::default(), &[]);
        suspects.truncate(ASKED_LIMIT);
        suspects.retain(|it| it.name.as_ref().is_some_and(|name| self.status(name).state() == Some(state)));
        suspects
    }

    /// Fails if one of these plugs has returned to this state together with the spare plug.
    pub(super) fn check_companions(
        &mut self,
        plug: &str,
        suspects: &[Suspect],
        state: Power,
    ) -> Result<(), Error> {
        let follows =
            |it: &&Suspect| it.name.as_ref().is_some_and(|name| self.status(name).state() == Some(state));
        let Some(suspect) = suspects.iter().find(follows) else { return Ok(()) };
        Err(suspect.accuse(plug, &format!("That plug has followed plug {plug} off and on.")))
    }

    /// Fails if only one of `off` and `on` names a further plug, unless that plug is seen not to have obeyed.
    pub(super) fn check_surplus_plugs(
        &mut self,
        plug: &str,
        [off, on]: &[Vec<SentRequest>; 2],
        places: &PlugPlaces,
    ) -> Result<(), Error> {
        let length = |commands: &[SentRequest]| commands.iter().map(|it| it.words.len()).sum::<usize>();
        let (state, longer, shorter) =
            if length(off) > length(on) { (Power::Off, off, on) } else { (Power::On, on, off) };
        let added = if state == Power::Off { added_numbers(off, on) } else { Vec::new() };
        let mut suspects = self.find_suspects(plug, longer, places, &added);
        let usual = self.find_suspects(plug, shorter, places, &[]);
        // With equal numbers, the words that differ are the codes for off and on.
        if length(off) == length(on) || suspects.len() <= usual.len() {
            return Ok(());
        }

        suspects.retain(|suspect| usual.iter().all(|it| it.peer.word != suspect.peer.word));
        // Most plugs are on anyway, and many devices take a delay for `on` alone.
        suspects.retain(|suspect| state == Power::Off || suspect.peer.is_in_list);
        for suspect in &suspects {
            let shown = suspect.name.as_ref().map(|name| self.status(name).state());
            // Many agents report off for a plug that does not exist.
            let is_known = shown.is_some_and(|shown| {
                shown != Some(state) || self.status(&made_up_name(plug)).state() != shown
            });
            if is_known && shown == Some(Some(state)) {
                return Err(
                    suspect.accuse(plug, &format!("Only `{state}` names that plug, and it is {state} now."))
                );
            }
            if !is_known && suspect.peer.is_in_list {
                return Err(suspect.accuse(
                    plug,
                    &format!("Only `{state}` names that plug, and its state cannot be read."),
                ));
            }
        }
        Ok(())
    }

    /// Returns whether `status` may be called for a plug that the user has not named.
    pub(super) fn may_ask_for(&self, name: &str) -> bool {
        self.reads_state
            && plug_trial::is_harmless()
            && !self.lists_one_machine()
            && self.options.missing_plug.as_deref() != Some("none")
            && self.agent.check_serves(name).is_ok()
    }

    /// The `added` numbers are suspects wherever they stand.
    fn find_suspects(
        &self,
        plug: &str,
        commands: &[SentRequest],
        places: &PlugPlaces,
        added: &[&String],
    ) -> Vec<Suspect> {
        let own = last_word(plug);
        let lower = counted_from_zero(plug);
        let listed = self.list.as_deref().map(listing::ids).unwrap_or_default();

        let mut suspects = Vec::new();
        for request in commands {
            let mut add = |spelling: &str, name_of: &dyn Fn(&str) -> Option<String>| {
                let mut peers = find_peers(&request.text, spelling);
                for word in added.iter().filter(|word| request.words.contains(word)) {
                    if peers.iter().all(|peer| peer.word != **word) {
                        peers.push(PlugPeer { word: (*word).clone(), is_in_list: false });
                    }
                }
                for peer in peers {
                    let is_askable = |name: &String| self.may_ask_for(name);
                    let name = name_of(&peer.word);
                    // A 0 is far more often a value than a plug, and some agents take it for their last plug.
                    let is_value = name
                        .as_ref()
                        .is_some_and(|it| it.trim_start_matches('0').is_empty() && !listed.contains(it));
                    suspects.push(Suspect {
                        peer: PlugPeer {
                            is_in_list: peer.is_in_list && !is_value && !request.is_frame,
                            ..peer
                        },
                        name: name.filter(|name| !is_value && is_askable(name)),
                        request: request.clone(),
                    });
                }
            };

            if has_word(&request.text, &own) {
                add(plug, &|word| match plug.strip_suffix(&own) {
                    Some(stem) if is_same_kind(word, &own) => Some(format!("{stem}{word}")),
                    _ => listed.iter().find(|id| *id == word).cloned(),
                });
            } else if let Some(lower) = lower.as_ref().filter(|lower| has_word(&request.text, lower)) {
                add(lower, &|word| Some(word.parse::<u32>().ok()?.checked_add(1)?.to_string()));
            } else {
                places.words_in(request).into_iter().for_each(|id| add(id, &|_| None));
            }
        }
        suspects
    }
}

/// A device may count from 0 where its agent counts from 1.
fn counted_from_zero(plug: &str) -> Option<String> {
    Some(plug.parse::<u32>().ok()?.checked_sub(1)?.to_string())
}

/// Returns the small numbers that only `off` sends, unless one of them may be the counterpart of a code for on.
fn added_numbers<'a>(off: &'a [SentRequest], on: &'a [SentRequest]) -> Vec<&'a String> {
    let only_in = |own: &'a [SentRequest], other: &[SentRequest]| {
        let numbers =
            own.iter().flat_map(|it| &it.words).filter(|word| word.len() <= 2 && word.parse::<u8>().is_ok());
        Vec::from_iter(numbers.filter(|word| other.iter().all(|it| !it.words.contains(word))))
    };
    if off.len() == on.len() && only_in(on, off).is_empty() { only_in(off, on) } else { Vec::new() }
}
