//! A report file that the command line names, and the refusal if that file is one of the user's inputs.

use std::ffi::{OsStr, OsString};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_suites::shell_quote;

use crate::credentials::arguments;

/// The options that name a report in any verb, each with the usual extension of its file.
pub const REPORT_OPTIONS: [(&str, &str); 8] = [
    ("json", "json"),
    ("html", "html"),
    ("junit", "xml"),
    ("markdown", "md"),
    ("sarif", "sarif"),
    ("lcov", "lcov"),
    ("svg", "svg"),
    ("history", "json"),
];

/// A report that the command line asks for.
pub struct ReportTarget<'a> {
    pub option: &'static str,
    pub extension: &'static str,
    pub path: &'a Path,
}

/// Refuses a report that would replace a file which the options of an agent name. `words` are options of this
/// command, each as `--name=value`.
pub(crate) fn check_reports_against(words: &[OsString], agent_options: &str) -> Result<(), VerbError> {
    for (option, extension) in REPORT_OPTIONS {
        let flag = format!("--{option}=");
        let mut paths = words.iter().filter_map(|word| word.to_str()?.strip_prefix(&flag)).map(Path::new);
        let is_named =
            |path: &&Path| agent_options.lines().any(|line| is_passed_on(line.trim().as_ref(), path));
        if let Some(path) = paths.find(is_named) {
            return Err(
                ReportTarget { option, extension, path }.refusal("is an input of this command", false)
            );
        }
    }
    Ok(())
}

impl ReportTarget<'_> {
    /// Returns the error for a report that would replace a file. `is_operand` is whether the verb takes that file without an option.
    pub fn refusal(&self, why: &str, is_operand: bool) -> VerbError {
        let (path, option) = (self.path.display(), self.option);
        let command = self.corrected_command(is_operand);
        let words =
            format!("{path} {why}, and --{option} would overwrite it; you may have meant:\n  {command}");
        VerbError::new(ExitKind::Refused, words)
    }

    /// Returns this command with a free name for the report. An operand that the option has swallowed follows that name.
    fn corrected_command(&self, is_operand: bool) -> String {
        let flag = format!("--{}", self.option);
        let joined = format!("{flag}={}", self.path.display());
        let mut words = vec!["fencelab".to_owned()];
        let mut given = arguments::masked();
        while let Some(word) = given.next() {
            if word != flag && word != joined {
                words.push(word);
                continue;
            }

            words.extend([flag.clone(), self.free_name()]);
            if word == flag {
                words.extend(given.next().filter(|_| is_operand));
            }
        }
        Vec::from_iter(words.iter().map(|word| shell_quote(word))).join(" ")
    }

    fn free_name(&self) -> String {
        let stem = if self.option == "history" { "history" } else { "report" };
        let mut name = format!("{stem}.{}", self.extension);
        let mut number = 1;
        while Path::new(&name).exists() {
            number += 1;
            name = format!("{stem}-{number}.{}", self.extension);
        }
        name
    }
}

/// Returns whether a value such as `password_file=FILE` or `password=@FILE` hands this file to an agent.
pub fn is_passed_on(value: &OsStr, path: &Path) -> bool {
    let Some((_, file)) = value.to_str().and_then(|value| value.split_once('=')) else { return false };
    is_same_file(Path::new(file.strip_prefix('@').unwrap_or(file)), path)
}

pub fn is_same_file(one: &Path, other: &Path) -> bool {
    let (Ok(one), Ok(other)) = (one.metadata(), other.metadata()) else { return false };
    one.is_file() && (one.dev(), one.ino()) == (other.dev(), other.ino())
}
