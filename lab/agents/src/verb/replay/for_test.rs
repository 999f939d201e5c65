//! Sets the user's command up for `fencelab test`, which runs it as a replay does.

use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_learn::NamedTranscript;
use fencelab_learn::sandbox::FIXED_HOST;
use fencelab_suites::Action;
use fencelab_transcript::actions::ActionKind;
use fencelab_transcript::values::check_answered;

use super::client::TranscriptClient;
use super::command::{self, CommandArgs, UserCommand};
use super::files::{self, FoundTranscript};
use super::short_registry;

/// One device of a command, with its recordings.
pub(crate) struct ChosenRecording {
    /// The name of the device. Baselines know it by that.
    pub(crate) name: String,
    pub(crate) client: Arc<TranscriptClient>,
    /// The recording of the job.
    pub(crate) recording: NamedTranscript,
    /// All recordings, in the order in which they were made.
    pub(crate) all: Vec<NamedTranscript>,
    /// Whether it was recorded on its own into the folder of a rack.
    pub(crate) is_fallback: bool,
}

/// Reads a transcript or a folder, and finds the recording of the command for each device. `action` is that of `--action`.
pub(crate) fn choose_for_test(
    path: &Path,
    args: CommandArgs<'_>,
    action: Option<Action>,
) -> Result<Vec<ChosenRecording>, VerbError> {
    let mut transcripts = if path.is_dir() { read_folder(path)? } else { vec![command::read_file(path)?] };
    transcripts.sort_by(|one, other| one.transcript.header.captured.cmp(&other.transcript.header.captured));
    let mut command = UserCommand::new(args)?;
    command.replacements = short_registry::replacements(transcripts.iter().map(|it| &it.transcript))
        .or_exit(ExitKind::System)?;

    let found = choose_run(path, &command, &transcripts, action)?;
    let mut devices = Vec::from_iter(transcripts.iter().filter(|other| other.is_recorded_with(found)));
    devices.sort_by_key(|device| device.place());
    let job_count = devices.len();
    let mut single = Vec::from_iter(transcripts.iter().filter(|it| it.place().is_none()));
    single.sort_by_key(|it| kind(it) != kind(found));
    // The recordings of a single device may differ in their address, but not in their protocol.
    single.retain(|it| found.place().is_some() || protocol(it) != protocol(found));
    for fallback in single {
        if !devices.iter().any(|device| address(device) == address(fallback)) {
            devices.push(fallback);
        }
    }

    let is_rack = found.place().is_some() || devices.len() > 1;
    let chosen = devices.into_iter().enumerate().map(|(position, device)| {
        check_answered(&device.transcript)
            .map_err(|why| VerbError::new(ExitKind::Untested, format!("{}: {why}", device.name)))?;
        let client = command.client(device);
        let of_device = transcripts.iter().filter(|other| !is_rack || address(other) == address(device));
        let recording = named(device);
        let file = Path::new(if is_rack { &device.name } else { &recording.name });
        Ok(ChosenRecording {
            name: file.file_stem().unwrap_or_default().to_string_lossy().into_owned(),
            client: client
                .map_err(|(_, why)| VerbError::new(ExitKind::Input, format!("{}: {why}", device.name)))?,
            all: of_device.map(named).collect(),
            recording,
            is_fallback: position >= job_count,
        })
    });
    chosen.collect()
}

/// Returns a transcript of the run in which the command did the job that is to be tested.
fn choose_run<'a>(
    path: &Path,
    command: &UserCommand<'_>,
    transcripts: &'a [FoundTranscript],
    action: Option<Action>,
) -> Result<&'a FoundTranscript, VerbError> {
    let not_skipped =
        transcripts.iter().zip(command.reasons_to_skip(transcripts)).filter(|(_, why)| why.is_none());
    let mut fitting = Vec::from_iter(not_skipped.map(|(found, _)| found));
    if let ([first, others @ ..], None) = (fitting.as_slice(), action)
        && others.iter().all(|other| other.is_recorded_with(first))
    {
        return Ok(first);
    }

    let is_wanted =
        |kind: ActionKind| action.is_none_or(|action| ActionKind::from_name(action.name()) == kind);
    fitting.retain(|found| kind(found).is_some_and(|it| it.switches() && is_wanted(it)));
    match fitting.as_slice() {
        [first, others @ ..] if others.iter().all(|other| kind(other) == kind(first)) => Ok(first),
        [] => {
            let wanted = action.map_or("an off, on or reboot".to_owned(), |action| format!("`{action}`"));
            let words = format!("{} has no recording of {wanted} by this command", path.display());
            Err(VerbError::new(ExitKind::Input, words))
        }
        _ => {
            let words = format!(
                "{} has recordings of several actions; say which one the command does, for example with --action off",
                path.display()
            );
            Err(VerbError::new(ExitKind::Usage, words))
        }
    }
}

fn kind(found: &FoundTranscript) -> Option<ActionKind> {
    found.transcript.actions().first().map(|action| action.kind())
}

fn protocol(found: &FoundTranscript) -> &str {
    &found.transcript.header.link.protocol
}

fn address(found: &FoundTranscript) -> impl PartialEq + use<'_> {
    let link = &found.transcript.header.link;
    (link.extra.get(FIXED_HOST), link.port, &link.transport)
}

/// The evidence of a draft lies in one folder.
fn named(found: &FoundTranscript) -> NamedTranscript {
    NamedTranscript { name: found.name.replace('/', "-"), transcript: found.transcript.clone() }
}

fn read_folder(path: &Path) -> Result<Vec<FoundTranscript>, VerbError> {
    let contents = files::read(path, &[]);
    match contents.unusable.first() {
        Some((name, why)) => {
            Err(VerbError::new(ExitKind::Input, format!("{}: {why}", path.join(name).display())))
        }
        None => Ok(contents.transcripts),
    }
}
