//! Runs the scripts that print the secrets of a real device. They may need the network, which the agent lacks.

use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};
use fencelab_transcript::scan::given;

const PASSWORD_SCRIPTS: [&str; 2] = ["password_script", "passwd_script"];

/// What the scripts of a call have printed.
#[derive(Default)]
pub(super) struct ScriptOutputs {
    /// The output of the standard script for the password.
    pub(super) password: Option<String>,
    /// The output of the standard script for the encryption of SNMPv3.
    pub(super) privacy: Option<String>,
    /// Each output, under the name of the variable from which the stand-in of its script prints it.
    pub(super) variables: Vec<(String, String)>,
}

/// Runs each script of a call once, and replaces it by its output or by a program that prints that.
///
/// A script gets these `variables` and those of the call, as it would from the agent.
pub(super) fn run_all(
    call: &mut CallTemplate,
    metadata: Option<&AgentMetadata>,
    mut variables: Vec<(String, String)>,
) -> Result<ScriptOutputs, VerbError> {
    let own = call.options.iter().filter(|option| option.form == OptionForm::Variable && option.is_fixed());
    variables.extend(own.map(|option| (option.name.clone(), option.value.clone())));

    let mut outputs = ScriptOutputs::default();
    for option in call.options.iter_mut().filter(|option| given::is_script(&option.key())) {
        let key = option.key();
        let is_password = PASSWORD_SCRIPTS.contains(&key.as_str());
        let secret = match run(&option.value, &variables) {
            Ok(secret) => secret,
            Err(error) if is_password => return Err(error),
            // The agent may know better how to call a script that is not standard.
            Err(_) => continue,
        };

        // On standard input the secret replaces its script. It must never become an argument.
        let names = if is_password {
            vec!["password", "passwd"]
        } else {
            Vec::from_iter(key.strip_suffix("_script"))
        };
        let name =
            names.into_iter().find(|name| metadata.is_some_and(|it| it.parameters.contains_key(*name)));
        let variable = format!("FENCELAB_SCRIPT_{}_SECRET", outputs.variables.len() + 1);
        match name.filter(|_| option.form == OptionForm::Line) {
            Some(name) => *option = CallOption::new(OptionForm::Line, name, &secret),
            None => option.value = write_stand_in(&variable).or_exit(ExitKind::System)?,
        }

        if is_password {
            outputs.password = Some(secret.clone());
        }
        if key == "snmp_priv_passwd_script" {
            outputs.privacy = Some(secret.clone());
        }
        outputs.variables.push((variable, secret));
    }
    Ok(outputs)
}

fn run(script: &str, variables: &[(String, String)]) -> Result<String, VerbError> {
    // The script may hold the password, so it is no argument.
    let mut shell = Command::new("sh");
    shell.envs(variables.iter().cloned());
    shell.args(["-c", r#"eval "$SCRIPT""#]).env("SCRIPT", script).stdin(Stdio::null());
    let output = shell.output().or_exit(ExitKind::Command)?;
    let secret = String::from_utf8_lossy(&output.stdout).trim_end().to_owned();
    if !output.status.success() || secret.lines().count() != 1 {
        let words = format!(
            "the password script did not print exactly one line ({}); run the script by hand to check it",
            output.status
        );
        return Err(VerbError::new(ExitKind::Command, words));
    }
    Ok(secret)
}

/// Writes a program that prints a variable, and returns its path.
fn write_stand_in(variable: &str) -> std::io::Result<String> {
    let path = scratch::program_folder_until_exit()?.join("secret");
    std::fs::write(&path, format!("#!/bin/sh\nprintf '%s\\n' \"${variable}\"\n"))?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o700))?;
    Ok(path.display().to_string())
}
