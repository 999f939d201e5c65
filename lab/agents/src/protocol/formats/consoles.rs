//! Imports recorded console sessions.

use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_recorder::import::console::{self, ConsoleFormat, ConsoleOptions, RecordingPaths};
use fencelab_recorder::link::{self, LinkKind};
use fencelab_transcript::turns::Prompts;

use super::{ImportSourceArgs, ImporterKind, LoadedTranscript, warn};
use crate::identity::author_name;

/// Returns the transcripts of a recorded session. An agent's log may yield one for telnet and one for SSH.
pub(super) fn import(
    args: &ImportSourceArgs,
    format: ConsoleFormat,
) -> Result<Vec<LoadedTranscript>, VerbError> {
    let is_tool_log = format == ConsoleFormat::AgentLog
        && console::is_tool_log(&output::read(&args.file, InputKind::Recording)?);
    let options = match args.link.map(super::ImportLink::importer_kind) {
        Some(ImporterKind::Datagrams(link)) if is_tool_log => ConsoleOptions {
            secrets: link.with_logins(args.credentials.as_deref())?.secrets().clone(),
            ..options(&ImportSourceArgs { credentials: None, ..args.clone() }, None)?
        },
        _ => options(args, Some(format))?,
    };
    let files =
        RecordingPaths { file: args.file.clone(), timing: args.timing.clone(), input: args.input.clone() };
    let imported = console::import_file(&files, &options).or_exit(ExitKind::Input)?;
    warn(&imported.warnings);
    let loaded = imported.transcripts.into_iter().map(|transcript| LoadedTranscript {
        subject: if is_tool_log {
            "the calls of a tool".to_owned()
        } else {
            format!("a console over {}", transcript.header.link.protocol)
        },
        transcript,
        secrets: options.secrets.clone(),
    });
    Ok(loaded.collect())
}

/// Returns the options for importing a console session.
pub(super) fn options(
    args: &ImportSourceArgs,
    format: Option<ConsoleFormat>,
) -> Result<ConsoleOptions, VerbError> {
    let protocol = match args.link.map(super::ImportLink::importer_kind) {
        Some(ImporterKind::Console(protocol)) => Some(protocol),
        Some(ImporterKind::Datagrams(_) | ImporterKind::Fabric(_)) if format.is_some() => {
            let words = "this is a console session, so --link must be telnet, ssh, serial or raw (or ribcl), or be left out";
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        _ => None,
    };
    let logins = crate::protocol::console::read_logins(args.credentials.as_deref())?;
    // All kinds of consoles have the same secrets, so any link will do.
    let link = link::console::telnet(&logins);
    let prompts = match link.kind() {
        LinkKind::Streams(streams) => streams.prompts.clone(),
        LinkKind::Datagrams(_) => Prompts::new(),
    };
    Ok(ConsoleOptions {
        format,
        protocol,
        port: args.port,
        secrets: link.secrets().clone(),
        prompts,
        device: Some(args.identity.device()),
        by: Some(author_name("import")),
    })
}
