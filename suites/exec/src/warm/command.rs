//! The warm interpreter of a tested command. It has a sandbox of its own, so no run sees what the imports have done.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_base::process::leftovers;
use tokio::sync::OnceCell;

use super::fork::{ForkRequest, ForkStreams, ForkedRun};
use super::{IMPORT_TIMEOUT, WarmInterpreter, early_variables};
use crate::environment::AgentVariables;
use crate::interpreter::python_command;
use crate::programs::find_program;
use crate::sandbox::Sandbox;
use crate::shebang;

/// One run of a user's own command.
#[derive(Debug)]
pub struct CommandCall<'a> {
    /// Its program and arguments.
    pub words: &'a [String],
    /// The command that would start it as a new process. Only its variables are used.
    pub cold: &'a Command,
    /// The sandbox of the run.
    pub sandbox: &'a Sandbox,
}

/// The interpreter of a command, which is started for its first run. A command that cannot start warm is remembered, too.
#[derive(Debug, Default)]
pub struct WarmCommand(OnceCell<Option<StartedCommand>>);

#[derive(Debug)]
struct StartedCommand {
    interpreter: WarmInterpreter,
    /// The number of words before the arguments of the script.
    leading_words: usize,
    _sandbox: Sandbox,
}

impl WarmCommand {
    /// Starts a run as a fork. Returns `None` if it must be started cold.
    pub async fn fork(&self, call: &CommandCall<'_>) -> Option<io::Result<(ForkedRun<'_>, ForkStreams)>> {
        let entry = call.sandbox.entry().filter(|entry| entry.keeper_for_forks.is_some())?;
        let mut variables = environment(call.cold)?;
        variables.extend(entry.variables().ok()?);

        let started = self.0.get_or_init(|| start(call, &variables)).await.as_ref()?;
        if early_text(&variables) != started.interpreter.early {
            return None;
        }
        let (folder, args) = (std::env::current_dir().ok()?, call.words.get(started.leading_words..)?);
        let request = ForkRequest { sandbox: Some(entry), folder: &folder, args, variables: &variables };
        started.interpreter.fork(&request).await
    }
}

async fn start(call: &CommandCall<'_>, variables: &BTreeMap<String, OsString>) -> Option<StartedCommand> {
    let (python, script, leading_words) = find_script(call.words)?;
    let (program, flags) = python.split_first()?;
    if shebang::has_wrapper(&python, variables.get("PATH")?.to_str()?) {
        return None;
    }

    let sandbox = call.sandbox.start_twin().ok()?;
    let mut command = sandbox.entry()?.command_for_forks(program.as_ref());
    command.args(flags).env_clear().envs(variables);
    command.env_remove(fencelab_clock::CLOCK_VARIABLE).env_remove(leftovers::VARIABLE);
    let setting = (script.as_path(), early_text(variables), true);
    match WarmInterpreter::start_command(command, "command", setting, IMPORT_TIMEOUT).await {
        Ok(interpreter) => Some(StartedCommand { interpreter, leading_words, _sandbox: sandbox }),
        Err(why) => {
            tracing::debug!(script = %script.display(), why, "no warm start");
            None
        }
    }
}

/// Returns the interpreter, the script, and the number of words that name them, for `SCRIPT` and for `python3 SCRIPT`.
fn find_script(words: &[String]) -> Option<(Vec<String>, PathBuf, usize)> {
    let first = words.first()?;
    let program = if first.contains('/') { std::path::absolute(first).ok()? } else { find_program(first)? };
    let name = program.file_name()?.to_str()?;
    if name.trim_end_matches(|it: char| it == '.' || it.is_ascii_digit()) == "python" {
        let script = std::path::absolute(words.get(1).filter(|word| Path::new(word).is_file())?).ok()?;
        return Some((vec![first.clone()], script, 2));
    }
    Some((python_command(&program, &AgentVariables::default())?, program, 1))
}

/// Returns the whole environment that a command would get.
fn environment(command: &Command) -> Option<BTreeMap<String, OsString>> {
    let mut variables = BTreeMap::from_iter(std::env::vars_os());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => variables.insert(name.to_owned(), value.to_owned()),
            None => variables.remove(name),
        };
    }
    variables.into_iter().map(|(name, value)| Some((name.into_string().ok()?, value))).collect()
}

fn early_text(variables: &BTreeMap<String, OsString>) -> BTreeMap<String, String> {
    let texts = variables.iter().map(|(name, value)| (name.clone(), value.to_string_lossy().into_owned()));
    early_variables(&texts.collect())
}
