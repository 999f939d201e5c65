//! Reads any recording into memory for a comparison with a device, through the importers.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::{Args, Command, FromArgMatches};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::input;
use fencelab_common::terminal::print_notice;
use fencelab_learn::NamedTranscript;
use fencelab_recorder::import::mockup;
use fencelab_recorder::memory::MemoryBudget;
use fencelab_transcript::Transcript;
use fencelab_verify::DeviceRecording;

use super::{ImportFormat, ImportLink, ImportSourceArgs, ImportedTranscript, consoles, unpack};
use crate::transcript_file;

// The options of `import` that say how a file is read.
#[derive(Args, Debug)]
#[command(next_help_heading = "Reading recordings")]
pub(crate) struct RecordingArgs {
    /// The format of the files. By default, each file's format is detected from its contents.
    #[arg(long, value_enum)]
    from: Option<ImportFormat>,
    /// The protocol of a packet capture or console session.
    #[arg(long, value_enum)]
    link: Option<ImportLink>,
    /// The device's port in a packet capture. This is needed only for a console on plain TCP, without telnet.
    #[arg(long, value_name = "N")]
    port: Option<u16>,
    /// The timing file of a typescript (`script --log-timing`).
    #[arg(long, value_name = "FILE")]
    timing: Option<PathBuf>,
    /// The file with the typed or sent input, if it was logged separately (`script --log-in`, pexpect's
    /// `logfile_send`).
    #[arg(long, value_name = "FILE")]
    input: Option<PathBuf>,
    /// A file with the logins of the recorded device, as for `import`. For a packet capture, also give --link.
    #[arg(long, value_name = "FILE")]
    credentials: Option<PathBuf>,
}

/// A recording that was read from a file.
pub(crate) struct LoadedRecording {
    pub(crate) recording: DeviceRecording,
    /// Whether the file is a transcript, so that the lines of the recording are those of the file.
    pub(crate) has_lines: bool,
    /// The copyright notice of a crawl.
    pub(crate) credit: Option<String>,
}

impl RecordingArgs {
    /// Returns whether an option names a file that belongs to a single recording.
    pub(crate) fn is_for_one_file(&self) -> bool {
        self.timing.is_some() || self.input.is_some()
    }

    /// Returns the recordings in a file or folder. A packet capture may have those of several devices.
    pub(crate) fn read(&self, path: &Path) -> Result<Vec<LoadedRecording>, VerbError> {
        let name = path.display().to_string();
        let args = self.for_import(unpack(path)?)?;
        let file = &args.file;
        let named = |name: String, transcript: Transcript, has_lines: bool| LoadedRecording {
            recording: DeviceRecording::Transcript(Box::new(NamedTranscript { name, transcript })),
            has_lines,
            credit: None,
        };
        let has_transcript_name = file.extension().is_some_and(|extension| extension == "jsonl");
        if file.is_file() && (has_transcript_name || transcript_file::events(file).is_ok()) {
            return Ok(vec![named(name, transcript_file::read(file)?, true)]);
        }
        let Some(imported) = super::import(&args)? else {
            // With these options, the import returns no transcripts only for a mockup.
            let secrets = consoles::options(&args, None)?.secrets;
            let read = mockup::read(file, &secrets).map_err(|error| anyhow!("{name}: {error}"));
            let read = read.or_exit(ExitKind::Input)?;
            read.warnings.iter().for_each(print_notice);
            let recording = DeviceRecording::Crawl { name, resources: read.resources };
            return Ok(vec![LoadedRecording { recording, has_lines: false, credit: read.credit }]);
        };
        let is_single = imported.len() == 1;
        let load = |transcript: ImportedTranscript| {
            let name = if is_single { name.clone() } else { format!("{name} ({})", transcript.subject) };
            Ok(named(name, in_memory(transcript, path)?, false))
        };
        imported.into_iter().map(load).collect()
    }

    fn for_import(&self, file: PathBuf) -> Result<ImportSourceArgs, VerbError> {
        // The other options of `import` get the defaults that they have on its command line.
        let matches =
            ImportSourceArgs::augment_args(Command::new("import")).try_get_matches_from(["import", "."]);
        let defaults = matches
            .and_then(|matches| ImportSourceArgs::from_arg_matches(&matches))
            .or_exit(ExitKind::System)?;
        Ok(ImportSourceArgs {
            file,
            from: self.from,
            link: self.link,
            port: self.port,
            timing: self.timing.clone(),
            input: self.input.clone(),
            credentials: self.credentials.clone(),
            leaves_mockups: true,
            ..defaults
        })
    }
}

fn in_memory(imported: ImportedTranscript, path: &Path) -> Result<Transcript, VerbError> {
    let mut memory = MemoryBudget::with_share(2);
    let mut events = Vec::new();
    (imported.events)(&mut |event| {
        events.push(event.clone());
        if memory.admit_item() {
            return Ok(());
        }
        Err(input::unreadable(path, "the file does not fit into memory; use only a part of it"))
    })?;
    Ok(Transcript { header: imported.header, events })
}
