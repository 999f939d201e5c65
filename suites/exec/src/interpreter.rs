//! Asks the interpreter of a script what it is. Its name does not say: RHEL 8 has `platform-python`, and a
//! link or a wrapper may have any name. The script itself is not run.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use serde::Deserialize;

use crate::environment::AgentVariables;
use crate::programs::is_program;
use crate::script::ScriptText;
use crate::shebang::{self, InterpreterKind};
use crate::{confinement, process};

/// Prints [`PythonFacts`]. It is one expression, because a shell would take `import` for a command.
const PYTHON_QUESTION: &str = "(lambda sys, json: sys.stdout.write('\\n' + json.dumps(dict(\
                               executable=sys.executable, path=sys.path, encoding=sys.getfilesystemencoding()\
                               ))))(__import__('sys'), __import__('json'))";

/// What an interpreter has said about itself.
#[derive(Debug)]
pub(crate) struct Interpreter {
    command: Vec<String>,
    /// The variables with which it was asked.
    environment: AgentVariables,
    pub(crate) kind: InterpreterKind,
    pub(crate) python: Option<PythonFacts>,
}

/// The installation of a Python.
#[derive(Debug, Deserialize)]
pub(crate) struct PythonFacts {
    /// The program that a wrapper leads to.
    pub(crate) executable: PathBuf,
    /// Where it looks for modules.
    pub(crate) path: Vec<PathBuf>,
    /// The encoding of arguments and file names.
    encoding: String,
}

/// Returns the interpreter of a script, or `None` for any other file.
pub(crate) fn of_script(script: &Path, environment: &AgentVariables) -> Option<Arc<Interpreter>> {
    static ANSWERS: Mutex<Vec<Arc<Interpreter>>> = Mutex::new(Vec::new());

    let command = shebang::command(script)?;
    // The answer decides what a sandbox shows, so code from a stored call must not give it.
    let environment = &environment.without_stored();
    let mut answers = lock(&ANSWERS);
    if let Some(answer) = answers.iter().rfind(|answer| answer.is_valid_for(&command, environment)) {
        return Some(Arc::clone(answer));
    }

    let answer = Arc::new(Interpreter::ask(command, environment));
    answers.push(Arc::clone(&answer));
    Some(answer)
}

/// Returns the kind of a script's interpreter.
pub(crate) fn kind(script: &Path, environment: &AgentVariables) -> InterpreterKind {
    of_script(script, environment).map_or(InterpreterKind::Other, |interpreter| interpreter.kind)
}

/// Returns the interpreter of a Python script and at most one argument. Returns `None` for any other file.
#[must_use]
pub fn python_command(script: &Path, environment: &AgentVariables) -> Option<Vec<String>> {
    let interpreter = of_script(script, environment)?;
    (interpreter.kind == InterpreterKind::Python).then(|| interpreter.command.clone())
}

/// Chooses a locale with UTF-8 for a Python that knows only ASCII in the C locale, as 3.6 does. Otherwise the
/// agent would be blamed for our choice of the locale.
pub fn ensure_utf8(script: &Path, environment: &mut AgentVariables) {
    let mut scripts = vec![script.to_owned()];
    if kind(script, environment) != InterpreterKind::Python {
        // A shell script may start the agent itself.
        scripts
            .extend(ScriptText::read(script).named_programs(script).into_iter().filter(|it| is_program(it)));
    }

    let is_ascii = scripts
        .iter()
        .filter_map(|script| of_script(script, environment))
        .any(|interpreter| interpreter.python.as_ref().is_some_and(|python| python.encoding == "ascii"));
    if is_ascii && !environment.values().contains_key("LC_ALL") {
        environment.set("LC_ALL", "C.UTF-8");
    }
}

impl Interpreter {
    fn ask(command: Vec<String>, environment: &AgentVariables) -> Self {
        let (kind, python) =
            if confinement::is_any_confined(shebang::files(&command), &|_| InterpreterKind::Other) {
                (InterpreterKind::Confined, None)
            } else if let Some(facts) = ask_python(&command, environment) {
                (InterpreterKind::Python, Some(facts))
            } else if ask_bash(&command, environment).is_some() {
                (InterpreterKind::Bash, None)
            } else {
                (InterpreterKind::Other, None)
            };
        Self { command, environment: environment.clone(), kind, python }
    }

    /// An interpreter that has given no answer may start with other variables, such as `LD_LIBRARY_PATH`.
    fn is_valid_for(&self, command: &[String], environment: &AgentVariables) -> bool {
        self.command == command && (self.kind != InterpreterKind::Other || self.environment == *environment)
    }
}

fn ask_python(command: &[String], environment: &AgentVariables) -> Option<PythonFacts> {
    serde_json::from_str(&last_line(command, &["-c", PYTHON_QUESTION], environment)?).ok()
}

/// Tries what following the lines relies on: that the shell which runs a script has read `BASH_ENV`.
fn ask_bash(command: &[String], environment: &AgentVariables) -> Option<()> {
    let folder = tempfile::tempdir().ok()?;
    let [start, script] = ["start", "script"].map(|name| folder.path().join(name));
    std::fs::write(&start, "unset BASH_ENV\nanswer=${BASH_VERSION:+bash}\n").ok()?;
    std::fs::write(&script, "echo \"$answer\"\n").ok()?;

    let mut environment = environment.clone();
    environment.set("BASH_ENV", start.to_str()?);
    (last_line(command, &[script.to_str()?], &environment)? == "bash").then_some(())
}

/// Runs a command with further arguments, and returns the last line that it prints.
fn last_line(command: &[String], further: &[&str], environment: &AgentVariables) -> Option<String> {
    let (program, flags) = command.split_first()?;
    let args = flags.iter().cloned().chain(further.iter().map(ToString::to_string)).collect();
    let output = process::query_metadata_with(Path::new(program), args, environment, None).ok()?;
    output.stdout.lines().last().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;
    use crate::programs::find_program;

    fn kind_of_line(line: &str) -> InterpreterKind {
        let script = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&script, format!("#!{line}\n")).unwrap();
        kind(script.path(), &AgentVariables::default())
    }

    #[test]
    fn bash_is_recognized_under_any_name() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("python3");
        symlink(find_program("bash").unwrap(), &link).unwrap();

        for line in [format!("{} -eu", link.display()), format!("/usr/bin/env {}", link.display())] {
            assert_eq!(kind_of_line(&line), InterpreterKind::Bash, "{line}");
        }
    }

    #[test]
    fn a_bash_that_ignores_its_start_file_cannot_be_followed() {
        let line = format!("{} --posix", find_program("bash").unwrap().display());
        assert_eq!(kind_of_line(&line), InterpreterKind::Other);
    }

    #[test]
    fn an_interpreter_that_needs_a_sandbox_is_not_started() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("fence_aws");
        std::fs::write(&program, "#!/bin/sh\n: >\"$0.started\"\n").unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o700)).unwrap();

        assert_eq!(kind_of_line(program.to_str().unwrap()), InterpreterKind::Confined);
        assert!(!program.with_extension("started").exists());
    }
}
