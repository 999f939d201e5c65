//! Takes the device's login from the recorded command, so that the user need not give it twice.

use std::path::PathBuf;

use fencelab_devices::DeviceLogin;
use fencelab_recorder::link::console::ConsoleCredential;
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, link};
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::{SHORTEST, given};
use fencelab_wire::Secret;
use fencelab_wire::ipmi::tap::IpmiCredential;
use fencelab_wire::snmp::tap::SnmpCredential;

use crate::credentials::variable;
use crate::protocol::LinkName;
use crate::terminal::print_notice;

const IPMITOOL: &[&str] = &["ipmitool", "ipmiutil"];
const FREEIPMI: &[&str] = &["ipmipower", "ipmi-", "bmc-"];
const NET_SNMP: &[&str] = &["snmp"];

/// Returns the link with what the command shows of the login. A login that the user has given comes first.
pub(super) fn complete(name: LinkName, given: DeviceLink, command: &RecordedCommand) -> DeviceLink {
    let words = command.words();
    let found = match name {
        _ if given.knows_credentials() => None,
        LinkName::Ipmi => Some(link::ipmi::link(ipmi_logins(command))),
        LinkName::Snmp => snmp_user(command).map(|user| link::snmp::link(vec![user])),
        LinkName::Ssh => ssh_by_key(&words),
        _ => None,
    };
    let secrets = tool_passwords(&words).into_iter().filter(|password| password.len() >= SHORTEST);
    secrets.fold(found.unwrap_or(given), |link, password| link.with_secret("password", password))
}

const SCRIPT_ENDINGS: [&str; 7] = ["exp", "js", "php", "pl", "py", "rb", "tcl"];

/// Returns the login that stands in the options of a command, or in a file that they name.
pub(in crate::verb) fn in_options(command: &RecordedCommand) -> DeviceLogin {
    let words = command.words();
    let named = given::in_words(&words).into_iter().map(str::to_owned);
    // What follows `password=` in a script is code.
    let is_script = |word: &&str| word.rsplit_once('.').is_some_and(|(_, end)| SCRIPT_ENDINGS.contains(&end));
    let other_words = Vec::from_iter(words.iter().copied().filter(|word| !is_script(word)));
    let mut passwords = (ipmi_passwords(command).into_iter())
        .chain(option(&words, NET_SNMP, "-A"))
        .chain(tool_passwords(&words))
        .chain(named)
        .chain(SecretFile::secrets_of_words(&other_words));
    let of_curl = curl_login(&words).and_then(|login| Some(login.split(':').next()?.to_owned()));
    let of_agent = |letter, name: &str| command.agent_option(letter, &[name, &name.replace('-', "_")]);

    let values = [
        ("user", of_curl.or_else(|| command.agent_option('l', &["username", "user", "login"]))),
        ("password", passwords.next()),
        ("community", option(&words, NET_SNMP, "-c").or_else(|| of_agent('c', "community"))),
        ("privacy-password", option(&words, NET_SNMP, "-X").or_else(|| of_agent('P', "snmp-priv-passwd"))),
        ("kg", bmc_key(&words).and_then(|key| String::from_utf8(key).ok())),
    ];
    DeviceLogin(values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect())
}

fn curl_login(words: &[&str]) -> Option<String> {
    option(words, &["curl"], "-u").or_else(|| option(words, &["curl"], "--user"))
}

/// Returns the passwords in options that are named only by a letter.
fn tool_passwords(words: &[&str]) -> Vec<String> {
    // The words after those of sshpass belong to ssh, whose `-p` is the port.
    let before_ssh = words.split(|word| *word == "ssh").next().unwrap_or_default();
    let passwords = [
        curl_login(words).and_then(|login| Some(login.split_once(':')?.1.to_owned())),
        option(before_ssh, &["sshpass"], "-p"),
    ];
    passwords.into_iter().flatten().collect()
}

/// Returns a login for each secret of the command. The handshake of a session shows which one is right.
fn ipmi_logins(command: &RecordedCommand) -> Vec<IpmiCredential> {
    let mut passwords = ipmi_passwords(command);
    if passwords.is_empty() {
        passwords.extend(command.secrets().into_iter().filter(|secret| secret.len() >= SHORTEST));
    }

    let kg = bmc_key(&command.words());
    let login = |password| IpmiCredential {
        username: None,
        password: Secret::from(password),
        kg: kg.as_deref().map(Secret::new),
    };
    passwords.into_iter().map(login).collect()
}

fn ipmi_passwords(command: &RecordedCommand) -> Vec<String> {
    let words = command.words();
    let in_file = option(&words, IPMITOOL, "-f").and_then(first_line);
    let named = [
        option(&words, IPMITOOL, "-P"),
        option(&words, FREEIPMI, "-p"),
        command.agent_option('p', &["password", "passwd"]),
        in_file,
    ];
    named.into_iter().flatten().collect()
}

fn bmc_key(words: &[&str]) -> Option<Vec<u8>> {
    let in_hex = option(words, IPMITOOL, "-y").and_then(|key| {
        data_encoding::HEXLOWER_PERMISSIVE.decode(key.trim_start_matches("0x").as_bytes()).ok()
    });
    option(words, &[IPMITOOL, FREEIPMI].concat(), "-k").map(String::into_bytes).or(in_hex)
}

/// Reads a password file. A pipe is left to the command.
fn first_line(path: String) -> Option<String> {
    let path = Some(PathBuf::from(path)).filter(|path| path.is_file())?;
    Some(std::fs::read_to_string(path).ok()?.lines().next()?.to_owned())
}

/// Returns the user of SNMPv3. A community needs no login, because the recorder sees it in each request.
fn snmp_user(command: &RecordedCommand) -> Option<SnmpCredential> {
    let words = command.words();
    let mut login = DeviceLogin::default();
    for (key, of_net_snmp, of_agents, name) in [
        ("user", "-u", 'l', "username"),
        ("password", "-A", 'p', "password"),
        ("auth", "-a", 'b', "snmp-auth-prot"),
        ("privacy-password", "-X", 'P', "snmp-priv-passwd"),
        ("privacy", "-x", 'B', "snmp-priv-prot"),
    ] {
        let of_agent = || command.agent_option(of_agents, &[name, &name.replace('-', "_")]);
        login.0.extend(
            option(&words, NET_SNMP, of_net_snmp).or_else(of_agent).map(|value| (key.to_owned(), value)),
        );
    }
    // These are the defaults of net-snmp.
    for (secret, key, default) in [("password", "auth", "MD5"), ("privacy-password", "privacy", "DES")] {
        if login.0.contains_key(secret) {
            login.0.entry(key.to_owned()).or_insert_with(|| default.to_owned());
        }
    }
    login.0.contains_key("user").then_some(())?;
    login.snmp_user().ok().map(SnmpCredential::User)
}

/// Returns a link that logs in with the key of `ssh -i`.
fn ssh_by_key(words: &[&str]) -> Option<DeviceLink> {
    let identity = option(words, &["ssh"], "-i").map(PathBuf::from).filter(|path| path.is_file())?;
    let link =
        link::console::ssh(&[ConsoleCredential { identity: Some(identity), ..ConsoleCredential::default() }]);
    link.map_err(|error| print_notice(format!("{error}; give the key and its passphrase by --credentials")))
        .ok()
}

/// Returns the value of an option, as in `-P VALUE` or `-PVALUE`, of a program whose name begins like one of `tools`.
fn option(words: &[&str], tools: &[&str], name: &str) -> Option<String> {
    let is_tool =
        |word: &&str| tools.iter().any(|tool| word.rsplit('/').next().unwrap_or(word).starts_with(tool));
    let arguments = &words[words.iter().position(is_tool)? + 1..];
    let is_letter = name.len() == 2;
    let at = arguments.iter().position(|word| *word == name || is_letter && word.starts_with(name))?;
    let value = match &arguments[at][name.len()..] {
        "" => arguments.get(at + 1)?,
        attached => attached,
    };
    // The script of a shell may have a variable there.
    let in_variable = value.strip_prefix('$').and_then(|name| variable(name.trim_matches(['{', '}'])));
    Some(in_variable.unwrap_or_else(|| value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn command(line: &str) -> RecordedCommand {
        RecordedCommand::new(&Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    #[test]
    fn a_letter_means_what_its_tool_says() {
        for line in ["sudo ipmitool -p 6230 -P walnut", "/usr/sbin/ipmipower -pwalnut", "fence_x -p walnut"] {
            let logins = ipmi_logins(&command(line));
            assert_eq!(Vec::from_iter(logins.iter().map(|it| it.password.expose())), [b"walnut"], "{line}");
        }
        assert_eq!(
            tool_passwords(&command("curl --user-agent a:b --user root:wal:nut").words()),
            ["wal:nut"]
        );
        assert_eq!(tool_passwords(&command("sshpass -p walnut ssh -p 2222 pdu").words()), ["walnut"]);
        assert!(tool_passwords(&command("sshpass -e ssh -p 2222 pdu").words()).is_empty());
    }
}
