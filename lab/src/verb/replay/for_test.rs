//! Sets the user's command up for `fencelab test`, which runs it as a replay does.

use std::path::Path;
use std::sync::Arc;

use fencelab_learn::NamedTranscript;
use fencelab_suites::Action;
use fencelab_transcript::actions::ActionKind;

use super::client::TranscriptClient;
use super::command::{self, CommandArgs, UserCommand};
use super::files::{self, FoundTranscript};
use crate::exit::{ExitKind, VerbError};

/// A command with the recordings of its device.
pub(crate) struct ChosenRecording {
    pub(crate) client: Arc<TranscriptClient>,
    /// The recording of the command itself.
    pub(crate) recording: NamedTranscript,
    /// All recordings, in the order in which they were made.
    pub(crate) all: Vec<NamedTranscript>,
}

/// Reads a transcript or a folder, and finds the recording of the command. `action` is that of `--action`.
pub(crate) fn choose_for_test(
    path: &Path,
    args: CommandArgs<'_>,
    action: Option<Action>,
) -> Result<ChosenRecording, VerbError> {
    let mut transcripts = if path.is_dir() { read_folder(path)? } else { vec![command::read_file(path)?] };
    transcripts.sort_by(|one, other| one.transcript.header.captured.cmp(&other.transcript.header.captured));
    let command = UserCommand::new(args)?;

    let kind = |found: &FoundTranscript| found.transcript.actions().first().map(|action| action.kind());
    let is_wanted =
        |kind: ActionKind| action.is_none_or(|action| ActionKind::from_name(action.name()) == kind);
    let not_skipped =
        transcripts.iter().zip(command.reasons_to_skip(&transcripts)).filter(|(_, why)| why.is_none());
    let mut fitting = Vec::from_iter(not_skipped.map(|(found, _)| found));
    fitting.retain(|found| {
        !path.is_dir() && action.is_none() || kind(found).is_some_and(|it| it.switches() && is_wanted(it))
    });
    let found = match fitting.as_slice() {
        [first, others @ ..] if others.iter().all(|other| kind(other) == kind(first)) => *first,
        [] => {
            let wanted = action.map_or("an off, on or reboot".to_owned(), |action| format!("`{action}`"));
            let words = format!("{} has no recording of {wanted} by this command", path.display());
            return Err(VerbError::new(ExitKind::Input, words));
        }
        _ => {
            let words = format!(
                "{} has recordings of several actions; say which one the command does, for example with --action off",
                path.display()
            );
            return Err(VerbError::new(ExitKind::Usage, words));
        }
    };

    let client = command
        .client(found)
        .map_err(|(_, why)| VerbError::new(ExitKind::Input, format!("{}: {why}", found.name)))?;
    // The evidence of a draft lies in one folder.
    let named = |found: &FoundTranscript| NamedTranscript {
        name: found.name.replace('/', "-"),
        transcript: found.transcript.clone(),
    };
    Ok(ChosenRecording { client, recording: named(found), all: transcripts.iter().map(named).collect() })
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
