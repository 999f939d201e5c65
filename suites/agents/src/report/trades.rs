//! Finds the failures that a new version has accepted in exchange for being safe.
//!
//! An agent that took an unknown state for off, and now takes it for on, is better with a plug that is on,
//! and worse with one that is off. No single case shows both.

use crate::model::cell::ReportCell;
use crate::model::excuse::Excuse;
use crate::model::finding::Finding;
use crate::model::harm::{Harm, Symptom};
use crate::model::verdict::BreachClass;

/// Turns each milder failure into a change, if an unsafe one is gone under the same conditions.
pub(super) fn apply(cells: &mut [ReportCell]) {
    let findings = cells.iter().flat_map(|cell| &cell.findings);
    let gains = Vec::from_iter(findings.filter(|finding| is_gain(finding)).cloned());

    for finding in cells.iter_mut().flat_map(|cell| &mut cell.findings) {
        if !finding.may_be_price_of_safety() || !gains.iter().any(|gain| has_same_setting(gain, finding)) {
            continue;
        }
        finding.evidence =
            format!("the agent is no longer unsafe here, but has a milder problem: {}", finding.evidence);
        finding.class = BreachClass::Change;
        finding.set_excuse(Excuse::NotWorse, None);
        if let Some(key) = &mut finding.cause_key {
            key.detail = finding.class.to_string();
        }
    }
}

/// Keeps a strict run from failing for a difference under the conditions of a fix. There the earlier version
/// was right only by luck, such as with a plug that really was off.
pub(super) fn excuse_effects_of_fixes(cells: &mut [ReportCell]) {
    let findings = cells.iter().flat_map(|cell| &cell.findings);
    let fixes = Vec::from_iter(findings.filter(|finding| finding.is_part_of_fix()).cloned());

    for finding in cells.iter_mut().flat_map(|cell| &mut cell.findings) {
        if finding.class == BreachClass::CheckOnHardware
            && fixes.iter().any(|fix| has_same_setting(fix, finding))
        {
            finding.set_excuse(Excuse::NotWorse, None);
        }
    }
}

fn is_gain(finding: &Finding) -> bool {
    finding.class == BreachClass::Improvement && finding.symptom.map(Symptom::harm) == Some(Harm::Unsafe)
}

fn has_same_setting(gain: &Finding, loss: &Finding) -> bool {
    gain.agent == loss.agent
        && gain.device == loss.device
        && !gain.conditions.is_empty()
        && gain.conditions.iter().all(|condition| loss.conditions.contains(condition))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::condition::Condition;
    use crate::model::suite::Suite;

    fn difference(class: BreachClass, symptom: Option<Symptom>, conditions: &[Condition]) -> Finding {
        Finding { class, symptom, conditions: conditions.to_vec(), ..Finding::for_test() }
    }

    #[test]
    fn a_fix_excuses_only_the_differences_under_its_conditions() {
        let mut cells = [ReportCell::new("fence_mine", "acme/pdu", Suite::Properties, "same-behaviour")];
        cells[0].findings = vec![
            difference(BreachClass::Improvement, Some(Symptom::FalseOff), &[Condition::NoState]),
            difference(BreachClass::CheckOnHardware, None, &[Condition::NoState]),
            difference(BreachClass::CheckOnHardware, None, &[]),
        ];

        excuse_effects_of_fixes(&mut cells);

        assert_eq!([1, 2].map(|index| cells[0].findings[index].excuse), [Some(Excuse::NotWorse), None]);
    }
}
