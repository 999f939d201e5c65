//! Keeps reports from replacing what a user gives to fencelab.
//!
//! A report replaces its file without `--force`, and the file of `--json` is optional, so `--json cib.xml` is an easy slip.
//! The rule reads the parsed command line, which makes it hold for every verb before that starts.

mod content;

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::ArgMatches;
use clap::parser::ValueSource;
use fencelab_agent_verbs::report_target::{REPORT_OPTIONS, ReportTarget, is_passed_on, is_same_file};
use fencelab_common::exit::VerbError;

use self::content::{FileContent, UserInput};

/// The names of files that the caller has opened for this program to write to.
const OPEN_FILES: [&str; 5] = ["-", "/dev/stdout", "/dev/stderr", "/dev/fd", "/proc/self/fd"];

/// Returns the command line, in which `verify --json RECORDING` and `quorum --json corosync.conf` keep their operand.
/// The manual shows `--json` as a switch for these verbs.
pub(crate) fn command_line() -> Vec<OsString> {
    let mut words = Vec::from_iter(std::env::args_os());
    if words.get(1).is_some_and(|verb| verb == "verify" || verb == "quorum")
        && let Some(at) = words.iter().position(|word| word == "--json")
        && words.get(at + 1).is_some_and(|word| is_operand(Path::new(word)))
    {
        words[at].push("=-");
    }
    words
}

/// Returns whether a word is rather something to read than the file of a new report.
fn is_operand(word: &Path) -> bool {
    match word.metadata() {
        Ok(file) if file.is_file() => file.len() > 0 && FileContent::of(word) != FileContent::Report,
        Ok(other) => other.is_dir(),
        // The id of a device, or a path inside an archive, is in no folder.
        Err(_) => word.parent().is_some_and(|parent| {
            !parent.is_empty()
                && !parent.is_dir()
                && (word.extension().is_none() || word.ancestors().any(Path::is_file))
        }),
    }
}

/// Refuses a command line in which a report would replace an input of this or of another command.
pub(crate) fn check_reports(root: &ArgMatches) -> Result<(), VerbError> {
    let Some((verb, mut matches)) = root.subcommand() else { return Ok(()) };
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }

    for (option, extension) in REPORT_OPTIONS {
        if let Ok(Some(path)) = matches.try_get_one::<PathBuf>(option)
            && !OPEN_FILES.iter().any(|name| path.starts_with(name))
        {
            check(&ReportTarget { option, extension, path }, verb, matches)?;
        }
    }
    Ok(())
}

fn check(report: &ReportTarget<'_>, verb: &str, matches: &ArgMatches) -> Result<(), VerbError> {
    let content = FileContent::of(report.path);
    if matches.ids().any(|id| is_read_by(report, id.as_str(), matches, content)) {
        return Err(report.refusal("is an input of this command", false));
    }

    let FileContent::Input(input) = content else { return Ok(()) };
    Err(report.refusal(&format!("holds {input}"), is_operand_of(verb, input)))
}

/// Returns whether an argument names the report's file as an input.
fn is_read_by(report: &ReportTarget<'_>, id: &str, matches: &ArgMatches, content: FileContent) -> bool {
    let is_path = matches.try_get_many::<PathBuf>(id).is_ok();
    let is_report = content == FileContent::Report;
    let is_input = match id {
        // A run may renew its own baseline, and `merge` may add to a report.
        _ if is_report && report.option == "json" => false,
        "exclude" => false,
        _ if REPORT_OPTIONS.iter().any(|(option, _)| *option == id) => false,
        // A word such as the name of an action may be that of an earlier report by chance.
        _ => is_path || !is_report,
    };
    if !is_input || matches.value_source(id) != Some(ValueSource::CommandLine) {
        return false;
    }

    let mut values = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
    values.any(|value| is_same_file(Path::new(value), report.path) || is_passed_on(value, report.path))
}

/// Returns whether a verb takes such a file without an option, so that the user has probably meant it as one.
fn is_operand_of(verb: &str, input: UserInput) -> bool {
    match input {
        UserInput::Cluster(_) | UserInput::Archive => ["check", "drill"].contains(&verb),
        UserInput::Agent | UserInput::Device => matches!(verb, "test" | "hunt" | "bench" | "ocf"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, CommandFactory};

    use super::*;

    /// Returns the options of a command and its subcommands whose help says that they write a file, and that need no `--force`.
    fn writing_options(command: &Command) -> Vec<String> {
        let has_force = command.get_arguments().any(|argument| argument.get_id() == "force");
        let own = command.get_arguments().filter(|argument| {
            let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
            let takes_file = argument.get_value_names().is_some_and(|names| names[0] == "FILE");
            !has_force && takes_file && (help.starts_with("Write") || help.starts_with("Draw"))
        });
        let own = own.map(|argument| argument.get_id().to_string());
        own.chain(command.get_subcommands().flat_map(writing_options)).collect()
    }

    #[test]
    fn every_option_that_writes_a_report_is_known() {
        let mut written = writing_options(&crate::cli::Cli::command());
        written.sort();
        written.dedup();

        let mut known = REPORT_OPTIONS.map(|(option, _)| option);
        known.sort_unstable();
        assert_eq!(written, known);
    }
}
