//! Imports console sessions from files: typescripts, asciinema casts, and the logs of fence agents, PuTTY and
//! pexpect.
//!
//! Each format has its own function that parses bytes into an `ImportedSession`; the later steps are shared. A damaged
//! file yields what can be read, and warnings that locate the rest.

mod agent_log;
mod cast;
mod client;
mod client_messages;
mod echo_mask;
mod finding;
mod pexpect;
mod putty;
mod relayed;
pub(super) mod session;
mod shell;
mod source;
mod tool_log;
pub(super) mod transcript;
mod typescript;

use std::collections::BTreeMap;
use std::path::PathBuf;

use fencelab_base::encoding::to_utf8;
use fencelab_base::input::InputKind;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::turns::Prompts;
use fencelab_transcript::{DeviceIdentity, Side, Transcript};

use super::recognise::describe_unknown;
use crate::link::ClientTrust;
use crate::link::console::StreamCarrier;
use crate::link::{self, RecordedProtocol, StreamSettings};
pub use agent_log::LOG_GAP;
pub(super) use agent_log::is_log_without_dialogue;
use session::{ImportedSession, SessionEventKind};
pub use source::SourceFile;
pub use tool_log::is_tool_log;
use transcript::transcript;
pub(super) use typescript::is_timing;

/// Returns the protocol of a session: RIBCL if the agent speaks it, or else that of the recorded command.
fn session_protocol(session: &ImportedSession) -> Option<&'static dyn RecordedProtocol> {
    let is_ribcl = |what: &SessionEventKind| match what {
        SessionEventKind::Data(Side::Agent, bytes) => source::find(bytes, b"<RIBCL ").is_some(),
        _ => false,
    };
    if session.events.iter().any(|event| is_ribcl(&event.what)) {
        return Some(&link::web::TLS);
    }
    Some(match client::program(session.command.as_deref()?)? {
        "telnet" => &link::console::TelnetConsole,
        "ssh" | "plink" => &link::console::SshConsole,
        "nc" => &link::console::RawConsole,
        "screen" | "minicom" | "picocom" | "cu" | "tio" => &link::console::SerialConsole,
        _ => return None,
    })
}

/// A file format of console recordings.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ConsoleFormat {
    /// A typescript of script(1).
    Script,
    /// A recording of asciinema.
    Asciicast,
    /// The log of a fence agent of ClusterLabs.
    AgentLog,
    /// A log of PuTTY.
    Putty,
    /// A recording of a relay: `TIME client|server 0xHEX`.
    Relayed,
    /// A log of pexpect. It cannot be detected from its contents.
    Pexpect,
}

impl ConsoleFormat {
    /// Detects the format of a file from its contents.
    pub fn detect(bytes: &[u8]) -> Option<Self> {
        finding::find(&to_utf8(bytes)).map(|(format, _)| format)
    }
}

/// The options for importing a console session.
#[derive(Clone, Debug, Default)]
pub struct ConsoleOptions {
    /// The format. `None` detects it from the contents.
    pub format: Option<ConsoleFormat>,
    /// The protocol, one of [`link::console`]. `None` derives it from the recorded command.
    pub protocol: Option<&'static dyn RecordedProtocol>,
    /// The device's port, if it is not the usual one. In a packet capture, the port to look for.
    pub port: Option<u16>,
    /// The secrets that must not be written. Input at a password prompt is always masked.
    pub secrets: SecretScan,
    /// The prompts that ask for a secret.
    pub prompts: Prompts,
    /// The identity of the device, for the transcript's header.
    pub device: Option<DeviceIdentity>,
    /// The program, as the header's `by`.
    pub by: Option<String>,
}

/// The paths of the files of one recording.
#[derive(Clone, Debug)]
pub struct RecordingPaths {
    /// The terminal's output, or the whole recording.
    pub file: PathBuf,
    /// The timing file of script(1).
    pub timing: Option<PathBuf>,
    /// The input, if it is in a separate file.
    pub input: Option<PathBuf>,
}

/// The contents of the files of one recording.
#[derive(Clone, Copy, Debug)]
pub struct RecordingSources<'a> {
    /// The terminal's output, or the whole recording.
    pub file: SourceFile<'a>,
    /// The timing file of script(1).
    pub timing: Option<SourceFile<'a>>,
    /// The input, if it is in a separate file.
    pub input: Option<SourceFile<'a>>,
}

/// The result of importing a console recording.
#[derive(Clone, Debug)]
pub struct ConsoleImport {
    /// One transcript for each protocol; nearly always one.
    pub transcripts: Vec<Transcript>,
    /// Warnings for the user about what could not be read or determined, with positions.
    pub warnings: Vec<String>,
}

/// Why a recording could not be imported at all.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// A file cannot be read.
    #[error("cannot read {file}: {source}")]
    Read {
        /// The file.
        file: String,
        /// The system's reason.
        source: std::io::Error,
    },
    /// The format is unknown.
    #[error("{file}:1:1: {reason}")]
    Unknown {
        /// The file.
        file: String,
        /// What the file seems to be, with a hint.
        reason: &'static str,
    },
    /// It is in a known format that cannot be read.
    #[error("{0}")]
    Unreadable(String),
    /// The file contains no dialogue.
    #[error("{file}: the file contains no dialogue{}", first_warning(.warnings))]
    Nothing {
        /// The file.
        file: String,
        /// The warnings from reading it.
        warnings: Vec<String>,
    },
    /// The protocol cannot be determined from the file.
    #[error(
        "{file}: the file does not show which protocol was used; add --link telnet, ssh, serial or raw{}",
        .warnings.iter().flat_map(|warning| ["\n", warning]).collect::<String>()
    )]
    NoProtocol {
        /// The file.
        file: String,
        /// The warnings from reading it, one of which may be the cause.
        warnings: Vec<String>,
    },
}

fn first_warning(warnings: &[String]) -> String {
    warnings.first().map(|warning| format!("; {warning}")).unwrap_or_default()
}

/// Imports the files of a recording.
///
/// # Errors
/// A file cannot be read, has an unknown format, or holds no dialogue.
pub fn import_file(files: &RecordingPaths, options: &ConsoleOptions) -> Result<ConsoleImport, ImportError> {
    let read = |path: &PathBuf| {
        let name = path.display().to_string();
        match InputKind::Recording.read(path) {
            Ok(bytes) => Ok((name, bytes)),
            Err(source) => Err(ImportError::Read { file: name, source }),
        }
    };
    let file = read(&files.file)?;
    let timing = files.timing.as_ref().map(read).transpose()?;
    let input = files.input.as_ref().map(read).transpose()?;
    fn source((name, bytes): &(String, Vec<u8>)) -> SourceFile<'_> {
        SourceFile { name, bytes }
    }
    let timing = timing.as_ref().map(source);
    let input = input.as_ref().map(source);
    import(&RecordingSources { file: source(&file), timing, input }, options)
}

/// Imports a recording whose files are already in memory.
///
/// # Errors
/// As [`import_file`], except that nothing is read from disk.
pub fn import(
    sources: &RecordingSources<'_>,
    options: &ConsoleOptions,
) -> Result<ConsoleImport, ImportError> {
    let texts = [Some(sources.file), sources.timing, sources.input]
        .map(|source| source.map_or_else(Default::default, |source| to_utf8(source.bytes)));
    let [file, timing, input] = &texts;
    let timing = sources.timing.map(|source| SourceFile { bytes: timing, ..source });
    let input = sources.input.map(|source| SourceFile { bytes: input, ..source });

    if is_tool_log(file) {
        return Ok(tool_log::import(SourceFile { bytes: file, ..sources.file }, options));
    }

    // Decide on the format. An agent's log is also found if another format was named.
    let found = finding::find(file).filter(|(format, _)| {
        options.format.is_none_or(|named| named == *format) || *format == ConsoleFormat::AgentLog
    });
    let mut warnings =
        found.as_ref().map_or_else(Vec::new, |(_, text)| text.notes.warnings(sources.file.name));
    let file = SourceFile { bytes: found.as_ref().map_or(file, |(_, text)| &text.bytes), ..sources.file };
    let format = match (options.format, found.as_ref().map(|(format, _)| *format)) {
        (Some(ConsoleFormat::Pexpect | ConsoleFormat::Script), Some(ConsoleFormat::AgentLog)) => {
            warnings.push(format!(
                "{}: this is the log of a fence agent, so it is imported as an agent log",
                file.name
            ));
            ConsoleFormat::AgentLog
        }
        (Some(format), _) | (None, Some(format)) => format,
        (None, None) => {
            return Err(ImportError::Unknown {
                file: file.name.into(),
                reason: describe_unknown(file.bytes),
            });
        }
    };
    // Only a typescript has a timing file, and only it and a log of pexpect may have a separate input.
    let needless = match format {
        ConsoleFormat::Script => None,
        ConsoleFormat::Pexpect => timing,
        _ => timing.or(input),
    };
    if let Some(needless) = needless {
        warnings.push(format!("{}: this format does not need the file, so it is ignored", needless.name));
    }

    let sessions = match format {
        ConsoleFormat::Script => {
            let files = typescript::TypescriptFiles { log: file, typed: input, timing };
            vec![typescript::read(&files, &options.prompts, &mut warnings)]
        }
        ConsoleFormat::Asciicast => {
            let version = cast::version(file.bytes).ok_or_else(|| {
                ImportError::Unreadable(format!("{}: this is not an asciinema recording", file.position(0)))
            })?;
            vec![cast::read(file, version, &mut warnings).map_err(ImportError::Unreadable)?]
        }
        ConsoleFormat::AgentLog => agent_log::read(file, &options.prompts, &mut warnings),
        ConsoleFormat::Putty => {
            if options.protocol.is_none() {
                warnings.push(format!(
                    "{}: a PuTTY log does not show which protocol was used; fencelab assumes telnet unless \
                     the log contains PuTTY's SSH prompts, so use --link for any other protocol",
                    file.name
                ));
            }
            putty::read(file)
        }
        ConsoleFormat::Relayed => vec![relayed::read(file, &mut warnings)],
        ConsoleFormat::Pexpect => vec![match input {
            Some(sent) => pexpect::read_separate(file, sent, &options.prompts, &mut warnings),
            None => pexpect::read_combined(file, &options.prompts, &mut warnings),
        }],
    };

    // Keep only the dialogues with devices, without the output of the shell and of the client.
    let mut sessions: Vec<ImportedSession> = sessions
        .into_iter()
        .flat_map(|session| match agent_log::extract_from_terminal(&session) {
            // An agent ran in this terminal with --verbose, so its log shows the password.
            Some(log) if matches!(format, ConsoleFormat::Script | ConsoleFormat::Asciicast) => {
                agent_log::read(SourceFile { bytes: &log, ..file }, &options.prompts, &mut warnings)
            }
            _ => shell::sessions(&session).unwrap_or_else(|| vec![session]),
        })
        .collect();
    for session in &mut sessions {
        if let Some(removed) = client::remove_client_messages(session, &options.prompts) {
            warnings.push(format!("{}: {removed}", file.name));
        }
        session.port = options.port.or(session.port);
    }
    sessions.retain(|session| !session.is_silent() || session.error.is_some());
    if sessions.is_empty() {
        return Err(ImportError::Nothing { file: file.name.into(), warnings });
    }

    // Make one transcript for each protocol.
    let mut by_protocol: BTreeMap<&str, (&'static dyn RecordedProtocol, Vec<ImportedSession>)> =
        BTreeMap::new();
    for session in sessions {
        let known_protocol = options.protocol.or_else(|| session_protocol(&session));
        let Some(protocol) = known_protocol else {
            return Err(ImportError::NoProtocol { file: file.name.into(), warnings });
        };
        let (_, group) = by_protocol.entry(protocol.name()).or_insert((protocol, Vec::new()));
        group.push(session);
    }
    let base_name = file.name.rsplit('/').next().unwrap_or(file.name);
    let transcripts = by_protocol.into_values();
    let transcripts = transcripts.map(|(protocol, sessions)| {
        // These files contain only text, whatever the protocol was. RIBCL has no terminal, and so no echo.
        let is_ribcl = protocol.name() == link::web::TLS.name();
        let carrier = if is_ribcl { StreamCarrier::Https(None) } else { StreamCarrier::Raw };
        transcript(
            base_name,
            protocol,
            &StreamSettings { carrier, prompts: options.prompts.clone(), trust: ClientTrust::default() },
            sessions,
            options,
        )
    });
    let transcripts: Vec<_> = transcripts.collect();
    warnings.extend(
        transcripts.iter().filter_map(|imported| crate::dialogues::unechoed_warning(&imported.events)),
    );
    Ok(ConsoleImport { transcripts, warnings })
}
