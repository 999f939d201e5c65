//! Lets a Linux-HA plugin be recorded with the options of a fence agent.
//!
//! A hidden verb stands between the recorder and the plugin, as `stonith` does in a cluster. So options from
//! standard input become variables without ever being arguments.

use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use fencelab_exec::plugin::{ACTIONS, VARIABLES, is_plugin, rewrite_call};
use fencelab_exec::process::usual_path;
use fencelab_exec::programs::find_plugin;
use fencelab_recorder::run::{CommandIntent, RecordedCommand};
use fencelab_transcript::call::{CallTemplate, fill};

/// The hidden verb that starts a plugin.
const VERB: &str = "run-plugin";

/// Returns the plugin of this name or path.
pub(super) fn find(word: &str) -> Option<PathBuf> {
    Some(find_plugin(word).unwrap_or_else(|| word.into())).filter(|path| is_plugin(path))
}

/// Returns a command with the action and the node that its plugin is given. Any other one is unchanged.
pub(super) fn read_command(words: &[String]) -> RecordedCommand {
    let command = RecordedCommand::new(words);
    let call = CallTemplate::parse(words, command.input()).filter(|call| find(&call.program).is_some());
    let Some(mut call) = call else { return command };

    rewrite_call(&mut call);
    let mut arguments = call.fill(&[]).arguments.into_iter();
    let action = arguments.next().and_then(|given| ACTIONS.iter().find(|(_, word)| *word == given));
    command.with_intent(CommandIntent {
        action: action.map(|(name, _)| (*name).to_owned()),
        plug: arguments.next(),
    })
}

/// Returns a command with the hidden verb before its plugin, if it has one.
pub(super) fn wrap(words: &[String]) -> io::Result<Vec<String>> {
    let mut words = words.to_vec();
    if let Some(at) = CallTemplate::agent_position(&words)
        && let Some(plugin) = find(&words[at])
    {
        let own = std::env::current_exe()?.display().to_string();
        words.splice(at..=at, [own, VERB.to_owned(), plugin.display().to_string()]);
    }
    Ok(words)
}

/// Runs a plugin if this program was started with the hidden verb.
pub(crate) fn run_if_asked() -> Option<ExitCode> {
    let mut words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    words.next().filter(|verb| verb == VERB)?;

    let Err(error) = exec(&Vec::from_iter(words));
    eprintln!("fencelab: cannot run the plugin: {error}");
    Some(ExitCode::FAILURE)
}

/// Replaces this process by a plugin, which is the first word. Returns only if that fails.
fn exec(words: &[String]) -> io::Result<std::convert::Infallible> {
    let input = if words.len() == 1 { io::read_to_string(io::stdin())? } else { String::new() };
    let mut call = CallTemplate::parse(words, &input).ok_or(io::ErrorKind::InvalidInput)?;
    rewrite_call(&mut call);

    let text = call.fill(&[]);
    Err(Command::new(&call.program)
        .envs(VARIABLES.map(|(name, value)| (name, fill(value, &[("path", usual_path())]))))
        .envs(text.env.iter().filter_map(|word| word.split_once('=')))
        .args(&text.arguments)
        .exec())
}
