//! The standard options. Each agent selects some of them, and adapts them.

use super::{OptionSpec, ValueKind};

const SNMP_VERSIONS: &[&str] = &["1", "2c", "3"];
const AUTH_PROTOCOLS: &[&str] = &["MD5", "SHA", "SHA-224", "SHA-256", "SHA-384", "SHA-512"];
const SECURITY_LEVELS: &[&str] = &["noAuthNoPriv", "authNoPriv", "authPriv"];
const PRIVACY_PROTOCOLS: &[&str] = &["DES", "AES", "3DES", "AES-192", "AES-256", "AES-192-C", "AES-256-C"];
const METHODS: &[&str] = &["onoff", "cycle"];

/// The options of every agent.
pub(crate) const ALWAYS: &[&str] = &[
    "action",
    "debug_file",
    "delay",
    "disable_timeout",
    "help",
    "login_timeout",
    "plug_separator",
    "power_timeout",
    "power_wait",
    "quiet",
    "retry_on",
    "shell_timeout",
    "stonith_status_sleep",
    "verbose",
    "verbose_level",
    "version",
];

/// The options for a device with an address.
pub(crate) const IP: &[&str] = &["ip", "ipport"];

/// The options for a device with users.
pub(crate) const LOGIN: &[&str] = &["username", "password", "password_script"];

/// The options for a device with a single plug, where the plug may be the address of the device.
pub(crate) const PORT_AS_IP: &[&str] = &["plug", "port_as_ip"];

/// The options for SNMP, in addition to the address and the login.
pub(crate) const SNMP: &[&str] = &[
    "community",
    "snmp_auth_prot",
    "snmp_priv_passwd",
    "snmp_priv_passwd_script",
    "snmp_priv_prot",
    "snmp_sec_level",
    "snmp_version",
    "snmpget_path",
    "snmpset_path",
    "snmpwalk_path",
];

/// The options for SSH.
pub(crate) const SSH: &[&str] =
    &["identity_file", "inet4_only", "inet6_only", "ssh", "ssh_options", "ssh_path"];

/// The options of agents whose counterparts from ClusterLabs run a program as another user.
pub(crate) const SUDO: &[&str] = &["use_sudo", "sudo_path"];

/// Returns the options of an agent that reaches the controller of one server over TLS.
pub(crate) fn over_tls() -> impl Iterator<Item = OptionSpec> {
    const TLS: &[&str] = &["gnutlscli_path", "inet4_only", "inet6_only", "ssl", "ssl_insecure", "ssl_secure"];
    let adapt = |option: OptionSpec| match option.name {
        "ipport" => option.default("443"),
        "plug" => option.value("ip").text("Name or address of the fence device, together with port_as_ip"),
        "ssl" => option.default("1"),
        "username" => option.required(),
        _ => option,
    };
    [ALWAYS, IP, LOGIN, PORT_AS_IP, TLS].concat().into_iter().filter_map(standard).map(adapt)
}

/// Returns the standard option of this name.
pub(crate) fn standard(name: &str) -> Option<OptionSpec> {
    STANDARD.iter().copied().find(|option| option.name == name)
}

const STANDARD: &[OptionSpec] = &[
    OptionSpec::new("action", ValueKind::Text, "What to do")
        .alias("option")
        .short('o')
        .default("reboot")
        .required()
        .value("action"),
    OptionSpec::new("ip", ValueKind::Text, "Name or address of the fence device")
        .older("ipaddr")
        .short('a')
        .value("ip"),
    OptionSpec::new("ipport", ValueKind::Integer, "Port of the fence device").short('u').value("port"),
    OptionSpec::new("username", ValueKind::Text, "User on the fence device")
        .older("login")
        .short('l')
        .value("name"),
    OptionSpec::new("password", ValueKind::Text, "Password of the user")
        .older("passwd")
        .short('p')
        .value("password")
        .secret(),
    OptionSpec::new("password_script", ValueKind::Text, "Command whose output is the password")
        .older("passwd_script")
        .short('S')
        .value("script"),
    OptionSpec::new("plug", ValueKind::Text, "Plug, outlet, slot or machine on the fence device")
        .older("port")
        .short('n')
        .value("id"),
    OptionSpec::new(
        "method",
        ValueKind::Choice(METHODS),
        "How to reboot: off and then on, or the device's own power cycle",
    )
    .short('m')
    .default("onoff")
    .value("method"),
    OptionSpec::new("ssh", ValueKind::Flag, "Speak SSH").older("secure").short('x'),
    OptionSpec::new("identity_file", ValueKind::Text, "Private key for SSH").short('k').value("file"),
    OptionSpec::new("ssh_options", ValueKind::Text, "More options for SSH").value("options"),
    OptionSpec::new("command_prompt", ValueKind::Text, "Regular expression of the device's prompt")
        .older("cmd_prompt")
        .short('c')
        .value("regex"),
    OptionSpec::new("inet4_only", ValueKind::Flag, "Use IPv4 only").short('4'),
    OptionSpec::new("inet6_only", ValueKind::Flag, "Use IPv6 only").short('6'),
    OptionSpec::new("ssl", ValueKind::Flag, "Speak TLS, and check the certificate").short('z'),
    OptionSpec::new("ssl_secure", ValueKind::Flag, "Speak TLS, and check the certificate"),
    OptionSpec::new("ssl_insecure", ValueKind::Flag, "Speak TLS, without checking the certificate"),
    OptionSpec::new("notls", ValueKind::Flag, "Speak SSL 3.0 only").short('t'),
    OptionSpec::new("tls1.0", ValueKind::Flag, "Speak TLS 1.0 only"),
    OptionSpec::new("snmp_version", ValueKind::Choice(SNMP_VERSIONS), "SNMP version")
        .short('d')
        .value("version"),
    OptionSpec::new("community", ValueKind::Text, "SNMP community").short('c').value("community").secret(),
    OptionSpec::new("snmp_auth_prot", ValueKind::Choice(AUTH_PROTOCOLS), "SNMPv3 authentication")
        .short('b')
        .value("protocol"),
    OptionSpec::new("snmp_sec_level", ValueKind::Choice(SECURITY_LEVELS), "SNMPv3 security level")
        .short('E')
        .value("level"),
    OptionSpec::new("snmp_priv_prot", ValueKind::Choice(PRIVACY_PROTOCOLS), "SNMPv3 encryption")
        .short('B')
        .value("protocol"),
    OptionSpec::new("snmp_priv_passwd", ValueKind::Text, "Password of the SNMPv3 encryption")
        .short('P')
        .value("password")
        .secret(),
    OptionSpec::new("snmp_priv_passwd_script", ValueKind::Text, "Command whose output is that password")
        .short('R')
        .value("script"),
    OptionSpec::new("switch", ValueKind::Text, "Which of several stacked devices").short('s').value("id"),
    OptionSpec::new("quiet", ValueKind::Flag, "Print no log to standard error, unless asked to be verbose")
        .short('q')
        .order(50),
    OptionSpec::new("verbose", ValueKind::Flag, "Tell what is done; more often: more").short('v').order(51),
    OptionSpec::new("verbose_level", ValueKind::Integer, "How much to tell: 0 failures, 1 or more each step")
        .value("level")
        .order(52),
    OptionSpec::new("debug_file", ValueKind::Text, "File to which everything is logged")
        .older("debug")
        .short('D')
        .value("file")
        .order(53),
    OptionSpec::new("version", ValueKind::Flag, "Print the version").short('V').order(54),
    OptionSpec::new("help", ValueKind::Flag, "Print the options").short('h').order(55),
    OptionSpec::new("plug_separator", ValueKind::Text, "What separates several plugs")
        .default(",")
        .value("char")
        .order(100),
    OptionSpec::new("separator", ValueKind::Text, "What separates the columns of a list")
        .short('C')
        .default(",")
        .value("char")
        .order(100),
    OptionSpec::new("delay", ValueKind::Seconds, "Seconds to wait before off and reboot")
        .default("0")
        .order(200),
    OptionSpec::new(
        "disable_timeout",
        ValueKind::Text,
        "Lift the login, shell and power timeouts (default: true under Pacemaker's fencer)",
    )
    .value("true/false")
    .order(200),
    OptionSpec::new("login_timeout", ValueKind::Seconds, "Longest time in seconds to log in")
        .default("5")
        .order(200),
    OptionSpec::new("missing_as_off", ValueKind::Flag, "Take a plug that the device does not know for off")
        .order(200),
    OptionSpec::new("port_as_ip", ValueKind::Flag, "The plug is the address of the device").order(200),
    OptionSpec::new(
        "power_timeout",
        ValueKind::Seconds,
        "Longest time in seconds for a plug to reach the state asked for",
    )
    .default("20")
    .order(200),
    OptionSpec::new("power_wait", ValueKind::Seconds, "Seconds to wait after each order to a plug")
        .default("0")
        .order(200),
    OptionSpec::new(
        "shell_timeout",
        ValueKind::Seconds,
        "Longest time in seconds for a command to be answered",
    )
    .default("3")
    .order(200),
    OptionSpec::new(
        "stonith_status_sleep",
        ValueKind::Seconds,
        "Seconds to wait between two looks at a plug",
    )
    .default("1")
    .order(200),
    OptionSpec::new("retry_on", ValueKind::Integer, "How often to try again to switch on")
        .default("1")
        .value("attempts")
        .order(201),
    OptionSpec::new("use_sudo", ValueKind::Flag, "Accepted for compatibility; no other program is called")
        .older("sudo")
        .order(205),
    OptionSpec::new("gnutlscli_path", ValueKind::Text, "Accepted for compatibility; TLS is spoken natively")
        .default("/usr/bin/gnutls-cli")
        .order(300),
    OptionSpec::new("snmpget_path", ValueKind::Text, "Accepted for compatibility; SNMP is spoken natively")
        .default("/usr/bin/snmpget")
        .order(300),
    OptionSpec::new("snmpset_path", ValueKind::Text, "Accepted for compatibility; SNMP is spoken natively")
        .default("/usr/bin/snmpset")
        .order(300),
    OptionSpec::new("snmpwalk_path", ValueKind::Text, "Accepted for compatibility; SNMP is spoken natively")
        .default("/usr/bin/snmpwalk")
        .order(300),
    OptionSpec::new("ssh_path", ValueKind::Text, "Accepted for compatibility; SSH is spoken natively")
        .default("/usr/bin/ssh")
        .order(300),
    OptionSpec::new("sudo_path", ValueKind::Text, "Accepted for compatibility; no other program is called")
        .default("/usr/bin/sudo")
        .order(300),
    OptionSpec::new("telnet_path", ValueKind::Text, "Accepted for compatibility; telnet is spoken natively")
        .default("/usr/bin/telnet")
        .order(300),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_groups_exist() {
        for (index, option) in STANDARD.iter().enumerate() {
            for other in STANDARD.iter().skip(index + 1) {
                assert_ne!(option.name, other.name);
                assert!(!option.matches_key(other.name), "{} and {}", option.name, other.name);
            }
        }
        for name in [ALWAYS, IP, LOGIN, PORT_AS_IP, SNMP, SSH, SUDO].concat() {
            assert!(standard(name).is_some(), "{name}");
        }
    }
}
