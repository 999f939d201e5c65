//! `record -- COMMAND`: runs a command against the proxy and marks in the transcript what it does.

mod input;
mod intent;

use std::io;
use std::os::fd::AsFd;
use std::process::{Command, ExitStatus, Stdio};

use fencelab_secrets::{given, is_order_word};
use fencelab_transcript::ActionMark;
use fencelab_transcript::call::{CallTemplate, SecretFile};

use crate::RecordingProxy;
pub use input::CommandInput;
use input::{PATIENCE, PipedOptions};
pub use intent::CommandIntent;

/// A command that is to run against a proxy.
#[derive(Debug)]
pub struct RecordedCommand {
    command: Vec<String>,
    input: Option<PipedOptions>,
    intent: CommandIntent,
}

impl RecordedCommand {
    /// Reads the action and the plug from a command's arguments. A command without arguments gets its options
    /// on standard input, as fence agents do, so that is read too unless it is a terminal.
    pub fn new(command: &[String]) -> Self {
        let lacks_arguments = CallTemplate::agent_position(command).is_some_and(|at| at + 1 == command.len());
        let input = if command.len() == 1 || lacks_arguments {
            PipedOptions::peek(io::stdin().as_fd(), PATIENCE)
        } else {
            None
        };
        let intent = match &input {
            Some(input) => CommandIntent::from_input(&input.text),
            None => CommandIntent::from_command(command),
        };
        Self { command: command.to_vec(), input, intent }
    }

    /// Returns a command that gets no options on standard input, or whose input belongs to another process.
    pub fn from_words(command: &[String]) -> Self {
        Self { command: command.to_vec(), input: None, intent: CommandIntent::from_command(command) }
    }

    /// Overrides the action and the plug with those that `intent` has.
    #[must_use]
    pub fn with_intent(mut self, intent: CommandIntent) -> Self {
        self.intent.action = intent.action.or(self.intent.action);
        self.intent.plug = intent.plug.or(self.intent.plug);
        self
    }

    /// Returns the options that the command gets on standard input.
    pub fn input(&self) -> &str {
        self.input.as_ref().map_or("", |input| &input.text)
    }

    /// Returns whether its arguments or its options have this placeholder, such as `{port}`.
    pub fn has_placeholder(&self, placeholder: &str) -> bool {
        let options = self.input.iter().map(|input| &input.text);
        self.command.iter().chain(options).any(|text| text.contains(placeholder))
    }

    /// Returns the words of the command, or those of its script if it is a shell with `-c`.
    pub fn words(&self) -> Vec<&str> {
        intent::words(&self.command)
    }

    /// Returns the command's action and plug.
    pub fn intent(&self) -> &CommandIntent {
        &self.intent
    }

    /// Runs the command as [`Self::run`] does. `{host}` and `{port}`, or `{path}`, in its arguments and options are replaced by
    /// the proxy's. Its begin and end are marked with action, plug and exit code.
    ///
    /// # Errors
    /// The command cannot be started.
    pub fn run_against(
        self,
        proxy: &RecordingProxy,
        runner: impl FnOnce(&[String], Stdio) -> CommandResult,
    ) -> CommandResult {
        self.run_against_all(&[proxy], runner)
    }

    /// Does the same for a command that uses several devices. The placeholders stand for the first proxy.
    ///
    /// # Errors
    /// The command cannot be started.
    pub fn run_against_all(
        self,
        proxies: &[&RecordingProxy],
        runner: impl FnOnce(&[String], Stdio) -> CommandResult,
    ) -> CommandResult {
        let Some(first) = proxies.first().filter(|_| !self.command.is_empty()) else {
            return Err(no_command());
        };
        let intent = self.intent.clone();
        proxies.iter().for_each(|proxy| proxy.mark(intent.mark(ActionMark::BEGIN)));
        let status = self.run(|words| first.location().substitute(words), runner);
        proxies.iter().for_each(|proxy| proxy.settle());
        // An action that was interrupted has no end.
        if !matches!(status, Ok(None)) {
            let exit = status.as_ref().ok().and_then(|status| exit_code((*status)?));
            proxies.iter().for_each(|proxy| proxy.mark(ActionMark { exit, ..intent.mark(ActionMark::END) }));
        }
        status
    }

    /// Runs the command without marks. `fill` replaces the placeholders in its arguments and options. `runner` gets its words and
    /// its input, starts it and waits for it.
    ///
    /// # Errors
    /// The command cannot be started.
    pub fn run(
        self,
        fill: impl Fn(&[String]) -> Vec<String>,
        runner: impl FnOnce(&[String], Stdio) -> CommandResult,
    ) -> CommandResult {
        let command = fill(&self.command);
        let program = command.first().ok_or_else(no_command)?;
        let stdin = self.input.map_or_else(|| Ok(Stdio::inherit()), |input| input.into_stdin(fill));
        let status = stdin.and_then(|stdin| runner(&command, stdin));
        status.map_err(|error| io::Error::new(error.kind(), format!("cannot run {program}: {error}")))
    }

    /// Returns the value of a standard option of fence agents, which has a letter and these names.
    pub fn agent_option(&self, letter: char, names: &[&str]) -> Option<String> {
        match &self.input {
            Some(input) => intent::input_value(&input.text, names),
            None => intent::argument_value(&self.command, letter, names),
        }
    }

    /// Returns the secrets in the options of the command, in the variables that it inherits, and in the files that
    /// both name. The name of its plug is none.
    pub fn secrets(&self) -> Vec<String> {
        let mut words = intent::words(&self.command);
        words.extend(self.input.iter().flat_map(|input| input.text.lines().map(str::trim)));
        let mut secrets: Vec<String> = given::in_words(&words).into_iter().map(str::to_owned).collect();
        secrets.extend(self.agent_option('p', &["password", "passwd"]));
        secrets.extend(SecretFile::secrets_of_words(&words));
        for (name, value) in std::env::vars_os() {
            let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
            // These may not be meant for this command, to which a small number is more likely a plug.
            let found =
                given::in_value(&name, &value).into_iter().filter(|secret| secret.parse::<u8>().is_err());
            secrets.extend(found.map(str::to_owned));
            secrets.extend(SecretFile::secrets_of(&name, &value));
        }
        secrets.retain(|secret| !self.intent.has_word(secret));
        secrets
    }
}

/// The exit status of a command, or `None` if it was interrupted.
pub type CommandResult = io::Result<Option<ExitStatus>>;

fn no_command() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, "no command is given after `--`")
}

impl CommandIntent {
    /// Returns whether a word is the name of the plug or of an order. Masking it everywhere would hide what the command does.
    pub fn has_word(&self, word: &str) -> bool {
        self.plug.as_deref() == Some(word) || is_order_word(word.as_bytes())
    }

    /// Returns the mark for the begin or the end of the command.
    pub fn mark(&self, phase: &str) -> ActionMark {
        ActionMark { action: self.action.clone(), plug: self.plug.clone(), ..ActionMark::new(phase) }
    }
}

/// Runs a command against the proxy as [`RecordedCommand::run_against`] does. It inherits standard input.
///
/// # Errors
/// The command cannot be started.
pub fn run(command: &[String], proxy: &RecordingProxy) -> io::Result<ExitStatus> {
    let runner = |words: &[String], stdin: Stdio| {
        let (program, arguments) = words.split_first().ok_or_else(no_command)?;
        Command::new(program).args(arguments).stdin(stdin).status().map(Some)
    };
    RecordedCommand::from_words(command)
        .run_against(proxy, runner)?
        .ok_or_else(|| io::ErrorKind::Interrupted.into())
}

/// Returns the exit code as a shell reports it: 128 plus the signal if the command was killed.
pub fn exit_code(status: ExitStatus) -> Option<i32> {
    use std::os::unix::process::ExitStatusExt;
    status.code().or_else(|| status.signal().map(|signal| 128 + signal))
}
