//! `fencelab merge REPORT...`: merges the JSON reports of several runs.

use std::path::PathBuf;

use clap::Args;

use super::suite_run;
use super::suite_run::args::ReportArgs;
use crate::exit::{ExitKind, VerbError};
use crate::outcome::merge;
use crate::report::json;

/// Options of `merge`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  fencelab merge part-*.json --html hunt.html          The parts of a hunt with --shard, as one page
  fencelab merge part-*.json --json hunt.json          As one report, which `fencelab compare` takes
  fencelab merge monday.json tuesday.json --junit hunt.xml

The exit code reflects the merged result. It is 8 if a part is missing and there are no findings.")]
pub(crate) struct MergeArgs {
    /// JSON reports of `hunt` or `test`: the shards of one search, or several searches.
    #[arg(value_name = "REPORT.json", required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    reports: ReportArgs,
}

pub(crate) fn run(args: MergeArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let outcomes = args.files.iter().map(|path| json::load(path)).collect::<Result<Vec<_>, _>>()?;
    let Some(outcome) = merge::merge(outcomes, suite_run::command_line()) else {
        return Err(VerbError::new(ExitKind::Usage, "name the reports to merge"));
    };
    suite_run::publish(&outcome, None, None, "", &args.reports)
}
