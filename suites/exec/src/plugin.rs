//! Linux-HA's `external/*` plugins, which take their options as variables, and the action and the node as
//! arguments.

use std::path::Path;

use fencelab_devices::spec::SandboxSpec;
use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use crate::agent_sandbox;
use crate::environment::AgentVariables;
use crate::process::{self, ProcessOutput};
use crate::script::ScriptText;

/// The actions of fence agents with a plugin's word for each. Its `status` is about the device, not a node.
pub const ACTIONS: [(&str, &str); 5] =
    [("off", "off"), ("on", "on"), ("reboot", "reset"), ("monitor", "status"), ("list", "gethosts")];

/// The parameters in which plugins are told their nodes. Many then ignore the node among their arguments.
pub const NODE_PARAMETERS: &str = "hostlist hostname nodename servername node blade vmname";

/// The variables with which a plugin finds `ha_log.sh`, and that writes to standard error instead of the
/// system's log. `{path}` is the usual `PATH`.
pub const VARIABLES: [(&str, &str); 4] = [
    ("PATH", "{path}:/usr/share/cluster-glue"),
    ("HA_LOGD", "no"),
    ("HA_LOGFACILITY", "none"),
    ("HA_LOGFILE", "/dev/stderr"),
];

/// Returns whether a script has the operations that only a plugin has.
#[must_use]
pub fn is_plugin(program: &Path) -> bool {
    let script = ScriptText::read(program);
    ["gethosts", "getconfignames", "getinfo"].iter().all(|operation| script.code.contains(operation))
}

/// Asks a plugin for its parameters, and returns them as the metadata of a fence agent.
///
/// # Errors
/// It cannot be started in a sandbox.
pub(crate) fn query(path: &Path, environment: &AgentVariables) -> Result<ProcessOutput, String> {
    let spec = SandboxSpec { has_fixed_port: true, ..SandboxSpec::default() };
    let sandbox = agent_sandbox::for_metadata(path, environment, &spec)
        .map_err(|error| format!("not tested: {error}"))?;
    let arguments = vec!["getinfo-xml".to_owned()];
    let mut output = process::query_metadata_with(path, arguments, environment, sandbox.entry().cloned())?;

    // `gethosts` is left out, because it lists the configured nodes and not the plugs of the device.
    output.stdout = format!(
        "<resource-agent name='plugin'>{}<parameter name='action'/><parameter name='plug'/>\
         <action name='off'/><action name='on'/><action name='reboot'/><action name='monitor'/>\
         </resource-agent>",
        output.stdout
    );
    Ok(output)
}

/// Rewrites a call into the form that a plugin takes. It may be written as for any fence agent.
pub fn rewrite_call(call: &mut CallTemplate) {
    let mut variables = Vec::new();
    let mut words = Vec::new();
    for option in &call.options {
        match option.key().as_str() {
            "action" | "option" | "o" | "T" => words.insert(0, option.value.as_str()),
            "" | "plug" | "n" => words.push(&option.value),
            name => variables.push(CallOption::new(OptionForm::Variable, name, &option.value)),
        }
    }

    if let Some(first) = words.first_mut()
        && let Some((_, word)) = ACTIONS.iter().find(|(action, _)| action == first)
    {
        *first = word;
    }
    variables.extend(words.iter().map(|word| CallOption::new(OptionForm::Bare, "", word)));
    call.options = variables;
}

/// Returns the call of a plugin that was not recorded, from the names and the defaults of its parameters.
pub fn usual_call<'a>(parameters: impl Iterator<Item = (&'a str, Option<&'a str>)>) -> CallTemplate {
    let mut call = CallTemplate::default();
    for (name, default) in parameters {
        if let Some(value) = usual_value(&name.to_lowercase(), default) {
            call.options.push(CallOption::new(OptionForm::Variable, name, value));
        }
    }

    call.options.extend(["{action}", "{plug}"].map(|word| CallOption::new(OptionForm::Bare, "", word)));
    call.actions = ACTIONS.map(|(action, word)| (action.to_owned(), word.to_owned())).into();
    call
}

fn usual_value<'a>(name: &str, default: Option<&'a str>) -> Option<&'a str> {
    const BY_ENDING: [(&[&str], &str); 3] = [
        (&["ip", "addr", "address", "_hostname", "_host", "server"], "{host}"),
        (&["user", "userid", "username", "login"], "{user}"),
        (&["passwd", "password", "community"], "{password}"),
    ];
    if ["hostlist", "hostname", "nodename"].contains(&name) {
        return default.filter(|default| !default.is_empty()).or(Some("{plug}"));
    }

    let found = BY_ENDING.iter().find(|(endings, _)| endings.iter().any(|ending| name.ends_with(ending)));
    found.map(|(_, value)| *value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_of_a_fence_agent_become_variables_and_two_words() {
        let words = ["external/strip".to_owned()];
        let mut call = CallTemplate::parse(&words, "plug=node3\npduip={host}\naction=reboot\n").unwrap();
        rewrite_call(&mut call);
        assert_eq!(
            call.command(&call.fill(&[])),
            ["env", "pduip={host}", "external/strip", "reset", "node3"]
        );
    }
}
