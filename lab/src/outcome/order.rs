//! The order in which findings are shown: the gravest first, of the same gravity the most real condition, and then the most ordinary one.

use fencelab_devices::fault::FaultCondition;
use fencelab_suites::model::condition;
use fencelab_suites::{Action, ConditionBasis, Finding, Property};

/// A common condition of findings, in the words of the suites. A stored report has only these words.
struct CommonCondition {
    phrase: &'static str,
    /// The kind of answer that the agent got, if the condition is about answers.
    answer: &'static str,
}

const fn ordinary(phrase: &'static str, answer: &'static str) -> CommonCondition {
    CommonCondition { phrase, answer }
}

/// The conditions that any cluster meets, the most ordinary first. All others are exotic, such as answers in pieces.
const ORDINARY: [CommonCondition; 15] = [
    ordinary(condition::HEALTHY, ""),
    ordinary(condition::for_faults(FaultCondition::Silence), "no answer"),
    ordinary(condition::for_faults(FaultCondition::Error), "an error"),
    ordinary(condition::for_faults(FaultCondition::NoState), "an unknown state"),
    ordinary(condition::for_faults(FaultCondition::Relay), ""),
    ordinary(condition::for_faults(FaultCondition::Damaged), "a damaged answer"),
    ordinary(condition::for_faults(FaultCondition::OtherAnswer), "an unrelated answer"),
    ordinary(condition::for_faults(FaultCondition::Misled), ""),
    ordinary(condition::MISSING_PLUG, ""),
    ordinary(condition::WRONG_PASSWORD, ""),
    ordinary(condition::SEVERAL_PLUGS, ""),
    ordinary(condition::BY_NAME, ""),
    ordinary(condition::OTHER_DEVICE, ""),
    ordinary(condition::UNDER_PACEMAKER, ""),
    ordinary(condition::WITH_ARGUMENTS, ""),
];

/// Returns how far a condition is from a healthy device, which has 0. Several conditions at once add up.
///
/// A phrase of `ORDINARY` counts as its position in that list. Any other part of the condition, between two commas,
/// counts as more than the last of these phrases.
pub(crate) fn strangeness(condition: &str) -> usize {
    let mut rest = condition.to_owned();
    let mut sum = 0;
    for (index, ordinary) in ORDINARY.iter().enumerate() {
        if rest.contains(ordinary.phrase) {
            rest = rest.replacen(ordinary.phrase, "", 1);
            sum += index;
        }
    }
    sum + ORDINARY.len() * rest.split(", ").filter(|part| !part.trim().is_empty()).count()
}

/// Returns the kind of answer that the agent got under this condition, if the condition says so.
pub(crate) fn answer(condition: &str) -> Option<&'static str> {
    let ordinary = ORDINARY.iter().filter(|ordinary| condition.contains(ordinary.phrase));
    ordinary.map(|ordinary| ordinary.answer).find(|answer| !answer.is_empty())
}

/// Returns the key by which findings are sorted.
pub(crate) fn rank(finding: &Finding) -> impl Ord + use<> {
    (
        finding.expected.is_some(),
        finding.class,
        // An older report does not say, so its findings stand between the real and the merely possible ones.
        finding.basis.unwrap_or(ConditionBasis::Documented),
        strangeness(&finding.condition),
        Property::ALL.iter().position(|property| property.name() == finding.check),
        Action::ALL.iter().position(|action| *action == finding.action),
        finding.fault.len() + finding.options.len(),
        finding.id.clone(),
    )
}

#[cfg(test)]
mod tests {
    use fencelab_suites::BreachClass;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn harm_comes_before_reality_and_that_before_plainness() {
        let findings = [
            (BreachClass::Lie, ConditionBasis::Seen, "with names nested"),
            (BreachClass::Lie, ConditionBasis::Documented, "with a wrong password"),
            (BreachClass::Lie, ConditionBasis::Possible, "where the answer is damaged"),
            (BreachClass::Crash, ConditionBasis::Seen, "on a healthy device"),
        ];
        let ranks = findings.map(|(class, basis, condition)| {
            rank(&Finding {
                class,
                basis: Some(basis),
                condition: condition.to_owned(),
                ..sample::finding(4)
            })
        });
        assert!(ranks.is_sorted_by(|a, b| a < b));
    }

    #[test]
    fn what_every_cluster_meets_comes_before_what_is_exotic() {
        let conditions = [
            "on a healthy device",
            "where the device does not answer, or lets nobody in",
            "where the answer names neither on nor off",
            "where the answer names neither on nor off, with a wrong password",
            "with names nested",
            "with another number of plugs, with names nested",
        ];
        let ranks = conditions.map(strangeness);
        assert!(ranks.is_sorted_by(|a, b| a < b), "{ranks:?}");
    }
}
