//! Finds the device's login in the user's command. `record` notes in the transcript where the right one stood, and
//! `replay` looks there again.

mod files;
mod likely;
mod options;
mod scripts;
mod tool_call;

use std::collections::BTreeSet;

use fencelab_devices::DeviceLogin;
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::LinkInfo;
use serde::{Deserialize, Serialize};

pub(crate) use self::files::named_files;
pub(crate) use self::likely::likely_logins;
pub(crate) use self::options::{bmc_key, in_options, tool_passwords};
pub(crate) use self::scripts::CommandScripts;
pub(crate) use self::tool_call::ToolLogin;
use crate::credentials::variable;

/// The field of a transcript's `link` that holds the [`LoginSource`].
const FIELD: &str = "login-source";
/// A password of IPMI has at most this many bytes (IPMI 2.0, 22.30).
const IPMI_PASSWORD_BYTES: usize = 20;

/// The place of a password.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(tag = "in", rename_all = "kebab-case")]
pub(crate) enum LoginSource {
    /// The file of `--credentials`.
    Credentials,
    /// An option of the command that is known to take a password, or the file that such an option names.
    Options,
    /// An environment variable.
    Variable { name: String },
    /// The argument with this number, from 1.
    Argument { number: usize },
    /// The options of a tool that this script calls.
    Script { name: String },
    /// Only the call of this tool has shown it, as when a script gets it from a password store.
    Call { program: String },
    /// The first line of a file, or the word after the `number`th such label in it.
    File { name: String, label: Option<String>, number: usize },
}

impl LoginSource {
    /// Returns the place that a transcript names.
    pub(crate) fn of(link: &LinkInfo) -> Option<Self> {
        Self::deserialize(link.extra.get(FIELD)?).ok()
    }

    pub(crate) fn write_to(&self, link: &mut LinkInfo) {
        link.extra.insert(FIELD.to_owned(), serde_json::to_value(self).unwrap_or_default());
    }
}

impl std::fmt::Display for LoginSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Credentials => f.write_str("--credentials"),
            Self::Options => f.write_str("the command's options"),
            Self::Variable { name } => write!(f, "the variable {name}"),
            Self::Argument { number } => write!(f, "argument {number} of the command"),
            Self::Call { program } => write!(f, "the call of {program}"),
            Self::Script { name } | Self::File { name, .. } => write!(f, "the file {name}"),
        }
    }
}

/// A login that the command may use.
#[derive(Clone)]
pub(crate) struct FoundLogin {
    pub(crate) source: LoginSource,
    pub(crate) login: DeviceLogin,
}

/// The logins that a command may use, the likeliest first.
pub(crate) struct FoundLogins {
    /// The logins that the command's options or variables call a password.
    pub(crate) named: Vec<FoundLogin>,
    /// The logins in the scripts that the command names.
    pub(crate) in_scripts: Vec<FoundLogin>,
    /// Any other words that could be the password of a BMC. Only its handshake can show that one of them is.
    pub(crate) guessed: Vec<FoundLogin>,
    /// What is known besides the password, such as the user.
    pub(crate) rest: DeviceLogin,
}

impl FoundLogins {
    pub(crate) fn find(command: &RecordedCommand, protocol: &str) -> Self {
        let in_options = in_options(command);
        let mut rest = in_options.clone();
        let mut in_variables = Vec::new();
        for (key, name, value) in protocol_variables(protocol) {
            if key == "password" {
                in_variables.push((name, value));
            } else {
                rest.0.entry(key.to_owned()).or_insert(value);
            }
        }
        rest.0.remove("password");
        in_variables.extend(only_password_variable());

        let with_password = |source, password: String| {
            let mut login = rest.clone();
            login.0.insert("password".to_owned(), password);
            FoundLogin { source, login }
        };
        let of_options =
            in_options.get("password").map(|password| (LoginSource::Options, password.to_owned()));
        let of_variables =
            in_variables.into_iter().map(|(name, value)| (LoginSource::Variable { name }, value));
        let named =
            of_options.into_iter().chain(of_variables).map(|(source, value)| with_password(source, value));

        let needs_keys = matches!(protocol, "ipmi" | "snmp");
        let mut guesses = if protocol == "ipmi" { guesses(command) } else { Vec::new() };
        guesses.retain(|(_, word)| (1..=IPMI_PASSWORD_BYTES).contains(&word.len()));
        Self {
            named: named.collect(),
            in_scripts: if needs_keys { files::logins_in_scripts(command) } else { Vec::new() },
            guessed: guesses.into_iter().map(|(source, word)| with_password(source, word)).collect(),
            rest,
        }
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &FoundLogin> {
        self.named.iter().chain(&self.in_scripts).chain(&self.guessed)
    }

    /// Returns the place in which the command has this password. `text` is that of the command and its files.
    pub(crate) fn place_of(&self, password: &str, text: &str) -> Option<&FoundLogin> {
        // A variable that nothing mentions may have the same value by chance.
        let is_unused = |found: &&FoundLogin| matches!(&found.source, LoginSource::Variable { name } if !text.contains(name) && !name.starts_with("IPMI"));
        self.all().filter(|found| found.login.get("password") == Some(password)).min_by_key(is_unused)
    }

    /// Returns the login in the place that a transcript names, or else the likeliest one that is called a password.
    pub(crate) fn choose(&self, noted: Option<&LoginSource>) -> Option<&FoundLogin> {
        self.all()
            .find(|found| Some(&found.source) == noted)
            .or(self.named.first())
            .or(self.in_scripts.first())
    }
}

/// Returns the key, the name and the value of the variables in which fencelab and ipmitool take a login.
fn protocol_variables(protocol: &str) -> Vec<(&'static str, String, String)> {
    let prefixes: &[&str] = match protocol {
        "ipmi" => &["IPMITOOL", "IPMI", "FENCELAB_BMC", "BMC"],
        "snmp" => &["FENCELAB_SNMP"],
        _ => &["FENCELAB_CONSOLE"],
    };
    let mut found = Vec::new();
    for key in DeviceLogin::SECRET_KEYS {
        for prefix in prefixes {
            let name = format!("{prefix}_{}", key.to_uppercase().replace('-', "_"));
            found.extend(variable(&name).map(|value| (key, name, value)));
        }
    }
    found
}

/// Returns a variable that is named like a password, provided that all such variables agree.
fn only_password_variable() -> Option<(String, String)> {
    let is_password = |name: &str| {
        ["PASS", "PASSWD", "PASSWORD"].iter().any(|end| name.ends_with(end)) && !name.ends_with("ASKPASS")
    };
    let mut found = Vec::from_iter(variables().filter(|(name, _)| is_password(name)));
    let is_clear = BTreeSet::from_iter(found.iter().map(|(_, value)| value)).len() == 1;
    found.pop().filter(|_| is_clear)
}

fn variables() -> impl Iterator<Item = (String, String)> {
    let as_text =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    as_text.filter(|(_, value)| !value.is_empty())
}

/// Returns each argument, variable and word of a file from which a command could take a password.
fn guesses(command: &RecordedCommand) -> Vec<(LoginSource, String)> {
    let mut guesses =
        Vec::from_iter(variables().map(|(name, value)| (LoginSource::Variable { name }, value)));
    let words = command.words().into_iter().chain(command.input().lines());
    for (number, word) in words.enumerate().skip(1) {
        let value = word.split_once('=').map(|(_, value)| value);
        guesses.push((LoginSource::Argument { number }, value.unwrap_or(word).to_owned()));
    }
    guesses.extend(files::words_in_files(command));
    guesses
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(line: &str, noted: Option<LoginSource>) -> Option<String> {
        let command = RecordedCommand::new(&Vec::from_iter(line.split(' ').map(str::to_owned)));
        let found = FoundLogins::find(&command, "ipmi");
        found.choose(noted.as_ref())?.login.get("password").map(str::to_owned)
    }

    #[test]
    fn the_place_that_a_transcript_names_comes_before_the_options() {
        let line = "wrapper hazelnut ipmitool -P walnut";

        assert_eq!(password(line, Some(LoginSource::Argument { number: 1 })).as_deref(), Some("hazelnut"));
        assert_eq!(password(line, None).as_deref(), Some("walnut"));
    }

    #[test]
    fn a_place_survives_in_a_transcript() {
        let source =
            LoginSource::File { name: "power.sh".to_owned(), label: Some("-P".to_owned()), number: 2 };
        let mut link = LinkInfo::new("ipmi", "udp", 623);

        source.write_to(&mut link);

        assert_eq!(LoginSource::of(&link), Some(source));
    }
}
