//! Chooses the options of a cluster that reach the agent in a rehearsal.
//!
//! A configuration may come from a stranger, and agents run the programs and write the files that their options name. So only
//! flags, numbers and choices are passed on. Addresses, accounts and paths are those of the emulated device.

use std::collections::BTreeMap;

use fencelab_devices::DeviceSpec;

use crate::model::connection::SSL_INSECURE;
use crate::model::flag;
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{self, AgentOptions, standard_options};
use crate::model::required::are_alternatives;

/// The options that decide which plug a word means.
const SELECTING: [&str; 4] = ["key", "plug_separator", "switch", "use_uuid"];
/// The options that select a machine in a way that no emulated device follows.
const OTHER_SELECTORS: [&str; 4] = ["domain", "plugzonemap", "tag", "uuid"];
/// The options of the type `string` that hold a number or a keyword.
const KEYWORDS: [&str; 7] =
    ["cipher", "disable_timeout", "key_value", "method", "privlvl", "timeout", "vmtype"];
/// The options for which the rehearsal has its own values: the call itself, the address, the login and the log.
const REPLACED: [&str; 19] = [
    "action",
    "debug",
    "debug_file",
    "help",
    "ip",
    "ipaddr",
    "login",
    "nodename",
    "passwd",
    "passwd_script",
    "password",
    "password_script",
    "plug",
    "port",
    "port_as_ip",
    "username",
    "verbose",
    "verbose_level",
    "version",
];
/// The options with which the agent would miss the emulated device, or distrust it.
const REDIRECTED: [&str; 5] = ["inet4_only", "inet6_only", "ipport", "ssl_insecure", "ssl_secure"];
/// The greatest length of a plug, in bytes.
const PLUG_MAX: usize = 255;

/// The options of a cluster, sorted by their part in a rehearsal.
#[derive(Debug, Default)]
pub(super) struct PassedOptions {
    /// Those that belong to the plug.
    pub(super) selecting: AgentOptions,
    /// The others that are passed on.
    pub(super) behaviour: AgentOptions,
    /// The names of those that are not passed on, except for the address and the login.
    pub(super) withheld: Vec<String>,
    /// Whether one of those may change the meaning of the plug.
    pub(super) may_select_otherwise: bool,
}

impl PassedOptions {
    pub(super) fn new(given: &BTreeMap<String, String>, metadata: &AgentMetadata) -> Self {
        let mut options = Self::default();
        for (name, value) in given.iter().filter(|(name, _)| !REPLACED.contains(&name.as_str())) {
            options.may_select_otherwise |= OTHER_SELECTORS.contains(&name.as_str());
            // An option that the agent does not know is a finding of its own.
            let Some(parameter) = metadata.parameters.get(name) else { continue };
            let is_selecting = SELECTING.contains(&name.as_str());
            let is_typed = ["boolean", "integer", "second", "select"].contains(&parameter.kind.as_str());
            let is_harmless = is_harmless_word(value) && !REDIRECTED.contains(&name.as_str());
            if is_harmless && is_selecting {
                options.selecting.insert(name.clone(), value.clone());
            } else if is_harmless && (is_typed || KEYWORDS.contains(&name.as_str())) {
                options.behaviour.insert(name.clone(), value.clone());
            } else {
                options.may_select_otherwise |= is_selecting;
                options.withheld.push(name.clone());
            }
        }
        options
    }

    pub(super) fn all(&self) -> AgentOptions {
        self.selecting.clone().into_iter().chain(self.behaviour.clone()).collect()
    }

    /// Returns the text between two plugs of one call.
    pub(super) fn plug_separator(&self) -> &str {
        self.selecting.get("plug_separator").map_or(",", String::as_str)
    }
}

/// Returns the options that reach an emulated device, in the way that is most like the cluster's, such as SSH or telnet.
pub(super) fn connection_options(
    spec: &DeviceSpec,
    given: &BTreeMap<String, String>,
    metadata: &AgentMetadata,
) -> AgentOptions {
    let agreement = |way: &AgentOptions| {
        way.iter().filter(|(name, value)| has_value(name, value, given, metadata)).count()
    };
    let ways = protocol::for_device(spec).connection_options(metadata);
    // Of equal ways, `max_by_key` takes the last, and the usual way is the first.
    ways.into_iter().rev().max_by_key(agreement).unwrap_or_default()
}

/// Returns the options with which the agent verifies the certificate as it does in the cluster, or `None` if the cluster does not
/// ask for that. An empty file stands for each text of the agent's own that is withheld, such as the path of a certificate.
pub(super) fn verifying_options(
    given: &BTreeMap<String, String>,
    metadata: &AgentMetadata,
) -> Option<AgentOptions> {
    let flags = ["ssl", "ssl_secure"].into_iter().filter(|name| has_value(name, "1", given, metadata));
    let mut options = AgentOptions::from_iter(flags.map(|name| (name.to_owned(), "1".to_owned())));
    // ClusterLabs' library takes any value of `ssl_insecure` for yes.
    if options.is_empty()
        || given.contains_key(SSL_INSECURE)
        || !metadata.parameters.contains_key(SSL_INSECURE)
    {
        return None;
    }

    let withheld = PassedOptions::new(given, metadata).withheld.into_iter();
    let texts = withheld.filter(|name| !standard_options::is_standard(name) && !name.ends_with("_path"));
    options.extend(texts.map(|name| (name, "/dev/null".to_owned())));
    Some(options)
}

/// Returns whether an option has this value in the cluster's call, be it by default. All words for a flag that is set are alike.
pub(super) fn has_value(
    name: &str,
    value: &str,
    given: &BTreeMap<String, String>,
    metadata: &AgentMetadata,
) -> bool {
    let default = metadata.parameters.get(name).and_then(|parameter| parameter.default.as_ref());
    let Some(actual) = given.get(name).or(default) else { return false };
    actual == value || (flag::is_set(actual) && flag::is_set(value))
}

/// Returns whether an option has a default, or a value under any of its names or from a script.
pub(super) fn is_given(name: &str, given: &BTreeMap<String, String>, metadata: &AgentMetadata) -> bool {
    let parameter = metadata.parameters.get(name);
    if parameter.is_some_and(|parameter| parameter.default.is_some()) {
        return true;
    }

    let old_name = parameter.and_then(|parameter| parameter.obsoletes.as_ref());
    given.iter().filter(|(_, value)| !value.is_empty()).any(|(other, _)| {
        are_alternatives(name, other)
            || Some(other) == old_name
            || other.strip_suffix("_script") == Some(name)
    })
}

/// Returns whether the cluster lacks an option of a run, so that its own call has another value or none.
pub(super) fn is_supplied(
    name: &str,
    value: &str,
    given: &BTreeMap<String, String>,
    metadata: &AgentMetadata,
) -> bool {
    let Some(parameter) = metadata.parameters.get(name) else { return false };
    // A key is the plug of an agent for disks, and the programs of such agents are emulated.
    let is_of_call = REPLACED.contains(&name) || name == "key" || name.ends_with("_path");
    let is_set = given.keys().any(|other| other == name || Some(other) == parameter.obsoletes.as_ref());
    !is_of_call && !is_set && !parameter.deprecated && parameter.default.as_deref() != Some(value)
}

/// Returns whether a word can be neither an option nor a command, wherever an agent puts it.
fn is_harmless_word(word: &str) -> bool {
    word.starts_with(|letter| letter != '-')
        && word.chars().all(|letter| letter.is_alphanumeric() || "-_.,:+@".contains(letter))
}

/// Returns whether a plug consists of harmless words. Names of machines have blanks, and ports of switches have slashes.
#[must_use]
pub fn is_harmless_plug(plug: &str) -> bool {
    let is_harmless = |part: &str| part.trim().split([' ', '/']).all(is_harmless_word);
    plug.len() <= PLUG_MAX
        && !plug.contains("..")
        && !plug.contains(char::is_control)
        && plug.split(',').all(is_harmless)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::metadata::AgentParameter;

    #[test]
    fn no_program_file_or_secret_of_a_configuration_reaches_the_agent() {
        let given = [
            ("password_script", "string", "/tmp/x"),
            ("ipmitool_path", "string", "reboot"),
            ("ssh_options", "string", "-oProxyCommand=x"),
            ("community", "string", "private"),
            ("cipher", "string", "3 -f /etc/shadow"),
            ("power_wait", "second", "-f"),
            ("delay", "second", "15"),
            ("key", "string", "0xa2"),
        ];
        let parameter = |kind: &str| AgentParameter { kind: kind.to_owned(), ..AgentParameter::default() };
        let parameters = given.iter().map(|(name, kind, _)| ((*name).to_owned(), parameter(kind))).collect();
        let options = PassedOptions::new(
            &given.iter().map(|(name, _, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
            &AgentMetadata { parameters, ..AgentMetadata::default() },
        );
        assert_eq!(Vec::from_iter(options.all().into_keys()), ["delay", "key"]);
        assert_eq!(options.withheld, ["cipher", "community", "ipmitool_path", "power_wait", "ssh_options"]);
    }

    #[test]
    fn a_plug_is_only_words() {
        for plug in ["3", "1,2", "1, 2", "db node 3", "fc1/2", "CPC1/LINUX1", "nœud-1.example.org"] {
            assert!(is_harmless_plug(plug), "{plug}");
        }
        for plug in [
            "",
            "a;b",
            "$(a)",
            "a -f",
            "1,-f",
            "a /etc",
            "a/../b",
            "a\naction=on",
            "a\n",
            "{password}",
            "'a'",
        ] {
            assert!(!is_harmless_plug(plug), "{plug}");
        }
    }
}
