//! The options and the reports of the gate for speed, which `bench agent` and `replay FOLDER` share.
//!
//! `gate` runs the measurement of [`fencelab_compare::speed`], and `summary`, `table` and `export` show the result.

pub(crate) mod export;
pub(crate) mod gate;
pub(crate) mod summary;
pub(crate) mod table;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::envelope::ReportKind;
use fencelab_common::report::history;
use fencelab_common::{input, output};
use fencelab_compare::speed::file::TimingFile;
use fencelab_compare::speed::tolerance::Tolerance;

/// The options that judge speed.
#[derive(Args, Debug)]
pub(crate) struct SpeedArgs {
    /// Compare with the --json file of an earlier run. The exit code is 1 if this run is slower.
    #[arg(long, value_name = "FILE")]
    pub(crate) baseline: Option<PathBuf>,
    /// How much a measurement may grow, such as 500ms, 10% or requests=2. May be repeated.
    ///
    /// By default, counts may not grow, and times may grow by 5 % or 10 ms, whichever is more. In virtual time, the
    /// default never exceeds 100 ms.
    #[arg(long, value_name = "[FIGURE=]AMOUNT", value_delimiter = ',')]
    tolerance: Vec<Tolerance>,
    /// Find out how much slower the device may become before the action fails, and which timeout expires first.
    #[arg(long)]
    pub(crate) room: bool,
    /// The time that Pacemaker allows for the action. The default is 60s, or 20s for monitor.
    #[arg(long, value_name = "TIME", requires = "room", value_parser = parse_timeout)]
    stonith_timeout: Option<Duration>,
    /// Write the measurements to this file for github-action-benchmark (docs/regressions/timing.md).
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
}

/// A bare number means seconds, as in Pacemaker.
fn parse_timeout(text: &str) -> Result<Duration, String> {
    let unit = if text.parse::<u32>().is_ok() { "s" } else { "" };
    fencelab_devices::duration::parse(&format!("{text}{unit}")).map_err(|error| error.to_string())
}

impl SpeedArgs {
    pub(crate) fn read_baseline(&self) -> Result<Option<TimingFile>, VerbError> {
        self.baseline.as_deref().map(read_timings).transpose()
    }

    pub(crate) fn check_history(&self) -> Result<(), VerbError> {
        self.history.as_deref().map_or(Ok(()), output::check_report_file)
    }

    pub(crate) fn write_history(&self, timings: &TimingFile) -> Result<(), VerbError> {
        self.history.as_ref().map_or(Ok(()), |path| history::write(path, &export::history(timings)))
    }
}

/// Reads the JSON report of a measurement.
pub(crate) fn read_timings(path: &Path) -> Result<TimingFile, VerbError> {
    const ADVICE: &str =
        "this file was not written by `fencelab bench agent --json` or `fencelab replay FOLDER --json`";
    let name = path.display().to_string();
    let bytes = output::read(path, InputKind::Report)?;
    let json = input::json(&name, &bytes, ADVICE).or_exit(ExitKind::Input)?;
    let timings = TimingFile::from_json(&json)
        .map_err(|error| VerbError::new(ExitKind::Input, format!("{name}: {error}; {ADVICE}")))?;
    ReportKind::BenchAgent.check_format(&timings.format, &name).or_exit(ExitKind::Input)?;
    Ok(timings)
}
