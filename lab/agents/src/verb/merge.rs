//! `fencelab merge REPORT...`: merges the JSON reports of several runs.

use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};

use super::suite_run;
use super::suite_run::args::ReportArgs;
use crate::outcome::{RunOutcome, merge};
use crate::report::json;

/// Options of `merge`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  fencelab merge part-*.json --html hunt.html          The parts of a hunt with --shard, as one page
  fencelab merge part-*.json --json hunt.json          As one report, which `fencelab compare` takes
  fencelab merge monday.json tuesday.json --junit hunt.xml

The exit code reflects the merged result. It is 8 if a part is missing and there are no findings.")]
pub struct MergeArgs {
    /// JSON reports of `hunt` or `test`: the shards of one search, or several searches.
    #[arg(value_name = "REPORT.json", required = true)]
    files: Vec<PathBuf>,
    #[command(flatten)]
    reports: ReportArgs,
}

pub fn run(args: MergeArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let outcomes = load_each_once(&args.files)?;
    let Some(outcome) = merge::merge(outcomes, suite_run::command_line()) else {
        return Err(VerbError::new(ExitKind::Usage, "name the reports to merge"));
    };
    suite_run::publish(&outcome, None, None, "", &args.reports)
}

/// Loads the reports. A run counts once, also if two patterns name its file, or if there is a copy of the file.
fn load_each_once(files: &[PathBuf]) -> Result<Vec<RunOutcome>, VerbError> {
    let (mut outcomes, mut runs) = (Vec::new(), BTreeSet::new());
    for path in files {
        let outcome = json::load(path)?;
        let report = serde_json::to_string(&outcome.report).or_exit(ExitKind::System)?;
        if runs.insert((outcome.started.clone(), outcome.shard, report)) {
            outcomes.push(outcome);
        }
    }
    Ok(outcomes)
}
