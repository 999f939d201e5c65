//! The changes of one option with which a failed call is tried again. None gives the password less protection.

use super::endpoint::uses_tls;
use crate::agents::AgentOptions;

/// The name of an option, and its new value. An empty value removes it.
pub(super) type OptionChange = (&'static str, &'static str);

/// Returns the changes that make sense for these options, the most likely first.
pub(super) fn for_options(options: AgentOptions<'_>) -> Vec<OptionChange> {
    let has = |name, values: &[&str]| options.explicit(name).is_some_and(|given| values.contains(&given));
    let is_unset = |name| options.explicit(name).is_none();
    let is_ipmi_2 = options.is_set("lanplus");
    let default_version =
        options.metadata.and_then(|it| it.parameters.get("snmp_version")?.default.as_deref());
    let version = options.explicit("snmp_version").or(default_version);

    let changes = [
        (("lanplus", "1"), !is_ipmi_2),
        // Suite 17 has SHA-256 and AES. Suite 3 has SHA-1 and AES, so it may replace only those without encryption.
        (("cipher", "17"), is_ipmi_2 && !has("cipher", &["17"])),
        (("cipher", "3"), is_ipmi_2 && has("cipher", &["0", "1", "2"])),
        // An operator may switch the power too.
        (("privlvl", "operator"), is_unset("privlvl") || has("privlvl", &["administrator"])),
        (("ssh", "1"), !options.is_set("ssh")),
        (("ssl", "1"), !uses_tls(options)),
        // Both send the community in clear text.
        (("snmp_version", "2c"), version == Some("1")),
        (("snmp_version", "1"), version == Some("2c")),
        (("systems_uri", ""), !is_unset("systems_uri")),
    ];
    changes
        .into_iter()
        .filter(|((name, _), fits)| *fits && options.takes(name))
        .map(|(change, _)| change)
        .collect()
}
