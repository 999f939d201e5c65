//! Runs the user's command against a replay or an emulated device, in the user's folder and environment.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, ExitStatus};
use std::sync::OnceLock;

use anyhow::{Context, anyhow};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_common::signals::ShutdownSignals;
use fencelab_exec::home::{HOME_VARIABLE, HomeLibrary, PRELOAD_VARIABLE};
use fencelab_exec::sandbox::Sandbox;

use crate::protocol::stand_ins;
use crate::{credentials, network};

/// Returns the command for these words. `server` is the address that it is to reach, and `tools` the folder of
/// its stand-ins. Unless the sandbox is sealed, the caller must also [hide the settings of ssh](hide_ssh_settings).
pub(crate) fn prepare(
    words: &[String],
    sandbox: Option<&Sandbox>,
    server: Option<SocketAddr>,
    tools: Option<&Path>,
) -> Result<Command, VerbError> {
    let Some((program, args)) = words.split_first() else {
        return Err(VerbError::new(ExitKind::Usage, "no command is given after `--`"));
    };
    let mut command = match sandbox {
        Some(sandbox) => sandbox.command(program),
        None => Command::new(program),
    };
    command.args(args).envs(tools.map(|folder| ("PATH", stand_ins::search_path(folder))));
    if let Some(server) = server {
        network::avoid_proxies(&mut command, &server.ip().to_string(), true);
    }
    Ok(command)
}

/// Runs the command that was prepared for `words`, until it ends or a signal comes.
pub(crate) async fn run(
    command: Command,
    words: &[String],
    signals: &mut ShutdownSignals,
) -> Result<ExitStatus, VerbError> {
    // Its arguments may hold secrets.
    let program = words.first().map_or("the command", String::as_str);
    let mut child = tokio::process::Command::from(command)
        .kill_on_drop(true)
        .spawn()
        .map_err(|error| anyhow!("cannot run {program}: {error}"))
        .or_exit(ExitKind::Command)?;
    tokio::select! {
        status = child.wait() => status.map_err(|error| anyhow!("cannot wait for {program}: {error}")).or_exit(ExitKind::Command),
        () = signals.wait() => Err(VerbError::new(ExitKind::Command, format!("{program} was interrupted"))),
    }
}

/// Keeps a command from the user's settings, keys and agent of ssh, which may lead to a real device. `HOME` stays,
/// because the command is the user's own, and may need it to start.
pub(crate) fn hide_ssh_settings(command: &mut Command) -> Result<(), VerbError> {
    try_hide_ssh_settings(command)
        .context("cannot create a home folder for the command")
        .or_exit(ExitKind::System)
}

fn try_hide_ssh_settings(command: &mut Command) -> std::io::Result<()> {
    // All runs preload the same file, so that they can share a warm interpreter.
    static LIBRARY: OnceLock<Option<HomeLibrary>> = OnceLock::new();
    command.env_remove("SSH_AUTH_SOCK");

    let home = scratch::program_folder_until_exit()?;
    let library = match LIBRARY.get() {
        Some(library) => library,
        None => HomeLibrary::install(&home).map(|library| LIBRARY.get_or_init(|| library))?,
    };
    if let Some(library) = library {
        let others = credentials::variable(PRELOAD_VARIABLE);
        command.env(PRELOAD_VARIABLE, library.preload_after(others.as_deref())).env(HOME_VARIABLE, home);
    }
    Ok(())
}
