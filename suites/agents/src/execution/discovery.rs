//! Finds the agents that the user chose, built-in or installed, and reads their metadata.

pub(super) mod hint;
pub(crate) mod recorded;

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_agents::{Invocation, Outcome};
use fencelab_devices::DeviceSpec;
use fencelab_exec::programs::find_program;
use fencelab_link::World;
use fencelab_link::memory::MemoryWorld;

use crate::execution::admission::Admission;
use crate::execution::stand_ins;
use crate::execution::tested_command::TestedCommand;
use crate::model::agent::{Agent, AgentChoice};
use crate::model::environment::AgentVariables;
use crate::model::metadata::AgentMetadata;
use crate::model::origin::LoadedLibrary;
use crate::model::protocol;
use crate::model::run::AgentExit;
use fencelab_exec::fingerprint::AgentFingerprint;
use fencelab_exec::lines::FollowedAgent;
use fencelab_exec::{interpreter, library, testability};

/// The reason why a chosen agent cannot be tested.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// No such program.
    #[error("there is no program `{name}` on PATH or in /usr/sbin; {hint}")]
    NotFound {
        /// The name that was asked for.
        name: String,
        /// A hint on how to fix it.
        hint: String,
    },
    /// No such file.
    #[error("there is no file {0}")]
    NoFile(PathBuf),
    /// The path is a folder, or something else that is not a file.
    #[error("{0} is not a file; name the agent itself")]
    NotAFile(PathBuf),
    /// The file is not executable.
    #[error("{0} is not executable; run: chmod +x {0}")]
    NotExecutable(PathBuf),
    /// No built-in agent has this name.
    #[error("there is no built-in agent `{0}`; use one of {known}", known = builtin_names().join(", "))]
    NoBuiltin(String),
    /// The agent does not run, prints no valid metadata, or must not get its stored call. The text says why, and how to
    /// fix it.
    #[error("{agent}: {why}")]
    NoMetadata {
        /// Which agent.
        agent: String,
        /// What happened instead.
        why: String,
    },
}

impl AgentError {
    /// Returns whether the agent exists but cannot be run.
    #[must_use]
    pub fn agent_exists(&self) -> bool {
        matches!(self, AgentError::NotExecutable(_) | AgentError::NoMetadata { .. })
    }
}

/// Returns the names of the built-in agents.
pub fn builtin_names() -> Vec<&'static str> {
    fencelab_agents::names().iter().map(|agent| agent.name).collect()
}

/// Returns the agents among `choices` that are to be tested on this device, each once.
///
/// `builtin` and `external` choose only agents that the device lists. An agent that is named explicitly is
/// always chosen.
///
/// # Errors
/// An agent that was named explicitly does not exist.
pub fn agents_for(spec: &DeviceSpec, choices: &[AgentChoice]) -> Result<Vec<Agent>, AgentError> {
    let mut agents = Vec::new();
    for choice in choices {
        match choice {
            AgentChoice::Builtin => {
                let listed =
                    builtin_names().into_iter().filter(|name| spec.agents.iter().any(|agent| agent == name));
                agents.extend(listed.map(|name| Agent::Builtin(name.to_owned())));
            }
            AgentChoice::BuiltinNamed(name) => {
                if !builtin_names().contains(&name.as_str()) {
                    return Err(AgentError::NoBuiltin(name.clone()));
                }
                agents.push(Agent::Builtin(name.clone()));
            }
            AgentChoice::Found => {
                agents.extend(spec.agents.iter().filter_map(|name| find_program(name)).map(Agent::External))
            }
            AgentChoice::Named(name) => {
                let not_found =
                    || AgentError::NotFound { name: name.clone(), hint: hint::suggest_name(name) };
                agents.push(Agent::External(find_program(name).ok_or_else(not_found)?));
            }
            AgentChoice::Path(path) => agents.push(Agent::External(check_program(path)?.to_owned())),
            AgentChoice::Listed(agent) => {
                if spec.agents.iter().any(|name| name == agent.name()) {
                    agents.push(agent.clone());
                }
            }
            AgentChoice::Exact(agent) => agents.push(agent.clone()),
        }
    }
    let mut seen = std::collections::BTreeSet::new();
    agents.retain(|agent| seen.insert(agent.clone()));
    Ok(agents)
}

/// Checks that an agent can be told where a device is.
///
/// # Errors
/// It lacks the options for that, or would run real programs that find their own device.
pub fn check_aim(subject: &AgentUnderTest, spec: &DeviceSpec) -> Result<(), String> {
    if subject.agent.is_builtin() || spec.sandbox.is_some() {
        return Ok(());
    }
    if subject.metadata.call.as_ref().is_some_and(|call| call.carries("{host}") || call.carries("{path}"))
        || names_address(&protocol::for_device(spec).options(&subject.metadata), &subject.metadata)
    {
        return Ok(());
    }

    let programs = spec.faces.first().map(|face| face.programs()).unwrap_or_default();
    let aim = match hint::check_address_options(&subject.metadata) {
        Err(_) if !programs.is_empty() => {
            stand_ins::check_all_replaced(subject.metadata.printed(), &programs)
        }
        aim => aim,
    };
    aim.map_err(|why| format!("{}: {why}", subject.agent))
}

/// Returns whether one of these options gives an agent the address of its device.
pub(crate) fn names_address(options: &BTreeMap<String, String>, metadata: &AgentMetadata) -> bool {
    options
        .iter()
        .any(|(name, value)| value.contains("{host}") && metadata.printed().parameters.contains_key(name))
}

/// Returns the path if it is an executable file.
fn check_program(path: &Path) -> Result<&Path, AgentError> {
    match path.metadata() {
        Err(_) => Err(AgentError::NoFile(path.to_owned())),
        Ok(data) if !data.is_file() => Err(AgentError::NotAFile(path.to_owned())),
        Ok(data) if data.permissions().mode() & 0o111 == 0 => Err(AgentError::NotExecutable(path.to_owned())),
        Ok(_) => Ok(path),
    }
}

/// An agent as a function. It takes its invocation and its access to the outside world, and returns its exit
/// code and output.
pub type AgentFn = fn(&Invocation, &mut dyn World) -> Outcome;

/// An agent that is ready to be tested, with its metadata.
#[derive(Clone, Debug)]
pub struct AgentUnderTest {
    /// The agent.
    pub agent: Agent,
    /// Its metadata.
    pub metadata: AgentMetadata,
    /// The function that runs if the agent is built in. [`AgentUnderTest::in_process`] can supply another one.
    pub run: AgentFn,
    /// The environment variables that the user gives to an external agent.
    pub environment: AgentVariables,
    /// The files of the library that it loaded for its metadata. Empty unless it is a Python script.
    pub library: Vec<PathBuf>,
    /// The files that it consists of.
    pub fingerprint: AgentFingerprint,
    /// An earlier version of it, of the same kind (built in or not), which plays each case too. Then only the differences are findings.
    pub earlier: Option<Arc<AgentUnderTest>>,
    /// Its sources, or the reason why its lines cannot be followed. `None` until a run has looked.
    pub lines: Option<Result<FollowedAgent, String>>,
    /// The user's own command, if that runs in place of an agent.
    pub command: Option<Arc<TestedCommand>>,
}

impl AgentUnderTest {
    /// Asks the agent for its metadata. A program gets the variables of `environment`, now and in every run.
    ///
    /// # Errors
    /// The agent does not run, or prints no valid metadata.
    pub fn load(agent: Agent, environment: &AgentVariables) -> Result<Self, AgentError> {
        Self::load_with(agent, fencelab_agents::run, environment, false, None)
    }

    /// Does the same as [`load`](Self::load), and asks a program in a sandbox even if it is not known to need one.
    pub(crate) fn load_sandboxed(agent: Agent, environment: &AgentVariables) -> Result<Self, AgentError> {
        Self::load_with(agent, fencelab_agents::run, environment, true, None)
    }

    /// Does the same as [`load`](Self::load), and asks a program in a sandbox if this device has one.
    /// The agent is called as the device was recorded, and then needs no metadata.
    ///
    /// # Errors
    /// As for [`load`](Self::load).
    pub fn load_for(
        agent: Agent,
        environment: &AgentVariables,
        spec: &DeviceSpec,
    ) -> Result<Self, AgentError> {
        Self::load_with_options(agent, environment, &BTreeMap::new(), spec)
    }

    /// Does the same as [`load_for`](Self::load_for). A value of the stored call that is among the user's `options` needs
    /// no restriction.
    pub(crate) fn load_with_options(
        agent: Agent,
        environment: &AgentVariables,
        options: &BTreeMap<String, String>,
        spec: &DeviceSpec,
    ) -> Result<Self, AgentError> {
        let admission = Admission { agent: &agent, spec, given: options };
        let refused = |why| AgentError::NoMetadata { agent: agent.to_string(), why };

        let mut environment = environment.clone();
        admission.admit_variables(&mut environment).map_err(refused)?;
        recorded::add_variables(&agent, spec, &mut environment);
        let is_sandboxed = testability::sandbox_for(&agent, spec).is_some();
        let mut subject =
            Self::load_with(agent.clone(), fencelab_agents::run, &environment, is_sandboxed, Some(spec))?;
        admission.admit_device(subject.metadata.printed(), &mut subject.environment).map_err(refused)?;
        Ok(subject)
    }

    /// Makes an agent of a function, which runs in this process and in virtual time like a built-in agent.
    ///
    /// # Errors
    /// The function prints no valid metadata.
    pub fn in_process(name: &str, run: AgentFn) -> Result<Self, AgentError> {
        Self::load_with(Agent::Builtin(name.to_owned()), run, &AgentVariables::default(), false, None)
    }

    /// Stands for the program of the user's own command, which is not asked for metadata.
    pub(crate) fn of_command(program: &str) -> Self {
        AgentUnderTest {
            agent: Agent::External(program.into()),
            metadata: AgentMetadata::default(),
            run: fencelab_agents::run,
            environment: AgentVariables::default(),
            library: Vec::new(),
            fingerprint: AgentFingerprint::default(),
            earlier: None,
            lines: None,
            command: None,
        }
    }

    fn load_with(
        agent: Agent,
        run: AgentFn,
        environment: &AgentVariables,
        is_sandboxed: bool,
        spec: Option<&DeviceSpec>,
    ) -> Result<Self, AgentError> {
        let no_metadata = |why| AgentError::NoMetadata {
            agent: agent.to_string(),
            why: environment.secrets(&[], "").mask_known(&agent.with_source_paths(why)),
        };
        if let Some(defect) = agent.origin().and_then(|origin| origin.defect.clone()) {
            return Err(no_metadata(defect));
        }
        let mut environment = agent.environment(environment);
        let mut library = Vec::new();
        let text = match &agent {
            Agent::Builtin(name) => {
                let call = Invocation {
                    program: name.clone(),
                    args: Vec::new(),
                    stdin: Some("action=metadata\n".to_owned()),
                    env: BTreeMap::new(),
                };
                Some(run(&call, &mut MemoryWorld::new(1)).stdout)
            }
            Agent::External(path) | Agent::Prepared { path, .. } => {
                interpreter::ensure_utf8(path, &mut environment);
                let (finished, loaded) =
                    library::query(path, &environment, is_sandboxed).map_err(no_metadata)?;
                let does_without = spec.is_some_and(|spec| spec.provenance.call.is_some())
                    && recorded::has_no_metadata(path, &finished);
                if !does_without && (finished.exit != AgentExit::Code(0) || finished.stdout.trim().is_empty())
                {
                    let missing = agent.origin().and_then(|_| library::missing_module(path, &finished));
                    return Err(no_metadata(missing.unwrap_or_else(|| hint::no_metadata(path, &finished))));
                }
                library = loaded;
                if let Some(own_library) = agent.origin().and_then(|origin| origin.library.as_ref()) {
                    library::check_own(own_library, &library).map_err(no_metadata)?;
                }
                (!does_without).then_some(finished.stdout)
            }
        };

        let printed = text.as_deref().map(AgentMetadata::parse).transpose();
        let mut metadata =
            printed.map_err(|error| no_metadata(hint::bad_metadata(&error)))?.unwrap_or_default();
        if let Some(spec) = spec {
            metadata = recorded::apply(&agent, metadata, spec);
        }

        let fingerprint = AgentFingerprint::of(&agent, &environment);
        Ok(AgentUnderTest {
            agent,
            metadata,
            run,
            environment,
            library,
            fingerprint,
            earlier: None,
            lines: None,
            command: None,
        })
    }

    /// Returns a short checksum of its code, which copies under other names share.
    pub(crate) fn code_checksum(&self) -> String {
        if self.agent.is_builtin() {
            return self.agent.to_string();
        }
        self.fingerprint.checksum_without_name().chars().take(16).collect()
    }

    /// Returns the files that it consists of, as they were when it was loaded.
    pub fn fingerprint(&self) -> &AgentFingerprint {
        &self.fingerprint
    }

    /// Returns its sources, if its lines are followed.
    pub(crate) fn followed(&self) -> Option<&FollowedAgent> {
        self.lines.as_ref()?.as_ref().ok()
    }

    /// Returns the same agent as a cluster starts it, with nothing that follows its lines.
    pub(crate) fn unfollowed(&self) -> Self {
        let earlier = self.earlier.as_deref().map(|earlier| Arc::new(earlier.unfollowed()));
        AgentUnderTest { earlier, lines: None, ..self.clone() }
    }

    /// Returns the library that it loads as reports name it, if it has one.
    pub fn loaded_library(&self) -> Option<LoadedLibrary> {
        let shown = |file: &PathBuf| self.agent.with_source_paths(file.display().to_string());
        let files: Vec<String> = self.library.iter().map(shown).collect();
        (!files.is_empty()).then(|| LoadedLibrary { agent: self.agent.to_string(), files })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_no_program_is_refused_with_its_reason() {
        let error = |path: &str| check_program(Path::new(path)).unwrap_err().to_string();
        assert_eq!(error("/etc/passwd"), "/etc/passwd is not executable; run: chmod +x /etc/passwd");
        assert_eq!(error("/no/agent"), "there is no file /no/agent");
        assert!(error("/etc").contains("is not a file"));
    }
}
