//! Which agent is tested.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_transcript::ClientIdentity;

use crate::environment::AgentVariables;
use crate::origin::AgentOrigin;

/// A fence agent that can be tested: a built-in one or an external program.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Agent {
    /// A built-in agent, by its name. It runs in this process and in virtual time.
    Builtin(String),
    /// A program, run as a process against real sockets.
    External(PathBuf),
    /// An agent of a checkout. It runs like an external one, but reports name its source.
    Prepared {
        /// Where it comes from.
        origin: Arc<AgentOrigin>,
        /// The program, which may be in a temporary folder.
        path: PathBuf,
    },
}

impl Agent {
    /// Returns the network in which it finds its device, unless it has a sandbox. A built-in agent is part of this process.
    ///
    /// # Errors
    /// The [sandbox of agents](crate::sandbox::agents) can make no sockets.
    pub fn network(&self) -> std::io::Result<fencelab_serve::Network> {
        if self.is_builtin() {
            Ok(fencelab_serve::Network::default())
        } else {
            crate::sandbox::agents::network()
        }
    }

    /// The prefix of the version in the header of a transcript that a built-in agent made.
    pub const BUILTIN_PREFIX: &str = "fencelab ";

    /// Returns the speaker for the header of a transcript.
    pub fn speaker(&self) -> ClientIdentity {
        let version =
            self.is_builtin().then(|| format!("{}{}", Self::BUILTIN_PREFIX, env!("CARGO_PKG_VERSION")));
        ClientIdentity { version, ..ClientIdentity::new(self.name()) }
    }

    /// Returns the name of the agent, such as `fence_ipmilan`.
    pub fn name(&self) -> &str {
        match self {
            Agent::Builtin(name) => name,
            Agent::External(path) | Agent::Prepared { path, .. } => {
                path.file_name().and_then(|name| name.to_str()).unwrap_or("agent")
            }
        }
    }

    /// Returns the value that `--agent` takes to choose exactly this one.
    pub fn argument(&self) -> String {
        match self {
            Agent::Builtin(name) => format!("builtin:{name}"),
            Agent::External(path) => path.display().to_string(),
            Agent::Prepared { origin, .. } => origin.label.display().to_string(),
        }
    }

    /// Returns the file that is started, unless the agent is built in.
    pub fn program(&self) -> Option<&Path> {
        match self {
            Agent::Builtin(_) => None,
            Agent::External(path) | Agent::Prepared { path, .. } => Some(path),
        }
    }

    /// Returns whether two agents of source trees, and the libraries that they import from there, are byte for byte the same. It is
    /// false for other programs, because nothing is known of the files that they read.
    pub fn has_same_code(&self, other: &Agent) -> bool {
        let (Some(origin), Some(other_origin)) = (self.origin(), other.origin()) else { return false };
        origin.library.is_some() && origin.checksum == other_origin.checksum
    }

    /// Returns where the agent comes from, if that is a checkout.
    pub fn origin(&self) -> Option<&AgentOrigin> {
        match self {
            Agent::Prepared { origin, .. } => Some(origin),
            Agent::Builtin(_) | Agent::External(_) => None,
        }
    }

    /// Returns the user's variables, with the folders in which this agent must look for its modules.
    pub fn environment(&self, given: &AgentVariables) -> AgentVariables {
        let mut environment = given.clone();
        if let Some(folders) = self.origin().and_then(|origin| origin.python_path.as_ref()) {
            environment.set_hidden("PYTHONPATH", folders);
        }
        environment
    }

    /// Replaces the temporary paths of a checkout's agent in a text by those of its sources.
    pub fn with_source_paths(&self, text: String) -> String {
        match self.origin() {
            Some(origin) => origin.with_source_paths(text),
            None => text,
        }
    }

    /// Returns the file that people edit. For a checkout, that is the template.
    pub fn source_path(&self) -> Option<String> {
        Some(self.with_source_paths(self.program()?.display().to_string()))
    }

    /// Returns whether it runs in this process.
    pub fn is_builtin(&self) -> bool {
        matches!(self, Agent::Builtin(_))
    }
}

impl fmt::Display for Agent {
    /// Writes the label that reports use.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.argument())
    }
}
