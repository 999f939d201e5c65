//! The rule for calls that come from a transcript or a `device.toml`, which may be a stranger's.
//!
//! A call is *plain* if it sets no variable, and each value is a placeholder, a number or a choice from the agent's
//! metadata. This module finds the values that are not plain. `execution::admission` restricts the agent if there are any.

use std::path::Path;

use fencelab_devices::spec::SandboxSpec;
use fencelab_transcript::call::{self, CallOption, CallTemplate, OptionForm};

use crate::model::flag;
use crate::model::metadata::{AgentMetadata, AgentParameter};

/// The variables from which a shell, an interpreter, the loader or ssh takes code to run.
const CODE_VARIABLES: &str = "BASH_ENV BROWSER ENV GCONV_PATH JAVA_TOOL_OPTIONS LD_AUDIT LD_PRELOAD NODE_OPTIONS \
    OPENSSL_CONF PERL5DB PERL5OPT PS4 PYTHONBREAKPOINT PYTHONSTARTUP RUBYOPT SHELLOPTS SSH_ASKPASS ZDOTDIR";
/// The beginning of the variables in which bash exports functions.
const BASH_FUNCTION: &str = "BASH_FUNC_";
/// The last words in the names of options that name a program.
const PROGRAM_OPTIONS: [&str; 3] = ["exec", "path", "script"];
/// The programs that run what an agent sends or passes to them.
const INTERPRETERS: [&str; 8] = ["bash", "dash", "env", "perl", "python", "python3", "ruby", "sh"];
/// The placeholders whose values the file chooses. As the name of a program, `{plug}` could be `reboot`.
const CHOSEN_BY_FILE: [&str; 3] = ["{action}", "{plug}", "{user}"];

/// A value of a stored call that is not plain.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StoredValue {
    /// The name of its variable or option. It is empty for an argument without a name.
    pub name: String,
    /// The value, with its placeholders.
    pub value: String,
    /// Whether it is a variable.
    pub is_variable: bool,
    /// Whether it is known to make an agent run a command. Such a call is refused.
    pub runs_command: bool,
}

impl StoredValue {
    fn new(name: &str, value: &str) -> Self {
        Self { name: name.to_owned(), value: value.to_owned(), is_variable: false, runs_command: false }
    }
}

impl std::fmt::Display for StoredValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.name.as_str() {
            "" => write!(f, "{}", self.value),
            name => write!(f, "{name}={}", self.value),
        }
    }
}

/// Returns all values of a call that are not plain. `printed` is empty if the agent's metadata is not known.
#[must_use]
pub fn review(call: &CallTemplate, printed: &AgentMetadata) -> Vec<StoredValue> {
    let mut values = Vec::from_iter(variables(call, printed));
    values.extend(options(call, printed));
    values
}

/// Returns the variables of a call. Those of a plugin are its options, and can be plain if `parameters` lists them.
pub(crate) fn variables<'a>(
    call: &'a CallTemplate,
    parameters: &'a AgentMetadata,
) -> impl Iterator<Item = StoredValue> + 'a {
    let is_plugin = call.program.starts_with("external/");
    let is_plain_parameter = move |variable: &CallOption| {
        let parameter = parameters.parameters.get(&variable.name).filter(|_| is_plugin);
        parameter.is_some() && is_plain(&variable.name, &variable.value, parameter)
    };
    let all = call.options.iter().filter(|option| option.form == OptionForm::Variable);
    all.filter(move |variable| !is_plain_parameter(variable)).map(|variable| StoredValue {
        is_variable: true,
        runs_command: loads_code(&variable.name) || is_command(&variable.key(), &variable.value),
        ..StoredValue::new(&variable.name, &variable.value)
    })
}

/// Returns the options and the words of a call that are not plain.
pub(crate) fn options(call: &CallTemplate, printed: &AgentMetadata) -> Vec<StoredValue> {
    let written = call.options.iter().filter(|option| option.form != OptionForm::Variable);
    let written = Vec::from_iter(written.map(|option| (option.key(), option.value.clone())));
    let mut values = named_options(printed.name_options(call).unwrap_or_else(|| written.clone()), printed);

    // An argument that the metadata does not list may hide a command in several ways.
    for (name, value) in printed.possible_options(call).into_iter().chain(written) {
        if is_command(&name, &value) {
            values.retain(|known| (&known.name, &known.value) != (&name, &value));
            values.push(StoredValue { runs_command: true, ..StoredValue::new(&name, &value) });
        }
    }

    values.extend(words("user", &call.user));
    values.extend(words("action", call.actions.values()));
    values
}

/// Returns those of these options that are not plain.
pub(crate) fn named_options(
    options: impl IntoIterator<Item = (String, String)>,
    printed: &AgentMetadata,
) -> Vec<StoredValue> {
    let unplain =
        options.into_iter().filter(|(name, value)| !is_plain(name, value, printed.parameters.get(name)));
    unplain.map(|(name, value)| StoredValue::new(&name, &value)).collect()
}

/// Returns those of the words for a placeholder that a shell or a tool could take for more than a name.
pub(crate) fn words<'a>(placeholder: &str, words: impl IntoIterator<Item = &'a String>) -> Vec<StoredValue> {
    words
        .into_iter()
        .filter(|word| !is_plain_name(word))
        .map(|word| StoredValue::new(placeholder, word))
        .collect()
}

/// Returns the variables and the files that a device's sandbox gives to the agent. Only a proxy is plain there.
pub(crate) fn surroundings(sandbox: &SandboxSpec) -> Vec<StoredValue> {
    let variables = sandbox.env.iter().filter(|(_, value)| *value != "{proxy}");
    let variables =
        variables.map(|(name, value)| StoredValue { is_variable: true, ..StoredValue::new(name, value) });
    variables.chain(sandbox.files.keys().map(|name| StoredValue::new("file", name))).collect()
}

/// Returns whether a word from a file is safe in the script of a shell, and cannot be taken for an option.
#[must_use]
pub fn is_plain_name(word: &str) -> bool {
    word.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && word.chars().all(|letter| letter.is_ascii_alphanumeric() || "._:@-".contains(letter))
}

fn is_plain(name: &str, value: &str, parameter: Option<&AgentParameter>) -> bool {
    if name.is_empty() {
        // An argument without a name may be a flag.
        let is_flag = value.starts_with('-') && is_plain_name(value.trim_start_matches('-'));
        return is_flag || is_number(value) || is_placeholder(value);
    }
    if !is_plain_name(name) || is_program_option(name) && CHOSEN_BY_FILE.iter().any(|it| value.contains(it)) {
        return false;
    }
    is_number(value)
        || is_placeholder(value)
        || parameter.is_some_and(|parameter| is_choice(value, parameter))
}

fn is_number(value: &str) -> bool {
    value.parse::<f64>().is_ok() && value.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte))
}

/// `{host}:{port}`, `@{password-file}` and `{stand-ins}/NAME` count too.
fn is_placeholder(value: &str) -> bool {
    let rest = call::fill(value, &Vec::from_iter(call::placeholders().map(|name| (name, ""))));
    rest.chars().all(|letter| ":@".contains(letter))
        || value.strip_prefix("{stand-ins}/").is_some_and(is_plain_name)
}

fn is_choice(value: &str, parameter: &AgentParameter) -> bool {
    parameter.choices.iter().any(|choice| choice.eq_ignore_ascii_case(value))
        || parameter.default.as_deref() == Some(value)
        || parameter.kind == "boolean" && flag::parse(value).is_some()
}

fn loads_code(variable: &str) -> bool {
    variable.starts_with(BASH_FUNCTION) || CODE_VARIABLES.split_whitespace().any(|known| known == variable)
}

fn is_program_option(name: &str) -> bool {
    name.rsplit('_').next().is_some_and(|last| PROGRAM_OPTIONS.contains(&last))
}

/// Returns whether an option holds a command line, and not just the path of the tool that it is about.
fn is_command(name: &str, value: &str) -> bool {
    if name == "ssh_options" {
        return value.to_lowercase().contains("command");
    }
    if !is_program_option(name) {
        return false;
    }

    let has_several_words =
        value.contains([' ', '\t', '\n', ';', '|', '`', '$']) && !Path::new(value).exists();
    has_several_words || value.rsplit('/').next().is_some_and(|program| INTERPRETERS.contains(&program))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reviews a command whose words have commas between them.
    fn review_words(words: &str) -> Vec<StoredValue> {
        let metadata = AgentMetadata::parse(
            r#"<resource-agent name="fence_x"><parameters>
            <parameter name="ip"><getopt mixed="-a, --ip=[ip]"/></parameter>
            <parameter name="delay"><getopt mixed="--delay=[seconds]"/></parameter>
            <parameter name="lanplus"><getopt mixed="-P, --lanplus"/><content type="boolean"/></parameter>
            <parameter name="method"><getopt mixed="-m, --method=[method]"/>
                <content type="select"><option value="onoff"/><option value="cycle"/></content></parameter>
            <parameter name="password_script"><getopt mixed="-S, --password-script=[script]"/></parameter>
            </parameters><actions><action name="off"/></actions></resource-agent>"#,
        )
        .unwrap();
        let words = Vec::from_iter(words.split(',').map(String::from));
        review(&CallTemplate::parse(&words, "").unwrap(), &metadata)
    }

    fn not_plain(words: &str) -> Vec<String> {
        review_words(words).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn placeholders_numbers_flags_and_choices_are_plain() {
        let call = "fence_x,-a,{host}:{port},--delay=1.5,-P,-m,cycle,-S,{password-script},--action={action}";

        assert_eq!(not_plain(call), [""; 0]);
    }

    #[test]
    fn every_variable_and_any_other_value_is_not_plain() {
        assert_eq!(
            not_plain("env,LEVEL=1,fence_x,-m,other,-S,./pw"),
            ["LEVEL=1", "method=other", "password_script=./pw"]
        );
        assert_eq!(not_plain("fence_x,--unknown,{plug},settings.conf"), ["settings.conf"]);
    }

    #[test]
    fn a_placeholder_that_the_file_fills_cannot_name_a_program() {
        assert_eq!(not_plain("fence_x,-S,{user}"), ["password_script={user}"]);
    }

    #[test]
    fn the_user_and_the_words_for_actions_must_be_names() {
        let mut call =
            CallTemplate { user: Some("root -oProxyCommand=x".to_owned()), ..CallTemplate::default() };
        call.actions.insert("off".to_owned(), "off\nssh_path=x".to_owned());

        let names = Vec::from_iter(review(&call, &AgentMetadata::default()).into_iter().map(|it| it.name));

        assert_eq!(names, ["user", "action"]);
    }

    #[test]
    fn an_argument_that_is_not_listed_hides_no_command() {
        let commands = |arguments: &str| {
            let values = review_words(&format!("fence_x,{arguments}")).into_iter();
            Vec::from_iter(values.filter(|value| value.runs_command).map(|value| value.to_string()))
        };

        for arguments in [
            "--new,-S,touch x",
            "-S,touch x,word",
            "-qS,touch x",
            "-q,-Stouch x",
            "-q,--password-scr=touch x",
        ] {
            assert_eq!(commands(arguments), ["password_script=touch x"], "{arguments}");
        }
        assert_eq!(commands("--new,two words,-S,/etc/fence/password"), [""; 0]);
    }

    #[test]
    fn the_path_of_a_tool_is_no_command() {
        for (name, value) in [
            ("ipmitool_path", "/opt/bin/ipmitool"),
            ("sbd_path", "{stand-ins}/sbd"),
            ("api_path", "/redfish/v1"),
            ("ssh_options", "-o KexAlgorithms=+diffie-hellman-group1-sha1"),
            ("cmd_prompt", "['APC> ', '$ ']"),
        ] {
            assert!(!is_command(name, value), "{name}");
        }
        for (name, value) in [
            ("ipmitool_path", "sh -c 'touch x'"),
            ("telnet_path", "/bin/sh"),
            ("password_script", "touch x"),
            ("ssh_options", "-o proxycommand=x"),
        ] {
            assert!(is_command(name, value), "{name}");
        }
    }
}
