//! The rule for a command of fencelab that was pasted without filling it in.

use std::collections::BTreeSet;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind};
use crate::fix::{is_placeholder, label_pattern};
use crate::plan::NodePlan;

pub(super) fn unfilled(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut found = BTreeSet::new();
    for candidate in context.plans.iter().flat_map(NodePlan::used) {
        let values = candidate.device.parameters.values().map(String::as_str).chain(candidate.plugs());
        // Some devices have an account that is really called USER.
        found.extend(
            values
                .filter(|value| is_placeholder(value) && *value != "USER" || is_label(value))
                .map(|value| (candidate.id(), value)),
        );
    }

    let finding = |(id, word)| {
        CheckFinding::new(FindingKind::InvalidValue, format!("{id} still has the placeholder {word}."))
            .remedy(format!("Replace {word} with the real value."))
            .devices([id])
    };
    found.into_iter().map(finding).collect()
}

fn is_label(value: &str) -> bool {
    label_pattern().find(value).is_some_and(|label| label.len() == value.len())
}
