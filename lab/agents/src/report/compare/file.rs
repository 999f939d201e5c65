//! The JSON report of `fencelab compare`, as it is written and as `show` reads it.

use std::collections::BTreeMap;

use fencelab_common::report::this_program;
use fencelab_compare::findings::{ComparedFinding, ComparisonVerdict, FindingChange, ReportComparison};
use fencelab_suites::Harm;
use serde::{Deserialize, Serialize};

use super::ComparedReports;
use crate::outcome::RunOutcome;
use crate::report::json::rate;

#[derive(Deserialize, Serialize)]
pub(crate) struct ComparisonFile {
    #[serde(default)]
    by: String,
    old: SideEntry,
    new: SideEntry,
    #[serde(default)]
    holds: bool,
    #[serde(default)]
    tested: bool,
    #[serde(default)]
    troubles: Vec<String>,
    counts: BTreeMap<String, usize>,
    findings: Vec<ChangeEntry>,
}

/// One of the two compared reports.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct SideEntry {
    file: String,
    by: String,
    started: String,
    command: String,
    findings: usize,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
struct ChangeEntry {
    id: String,
    status: String,
    worse: bool,
    what: String,
    agent: String,
    device: String,
    property: String,
    class: String,
    harm: Option<Harm>,
    cause: String,
    condition: String,
    action: String,
    fault: String,
    rate: f64,
    evidence: String,
    replay: String,
    expected: Option<String>,
}

impl ComparisonFile {
    pub(super) fn new(sides: &ComparedReports, comparison: &ReportComparison<'_>) -> Self {
        Self {
            by: this_program(),
            old: SideEntry::new(&sides.old),
            new: SideEntry::new(&sides.new),
            holds: comparison.verdict() == ComparisonVerdict::NotWorse,
            tested: comparison.tested,
            troubles: comparison.troubles.clone(),
            counts: FindingChange::ALL
                .map(|status| (status.name().to_owned(), comparison.count(status)))
                .into(),
            findings: comparison.entries.iter().map(ChangeEntry::new).collect(),
        }
    }

    /// Lists what has changed.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for ChangeEntry { status, agent, device, evidence, replay, .. } in &self.findings {
            if status != FindingChange::Same.name() {
                lines.extend([
                    format!("{status}: {agent} on {device}: {evidence}"),
                    format!("  again  {replay}"),
                ]);
            }
        }
        lines.extend(self.troubles.iter().map(|trouble| format!("problem: {trouble}")));
        lines
    }
}

impl SideEntry {
    fn new((file, outcome): &(String, RunOutcome)) -> Self {
        Self {
            file: file.clone(),
            by: outcome.by.clone(),
            started: outcome.started.clone(),
            command: outcome.command.clone(),
            findings: outcome.report.findings().len(),
        }
    }
}

impl ChangeEntry {
    fn new(entry: &ComparedFinding<'_>) -> Self {
        let finding = entry.finding;
        Self {
            id: finding.id.clone(),
            status: entry.status.name().to_owned(),
            worse: entry.worse,
            what: entry.what.clone(),
            agent: finding.agent.clone(),
            device: finding.device.clone(),
            property: finding.check.clone(),
            class: finding.class.name().to_owned(),
            harm: finding.harm(),
            cause: finding.cause.clone(),
            condition: finding.condition.clone(),
            action: finding.action.name().to_owned(),
            fault: finding.fault.clone(),
            rate: rate(finding),
            evidence: finding.evidence.clone(),
            replay: finding.replay.to_string(),
            expected: finding.expected.clone(),
        }
    }
}
