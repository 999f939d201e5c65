//! Reads programs, and the files that they use, to find those that may start only in a sandbox.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::needs::NEEDS;
use crate::script::{ModuleTree, ScriptText};
use crate::shebang::{self, InterpreterKind};

/// The program of our own agents. They keep to the address that they are given, whatever the name of the link to it.
const OWN_AGENTS: &str = "fence-agents";

/// Returns whether one of these programs is confined. `kind_of` says what runs a script.
///
/// Imports count in any script, because one for a shell may hand its text to Python.
pub(crate) fn is_any_confined(mut files: Vec<PathBuf>, kind_of: &dyn Fn(&Path) -> InterpreterKind) -> bool {
    let mut seen = BTreeSet::new();
    while let Some(file) = files.pop() {
        let real = file.canonicalize().ok();
        // Both the name of a link and that of its target count. A link to our own agents is the exception.
        if is_listed(&file) && !real.as_ref().is_some_and(|real| real.ends_with(OWN_AGENTS)) {
            return true;
        }

        let Some(real) = real.filter(|real| seen.insert(real.clone())) else { continue };
        if ModuleTree::read(&real).files.iter().any(|(path, text)| is_listed(path) || text.names_cloud) {
            return true;
        }

        let script = ScriptText::read(&real);
        if !script.has_interpreter {
            continue;
        }
        if let Some(command) = shebang::command(&real) {
            files.extend(shebang::files(&command));
        }
        match kind_of(&real) {
            InterpreterKind::Confined => return true,
            // The texts of a Python agent name other agents without starting them.
            InterpreterKind::Python => {}
            InterpreterKind::Bash | InterpreterKind::Other => files.extend(script.named_programs(&real)),
        }
    }
    false
}

fn is_listed(path: &Path) -> bool {
    path.file_stem().is_some_and(|stem| NEEDS.confined.names.iter().any(|name| stem == name.as_str()))
}
