//! Reads the report of a run.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, ensure};
use fencelab_suites::{Finding, Report, SafetyVerdict, Verdict};
use serde::Deserialize;

/// What a run has written with `--json`.
#[derive(Deserialize)]
pub(crate) struct StoredReport {
    pub(crate) findings: Vec<Finding>,
    pub(crate) verdicts: Vec<SafetyVerdict>,
    #[serde(flatten)]
    pub(crate) report: Report,
}

impl StoredReport {
    pub(crate) fn read(path: &Path) -> anyhow::Result<Self> {
        let bytes = std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        serde_json::from_slice(&bytes)
            .with_context(|| format!("{} is no report of this build", path.display()))
    }

    /// Fails unless the run shows what the agent does, so that the lack of a finding means something. An offline case
    /// reaches no device, and needs a check that has passed instead.
    pub(crate) fn check_agent_ran(&self, is_offline: bool) -> anyhow::Result<()> {
        self.check_no_trouble()?;

        let Report { coverage, cells, .. } = &self.report;
        let has_passed = cells.iter().any(|cell| cell.verdict == Verdict::Pass);
        let made_contact = coverage.iter().any(|it| it.made_contact);
        ensure!(
            made_contact || is_offline && has_passed,
            "the agent did not reach the device; does it start here?"
        );
        Ok(())
    }

    /// Fails if the lab itself had a problem in the run.
    pub(crate) fn check_no_trouble(&self) -> anyhow::Result<()> {
        ensure!(self.report.troubles.is_empty(), "{}", self.report.troubles.join("; "));
        Ok(())
    }

    /// Returns the labels of the agents that have run.
    pub(crate) fn agents(&self) -> BTreeSet<&str> {
        self.verdicts.iter().map(|verdict| verdict.agent.as_str()).collect()
    }
}
