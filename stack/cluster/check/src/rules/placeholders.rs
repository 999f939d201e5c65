//! The rule for a command of fencelab that was pasted without filling it in.

use std::collections::BTreeSet;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind};
use crate::plan::NodePlan;

/// The words that stand in a printed command for what only the administrator knows.
const PLACEHOLDERS: [&str; 4] = ["ADDRESS", "NODE", "PLUG", "VALUE"];

pub(super) fn unfilled(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut found = BTreeSet::new();
    for candidate in context.plans.iter().flat_map(NodePlan::used) {
        let values = candidate.device.parameters.values().map(String::as_str).chain(candidate.plugs());
        found
            .extend(values.filter(|value| PLACEHOLDERS.contains(value)).map(|value| (candidate.id(), value)));
    }

    let finding = |(id, word)| {
        CheckFinding::new(FindingKind::InvalidValue, format!("{id} still has the placeholder {word}."))
            .remedy(format!("Replace {word} with the real value."))
            .devices([id])
    };
    found.into_iter().map(finding).collect()
}
