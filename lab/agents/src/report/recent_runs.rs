//! Keeps the reports of the last runs in the user's state folder, so that `fencelab show ID` needs no file.
//!
//! One report would not do: the command that repeats a finding is a run too, and would replace the report that the user is working through.

use std::fs::DirBuilder;
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use fencelab_base::atomic::{AtomicFile, PRIVATE};
use fencelab_common::conclusion::Conclusion;

use super::json;
use crate::outcome::RunOutcome;

/// The number of reports that are kept.
const KEPT: usize = 20;

/// The size from which reports are removed, the oldest first. The newest one always stays.
const BYTES_KEPT: u64 = 256 << 20;

/// Saves a report, with its secrets masked as for `--json`. Returns whether that worked: a run never fails for it.
pub(crate) fn remember(outcome: &RunOutcome, conclusion: &Conclusion) -> bool {
    let Some((folder, text)) = folder().zip(json::render(outcome, conclusion).ok()) else { return false };
    save(&folder, &text).inspect_err(|error| tracing::debug!(%error, "the report was not kept")).is_ok()
}

/// Returns the files of the kept reports, the newest first.
pub(crate) fn files() -> Vec<PathBuf> {
    folder().map(|folder| files_in(&folder)).unwrap_or_default()
}

/// Returns the folder, as the XDG Base Directory Specification defines it.
fn folder() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    let state = variable("XDG_STATE_HOME").or_else(|| Some(variable("HOME")?.join(".local/state")))?;
    Some(state.join("fencelab/runs"))
}

/// Writes a report, and removes the old ones. A name begins with the time in a fixed number of digits, so that the
/// names sort by age.
fn save(folder: &Path, text: &str) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    let name = format!("run-{:020}-{}.json", jiff::Timestamp::now().as_nanosecond(), std::process::id());
    let mut file = AtomicFile::create(&folder.join(name), PRIVATE)?;
    file.write_all(text.as_bytes())?;
    file.commit()?;
    let mut size = 0;
    for (age, path) in files_in(folder).iter().enumerate() {
        size += path.metadata().map_or(0, |data| data.len());
        let is_newest = age == 0;
        if age >= KEPT || (!is_newest && size > BYTES_KEPT) {
            // Another run may have removed it already.
            let _ = std::fs::remove_file(path);
        }
    }
    Ok(())
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let is_report = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("run-"))
            && path.extension().is_some_and(|ending| ending == "json")
    };
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(is_report).collect();
    files.sort_by(|a, b| b.cmp(a));
    files
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn only_the_last_reports_are_kept_and_only_for_their_owner() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("mine.json"), "").unwrap();
        for number in 0..KEPT + 2 {
            save(folder.path(), &number.to_string()).unwrap();
        }
        let files = files_in(folder.path());
        let kept = Vec::from_iter(files.iter().map(|path| std::fs::read_to_string(path).unwrap()));
        assert_eq!(kept, Vec::from_iter((2..KEPT + 2).rev().map(|number| number.to_string())));
        assert_eq!(files[0].metadata().unwrap().permissions().mode() & 0o077, 0);
        assert!(folder.path().join("mine.json").exists());
    }
}
