//! Calls `contribute`, and reads what it would publish.

use std::path::Path;
use std::process::{Command, Output};

use crate::process::{all_output, fencelab, run};

pub(crate) const FACTS: [&str; 10] = [
    "--vendor",
    "ACME",
    "--model",
    "P 3",
    "--firmware",
    "2.1",
    "--licence",
    "CC0-1.0",
    "--contributor",
    "Ana Ruiz",
];

pub(crate) fn command(folder: &Path, words: &[&str]) -> Command {
    let mut command = fencelab();
    command.current_dir(folder).args(words);
    command
}

pub(crate) fn contribute_with_any_exit(folder: &Path, words: &[&str]) -> (Option<i32>, String) {
    let output: Output = run(command(folder, &["contribute"]).args(words).args(FACTS));
    (output.status.code(), all_output(&output))
}

pub(crate) fn contribute(folder: &Path, words: &[&str], exit: i32) -> String {
    let (code, said) = contribute_with_any_exit(folder, words);
    assert_eq!(code, Some(exit), "{said}");
    said
}

/// Returns the names and the contents of all files below a path.
pub(crate) fn published(path: &Path) -> String {
    let name = path.file_name().unwrap().to_string_lossy().into_owned();
    match std::fs::read_dir(path) {
        Ok(entries) => entries.fold(name, |text, entry| text + &published(&entry.unwrap().path())),
        Err(_) => name + &std::fs::read_to_string(path).unwrap(),
    }
}
