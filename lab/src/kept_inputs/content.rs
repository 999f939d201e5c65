//! Recognises what an existing file holds: an earlier report, something that a user gives to fencelab, or neither.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use fencelab_agent_verbs::credentials;
use fencelab_base::encoding::to_utf8;
use fencelab_base::input::packed_file_error;
use fencelab_check::{ClusterText, FileStart};
use fencelab_common::report::envelope;
use fencelab_recorder::import;
use fencelab_transcript::TranscriptReader;
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::given;
use regex::{Regex, regex};

/// How the reports of all verbs begin, but for JSON: a page, JUnit, a drawing, Markdown and lcov.
fn report_start_pattern() -> &'static Regex {
    regex!(
        r"^\s*(?:(?i:<!doctype html)|(?:<\?xml[^>]*>\s*)?<(?:testsuites?|svg)\b|## (?:\S+ )?fencelab\b|TN:|SF:)"
    )
}

/// What a file holds.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum FileContent {
    Report,
    Input(UserInput),
    Other,
}

/// Something that a user has made or saved, and that no run of fencelab can write again.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum UserInput {
    Cluster(ClusterText),
    Archive,
    FlightRecorder,
    Transcript,
    Recording,
    Device,
    Settings,
    Credentials,
    Agent,
    Disk,
}

impl fmt::Display for UserInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Cluster(ClusterText::Cib) => "a CIB",
            Self::Cluster(ClusterText::Configuration) | Self::Settings => "a configuration",
            Self::Cluster(ClusterText::Log) | Self::FlightRecorder => "a log",
            Self::Archive => "packed files",
            Self::Transcript => "a transcript",
            Self::Recording => "a recording",
            Self::Device => "a device",
            Self::Credentials => "credentials",
            Self::Agent => "an agent or another program",
            Self::Disk => "the data of a disk",
        })
    }
}

impl FileContent {
    /// Looks at the start of a file. A pipe is not opened, because that would end its reader or wait for a writer.
    pub(super) fn of(path: &Path) -> Self {
        let Ok(metadata) = path.metadata() else { return Self::Other };
        if metadata.file_type().is_block_device() {
            return Self::Input(UserInput::Disk);
        }
        if !metadata.is_file() || metadata.len() == 0 {
            return Self::Other;
        }

        match File::open(path).and_then(FileStart::read) {
            Ok(FileStart::Bytes(start)) => Self::from_start(path, &start),
            Ok(FileStart::Archive) => Self::Input(UserInput::Archive),
            // No report is packed, and logs often are.
            Err(_) if is_packed(path) => Self::Input(UserInput::Archive),
            Err(_) => Self::Other,
        }
    }

    fn from_start(path: &Path, start: &[u8]) -> Self {
        let text = to_utf8(start);
        let text = String::from_utf8_lossy(&text);
        if TranscriptReader::new("", text.as_bytes()).is_ok() {
            return Self::Input(UserInput::Transcript);
        }
        // Reports quote logs, commands and dialogues, so they are recognised before those.
        if report_start_pattern().is_match(&text) || envelope::begins_like_report(&text) {
            return Self::Report;
        }

        let name = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        recognise_input(&name, start, &text).map_or(Self::Other, Self::Input)
    }
}

fn recognise_input(path: &Path, start: &[u8], text: &str) -> Option<UserInput> {
    if is_agent(path, text) {
        return Some(UserInput::Agent);
    }
    if path.ends_with("device.toml") || path.ends_with(".new.json") {
        return Some(UserInput::Device);
    }
    if text.starts_with("-----BEGIN ") || credentials::file::holds_logins(text) {
        return Some(UserInput::Credentials);
    }
    if let Some(kind) = ClusterText::recognise(start) {
        return Some(UserInput::Cluster(kind));
    }
    // By its name, so that a file with a mistake in it is kept, too.
    if has_extension(path, &["toml", "yaml", "yml", "conf", "cfg", "cf", "ini"])
        || text.parse::<toml::Table>().is_ok_and(|it| !it.is_empty())
    {
        return Some(UserInput::Settings);
    }
    if import::recognise(start).is_ok() {
        return Some(UserInput::Recording);
    }
    // Logs and recordings may have a password too, so this comes late.
    let names_script =
        text.lines().any(|line| line.split_once('=').is_some_and(|(name, _)| given::is_script(name)));
    if names_script || !SecretFile::secrets_of("config", &path.to_string_lossy()).is_empty() {
        return Some(UserInput::Credentials);
    }
    fencelab_blackbox::parse(start).map(|_| UserInput::FlightRecorder)
}

/// The right to execute says nothing: every file has it on some file systems, and a source in a checkout lacks it.
fn is_agent(path: &Path, text: &str) -> bool {
    let has_agent_name = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("fence_"));
    text.starts_with("#!")
        || text.starts_with("\x7fELF")
        || has_extension(path, &["py", "sh", "pl"])
        || has_agent_name && path.extension().is_none_or(|extension| extension == "in")
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|own| extensions.iter().any(|extension| own == *extension))
}

fn is_packed(path: &Path) -> bool {
    const MAGIC_BYTES: u64 = 8;
    let mut magic = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAGIC_BYTES).read_to_end(&mut magic));
    read.is_ok() && packed_file_error(&magic).is_some()
}
