//! The JSON report of `fencelab verify`, as it is written and as `show` reads it.

use std::collections::BTreeMap;

use fencelab_common::conclusion::Answer;
use fencelab_verify::{DifferenceWeight, WeightedDifference};
use serde::{Deserialize, Serialize};

use super::{DeviceFit, RecordingResult};

#[derive(Deserialize, Serialize)]
pub(crate) struct VerificationFile {
    fits: bool,
    recordings: Vec<RecordingEntry>,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct RecordingEntry {
    name: String,
    protocol: String,
    devices: Vec<FitEntry>,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
struct FitEntry {
    id: String,
    variant: Option<String>,
    plugs: Option<u16>,
    verdict: String,
    accepted: bool,
    other_vendor: bool,
    compared: ComparedCounts,
    differing: BTreeMap<String, usize>,
    differences: Vec<DifferenceEntry>,
    gaps: Vec<String>,
    notes: Vec<String>,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct ComparedCounts {
    switching: usize,
    identity: usize,
    others: usize,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct DifferenceEntry {
    weight: String,
    subject: String,
    recorded: String,
    emulated: String,
    line: Option<usize>,
    count: usize,
}

impl VerificationFile {
    pub(super) fn new(results: &[RecordingResult], answer: Answer) -> Self {
        Self { fits: answer == Answer::Passed, recordings: results.iter().map(RecordingEntry::new).collect() }
    }

    /// Lists each recording with the verdict of each device.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for RecordingEntry { name, devices, .. } in &self.recordings {
            lines.push(name.clone());
            lines.extend(devices.iter().map(|FitEntry { id, verdict, .. }| format!("  {verdict:12}  {id}")));
        }
        lines
    }
}

impl RecordingEntry {
    fn new(RecordingResult { loaded, fits }: &RecordingResult) -> Self {
        Self {
            name: loaded.recording.name().to_owned(),
            protocol: loaded.recording.protocol().to_owned(),
            devices: fits.iter().map(|fit| FitEntry::new(fit, loaded.has_lines)).collect(),
        }
    }
}

impl FitEntry {
    fn new(fit: &DeviceFit, has_lines: bool) -> Self {
        let comparison = &fit.verification.comparison;
        let differences = DifferenceWeight::ALL.into_iter().flat_map(|weight| comparison.of_weight(weight));
        Self {
            id: fit.device.clone(),
            variant: fit.verification.shape.variant.clone(),
            plugs: fit.verification.shape.plugs,
            verdict: comparison.verdict().name().to_owned(),
            accepted: comparison.verdict().is_accepted(),
            other_vendor: comparison.is_other_vendor,
            compared: ComparedCounts {
                switching: comparison.switching,
                identity: comparison.identity,
                others: comparison.others,
            },
            differing: DifferenceWeight::ALL
                .map(|weight| (weight.name().to_owned(), comparison.count(weight)))
                .into(),
            differences: differences.map(|difference| DifferenceEntry::new(difference, has_lines)).collect(),
            gaps: comparison.gaps.to_vec(),
            notes: comparison.notes.to_vec(),
        }
    }
}

impl DifferenceEntry {
    fn new(difference: &WeightedDifference, has_lines: bool) -> Self {
        Self {
            weight: difference.weight.name().to_owned(),
            subject: difference.subject.clone(),
            recorded: difference.recorded.clone(),
            emulated: difference.emulated.clone(),
            line: difference.line.filter(|_| has_lines),
            count: difference.count,
        }
    }
}
