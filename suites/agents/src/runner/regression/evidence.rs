//! Compares each described device with its transcripts, which needs no marks and no agent.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use fencelab_devices::DeviceSpec;
use fencelab_learn::NamedTranscript;
use fencelab_learn::verify::{Comparison, DifferenceWeight, WeightedDifference, verify_evidence};

use super::actions::{TRIAL, find_recorded_actions};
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
    // A draft that leaves something out does not claim to answer all of its recordings. Its agent has proved the rest.
    for spec in plan.devices.iter().filter(|spec| spec.provenance.left_out.is_empty()) {
        let mut checked = Vec::new();
        for name in &spec.evidence {
            if plan.stop.is_requested() {
                return cells;
            }
            // A wrong login leaves nothing to compare.
            if spec.folder.transcript(name).is_ok_and(|it| it.header.extra.contains_key(TRIAL)) {
                continue;
            }
            checked.push(CheckedEvidence::new(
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
    comparison: Result<Comparison, String>,
    /// Whether an agent repeats its actions.
    is_repeated: bool,
    /// A draft need not have each detail, such as the moment of a change, where its agent shows that it works.
    checks_details: bool,
}

impl<'a> CheckedEvidence<'a> {
    fn new(spec: &Arc<DeviceSpec>, name: &'a str, is_repeated: bool) -> Self {
        let begun = Instant::now();
        let mut cell = ReportCell::new(RECORDING, &spec.id, Suite::Regression, name);
        let transcript = spec.folder.transcript(name).map_err(|error| error.to_string());
        let comparison = transcript.and_then(|transcript| {
            verify_evidence(spec, NamedTranscript { name: name.to_owned(), transcript })
                .map_err(|error| error.to_string())
        });
        cell.took = begun.elapsed();
        Self { name, cell, comparison, is_repeated, checks_details: !spec.is_draft() || !is_repeated }
    }

    fn shows_switching(&self) -> bool {
        self.is_repeated || self.comparison.as_ref().is_ok_and(|comparison| comparison.switching > 0)
    }

    /// Judges the transcript, and returns its cell. Returns `None` if it fits and an agent repeats it, because it has a cell then.
    ///
    /// Any difference from the description fails. A transcript without switching passes only if another one of the device shows it.
    fn into_cell(self, any_shows_switching: bool, troubles: &mut Vec<UntestedPart>) -> Option<ReportCell> {
        let Self { name, mut cell, comparison, is_repeated, checks_details } = self;
        let mut weights = vec![DifferenceWeight::Switching, DifferenceWeight::Identity];
        weights.extend(checks_details.then_some(DifferenceWeight::Detail));
        let differences: Vec<&WeightedDifference> = comparison
            .iter()
            .flat_map(|comparison| weights.iter().flat_map(|weight| comparison.of_weight(*weight)))
            .collect();
        if let Some(first) = differences.first() {
            cell.cases = 1;
            cell.judged = 1;
            cell.verdict = Verdict::Fail;
            let message = format!(
                "{}: the description does not fit the recording in {} places, first {name}{}: {first}",
                cell.device,
                differences.iter().map(|difference| difference.count).sum::<usize>(),
                first.line.map_or_else(String::new, |line| format!(":{line}")),
            );
            let part = UntestedPart::new(UntestedReason::RecordingDiffers, message);
            troubles.push(part.with_device(&cell.device).with_subject(name));
            return Some(cell);
        }
        let why = match comparison {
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
