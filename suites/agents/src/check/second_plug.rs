//! Judges `right-plug` by what an agent sends to one recording for its plug and for a second one.
//!
//! What differs between the two calls is the *place* of the plug. No word of a device is known here.
//!
//! The `conformance` suite runs the recorded actions for both plugs **against the recordings**. If a request differs
//! from a recorded request only in numbers or in the plug's name, the agent gets the recorded answer. The difference
//! between the two runs shows which word of a request names the plug. For example, `off 3` and `off 4` differ in their
//! second word.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::replay::{Counterpart, SentRequest};

const MAX_QUOTED_CHARS: usize = 160;

/// The positions of the words that depend on the plug, for each recorded request that has any.
pub(crate) type PlugPlaces = BTreeMap<usize, BTreeSet<usize>>;

/// The requests of one action for two plugs.
pub(crate) struct PlugCalls<'a> {
    /// The recorded plug.
    pub(crate) plug: &'a str,
    pub(crate) second_plug: &'a str,
    /// The call for the recorded plug.
    pub(crate) own: &'a [SentRequest],
    /// A later call that equals it, apart from times and random words.
    pub(crate) again: &'a [SentRequest],
    /// The call for the second plug.
    pub(crate) second: &'a [SentRequest],
    /// Whether the two calls differ anywhere, also in a part that a replay ignores, such as a header field.
    pub(crate) differ_anywhere: bool,
}

/// What the two calls show.
#[derive(Debug, Eq, PartialEq)]
pub(crate) enum PlugEvidence {
    /// The power command depends on the plug.
    Follows,
    /// For the recorded plug, the agent names another one. The text says how.
    Shifted(String),
    /// For the second plug, the agent sends what it sends for the recorded one. The text says what.
    Fixed(String),
    /// They show nothing.
    Unknown,
}

impl PlugCalls<'_> {
    /// Returns the words in which the two calls differ, and two equal calls do not.
    pub(crate) fn places(&self) -> PlugPlaces {
        let mut places = PlugPlaces::new();
        for (request, recorded) in with_counterparts(self.second).filter(|(it, _)| !has(self.own, it)) {
            let mut versions = versions_of(self.own, recorded);
            let Some(own) = versions.clone().find(|it| !has(self.second, it)).or(versions.next()) else {
                continue;
            };

            let mut positions = differences(&own.words, &request.words);
            if !has(self.again, own)
                && let Some(again) = versions_of(self.again, recorded).find(|it| !has(self.own, it))
            {
                positions = &positions - &differences(&own.words, &again.words);
            }
            if !positions.is_empty() {
                places.entry(recorded.id).or_default().extend(positions);
            }
        }
        places
    }

    /// Judges the calls. `earlier` has the places that an earlier version of the agent has shown.
    pub(crate) fn judge(&self, earlier: &PlugPlaces) -> PlugEvidence {
        let places = self.places();
        let mut known = earlier.clone();
        for (id, positions) in &places {
            known.entry(*id).or_default().extend(positions);
        }

        if let Some((request, recorded)) = self.find_shifted(&known) {
            return PlugEvidence::Shifted(format!(
                "sent `{}`, which names a different plug than the recorded `{}`",
                quote(&request.text),
                quote(&recorded.text)
            ));
        }
        if let Some(request) = self.find_fixed(&known, &places) {
            return self.fixed(request);
        }
        self.judge_command(&places)
    }

    /// Returns whether the second plug got a power command, and only those that the recorded plug gets.
    pub(crate) fn has_same_commands(&self) -> bool {
        let mut commands =
            with_counterparts(self.second).filter(|(_, recorded)| recorded.is_command).peekable();
        commands.peek().is_some() && commands.all(|(request, _)| has(self.own, request))
    }

    /// Finds a request for the recorded plug that has something else in the place of that plug.
    fn find_shifted(&self, places: &PlugPlaces) -> Option<(&SentRequest, &Counterpart)> {
        // An agent may read further plugs beside its own.
        let is_replaced = |recorded: &Counterpart| {
            recorded.is_command || self.own.iter().all(|it| it.words != recorded.words)
        };
        let shifted = with_counterparts(self.own).filter(|(request, recorded)| {
            !differences(&request.words, &recorded.words).is_empty()
                && differs_only_in_place(request, recorded, places)
                && is_replaced(recorded)
        });
        shifted.min_by_key(|(_, recorded)| !recorded.is_command)
    }

    /// Finds a request that has a place for the plug, and is the same for both plugs all the same.
    fn find_fixed(&self, known: &PlugPlaces, own_places: &PlugPlaces) -> Option<&SentRequest> {
        let fixed = with_counterparts(self.second).filter(|(request, recorded)| {
            has(self.own, request)
                && differs_only_in_place(request, recorded, known)
                && (recorded.is_command || !own_places.contains_key(&recorded.id))
        });
        fixed.min_by_key(|(_, recorded)| !recorded.is_command).map(|(request, _)| request)
    }

    fn judge_command(&self, places: &PlugPlaces) -> PlugEvidence {
        let is_command = |request: &SentRequest| request.counterpart.as_ref().is_some_and(|it| it.is_command);
        let has_place = |request: &SentRequest| {
            request.counterpart.as_ref().is_some_and(|it| places.contains_key(&it.id))
        };
        if self.second.iter().any(|request| is_command(request) && has_place(request)) {
            return if self.commands_move_with_reads(places) {
                PlugEvidence::Follows
            } else {
                PlugEvidence::Unknown
            };
        }

        let Some(position) = self.second.iter().position(is_command) else { return PlugEvidence::Unknown };
        let (before, command) = (&self.second[..position], &self.second[position]);
        let Some(last_named) = before.iter().rfind(|request| has_place(request)) else {
            let is_same_call = self.second[..=position].iter().all(|request| has(self.own, request));
            // Where another request has a place, that one explains the difference.
            let may_be_named = self.differ_anywhere && places.is_empty();
            return if is_same_call && !may_be_named { self.fixed(command) } else { PlugEvidence::Unknown };
        };
        let Some(recorded) = &last_named.counterpart else { return PlugEvidence::Unknown };

        // An earlier request names the plug. It may select it, as in a menu, or only read its state.
        let names = places[&recorded.id].iter().filter_map(|at| recorded.words.get(*at));
        let names = Vec::from_iter(names.map(String::as_str).chain([self.plug]));
        let has_own_name = |request: &SentRequest| names.iter().any(|name| has_name(request, name));
        // A borrowed answer may have given the agent the id of the recorded plug.
        let has_real_answers = before.iter().all(|request| !request.is_unrecorded);

        // If the plug is only read, another request may choose what the command acts on.
        let selections = with_counterparts(before).filter(|(request, recorded)| {
            recorded.may_select && !has_place(request) && !is_key(&request.text) && has(self.own, request)
        });
        let selections = Vec::from_iter(selections.map(|(request, _)| request));
        let is_only_read = with_counterparts(before).all(|(it, known)| !has_place(it) || known.only_reads);
        if is_only_read && !selections.is_empty() && !has_own_name(command) {
            let fixed = selections.into_iter().rfind(|request| has_real_answers && has_own_name(request));
            return fixed.map_or(PlugEvidence::Unknown, |request| self.fixed(request));
        }

        let names_own_plug = has_own_name(command);
        let is_menu = is_key(&last_named.text) && is_key(&command.text);
        let has_no_argument = is_key(&command.text) && !names_own_plug && !has_digit(&command.text);
        if is_menu || has_no_argument || recorded.may_select && (!names_own_plug || is_key(&command.text)) {
            return PlugEvidence::Follows;
        }

        let is_fixed = names_own_plug && !is_key(&command.text) && recorded.only_reads;
        if is_fixed && has_real_answers && has(self.own, command) {
            return self.fixed(command);
        }
        PlugEvidence::Unknown
    }

    /// Returns false if a command spells the recorded plug like its name or like a read, but not the second one.
    ///
    /// That is no finding, because a bit mask does the same.
    fn commands_move_with_reads(&self, places: &PlugPlaces) -> bool {
        let (mut commands, mut others) = (Vec::new(), vec![(normal(self.plug), normal(self.second_plug))]);
        for (request, recorded) in with_counterparts(self.second) {
            let positions = places.get(&recorded.id).into_iter().flatten();
            let changes = positions
                .filter_map(|at| Some((normal(recorded.words.get(*at)?), normal(request.words.get(*at)?))));
            if recorded.is_command { &mut commands } else { &mut others }.extend(changes);
        }

        commands
            .iter()
            .all(|change| others.contains(change) || others.iter().all(|(own, _)| *own != change.0))
    }

    fn fixed(&self, request: &SentRequest) -> PlugEvidence {
        PlugEvidence::Fixed(format!("sent `{}`, as it does for plug {}", quote(&request.text), self.plug))
    }
}

fn with_counterparts(call: &[SentRequest]) -> impl Iterator<Item = (&SentRequest, &Counterpart)> + Clone {
    call.iter().filter_map(|request| Some((request, request.counterpart.as_ref()?)))
}

/// Returns the requests of a call that stand for a recorded one.
fn versions_of<'a>(
    call: &'a [SentRequest],
    recorded: &Counterpart,
) -> impl Iterator<Item = &'a SentRequest> + Clone {
    with_counterparts(call).filter(|(_, other)| other.id == recorded.id).map(|(request, _)| request)
}

/// The same key may be typed in several menus, so the recorded request counts too.
fn has(call: &[SentRequest], request: &SentRequest) -> bool {
    let id = |request: &SentRequest| request.counterpart.as_ref().map(|recorded| recorded.id);
    call.iter().any(|other| other.words == request.words && id(other) == id(request))
}

/// Returns whether a request is a single number or a single word, as the choice in a menu is.
fn is_key(text: &str) -> bool {
    text.chars().all(|it| it.is_ascii_digit()) || text.chars().all(char::is_alphabetic)
}

fn has_digit(text: &str) -> bool {
    text.contains(|letter: char| letter.is_ascii_digit())
}

/// Returns whether a name is a word of a request, or the end of one, as in `off3`.
fn has_name(request: &SentRequest, name: &str) -> bool {
    let is_name = |word: &String| {
        word.strip_suffix(name).is_some_and(|before| !before.ends_with(|it: char| it.is_ascii_digit()))
    };
    request.words.iter().any(is_name)
}

/// A number is the same with leading zeros.
fn normal(word: &str) -> String {
    word.trim_start_matches('0').to_lowercase()
}

/// Returns the positions of the words that differ.
pub(crate) fn differences(left: &[String], right: &[String]) -> BTreeSet<usize> {
    let word = |words: &[String], at: usize| words.get(at).map(|it| normal(it));
    (0..left.len().max(right.len())).filter(|at| word(left, *at) != word(right, *at)).collect()
}

fn differs_only_in_place(request: &SentRequest, recorded: &Counterpart, places: &PlugPlaces) -> bool {
    places
        .get(&recorded.id)
        .is_some_and(|place| differences(&request.words, &recorded.words).is_subset(place))
}

pub(crate) fn quote(text: &str) -> String {
    text.chars().take(MAX_QUOTED_CHARS).collect()
}

#[cfg(test)]
mod tests;
