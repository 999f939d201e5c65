//! Parses an agent's metadata: the XML that lists its actions and parameters.

mod arguments;

use std::collections::BTreeMap;
use std::sync::Arc;

use quick_xml::events::{BytesStart, Event};
use quick_xml::reader::Reader;

use crate::model::case::Action;
use crate::model::recorded_call::RecordedCall;

/// One parameter of an agent.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AgentParameter {
    /// `boolean`, `string`, `second`, `integer` or `select`.
    pub kind: String,
    /// The default, if it has one.
    pub default: Option<String>,
    /// The long option, without dashes.
    pub long: Option<String>,
    /// The short option with its dash, if there is no long one.
    pub short: Option<String>,
    /// The letter of the short option.
    pub letter: Option<char>,
    /// Whether its flags are shown with a value, as in `--ip=[ip]`.
    pub has_placeholder: bool,
    /// The values that a `select` allows; empty for other kinds.
    pub choices: Vec<String>,
    /// Whether a newer name exists.
    pub deprecated: bool,
    /// The older name that this one replaces.
    pub obsoletes: Option<String>,
    /// Whether it is marked as required.
    pub required: bool,
}

/// An agent's metadata, as far as the suites need it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct AgentMetadata {
    /// The agent's own name.
    pub name: String,
    /// The advertised actions that the contract knows, each once, in the order of the document.
    pub actions: Vec<Action>,
    /// The attribute `timeout` of each action that has one, as it is written.
    pub timeouts: BTreeMap<Action, String>,
    /// Advertised actions that the contract does not know.
    pub unknown_actions: Vec<String>,
    /// Whether `on` is to be called when a node joins (`automatic`), or by the node itself (`on_target`): unfencing.
    pub unfences: bool,
    /// Parameters by name.
    pub parameters: BTreeMap<String, AgentParameter>,
    /// The recorded call, if the agent is called by it. The other fields then say what cases may ask for.
    pub call: Option<Arc<RecordedCall>>,
    /// What its success means, if it is no fence agent but a user's own command.
    pub promise: Option<crate::model::promise::CommandPromise>,
    /// What such a command has to do on each of its devices.
    pub jobs: Arc<[crate::model::job::DeviceJob]>,
}

/// The reason why metadata could not be read.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum MetadataError {
    /// It is not well-formed XML.
    #[error("the metadata is not well-formed XML: {0}")]
    Xml(String),
    /// The root is another element.
    #[error("the metadata's root element is <{0}>, but must be <resource-agent>")]
    Root(String),
    /// Something the contract requires is missing.
    #[error("the metadata has no {0}")]
    Missing(&'static str),
}

impl AgentMetadata {
    /// Reads the metadata that an agent printed.
    ///
    /// # Errors
    /// The text is not well-formed XML, is not a fence agent's metadata, or lacks parameters or actions.
    pub fn parse(text: &str) -> Result<Self, MetadataError> {
        let mut reader = Reader::from_str(text.trim_start());
        // `<parameter name="plug"/>` is a parameter like any other.
        reader.config_mut().expand_empty_elements = true;
        let mut metadata = AgentMetadata::default();
        let mut open_elements: Vec<String> = Vec::new();
        let mut parameter: Option<(String, AgentParameter)> = None;
        let mut has_root = false;
        loop {
            let event = reader.read_event().map_err(|error| MetadataError::Xml(error.to_string()))?;
            match event {
                Event::Start(ref element) => {
                    let name = local_name(element);
                    if open_elements.is_empty() {
                        if has_root || name != "resource-agent" {
                            return Err(MetadataError::Root(name));
                        }
                        has_root = true;
                    }
                    metadata.handle_start_tag(&name, element, &mut parameter)?;
                    open_elements.push(name);
                }
                Event::End(_) => {
                    let closed = open_elements.pop();
                    if closed.as_deref() == Some("parameter")
                        && let Some((name, finished)) = parameter.take()
                    {
                        metadata.parameters.insert(name, finished);
                    }
                }
                Event::Text(text) if open_elements.is_empty() && !text.trim_ascii().is_empty() => {
                    return Err(MetadataError::Xml("text outside of the root element".to_owned()));
                }
                Event::Eof => break,
                _ => {}
            }
        }
        if let Some(open) = open_elements.last() {
            return Err(MetadataError::Xml(format!("<{open}> is not closed")));
        }
        if !has_root {
            return Err(MetadataError::Missing("element"));
        }
        if metadata.parameters.is_empty() {
            return Err(MetadataError::Missing("parameter"));
        }
        if metadata.actions.is_empty() {
            return Err(MetadataError::Missing("action"));
        }
        Ok(metadata)
    }

    /// Handles an opening tag. `parameter` is the parameter that is being read.
    fn handle_start_tag(
        &mut self,
        name: &str,
        element: &BytesStart<'_>,
        parameter: &mut Option<(String, AgentParameter)>,
    ) -> Result<(), MetadataError> {
        let attributes = attributes(element)?;
        let get = |key: &str| attributes.get(key).cloned();
        match name {
            "resource-agent" => self.name = get("name").ok_or(MetadataError::Missing("agent name"))?,
            "parameter" => {
                let key = get("name").ok_or(MetadataError::Missing("parameter name"))?;
                let deprecated = get("deprecated").is_some_and(|value| value == "1");
                let required = get("required").is_some_and(|value| value == "1");
                let obsoletes = get("obsoletes");
                *parameter = Some((
                    key,
                    AgentParameter { deprecated, obsoletes, required, ..AgentParameter::default() },
                ));
            }
            "getopt" => {
                if let Some((_, parameter)) = parameter {
                    // The attribute shows the forms of the option, as in `-a, --ip=[ip]`.
                    let mixed = get("mixed").unwrap_or_default();
                    let long = mixed
                        .split("--")
                        .nth(1)
                        .map(|rest| rest.split(['=', ' ', ',', '[']).next().unwrap_or(rest));
                    parameter.long = long.map(str::to_owned);
                    let mut words = mixed.split([' ', ',']).filter(|word| !word.is_empty());
                    parameter.has_placeholder =
                        mixed.contains(['=', '[', '<']) || words.clone().any(|word| !word.starts_with('-'));
                    parameter.letter =
                        words.find_map(|word| word.strip_prefix('-')?.chars().next().filter(|it| *it != '-'));
                    parameter.short = match mixed.get(..2) {
                        Some(short) if long.is_none() && short.starts_with('-') => Some(short.to_owned()),
                        _ => None,
                    };
                }
            }
            "content" => {
                if let Some((_, parameter)) = parameter {
                    parameter.kind = get("type").unwrap_or_default();
                    parameter.default = get("default");
                }
            }
            "option" => {
                if let Some((_, parameter)) = parameter
                    && let Some(choice) = get("value")
                {
                    parameter.choices.push(choice);
                }
            }
            "action" => {
                let word = get("name").ok_or(MetadataError::Missing("action name"))?;
                let is_set = |key: &str| attributes.get(key).is_some_and(|value| value == "1");
                self.unfences |= word == "on" && (is_set("automatic") || is_set("on_target"));
                if let Ok(action) = word.parse::<Action>()
                    && let Some(timeout) = get("timeout")
                {
                    self.timeouts.insert(action, timeout);
                }
                match word.parse() {
                    Ok(action) if self.actions.contains(&action) => {}
                    Ok(action) => self.actions.push(action),
                    Err(_) => self.unknown_actions.push(word),
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns whether it is a fabric agent, which cuts a node off from shared resources instead of its
    /// power. Such an agent has off and on, but no reboot.
    pub fn is_fabric(&self) -> bool {
        let has = |action| self.actions.contains(&action);
        has(Action::Off) && has(Action::On) && !has(Action::Reboot) && !self.is_called_verbatim()
    }

    /// Returns the metadata as the agent has printed it.
    pub(crate) fn printed(&self) -> &Self {
        self.call.as_ref().map_or(self, |call| &call.printed)
    }

    /// Returns whether the agent is given the path of a serial line in place of an address.
    pub(crate) fn takes_serial_line(&self) -> bool {
        self.call.as_ref().is_some_and(|call| call.carries("{path}"))
    }

    /// Returns whether the agent is called in one fixed form, and only for the actions that are known to work.
    pub(crate) fn is_called_verbatim(&self) -> bool {
        self.call.as_ref().is_some_and(|call| call.is_verbatim)
    }

    /// Returns the first of several names for one option that this agent has. Pass the newest name first.
    pub fn find_parameter<'a>(&self, names: &[&'a str]) -> Option<&'a str> {
        names.iter().find(|name| self.parameters.contains_key(**name)).copied()
    }

    /// Returns the older name of an option, if the agent still lists one.
    pub(crate) fn old_name(&self, name: &str) -> Option<&str> {
        self.parameters.get(name)?.obsoletes.as_deref().filter(|old| self.parameters.contains_key(*old))
    }

    /// Returns the defaults of its parameters.
    pub fn defaults(&self) -> BTreeMap<String, String> {
        let with_default =
            |(key, parameter): (&String, &AgentParameter)| Some((key.clone(), parameter.default.clone()?));
        self.parameters.iter().filter_map(with_default).collect()
    }
}

fn local_name(element: &BytesStart<'_>) -> String {
    element.local_name().as_ref().to_owned()
}

fn attributes(element: &BytesStart<'_>) -> Result<BTreeMap<String, String>, MetadataError> {
    let xml = |error: &dyn std::fmt::Display| MetadataError::Xml(error.to_string());
    element
        .attributes()
        .map(|attribute| {
            let attribute = attribute.map_err(|error| xml(&error))?;
            let value = quick_xml::escape::unescape(&attribute.value).map_err(|error| xml(&error))?;
            Ok((attribute.key.as_ref().to_owned(), value.into_owned()))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"<?xml version="1.0" ?>
<resource-agent name="fence_x" shortdesc="x &amp; y">
<parameters>
<parameter name="ip" unique="0" required="1" obsoletes="ipaddr"><getopt mixed="-a, --ip=[ip]" /><content type="string" /><shortdesc lang="en">t</shortdesc></parameter>
<parameter name="ipaddr" deprecated="1"><getopt mixed="-a, --ip=[ip]" /><content type="string" /></parameter>
<parameter name="power_wait"><getopt mixed="--power-wait=[seconds]" /><content type="second" default="2" /></parameter>
<parameter name="lanplus"><getopt mixed="-P, --lanplus" /><content type="boolean" default="0" /></parameter>
<parameter name="snmp_version"><getopt mixed="-d, --snmp-version=[version]" /><content type="select" default="1"><option value="1" /><option value="2c" /></content></parameter>
<parameter name="ipmitool_path"><getopt mixed="--ipmitool-path=[path]" /><content type="string" default="/usr/bin/ipmitool" /></parameter>
</parameters>
<actions><action name="on" automatic="0"/><action name="off"/><action name="meta-data"/><action name="metadata"/><action name="dance"/></actions>
</resource-agent>"#;

    #[test]
    fn actions_and_parameters() {
        let metadata = AgentMetadata::parse(GOOD).unwrap();
        assert_eq!(metadata.name, "fence_x");
        assert_eq!(metadata.actions, [Action::On, Action::Off, Action::Metadata]);
        assert_eq!(metadata.unknown_actions, ["dance"]);
        assert_eq!(metadata.parameters["lanplus"].long.as_deref(), Some("lanplus"));
        assert_eq!(metadata.parameters["power_wait"].long.as_deref(), Some("power-wait"));
        assert!(metadata.parameters["ipaddr"].deprecated);
        assert!(metadata.is_fabric() && !metadata.unfences, "automatic=\"0\" is not");
        assert!(AgentMetadata::parse(&GOOD.replace("automatic=\"0\"", "automatic=\"1\"")).unwrap().unfences);
        assert_eq!(metadata.parameters["snmp_version"].choices, ["1", "2c"]);
        assert_eq!(metadata.find_parameter(&["ip", "ipaddr"]), Some("ip"));
        assert_eq!(metadata.defaults()["power_wait"], "2");
    }

    #[test]
    fn a_parameter_may_be_an_empty_element() {
        let short = r#"<resource-agent name="x"><parameters><parameter name="ip"/><parameter name="plug"/></parameters>
            <actions><action name="off"/></actions></resource-agent>"#;
        let names: Vec<String> = AgentMetadata::parse(short).unwrap().parameters.into_keys().collect();
        assert_eq!(names, ["ip", "plug"]);
    }

    #[test]
    fn what_is_not_metadata() {
        assert!(matches!(AgentMetadata::parse(""), Err(MetadataError::Missing(_))));
        assert!(matches!(AgentMetadata::parse("<html></html>"), Err(MetadataError::Root(_))));
        let cut = GOOD.get(..GOOD.len() / 2).unwrap();
        assert!(matches!(AgentMetadata::parse(cut), Err(MetadataError::Xml(_))));
        let none = GOOD.replace("<action ", "<gesture ");
        assert_eq!(AgentMetadata::parse(&none), Err(MetadataError::Missing("action")));
    }
}
