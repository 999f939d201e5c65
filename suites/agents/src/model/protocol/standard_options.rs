//! The standard options of fence agents, each with its meaning. suites/agents/CASES.md shows this table.

use crate::model::flag;
use crate::model::metadata::{AgentMetadata, AgentParameter};

/// The way in which the search treats an option.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum OptionRole {
    /// The suites set it to describe the call and the device.
    Call,
    /// It has cases of its own.
    Directed,
    /// It chooses the kind of session. Its values come from the description of the device.
    Session,
    /// It only changes what is logged.
    Logging,
    /// It is tried like an option that is not standard: at its default, as a flag that is not set, or with each choice.
    Generic,
    /// It is never drawn, because it could reach outside the test or replaces the action.
    Untouched,
}

/// A row of the table: the names of an option with the newest first, its role, and its meaning.
type OptionRow = (&'static [&'static str], OptionRole, &'static str);

use OptionRole::{Call, Directed, Generic, Logging, Session, Untouched};

/// The options of a session whose values a recorded dialogue shows.
pub(crate) const SHOWN_BY_SESSION: [&str; 4] = ["lanplus", "cipher", "snmp_version", "snmp_sec_level"];

const STANDARD: &[OptionRow] = &[
    (&["action", "option"], Call, "what to do"),
    (&["ip", "ipaddr"], Call, "the address of the device"),
    (&["ipport"], Call, "the port of the device"),
    (&["username", "login"], Call, "the user on the device"),
    (&["password", "passwd"], Call, "the password of the user"),
    (&["community"], Call, "the community of SNMP 1 and 2c"),
    (&["snmp_priv_passwd"], Call, "the passphrase for the encryption of SNMP 3"),
    (&["identity_file"], Call, "the key for SSH"),
    (&["plug", "port"], Call, "the plugs to act on"),
    (&["switch"], Call, "the switch that the plug belongs to"),
    (&["ssh_options"], Call, "further arguments for SSH"),
    (&["password_script", "passwd_script"], Directed, "a command whose output is the password"),
    (&["snmp_priv_passwd_script"], Directed, "a command whose output is the passphrase for the encryption"),
    (
        &["delay"],
        Directed,
        "`off` and `reboot` send no power command before this time has passed; other actions do not wait",
    ),
    (
        &["missing_as_off"],
        Directed,
        "a plug that the device does not have counts as off, and not as a failure",
    ),
    (&["plug_separator"], Directed, "what separates several plugs in `plug`"),
    (&["separator"], Directed, "what separates the columns of a list"),
    (&["method"], Directed, "a reboot is off and on (`onoff`), or a single power command (`cycle`)"),
    (&["power_wait"], Directed, "the agent waits this long after a power command"),
    (&["stonith_status_sleep"], Directed, "the agent waits this long between two status checks"),
    (&["power_timeout"], Directed, "a plug may take this long to switch, and the agent gives up after that"),
    (&["shell_timeout"], Directed, "an answer may take this long"),
    (&["login_timeout"], Directed, "a login may take this long"),
    (
        &["disable_timeout"],
        Directed,
        "these three timeouts do not apply; the default under the fencing daemon",
    ),
    (
        &["retry_on"],
        Directed,
        "the `on` command is sent this many times, or once more, before the agent gives up",
    ),
    (&["ssl"], Directed, "the agent speaks TLS"),
    (&["ssl_insecure"], Directed, "the agent speaks TLS, and accepts any certificate"),
    (&["ssh", "secure"], Directed, "the agent speaks SSH instead of telnet"),
    (&["lanplus"], Session, "the session has IPMI 2.0 instead of 1.5"),
    (&["cipher"], Session, "the session has this cipher suite"),
    (&["snmp_version"], Session, "the requests have this version of SNMP"),
    (&["snmp_sec_level"], Session, "the requests have this security level"),
    (&["snmp_auth_prot"], Session, "the requests are signed with this algorithm"),
    (&["snmp_priv_prot"], Session, "the requests are encrypted with this algorithm"),
    (&["verbose"], Logging, "more is logged"),
    (&["verbose_level"], Logging, "how much is logged"),
    (&["quiet"], Logging, "nothing is logged to standard error"),
    (&["debug_file", "debug"], Logging, "the log also goes to this file"),
    (&["privlvl"], Generic, "the privilege level of an IPMI session"),
    (&["auth"], Generic, "the kind of authentication in IPMI 1.5"),
    (&["ssl_secure"], Generic, "the agent speaks TLS, and verifies the certificate"),
    (&["notls"], Generic, "the agent speaks SSL 3.0 only"),
    (&["tls1.0"], Generic, "the agent speaks TLS 1.0 only"),
    (&["inet4_only"], Generic, "the agent uses IPv4 only"),
    (&["inet6_only"], Generic, "the agent uses IPv6 only"),
    (&["port_as_ip"], Untouched, "`plug` is the address of the device"),
    (&["command_prompt", "cmd_prompt"], Untouched, "the prompts of a console"),
    (&["use_sudo", "sudo"], Untouched, "tools are run with sudo"),
    (&["help"], Untouched, "the agent prints its options instead of acting"),
    (&["version"], Untouched, "the agent prints its version instead of acting"),
];

/// Words in the name of an option that can lead an agent to another host, or make it run a command or write a file.
const OUTSIDE_WORDS: [&str; 24] = [
    "addr", "address", "cache", "channel", "cid", "cmd", "command", "cookie", "cookies", "device",
    "endpoint", "exec", "file", "host", "ip", "port", "proxy", "script", "serial", "server", "socket",
    "sudo", "url", "vsock",
];

/// Returns the role of an option of an agent. One that is not standard is generic, unless it could reach outside the test.
pub(crate) fn role(name: &str, parameter: &AgentParameter) -> OptionRole {
    if let Some((_, role, _)) = STANDARD.iter().find(|(names, ..)| names.contains(&name)) {
        return *role;
    }
    // A choice among fixed words, such as the operating system of a host, names no place.
    let names_a_place = parameter.choices.is_empty()
        && name.split(['_', '-']).any(|word| OUTSIDE_WORDS.contains(&word) || word.starts_with("proxy"));
    let is_a_place = |value: &str| value.contains("://") || value.parse::<std::net::IpAddr>().is_ok();
    let mut values = parameter.default.iter().chain(&parameter.choices);
    if names_a_place || values.any(|value| is_a_place(value)) { Untouched } else { Generic }
}

/// Returns whether an option is one of the standard ones.
pub(crate) fn is_standard(name: &str) -> bool {
    STANDARD.iter().any(|(names, ..)| names.contains(&name))
}

/// Returns whether an option of an agent is a flag. Agents declare `disable_timeout` as a text.
pub(crate) fn is_flag(name: &str, parameter: &AgentParameter) -> bool {
    parameter.kind == "boolean" || name == "disable_timeout"
}

/// Returns whether a flag of an agent is set unless the caller says otherwise.
pub(crate) fn is_set_by_default(name: &str, metadata: &AgentMetadata) -> bool {
    metadata.parameters.get(name).and_then(|parameter| parameter.default.as_deref()).is_some_and(flag::is_set)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = include_str!("../../../CASES.md");

    #[test]
    fn the_documented_table_is_this_one() {
        let row = |(names, role, meaning): &OptionRow| {
            format!("| `{}` | {meaning} | {} |", names.join("`, `"), format!("{role:?}").to_lowercase())
        };
        let table = PAGE.split("\n## ").find(|part| part.starts_with("The standard options")).unwrap();
        let documented: Vec<&str> = table.lines().filter(|line| line.starts_with("| `")).collect();
        assert_eq!(documented, STANDARD.iter().map(row).collect::<Vec<_>>());
        assert!(PAGE.contains(&format!("`{}`", OUTSIDE_WORDS.join("`, `"))));
    }

    #[test]
    fn what_could_reach_outside_is_never_drawn() {
        let with_default =
            |default: &str| AgentParameter { default: Some(default.to_owned()), ..AgentParameter::default() };
        assert_eq!(role("api_path", &with_default("/rest")), Generic);
        assert_eq!(role("proxyhost", &with_default("a")), Untouched);
        // This makes fence_virt call the host of the virtual machine, even from a network namespace.
        assert_eq!(role("vsock", &with_default("2")), Untouched);
        assert_eq!(role("use_sudo", &with_default("0")), Untouched);
        assert_eq!(role("api", &with_default("https://example.com")), Untouched);
        assert_eq!(role("peer", &with_default("192.0.2.1")), Untouched);
    }
}
