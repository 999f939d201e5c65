//! Reads the login in the options of the usual clients.

use std::path::PathBuf;

use fencelab_devices::DeviceLogin;
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::given;

use crate::credentials::variable;

const IPMITOOL: &[&str] = &["ipmitool", "ipmiutil"];
const FREEIPMI: &[&str] = &["ipmipower", "ipmi-", "bmc-"];
const NET_SNMP: &[&str] = &["snmp"];

const SCRIPT_ENDINGS: [&str; 7] = ["exp", "js", "php", "pl", "py", "rb", "tcl"];

/// Returns the login that stands in the options of a command, or in a file that they name.
pub(crate) fn in_options(command: &RecordedCommand) -> DeviceLogin {
    let words = command.words();
    let named = given::in_words(&words).into_iter().map(str::to_owned);
    // What follows `password=` in a script is code.
    let is_script = |word: &&str| word.rsplit_once('.').is_some_and(|(_, end)| SCRIPT_ENDINGS.contains(&end));
    let other_words = Vec::from_iter(words.iter().copied().filter(|word| !is_script(word)));
    let mut passwords =
        tool_passwords(&words).into_iter().chain(named).chain(SecretFile::secrets_of_words(&other_words));
    let user_of_curl = curl_login(&words).and_then(|login| Some(login.split(':').next()?.to_owned()));

    let mut login = of_tools(command);
    login.0.extend(user_of_curl.map(|user| ("user".to_owned(), user)));
    if let Some(password) = passwords.next() {
        login.0.entry("password".to_owned()).or_insert(password);
    }
    login
}

/// Returns the login in the options of ipmitool, FreeIPMI, net-snmp or a fence agent.
pub(super) fn of_tools(command: &RecordedCommand) -> DeviceLogin {
    let words = command.words();
    let of_snmp = |letter: &str, of_agents: char, name: &str| {
        option(&words, NET_SNMP, letter)
            .or_else(|| command.agent_option(of_agents, &[name, &name.replace('-', "_")]))
    };
    let values = [
        (
            "user",
            option(&words, NET_SNMP, "-u")
                .or_else(|| command.agent_option('l', &["username", "user", "login"])),
        ),
        ("password", ipmi_password(command).or_else(|| option(&words, NET_SNMP, "-A"))),
        ("community", of_snmp("-c", 'c', "community")),
        ("auth", of_snmp("-a", 'b', "snmp-auth-prot")),
        ("privacy", of_snmp("-x", 'B', "snmp-priv-prot")),
        ("privacy-password", of_snmp("-X", 'P', "snmp-priv-passwd")),
        ("kg", bmc_key(&words).and_then(|key| String::from_utf8(key).ok())),
    ];
    DeviceLogin(values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect())
}

fn curl_login(words: &[&str]) -> Option<String> {
    option(words, &["curl"], "-u").or_else(|| option(words, &["curl"], "--user"))
}

/// Returns the passwords in options that are named only by a letter.
pub(crate) fn tool_passwords(words: &[&str]) -> Vec<String> {
    // The words after those of sshpass belong to ssh, whose `-p` is the port.
    let before_ssh = words.split(|word| *word == "ssh").next().unwrap_or_default();
    let passwords = [
        curl_login(words).and_then(|login| Some(login.split_once(':')?.1.to_owned())),
        option(before_ssh, &["sshpass"], "-p"),
    ];
    passwords.into_iter().flatten().collect()
}

fn ipmi_password(command: &RecordedCommand) -> Option<String> {
    let words = command.words();
    let in_file = option(&words, IPMITOOL, "-f").and_then(first_line);
    let named = [
        option(&words, IPMITOOL, "-P"),
        option(&words, FREEIPMI, "-p"),
        option(&words, FREEIPMI, "--password"),
        command.agent_option('p', &["password", "passwd"]),
        in_file,
    ];
    named.into_iter().flatten().next()
}

pub(crate) fn bmc_key(words: &[&str]) -> Option<Vec<u8>> {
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

/// Returns the value of an option, as in `-P VALUE`, `-PVALUE` or `--password=VALUE`, of a program whose name begins like one of `tools`.
fn option(words: &[&str], tools: &[&str], name: &str) -> Option<String> {
    let is_tool =
        |word: &&str| tools.iter().any(|tool| word.rsplit('/').next().unwrap_or(word).starts_with(tool));
    let arguments = &words[words.iter().position(is_tool)? + 1..];
    let is_letter = name.len() == 2;
    let has_value =
        |word: &str| word.strip_prefix(name).is_some_and(|rest| is_letter || rest.starts_with('='));
    let at = arguments.iter().position(|word| *word == name || has_value(word))?;
    let value = match &arguments[at][name.len()..] {
        "" => arguments.get(at + 1)?,
        attached if is_letter => attached,
        assigned => &assigned[1..],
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
            assert_eq!(in_options(&command(line)).get("password"), Some("walnut"), "{line}");
        }
        assert_eq!(
            tool_passwords(&command("curl --user-agent a:b --user root:wal:nut").words()),
            ["wal:nut"]
        );
        assert_eq!(tool_passwords(&command("sshpass -p walnut ssh -p 2222 pdu").words()), ["walnut"]);
        assert!(tool_passwords(&command("sshpass -e ssh -p 2222 pdu").words()).is_empty());
    }
}
