//! Turns a recorded answer into a template that shows the plugs as they are.

use std::collections::BTreeMap;
use std::ops::Range;

use toml_edit::Table;

use super::document::last_name;
use super::model::{self, HttpModel};
use super::plugs::{HttpFindings, HttpStep};
use super::rows::RowState;
use super::{further_states, page_parts};
use crate::dialogue::signs::{ABSENT, PowerSign};
use crate::dialogue::words::{self, AnswerWord};
use crate::escape::literal;
use crate::timing;
use crate::values::{braces, table};
use fencelab_devices::Power;

/// The words after which a small number is that of a plug. Elsewhere it may be a code.
const NUMBER_LABELS: [&str; 14] = [
    "id", "index", "number", "outlet", "output", "plug", "port", "relay", "channel", "name", "label",
    "socket", "slot", "bay",
];

/// The writer of the templates of one device.
pub(super) struct AnswerWriter<'f, 'a> {
    pub(super) found: &'f HttpFindings<'a>,
    pub(super) model: &'f HttpModel<'f, 'a>,
}

/// The answer to one kind of request.
#[derive(PartialEq)]
pub(super) struct AnswerTemplate {
    /// A number or a template.
    pub(super) status: String,
    pub(super) say: String,
}

/// The words by which an answer may name the plug of its request, each with the field of the plug that replaces it.
pub(super) type PlugFields = Vec<(String, String)>;

/// A word that changes with the state in a row, such as its colour, with the words for on and off.
struct Companion<'s> {
    place: CompanionPlace<'s>,
    words: [&'s str; 2],
}

enum CompanionPlace<'s> {
    /// The path of a value within the record.
    Field(&'s str),
    /// The distance in words from the state.
    Distance(isize),
}

/// The parts of an answer that a template replaces, by their start: their end, and what takes their place.
#[derive(Default)]
struct Replacements(BTreeMap<usize, (usize, String)>);

impl Replacements {
    /// Adds a part, unless it overlaps an earlier one.
    fn add(&mut self, range: Range<usize>, text: String) {
        if self.0.range(..range.end).next_back().is_none_or(|(_, (end, _))| *end <= range.start) {
            self.0.insert(range.start, (range.end, text));
        }
    }

    fn apply(self, answer: &str) -> String {
        let mut template = String::new();
        let mut copied_to = 0;
        for (start, (end, text)) in self.0 {
            template += &(literal(&answer[copied_to..start]) + &text);
            copied_to = end;
        }
        template + &literal(&answer[copied_to..])
    }
}

impl AnswerWriter<'_, '_> {
    /// Returns the answer to the request of a step. `fields` is `None` if the request chooses no plug.
    ///
    /// If the request was recorded with both powers, the template takes one of two forms. A list of plugs
    /// keeps its text, and only its states and their companions are replaced. Any other answer becomes a
    /// choice between the whole answer for on and the whole answer for off.
    pub(super) fn template(&self, step: &HttpStep<'_>, fields: Option<&PlugFields>) -> AnswerTemplate {
        let fixed_status = |say| AnswerTemplate { status: step.exchange.response.status.to_string(), say };
        let (Some(on), Some(off)) = (self.sample(step, Power::On), self.sample(step, Power::Off)) else {
            return fixed_status(self.sample_template(step, fields, &[]));
        };
        let absence = self.found.signs.first().filter(|sign| sign.is_absence());
        if absence.is_none() && (!step.rows.is_empty() || fields.is_none() && self.states(step).len() > 1) {
            return fixed_status(self.sample_template(step, fields, &self.companions(on, off)));
        }

        // The whole answer depends on the power of one plug: the chosen one, or else the recorded one.
        let named = if fields.is_none() { step.plug() } else { None };
        let plug = if named.is_some() { "p" } else { "plug" };
        // Only the answer that has the word can show a state on the way.
        let is_off = match absence {
            Some(sign) if sign.off == ABSENT => format!("{plug}.shows == '{ABSENT}'"),
            Some(_) => format!("{plug}.shows != '{ABSENT}'"),
            None => format!("{plug}.power == 'off'"),
        };
        let choice = |on: &str, off: &str| {
            let text = format!("{{% if {is_off} +%}}{off}{{%+ else +%}}{on}{{%+ endif %}}");
            named.map_or_else(|| text.clone(), |name| for_plug(name, &text))
        };
        let [on_status, off_status] = [on, off].map(|sample| sample.exchange.response.status.to_string());
        let [on, off] = [on, off].map(|sample| self.sample_template(sample, fields, &[]));
        AnswerTemplate {
            status: if on_status == off_status { on_status } else { choice(&on_status, &off_status) },
            say: if on == off { on } else { choice(&on, &off) },
        }
    }

    /// Returns the key for an order whose answer already shows the new power.
    pub(super) fn result_key(&self, step: &HttpStep<'_>) -> Table {
        if let Some(power) = self.promised_power(step) {
            return table! { "status-means" => braces! { step.exchange.response.status.to_string() => power } };
        }
        table! { "answers-after" => further_states::shown_result(self.found, self.model, step).map(|_| true) }
    }

    /// Returns the power that the answer to an order shows before the plug has it.
    fn promised_power(&self, step: &HttpStep<'_>) -> Option<Power> {
        further_states::shown_result(self.found, self.model, step)
            .filter(|power| !timing::value(&model::delay(self.found, *power).0).is_zero())
    }

    /// Returns an answer to the same request that shows this power. The last one of an action is the best, because a client may
    /// wait for other values to settle, such as the state of a job.
    fn sample(&self, step: &HttpStep<'_>, power: Power) -> Option<&HttpStep<'_>> {
        let is_alike = |other: &&HttpStep<'_>| other.key == step.key && other.plug() == step.plug();
        let alike: Vec<&HttpStep<'_>> = self.found.steps.iter().filter(is_alike).collect();
        let actions = alike.chunk_by(|step, next| step.is_in_action_of(next));
        let last_ones = actions.filter_map(|steps| steps.last());
        last_ones.chain(&alike).copied().find(|other| other.shows == Some(power))
    }

    /// Returns the other words of a row that change with its state.
    fn companions<'s>(&self, on: &'s HttpStep<'_>, off: &'s HttpStep<'_>) -> Vec<Companion<'s>> {
        let is_plain = |word: &&str| !word.contains(|c: char| c.is_ascii_digit());
        let changes = |pair: &[&str; 2]| pair[0] != pair[1] && pair.iter().all(is_plain);
        if on.document.is_some() {
            let [Some(on), Some(off)] = [on, off].map(HttpStep::own_row) else { return Vec::new() };
            let pairs = on.fields.iter().filter_map(|(path, (text, _))| {
                Some(Companion { place: CompanionPlace::Field(path), words: [text, off.fields.get(path)?.0] })
            });
            return pairs
                .filter(|companion| changes(&companion.words) || companion.words == ["1", "0"])
                .collect();
        }
        // In plain text, a companion is nearer to the state than the state of any other plug is.
        let Some(state_index) =
            self.found.sign(on).and_then(|sign| words::index_at(&on.words, sign.position))
        else {
            return Vec::new();
        };
        if on.words.len() != off.words.len() {
            return Vec::new();
        }
        let others = on.rows.iter().filter_map(|row| word_at(&on.words, &row.state.as_ref()?.range));
        let reach = others
            .map(|at| at.abs_diff(state_index))
            .filter(|distance| *distance > 0)
            .min()
            .unwrap_or(usize::MAX);
        let pairs = on.words.iter().zip(&off.words).map(|(on, off)| [on.text, off.text]).enumerate();
        let changing =
            pairs.filter(|(at, pair)| (1..reach).contains(&at.abs_diff(state_index)) && changes(pair));
        let distance = |at: usize| CompanionPlace::Distance(at.cast_signed() - state_index.cast_signed());
        changing.map(|(at, words)| Companion { place: distance(at), words }).collect()
    }

    /// Returns the template of one recorded answer, in which the states and the names of plugs are replaced.
    fn sample_template(
        &self,
        step: &HttpStep<'_>,
        fields: Option<&PlugFields>,
        companions: &[Companion<'_>],
    ) -> String {
        let answer = step.answer();
        let mut replaced = Replacements::default();
        for (place, template) in page_parts::templates(step, &self.found.steps, &self.model.plugs) {
            replaced.add(place, template);
        }
        for (plug, state) in self.states(step) {
            let show = |pair: [&str; 2]| self.show(step, &plug, fields.is_some(), pair);
            replaced.add(state.range.clone(), show([&state.words[0], &state.words[1]]));
            for Companion { place, words: pair } in companions {
                let companion_range = match place {
                    CompanionPlace::Field(path) => {
                        let row = step.rows.iter().find(|row| row.plug == plug);
                        row.and_then(|row| Some(row.fields.get(*path)?.1.clone()))
                    }
                    CompanionPlace::Distance(distance) => word_at(&step.words, &state.range)
                        .and_then(|at| step.words.get(at.checked_add_signed(*distance)?))
                        .map(|word| word.range.clone()),
                };
                if let Some(range) = companion_range.filter(|range| pair.contains(&&answer[range.clone()])) {
                    replaced.add(range, show(*pair));
                }
            }
        }
        let words = words::split(answer);
        if let Some(at) = call_id(answer, &words)
            && step.request.identity().contains("(?<call>")
        {
            replaced.add(words[at].range.clone(), "{{ call }}".to_owned());
        }
        // In a list, the name of the chosen plug is the name of its row.
        if let Some(fields) = fields.filter(|fields| !fields.is_empty() && step.rows.is_empty()) {
            let mut places = self.listed_places(step);
            for (text, field) in fields {
                let stable_places =
                    name_places(step, &words, text).into_iter().filter(|place| !self.varies(step, place));
                places.extend(stable_places.map(|place| (place, field.as_str())));
            }
            // One value may contain another, as a link contains an id.
            places.sort_by_key(|(place, field)| (std::cmp::Reverse(place.len()), *field != "id"));
            for (place, field) in places {
                replaced.add(place, format!("{{{{ plug.{field} }}}}"));
            }
        }
        replaced.apply(answer)
    }

    /// Returns whether the value at a place is another one in another answer about the same plug, as the code of a state is.
    fn varies(&self, step: &HttpStep<'_>, place: &Range<usize>) -> bool {
        let Some((path, text)) = step.value_at(place.start).filter(|(_, text)| text.len() == place.len())
        else {
            return false;
        };
        let alike =
            self.found.steps.iter().filter(|other| other.key == step.key && other.plug() == step.plug());
        let mut values = alike.flat_map(|other| &other.document).flat_map(|document| &document.values);
        values.any(|value| value.path == path && value.text != text)
    }

    /// Returns where an answer about one plug has values that a list shows for that plug, each with the name of its column.
    fn listed_places(&self, step: &HttpStep<'_>) -> Vec<(Range<usize>, &str)> {
        let mut places = Vec::new();
        for column in &self.model.columns {
            let Some(text) = step.plug().and_then(|plug| column.values.get(plug)) else { continue };
            let ranges: Vec<Range<usize>> = if words::is_distinctive(text) {
                words::places(step.answer(), text).collect()
            } else {
                let values = step.document.iter().flat_map(|document| &document.values);
                let same =
                    values.filter(|value| value.text == text && last_name(&value.path) == column.field);
                same.map(|value| value.range.clone()).collect()
            };
            places.extend(ranges.into_iter().map(|place| (place, column.name.as_str())));
        }
        places
    }

    /// Returns the plugs of the draft whose state an answer shows.
    fn states(&self, step: &HttpStep<'_>) -> Vec<(String, RowState)> {
        let found = self.found;
        // A list has a state in each row. Any other answer has the sign of its own plug and, if its request
        // names no plug, the signs of other plugs.
        let mut states: Vec<(String, RowState)> =
            step.rows.iter().filter_map(|row| Some((row.plug.clone(), row.state.clone()?))).collect();
        if states.is_empty() {
            let of_step = found.sign(step).zip(step.plug());
            let is_shared = |sign: &&PowerSign<'_>| sign.key == step.key && !step.form.names_plug;
            let signs =
                of_step.into_iter().chain(found.signs.iter().filter(is_shared).map(|sign| (sign, sign.plug)));
            states.extend(signs.filter_map(|(sign, plug)| {
                let word = sign.word(&step.words)?;
                let words = [sign.on, sign.off].map(str::to_owned);
                Some((
                    plug.to_owned(),
                    RowState { range: word.range.clone(), power: sign.meaning(word.text), words },
                ))
            }));
            states.sort_by_key(|(_, state)| state.range.start);
            states.dedup_by_key(|(_, state)| state.range.start);
        }
        if states.is_empty() && self.promised_power(step).is_none() {
            states.extend(further_states::find(found, self.model, step));
        }
        states.retain(|(plug, _)| self.model.plugs.contains(plug));
        states
    }

    /// Returns the template that shows the power of a plug by these words.
    fn show(&self, step: &HttpStep<'_>, plug: &str, chooses_plug: bool, [on, off]: [&str; 2]) -> String {
        // The draft shows the words of the first sign as `shows`. Other words need a condition.
        let is_usual = self.found.signs.first().is_some_and(|sign| [sign.on, sign.off] == [on, off]);
        let [on, off] = [on, off].map(|word| serde_json::Value::from(word).to_string());
        let state_of = |name: &str| {
            if is_usual {
                format!("{name}.shows")
            } else {
                format!("({on} if {name}.power == 'on' else {off})")
            }
        };
        if chooses_plug && step.rows.is_empty() {
            return format!("{{{{ {} }}}}", state_of("plug"));
        }
        let text = match self.promised_power(step).filter(|_| chooses_plug) {
            Some(Power::On) => format!("{on} if p.id == plug.id else {}", state_of("p")),
            Some(Power::Off) => format!("{off} if p.id == plug.id else {}", state_of("p")),
            None => state_of("p"),
        };
        for_plug(plug, &format!("{{{{ {text} }}}}"))
    }
}

/// Returns a template in which `p` is the plug of this name.
pub(crate) fn for_plug(plug: &str, template: &str) -> String {
    let name = serde_json::Value::from(plug);
    // A condition of the loop would cost each plug some of the limited work of a text.
    format!("{{%+ for p in plugs|selectattr('id', 'eq', {name}) +%}}{template}{{%+ endfor +%}}")
}

/// Returns the index of the word of a plain text that stands at a place.
fn word_at(words: &[AnswerWord<'_>], place: &Range<usize>) -> Option<usize> {
    words.binary_search_by_key(&place.start, |word| word.range.start).ok()
}

/// Returns the places at which an answer has the name or the number of a plug.
fn name_places(step: &HttpStep<'_>, words: &[AnswerWord<'_>], name: &str) -> Vec<Range<usize>> {
    let answer = step.answer();
    if words::is_distinctive(name) {
        return words::places(answer, name).collect();
    }
    let has_label = |at: usize| {
        let before = at.checked_sub(1).map(|before| words[before].text.to_lowercase()).unwrap_or_default();
        NUMBER_LABELS.iter().any(|label| before.ends_with(label))
            || answer[..words[at].range.start].ends_with('/')
    };
    // JSON and XML have a label for each value, and many codes.
    let needs_label = ["0", "1"].contains(&name) || step.document.is_some() && name.len() <= 2;
    let places = (0..words.len()).filter(|at| words[*at].text == name && (!needs_label || has_label(*at)));
    places.map(|at| words[at].range.clone()).chain(numbered_keys(step, words, name)).collect()
}

/// Returns the places at which the number of a plug ends a word, as in `POWER3`.
fn numbered_keys(step: &HttpStep<'_>, words: &[AnswerWord<'_>], number: &str) -> Vec<Range<usize>> {
    let request = step.request.text().to_lowercase();
    let mut places = Vec::new();
    for word in words {
        let Some(stem) = word
            .text
            .strip_suffix(number)
            .filter(|stem| !stem.is_empty() && *stem == without_number(word.text))
        else {
            continue;
        };
        let label = stem.trim_end_matches(['-', '_']).to_lowercase();
        let names_plug = label != "v" && request.contains(&word.text.to_lowercase())
            || NUMBER_LABELS
                .iter()
                .chain(&["power", "switch", "state", "out"])
                .any(|known| label.ends_with(known));

        // Beside `POWER2`, it is the same in the answers for all plugs.
        if names_plug
            && words
                .iter()
                .all(|other| [word.text, stem].contains(&other.text) || without_number(other.text) != stem)
        {
            places.push(word.range.start + stem.len()..word.range.end);
        }
    }
    places
}

fn without_number(word: &str) -> &str {
    word.trim_end_matches(|c: char| c.is_ascii_digit())
}

/// Returns the index of the word that is the id in an answer of JSON-RPC.
fn call_id(answer: &str, words: &[AnswerWord<'_>]) -> Option<usize> {
    let is_outermost = |word: &AnswerWord<'_>| {
        let before = &answer[..word.range.start];
        before.matches('{').count() == before.matches('}').count() + 1
    };
    let value_index = words.iter().position(|word| word.text == "id" && is_outermost(word))? + 1;
    if value_index < words.len() { Some(value_index) } else { None }
}
