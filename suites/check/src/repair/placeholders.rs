//! Fills the placeholders of a plan with trial values, so that the plan can be checked, and labels them for print.

use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_cib::agent::ValueType;

use crate::agents::DescribedAgent;
use crate::fix::{ConfigChange, NODE, VALUE, is_placeholder, placeholder_label};
use crate::rules::mentions;

const SEPARATORS: [char; 6] = [':', ';', ',', '=', '/', ' '];
/// Trial values count from here, so that they differ from the plugs and times of a real cluster.
const FIRST_NUMBER: usize = 61_000_001;

/// Returns the placeholders in a change.
pub(super) fn used_by(change: &ConfigChange) -> impl Iterator<Item = &str> {
    let words = change.values().into_iter().flat_map(|(_, value)| value.split(SEPARATORS));
    words.filter(|word| is_placeholder(word))
}

/// Returns whether a change leaves it to the administrator which node a device belongs to.
pub(super) fn asks_for_node(change: &ConfigChange) -> bool {
    used_by(change).any(|word| word == NODE)
}

/// Gives each placeholder its own label, such as `<PLUG1 for=n3>`. Returns the changes and the labels.
pub(super) fn label(changes: &[ConfigChange]) -> (Vec<ConfigChange>, Vec<String>) {
    let mut counts = BTreeMap::<String, usize>::new();
    let mut labels = Vec::new();
    let mut labelled = Vec::new();
    for change in changes {
        let device = change.devices().first().copied().unwrap_or_default();
        labelled.push(change.map_values(|_, value| {
            replace_words(value, |word, node| {
                let count = counts.entry(word.to_owned()).or_default();
                *count += 1;
                let label = placeholder_label(word, *count, node.unwrap_or(device));
                labels.push(label.clone());
                label
            })
        }));
    }
    (labelled, labels)
}

/// Replaces each placeholder in a value. `replace` also gets the node before it, if it is in a map.
fn replace_words(value: &str, mut replace: impl FnMut(&str, Option<&str>) -> String) -> String {
    let mut replaced = String::new();
    let mut node = None;
    for part in value.split_inclusive(SEPARATORS) {
        let (word, separator) = part.split_at(part.trim_end_matches(SEPARATORS).len());
        replaced += &if is_placeholder(word) { replace(word, node) } else { word.to_owned() };
        replaced += separator;
        node = (separator == ":" && !is_placeholder(word)).then_some(word);
    }
    replaced
}

/// An imagined administrator, who gives each placeholder a sensible value.
pub(super) struct TrialAnswers<'a> {
    cib: &'a Element,
    find_agent: &'a dyn Fn(&str) -> Option<DescribedAgent>,
    nodes: &'a [&'a str],
    next_node: usize,
    /// The numbers that were handed out, each with its placeholder.
    pub(super) numbers: TrialNumbers,
}

/// The numbers that stand for plugs, addresses and the like, each with its placeholder.
#[derive(Clone, Default)]
pub(super) struct TrialNumbers(Vec<(String, String)>);

impl TrialNumbers {
    /// Puts the placeholders back into a text that was derived from the filled configuration.
    pub(super) fn restore(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, (number, word)| text.replace(number, word))
    }
}

impl<'a> TrialAnswers<'a> {
    /// The answers for `NODE` go through `nodes`, and begin at the position `first_node`.
    pub(super) fn new(
        cib: &'a Element,
        find_agent: &'a dyn Fn(&str) -> Option<DescribedAgent>,
        nodes: &'a [&'a str],
        first_node: usize,
    ) -> Self {
        Self { cib, find_agent, nodes, next_node: first_node, numbers: TrialNumbers::default() }
    }

    pub(super) fn fill(&mut self, change: &ConfigChange) -> ConfigChange {
        change.map_values(|option, value| {
            replace_words(value, |word, _| match word {
                NODE => self.node(change, value),
                VALUE => self.value(change, option),
                _ => self.number(word),
            })
        })
    }

    fn number(&mut self, word: &str) -> String {
        let number = (FIRST_NUMBER + self.numbers.0.len()).to_string();
        self.numbers.0.push((number.clone(), word.to_owned()));
        number
    }

    /// Returns a node that the value lacks: the one whose level has the device, the one after which the device is
    /// named, or else the next.
    fn node(&mut self, change: &ConfigChange, value: &str) -> String {
        let mut free = self.nodes.to_vec();
        free.retain(|node| value.split(SEPARATORS).all(|word| word != *node));
        let levels = self.cib.all("fencing-level").into_iter();
        let own =
            levels.filter(|level| level.get("devices").split(',').any(|id| change.devices().contains(&id)));
        let targets = Vec::from_iter(own.map(|level| level.get("target")));
        let in_level = free.iter().find(|node| !targets.is_empty() && targets.iter().all(|it| it == *node));
        let namesake = free.iter().find(|node| change.devices().iter().any(|id| mentions(id, node)));
        let next = free.iter().cycle().nth(self.next_node);
        self.next_node += 1;
        (*in_level.or(namesake).or(next).unwrap_or(&NODE)).to_owned()
    }

    /// Returns a value that the agent or Pacemaker accepts for an option.
    fn value(&self, change: &ConfigChange, option: &str) -> String {
        if option.contains("timeout") {
            return "90".to_owned();
        }
        if option == "pcmk_host_check" {
            return "static-list".to_owned();
        }

        let agent = self.agent_of(change).and_then(self.find_agent);
        let parameter = agent.as_ref().and_then(|agent| agent.metadata.parameters.get(option));
        let valid = parameter.and_then(|parameter| match &parameter.value_type {
            ValueType::Choice(choices) => parameter.default.as_ref().or(choices.first()),
            _ => parameter.default.as_ref(),
        });
        valid.filter(|value| !value.is_empty()).map_or("1", String::as_str).to_owned()
    }

    fn agent_of<'s>(&'s self, change: &'s ConfigChange) -> Option<&'s str> {
        if let ConfigChange::CreateDevice { agent, .. } = change {
            return Some(agent);
        }
        let id = *change.devices().first()?;
        self.cib.all("primitive").into_iter().find(|resource| resource.get("id") == id)?.attribute("type")
    }
}
