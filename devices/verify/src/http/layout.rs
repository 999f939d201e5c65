//! Finds where an answer of the device has the powers and the names of plugs, and reads a recorded answer at these places.
//!
//! A place is a path in JSON or XML. It is found by comparing the device's answer while all plugs are on with
//! that while all are off. The rank of a value is its index among the states at its path, so in a list each
//! machine has one rank.

use std::collections::{BTreeSet, HashMap};

use fencelab_devices::Power;
use fencelab_player::words::usual_meaning;

use super::fields::Field;
use crate::wording::FixedWording;

/// The places of one answer, as the device gives it while all plugs are on and while all are off.
#[derive(Default)]
pub(super) struct AnswerLayout {
    pub(super) powers: Vec<PowerPlace>,
    /// The places that show the power in other words than those of the device, such as `on` beside `running`.
    echoes: Vec<PowerPlace>,
    /// The paths of the values that tell one plug from another.
    names: BTreeSet<String>,
    /// The paths of the values that end with such a name, as `org-root/ls-web` does, and the text before it.
    prefixes: HashMap<String, String>,
    /// Whether each plug has a member of its own, as in `{"outlet1": "on", "outlet2": "off"}`.
    has_place_for_each_plug: bool,
}

/// A path whose value follows the power.
pub(super) struct PowerPlace {
    pub(super) path: String,
    on: BTreeSet<String>,
    off: BTreeSet<String>,
    /// The values that stand at this path whatever the power is.
    constant: BTreeSet<String>,
    /// Whether the value is a sentence such as `Up 2 hours`, of which only the first word counts.
    is_sentence: bool,
    /// If one power shows only in that the value is missing, as a group is from an interface, the other paths of that answer.
    around_absence: BTreeSet<String>,
}

/// What a recorded answer says about one machine.
pub(super) struct ShownState<'a> {
    pub(super) place: &'a PowerPlace,
    pub(super) value: &'a str,
    /// How many values stand at this path before it.
    pub(super) rank: usize,
    /// The names and ids beside it.
    pub(super) names: Vec<&'a str>,
}

fn values(fields: &[Field], path: &str) -> BTreeSet<String> {
    fields.iter().filter(|field| field.path == path).map(|field| field.value.clone()).collect()
}

fn first_word(text: &str) -> Option<&str> {
    text.split_whitespace().next()
}

impl PowerPlace {
    fn new(path: &str, on: &[Field], off: &[Field]) -> Self {
        let [on, off] = [on, off].map(|fields| values(fields, path));
        Self {
            path: path.to_owned(),
            constant: &on & &off,
            is_sentence: false,
            around_absence: BTreeSet::new(),
            on: &on - &off,
            off: &off - &on,
        }
    }

    /// If the place has a value for only one power, gives the other power the empty text, which stands for a
    /// missing value.
    fn note_absence(&mut self, on: &[Field], off: &[Field]) {
        let is_single = self.on.len() + self.off.len() == 1;
        let (missing, rest) = if self.on.is_empty() { (&mut self.on, on) } else { (&mut self.off, off) };
        if is_single && !rest.is_empty() {
            missing.insert(String::new());
            self.around_absence = rest.iter().map(|field| field.path.clone()).collect();
        }
    }

    pub(super) fn shows_absence(&self) -> bool {
        !self.around_absence.is_empty()
    }

    /// Returns the value beside the constant ones. It counts as missing only if the rest of the answer is as at the device.
    fn value_or_absence<'a>(&self, fields: &'a [Field]) -> Option<&'a str> {
        let listed =
            || fields.iter().filter(|field| field.path == self.path).map(|field| field.value.as_str());
        let others = Vec::from_iter(listed().filter(|value| !self.constant.contains(*value)));
        let has_rest = || {
            self.constant.iter().all(|value| listed().any(|found| found == value))
                && self.around_absence.iter().all(|path| fields.iter().any(|field| field.path == *path))
        };
        match others[..] {
            [] if has_rest() => Some(""),
            [value] if self.power(value).is_some() => Some(value),
            _ => None,
        }
    }

    /// Returns the power that a value stands for at this place.
    pub(super) fn power(&self, value: &str) -> Option<Power> {
        let is_like =
            |known: &String| known == value || self.is_sentence && first_word(known) == first_word(value);
        if self.on.iter().any(is_like) {
            Some(Power::On)
        } else if self.off.iter().any(is_like) {
            Some(Power::Off)
        } else {
            None
        }
    }

    /// Returns what the device shows for a power.
    pub(super) fn value(&self, power: Power) -> &str {
        let values = if power == Power::On { &self.on } else { &self.off };
        values.first().map_or("", String::as_str)
    }
}

impl AnswerLayout {
    /// `reported` is the number of plugs that the answer shows. `plug_texts` are the names and ids that only one plug has.
    pub(super) fn new(
        on: &[Field],
        off: &[Field],
        reported: usize,
        wording: &FixedWording<'_>,
        plug_texts: &BTreeSet<String>,
    ) -> Self {
        // First look for the paths that have the device's own words for on and off.
        let mut seen = BTreeSet::new();
        let paths = on.iter().chain(off).filter(|field| seen.insert(field.path.as_str()));
        let places = paths.map(|field| PowerPlace::new(&field.path, on, off));
        let shows =
            |values: &BTreeSet<String>, power| values.iter().any(|value| wording.powers(value) == [power]);
        // A place needs the word for each power, but it may have no value at all for one of them.
        let has_words =
            |place: &PowerPlace| match [shows(&place.on, Power::On), shows(&place.off, Power::Off)] {
                [true, has_off] => has_off || place.off.is_empty(),
                [false, has_off] => has_off && place.on.is_empty(),
            };
        let (mut powers, others): (Vec<PowerPlace>, Vec<PowerPlace>) = places.partition(has_words);
        let is_echo = |place: &PowerPlace| {
            [Power::On, Power::Off].into_iter().all(|power| usual_meaning(place.value(power)) == Some(power))
        };
        let has_powers = !powers.is_empty();
        let (echoes, others): (Vec<PowerPlace>, Vec<PowerPlace>) =
            others.into_iter().partition(|place| has_powers && is_echo(place));
        // Without those, take sentences whose first word changes, or else a value that is there for one power only.
        if !has_powers {
            let is_text = |values: &BTreeSet<String>| {
                values.len() == 1 && values.iter().all(|value| value.starts_with(char::is_alphabetic))
            };
            let differs = |place: &PowerPlace| {
                first_word(place.value(Power::On)) != first_word(place.value(Power::Off))
            };
            let (sentences, rest): (Vec<PowerPlace>, Vec<PowerPlace>) = others
                .into_iter()
                .partition(|place| is_text(&place.on) && is_text(&place.off) && differs(place));
            powers.extend(sentences.into_iter().map(|place| PowerPlace { is_sentence: true, ..place }));
            if powers.is_empty() && reported == 1 {
                let is_member =
                    |place: &PowerPlace| !place.constant.is_empty() && place.on.len() + place.off.len() == 1;
                powers.extend(rest.into_iter().filter(is_member));
            }
        }
        // Only in an answer about one plug, with one place, can a missing value show a power.
        if let ([place], 1) = (&mut powers[..], reported) {
            place.note_absence(on, off);
        }

        // Then find the paths that name the plugs.
        let is_single = |place: &PowerPlace| on.iter().filter(|field| field.path == place.path).count() == 1;
        let has_place_for_each_plug = reported > 1 && powers.iter().all(is_single);
        let names = on
            .iter()
            .filter(|field| !has_place_for_each_plug && plug_texts.contains(plain_name(&field.value)));
        // Many other values equal a small number.
        let names = names.filter(|field| field.value.len() > 2 || field.path.to_lowercase().ends_with("id"));
        let names = names.filter(|field| powers.iter().all(|place| place.path != field.path));
        let prefix = |field: &Field| {
            let long = plug_texts.iter().filter(|text| text.len() > 2);
            let prefix = long.filter_map(|text| field.value.strip_suffix(text.as_str())).min()?;
            (prefix.len() > 1 && prefix.contains('/')).then(|| (field.path.clone(), prefix.to_owned()))
        };
        let prefixes = if reported == 1 { on.iter().filter_map(prefix).collect() } else { HashMap::new() };
        Self {
            names: names.map(|field| field.path.clone()).collect(),
            prefixes,
            powers,
            echoes,
            has_place_for_each_plug,
        }
    }

    /// Returns the states in a recorded answer.
    pub(super) fn read<'a>(&'a self, fields: &'a [Field]) -> Vec<ShownState<'a>> {
        let mut found = self.powers.iter().map(|place| self.read_place(place, fields));
        if self.has_place_for_each_plug {
            return found.flatten().collect();
        }
        // The places repeat each other, so the first with a power counts.
        let has_power = |states: &Vec<ShownState<'_>>| {
            states.iter().any(|state| state.place.power(state.value).is_some())
        };
        let known = found.clone().find(has_power);
        known.or_else(|| found.find(|states| !states.is_empty())).unwrap_or_default()
    }

    /// Returns the ranks of the machines for which two places show opposite powers, as a wish and the truth may.
    pub(super) fn contradicted_ranks(&self, fields: &[Field]) -> BTreeSet<usize> {
        if self.has_place_for_each_plug {
            return BTreeSet::new();
        }
        let places = self.powers.iter().chain(&self.echoes);
        let columns = Vec::from_iter(places.map(|place| self.read_place(place, fields)));
        // A rank means the same machine only where each has a value.
        let count = columns.iter().map(Vec::len).max().unwrap_or_default();
        let shows = |rank: usize, power: Power| {
            let mut states =
                columns.iter().filter(|column| column.len() == count).map(|column| &column[rank]);
            states.any(|state| state.place.power(state.value) == Some(power))
        };
        (0..count).filter(|rank| shows(*rank, Power::On) && shows(*rank, Power::Off)).collect()
    }

    /// Returns a place at which the device always shows the power, and which a recorded answer lacks.
    pub(super) fn missing_place(&self, fields: &[Field]) -> Option<&PowerPlace> {
        let mut usual = self
            .powers
            .iter()
            .chain(&self.echoes)
            .filter(|place| !place.on.is_empty() && !place.off.is_empty());
        usual.find(|place| {
            !self.has_place_for_each_plug && fields.iter().all(|field| field.path != place.path)
        })
    }

    fn name_in<'a>(&self, field: &'a Field) -> Option<&'a str> {
        if self.names.contains(&field.path) {
            return Some(plain_name(&field.value));
        }
        field.value.strip_prefix(self.prefixes.get(&field.path)?.as_str())
    }

    pub(super) fn read_place<'a>(&self, place: &'a PowerPlace, fields: &'a [Field]) -> Vec<ShownState<'a>> {
        if place.shows_absence() {
            let names = fields.iter().filter_map(|field| self.name_in(field)).collect();
            return Vec::from_iter(place.value_or_absence(fields).map(|value| ShownState {
                place,
                value,
                rank: 0,
                names,
            }));
        }
        let is_state = |field: &&Field| field.path == place.path && !place.constant.contains(&field.value);
        let states: Vec<&Field> = fields.iter().filter(is_state).collect();
        let shared = |left: &Field, right: &Field| {
            left.position.iter().zip(&right.position).take_while(|(left, right)| left == right).count()
        };
        // Each state gets the names in its own item of the list. Neighbouring states have the same position
        // up to the index of their item, so the first `depth` numbers of a position identify the item.
        let depth = states.windows(2).map(|pair| shared(pair[0], pair[1]) + 1).min().unwrap_or(0);
        let mut names: HashMap<&[usize], Vec<&str>> = HashMap::new();
        for (field, name) in fields.iter().filter_map(|field| Some((field, self.name_in(field)?))) {
            let item = field.position.get(..depth).unwrap_or(&field.position);
            names.entry(item).or_default().push(name);
        }
        let state = |(rank, field): (usize, &&'a Field)| {
            let names = field.position.get(..depth).and_then(|item| names.get(item)).cloned();
            ShownState { place, value: &field.value, rank, names: names.unwrap_or_default() }
        };
        states.iter().enumerate().map(state).collect()
    }
}

/// Removes the slash that Docker puts before a name.
fn plain_name(value: &str) -> &str {
    value.strip_prefix('/').unwrap_or(value)
}
