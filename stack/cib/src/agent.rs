//! What the metadata of fence agents says.

use std::collections::BTreeMap;

use crate::{Element, Kind, Result};

/// The metadata of ClusterLabs' agents, for machines that do not have them. Its first lines explain the format.
const KNOWN: &str = include_str!("../agents.tsv");

/// One parameter of an agent.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Parameter {
    /// Whether the agent needs a value.
    pub is_required: bool,
    /// The older name that this one replaces.
    pub obsoletes: Option<String>,
    /// The value that the agent uses if none is given.
    pub default: Option<String>,
}

/// One action of an agent.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Action {
    /// Whether it has to run whenever a node joins.
    pub is_automatic: bool,
    /// Whether it has to run on its target.
    pub is_on_target: bool,
}

/// The actions and parameters of a fence agent, by name.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AgentMetadata {
    /// Its actions.
    pub actions: BTreeMap<String, Action>,
    /// Its parameters.
    pub parameters: BTreeMap<String, Parameter>,
}

impl AgentMetadata {
    /// Reads what an agent prints for the action `metadata`.
    ///
    /// # Errors
    /// It is not the metadata of an agent.
    pub fn from_xml(root: &Element) -> Result<Self> {
        let name = |element: &Element| element.get("name").to_owned();
        let action =
            |it: &Element| Action { is_automatic: it.is("automatic"), is_on_target: it.is("on_target") };
        let parameter = |it: &Element| Parameter {
            is_required: it.is("required"),
            obsoletes: it.attribute("obsoletes").map(str::to_owned),
            default: it.named("content").find_map(|content| content.attribute("default")).map(str::to_owned),
        };
        let metadata = Self {
            actions: root.all("action").into_iter().map(|it| (name(it), action(it))).collect(),
            parameters: root.all("parameter").into_iter().map(|it| (name(it), parameter(it))).collect(),
        };
        if root.name != "resource-agent" || metadata.actions.is_empty() {
            return Err(Kind::Invalid.because("the metadata is no <resource-agent> with actions"));
        }
        Ok(metadata)
    }

    /// Returns the metadata as an agent would print it, without descriptions.
    #[must_use]
    pub fn to_xml(&self) -> Element {
        let parameters = self.parameters.iter().map(|(name, parameter)| {
            Element::new("parameter")
                .with("name", name)
                .with("required", u8::from(parameter.is_required))
                .with("obsoletes", parameter.obsoletes.as_deref().unwrap_or_default())
                .holding(parameter.default.iter().map(|value| Element::new("content").with("default", value)))
        });
        let actions = self.actions.iter().map(|(name, action)| {
            Element::new("action")
                .with("name", name)
                .with("automatic", u8::from(action.is_automatic))
                .with("on_target", u8::from(action.is_on_target))
        });
        Element::new("resource-agent").holding([
            Element::new("parameters").holding(parameters),
            Element::new("actions").holding(actions),
        ])
    }

    /// Returns the metadata that an agent has in ClusterLabs' fence-agents 4.12.1.
    #[must_use]
    pub fn known(agent: &str) -> Option<Self> {
        let line = KNOWN.lines().find_map(|line| line.split_once('\t').filter(|(name, _)| *name == agent))?;
        let (actions, parameters) = line.1.split_once('\t')?;
        let action = |word: &str| {
            let action = Action { is_automatic: word.contains('+'), is_on_target: word.contains('@') };
            (word.trim_end_matches(['+', '@']).to_owned(), action)
        };
        let parameter = |word| {
            let (word, default) = split_off(word, '=');
            let (word, obsoletes) = split_off(word, '<');
            let parameter = Parameter { is_required: word.ends_with('!'), obsoletes, default };
            (word.trim_end_matches('!').to_owned(), parameter)
        };
        Some(Self {
            actions: actions.split_whitespace().map(action).collect(),
            parameters: parameters.split_whitespace().map(parameter).collect(),
        })
    }

    /// Returns whether the agent has a parameter of this name.
    #[must_use]
    pub fn takes(&self, name: &str) -> bool {
        self.parameters.contains_key(name)
    }

    /// Returns the name that has replaced a name, or else the name itself.
    #[must_use]
    pub fn current_name<'a>(&'a self, name: &'a str) -> &'a str {
        let newer =
            self.parameters.iter().find(|(_, parameter)| parameter.obsoletes.as_deref() == Some(name));
        newer.map_or(name, |(newer, _)| newer)
    }

    /// Returns the required parameters that are given under neither of their names. Pacemaker adds the action and the plug.
    #[must_use]
    pub fn missing<'a>(&self, given: impl IntoIterator<Item = &'a str>) -> Vec<&str> {
        let given: Vec<&str> = given.into_iter().chain(["action", "plug", "port", "nodename"]).collect();
        let required = self.parameters.iter().filter(|(_, it)| it.is_required && it.default.is_none());
        required
            .map(|(name, _)| name.as_str())
            .filter(|name| self.current_name(name) == *name)
            .filter(|name| given.iter().all(|given| self.current_name(given) != *name))
            .collect()
    }
}

fn split_off(word: &str, separator: char) -> (&str, Option<String>) {
    word.split_once(separator).map_or((word, None), |(head, tail)| (head, Some(tail.to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_known_agent_can_be_written_and_read_again() {
        for name in KNOWN.lines().filter_map(|line| Some(line.split_once('\t')?.0)) {
            let known = AgentMetadata::known(name).unwrap();
            assert_eq!(AgentMetadata::from_xml(&known.to_xml()).unwrap(), known, "{name}");
        }
        assert_eq!((AgentMetadata::known("fence_"), AgentMetadata::known("fence_pcmk")), (None, None));
    }

    #[test]
    fn a_required_parameter_can_be_given_under_either_name() {
        let agent = AgentMetadata::known("fence_apc").unwrap();
        for (given, missing) in [
            (&[][..], &["ip", "username"][..]),
            (&["ipaddr"], &["username"]),
            (&["ip", "login"], &[]),
            (&["ipaddr", "username"], &[]),
        ] {
            assert_eq!(agent.missing(given.iter().copied()), missing, "{given:?}");
        }
    }

    #[test]
    fn other_documents_are_no_metadata() {
        for text in ["<cib><action name='on'/></cib>", "<resource-agent/>"] {
            assert!(AgentMetadata::from_xml(&Element::parse(text).unwrap()).is_err(), "{text}");
        }
    }
}
