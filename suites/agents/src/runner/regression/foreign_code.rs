//! Refuses a recorded call that would make its agent run code of the transcript's choice.
//!
//! A transcript may come from a vendor, and the sandbox of an agent does not hide the user's files.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use crate::model::metadata::AgentMetadata;

/// The variables from which a shell, an interpreter, the loader or ssh takes code to run.
const CODE_VARIABLES: &str = "BASH_ENV BROWSER ENV GCONV_PATH JAVA_TOOL_OPTIONS LD_AUDIT LD_PRELOAD NODE_OPTIONS \
    OPENSSL_CONF PERL5DB PERL5OPT PS4 PYTHONBREAKPOINT PYTHONSTARTUP RUBYOPT SHELLOPTS SSH_ASKPASS ZDOTDIR";
/// The beginning of the variables in which bash exports functions.
const BASH_FUNCTION: &str = "BASH_FUNC_";
/// The last words in the names of options that name a program.
const PROGRAM_OPTIONS: [&str; 3] = ["exec", "path", "script"];
/// The programs that run what an agent sends or passes to them.
const INTERPRETERS: [&str; 8] = ["bash", "dash", "env", "perl", "python", "python3", "ruby", "sh"];

/// Checks the variables of a call. `given` are those of the user.
pub(super) fn check_variables(call: &CallTemplate, given: &BTreeMap<String, String>) -> Result<(), String> {
    let loads_code = |name: &str| {
        name.starts_with(BASH_FUNCTION) || CODE_VARIABLES.split_whitespace().any(|known| known == name)
    };
    let mut variables = call.options.iter().filter(|option| option.form == OptionForm::Variable);

    match variables.find(|it| loads_code(&it.name) && given.get(&it.name) != Some(&it.value)) {
        Some(variable) => Err(refusal(&variable.name, &variable.value, "--env")),
        None => Ok(()),
    }
}

/// Checks the options of a call, under the names that the agent has for them. `given` are those of the user.
pub(super) fn check_options(
    call: &CallTemplate,
    printed: &AgentMetadata,
    given: &BTreeMap<String, String>,
) -> Result<(), String> {
    let as_written = call.options.iter().map(|option: &CallOption| (option.key(), option.value.clone()));
    let mut options = printed.possible_options(call).into_iter().chain(as_written);

    match options.find(|(name, value)| is_command(name, value) && given.get(name) != Some(value)) {
        Some((name, value)) => Err(refusal(&name, &value, "--option")),
        None => Ok(()),
    }
}

/// Returns whether an option holds a command line, and not just the path of the tool that it is about.
fn is_command(name: &str, value: &str) -> bool {
    if name == "ssh_options" {
        return value.to_lowercase().contains("command");
    }
    if !name.rsplit('_').next().is_some_and(|last| PROGRAM_OPTIONS.contains(&last)) {
        return false;
    }

    let has_several_words =
        value.contains([' ', '\t', '\n', ';', '|', '`', '$']) && !Path::new(value).exists();
    has_several_words || value.rsplit('/').next().is_some_and(|program| INTERPRETERS.contains(&program))
}

fn refusal(name: &str, value: &str, flag: &str) -> String {
    format!(
        "its call has {name}={value}, with which the agent would run a command of the file's choice; \
         if you trust it, give the same with {flag}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_argument_that_is_not_listed_hides_no_command() {
        let metadata = AgentMetadata::parse(
            r#"<resource-agent name="fence_x"><parameters>
            <parameter name="password_script"><getopt mixed="-S, --password-script=[script]"/></parameter>
            </parameters><actions><action name="off"/></actions></resource-agent>"#,
        )
        .unwrap();
        let check = |arguments: &str| {
            let words = Vec::from_iter(format!("fence_x,{arguments}").split(',').map(String::from));
            check_options(&CallTemplate::parse(&words, "").unwrap(), &metadata, &BTreeMap::new())
        };

        for arguments in [
            "--new,-S,touch x",
            "-S,touch x,word",
            "-qS,touch x",
            "-q,-Stouch x",
            "-q,--password-scr=touch x",
        ] {
            assert!(check(arguments).unwrap_err().contains("password_script=touch x"), "{arguments}");
        }
        assert_eq!(check("--new,two words,-S,/etc/fence/password"), Ok(()));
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
