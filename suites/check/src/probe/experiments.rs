//! The changes of one option with which a failed call is tried again. None gives the password less protection, and
//! none changes which machine the agent asks for.

use std::collections::BTreeMap;

use super::endpoint::uses_tls;
use crate::agents::AgentOptions;

/// The name of an option, and its new value.
pub(super) type OptionChange = (&'static str, &'static str);

/// An operator may switch the power too.
pub(super) const OPERATOR: OptionChange = ("privlvl", "operator");

/// Returns the changes that make sense for these options, the most likely first.
pub(super) fn for_options(options: AgentOptions<'_>) -> Vec<OptionChange> {
    let is_ipmi_2 = options.is_set("lanplus");
    let cipher = options.explicit("cipher");
    let version = options.get("snmp_version");

    let changes = [
        (OPERATOR, matches!(options.explicit("privlvl"), None | Some("administrator"))),
        (("lanplus", "1"), !is_ipmi_2),
        // Suite 17 has SHA-256 and AES. Suite 3 has SHA-1 and AES, so it may replace only those without encryption.
        (("cipher", "17"), is_ipmi_2 && cipher != Some("17")),
        (("cipher", "3"), is_ipmi_2 && matches!(cipher, Some("0" | "1" | "2"))),
        (("ssh", "1"), !options.is_set("ssh")),
        (("ssl", "1"), !uses_tls(options)),
        // Both send the community in clear text.
        (("snmp_version", "2c"), version == Some("1")),
        (("snmp_version", "1"), version == Some("2c")),
    ];
    changes
        .into_iter()
        .filter(|((name, _), fits)| *fits && options.takes(name))
        .map(|(change, _)| change)
        .collect()
}

pub(super) fn with_changes(
    options: &BTreeMap<String, String>,
    changes: impl IntoIterator<Item = OptionChange>,
) -> BTreeMap<String, String> {
    let mut options = options.clone();
    options.extend(changes.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())));
    options
}
