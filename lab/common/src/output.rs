//! Writes results to standard output or to files. A file is overwritten only on request, or by a report.

use std::fs::OpenOptions;
use std::io::{self, BufWriter, StdoutLock, Write};
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use clap::Args;
use fencelab_base::atomic;
use fencelab_base::input::InputKind;
use fencelab_base::terminal::harmless;

use crate::exit::{ExitKind, OrExit, VerbError};

/// Writes to standard output.
pub fn to_stdout(bytes: &[u8]) -> Result<(), VerbError> {
    let mut stdout = stdout();
    check_printed(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

/// Returns buffered standard output for long texts. The caller must `flush` it.
pub fn stdout() -> BufWriter<LenientStdout> {
    BufWriter::new(LenientStdout(std::io::stdout().lock()))
}

/// A writer to standard output that ignores a closed pipe, as after `| head`.
pub struct LenientStdout(StdoutLock<'static>);

impl Write for LenientStdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.write(bytes) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(bytes.len()),
            written => written,
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush().or_else(|error| match error.kind() {
            io::ErrorKind::BrokenPipe => Ok(()),
            _ => Err(error),
        })
    }
}

/// Converts the result of writing to standard output into the program's error.
pub fn check_printed(result: io::Result<()>) -> Result<(), VerbError> {
    result.map_err(|error| anyhow!("cannot write to standard output: {error}")).or_exit(ExitKind::System)
}

/// Writes one line to standard output and flushes it, because a reader may be waiting for it.
pub fn line(text: impl std::fmt::Display) -> Result<(), VerbError> {
    to_stdout(format!("{text}\n").as_bytes())
}

/// Refuses a file that exists, unless `force` is set, and one whose folder is missing. Verbs call this before
/// they start their work.
pub fn check_writable(path: &Path, force: bool) -> Result<(), VerbError> {
    if !force && path.exists() {
        let words = format!(
            "{} already exists; choose another name, or add --force to overwrite the file",
            path.display()
        );
        return Err(VerbError::new(ExitKind::Refused, words));
    }
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty() && !folder.is_dir()) {
        let words = format!(
            "cannot write {}: the folder {} does not exist; create it first",
            path.display(),
            folder.display()
        );
        return Err(VerbError::new(ExitKind::System, words));
    }
    Ok(())
}

/// Refuses the file of a report if it cannot be written. Its contents are not changed.
pub fn check_report_file(path: &Path) -> Result<(), VerbError> {
    check_writable(path, true)?;
    let is_new = !path.exists();
    if !is_new && !path.is_file() && !path.is_dir() {
        // Opening and closing a pipe would end its reader.
        return Ok(());
    }
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .map_err(|error| anyhow!("cannot write {}: {error}", path.display()))
        .or_exit(ExitKind::System)?;
    if is_new {
        let _ = std::fs::remove_file(path);
    }
    Ok(())
}

/// Returns the last failure of several outputs that were all tried, and prints the earlier ones.
pub fn last_failure(results: impl IntoIterator<Item = Result<(), VerbError>>) -> Result<(), VerbError> {
    let mut failures = Vec::from_iter(results.into_iter().filter_map(Result::err));
    let Some(last) = failures.pop() else { return Ok(()) };
    for failure in failures {
        eprintln!("fencelab: {}", harmless(&format!("{:#}", failure.error)));
    }
    Err(last)
}

/// Writes a whole file.
pub fn to_file(path: &Path, bytes: &[u8]) -> Result<(), VerbError> {
    atomic::write(path, bytes)
        .map_err(|error| anyhow!("cannot write {}: {error}", path.display()))
        .or_exit(ExitKind::System)
}

/// Where a result goes.
#[derive(Args, Clone, Debug)]
pub struct OutputArgs {
    /// The file to write, instead of standard output.
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
    /// Overwrite the file if it exists.
    #[arg(long)]
    pub force: bool,
}

impl OutputArgs {
    /// Checks before the work starts that the output file may be written.
    pub fn check(&self) -> Result<(), VerbError> {
        self.output.as_deref().map_or(Ok(()), |path| check_writable(path, self.force))
    }
}

/// Reads a file that the user named, up to the size limit for its kind.
pub fn read(path: &Path, kind: InputKind) -> Result<Vec<u8>, VerbError> {
    kind.read(path)
        .map_err(|error| anyhow!("cannot read {}: {error}", path.display()))
        .or_exit(ExitKind::Input)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_checked_and_kept() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("r.json");
        check_report_file(&file).unwrap();
        assert!(!file.exists());
        std::fs::write(&file, "old").unwrap();
        check_report_file(&file).unwrap();
        assert_eq!(std::fs::read_to_string(&file).unwrap(), "old");
        assert_eq!(check_report_file(folder.path()).unwrap_err().exit, ExitKind::System);
    }
}
