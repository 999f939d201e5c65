//! Chooses the agents to which a transcript is replayed.

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_exec::checkout::Checkout;
use fencelab_exec::programs::find_program;
use fencelab_suites::{Agent, AgentChoice, AgentVariables};
use fencelab_transcript::ClientIdentity;

use crate::verb::suite_run::args::absolute;
use crate::verb::suite_run::checkouts::{checkout_failure, is_checkout};

/// The values of `--agent`.
#[derive(Default)]
pub(super) struct NamedAgents {
    /// The file names of all recorded clients.
    recorded: BTreeSet<String>,
    agents: Vec<Agent>,
    /// Whether a recorded agent is replaced by the built-in one of its name.
    takes_builtin: bool,
    /// Their agents work only as long as they exist.
    checkouts: Vec<Checkout>,
}

impl NamedAgents {
    pub(super) fn new<'a>(
        choices: &[AgentChoice],
        clients: impl Iterator<Item = &'a ClientIdentity>,
        environment: &AgentVariables,
    ) -> Result<Self, VerbError> {
        let recorded = clients.map(|client| file_name(&client.name).to_owned()).collect();
        Self::for_recorded(choices, recorded, environment)
    }

    fn for_recorded(
        choices: &[AgentChoice],
        recorded: BTreeSet<String>,
        environment: &AgentVariables,
    ) -> Result<Self, VerbError> {
        let mut named = Self { recorded, ..Self::default() };

        for choice in choices.iter().cloned().map(absolute) {
            match choice {
                AgentChoice::Found => {}
                AgentChoice::Builtin => named.takes_builtin = true,
                AgentChoice::BuiltinNamed(name) => named.agents.push(Agent::Builtin(name)),
                AgentChoice::Path(path) if is_checkout(&path, environment) => named
                    .add_checkout(&path, Checkout::open(&path, environment).map_err(checkout_failure)?)?,
                AgentChoice::Path(path) if path.is_file() => named.agents.push(Agent::External(path)),
                AgentChoice::Path(path) => return Err(no_agent(path.display())),
                AgentChoice::Named(name) => {
                    named.agents.push(Agent::External(find_program(&name).ok_or_else(|| no_agent(&name))?))
                }
                AgentChoice::Listed(agent) | AgentChoice::Exact(agent) => named.agents.push(agent),
            }
        }
        Ok(named)
    }

    /// Returns the agents of `--against`. A git revision applies to the paths among `choices`.
    pub(super) fn earlier(
        &self,
        against: &str,
        choices: &[AgentChoice],
        environment: &AgentVariables,
    ) -> Result<Self, VerbError> {
        let agent = against.parse().ok().filter(|choice| match choice {
            AgentChoice::Path(path) => path.exists(),
            AgentChoice::Named(name) => name.starts_with("fence_"),
            _ => true,
        });
        let mut earlier = Self::for_recorded(agent.as_slice(), self.recorded.clone(), environment)?;
        if agent.is_some() {
            return Ok(earlier);
        }

        for choice in choices.iter().cloned().map(absolute) {
            let AgentChoice::Path(path) = choice else { continue };
            let checkout = Checkout::open(&path, environment).and_then(|now| now.at_revision(against));
            earlier.add_checkout(&path, checkout.map_err(checkout_failure)?)?;
        }
        if earlier.agents.is_empty() {
            let words = format!(
                "--against {against}: there is no such agent; if you meant a git revision, add --agent PATH"
            );
            return Err(VerbError::new(ExitKind::Input, words));
        }
        Ok(earlier)
    }

    /// Returns its agent of the same name, or else one that may be a renamed copy.
    pub(super) fn version_of(&self, agent: &Agent) -> Option<AgentChoice> {
        if self.takes_builtin {
            return Some(AgentChoice::BuiltinNamed(agent.name().to_owned()));
        }
        let same = self.agents.iter().find(|other| other.name() == agent.name());
        let renamed = self
            .agents
            .iter()
            .find(|other| [agent, other].iter().any(|it| !self.recorded.contains(file_name(it.name()))));
        same.or(renamed).map(choice_of)
    }

    fn add_checkout(&mut self, path: &Path, checkout: Checkout) -> Result<(), VerbError> {
        let mut names = checkout.names();
        names.retain(|name| checkout.is_one_agent() || self.recorded.contains(name));
        if names.is_empty() {
            let words = format!(
                "none of the transcripts was recorded with an agent in {}; give --agent the path of one of \
                 the agents there",
                path.display()
            );
            return Err(VerbError::new(ExitKind::Input, words));
        }

        for name in names {
            self.agents.push(checkout.agent(&name).map_err(checkout_failure)?);
        }
        self.checkouts.push(checkout);
        Ok(())
    }

    /// Returns the agents for a transcript of this client, or what to do if there is none.
    pub(super) fn for_client(&self, client: Option<&ClientIdentity>) -> Result<Vec<AgentChoice>, String> {
        // An agent with a name that nobody has recorded may be a copy of any of them.
        let fitting = self.agents.iter().filter(|agent| {
            let name = file_name(agent.name());
            !self.recorded.contains(name) || client.is_none_or(|client| file_name(&client.name) == name)
        });
        let mut choices: Vec<AgentChoice> = fitting.map(choice_of).collect();
        if self.takes_builtin {
            choices.extend(client.map(|client| AgentChoice::BuiltinNamed(client.name.clone())));
        }

        if choices.is_empty() {
            choices.push(recorded_agent(client.ok_or("the transcript does not name an agent")?)?);
        }
        Ok(choices)
    }
}

/// Returns the choice under which an agent is checked before it is loaded.
fn choice_of(agent: &Agent) -> AgentChoice {
    match agent {
        Agent::Builtin(name) => AgentChoice::BuiltinNamed(name.clone()),
        Agent::External(path) => AgentChoice::Path(path.clone()),
        Agent::Prepared { .. } => AgentChoice::Exact(agent.clone()),
    }
}

/// Finds the recorded agent in the current folder, or else among the installed ones.
fn recorded_agent(client: &ClientIdentity) -> Result<AgentChoice, String> {
    let name = &client.name;
    if client.version.as_ref().is_some_and(|version| version.starts_with(Agent::BUILTIN_PREFIX)) {
        return Ok(AgentChoice::BuiltinNamed(name.clone()));
    }

    // A header must not be able to start any program on this machine.
    if !is_named_like_agent(name) {
        return Err(format!(
            "the recorded client `{name}` is not named like a fence agent, so fencelab does not start it \
             automatically"
        ));
    }

    let path = if Path::new(name).is_file() { Some(name.into()) } else { find_program(name) };
    let path = path.ok_or_else(|| {
        format!("{name} is neither in the current folder nor installed; give its path with --agent")
    })?;
    Ok(absolute(AgentChoice::Path(path)))
}

fn is_named_like_agent(name: &str) -> bool {
    let rest = name.strip_prefix("fence_").or(name.strip_prefix("external/"));
    rest.is_some_and(|rest| !rest.contains('/'))
}

/// Adds the form for other clients to the reason why a transcript was not replayed, unless it is of a fence agent.
pub(super) fn with_advice(why: String, client: Option<&ClientIdentity>) -> String {
    if client.is_some_and(|client| is_named_like_agent(&client.name)) {
        return why;
    }
    format!(
        "{why}. Run any client with `fencelab replay PATH -- COMMAND`, or choose a fence agent with --agent"
    )
}

fn file_name(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

fn no_agent(name: impl std::fmt::Display) -> VerbError {
    VerbError::new(
        ExitKind::Input,
        format!("there is no agent {name}; give --agent a path, such as ./fence_mine"),
    )
}
