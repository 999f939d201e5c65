//! Asks an agent's own `validate-all` about the options that a cluster gives it, and adds none.

use std::path::Path;

use fencelab_exec::library;

use super::options::{PassedOptions, is_given};
use super::stage::last_words;
use super::{ClusterCall, RehearsalObstacle};
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::protocol::AgentOptions;
use crate::model::run::AgentExit;

/// The options that Pacemaker passes, or that an agent can find out on a node but not here.
pub(super) const FROM_NODE: [&str; 7] = ["devices", "ip", "key", "nodeid", "nodename", "plug", "uuid"];
/// The options that would make the agent do something besides validating, or hide its answer.
const DISTRACTING: [&str; 7] = ["action", "debug", "debug_file", "delay", "help", "quiet", "version"];

/// Fails if the agent refuses the cluster's options, and accepts them together with further ones.
///
/// Any other refusal proves nothing, because a stand-in or this machine may be the reason.
pub(super) fn validate(call: &ClusterCall, metadata: &AgentMetadata) -> Result<(), RehearsalObstacle> {
    let given = with_stand_ins(call, metadata);
    let Some((exit @ AgentExit::Code(1..), stderr)) = ask(&call.program, &given, &[]) else { return Ok(()) };

    let absent = metadata.parameters.iter().filter(|(name, parameter)| {
        can_be_forgotten(name, parameter) && !is_given(name, &call.options, metadata)
    });
    let mut names = Vec::from_iter(absent.map(|(name, _)| name.clone()));
    if !accepts(&call.program, &given, &names) {
        return Ok(());
    }

    for name in names.clone() {
        let others = Vec::from_iter(names.iter().filter(|other| **other != name).cloned());
        if accepts(&call.program, &given, &others) {
            names = others;
        }
    }
    if names.is_empty() {
        return Ok(());
    }

    // The last lines only say that the validation has failed.
    let first_error = stderr.lines().find(|line| line.contains("ERROR")).unwrap_or(&stderr);
    Err(RehearsalObstacle::Refused { names, said: last_words(first_error, &exit) })
}

fn can_be_forgotten(name: &str, parameter: &AgentParameter) -> bool {
    let names_file = ["_file", "_path", "_script"].iter().any(|end| name.ends_with(end));
    let is_text = parameter.kind == "string" && !names_file;

    // A key file needs `ssh`.
    (is_text || name == "ssh")
        && !parameter.deprecated
        && !FROM_NODE.contains(&name)
        && !DISTRACTING.contains(&name)
}

/// Returns the cluster's options, with a stand-in for each value that may be a secret, a file or a program.
fn with_stand_ins(call: &ClusterCall, metadata: &AgentMetadata) -> AgentOptions {
    let mut options = PassedOptions::new(&call.options, metadata).all();
    for (name, value) in &call.options {
        if value.is_empty() || !metadata.parameters.contains_key(name) || name.ends_with("_path") {
            continue;
        }
        let stand_in = match name.as_str() {
            "ip" | "ipaddr" => "127.0.0.1",
            _ if name == "identity_file" || name.ends_with("_script") => "/bin/true",
            _ => "1",
        };
        options.entry(name.clone()).or_insert_with(|| stand_in.to_owned());
    }

    if call.plug.is_some() {
        options.insert("port".to_owned(), "1".to_owned());
    }
    options.retain(|name, _| !DISTRACTING.contains(&name.as_str()));
    options
}

fn accepts(program: &Path, given: &AgentOptions, added: &[String]) -> bool {
    ask(program, given, added).is_some_and(|(exit, _)| exit.is_success())
}

/// Returns how `validate-all` ends, and its errors.
fn ask(program: &Path, given: &AgentOptions, added: &[String]) -> Option<(AgentExit, String)> {
    let mut input = "action=validate-all\n".to_owned();
    input.extend(given.iter().map(|(name, value)| format!("{name}={value}\n")));
    input.extend(added.iter().map(|name| format!("{name}=1\n")));
    library::confined_call(program, &input).map(|output| (output.exit, output.stderr))
}
