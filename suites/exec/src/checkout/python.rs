//! Chooses the interpreter for `@PYTHON@`.

use std::path::{Path, PathBuf};

use super::imports::required_modules;
use super::layout::{MAIN_LIBRARY, TreeLayout};
use crate::environment::AgentVariables;
use crate::process;
use crate::programs::{find_program, is_program};

/// Prints the interpreter's own path, and how many of the modules in its arguments it lacks.
const QUESTION: &str = "import importlib.util, sys; print(sys.executable); \
                        print(sum(name not in sys.modules and not importlib.util.find_spec(name) for name in sys.argv[1:]))";

/// Returns the interpreter that `PYTHON` names, or else the first `python3` that has what the library imports.
///
/// The first one on `PATH` is often a private installation without the distribution's modules. If none has all modules,
/// the one that lacks the fewest is taken, so that its agents say what is missing.
pub(super) fn choose(layout: &TreeLayout, environment: &AgentVariables) -> Result<String, String> {
    if let Some(name) = environment.values().get("PYTHON") {
        let path = if name.contains('/') { std::path::absolute(name).ok() } else { find_program(name) };
        let answer = path.and_then(|path| ask(&path, &[], environment));
        return answer.map(|(_, path)| path).ok_or_else(|| {
            String::from("the variable PYTHON does not name a working Python 3; correct --env PYTHON")
        });
    }
    let library = layout.libraries.get(MAIN_LIBRARY).map(|file| layout.text(file)).unwrap_or_default();
    let is_foreign = |module: &&str| !layout.libraries.contains_key(&format!("{module}.py"));
    let modules: Vec<&str> = required_modules(&library).filter(is_foreign).collect();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain([PathBuf::from("/usr/bin")]);
    let mut answers = Vec::new();
    for candidate in folders.map(|folder| folder.join("python3")).filter(|file| is_program(file)) {
        match ask(&candidate, &modules, environment) {
            Some((0, python)) => return Ok(python),
            Some(answer) => answers.push(answer),
            None => {}
        }
    }
    let best = answers.into_iter().min_by_key(|(missing, _)| *missing);
    best.map(|(_, python)| python)
        .ok_or_else(|| String::from("there is no python3 on PATH; install it, or add --env PYTHON=PATH"))
}

/// Returns how many modules an interpreter lacks, and its real program. That of a version manager is a slow script,
/// which the first line of another script cannot name on every system.
fn ask(python: &Path, modules: &[&str], environment: &AgentVariables) -> Option<(usize, String)> {
    let args = ["-c", QUESTION].iter().chain(modules).map(|word| (*word).to_owned()).collect();
    let output = process::query_metadata_with(python, args, environment, None).ok()?;
    let (path, missing) = output.stdout.trim_end().rsplit_once('\n')?;
    Some((missing.parse().ok()?, path.to_owned()))
}
