//! `fencelab record --link command`: records the calls of real programs that a command runs.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use anyhow::Context;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_common::signals::runtime;
use fencelab_recorder::programs::{ProgramRecorder, RecordedSite, wrapper};
use fencelab_recorder::run::{CommandIntent, CommandResult, RecordedCommand, exit_code};
use fencelab_serve::stand_in;
use fencelab_transcript::redact::is_secret_field;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{ActionMark, LinkInfo};
use tokio::sync::Notify;

use super::RecordArgs;
use super::command::run_sandboxed;
use super::file::RecordingFile;
use super::finishing::{self, EndedRecording};
use super::observed::ObservedSurroundings;
use super::secrets::CommandValues;
use crate::client_login::CommandScripts;
use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::variable;
use crate::protocol::stand_ins;

/// The logins for programs. A file that was written for the protocol of the device is accepted too.
pub(super) const LOGINS: LoginFileFormat = LoginFileFormat {
    begin: &["user"],
    keys: file::ALL_KEYS,
    hint: "write lines user=…, password=…, community=…, privacy-password=…, kg=… and token=…",
};

pub(super) fn run(args: &RecordArgs, path: &Path) -> Result<ExitKind, VerbError> {
    if args.command.is_empty() {
        let words = "--link command records the programs that a command runs; put the command after `--`";
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    let programs: Vec<PathBuf> = args.device.split(',').map(find_program).collect::<Result<_, _>>()?;
    let given = CommandIntent { action: args.action.clone(), plug: args.plug.clone() };
    let command = super::plugin::read_command(&args.command).with_intent(given);
    let intent = command.intent().clone();
    let site = site(args, &command)?;
    let mut header = super::header(args, LinkInfo::new(fencelab_wire::command::NAME, "pipe", None));
    header.redacted = vec!["password".to_owned(), "token".to_owned()];
    let passwords = site.passwords.iter().filter(|password| !intent.has_word(password));
    let secrets = passwords.fold(SecretScan::new(), |scan, password| scan.with("password", password));
    let login = site.passwords.iter().chain(&site.secrets);
    let login = login.fold(SecretScan::new(), |scan, secret| scan.with("secret", secret));
    let call = super::call::PendingCall::new(args, &command, &login);
    let mut sorter = CommandValues::new(args, Some(&command)).sorter;
    site.facts.values().filter_map(|fact| fact.as_str()).for_each(|fact| sorter.keep(fact));
    let (file, mut writer) = RecordingFile::start((args, path), header, &secrets, sorter)?;
    let (folder, mut recorder) = wrap(&programs)
        .context("cannot write the wrapper scripts for the programs")
        .or_exit(ExitKind::System)?;
    recorder.mark(intent.mark(ActionMark::BEGIN));
    let ended = run_command(args, command, &folder)?;
    let exit = ended.as_ref().ok().and_then(|status| exit_code((*status)?));
    recorder.mark(ActionMark { exit, ..intent.mark(ActionMark::END) });
    let summary = recorder.finish(&site, &mut writer).or_exit(ExitKind::System)?;
    let ended = ended.or_exit(ExitKind::Command)?;
    if summary.from_device == 0 {
        if summary.clients == 0 {
            args.mark_unsent();
        }
        let why = if summary.clients == 0 { args.link.facts().if_silent } else { "the program never exited" };
        return Err(VerbError::new(
            ExitKind::Command,
            format!("nothing was recorded: {why}. No transcript was written."),
        ));
    }
    drop(writer);
    finishing::save_all(vec![EndedRecording { args, file, summary, call, search: None }], &intent)?;
    super::check_end(args, ended, &intent)
}

/// Runs the command with the wrappers in `folder` first on its `PATH`.
fn run_command(
    args: &RecordArgs,
    command: RecordedCommand,
    folder: &Path,
) -> Result<CommandResult, VerbError> {
    let (runtime, path) = (runtime()?, stand_ins::search_path(folder));
    let fill = |words: &[String]| stand_ins::substitute(words, folder);
    if !args.has_usual_command() {
        let mut keeper = Command::new(std::env::current_exe().or_exit(ExitKind::System)?);
        keeper.env("PATH", path);
        return Ok(
            command.run(fill, |words, stdin| run_sandboxed(words, stdin, keeper, &runtime, &Notify::new()))
        );
    }

    let mut surroundings =
        ObservedSurroundings::without_devices(args, &Arc::default()).or_exit(ExitKind::System)?;
    surroundings.keeper.env("PATH", path);
    Ok(command.run(fill, |words, stdin| surroundings.run(words, stdin, &runtime)))
}

/// Returns the real program with this path or name.
fn find_program(name: &str) -> Result<PathBuf, VerbError> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut paths: Vec<PathBuf> = std::env::split_paths(&folders).map(|folder| folder.join(name)).collect();
    if name.contains('/') {
        paths = vec![name.into()];
    }
    let is_program = |path: &PathBuf| {
        path.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
    };
    paths.into_iter().find(is_program).and_then(|path| std::path::absolute(path).ok()).ok_or_else(|| {
        let words = format!(
            "cannot find the program `{name}`; with --link command, --device names the programs to record"
        );
        VerbError::new(ExitKind::Input, words)
    })
}

/// Starts a recorder, and returns it with the folder of the programs' wrappers.
fn wrap(programs: &[PathBuf]) -> std::io::Result<(PathBuf, ProgramRecorder)> {
    let private = scratch::program_folder_until_exit()?;
    let (folder, socket) = (private.join("bin"), private.join("socket"));
    std::fs::create_dir(&folder)?;
    for program in programs {
        let name = program.file_name().unwrap_or_default().to_string_lossy();
        stand_in::write_script(
            &folder,
            &name,
            &[wrapper::VERB, &socket.to_string_lossy(), &name, &program.to_string_lossy()],
        )?;
    }
    Ok((folder, ProgramRecorder::start(&socket)?))
}

/// Reads the address and the login of the device from the credentials and from the options of a fence agent.
fn site(args: &RecordArgs, command: &RecordedCommand) -> Result<RecordedSite, VerbError> {
    let logins = args.credentials.as_deref().map(|path| file::read(path, &LOGINS)).transpose()?;
    let values = |key: &str| match &logins {
        Some(logins) => logins.iter().filter_map(|login| login.get(key)).collect(),
        None => Vec::from_iter(variable(&format!("FENCELAB_CONSOLE_{}", key.to_uppercase()))),
    };
    let user = values("user").into_iter().next();
    let facts = [
        ("host", command.agent_option('a', &["ip", "ipaddr"])),
        ("port", command.agent_option('u', &["ipport"])),
        ("user", user.or_else(|| command.agent_option('l', &["username", "login"]))),
    ];
    let others = LOGINS.keys.iter().filter(|key| is_secret_field(key)).flat_map(|key| values(key));
    Ok(RecordedSite {
        facts: facts.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?.into()))).collect(),
        passwords: values("password")
            .into_iter()
            .chain(command.agent_option('p', &["password", "passwd"]))
            .collect(),
        secrets: others
            .chain(command.secrets())
            .chain(
                CommandScripts::read(command)
                    .secrets()
                    .into_iter()
                    .filter(|secret| !args.keep.contains(secret)),
            )
            .collect(),
    })
}
