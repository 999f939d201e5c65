//! Decides for each finding of two reports whether it is new, fixed or unchanged.
//!
//! "New" and "fixed" are claims about the run that lacks a finding, so they require that this run played the
//! finding's case. It then does not matter how far a search got, or how far it reduced a case.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::model::coverage::CaseKey;
use fencelab_suites::{
    Action, BreachClass, CaseCoverage, Condition, Excuse, Finding, Harm, Property, Report, ReportCell,
};

use super::baseline::is_excused;
use super::untested::NewTroubles;

/// The way in which a finding differs between the old and the new report.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum FindingChange {
    /// The old run played its case, and the check held.
    New,
    /// Only the new report has it, and the old one says nothing about its case.
    NotComparable,
    /// Both have it, and something about it changed.
    Changed,
    /// The new run played its case, and the check held.
    Fixed,
    /// Only the old report has it, and the new one says nothing about its case.
    NotTested,
    /// Both have it.
    Same,
}

impl FindingChange {
    /// All values, the most important first.
    pub const ALL: [FindingChange; 6] = [
        FindingChange::New,
        FindingChange::NotComparable,
        FindingChange::Changed,
        FindingChange::Fixed,
        FindingChange::NotTested,
        FindingChange::Same,
    ];

    /// Returns the label that people see.
    pub fn label(self) -> &'static str {
        match self {
            FindingChange::New => "new",
            FindingChange::NotComparable => "not comparable",
            FindingChange::Changed => "changed",
            FindingChange::Fixed => "fixed",
            FindingChange::NotTested => "not tested again",
            FindingChange::Same => "unchanged",
        }
    }

    /// Returns the name in the JSON, which has not changed since its first version.
    pub fn name(self) -> &'static str {
        match self {
            FindingChange::New => "new",
            FindingChange::NotComparable => "not comparable",
            FindingChange::Changed => "changed",
            FindingChange::Fixed => "mended",
            FindingChange::NotTested => "not tried again",
            FindingChange::Same => "the same",
        }
    }
}

/// A finding of either report or of both, with the result of comparing it.
#[derive(Clone, Debug)]
pub struct ComparedFinding<'a> {
    pub status: FindingChange,
    /// The new report's finding, or the old one's where it has none.
    pub finding: &'a Finding,
    /// What changed, or why that is not known.
    pub what: String,
    /// Whether it makes the new state worse than the old one.
    pub worse: bool,
}

/// Whether the new report is worse than the old one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ComparisonVerdict {
    Worse,
    /// The reports cannot show that nothing is worse.
    Undecided,
    NotWorse,
}

/// The result of comparing two reports.
#[derive(Clone, Debug)]
pub struct ReportComparison<'a> {
    /// Every finding, those that matter most first.
    pub entries: Vec<ComparedFinding<'a>>,
    /// What the new run could not test or observe, and the old one could.
    pub troubles: Vec<String>,
    /// Whether the new run tested anything at all.
    pub tested: bool,
    /// The properties of which only the new run has findings, because the old report lacks them.
    pub new_properties: BTreeSet<&'a str>,
    /// Whether an agent that the old run could test cannot be run any more.
    has_lost_an_agent: bool,
    /// Whether a finding cannot be compared, although the age of the old report does not excuse it.
    is_open: bool,
}

impl ReportComparison<'_> {
    /// Returns the number of findings with this status.
    pub fn count(&self, status: FindingChange) -> usize {
        self.entries.iter().filter(|entry| entry.status == status).count()
    }

    pub fn verdict(&self) -> ComparisonVerdict {
        if self.has_lost_an_agent || self.entries.iter().any(|entry| entry.worse) {
            ComparisonVerdict::Worse
        } else if !self.tested || !self.troubles.is_empty() || self.is_open {
            ComparisonVerdict::Undecided
        } else {
            ComparisonVerdict::NotWorse
        }
    }
}

/// An agent's name and a device's id. Each is empty if the comparison ignores it.
type AgentAndDevice<'a> = (&'a str, &'a str);

/// The key by which the findings of two reports are matched.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct FindingKey<'a> {
    pair: AgentAndDevice<'a>,
    check: &'a str,
    action: Action,
    class: BreachClass,
    is_unsafe: bool,
    conditions: &'a [Condition],
}

/// The rules for matching the agents and devices of two reports.
#[derive(Clone, Copy)]
pub(super) struct MatchRules {
    /// Whether agents match regardless of their names. That is so if each report has one agent, such as two
    /// versions of it.
    any_agent: bool,
    /// Whether devices match regardless of their ids. That is so if each report has one device, such as two
    /// firmwares of it.
    any_device: bool,
}

/// Returns an agent's name without its path, so that two versions of a package in different places count as
/// one agent.
pub(super) fn base_name(agent: &str) -> &str {
    agent.rsplit('/').next().unwrap_or(agent)
}

/// Returns whether a report is about one agent, and whether it is about one device. Those that it could not test count, too.
fn has_one_agent_and_device(report: &Report) -> (bool, bool) {
    // The regression suite has cells for recordings, which belong to no agent.
    let cells = || report.cells.iter().filter(|cell| cell.agent != "recording");
    let untested = || report.untested.iter();
    let agents = cells().map(|cell| &cell.agent).chain(untested().flat_map(|part| &part.agent));
    let devices = cells().map(|cell| &cell.device).chain(untested().flat_map(|part| &part.device));
    (
        BTreeSet::from_iter(agents.map(|agent| base_name(agent))).len() == 1,
        BTreeSet::from_iter(devices).len() == 1,
    )
}

impl MatchRules {
    fn new(old: &Report, new: &Report) -> Self {
        let (old_has_one_agent, old_has_one_device) = has_one_agent_and_device(old);
        let (new_has_one_agent, new_has_one_device) = has_one_agent_and_device(new);
        Self {
            any_agent: old_has_one_agent && new_has_one_agent,
            any_device: old_has_one_device && new_has_one_device,
        }
    }

    /// Returns the name by which an agent is matched.
    pub(super) fn agent(self, agent: &str) -> &str {
        if self.any_agent { "" } else { base_name(agent) }
    }

    /// Returns the name by which a device is matched.
    pub(super) fn device(self, device: &str) -> &str {
        if self.any_device { "" } else { device }
    }

    fn pair<'a>(self, agent: &'a str, device: &'a str) -> AgentAndDevice<'a> {
        (self.agent(agent), self.device(device))
    }

    fn identity(self, finding: &Finding) -> FindingKey<'_> {
        FindingKey {
            pair: self.pair(&finding.agent, &finding.device),
            check: &finding.check,
            action: finding.action,
            class: finding.class,
            is_unsafe: finding.harm() == Some(Harm::Unsafe),
            conditions: &finding.conditions,
        }
    }
}

/// One of the two reports, indexed for lookups.
struct ReportIndex<'a> {
    findings: BTreeMap<FindingKey<'a>, Vec<&'a Finding>>,
    /// The checks that it has cells for.
    checks: BTreeSet<&'a str>,
    played: BTreeMap<AgentAndDevice<'a>, CaseCoverage>,
    /// The classes of the findings, by their checks and cases. A finding says nothing about the other checks in its cases.
    shown: BTreeMap<(AgentAndDevice<'a>, &'a str, CaseKey), BTreeSet<BreachClass>>,
    /// Their harms, in the same way. `None` stands for all cases.
    harms: BTreeMap<(AgentAndDevice<'a>, &'a str, Option<CaseKey>), BTreeSet<Harm>>,
}

impl<'a> ReportIndex<'a> {
    fn new(report: &'a Report, matching: MatchRules) -> Self {
        let checks = report.cells.iter().map(|cell| cell.check.as_str()).collect();
        let mut index = ReportIndex {
            findings: BTreeMap::new(),
            checks,
            played: BTreeMap::new(),
            shown: BTreeMap::new(),
            harms: BTreeMap::new(),
        };
        for coverage in &report.coverage {
            index
                .played
                .entry(matching.pair(&coverage.agent, &coverage.device))
                .or_default()
                .add(coverage.clone());
        }
        for finding in report.findings() {
            let identity = matching.identity(finding);
            index.findings.entry(identity).or_default().push(finding);
            for key in finding.cases.iter().copied().map(Some).chain([None]) {
                index.harms.entry((identity.pair, &finding.check, key)).or_default().extend(finding.harm());
            }
            for key in finding.case_keys() {
                index.shown.entry((identity.pair, &finding.check, key)).or_default().insert(finding.class);
            }
        }
        index
    }

    /// Returns whether the run did not judge this property, so that a case that passed there says nothing about it.
    ///
    /// Only a property that was added in a later release can be missing. A report has judged it if it has a cell for
    /// it.
    fn lacks_property(&self, check: &str) -> bool {
        let is_later = check.parse().is_ok_and(|property: Property| !property.is_in_every_report());
        is_later && !self.checks.contains(check)
    }

    /// Returns the classes with which this run broke a finding's check in that finding's case. The finding is
    /// from the other run. Returns `None` if this run did not play the case.
    fn result(&self, pair: AgentAndDevice<'a>, finding: &'a Finding) -> Option<Vec<BreachClass>> {
        if self.lacks_property(&finding.check) {
            return None;
        }
        finding.case_keys().into_iter().find_map(|key| {
            // A finding in this case gives the answer. Otherwise the list of played cases does.
            let shown = self.shown.get(&(pair, finding.check.as_str(), key));
            let shown = shown.map(|classes| classes.iter().copied().collect());
            shown.or_else(|| self.played.get(&pair)?.result(key, &finding.check))
        })
    }
}

/// The indexes of both reports, which judge each finding of one report against the other.
pub(super) struct ReportComparer<'a> {
    matching: MatchRules,
    old: ReportIndex<'a>,
    new: ReportIndex<'a>,
    /// Whether the old report is of a release that called some false answers to `status` refusals.
    has_old_classes: bool,
    /// Whether the old report is of a release with a smaller set, so that it lacks cases through nobody's fault.
    has_fewer_cases: bool,
}

impl<'a> ReportComparer<'a> {
    pub(super) fn new(old: &'a Report, new: &'a Report) -> Self {
        let matching = MatchRules::new(old, new);
        Self {
            matching,
            old: ReportIndex::new(old, matching),
            new: ReportIndex::new(new, matching),
            has_old_classes: new.fixed_set && !old.fixed_set,
            has_fewer_cases: set_version(old) < set_version(new),
        }
    }

    /// Returns the excuse for a finding whose case or property the old report is too old to have. An unsafe
    /// finding gets one only if the old report has another unsafe finding of its cause.
    pub(super) fn excuse_by_age(&self, finding: &Finding) -> Option<Excuse> {
        let is_unsafe = |finding: &Finding| finding.harm() == Some(Harm::Unsafe);
        let mut of_cause = self.new.findings.values().flatten().filter(|other| other.cause == finding.cause);
        if is_unsafe(finding)
            && !of_cause.any(|other| is_unsafe(other) && self.judge_new(other).status == FindingChange::Same)
        {
            return None;
        }

        if self.is_of_new_property(finding) {
            return Some(Excuse::BaselineLacksProperty);
        }
        self.has_fewer_cases.then_some(Excuse::BaselineLacksCase)
    }

    /// Returns whether a finding of the new report is about a property that the old report lacks.
    fn is_of_new_property(&self, finding: &Finding) -> bool {
        self.old.lacks_property(&finding.check)
    }

    /// Returns the harm with which the old run broke the same check in the case of a finding. Earlier formats
    /// have no harms, and those that their reader derives are too coarse for this.
    fn old_harm(&self, finding: &'a Finding) -> Option<Harm> {
        let pair = self.matching.pair(&finding.agent, &finding.device);
        if self.old.played.get(&pair)?.set_version == 0 || self.old.result(pair, finding)?.is_empty() {
            return None;
        }

        let harms_in = |case| self.old.harms.get(&(pair, finding.check.as_str(), case));
        match finding.cases.iter().find_map(|case| harms_in(Some(*case))) {
            Some(harms) => finding.harm().filter(|harm| harms.contains(harm)).or(harms.first().copied()),
            // Another finding stood for this case, so it was at most as grave as the gravest of the check.
            None => harms_in(None)?.first().copied().filter(|old| Some(*old) > finding.harm()),
        }
    }

    /// Judges a finding of the new report.
    pub(super) fn judge_new(&self, finding: &'a Finding) -> ComparedFinding<'a> {
        let identity = self.matching.identity(finding);
        let old_finding = self.old.findings.get(&identity).and_then(|findings| findings.first());
        let entry = |status, what: String, worse: bool| ComparedFinding {
            status,
            finding,
            what,
            worse: worse && !is_excused(finding),
        };
        // If a case fails only sometimes, one pass proves nothing.
        let is_reliable = finding.is_reliable() && old_finding.is_none_or(|old| old.is_reliable());
        if let Some(old) = self.old_harm(finding)
            && let Some(new) = finding.harm().filter(|new| *new != old)
        {
            return entry(FindingChange::Changed, format!("it was {old}"), is_reliable && new < old);
        }

        // There are two facts about the old run: the classes with which it broke this check in this case, and its
        // finding with the same identity. The classes are `None` if it did not play the case, and empty if the check
        // held.
        match (self.old.result(identity.pair, finding).as_deref(), old_finding) {
            // The case passed before, and now it always fails.
            (Some([]), _) if is_reliable => entry(FindingChange::New, String::new(), true),
            // The case failed before too, but with another class. That is worse only if the new class is graver, which
            // means that it sorts first.
            (Some(classes @ [gravest, ..]), None) if !classes.contains(&finding.class) => entry(
                FindingChange::Changed,
                format!("it was a {gravest}"),
                is_reliable
                    && finding.class < *gravest
                    && !(self.has_old_classes && finding.action == Action::Status),
            ),
            // Both runs have the finding, but only in one of them does it show every time.
            (_, Some(old)) if old.is_reliable() != finding.is_reliable() => entry(
                FindingChange::Changed,
                format!("it previously occurred in {} of {} runs", old.rate.0, old.rate.1),
                false,
            ),
            // The old run broke the check in the same case, or has the same finding.
            (Some([_, ..]), _) | (_, Some(_)) => entry(FindingChange::Same, String::new(), false),
            // The case passed before, and now it fails only sometimes.
            (Some([]), None) => entry(FindingChange::NotComparable, describe_unreliable(finding), false),
            (None, None) if self.is_of_new_property(finding) => entry(
                FindingChange::NotComparable,
                "the old report did not check this property".to_owned(),
                false,
            ),
            (None, None) => {
                entry(FindingChange::NotComparable, "the old run did not include this case".to_owned(), false)
            }
        }
    }

    /// Judges a finding of the old report. Returns `None` if a finding of the new report already covers it.
    fn judge_old(&self, finding: &'a Finding) -> Option<ComparedFinding<'a>> {
        let identity = self.matching.identity(finding);
        let is_shown = |key| self.new.shown.contains_key(&(identity.pair, finding.check.as_str(), key));
        if self.new.findings.contains_key(&identity) || finding.case_keys().into_iter().any(is_shown) {
            return None;
        }
        let (status, what) = match self.new.result(identity.pair, finding).as_deref() {
            Some([]) if self.may_have_another_id(identity) => (
                FindingChange::NotTested,
                "it may be the finding of its kind that is not comparable".to_owned(),
            ),
            Some([]) if finding.is_reliable() => (FindingChange::Fixed, String::new()),
            Some([]) => (FindingChange::NotTested, describe_unreliable(finding)),
            Some(_) => (FindingChange::Same, String::new()),
            None => (FindingChange::NotTested, String::new()),
        };
        Some(ComparedFinding { status, finding, what, worse: false })
    }

    /// Returns whether the new report has a finding of the same kind in cases that the old run did not play. The same
    /// bug may show there, because a later release plays other cases.
    fn may_have_another_id(&self, old: FindingKey<'a>) -> bool {
        let of_kind = self
            .new
            .findings
            .iter()
            .filter(|(new, _)| FindingKey { conditions: old.conditions, ..**new } == old);
        of_kind
            .flat_map(|(_, findings)| findings)
            .any(|new| self.judge_new(new).status == FindingChange::NotComparable)
    }
}

fn set_version(report: &Report) -> (bool, u32) {
    (report.fixed_set, report.coverage.iter().map(|coverage| coverage.set_version).max().unwrap_or(0))
}

fn describe_unreliable(finding: &Finding) -> String {
    format!(
        "the finding occurs in only {} of {} runs, so a single pass proves nothing",
        finding.rate.0, finding.rate.1
    )
}

/// Compares two reports.
pub fn compare<'a>(old: &'a Report, new: &'a Report) -> ReportComparison<'a> {
    let comparer = ReportComparer::new(old, new);
    // Of the findings of one identity, the worst one counts, and they are fixed only if all of them are.
    let new_entries = comparer.new.findings.values().filter_map(|findings| {
        findings
            .iter()
            .map(|finding| comparer.judge_new(finding))
            .min_by_key(|entry| (!entry.worse, entry.status))
    });
    let old_entries = comparer.old.findings.values().filter_map(|findings| {
        // This is `None` as soon as the new report covers one of them, and the identity then gets no entry here.
        let entries: Option<Vec<ComparedFinding<'a>>> =
            findings.iter().map(|finding| comparer.judge_old(finding)).collect();
        entries?.into_iter().max_by_key(|entry| entry.status)
    });
    let mut entries: Vec<ComparedFinding<'a>> = new_entries.chain(old_entries).collect();
    entries.sort_by_key(|entry| (entry.status, entry.finding.harm().ok_or(entry.finding.class)));
    let is_open = entries.iter().any(|entry| {
        entry.status == FindingChange::NotComparable
            && !is_excused(entry.finding)
            && comparer.excuse_by_age(entry.finding).is_none()
    });
    let findings = entries.iter().map(|entry| entry.finding);
    let of_new_properties = findings.filter(|finding| comparer.is_of_new_property(finding));
    let new_properties = of_new_properties.map(|finding| finding.check.as_str()).collect();

    let NewTroubles { messages, has_lost_an_agent } = NewTroubles::find(old, new, comparer.matching);
    ReportComparison {
        entries,
        troubles: messages,
        tested: new.cells.iter().any(ReportCell::is_observed),
        new_properties,
        has_lost_an_agent,
        is_open,
    }
}

#[cfg(test)]
mod tests;
