//! Runs the recorded command, so that nothing of it outlives the recording.

use std::process::{Command, Stdio};

use fencelab_base::process::foreground::ForegroundCommand;
use fencelab_recorder::run::CommandResult;
use tokio::sync::Notify;

use crate::protocol::stand_ins::KEEPER_VERB;
use crate::signals::ShutdownSignals;

/// Runs a command until it ends, a signal comes or `stop` is notified, and then ends all that it has started.
/// `keeper` starts this program in the surroundings that the command is to have.
pub(super) fn run(
    words: &[String],
    stdin: Stdio,
    mut keeper: Command,
    runtime: &tokio::runtime::Runtime,
    (signals, stop): (&mut ShutdownSignals, Option<&Notify>),
) -> CommandResult {
    keeper.arg(KEEPER_VERB).stdin(stdin);
    let command = ForegroundCommand::spawn(keeper, &super::plugin::wrap(words)?)?;
    let wait = command.waiter()?;
    let (status_sender, status_receiver) = tokio::sync::oneshot::channel();
    // The receiver is gone if a signal came first.
    std::thread::spawn(move || drop(status_sender.send(wait())));
    let never = Notify::new();
    runtime.block_on(async {
        tokio::select! {
            ended = status_receiver => ended.map_or(Ok(None), |status| status.map(Some)),
            () = signals.wait() => Ok(None),
            () = stop.unwrap_or(&never).notified() => Ok(None),
        }
    })
}
