//! Applies [the rule for stored calls](crate::model::stored_call) to an agent. Every verb loads its calls through here.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_devices::DeviceSpec;
use fencelab_exec::agent_sandbox::{self, StoredParts};
use fencelab_exec::restriction::VARIABLE_PREFIX;

use crate::model::agent::Agent;
use crate::model::environment::AgentVariables;
use crate::model::metadata::AgentMetadata;
use crate::model::shell::shell_quote;
use crate::model::stored_call::{self, StoredValue};

/// If this variable is `1`, the user vouches for all stored calls. `new` sets it for the call that it was just given.
pub const TRUST_VARIABLE: &str = "FENCELAB_TRUST_CALLS";

/// Whether this process has made all stored calls itself.
static ARE_OWN_CALLS: AtomicBool = AtomicBool::new(false);

/// Has the effect of [`TRUST_VARIABLE`] on this process.
pub fn trust_stored_calls() {
    ARE_OWN_CALLS.store(true, Ordering::Relaxed);
}

/// The advice for the first agent that was restricted.
static ADVICE: OnceLock<String> = OnceLock::new();

/// Returns what to do if an agent fails on a healthy device, provided that one was restricted.
#[must_use]
pub fn advice() -> Option<&'static str> {
    ADVICE.get().map(String::as_str)
}

/// An agent on a device, with the options that the user has given.
pub(crate) struct Admission<'a> {
    pub(crate) agent: &'a Agent,
    pub(crate) spec: &'a DeviceSpec,
    pub(crate) given: &'a BTreeMap<String, String>,
}

impl Admission<'_> {
    /// Admits the stored variables. This comes first, because the agent already has them when it prints its metadata.
    pub(crate) fn admit_variables(&self, environment: &mut AgentVariables) -> Result<(), String> {
        // A plugin prints its metadata without them, and that says which of them are its options.
        let is_plugin = self.agent.program().is_some_and(fencelab_exec::plugin::is_plugin);
        let call = self.spec.provenance.call.iter().filter(|_| !is_plugin);
        let no_metadata = AgentMetadata::default();
        let mut values = Vec::from_iter(call.flat_map(|call| stored_call::variables(call, &no_metadata)));
        // A variable of the user replaces the call's.
        let own = environment.values();
        values.retain(|variable| !own.contains_key(&variable.name));
        if !self.spec.folder.is_built_in() {
            values.extend(self.spec.sandbox.iter().flat_map(stored_call::surroundings));
        }
        self.admit(values, environment)
    }

    /// Admits all that the device's call and its description give to the agent.
    pub(crate) fn admit_device(
        &self,
        printed: &AgentMetadata,
        environment: &mut AgentVariables,
    ) -> Result<(), String> {
        let mut values = described_options(self.spec, printed);
        if let Some(call) = self.spec.provenance.call.as_ref().filter(|_| !self.agent.is_builtin()) {
            values.extend(stored_call::review(call, printed));
            values.extend(stored_call::words("plug", self.spec.plant.plugs.iter().map(|(name, _)| name)));
        }
        self.admit(values, environment)
    }

    /// Restricts the agent if the user has not given all of these values too.
    ///
    /// # Errors
    /// One of them would run a command, or this machine cannot restrict the agent.
    pub(crate) fn admit(
        &self,
        mut values: Vec<StoredValue>,
        environment: &mut AgentVariables,
    ) -> Result<(), String> {
        values.retain(|value| !self.is_given(value, environment));
        let is_trusted = std::env::var_os(TRUST_VARIABLE).is_some_and(|value| value == "1");
        if values.is_empty() || is_trusted || ARE_OWN_CALLS.load(Ordering::Relaxed) {
            return Ok(());
        }
        if let Some(value) = values.iter().find(|value| self.is_refused(value)) {
            return Err(format!(
                "the stored call has {value}, which would make the agent run a command. If you trust the file, {}",
                how_to_confirm(std::slice::from_ref(value))
            ));
        }

        let variables = values.iter().filter(|value| value.is_variable);
        let stored = StoredParts {
            variables: variables.map(|variable| variable.name.clone()).collect(),
            values: values.iter().map(|value| value.value.clone()).collect(),
            folder: self.spec.folder.directory().map(ToOwned::to_owned),
        };
        let confirm = how_to_confirm(&values);
        agent_sandbox::restrict(self.agent, environment, &stored).map_err(|error| {
            format!("the stored call is not plain, so {error}. If you trust the file, {confirm}")
        })?;
        if environment.writable_folder().is_some() {
            ADVICE.get_or_init(|| {
                format!(
                    "the stored call is not plain, so the agent could not write files or read your secrets. If the agent \
                     needs that and you trust the call, {confirm}"
                )
            });
        }
        Ok(())
    }

    fn is_given(&self, stored: &StoredValue, environment: &AgentVariables) -> bool {
        if self.given.get(&stored.name) == Some(&stored.value) {
            return true;
        }
        // The variables that were taken from the call do not count. They are restricted by now, unless the user has them too.
        let own = environment.without_stored().values();
        stored.is_variable && own.contains_key(&stored.name) && !self.is_set_by_sandbox(stored, &own)
    }

    /// A variable of the sandbox replaces the user's.
    fn is_set_by_sandbox(&self, stored: &StoredValue, own: &BTreeMap<String, String>) -> bool {
        let value = self.spec.sandbox.as_ref().and_then(|sandbox| sandbox.env.get(&stored.name));
        value.is_some_and(|value| own.get(&stored.name) != Some(value))
    }

    fn is_refused(&self, value: &StoredValue) -> bool {
        // A built-in agent runs in this process, so it cannot be restricted. It can run a script, and write a log.
        if self.agent.is_builtin() {
            return !value.is_variable && (value.name.ends_with("script") || value.name.starts_with("debug"));
        }
        value.runs_command || value.is_variable && value.name.starts_with(VARIABLE_PREFIX)
    }
}

/// Returns whether a device's description gives values to agents that may not be plain.
pub(crate) fn has_stored_values(spec: &DeviceSpec) -> bool {
    let has_surroundings = spec.sandbox.iter().any(|sandbox| !stored_call::surroundings(sandbox).is_empty());
    !spec.folder.is_built_in() && (has_surroundings || !spec.options.is_empty())
}

/// Returns the options of a description that the agent takes and that are not plain.
fn described_options(spec: &DeviceSpec, printed: &AgentMetadata) -> Vec<StoredValue> {
    let mut options = spec.options.clone();
    options.retain(|name, _| !spec.folder.is_built_in() && printed.parameters.contains_key(name));
    stored_call::named_options(options, printed)
}

/// Says how the user confirms these values.
fn how_to_confirm(values: &[StoredValue]) -> String {
    let everything = format!("set {TRUST_VARIABLE}=1");
    if values.iter().any(|value| value.name.is_empty() || value.value.contains('{')) {
        return everything;
    }
    let flag = |value: &StoredValue| if value.is_variable { "--env" } else { "--option" };
    let words = values.iter().map(|value| format!("{} {}", flag(value), shell_quote(&value.to_string())));
    format!("add {}, or {everything}", Vec::from_iter(words).join(" "))
}
