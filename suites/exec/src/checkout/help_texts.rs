//! Recognises a change that only rewords the help texts in the Python files of an agent.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use serde_json::json;

use super::difference::stable_text;
use crate::agent::Agent;
use crate::environment::AgentVariables;
use crate::{interpreter, process};

const COMPARE: &str = include_str!("help_texts.py");

/// One file of one version of an agent.
pub(super) type AgentFile<'a> = (&'a Agent, &'a Path);

/// A comparer of files that remembers its results, so that it reads a library once for all agents.
#[derive(Default)]
pub(super) struct HelpComparer {
    results: Mutex<BTreeMap<PathBuf, bool>>,
}

impl HelpComparer {
    /// Returns whether two versions of a file are equal apart from their help texts. If that cannot be told, they are not.
    pub(super) fn has_same_code(
        &self,
        new: AgentFile<'_>,
        old: AgentFile<'_>,
        environment: &AgentVariables,
    ) -> bool {
        let (_, path) = new;
        let mut results = lock(&self.results);
        *results.entry(path.to_owned()).or_insert_with(|| compare(new, old, environment) == Some(true))
    }
}

fn compare(new: AgentFile<'_>, old: AgentFile<'_>, environment: &AgentVariables) -> Option<bool> {
    let [new_text, old_text] = [new, old].map(|(agent, path)| stable_text(agent, path));
    let (new_text, old_text) = (new_text?, old_text?);
    if new_text == old_text {
        return Some(true);
    }
    if names_other_interpreter(&new_text, &old_text) {
        return Some(false);
    }

    let (agent, _) = new;
    let python = interpreter::python_command(agent.program()?, environment)?;
    let (program, flags) = python.split_first()?;
    let versions =
        [new, old].map(|(agent, path)| json!([path.to_str(), agent.origin().map(|origin| &origin.volatile)]));
    let own_args = ["-c".to_owned(), COMPARE.to_owned(), json!(versions).to_string()];
    let output =
        process::query_metadata_with(Path::new(program), [flags, &own_args].concat(), environment, None)
            .ok()?;
    Some(output.exit.is_success() && output.stdout.trim() == "same")
}

/// Returns whether two scripts differ in their first line, which looks like a comment but chooses the interpreter.
pub(super) fn names_other_interpreter(new: &str, old: &str) -> bool {
    (new.starts_with("#!") || old.starts_with("#!")) && new.lines().next() != old.lines().next()
}
