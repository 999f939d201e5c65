//! Changes to the configuration, written as commands of pcs and crmsh.

use fencelab_base::shell::shell_quote;
use fencelab_cib::Element;
use regex::{Regex, regex};
use serde::{Deserialize, Serialize};

use crate::level_nodes::LevelNodes;

pub(crate) const NODE: &str = "NODE";
pub(crate) const VALUE: &str = "VALUE";
/// The words that stand in a printed command for what only the administrator knows.
const PLACEHOLDERS: [&str; 9] = ["ADDRESS", "DISK", "ID", "KEY", NODE, "PLUG", "SCRIPT", "USER", VALUE];

pub(crate) fn is_placeholder(word: &str) -> bool {
    PLACEHOLDERS.contains(&word)
}

/// Returns a placeholder as it is printed. It stays without quotes, so a shell takes it for a redirection and runs
/// nothing. If it gets past the shell, pcs and crmsh refuse the second word as an unknown option or a word too many.
pub(crate) fn placeholder_label(word: &str, number: usize, owner: &str) -> String {
    let is_plain = regex!(r"^[A-Za-z0-9_.-]+$").is_match(owner);
    format!("<{word}{number} for={}>", if is_plain { owner } else { "yours" })
}

/// Matches a printed placeholder. The reader of commands joins its words with underscores.
pub(crate) fn label_pattern() -> &'static Regex {
    regex!(r"<[A-Z]+[0-9]+[ _]for[=_][A-Za-z0-9_.-]+>")
}

/// One change to the configuration. Words in capitals are placeholders for what only the administrator knows.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum ConfigChange {
    /// Sets options of a device. An empty value removes an option.
    Options {
        device: String,
        values: Vec<(String, String)>,
    },
    /// Sets a meta attribute of a device.
    Meta {
        device: String,
        name: &'static str,
        value: &'static str,
    },
    Property {
        name: &'static str,
        value: String,
    },
    CreateDevice {
        id: String,
        agent: String,
        options: Vec<String>,
    },
    EnableDevice {
        device: String,
    },
    AllowDevice {
        device: String,
        node: String,
    },
    DeleteConstraint {
        id: String,
    },
    /// Adds a level. The target is in the syntax of pcs.
    AddLevel {
        index: u8,
        target: String,
        devices: Vec<String>,
    },
    DeleteLevel {
        index: u8,
        target: String,
    },
    /// Starts a service after `action` has been done to another.
    Order {
        service: String,
        first: String,
        action: &'static str,
    },
    /// `role` is that of `with`, in the word that the cluster's version has for it.
    Colocate {
        service: String,
        with: String,
        role: &'static str,
    },
}

impl ConfigChange {
    pub(crate) fn option(device: &str, name: &str, value: impl ToString) -> Self {
        Self::Options { device: device.to_owned(), values: vec![(name.to_owned(), value.to_string())] }
    }

    pub(crate) fn options<'a>(device: &str, values: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let values = values.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        Self::Options { device: device.to_owned(), values: values.collect() }
    }

    /// Returns the fence devices that it changes, or puts to use.
    pub(crate) fn devices(&self) -> Vec<&str> {
        match self {
            Self::Options { device, .. }
            | Self::Meta { device, .. }
            | Self::CreateDevice { id: device, .. }
            | Self::EnableDevice { device }
            | Self::AllowDevice { device, .. } => vec![device],
            Self::AddLevel { devices, .. } => devices.iter().map(String::as_str).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns the settings that it writes, each as its owner and its name. Changes that share none are independent.
    pub(crate) fn settings(&self) -> Vec<(&str, &str)> {
        let setting = match self {
            Self::Options { device, values } => {
                return values.iter().map(|(name, _)| (device.as_str(), name.as_str())).collect();
            }
            Self::Meta { device, name, .. } => (device.as_str(), *name),
            Self::Property { name, .. } => ("", *name),
            Self::CreateDevice { id, .. } | Self::DeleteConstraint { id } => (id.as_str(), ""),
            Self::EnableDevice { device } => (device.as_str(), "target-role"),
            Self::AllowDevice { device, node } => (device.as_str(), node.as_str()),
            Self::AddLevel { target, .. } | Self::DeleteLevel { target, .. } => (target.as_str(), "levels"),
            Self::Order { service, .. } => (service.as_str(), "order"),
            Self::Colocate { service, .. } => (service.as_str(), "colocation"),
        };
        vec![setting]
    }

    /// Returns the options of a device that it sets, each with its value.
    pub(crate) fn values(&self) -> Vec<(&str, &str)> {
        match self {
            Self::Options { values, .. } => values.iter().map(|(name, value)| (&**name, &**value)).collect(),
            Self::CreateDevice { options, .. } => {
                options.iter().filter_map(|it| it.split_once('=')).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the change with other [`values`](Self::values). `map` gets the name and the value of each option.
    pub(crate) fn map_values(&self, mut map: impl FnMut(&str, &str) -> String) -> Self {
        let mapped = self.values().into_iter().map(|(name, value)| (name.to_owned(), map(name, value)));
        match self.clone() {
            Self::Options { device, .. } => Self::Options { device, values: mapped.collect() },
            Self::CreateDevice { id, agent, .. } => {
                let options = mapped.map(|(name, value)| format!("{name}={value}")).collect();
                Self::CreateDevice { id, agent, options }
            }
            other => other,
        }
    }

    fn pcs_command(&self) -> String {
        match self {
            Self::Options { device, values } => {
                let values = values.iter().map(|(name, value)| format!("{name}={value}"));
                line("pcs stonith update", [device.clone()].into_iter().chain(values))
            }
            Self::Meta { device, name, value } => {
                line("pcs stonith update", [device.as_str(), "meta", &format!("{name}={value}")])
            }
            Self::Property { name, value } => line("pcs property set", [format!("{name}={value}")]),
            Self::CreateDevice { id, agent, options } => {
                line("pcs stonith create", [id, agent].into_iter().chain(options))
            }
            Self::EnableDevice { device } => line("pcs stonith enable", [device]),
            Self::AllowDevice { device, node } => {
                line("pcs constraint location", [device.as_str(), "prefers", &format!("{node}=0")])
            }
            Self::DeleteConstraint { id } => line("pcs constraint delete", [id]),
            Self::AddLevel { index, target, devices } => {
                line(&format!("pcs stonith level add {index}"), [target].into_iter().chain(devices))
            }
            Self::DeleteLevel { index, target } => {
                line(&format!("pcs stonith level delete {index} target"), [target])
            }
            Self::Order { service, first, action } => {
                line("pcs constraint order", [*action, first, "then", "start", service])
            }
            Self::Colocate { service, with, role } => {
                line("pcs constraint colocation add", [service, "with", role, with])
            }
        }
    }

    /// Returns the commands for crmsh, or `None` if it cannot make this change.
    fn crm_commands(&self) -> Option<Vec<String>> {
        match self {
            Self::Options { device, values } => {
                let command = |(name, value): &(String, String)| match value.as_str() {
                    "" => crm_line("crm resource param", &[device, "delete", name]),
                    _ => crm_line("crm resource param", &[device, "set", name, value]),
                };
                return values.iter().map(command).collect();
            }
            Self::Meta { device, name, value } => {
                crm_line("crm resource meta", &[device, "set", name, value])
            }
            Self::Property { name, value } => {
                crm_line("crm configure property", &[&format!("{name}={value}")])
            }
            Self::CreateDevice { id, agent, options } => {
                let class = format!("stonith:{agent}");
                let words =
                    [id.as_str(), &class, "params"].into_iter().chain(options.iter().map(String::as_str));
                crm_line("crm configure primitive", &words.collect::<Vec<_>>())
            }
            Self::EnableDevice { device } => crm_line("crm resource start", &[device]),
            Self::AllowDevice { device, node } => {
                crm_line("crm configure location", &[&format!("{device}-on-{node}"), device, "0:", node])
            }
            Self::DeleteConstraint { id } => crm_line("crm configure delete", &[id]),
            // crmsh has all levels in one object, and no command that changes one of them.
            Self::AddLevel { index, target, devices } => {
                let id =
                    format!("fl-{target}-{index}").replace(|c: char| !c.is_alphanumeric() && c != '-', "_");
                let level = LevelNodes::from_pcs(target)
                    .element()
                    .with("id", id)
                    .with("index", index)
                    .with("devices", devices.join(","));
                let xml = Element::new("fencing-topology").with_children([level]).to_string();
                Some(line("cibadmin --modify --allow-create --scope configuration --xml-text", [xml]))
            }
            Self::DeleteLevel { index, target } => {
                let attributes = LevelNodes::from_pcs(target).element().with("index", index).attributes;
                let tests = String::from_iter(
                    attributes.iter().map(|(name, value)| format!("[@{name}=\"{value}\"]")),
                );
                let is_safe = !target.contains('"');
                is_safe.then(|| line("cibadmin --delete --xpath", [format!("//fencing-level{tests}")]))
            }
            Self::Order { service, first, action } => {
                let id = format!("{service}-after-{first}");
                let (first, then) = (format!("{first}:{action}"), format!("{service}:start"));
                crm_line("crm configure order", &[&id, "Mandatory:", &first, &then])
            }
            Self::Colocate { service, with, role } => {
                let id = format!("{service}-with-{with}");
                crm_line("crm configure colocation", &[&id, "inf:", service, &format!("{with}:{role}")])
            }
        }
        .map(|command| vec![command])
    }
}

fn line(command: &str, words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    words.into_iter().fold(command.to_owned(), |line, word| format!("{line} {}", quote(word.as_ref())))
}

/// Quotes a word for a shell, apart from its placeholders.
fn quote(word: &str) -> String {
    if !label_pattern().is_match(word) {
        return shell_quote(word).to_string();
    }

    let labels = label_pattern().find_iter(word).map(|label| label.as_str()).chain([""]);
    label_pattern().split(word).zip(labels).map(|(text, label)| quote_part(text) + label).collect()
}

fn quote_part(text: &str) -> String {
    if text.chars().all(|c| is_plain(c) || c == ';') {
        text.replace(';', "\\;")
    } else {
        shell_quote(text).to_string()
    }
}

/// Returns a command for crmsh, or `None` if a word has special characters. crmsh parses its arguments again
/// and passes them to a shell, so quotes do not protect them.
fn crm_line(command: &str, words: &[&str]) -> Option<String> {
    let is_safe =
        |word: &&str| label_pattern().replace_all(word, "").chars().all(|c| is_plain(c) || c == ';');
    words.iter().all(is_safe).then(|| line(command, words))
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "_-.,:/=+@%".contains(c)
}

/// The program with which a cluster is configured.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum ClusterTool {
    /// `pcs`.
    #[default]
    Pcs,
    /// `crm`.
    Crmsh,
}

/// Commands that change the configuration, for a POSIX shell.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct FixCommands {
    /// The commands for pcs.
    pub pcs: Vec<String>,
    /// The commands for crmsh. There are none if it cannot make one of the changes.
    pub crm: Vec<String>,
}

impl FixCommands {
    /// Returns the commands for one tool. Those of pcs stand in if crmsh cannot make the changes.
    #[must_use]
    pub fn for_tool(&self, tool: ClusterTool) -> &[String] {
        match tool {
            ClusterTool::Crmsh if !self.crm.is_empty() => &self.crm,
            ClusterTool::Pcs | ClusterTool::Crmsh => &self.pcs,
        }
    }
}

impl FromIterator<ConfigChange> for FixCommands {
    fn from_iter<T: IntoIterator<Item = ConfigChange>>(changes: T) -> Self {
        let (pcs, crm): (_, Vec<_>) =
            changes.into_iter().map(|change| (change.pcs_command(), change.crm_commands())).unzip();
        Self { pcs, crm: crm.into_iter().collect::<Option<Vec<_>>>().unwrap_or_default().concat() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_each_word_back_unchanged() {
        for word in ["", "a:1;b:2", "it's", "$(echo x) `echo y`", "a\nb", "\\", "*", "~", "#", "\"", "ä"] {
            let output = fencelab_host::command::shell(&line("printf '[%s]'", [word])).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("[{word}]"));
        }
    }

    #[test]
    fn a_shell_runs_a_command_only_after_its_placeholders_are_replaced() {
        let [first, second] =
            [(1, "n1"), (2, "$(n2)")].map(|(number, node)| placeholder_label("PLUG", number, node));
        let command = line("printf '[%s]'", [format!("map=n1:{first};it's:{second}"), "last".to_owned()]);
        let run = |command: &str| fencelab_host::command::shell(command).output().unwrap();

        let (unfilled, filled) = (run(&command), run(&command.replace(&first, "1").replace(&second, "2")));

        assert!(!unfilled.status.success() && unfilled.stdout.is_empty(), "{command}");
        assert_eq!(String::from_utf8(filled.stdout).unwrap(), "[map=n1:1;it's:2][last]");
    }

    #[test]
    fn crmsh_gets_only_plain_words() {
        for (value, expected) in [
            ("a:1;b:2", &["crm resource param d set o 'a:1;b:2'"][..]),
            ("", &["crm resource param d delete o"]),
            ("a'b", &[]),
            ("$(a)", &[]),
        ] {
            assert_eq!(FixCommands::from_iter([ConfigChange::option("d", "o", value)]).crm, expected);
        }
    }
}
