//! Known findings of resource agents.

use std::path::Path;

use anyhow::ensure;
use fencelab_ocf::{Outcome, Property};
use fencelab_suites::model::expected::like;
use serde::Deserialize;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Expected {
    finding: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    agent: String,
    property: String,
    condition: Option<String>,
    #[serde(default)]
    seldom: bool,
    reason: String,
}

pub(super) fn read(path: &Path) -> anyhow::Result<Expected> {
    let expected: Expected = fencelab_host::file::settings(path)?;
    let names = Vec::from_iter(Property::ALL.iter().map(|property| property.name()));
    for Entry { agent, property, reason, .. } in &expected.finding {
        ensure!(
            names.contains(&property.as_str()),
            "{}: there is no property {property:?}; there are {}",
            path.display(),
            names.join(", ")
        );
        ensure!(!reason.trim().is_empty(), "{}: {property} of {agent} needs a reason", path.display());
    }
    Ok(expected)
}

impl Expected {
    /// Marks the known findings, and returns a hint for each entry that no longer applies.
    pub(super) fn mark(&self, outcomes: &mut [Outcome]) -> Vec<String> {
        let fits =
            |patterns: &str, text: &str| patterns.split_whitespace().any(|pattern| like(pattern, text));
        let mut hints = Vec::new();
        for entry in &self.finding {
            let own: Vec<_> =
                outcomes.iter_mut().filter(|outcome| fits(&entry.agent, &outcome.agent)).collect();
            let is_observed =
                |outcome: &Outcome| outcome.not_observed.iter().all(|it| it.name() != entry.property);
            let mut is_missed =
                !entry.seldom && own.iter().any(|outcome| outcome.untested.is_none() && is_observed(outcome));
            for finding in own.into_iter().flat_map(|outcome| &mut outcome.findings) {
                if finding.property.name() == entry.property
                    && fits(entry.condition.as_deref().unwrap_or("*"), &finding.condition)
                {
                    (finding.expected, is_missed) = (Some(entry.reason.clone()), false);
                }
            }
            hints.extend(is_missed.then(|| {
                format!(
                    "{} of {} is expected, but was not found; remove the entry if it is fixed",
                    entry.property, entry.agent
                )
            }));
        }
        hints
    }
}
