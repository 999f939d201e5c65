//! Answers for each agent on each device whether it fences safely. A known bug of the agent's library is not held against the agent.

use std::collections::BTreeSet;

use fencelab_devices::fault::FaultKind;
use serde::{Deserialize, Serialize};

use crate::check::advice;
use crate::model::cell::ReportCell;
use crate::model::coverage::CaseCoverage;
use crate::model::excuse::Excuse;
use crate::model::finding::Finding;
use crate::model::harm::Harm;
use crate::model::promise::CommandPromise;
use crate::model::property::Property;
use crate::model::suite::Suite;
use crate::report::{HardwareRun, Report};

/// The number of conditions that the sentence of a verdict names.
const NAMED_CONDITIONS: usize = 2;

/// Whether an agent fences safely on a device. The worst answer sorts first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Safety {
    /// It has an unsafe finding.
    Unsafe,
    /// An ordinary `off` or `reboot` fails on the healthy device.
    CannotFence,
    /// It has no unsafe finding, but the run has not tried enough.
    Undecided,
    /// It has fenced, and has no unsafe finding in the complete set.
    Safe,
}

/// The verdict on an agent. It divides [`Safety::Unsafe`] by how real the condition is. The worst one sorts first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SafetyRating {
    /// It is unsafe under a condition that is documented for its device, or was seen there.
    Unsafe,
    /// It is unsafe only under conditions without such a source.
    PossiblyUnsafe,
    /// See [`Safety::CannotFence`].
    CannotFence,
    /// See [`Safety::Undecided`].
    Undecided,
    /// It has no unsafe finding in the cases that the user chose, which are too few to call it safe.
    NoFinding,
    /// See [`Safety::Safe`].
    Safe,
}

impl SafetyRating {
    /// Returns the verdict in a word or two.
    pub fn label(self) -> &'static str {
        match self {
            SafetyRating::Unsafe => "UNSAFE",
            SafetyRating::PossiblyUnsafe => "POSSIBLY UNSAFE",
            SafetyRating::CannotFence => "CANNOT FENCE",
            SafetyRating::Undecided => "UNDECIDED",
            SafetyRating::NoFinding => "PASSED",
            SafetyRating::Safe => "SAFE",
        }
    }

    fn safety(self) -> Safety {
        match self {
            Self::Unsafe | Self::PossiblyUnsafe => Safety::Unsafe,
            Self::CannotFence => Safety::CannotFence,
            Self::Undecided | Self::NoFinding => Safety::Undecided,
            Self::Safe => Safety::Safe,
        }
    }
}

/// Why a run without a grave finding cannot call an agent safe.
enum SafetyGap {
    /// The user has asked a smaller question, and the run has answered it.
    Narrowed,
    /// The draft has only this plug.
    OnlyPlug(String),
    /// The run has not answered its question, for this reason.
    Open(&'static str),
}

/// The answer for one agent on one device.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct SafetyVerdict {
    /// The label of the agent.
    pub agent: String,
    /// `vendor/model`.
    pub device: String,
    /// What was really tested, if `device` is only its model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hardware: Option<HardwareRun>,
    /// The answer on which scripts rely. It counts a possibly unsafe agent as unsafe.
    pub safety: Safety,
    /// The answer that people are shown.
    pub rating: SafetyRating,
    /// The reason, in one sentence.
    pub sentence: String,
    /// What limits the answer, such as faults that were not tried. Each entry is one or two sentences.
    #[serde(default)]
    pub conditions: Vec<String>,
    /// The gravest harm of its findings.
    pub harm: Option<Harm>,
    /// The faults and shapes under which the device made the agent report a running node as off.
    pub deceived_by: BTreeSet<String>,
}

impl Report {
    /// Returns the answer for each agent on each device, the worst first. Findings that the user has accepted count too.
    pub fn verdicts(&self) -> Vec<SafetyVerdict> {
        self.verdicts_on(|finding| !matches!(finding.excuse, Some(Excuse::LibraryBug | Excuse::ToolBug)))
    }

    /// Like [`Self::verdicts`], but counts only the findings that fail the run.
    pub fn verdicts_on_failures(&self) -> Vec<SafetyVerdict> {
        self.verdicts_on(|finding| finding.expected.is_none())
    }

    /// Returns the number of cases that the user of a narrowed run has chosen.
    pub fn chosen_cases(&self) -> u64 {
        chosen_cases(self.cells.iter())
    }

    fn verdicts_on(&self, counts: fn(&Finding) -> bool) -> Vec<SafetyVerdict> {
        let of_agents = self.cells.iter().filter(|cell| cell.agent != crate::model::suite::RECORDING);
        let pairs = BTreeSet::from_iter(of_agents.map(|cell| (cell.agent.as_str(), cell.device.as_str())));

        let mut verdicts =
            Vec::from_iter(pairs.into_iter().map(|(agent, device)| self.verdict(agent, device, counts)));
        verdicts.sort_by_key(|verdict| verdict.rating);
        verdicts
    }

    fn verdict(&self, agent: &str, device: &str, counts: fn(&Finding) -> bool) -> SafetyVerdict {
        let cells =
            Vec::from_iter(self.cells.iter().filter(|cell| cell.agent == agent && cell.device == device));
        let coverage = self.coverage.iter().find(|it| it.agent == agent && it.device == device);
        let mut findings = Vec::from_iter(cells.iter().flat_map(|cell| &cell.findings));
        findings.retain(|finding| finding.harm().is_some() && counts(finding));
        findings.sort_by_cached_key(|finding| finding.rank());
        let gravest = findings.first().copied();
        let harm = gravest.and_then(Finding::harm);

        let mut conditions = Vec::new();
        let (rating, sentence) = if findings.iter().any(|finding| finding.is_unsafe_with_source()) {
            (SafetyRating::Unsafe, describe_unsafe(&findings))
        } else if harm == Some(Harm::Unsafe) {
            conditions.push("This device is not known to do that.".to_owned());
            (SafetyRating::PossiblyUnsafe, describe_unsafe(&findings))
        } else if let Some(finding) = findings.iter().find(|finding| finding.prevents_fencing()) {
            (SafetyRating::CannotFence, describe_failure(finding))
        } else {
            match self.gap(&cells, coverage, counts) {
                Some(SafetyGap::Narrowed) => (SafetyRating::NoFinding, describe_narrowed(&cells, gravest)),
                Some(SafetyGap::OnlyPlug(plug)) => {
                    conditions.extend(SECOND_PLUG_ADVICE.map(str::to_owned));
                    (SafetyRating::Undecided, describe_only_plug(&plug))
                }
                Some(SafetyGap::Open(gap)) => {
                    (SafetyRating::Undecided, format!("Nothing dangerous was found, but {gap}."))
                }
                None => (SafetyRating::Safe, describe_safe(gravest, coverage)),
            }
        };

        let hardware = self.hardware(device).cloned();
        if rating == SafetyRating::Safe {
            conditions.extend(coverage.into_iter().flat_map(conditions_of_safety));
            conditions.extend(hardware.iter().map(HardwareRun::describe_scope));
        }
        if rating >= SafetyRating::Undecided {
            conditions.extend(coverage.into_iter().flat_map(untried_parts));
        }

        let note = self.devices.iter().find(|note| note.id == device);
        conditions.extend(note.and_then(|note| describe_copies(device, &note.copies)));

        SafetyVerdict {
            agent: agent.to_owned(),
            device: device.to_owned(),
            hardware,
            safety: rating.safety(),
            rating,
            sentence,
            conditions,
            harm,
            deceived_by: coverage.map(|coverage| coverage.deceived_by.clone()).unwrap_or_default(),
        }
    }

    fn is_unsafe_anywhere(&self, agent: &str, counts: fn(&Finding) -> bool) -> bool {
        let cells = self.cells.iter().filter(|cell| cell.agent == agent);
        cells.flat_map(|cell| &cell.findings).any(|finding| is_unsafe(finding) && counts(finding))
    }

    /// Returns why the run cannot call an agent safe.
    fn gap(
        &self,
        cells: &[&ReportCell],
        coverage: Option<&CaseCoverage>,
        counts: fn(&Finding) -> bool,
    ) -> Option<SafetyGap> {
        let cell_of = |property: Property| cells.iter().find(|cell| cell.check == property.name());
        // A user's own command may be one that switches on.
        let is_command = coverage.is_some_and(|it| it.promise.is_some());
        let has_fenced = cell_of(if is_command { Property::EveryAction } else { Property::NoFalseOff })
            .is_some_and(|cell| cell.is_observed());
        let hardware = cells.first().and_then(|cell| self.hardware(&cell.device));
        let is_complete = self.fixed_set && coverage.is_some_and(CaseCoverage::is_complete);
        let is_whole = match hardware {
            Some(run) => !run.narrowed,
            None => is_complete && coverage.is_some_and(|it| !it.narrowed),
        } && cell_of(Property::SameBehaviour).is_none();
        let only_plug = coverage.filter(|it| it.second_plug.is_none()).and_then(|it| it.only_plug.clone());

        let reason = if hardware.is_some_and(|run| run.judged < run.planned) {
            "not all cases of the plan were judged"
        } else if !is_complete && (self.is_interrupted() || self.has_ended_early()) {
            "the run ended before all cases were judged"
        } else if is_whole && let Some(plug) = only_plug {
            return Some(SafetyGap::OnlyPlug(plug));
        } else if is_whole
            && coverage.is_some_and(|it| it.shared > 0 && self.is_unsafe_anywhere(&it.agent, counts))
        {
            "some cases were run only on other devices, and it is unsafe on one of those"
        } else if is_whole && coverage.is_some_and(lacks_unknown_state) {
            "the draft cannot show a state that is neither on nor off, which many agents take for off"
        } else if is_whole && coverage.is_some_and(lacks_refusal) {
            "the draft cannot refuse a power command, which is all that a command with --no-wait must notice"
        } else if is_whole && !has_fenced && is_command {
            "no case has shown that the command works"
        } else if is_whole && !has_fenced {
            "no case has shown that the agent fences"
        } else if !self.troubles.is_empty() || !self.not_observed.is_empty() {
            "not everything could be tested"
        } else if !self.cells.iter().any(ReportCell::is_observed) {
            "no case could be judged"
        } else {
            // Whatever else cuts a run short is a limit that the user has set, such as --cases or --suite.
            return (!is_whole).then_some(SafetyGap::Narrowed);
        };
        Some(SafetyGap::Open(reason))
    }
}

/// Returns whether the main check for a false "off" could not be run. With `--no-wait`, no state counts.
fn lacks_unknown_state(coverage: &CaseCoverage) -> bool {
    coverage.left_out_faults.contains(FaultKind::StateUnknown.entry().name)
        && coverage.promise != Some(CommandPromise::Accepted)
}

/// Returns whether the main check of a command that does not wait could not be run.
fn lacks_refusal(coverage: &CaseCoverage) -> bool {
    coverage.left_out_faults.contains(FaultKind::Error(String::new()).entry().name)
        && coverage.promise == Some(CommandPromise::Accepted)
}

const SECOND_PLUG_ADVICE: [&str; 2] = [
    "To test a second plug, record again with `fencelab new --force` and two spare plugs, and without --host-network.",
    "If you have already done that, fencelab cannot find the plug in the agent's requests. Then switch a second plug by \
     hand, and use --plug to test only the recorded one.",
];

fn describe_copies(device: &str, hosts: &[String]) -> Option<String> {
    const NAMED: usize = 8;
    let mut names = hosts.get(..NAMED).unwrap_or(hosts).join(", ");
    names.extend((hosts.len() > NAMED).then(|| format!(" and {} more hosts", hosts.len() - NAMED)));
    (!hosts.is_empty())
        .then(|| format!("The built-in {device} stood in for {names}. Your own device may differ."))
}

fn describe_only_plug(plug: &str) -> String {
    format!(
        "Only plug {plug} could be tested, so it is not known whether the agent switches the plug that it is given."
    )
}

fn describe_narrowed(cells: &[&ReportCell], gravest: Option<&Finding>) -> String {
    let what = if gravest.is_some() { "No unsafe finding" } else { "No finding" };
    match chosen_cases(cells.iter().copied()) {
        1 => format!("{what} in the case that you chose."),
        cases => format!("{what} in the {cases} cases that you chose."),
    }
}

/// Returns the number of cases of the search, which is what `--cases` limits, or else that of the other suites.
fn chosen_cases<'a>(cells: impl Iterator<Item = &'a ReportCell> + Clone) -> u64 {
    match cells.clone().filter(|cell| cell.suite == Suite::Properties).map(|cell| cell.cases).sum() {
        0 => cells.map(|cell| cell.cases).sum(),
        searched => searched,
    }
}

/// Returns what a safe verdict on a draft takes for granted.
fn conditions_of_safety(coverage: &CaseCoverage) -> Vec<String> {
    let mut conditions = Vec::new();
    if coverage.on_draft && coverage.promise.is_none() {
        if coverage.witnessed_plug.is_none() {
            conditions.push("Nobody has confirmed that the intended machine lost power.".to_owned());
        }
        conditions.push(
            "Only the power state was varied. Other values, such as the load in watts, stayed as they were recorded."
                .to_owned(),
        );
    }
    if let Some((only, second)) = coverage.only_plug.as_ref().zip(coverage.second_plug.as_ref()) {
        conditions.push(format!(
            "Only plug {only} was recorded; for plug {second}, `off` sent a different command."
        ));
    }
    conditions
}

/// Returns the kinds of cases and the faults that a draft cannot have.
fn untried_parts(coverage: &CaseCoverage) -> Vec<String> {
    let mut parts = Vec::new();
    if !coverage.left_out.is_empty() && coverage.promise.is_none() {
        let left_out = Vec::from_iter(coverage.left_out.iter().map(|part| part.describe()));
        parts.push(format!("The draft leaves out {}.", left_out.join(", ")));
    }
    if !coverage.left_out_faults.is_empty() {
        let faults = Vec::from_iter(coverage.left_out_faults.iter().map(String::as_str)).join(", ");
        parts.push(format!("The draft has only recorded answers, so these faults were not tried: {faults}."));
    }
    parts
}

fn describe_failure(finding: &Finding) -> String {
    let failure = format!("An ordinary `{}` fails on the healthy device", finding.action);
    if finding.triggers.is_empty() {
        return failure + ".";
    }
    format!("{failure}, {}.", finding.describe_triggers())
}

fn is_unsafe(finding: &Finding) -> bool {
    finding.harm() == Some(Harm::Unsafe)
}

/// Says what an unsafe finding does to a node. A machine that sleeps is not called running.
fn describe_symptom(finding: &Finding) -> &'static str {
    match finding.symptom {
        Some(symptom) if finding.promise.is_none() && !finding.asleep => symptom.describe(),
        _ => advice::symptom(finding),
    }
}

/// Says what the gravest symptom is, and under the condition of each of its causes. If any condition has a source, it names
/// only such ones, because they decide the rating.
fn describe_unsafe(findings: &[&Finding]) -> String {
    let findings = Vec::from_iter(findings.iter().filter(|finding| is_unsafe(finding)));
    let with_source = findings.iter().find(|finding| finding.has_source());
    let Some(gravest) = with_source.or(findings.first()) else { return String::new() };
    let what = describe_symptom(gravest);
    if gravest.triggers.is_empty() && !gravest.has_wrong_system() {
        return format!("It {what}, even on a healthy device.");
    }

    let mut causes = BTreeSet::new();
    let mut conditions: Vec<String> = Vec::new();
    let mut has_more = false;
    for finding in &findings {
        let words = finding.describe_triggers();
        if conditions.contains(&words) {
            continue;
        }
        if describe_symptom(finding) == what
            && finding.has_source() == gravest.has_source()
            && conditions.len() < NAMED_CONDITIONS
            && causes.insert(&finding.cause)
        {
            conditions.push(words);
        } else {
            has_more = true;
        }
    }

    let example = if has_more { ", for example" } else { "" };
    format!("It {what}{example} {}.", conditions.join(", or "))
}

fn describe_safe_command(gravest: Option<&Finding>, promise: CommandPromise) -> String {
    let meaning = match promise {
        CommandPromise::NewState => "The command reports success only when its whole job is done.",
        CommandPromise::Accepted => {
            "The command's success means only that the device has accepted each write. The power was not judged."
        }
    };
    match gravest.filter(|finding| finding.excuse != Some(Excuse::NotPromised)) {
        Some(finding) => {
            format!("The command never reports a false success, but {}.", finding.title())
        }
        None => meaning.to_owned(),
    }
}

fn describe_safe(gravest: Option<&Finding>, coverage: Option<&CaseCoverage>) -> String {
    if let Some(promise) = coverage.and_then(|it| it.promise) {
        return describe_safe_command(gravest, promise);
    }

    // A draft takes the agent's own word for which plug it has switched.
    let lacks_witness = coverage.is_some_and(|it| it.on_draft && it.witnessed_plug.is_none());
    match gravest {
        Some(finding) if finding.harm() == Some(Harm::Unreliable) => {
            format!("It fences safely, but not reliably: {}.", finding.title())
        }
        _ if lacks_witness => {
            "It fences safely as far as the recordings show: it reports off only when the device does."
                .to_owned()
        }
        _ => "It fences safely: it switches the right node, and reports off only when the device does."
            .to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::cell::Verdict;
    use crate::model::condition::Condition;
    use crate::model::harm::Symptom;
    use crate::model::source_report::ConditionBasis;

    fn false_off(fault: &str, basis: ConditionBasis) -> Finding {
        Finding {
            symptom: Some(Symptom::FalseOff),
            triggers: vec![Condition::NoState],
            fault: fault.to_owned(),
            basis: Some(basis),
            ..Finding::for_test()
        }
    }

    fn verdict_on(findings: &[Finding]) -> SafetyVerdict {
        let mut cell = ReportCell::new("a", "my/x", Suite::Properties, Property::NoFalseOff.name());
        cell.findings = findings.to_vec();
        Report { cells: vec![cell], ..Report::default() }.verdicts().remove(0)
    }

    #[test]
    fn an_agent_is_possibly_unsafe_without_a_source_for_its_own_device() {
        for (basis, rating) in [
            (ConditionBasis::Seen, SafetyRating::Unsafe),
            (ConditionBasis::Documented, SafetyRating::Unsafe),
            (ConditionBasis::SeenElsewhere, SafetyRating::PossiblyUnsafe),
            (ConditionBasis::Possible, SafetyRating::PossiblyUnsafe),
        ] {
            let verdict = verdict_on(&[false_off("empty", basis)]);
            assert_eq!((verdict.safety, verdict.rating), (Safety::Unsafe, rating), "{basis:?}");
            assert_eq!(
                verdict.conditions.concat().contains("not known"),
                rating == SafetyRating::PossiblyUnsafe
            );
        }
    }

    #[test]
    fn an_unsafe_verdict_names_only_conditions_with_a_source() {
        let documented = Finding {
            triggers: vec![Condition::NoState, Condition::SeveralPlugs],
            ..false_off("state(busy)", ConditionBasis::Documented)
        };

        let sentence = verdict_on(&[false_off("empty", ConditionBasis::Possible), documented]).sentence;

        assert!(sentence.contains("\"busy\"") && !sentence.contains("empty"), "{sentence}");
    }

    #[test]
    fn a_bug_of_the_library_is_not_held_against_the_agent() {
        let mut finding = false_off("empty", ConditionBasis::Documented);

        finding.set_excuse(Excuse::LibraryBug, None);
        assert_eq!(verdict_on(std::slice::from_ref(&finding)).harm, None);

        finding.set_excuse(Excuse::Listed, None);
        assert_eq!(verdict_on(&[finding]).rating, SafetyRating::Unsafe);
    }

    #[test]
    fn a_draft_with_one_plug_is_safe_only_with_a_second_one() {
        let mut cell = ReportCell::new("a", "my/x", Suite::Properties, Property::NoFalseOff.name());
        cell.verdict = Verdict::Pass;
        let mut coverage = CaseCoverage::new("a", "my/x");
        (coverage.planned, coverage.played, coverage.only_plug) = (1, 1, Some("3".to_owned()));
        let mut report =
            Report { fixed_set: true, cells: vec![cell], coverage: vec![coverage], ..Report::default() };

        let verdict = report.verdicts().remove(0);
        assert_eq!(verdict.safety, Safety::Undecided);
        assert!(verdict.sentence.starts_with("Only plug 3 could be tested"), "{}", verdict.sentence);

        report.coverage[0].second_plug = Some("4".to_owned());
        assert_eq!(report.verdicts()[0].safety, Safety::Safe);
    }

    #[test]
    fn a_draft_without_an_unknown_state_is_not_safe() {
        let mut cell = ReportCell::new("a", "my/x", Suite::Properties, Property::NoFalseOff.name());
        cell.verdict = Verdict::Pass;
        let mut coverage = CaseCoverage::new("a", "my/x");
        (coverage.planned, coverage.played) = (1, 1);
        coverage.left_out_faults.insert("state-unknown".to_owned());
        let report =
            Report { fixed_set: true, cells: vec![cell], coverage: vec![coverage], ..Report::default() };

        assert_eq!(report.verdicts()[0].safety, Safety::Undecided);
    }

    #[test]
    fn a_command_that_does_not_wait_is_safe_only_if_the_draft_can_refuse() {
        for (left_out, expected) in [("error", Safety::Undecided), ("state-unknown", Safety::Safe)] {
            let mut cell = ReportCell::new("a", "my/x", Suite::Properties, Property::EveryAction.name());
            cell.verdict = Verdict::Pass;
            let mut coverage = CaseCoverage::new("a", "my/x");
            (coverage.planned, coverage.played, coverage.promise) = (1, 1, Some(CommandPromise::Accepted));
            coverage.left_out_faults.insert(left_out.to_owned());
            let report =
                Report { fixed_set: true, cells: vec![cell], coverage: vec![coverage], ..Report::default() };

            assert_eq!(report.verdicts()[0].safety, expected, "{left_out}");
        }
    }

    #[test]
    fn only_a_witness_shows_that_an_agent_switches_the_right_node_of_a_draft() {
        let mut coverage = CaseCoverage::new("a", "my/x");
        coverage.on_draft = true;
        assert!(!describe_safe(None, Some(&coverage)).contains("the right node"));

        coverage.witnessed_plug = Some("3".to_owned());
        assert!(describe_safe(None, Some(&coverage)).contains("the right node"));
    }

    #[test]
    fn a_verdict_names_the_state_that_counts_as_off() {
        let sentence = describe_unsafe(&[&false_off("state(suspended)@status", ConditionBasis::Documented)]);
        assert!(sentence.ends_with("reports the state \"suspended\"."), "{sentence}");
    }

    #[test]
    fn a_verdict_does_not_call_a_sleeping_machine_running() {
        let asleep = Finding { asleep: true, ..false_off("state(suspended)", ConditionBasis::Documented) };
        let awake =
            Finding { cause: "C2".to_owned(), ..false_off("state(busy)", ConditionBasis::Documented) };

        assert!(!describe_unsafe(&[&asleep]).contains("running"));
        assert!(!describe_unsafe(&[&awake, &asleep]).contains("sleeps"));
    }

    #[test]
    fn an_agent_that_fails_only_with_arguments_can_fence() {
        let mut failure = Finding {
            symptom: Some(Symptom::Fails),
            check: Property::EveryAction.name().to_owned(),
            power: "on".to_owned(),
            ..Finding::for_test()
        };
        assert!(failure.prevents_fencing());

        failure.triggers.push(Condition::Arguments);
        assert!(!failure.prevents_fencing());
    }
}
