//! `fencelab compare OLD NEW`: compares the reports of two runs.

use std::path::PathBuf;

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_compare::findings::compare;

use crate::report::{compare as render, json};

/// Options of `compare`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  fencelab compare old.json new.json
  fencelab compare main.json change.json --html compare.html

A finding counts as new or fixed only if the other run included its case. The exit code is 1 if something is \
worse: a new finding, a finding of a more serious class, or an agent that no longer runs. The exit code \
is 8 if the reports cannot show that nothing is worse, and 0 otherwise.")]
pub struct CompareArgs {
    /// The JSON report of the earlier run.
    #[arg(value_name = "OLD.json")]
    old: PathBuf,
    /// The JSON report of the later run.
    ///
    /// Agents are matched by name, whatever their path. If each report covers a single agent or a single device,
    /// the names may differ, for example to compare two versions of an agent or two firmware versions of a device.
    #[arg(value_name = "NEW.json")]
    new: PathBuf,
    #[command(flatten)]
    reports: ReportOptions,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    color: ColorChoice,
}

pub fn run(args: CompareArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    let sides = render::ComparedReports {
        old: (args.old.display().to_string(), json::load(&args.old)?),
        new: (args.new.display().to_string(), json::load(&args.new)?),
    };
    let ((_, old), (_, new)) = (&sides.old, &sides.new);
    let result = render::CompareResult { sides: &sides, comparison: compare(&old.report, &new.report) };
    args.reports.publish(&result, TermPainter::stdout(args.color))
}
