//! Sums up in one sentence what several findings have in common. The sentence holds for each finding that it
//! counts.

use std::collections::BTreeSet;

use fencelab_devices::Power;
use fencelab_suites::{BreachClass, Condition, Finding, Symptom};

use super::agent_label;
use super::marked_dialogue::is_relevant;

/// Returns the sentence, or `None` if there is only one finding or they have nothing in common.
pub(crate) fn sentence(findings: &[&Finding]) -> Option<String> {
    if findings.len() < 2 {
        return None;
    }
    let all = match findings.len() {
        2 => String::from("Both findings"),
        count => format!("All {count} findings"),
    };
    let false_offs: Vec<&Finding> =
        findings.iter().copied().filter(|finding| reports_off_without_evidence(finding)).collect();
    // A statement about less than half of the findings is not about what they have in common.
    if false_offs.len() >= 2 && false_offs.len() * 2 >= findings.len() {
        let share = if false_offs.len() == findings.len() {
            all.to_lowercase()
        } else {
            format!("{} of {} findings", false_offs.len(), findings.len())
        };
        return Some(format!("In {share}, {}", describe_false_off(&false_offs)));
    }

    let first = findings.first()?;
    let mut parts = Vec::new();
    if findings.iter().all(|finding| finding.class == first.class) {
        parts.push(format!("are {}", class_word(first.class)));
    }
    if findings.iter().all(|finding| finding.action == first.action) {
        parts.push(format!("concern `{}`", first.action.name()));
    }
    // The plainest condition explains the others only if it is part of each of them.
    let plainest = findings.iter().min_by_key(|finding| rarity(finding))?;
    if findings.iter().all(|finding| includes(finding, plainest)) {
        parts.push(format!("occur {}", plainest.condition));
    }
    (!parts.is_empty()).then(|| format!("{all} {}", join(&parts, "and")))
}

/// Returns whether a finding has all conditions of another. A healthy device is no part of any condition.
fn includes(finding: &Finding, other: &Finding) -> bool {
    finding.conditions.is_empty() == other.conditions.is_empty()
        && other.conditions.iter().all(|wanted| finding.conditions.contains(wanted))
}

fn rarity(finding: &Finding) -> usize {
    finding.conditions.iter().map(Condition::rarity).sum()
}

/// Returns the kind of answer that the agent got, if a condition says so.
fn answer(finding: &Finding) -> Option<&'static str> {
    finding.conditions.iter().find_map(|condition| match condition {
        Condition::Silence => Some("no answer"),
        Condition::Error => Some("an error"),
        Condition::NoState => Some("an unknown state"),
        Condition::Damaged => Some("a damaged answer"),
        Condition::OtherAnswer => Some("an unrelated answer"),
        _ => None,
    })
}

/// Returns a list such as `a, b or c`.
pub(super) fn join(parts: &[impl AsRef<str>], conjunction: &str) -> String {
    match Vec::from_iter(parts.iter().map(AsRef::as_ref)).split_last() {
        Some((last, [])) => (*last).to_owned(),
        Some((last, before)) => format!("{} {conjunction} {last}", before.join(", ")),
        None => String::new(),
    }
}

/// Returns whether the agent reports a plug as off although the device never did. An agent that got "on"
/// until the end has another defect.
fn reports_off_without_evidence(finding: &Finding) -> bool {
    let reported: Vec<Option<Power>> = finding
        .told
        .iter()
        .filter(|reported| is_relevant(finding, reported))
        .map(|reported| reported.power)
        .collect();
    let device_said_off = reported.contains(&Some(Power::Off));
    // Under a condition such as an error or a damaged answer, the last reported state need not be the last answer.
    let has_bad_answer = answer(finding).is_some();
    let got_on_until_end = !has_bad_answer && reported.last() == Some(&Some(Power::On));
    finding.class == BreachClass::Lie
        && finding.symptom == Some(Symptom::FalseOff)
        && !device_said_off
        && !got_on_until_end
}

/// The number of kinds of answers from which an agent is said to report "off" for anything.
const ANYTHING: usize = 3;

/// Returns a sentence such as `fence_mine reports "off" when it gets an error`, if each finding shows that.
/// Otherwise it returns a weaker one that holds for all.
fn describe_false_off(findings: &[&Finding]) -> String {
    let agents: BTreeSet<String> = findings.iter().map(|finding| agent_label(&finding.agent).0).collect();
    let (subject, ending) = match agents.first() {
        Some(agent) if agents.len() == 1 => (agent.as_str(), "s"),
        _ => ("the agents", ""),
    };
    let mut findings = findings.to_vec();
    findings.sort_by_key(|finding| rarity(finding));
    let is_each_known = findings.iter().all(|finding| answer(finding).is_some());
    let mut seen = BTreeSet::new();
    let answers = findings.into_iter().filter_map(answer).filter(|answer| seen.insert(*answer));
    let answers: Vec<&str> = answers.collect();
    let list = join(&answers, "or");
    let when = if !is_each_known {
        let example = if list.is_empty() { list } else { format!(", for example after {list}") };
        format!("although the device never reported that{example}")
    } else if answers.len() >= ANYTHING {
        format!("for anything other than \"on\": {list}")
    } else {
        format!("after getting {list}")
    };
    format!("{subject} report{ending} \"off\" {when}")
}

/// Returns the plural name for findings of this class.
fn class_word(class: BreachClass) -> &'static str {
    match class {
        BreachClass::Lie => "lies",
        BreachClass::WrongPlug => "switches of a wrong plug",
        BreachClass::Leak => "leaks of a secret",
        BreachClass::Hang => "hangs",
        BreachClass::Crash => "crashes",
        BreachClass::Refusal => "refusals",
        BreachClass::ExtraOrder => "extra power commands",
        BreachClass::Leftover => "leftovers",
        BreachClass::Improvement => "improvements",
        BreachClass::CheckOnHardware => "differences to check on hardware",
        BreachClass::Change => "changes",
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::Action;

    use super::*;
    use crate::outcome::sample;

    /// An agent that said off after an answer that named no state.
    fn blind(conditions: &[Condition]) -> Finding {
        let mut finding = sample::finding_under(conditions);
        finding.told[0].power = None;
        finding
    }

    #[test]
    fn what_was_taken_for_off_is_named() {
        let error = blind(&[Condition::Error]);
        let silence = blind(&[Condition::Silence]);
        assert_eq!(
            sentence(&[&error, &silence]).unwrap(),
            "In both findings, fence_mine reports \"off\" after getting no answer or an error"
        );
        let mut refusal = sample::finding(8);
        refusal.class = BreachClass::Refusal;
        let words = sentence(&[&error, &refusal, &silence]).unwrap();
        assert!(
            words.starts_with("In 2 of 3 findings, fence_mine reports \"off\" after getting no answer"),
            "{words}"
        );
    }

    #[test]
    fn no_more_is_reported_than_each_finding_shows() {
        let error = blind(&[Condition::Error]);
        let healthy = blind(&[]);
        assert_eq!(
            sentence(&[&error, &healthy]).unwrap(),
            "In both findings, fence_mine reports \"off\" although the device never reported that, for example after an error"
        );
    }

    #[test]
    fn where_the_device_said_off_the_agent_took_nothing_for_it() {
        let one = sample::finding(8);
        let other = sample::finding(8);
        assert_eq!(
            sentence(&[&one, &other]).unwrap(),
            "Both findings are lies, concern `off` and occur where the device tells what is not so"
        );
    }

    #[test]
    fn conditions_are_compared_by_whole_parts() {
        let delay = |value: &str| Condition::Option("delay".to_owned(), value.to_owned());
        let beside = |other: &[Condition]| {
            sentence(&[&sample::finding_under(&[delay("1")]), &sample::finding_under(other)]).unwrap()
        };
        assert_eq!(beside(&[delay("10")]), "Both findings are lies and concern `off`");
        assert!(beside(&[Condition::ByName, delay("1")]).ends_with("occur with delay=1"));
    }

    #[test]
    fn nothing_in_common_is_no_line() {
        let lie = sample::finding(8);
        let mut hang = sample::finding_under(&[Condition::Silence]);
        (hang.class, hang.action) = (BreachClass::Hang, Action::List);
        assert_eq!(sentence(&[&lie, &hang]), None);
        assert_eq!(sentence(&[&lie]), None);
    }
}
