//! Groups the findings of a report by their causes. A run, a stored report and a merged one all go through this.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_base::fnv;

use crate::model::case::Action;
use crate::model::cause_key::{CauseKey, Topic};
use crate::model::cell::ReportCell;
use crate::model::condition::Condition;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::source_report::LineEvidence;
use crate::model::suite::Suite;
use crate::report::{FindingCause, Report};

impl Report {
    /// Gives each finding an id of its own and a cause, and lists the causes, the gravest first.
    pub fn group_findings(&mut self) {
        let mut findings = Vec::from_iter(self.cells.iter_mut().flat_map(|cell| &mut cell.findings));
        for finding in &mut findings {
            finding.upgrade();
        }
        make_ids_unique(&mut findings);
        findings.sort_by_cached_key(|finding| finding.rank());

        let with_line =
            Vec::from_iter(findings.iter().map(|finding| &**finding).filter(|it| it.place.is_some()));
        let plain_failures = Vec::from_iter(findings.iter().map(|it| &**it).filter(|it| always_fails(it)));
        let mut keys = Vec::from_iter(findings.iter().map(|finding| {
            let origin = plain_failures.iter().copied().find(|failure| follows_from(finding, failure));
            group_key(origin.unwrap_or(finding), &with_line)
        }));
        unite_crashes(&findings, &mut keys);

        let mut indexes = BTreeMap::new();
        self.causes.clear();
        for (finding, key) in findings.into_iter().zip(keys) {
            let index = *indexes.entry(key).or_insert(self.causes.len());
            if index == self.causes.len() {
                self.causes.push(FindingCause::new(index + 1, finding));
            }
            self.causes[index].add(finding);
        }
    }
}

impl FindingCause {
    fn new(number: usize, gravest: &Finding) -> Self {
        FindingCause {
            id: format!("C{number}"),
            harm: gravest.harm(),
            title: gravest.title(),
            workaround: gravest.workaround.clone(),
            class: gravest.class,
            condition: gravest.condition.clone(),
            properties: Vec::new(),
            agents: Vec::new(),
            devices: Vec::new(),
            findings: Vec::new(),
            expected: true,
        }
    }

    fn add(&mut self, finding: &mut Finding) {
        insert_sorted(&mut self.properties, &finding.check);
        insert_sorted(&mut self.agents, &finding.agent);
        insert_sorted(&mut self.devices, &finding.device);
        self.findings.push(finding.id.clone());
        if finding.harm() == self.harm {
            self.workaround = common_workaround(self.workaround.as_deref(), finding.workaround.as_deref());
        }
        self.expected &= finding.expected.is_some();
        finding.cause.clone_from(&self.id);
    }
}

/// Returns the workaround that two findings share. If only one text ends with a warning, the warning is kept.
fn common_workaround(first: Option<&str>, second: Option<&str>) -> Option<String> {
    let mut texts = [first?, second?];
    texts.sort_by_key(|text| text.len());
    let [shorter, longer] = texts;
    let rest = longer.strip_prefix(shorter)?;
    (rest.is_empty() || rest.starts_with(';')).then(|| longer.to_owned())
}

fn insert_sorted(names: &mut Vec<String>, name: &String) {
    if let Err(index) = names.binary_search(name) {
        names.insert(index, name.clone());
    }
}

/// Gives all untidy crashes of an agent one key, because one handler of exceptions removes them.
///
/// A crash stays with a graver finding of its own cause, and with a changed line or a bug of the library.
fn unite_crashes(findings: &[&mut Finding], keys: &mut [CauseKey]) {
    let is_untidy_crash = |finding: &Finding| {
        let is_of_change = finding.place.as_ref().is_some_and(|it| it.evidence == Some(LineEvidence::Change));
        finding.symptom == Some(Symptom::Crashes)
            && finding.class.is_failure()
            && finding.library_bug().is_none()
            && !finding.is_static()
            && !is_of_change
    };
    let others = findings.iter().zip(&*keys).filter(|(finding, _)| !is_untidy_crash(finding));
    let other_keys = BTreeSet::from_iter(others.map(|(_, key)| key.clone()));

    // The key of the first crash still unites the agents that share its line.
    let mut first_of_agent = BTreeMap::new();
    for (finding, key) in findings.iter().zip(keys) {
        if is_untidy_crash(finding) && !other_keys.contains(key) {
            *key = first_of_agent.entry(&finding.agent).or_insert_with(|| key.clone()).clone();
        }
    }
}

fn always_fails(finding: &Finding) -> bool {
    finding.class.is_failure() && finding.symptom == Some(Symptom::Fails) && finding.triggers.is_empty()
}

/// Returns whether a finding only shows again that an action does not work on the healthy device.
fn follows_from(finding: &Finding, failure: &Finding) -> bool {
    let has_own_cause = finding.place.is_some()
        || finding.library_bug().is_some()
        || finding.triggers.iter().any(|trigger| trigger.is_fault() || trigger.is_firmware());
    let is_consequence = match finding.symptom {
        Some(Symptom::StaysOff) => failure.action == Action::On,
        Some(Symptom::Fails | Symptom::Hangs) => {
            failure.action == finding.action && !finding.triggers.is_empty()
        }
        _ => false,
    };

    is_consequence
        && !has_own_cause
        && finding.class.is_failure()
        && (&finding.agent, &finding.device) == (&failure.agent, &failure.device)
}

/// Returns the key of a finding's cause. One without a line joins those that have a line for the same trouble,
/// if they all agree on it.
fn group_key(finding: &Finding, with_line: &[&Finding]) -> CauseKey {
    let own = finding.cause_key.clone().unwrap_or_default();
    if own.line.is_some() || own.library_bug.is_some() || !finding.class.is_failure() {
        return own;
    }

    let is_about_setup = own.symptom.is_none() && own.topics.iter().any(Topic::is_of_setup);
    let has_same_trouble = |other: &Finding| match (finding.symptom, other.symptom) {
        (Some(Symptom::Hangs), Some(Symptom::Hangs)) => true,
        _ if other.triggers != finding.triggers => false,
        (Some(Symptom::StaysOff), Some(Symptom::FalseOn)) => true,
        // An agent that misreads an unusual state does so in each action, and in its list.
        (Some(own), Some(other)) if finding.triggers == [Condition::NoState] => {
            own.is_false_state() && other.is_false_state()
        }
        (_, symptom) => is_about_setup && symptom.is_some_and(Symptom::is_about_result),
    };
    let mut keys = with_line
        .iter()
        .filter(|other| other.agent == finding.agent && has_same_trouble(other))
        .filter_map(|other| other.cause_key.as_ref().filter(|key| key.line.is_some()));
    match keys.next() {
        Some(first) if keys.all(|key| key == first) => first.clone(),
        _ => own,
    }
}

/// Unites the findings of a cell that differ only in their cases.
pub(super) fn unite_equal_findings(cell: &mut ReportCell) {
    let mut kept: Vec<Finding> = Vec::new();
    for finding in std::mem::take(&mut cell.findings) {
        match kept.iter_mut().find(|other| other.is_same_as(&finding)) {
            Some(other) if finding.replaces(other) => {
                let replaced = std::mem::replace(other, finding);
                other.cases.extend(replaced.cases);
            }
            Some(other) => other.cases.extend(finding.cases),
            None => kept.push(finding),
        }
    }
    cell.findings = kept;
}

/// Of the findings with one id, the gravest one of the search keeps it. The others get one from their cases.
fn make_ids_unique(findings: &mut [&mut Finding]) {
    findings.sort_by_key(|finding| (finding.suite != Suite::Properties, finding.symptom));
    let mut taken = BTreeSet::new();
    for finding in findings {
        while !taken.insert(finding.id.clone()) {
            let case = finding.cases.first().map(|key| String::from(*key)).unwrap_or_default();
            let hash = fnv::hash_words([finding.id.as_str(), finding.suite.name(), &case]);
            finding.id = format!("{:08x}", hash & u64::from(u32::MAX));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(symptom: Symptom, triggers: Vec<Condition>) -> Finding {
        Finding { symptom: Some(symptom), triggers, ..Finding::for_test() }
    }

    #[test]
    fn the_untidy_crashes_of_an_agent_are_one_cause_unless_a_graver_finding_has_theirs() {
        let mut findings = [Symptom::FalseOff, Symptom::Crashes, Symptom::Crashes, Symptom::Crashes]
            .map(|symptom| finding(symptom, Vec::new()));
        let mut keys = [7, 7, 20, 30].map(|line| CauseKey { line: Some(line), ..CauseKey::default() });

        unite_crashes(&findings.each_mut(), &mut keys);

        assert_eq!(keys.map(|key| key.line.unwrap()), [7, 7, 20, 20]);
    }

    #[test]
    fn a_list_that_misreads_a_state_joins_the_line_that_misreads_it() {
        let key = CauseKey { line: Some(26), ..CauseKey::default() };
        let with_line =
            Finding { cause_key: Some(key.clone()), ..finding(Symptom::FalseOff, vec![Condition::NoState]) };
        let joins = |symptom, trigger| group_key(&finding(symptom, vec![trigger]), &[&with_line]) == key;

        assert!(joins(Symptom::WrongList, Condition::NoState));
        assert!(!joins(Symptom::WrongList, Condition::Pieces));
        assert!(!joins(Symptom::FalseHealth, Condition::NoState));
    }

    #[test]
    fn only_the_consequences_of_an_action_that_never_works_join_it() {
        let failure = finding(Symptom::Fails, Vec::new());

        assert!(follows_from(&finding(Symptom::Hangs, vec![Condition::UnderPacemaker]), &failure));
        assert!(!follows_from(&finding(Symptom::Hangs, vec![Condition::Silence]), &failure));
        assert!(!follows_from(&finding(Symptom::FalseOff, vec![Condition::SeveralPlugs]), &failure));
    }
}
