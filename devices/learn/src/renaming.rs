//! Makes variants of a draft in which the names of its plugs hold the word for off, as `backoffice` does.

use std::collections::BTreeSet;

use fencelab_devices::replay::volatile::pieces;
use fencelab_devices::wording::{WordKind, has_word};
use toml_edit::DocumentMut;

use crate::description;
use crate::device::LearnedDevice;
use crate::dialogue::words::is_distinctive;
use crate::values::{TableEdits, dotted, in_braces, pairs, table};

/// The name of the variant.
pub const RENAMED_VARIANT: &str = "off-in-names";

/// The most sets of names that are tried. Each costs a run of the agent.
const TRIED_LIMIT: usize = 6;

/// Texts of a draft that may be the names of its plugs.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PlugNames(BTreeSet<String>);

impl PlugNames {
    /// A name that holds another is left out, because replacing the other one changes it too.
    fn new<'a>(names: impl Iterator<Item = &'a str>) -> Option<Self> {
        let all = BTreeSet::from_iter(names.filter(|name| is_distinctive(name)));
        let shortest =
            all.iter().filter(|name| all.iter().all(|other| other == *name || !name.contains(other)));
        Some(Self(shortest.map(|name| (*name).to_owned()).collect())).filter(|names| !names.0.is_empty())
    }

    fn rename(&self, text: &str, prefix: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, name| text.replace(name, &format!("{prefix}_{name}")))
    }
}

impl LearnedDevice {
    /// Returns what may be names: the plugs themselves, each column that differs between them, and the words of
    /// answers that end with the number of a plug or are labelled as a name.
    #[must_use]
    pub fn possible_names(&self) -> Vec<PlugNames> {
        let Some((_, face)) = self.text_face() else { return Vec::new() };
        let plugs = Vec::from_iter(self.spec.plant.plugs.iter().map(|(plug, _)| plug.as_str()));

        let mut sets = Vec::from_iter(PlugNames::new(plugs.iter().copied()));
        let columns =
            face.get("plug").and_then(toml::Value::as_table).into_iter().flat_map(toml::Table::values);
        for column in columns.filter_map(toml::Value::as_array) {
            let texts = BTreeSet::from_iter(column.iter().filter_map(toml::Value::as_str));
            sets.extend(PlugNames::new(texts.iter().copied()).filter(|_| texts.len() == column.len()));
        }

        let mut answers = Vec::new();
        collect_answers(&face, &mut answers);
        let is_numbered = |word: &&str| {
            let stem = word.trim_end_matches(|letter: char| letter.is_ascii_digit());
            stem.len() > 2 && plugs.contains(&word[stem.len()..].trim_start_matches('0'))
        };
        sets.extend(PlugNames::new(answers.iter().flat_map(|answer| pieces(answer)).filter(is_numbered)));

        for answer in answers.iter().map(|answer| pieces(answer)) {
            // The label stands two pieces before its value. A closing tag has none.
            let labelled = answer
                .windows(3)
                .filter(|it| has_word(it[0], &[WordKind::Name]) && !it[1].contains(['<', '{', '}', '\n']));
            sets.extend(PlugNames::new(labelled.map(|it| it[2])));
        }

        sets.dedup();
        sets.truncate(TRIED_LIMIT);
        sets
    }

    /// Returns a `[[variant]]` in which these names begin with a word. No source shows it, so its basis is `possible`.
    #[must_use]
    pub fn renamed_variant(&self, names: &PlugNames, prefix: &str) -> String {
        let face = self.text_face().map(|(_, face)| face.to_string()).unwrap_or_default();
        let shown = names.0.iter().filter(|name| face.contains(*name));
        let mut variant = table! {
            "name" => RENAMED_VARIANT,
            "what" => format!("has plugs whose names begin with `{prefix}`"),
            "source" => "an experiment with the agent",
            "basis" => "possible",
            "agent" => "may-fail",
            "replaces" => in_braces(pairs(shown.map(|name| (name, names.rename(name, prefix))))),
        };

        let plugs = &self.spec.plant.plugs;
        if plugs.iter().any(|(plug, _)| names.rename(plug, prefix) != *plug) {
            let renamed = plugs.iter().map(|(plug, power)| (names.rename(plug, prefix), *power));
            variant.set("plant", dotted(table! { "plugs" => description::plugs(renamed) }));
        }
        format!("\n{}", DocumentMut::from(table! { "variant" => vec![variant] }))
    }
}

fn collect_answers<'a>(value: &'a toml::Value, answers: &mut Vec<&'a str>) {
    match value {
        toml::Value::Table(table) => {
            answers.extend(table.get("say").and_then(toml::Value::as_str));
            table.values().for_each(|inner| collect_answers(inner, answers));
        }
        toml::Value::Array(entries) => entries.iter().for_each(|inner| collect_answers(inner, answers)),
        _ => {}
    }
}
