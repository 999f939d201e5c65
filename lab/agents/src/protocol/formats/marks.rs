//! Marks an imported recording with the actions that it shows, as `learn` needs them.

use std::path::Path;

use clap::{Args, ValueEnum};
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::print_notice;
use fencelab_common::wording::counted;
use fencelab_recorder::import::marks::{ActionMarker, MarkError, StatedAction};
use fencelab_recorder::import::{ImportKind, recognise};
use fencelab_transcript::actions::ActionKind;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::values::ValueSorter;

use super::{ImportSourceArgs, ImportedTranscript, LoadedTranscript};
use crate::transcript_file;

// These options of `import` say what was done in the recording.
#[derive(Args, Debug)]
pub(crate) struct MarkArgs {
    /// Mark the recording with the action that it shows, for `fencelab learn`. Use `reboot` for an off followed by
    /// an on. For a log of several runs, give one action for each run, for example `status,off,on`. You can also
    /// mark an existing transcript.
    #[arg(long, value_name = "ACTION", value_delimiter = ',', value_parser = ActionKind::NAMED.map(|(name, _)| name), conflicts_with = "folder")]
    action: Vec<String>,
    /// The plug of that action. For several actions, give one plug for all of them, or one for each.
    #[arg(long, value_name = "PLUG", requires = "action", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    plug: Vec<String>,
    /// The exit code of each action. The default is the result in the agent's log, or success if the log shows
    /// none.
    #[arg(long, value_name = "CODE", value_delimiter = ',', requires = "action")]
    exit: Vec<u8>,
    /// The power state that each `status` found. The default is the state in the agent's log. If the log shows
    /// none, `learn` reads the state from the device's answers.
    #[arg(long, value_enum, value_delimiter = ',', requires = "action", conflicts_with = "exit")]
    state: Vec<FoundState>,
    /// This value is no secret, so keep it in the transcript without a question. May be repeated. The device's login is
    /// always masked.
    #[arg(long, value_name = "VALUE", conflicts_with = "folder")]
    keep: Vec<String>,
}

/// The result of a status.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum FoundState {
    /// The plug was on.
    On,
    /// The plug was off.
    Off,
}

impl FoundState {
    /// Returns the exit code with which the action `status` of a fence agent reports this state.
    fn exit_code(self) -> i32 {
        match self {
            Self::On => 0,
            Self::Off => 2,
        }
    }
}

impl MarkArgs {
    /// Imports a file as [`super::import()`] does, and adds the marks.
    pub(crate) fn import(
        &self,
        source: &ImportSourceArgs,
    ) -> Result<Option<Vec<ImportedTranscript>>, VerbError> {
        if self.action.is_empty() {
            return self.import_masked(source);
        }
        let actions = self.actions().map_err(|words| VerbError::new(ExitKind::Usage, words))?;
        let file = super::unpack(&source.file)?;
        let imported = if file.is_file() && transcript_file::events(&file).is_ok() {
            let mut transcript = transcript_file::read(&file)?;
            source.identity.fill_header(&mut transcript.header);
            let subject = "a transcript".to_owned();
            vec![LoadedTranscript { subject, transcript, secrets: SecretScan::default() }.into()]
        } else {
            self.import_masked(source)?.unwrap_or_default()
        };
        if imported.len() > 1 {
            print_notice(
                "all transcripts get the same marks; learn only from the transcript of the device that was switched",
            );
        }
        let name = source.file.display().to_string();
        Ok(Some(
            imported
                .into_iter()
                .map(|transcript| with_marks(transcript, actions.clone(), name.clone()))
                .collect(),
        ))
    }

    fn import_masked(&self, source: &ImportSourceArgs) -> Result<Option<Vec<ImportedTranscript>>, VerbError> {
        let Some(imported) = super::import(source)? else { return Ok(None) };
        let mut sorter = ValueSorter::default();
        self.keep.iter().chain(&self.plug).for_each(|value| sorter.keep(value));
        Ok(Some(
            imported
                .into_iter()
                .map(|transcript| transcript.without_unknown_values(sorter.clone()))
                .collect(),
        ))
    }

    fn actions(&self) -> Result<Vec<StatedAction>, String> {
        let count = self.action.len();
        let statuses = self.action.iter().filter(|action| *action == "status").count();
        if self.plug.len() > 1 && self.plug.len() != count {
            return Err(format!("give --plug once, or once for each of the {count} actions"));
        }
        if !self.exit.is_empty() && self.exit.len() != count {
            return Err(format!(
                "--exit needs one code for each action, but the number of actions is {count}"
            ));
        }
        if !self.state.is_empty() && self.state.len() != statuses {
            return Err(format!(
                "--state gives the result of each `status` action, but it has {} and --action has {}",
                counted(self.state.len(), "value"),
                counted(statuses, "`status` action")
            ));
        }

        let mut states = self.state.iter();
        let mut stated = Vec::new();
        for (index, action) in self.action.iter().enumerate() {
            let exit = match self.exit.get(index) {
                Some(exit) => Some(i32::from(*exit)),
                None if action == "status" => states.next().map(|state| state.exit_code()),
                None => None,
            };
            let plug = self.plug.get(index).or(self.plug.first()).cloned();
            stated.push(StatedAction { action: action.clone(), plug, exit });
        }
        Ok(stated)
    }
}

/// Refuses a log, a capture or an archive that is given to `learn` as it is, and says how to mark it.
pub(super) fn refuse_unmarked(file: &Path) -> Result<(), VerbError> {
    let bytes = output::read(file, InputKind::Recording)?;
    if matches!(recognise(&bytes), Ok(ImportKind::Walk) | Err(_)) {
        return Ok(());
    }
    let name = file.display();
    let words = format!(
        "{name} is not a transcript; import it first, with the action that it shows:\n  \
         fencelab import {name} --action off --plug 3 -o off.jsonl"
    );
    Err(VerbError::new(ExitKind::Input, words))
}

fn with_marks(imported: ImportedTranscript, actions: Vec<StatedAction>, name: String) -> ImportedTranscript {
    let events = imported.events;
    ImportedTranscript {
        events: Box::new(move |write| {
            let refuse = |error: MarkError| VerbError::new(ExitKind::Usage, format!("{name}: {error}"));
            let mut marker = ActionMarker::new(actions);
            events(&mut |event| marker.push(event).map_err(refuse)?.iter().try_for_each(&mut *write))?;
            let (end, summary) = marker.finish().map_err(refuse)?;
            summary.iter().for_each(|sentence| print_notice(format!("{name}: {sentence}")));
            end.iter().try_for_each(write)
        }),
        ..imported
    }
}
