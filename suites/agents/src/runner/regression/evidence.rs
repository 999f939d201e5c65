//! Compares each described device with its transcripts, which needs no marks and no agent.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use fencelab_devices::DeviceSpec;
use fencelab_learn::EvidenceFit;

use super::actions::find_recorded_actions;
use crate::model::cell::{ReportCell, Verdict};
use crate::model::suite::{RECORDING, Suite};
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::{CheckResult, PassEvidence};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// Compares each device with its transcripts, as `fencelab verify` does. A transcript that one of these agents
/// repeats has its cell already, and gets another only if the description contradicts it.
pub(crate) fn check_recordings(
    plan: &Plan,
    pairs: &[TestPair],
    troubles: &mut Vec<UntestedPart>,
) -> Vec<ReportCell> {
    let repeated: BTreeSet<(&str, String)> = pairs
        .iter()
        .flat_map(|pair| {
            let episodes = find_recorded_actions(plan, pair).unwrap_or_default().into_iter();
            episodes.map(|episode| (pair.spec.id.as_str(), episode.file))
        })
        .collect();
    let mut cells = Vec::new();
    for spec in &plan.devices {
        let mut checked = Vec::new();
        for name in &spec.evidence {
            if plan.stop.is_requested() {
                return cells;
            }
            checked.extend(CheckedEvidence::new(
                spec,
                name,
                repeated.contains(&(spec.id.as_str(), name.clone())),
            ));
        }
        let shows_switching = checked.iter().any(CheckedEvidence::shows_switching);
        cells
            .extend(checked.into_iter().filter_map(|evidence| evidence.into_cell(shows_switching, troubles)));
    }
    cells
}

/// The comparison of a device with one of its transcripts.
struct CheckedEvidence<'a> {
    name: &'a str,
    cell: ReportCell,
    fit: EvidenceFit,
    /// Whether an agent repeats its actions.
    is_repeated: bool,
}

impl<'a> CheckedEvidence<'a> {
    fn new(spec: &Arc<DeviceSpec>, name: &'a str, is_repeated: bool) -> Option<Self> {
        let begun = Instant::now();
        let fit = EvidenceFit::of(spec, name)?;
        let mut cell = ReportCell::new(RECORDING, &spec.id, Suite::Regression, name);
        cell.took = begun.elapsed();
        Some(Self { name, cell, fit, is_repeated })
    }

    fn shows_switching(&self) -> bool {
        self.is_repeated || self.fit.comparison.as_ref().is_ok_and(|comparison| comparison.switching > 0)
    }

    /// Judges the transcript, and returns its cell. Returns `None` if it fits and an agent repeats it, because it has a cell then.
    ///
    /// Any difference from the description fails. A transcript without switching passes only if another one of the device shows it.
    fn into_cell(self, any_shows_switching: bool, troubles: &mut Vec<UntestedPart>) -> Option<ReportCell> {
        let Self { name, mut cell, fit, is_repeated } = self;
        let differences = fit.misfits();
        if let Some(first) = differences.first() {
            cell.cases = 1;
            cell.judged = 1;
            cell.verdict = Verdict::Fail;
            let message = format!(
                "{}: the description does not fit the recording (differences: {}). The first is at {name}{}: {first}",
                cell.device,
                differences.iter().map(|difference| difference.count).sum::<usize>(),
                first.line.map_or_else(String::new, |line| format!(":{line}")),
            );
            let part = UntestedPart::new(UntestedReason::RecordingDiffers, message);
            troubles.push(part.with_device(&cell.device).with_subject(name));
            return Some(cell);
        }
        let why = match fit.comparison {
            _ if is_repeated => return None,
            Ok(comparison)
                if any_shows_switching
                    && comparison.switching + comparison.identity + comparison.others > 0 =>
            {
                cell.cases = 1;
                cell.record(&CheckResult::Held(PassEvidence::AsRecorded));
                return Some(cell);
            }
            Ok(comparison) => format!("switching was not compared: {}", comparison.gaps.join("; ")),
            Err(why) => why,
        };
        let message = format!("{}: {name} cannot be checked: {why}", cell.device);
        let part = UntestedPart::new(UntestedReason::RecordingUnchecked, message);
        troubles.push(part.with_device(&cell.device).with_subject(name));
        cell.verdict = Verdict::NotRun(why);
        Some(cell)
    }
}
