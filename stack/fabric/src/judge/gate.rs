//! Tells a running benchmark what to measure again, by the same rules that judge its report.

use fencelab_base::statistics::RUNS_MIN;

use super::comparison::BaselineComparison;
use super::matrix::HostMatrix;
use super::measured::Suspect;
use super::settling::UnsettledFigure;
use crate::bench::{FabricReport, OpenMeasurement, RepeatAdvisor, RepeatStage, Repeatable};

/// Once this many measurements are clearly worse, further ones that are as clear get only one series of repeats. The
/// verdict is known by then, and one slow switch could otherwise keep a large cluster busy for hours.
const CLEAR_SUSPECTS_MAX: usize = 4;

/// The series in which a figure can recover. Further ones only count slow runs.
const RECOVERY_SERIES: usize = 3;

/// The questions that a benchmark has to answer.
#[derive(Clone, Copy, Default)]
pub struct FabricGate<'a> {
    /// The report to compare with.
    pub baseline: Option<&'a FabricReport>,
    /// Whether an outlier fails the comparison even if the baseline had it too.
    pub is_strict: bool,
    /// Whether the report is saved, so that it may become a baseline.
    pub saves_report: bool,
}

impl RepeatAdvisor for FabricGate<'_> {
    fn open_measurements(
        &self,
        report: &FabricReport,
        stage: RepeatStage,
        series: usize,
    ) -> Vec<OpenMeasurement> {
        let all = match stage {
            RepeatStage::AfterMatrix => self.open_outliers(report, series),
            RepeatStage::AtEnd => self.open_figures(report, series),
        };
        // Several figures can come from one measurement.
        let mut open: Vec<OpenMeasurement> = Vec::new();
        for measurement in all {
            if !open.iter().any(|it| it.subject == measurement.subject && it.what == measurement.what) {
                open.push(measurement);
            }
        }
        open
    }

    fn typical_pair(&self, report: &FabricReport) -> Option<[String; 2]> {
        let Some(before) = self.baseline else { return HostMatrix::typical_pair(report) };
        let hosts = before.pair_hosts()?.map(String::from);
        hosts.iter().all(|host| report.hosts.contains(host)).then_some(hosts)
    }
}

impl FabricGate<'_> {
    /// Returns the pairs that stand out. They get one series alone, or more while their slow runs are counted. Those
    /// that are sound alone get one series in their rounds.
    fn open_outliers(&self, report: &FabricReport, series: usize) -> Vec<OpenMeasurement> {
        // Each pair is compared with its own past then, and not with the other pairs.
        let has_matrix = |before: &FabricReport| before.transports.iter().any(|row| !row.pairs.is_empty());
        if self.baseline.is_some_and(has_matrix) && !self.is_strict {
            return Vec::new();
        }
        let suspects = HostMatrix::all(report).into_iter().flat_map(HostMatrix::into_suspects);
        let is_due = |suspect: &Suspect| {
            suspect.needs_runs
                || series == usize::from(matches!(suspect.measurement.what, Repeatable::Round(_)))
        };
        suspects.filter(is_due).map(|suspect| suspect.measurement).collect()
    }

    fn open_figures(&self, report: &FabricReport, series: usize) -> Vec<OpenMeasurement> {
        let has_enough_runs = |report: &FabricReport| report.settings.repeat >= RUNS_MIN;
        if !has_enough_runs(report) {
            return Vec::new();
        }
        let baseline = self.baseline.filter(|before| has_enough_runs(before));
        let suspects = baseline.map_or_else(Vec::new, |before| BaselineComparison::suspects(before, report));

        // A report that is clearly worse will not become a baseline.
        let settles = self.saves_report && series == 0 && !suspects.iter().any(|suspect| suspect.is_clear);
        let mut open = worth_repeating(suspects, series);
        if settles {
            open.extend(UnsettledFigure::all(report).into_iter().map(|figure| figure.measurement));
        }
        open
    }
}

fn worth_repeating(suspects: Vec<Suspect>, series: usize) -> Vec<OpenMeasurement> {
    let mut open = Vec::new();
    let mut clear_count = 0;
    for Suspect { measurement, is_clear, needs_runs } in suspects {
        clear_count += usize::from(is_clear);
        let has_had_enough = match measurement.what {
            Repeatable::TimeoutSearch => series > 0,
            _ if needs_runs => false,
            _ => series >= RECOVERY_SERIES || series > 0 && is_clear && clear_count > CLEAR_SUSPECTS_MAX,
        };
        if !has_had_enough {
            open.push(measurement);
        }
    }
    open
}
