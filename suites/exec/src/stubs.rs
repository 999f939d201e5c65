//! Gets the metadata of an agent even if Python modules that it imports are not installed.

use std::collections::BTreeSet;

use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::flaws::CodeFlaw;
use crate::{flaws, interpreter, library};

const STUB: &str = include_str!("stubs/module.py");
/// The most modules that are replaced.
const STUB_LIMIT: usize = 12;

/// The exceptions that a missing module, tool or file does not explain. A failed optional import leads to a
/// `NameError` or an `AttributeError`.
const ERRORS_OF_CODE: [&str; 7] = [
    "SyntaxError",
    "IndentationError",
    "TabError",
    "KeyError",
    "IndexError",
    "TypeError",
    "UnboundLocalError",
];

/// What an agent has printed as its metadata.
#[derive(Debug)]
pub struct PrintedMetadata {
    /// Its standard output.
    pub text: String,
    /// The modules that stubs have replaced.
    pub stubs: BTreeSet<String>,
}

/// The reason why an agent has printed no metadata.
#[derive(Debug, thiserror::Error)]
pub enum MetadataFailure {
    /// Its own code has this error.
    #[error("{0}")]
    Crash(String),
    /// A stub or this machine may be the cause.
    #[error("{0}")]
    Unknown(String),
}

impl From<std::io::Error> for MetadataFailure {
    fn from(error: std::io::Error) -> Self {
        Self::Unknown(error.to_string())
    }
}

/// Asks an agent for its metadata, with a stub for each missing module. No stub excuses its `known` flaws.
pub fn query_metadata(
    agent: &Agent,
    environment: &AgentVariables,
    known: &[&CodeFlaw],
) -> Result<PrintedMetadata, MetadataFailure> {
    // A shell may print the metadata before it reads the broken line.
    if let Some(flaw) = known.iter().find(|flaw| flaw.is_syntax) {
        return Err(MetadataFailure::Crash(flaw.message.clone()));
    }

    let program =
        agent.program().ok_or_else(|| MetadataFailure::Unknown("it is not a program".to_owned()))?;
    let folder = tempfile::tempdir()?;
    let mut path = flaws::python_path(agent, environment);
    path.push(folder.path().display().to_string());
    let mut environment = environment.clone();
    environment.set_hidden("PYTHONPATH", &path.join(":"));
    interpreter::ensure_utf8(program, &mut environment);

    let mut stubs = BTreeSet::new();
    loop {
        let (output, _) = library::query(program, &environment, false).map_err(MetadataFailure::Unknown)?;
        if output.exit.is_success() {
            return Ok(PrintedMetadata { text: output.stdout, stubs });
        }
        if let Some(flaw) = known.iter().find(|flaw| output.stderr.contains(&flaw.message)) {
            return Err(MetadataFailure::Crash(flaw.message.clone()));
        }

        let Some(module) = library::missing_module_name(&output) else {
            return Err(match output.stderr.lines().rfind(|line| is_error_of_code(line)) {
                Some(error) if stubs.is_empty() => MetadataFailure::Crash(error.to_owned()),
                _ => MetadataFailure::Unknown(agent.with_source_paths(flaws::last_words(&output))),
            });
        };
        if module.contains('/') || stubs.len() == STUB_LIMIT || !stubs.insert(module.to_owned()) {
            return Err(MetadataFailure::Unknown(format!("the module {module} is missing")));
        }
        std::fs::write(folder.path().join(format!("{module}.py")), STUB)?;
    }
}

fn is_error_of_code(line: &str) -> bool {
    line.split_once(':').is_some_and(|(name, _)| ERRORS_OF_CODE.contains(&name))
}
