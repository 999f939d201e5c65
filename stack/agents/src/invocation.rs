//! The input and the result of a run of an agent.

use std::{collections::BTreeMap, fmt};

/// The name, arguments, input and environment with which an agent is run.
#[derive(Clone, Default)]
pub struct Invocation {
    /// The base name of `argv[0]`, which selects the agent and its defaults.
    pub program: String,
    /// The arguments after the name. If there are none, the options come from `stdin`.
    pub args: Vec<String>,
    /// Standard input, with one `key=value` on each line. It is read only if there are no arguments.
    pub stdin: Option<String>,
    /// The environment. The agents look at `PCMK_service` only.
    pub env: BTreeMap<String, String>,
}

/// Shows only the size of the arguments and the input, because they contain passwords.
impl fmt::Debug for Invocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Invocation")
            .field("program", &self.program)
            .field("args", &format_args!("{} hidden", self.args.len()))
            .field(
                "stdin",
                &format_args!("{} lines hidden", self.stdin.as_deref().unwrap_or_default().lines().count()),
            )
            .finish_non_exhaustive()
    }
}

/// The exit status and the output of an agent.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Outcome {
    /// The exit status: 0 success (or on), 1 failure, 2 off (`status` only).
    pub exit: i32,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
}

/// A name under which an agent may be called.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct AgentName {
    /// The program's name.
    pub name: &'static str,
    /// A one-line description of the agent.
    pub description: &'static str,
}
