//! Chooses the call of an agent on a device: the recorded one, or the usual one of a plugin.

use std::path::Path;

use fencelab_devices::DeviceSpec;
use fencelab_exec::plugin;
use fencelab_exec::process::ProcessOutput;
use fencelab_transcript::call::{CallTemplate, OptionForm};

use super::hint;
use crate::execution::admission;
use crate::model::agent::Agent;
use crate::model::environment::AgentVariables;
use crate::model::metadata::AgentMetadata;
use crate::model::recorded_call::RecordedCall;
use crate::model::run::AgentExit;

/// Returns whether an agent must be loaded for this device alone.
pub(crate) fn depends_on_device(agent: &Agent, spec: &DeviceSpec) -> bool {
    admission::has_stored_values(spec)
        || agent.program().is_some_and(|program| spec.provenance.call.is_some() || plugin::is_plugin(program))
}

/// Adds the recorded variables that an agent may need even for its metadata, such as `PYTHONPATH`, and the
/// secrets in the files of its call.
pub(super) fn add_variables(agent: &Agent, spec: &DeviceSpec, environment: &mut AgentVariables) {
    let Some(template) = template(spec) else { return };
    for option in &template.options {
        environment.hide_file(&option.key(), &option.value);
    }
    // The variables of a plugin are its options.
    if agent.program().is_none_or(plugin::is_plugin) {
        return;
    }

    let given = environment.values();
    for option in template.options {
        if option.form == OptionForm::Variable && option.is_fixed() && !given.contains_key(&option.name) {
            environment.set(&option.name, &option.value);
        }
    }
}

/// Returns whether an agent runs and has no metadata, as opposed to one that is broken or has broken metadata.
pub(super) fn has_no_metadata(path: &Path, answer: &ProcessOutput) -> bool {
    const BROKEN: [&str; 4] = ["ModuleNotFoundError", "ImportError", "SyntaxError", "IndentationError"];
    matches!(answer.exit, AgentExit::Code(_))
        && !answer.stdout.contains("<resource-agent")
        && !BROKEN.iter().any(|error| answer.stderr.contains(error))
        && hint::diagnose_shebang(path).is_none()
}

/// Returns the metadata by which an agent is tested on a device. `printed` is empty if it has none.
pub(super) fn apply(agent: &Agent, printed: AgentMetadata, spec: &DeviceSpec) -> AgentMetadata {
    let Some(program) = agent.program() else { return printed };
    let call = match template(spec) {
        template if plugin::is_plugin(program) => Some(plugin_call(template, &printed)),
        Some(template) if printed.actions.is_empty() => Some(RecordedCall::verbatim(template, &printed)),
        Some(template) => RecordedCall::fit(template, agent.name(), &printed, spec),
        None => None,
    };
    call.map_or(printed, RecordedCall::into_metadata)
}

fn plugin_call(recorded: Option<CallTemplate>, printed: &AgentMetadata) -> RecordedCall {
    let recorded = recorded.filter(|template| {
        let mut variables = template.options.iter().filter(|option| option.form == OptionForm::Variable);
        variables.any(|option| printed.parameters.contains_key(&option.name))
    });
    let defaults = printed.parameters.iter().map(|(name, it)| (name.as_str(), it.default.as_deref()));
    let template = recorded.unwrap_or_else(|| plugin::usual_call(defaults));
    RecordedCall { is_plugin: true, ..RecordedCall::verbatim(template, printed) }
}

/// Returns the recorded call, for an agent that runs in a folder of its own and may have the sandbox's proxy.
fn template(spec: &DeviceSpec) -> Option<CallTemplate> {
    let mut template = spec.provenance.call.clone()?;
    let has_proxy = spec.sandbox.as_ref().is_some_and(|sandbox| !sandbox.hosts.is_empty());
    for option in &mut template.options {
        if has_proxy && option.name.to_lowercase().contains("proxy") {
            option.value = option.value.replace("{port}", "{proxy-port}");
        }

        let is_path = option.value.contains('/') || option.is_named("file config pythonpath perl5lib");
        if is_path
            && Path::new(&option.value).exists()
            && let Ok(path) = std::path::absolute(&option.value)
        {
            option.value = path.display().to_string();
        }
    }
    Some(template)
}
