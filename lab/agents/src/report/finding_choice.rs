//! Picks one saved finding by its id, for `show` and `reproduce`.

use std::fmt::Display;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_suites::Finding;

use super::{agent_label, json, save};

/// Reads the findings of a JSON report, or of the folder in which a run has saved them.
pub(crate) fn load(source: &Path) -> Result<Vec<Finding>, VerbError> {
    if source.is_dir() {
        return save::load_all(source);
    }
    Ok(json::load(source)?.report.findings().into_iter().cloned().collect())
}

/// Returns whether the id of a finding begins with `prefix`.
pub(crate) fn has_id(finding: &Finding, prefix: &str) -> bool {
    finding.id.starts_with(&prefix.to_ascii_lowercase())
}

/// Returns the one finding whose id begins with `prefix`. Otherwise the error lists the ids that `source` offers.
pub(crate) fn choose<'a>(
    findings: &'a [Finding],
    prefix: &str,
    source: impl Display,
) -> Result<&'a Finding, VerbError> {
    let mut findings = Vec::from_iter(findings);
    // A folder of an earlier release may have one id twice.
    findings.sort_by(|a, b| a.id.cmp(&b.id));
    findings.dedup_by(|a, b| a.id == b.id);
    let matching: Vec<&Finding> =
        findings.iter().copied().filter(|finding| has_id(finding, prefix)).collect();
    let (problem, offered) = match matching.as_slice() {
        [only] => return Ok(only),
        [] if findings.is_empty() => {
            let words = format!("{source} has no findings; run `fencelab test` or `fencelab hunt` first");
            return Err(VerbError::new(ExitKind::Input, words));
        }
        [] => (format!("{source} has no finding {prefix}"), findings),
        several => (format!("{source} has {} matching findings", several.len()), several.to_vec()),
    };
    let line = |finding: &&Finding| {
        let Finding { id, agent, check, action, condition, .. } = finding;
        format!(
            "\n  {}",
            harmless(&format!("{id}  {}  {check}  {action}, {condition}", agent_label(agent).0))
        )
    };
    let list: String = offered.iter().map(line).collect();
    Err(VerbError::new(ExitKind::Usage, format!("{problem}; name one of these ids:{list}")))
}
