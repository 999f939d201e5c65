//! Imports files that hold what a management controller answers, without the requests.

use std::path::{Path, PathBuf};

use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_common::{input, output};
use fencelab_recorder::import::{ipmi_sim, ribcl_answers};

use super::{ImportSourceArgs, LoadedTranscript, consoles, warn};

/// Imports a command file of ipmi_sim.
pub(super) fn import_board(args: &ImportSourceArgs) -> Result<LoadedTranscript, VerbError> {
    let options = consoles::options(args, None)?;
    let bytes = output::read(&args.file, InputKind::Recording)?;
    let (mut transcript, warnings) = ipmi_sim::import(&args.file.display().to_string(), &bytes)
        .map_err(|words| VerbError::new(ExitKind::Input, words))?;
    warn(&warnings);
    transcript.header.device = args.identity.device();
    transcript.header.by = options.by;
    Ok(LoadedTranscript { subject: "the identity of a BMC".to_owned(), transcript, secrets: options.secrets })
}

/// Returns whether a folder holds saved answers of an iLO, going by their names.
pub(super) fn is_answer_folder(path: &Path) -> bool {
    path.is_dir() && answer_files(path).is_ok_and(|files| files.iter().any(|file| has_ending(file, "raw")))
}

/// Imports one saved answer of an iLO, or all that a folder has.
pub(super) fn import_answers(args: &ImportSourceArgs) -> Result<LoadedTranscript, VerbError> {
    let options = consoles::options(args, None)?;
    let mut answers = Vec::new();
    for file in answer_files(&args.file).map_err(|error| input::unreadable(&args.file, error))? {
        let bytes = output::read(&file, InputKind::Recording)?;
        if let Some(answer) = ribcl_answers::find(&bytes) {
            warn(&answer.notes.warnings(file.display()));
            answers.push((file_name(&file), answer.bytes.into_owned()));
        } else {
            print_notice(format!("{} is not an answer from an iLO, so it was skipped", file.display()));
        }
    }
    if answers.is_empty() {
        return Err(input::unreadable(&args.file, "it contains no answer from an iLO"));
    }
    let transcript = ribcl_answers::import(&file_name(&args.file), &answers, &options);
    Ok(LoadedTranscript {
        subject: format!("{} answers of an iLO", answers.len()),
        transcript,
        secrets: options.secrets,
    })
}

/// Returns the file itself, or the files of a folder. A folder that only holds another one stands for that.
fn answer_files(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut entries = path.read_dir()?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    entries.sort();
    match &entries[..] {
        [only] if only.is_dir() && !only.is_symlink() => answer_files(only),
        _ => Ok(entries.into_iter().filter(|entry| entry.is_file()).collect()),
    }
}

fn has_ending(file: &Path, ending: &str) -> bool {
    file.extension().is_some_and(|extension| extension == ending)
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
