//! Messages that explain why an agent cannot be tested, and how to fix it.

use std::path::Path;

use fencelab_base::spelling;

use crate::execution::arguments::{IP, PORT};
use crate::execution::discovery::builtin_names;
use crate::model::metadata::{AgentMetadata, MetadataError};
use fencelab_exec::process::ProcessOutput;
use fencelab_exec::programs::find_program;
use fencelab_exec::programs::installed_agents;

/// What an agent must do to be tested at all.
const CONTRACT: &str = "When a fence agent reads `action=metadata` on standard input, it must print XML that begins with <resource-agent \
                        name=\"…\"> and exit with 0";

/// How many of the last lines of an agent's standard error are shown.
const LINES: usize = 5;

/// Suggests what to do about a name that no program has.
pub(crate) fn suggest_name(name: &str) -> String {
    if let Some(near) = nearest(name, installed_agents().into_iter()) {
        return format!("did you mean {near}?");
    }
    if let Some(near) = nearest(name, builtin_names().into_iter().map(str::to_owned)) {
        return format!("install it, or use the built-in one: builtin:{near}");
    }
    "install it, or give the path of the agent, such as ./fence_mine".to_owned()
}

/// Returns the candidate that the name was probably meant to be.
fn nearest(name: &str, candidates: impl Iterator<Item = String>) -> Option<String> {
    const MAX_EDITS: usize = 2;
    spelling::nearest(name, candidates, MAX_EDITS)
}

/// Explains why a program printed no metadata.
pub(crate) fn no_metadata(path: &Path, finished: &ProcessOutput) -> String {
    if let Some(why) = diagnose_shebang(path) {
        return why;
    }
    let lines: Vec<&str> =
        finished.stderr.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect();
    let last = lines.get(lines.len().saturating_sub(LINES)..).unwrap_or_default();
    let wrote = if last.is_empty() {
        "wrote nothing to standard error".to_owned()
    } else {
        format!("wrote to standard error:\n    {}", last.join("\n    "))
    };
    let missing = if finished.stderr.contains("ModuleNotFoundError") {
        "\n  If its modules are in a folder of your own, add --env PYTHONPATH=FOLDER"
    } else {
        ""
    };
    format!("it prints no metadata: {}, and it {wrote}{missing}\n  {CONTRACT}", finished.exit)
}

/// Explains what is wrong with an agent's metadata.
pub(crate) fn bad_metadata(error: &MetadataError) -> String {
    format!("{error}\n  {CONTRACT}")
}

/// Checks that the agent has options for the address and the port of the device.
pub(crate) fn check_address_options(metadata: &AgentMetadata) -> Result<(), String> {
    // Some agents take a whole URL in one option, whose value comes from `options` in the device's
    // description.
    if metadata.parameters.keys().any(|key| key.ends_with("_url")) {
        return Ok(());
    }
    for names in [IP, PORT] {
        if metadata.find_parameter(names).is_none() {
            return Err(format!(
                "its metadata lists no parameter `{}`, which fencelab needs to pass the address and port of an emulated device; \
                 name the agent's own options, as in --option 'server={{host}}:{{port}}', or record it with `fencelab new`",
                names.first().copied().unwrap_or_default()
            ));
        }
    }
    Ok(())
}

/// Explains what is wrong with the first line of a script, if anything.
pub(super) fn diagnose_shebang(path: &Path) -> Option<String> {
    let text = std::fs::read(path).ok()?;
    let first = text.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let first = String::from_utf8_lossy(first);
    if first.ends_with('\r') {
        let file = path.display();
        return Some(format!(
            "its lines end in CR LF, as on Windows, so the system looks for an interpreter whose name ends in CR; \
             run: sed -i 's/\\r$//' {file}"
        ));
    }
    let mut words = first.split_whitespace();
    let program = words.next()?;
    if !Path::new(program).exists() {
        return Some(format!("its first line names the interpreter {program}, which is not on this machine"));
    }
    let named = words.find(|word| !word.starts_with('-') && !word.contains('='))?;
    let is_env = Path::new(program).file_name().is_some_and(|name| name == "env");
    (is_env && find_program(named).is_none())
        .then(|| format!("its first line names the interpreter {named}, which is not on PATH"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::execution::discovery::AgentUnderTest;
    use crate::model::agent::Agent;
    use crate::model::environment::AgentVariables;

    fn refused(text: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("fence_x");
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o700)).unwrap();
        AgentUnderTest::load(Agent::External(path), &AgentVariables::default()).unwrap_err().to_string()
    }

    #[test]
    fn an_agent_that_cannot_run_is_told_why() {
        for (text, words) in [
            ("#!/bin/sh\r\necho\r\n", "end in CR LF"),
            ("#!/usr/bin/env sh\r\necho\r\n", "end in CR LF"),
            ("#!/opt/no/python4\n", "/opt/no/python4, which is not on this machine"),
            ("#!/usr/bin/env python4\n", "python4, which is not on PATH"),
            ("#!/bin/sh\nexit 0\n", "it prints no metadata: exit 0, and it wrote nothing"),
            (
                "#!/bin/sh\necho \"ModuleNotFoundError: No module named 'x'\" >&2; exit 1\n",
                "No module named 'x'",
            ),
            ("#!/bin/sh\necho hello\n", "<resource-agent"),
        ] {
            let why = refused(text);
            assert!(why.contains(words), "{text:?}: {why}");
        }
    }

    #[test]
    fn a_name_that_is_nearly_right() {
        let names = || ["fence_ipmilan", "fence_apc"].map(str::to_owned).into_iter();
        assert_eq!(nearest("fence_ipmilna", names()).as_deref(), Some("fence_ipmilan"));
        assert_eq!(nearest("fence_mine", names()), None);
    }
}
