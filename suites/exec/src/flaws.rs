//! Finds the syntax errors and undefined names that a change has brought, without starting the agent.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::{Value, json};

use crate::agent::Agent;
use crate::checkout::stable_text;
use crate::environment::AgentVariables;
use crate::process::ProcessOutput;
use crate::source::SourceFile;
use crate::source_report::{LineEvidence, SourcePlace};
use crate::{interpreter, process, shebang, source_mask, testability};

const FIND: &str = include_str!("flaws/find.py");
/// The agents that one interpreter reads. They share its work on the library, and its time limit.
const BATCH_SIZE: usize = 12;

/// An agent and its earlier version.
#[derive(Clone, Debug)]
pub struct AgentVersions {
    /// The tested version.
    pub new: Agent,
    /// The earlier version, unless the agent is new.
    pub old: Option<Agent>,
}

impl AgentVersions {
    /// Returns whether the agent's own file has changed, and not only a library.
    pub fn scripts_differ(&self) -> bool {
        let [new, old] =
            [Some(&self.new), self.old.as_ref()].map(|agent| stable_text(agent?, agent?.program()?));
        new.is_none() || new != old
    }
}

/// A line that cannot work.
#[derive(Debug)]
pub struct CodeFlaw {
    /// The agent that has it.
    pub agent: Agent,
    /// The error that the interpreter gives for it.
    pub message: String,
    /// Whether it is a syntax error.
    pub is_syntax: bool,
    /// The line.
    pub place: Option<SourcePlace>,
}

/// A flaw as an interpreter reports it.
#[derive(Deserialize)]
struct ReportedFlaw {
    path: PathBuf,
    line: u32,
    function: Option<String>,
    message: String,
    is_syntax: bool,
}

/// Returns the flaws that only the new versions have. Each failure to look for them is added to `troubles`.
pub fn find_new(
    agents: &[AgentVersions],
    environment: &AgentVariables,
    troubles: &mut Vec<(Agent, String)>,
) -> Vec<CodeFlaw> {
    let mut flaws = Vec::new();
    let mut by_python: BTreeMap<Vec<String>, Vec<&AgentVersions>> = BTreeMap::new();
    for versions in agents {
        let Some(new) = versions.new.program() else { continue };
        let old = versions.old.as_ref().and_then(Agent::program);
        if old.is_some_and(|old| !old.is_file()) {
            continue;
        }

        if let Some(python) = interpreter::python_command(new, environment) {
            by_python.entry(python).or_default().push(versions);
            continue;
        }
        match check_shell(new, environment) {
            Ok(Some(flaw))
                if !old.is_some_and(|old| matches!(check_shell(old, environment), Ok(Some(_)))) =>
            {
                flaws.push(flaw.locate(&versions.new, true, environment));
            }
            Ok(_) => {}
            Err(error) => troubles.push(not_tested(&versions.new, &*error)),
        }
    }

    for (python, agents) in &by_python {
        for batch in agents.chunks(BATCH_SIZE) {
            match check_python(python, batch, environment) {
                Ok(found) => flaws.extend(found),
                Err(error) => troubles.extend(batch.iter().map(|it| not_tested(&it.new, &*error))),
            }
        }
    }
    flaws
}

fn not_tested(agent: &Agent, error: &dyn Error) -> (Agent, String) {
    (agent.clone(), format!("{agent}: not tested for mistakes in its source: {error}"))
}

/// Returns the last line of a program's errors, or else how it has ended.
pub(crate) fn last_words(output: &ProcessOutput) -> String {
    output.stderr.trim_end().lines().last().map_or_else(|| output.exit.to_string(), str::to_owned)
}

fn check_python(
    python: &[String],
    agents: &[&AgentVersions],
    environment: &AgentVariables,
) -> Result<Vec<CodeFlaw>, Box<dyn Error>> {
    let request = agents
        .iter()
        .map(|it| [Some(&it.new), it.old.as_ref()].map(|agent| Some(describe(agent?, environment))));
    let file = tempfile::NamedTempFile::new()?;
    serde_json::to_writer(&file, &Vec::from_iter(request))?;

    let (program, flags) = python.split_first().ok_or("its first line names no interpreter")?;
    let own_args = ["-c".to_owned(), FIND.to_owned(), file.path().display().to_string()];
    let output =
        process::query_metadata_with(Path::new(program), [flags, &own_args].concat(), environment, None)?;
    if !output.exit.is_success() {
        return Err(last_words(&output).into());
    }

    let answer: Vec<Vec<ReportedFlaw>> = serde_json::from_slice(&std::fs::read(file.path())?)?;
    let mut flaws = Vec::new();
    for (versions, found) in agents.iter().zip(answer) {
        flaws.extend(found.into_iter().map(|flaw| flaw.locate(&versions.new, false, environment)));
    }
    Ok(flaws)
}

/// Returns the arguments of `Program` in `find.py`.
fn describe(agent: &Agent, environment: &AgentVariables) -> Value {
    json!({ "script": agent.program().map(Path::to_string_lossy), "folders": python_path(agent, environment) })
}

/// Returns the folders in an agent's `PYTHONPATH`.
pub(crate) fn python_path(agent: &Agent, environment: &AgentVariables) -> Vec<String> {
    let own = agent.origin().and_then(|origin| origin.python_path.clone());
    let path = own.or_else(|| environment.values().remove("PYTHONPATH")).unwrap_or_default();
    path.split_terminator(':').map(str::to_owned).collect()
}

/// Returns the first syntax error of a shell script. It fails for any script whose interpreter is missing.
fn check_shell(script: &Path, environment: &AgentVariables) -> Result<Option<ReportedFlaw>, Box<dyn Error>> {
    if let Some(name) = testability::missing_interpreter(script) {
        return Err(format!("this machine lacks {name}").into());
    }

    let Some(mut args) = shebang::command(script) else { return Ok(None) };
    let flags: &[&str] = match shebang::name(&args).and_then(|name| name.rsplit('/').next()) {
        // The script may switch this syntax on when it runs.
        Some("bash") => &["-O", "extglob", "-n"],
        Some("sh" | "dash") => &["-n"],
        Some(name) if name.starts_with("python") => return Err(format!("{name} does not answer").into()),
        _ => return Ok(None),
    };
    let shell = args.remove(0);
    args.extend(flags.iter().copied().chain([&*script.to_string_lossy()]).map(str::to_owned));
    let output = process::query_metadata_with(Path::new(&shell), args, environment, None)?;
    if output.exit.is_success() {
        return Ok(None);
    }
    Ok(Some(parse_shell_error(script, &output).ok_or_else(|| last_words(&output))?))
}

fn parse_shell_error(script: &Path, output: &ProcessOutput) -> Option<ReportedFlaw> {
    // The message is `PATH: line 3: syntax error …`. dash leaves out the word "line".
    let error = output.stderr.lines().find(|line| !line.contains(": warning: "))?;
    let (line, message) = error.strip_prefix(script.to_str()?)?.strip_prefix(": ")?.split_once(": ")?;
    let line = line.trim_start_matches("line ").parse().ok()?;
    Some(ReportedFlaw {
        path: script.to_owned(),
        line,
        function: None,
        message: message.to_owned(),
        is_syntax: true,
    })
}

impl ReportedFlaw {
    fn locate(self, agent: &Agent, is_shell: bool, environment: &AgentVariables) -> CodeFlaw {
        let shown = agent.with_source_paths(self.path.display().to_string());
        let bytes = std::fs::read(&shown).unwrap_or_default();
        let text = source_mask::mask(&String::from_utf8_lossy(&bytes), is_shell, environment);
        let file = SourceFile::new(0, shown, text, Vec::new());

        // A shell reports a missing end after the last line.
        let place = (1..=self.line).rev().find_map(|line| file.place(line, LineEvidence::Compiler));
        let library = agent.program() != Some(self.path.as_path());
        let place = place.map(|place| SourcePlace { function: self.function, library, ..place });
        CodeFlaw { agent: agent.clone(), message: self.message, is_syntax: self.is_syntax, place }
    }
}
