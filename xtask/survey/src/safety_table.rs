//! Renders docs/safety.md.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{ConditionBasis, Harm, SafetyRating};

use crate::agent::{AgentVerdict, SurveyedAgent};
use crate::case_file::{CaseFile, is_crash_on_healthy_device};
use crate::records::{Situation, UnsafeBug, UnsafeRecord};

const METHOD: &str = "\
*Unsafe* means that the agent can report a running node as fenced, or can switch the wrong node. Each agent is counted once, in
the first of the three groups that applies. A bug counts only if a manual or a public report describes its condition for that product.
Even with default options, most bugs need a failure, an unusual state of the device or an unusual site. A paused, suspended or
hibernated machine counts as running, because it can resume with its old memory; some maintainers see that differently.
For a state such as \"unknown\", the source shows only that the device can report the state. It does not show that the node is then running.

*Possibly unsafe* means that the agent has such a bug, but [no source describes its condition](reference/findings.md#how-real-a-condition-is)
for that product. *Safe* means that no case of the complete set showed an unsafe bug.

Each [workaround](agents/report.md#workarounds) was tried in the case that shows its bug. The named node went off there, and no
other did, unless the text says that the workaround only removes the false report or the symptom.

Each agent was tested on an **emulated** device, and most devices were written from manuals. An agent can behave
differently on your hardware. [`fencelab check`](cluster/README.md) tells you which of these bugs your cluster can meet.
<!-- This page is rendered from xtask/known-bugs.jsonl; do not edit it. -->
";

/// One row of the table of agents.
struct AgentRow<'a> {
    agent: &'a SurveyedAgent,
    verdict: AgentVerdict,
    /// The most common situation of its bugs with a source.
    situation: Option<Situation>,
    /// The numbers of its bugs.
    bugs: BTreeSet<usize>,
    /// The devices on which its program is unsafe with a source, for each release.
    unsafe_devices: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

pub(crate) fn render(file: &CaseFile, bugs: &[UnsafeBug<'_>]) -> String {
    let mut agents = Vec::from_iter(file.agents.iter().filter(|agent| agent.in_table));
    agents.sort_by_key(|agent| &agent.name);
    // The agents in C are not unpacked from the newest release, and the installed ones take their place.
    let version = agents.iter().find(|agent| !agent.installed).map_or("", |agent| &agent.release);
    let rows = Vec::from_iter(agents.iter().filter_map(|agent| AgentRow::new(agent, file, bugs)));

    let mut page = format!("# Which fence agents fence safely?\n\n{}\n\n{METHOD}", summary(version, &rows));
    page += "\n## The bugs\n\nThe bugs of the most widely used agents come first. \
             The first few have [reports for upstream's tracker](findings/reports.md).\n";
    page += "\n| | mistake | needs | agents | possibly also |\n| --- | --- | --- | --- | --- |\n";
    page.extend((1..).zip(bugs).map(|(number, bug)| bug_row(number, bug)));

    page += "\n## The agents\n\nEach verdict is about one device. An older release was also tested on other devices. \
             If a row calls the older release unsafe, the newest release may be unsafe on those devices too, and `fencelab check` \
             does not warn about that.\n";
    page += "\n| agent | device | verdict | why |\n| --- | --- | --- | --- |\n";
    page.extend(rows.iter().map(|row| row.render(version)));
    page += &lists_of_agents(&agents);

    page += "\n## Each bug in detail\n\nThe commands below each entry show the bug, one for each agent. The mistakes, the explanations beside the \
             line numbers and a few titles are model-labelled: a model wrote them from the agents' source. What follows the name \
             of a document is our reading of it, and no quotation. *Possibly* means that we know of no source that shows a \
             node of this product to be harmed in this way. If any other entry names no source for its \
             condition, the device works as usual, and the call alone shows the bug.\n";
    page.extend((1..).zip(bugs).map(|(number, bug)| bug_section(number, bug, version)));
    page
}

fn summary(version: &str, rows: &[AgentRow<'_>]) -> String {
    let counted = || rows.iter().filter(|row| row.agent.release == version);
    let unsafe_with = |situation| counted().filter(|row| row.situation == Some(situation)).count();
    let rated = |rating| counted().filter(|row| row.verdict.rating == rating).count();
    format!(
        "**Of {} tested agents of ClusterLabs' fence-agents {version}, {} can be unsafe with their default options, {} more with a\n\
         certain setting, and {} more with a sleeping machine.** Of the others, {} are safe, {} are possibly unsafe, {} cannot\n\
         fence their device, and {} are undecided.",
        counted().count(),
        unsafe_with(Situation::Defaults),
        unsafe_with(Situation::Setting),
        unsafe_with(Situation::Sleep),
        rated(SafetyRating::Safe),
        rated(SafetyRating::PossiblyUnsafe),
        rated(SafetyRating::CannotFence),
        rated(SafetyRating::Undecided),
    )
}

fn bug_row(number: usize, bug: &UnsafeBug<'_>) -> String {
    let agents = |has_source: bool| {
        let records = bug.records.iter().filter(|record| record.case.has_source() == has_source);
        Vec::from_iter(records.map(|record| record.agent.name.as_str())).join(", ")
    };
    format!(
        "| [{number}](#bug-{number}) | {}. | {} | {} | {} |\n",
        cell(&bug.title),
        describe_needs(&bug.records[0]),
        agents(true),
        agents(false),
    )
}

/// Names the settings that a record needs, or else its situation.
fn describe_needs(record: &UnsafeRecord<'_>) -> String {
    let mut needs = Vec::from_iter(record.settings().iter().map(|(name, value)| format!("{name}={value}")));
    needs.extend(record.note.as_ref().and_then(|note| note.needs.clone()));
    needs.extend(record.needs_several_plugs().then(|| "several plugs in one call".to_owned()));
    needs.extend(record.needs_wrong_plug().then(|| "a wrong plug".to_owned()));

    if needs.is_empty() { describe_situation(record.situation()).to_owned() } else { needs.join(" and ") }
}

/// Renders a bug. Agents whose lines have the same explanation share one entry.
fn bug_section(number: usize, bug: &UnsafeBug<'_>, version: &str) -> String {
    let mut section = format!("\n### Bug {number}\n\n{}.\n", bug.title);
    for (_, records) in group_by(&bug.records, |record| record.note.as_ref().map(|note| &note.text)) {
        section += &entry(&records, version);
    }
    section
}

/// Renders the agents that share a cause, and says each fact once.
fn entry(records: &[&UnsafeRecord<'_>], version: &str) -> String {
    let place = |record: &&UnsafeRecord<'_>| {
        let release = describe_release(record.agent, version);
        let possibly = if record.case.has_source() { "" } else { " (possibly)" };
        format!("**{}**{release} on {}{possibly}", record.agent.name, record.case.device)
    };

    let mut text = String::new();
    for (title, alike) in group_by(records.iter().copied(), UnsafeRecord::title) {
        text += &format!("\n{}: {title}.\n", Vec::from_iter(alike.iter().map(place)).join(", "));
    }

    let conditions = shared_facts(records, |record| is_condition_named(record).then(|| how_real(record)));
    let facts = [shared_cause(records), conditions, shared_facts(records, describe_workaround)].concat();
    if !facts.is_empty() {
        text += "\n";
        text.extend(facts.iter().map(|fact| format!("- {fact}\n")));
    }

    let commands = String::from_iter(records.iter().map(|record| format!("{}\n", record.case.replay)));
    text + &format!("\n```sh\n{commands}```\n")
}

/// Returns whether an entry names the source of its condition. The introduction explains the entries that name none.
fn is_condition_named(record: &UnsafeRecord<'_>) -> bool {
    record.case.has_source() && !record.needs_only_call()
}

/// Returns the lines of all records with their common explanation, or each line by itself if there is no explanation.
fn shared_cause(records: &[&UnsafeRecord<'_>]) -> Vec<String> {
    let mut lines = Vec::from_iter(records.iter().filter_map(|record| record.best_line()));
    lines.dedup();

    match &records[0].note {
        Some(note) if !lines.is_empty() => vec![format!("`{}`: {}", lines.join("`, `"), note.text)],
        _ => shared_facts(records, describe_cause),
    }
}

/// Returns each different fact once. A fact that does not hold for all records begins with the names of its agents.
fn shared_facts(records: &[&UnsafeRecord<'_>], fact: fn(&UnsafeRecord<'_>) -> Option<String>) -> Vec<String> {
    let mut facts = Vec::new();
    for (fact, alike) in group_by(records.iter().copied(), fact) {
        let Some(fact) = fact else { continue };
        let names = Vec::from_iter(alike.iter().map(|record| record.agent.name.as_str())).join(", ");
        facts.push(if alike.len() == records.len() { fact } else { format!("{names}: {fact}") });
    }
    facts
}

/// Groups the items that have the same key, in the order in which the keys first appear.
fn group_by<T: Copy, K: PartialEq>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(T) -> K,
) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for item in items {
        let key = key(item);
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

pub(crate) fn describe_cause(record: &UnsafeRecord<'_>) -> Option<String> {
    let line = record.best_line()?;
    Some(match &record.note {
        Some(note) => format!("`{line}`: {}", note.text),
        None => format!("The result is decided at `{line}`."),
    })
}

fn describe_workaround(record: &UnsafeRecord<'_>) -> Option<String> {
    let words = record.case.workaround.as_ref()?;

    let hint = if record.needs_several_plugs() {
        " For two power supplies, put one fence device for each plug into the same fencing level."
    } else if record.case.workaround_option.as_ref().is_some_and(|(_, value)| value.starts_with('/')) {
        " That is the path on the emulated device; yours may differ."
    } else {
        ""
    };
    Some(format!("To avoid it, {words}.{hint}"))
}

pub(crate) fn how_real(record: &UnsafeRecord<'_>) -> String {
    let sources = record.sources().join("; ");
    match record.case.basis {
        _ if !record.case.has_source() => {
            "We know of no source that shows a node of this product to be harmed in this way.".to_owned()
        }
        _ if record.needs_only_call() => "The device works as usual, and the call alone shows it.".to_owned(),
        Some(ConditionBasis::Seen) => "The condition was recorded from this product.".to_owned(),
        _ => format!("The condition is documented: {sources}."),
    }
}

fn describe_situation(situation: Situation) -> &'static str {
    match situation {
        Situation::Defaults => "default options",
        Situation::Setting => "a certain setting",
        Situation::Sleep => "a sleeping machine",
    }
}

/// Returns the release of an agent after a space, unless the page is about that.
fn describe_release(agent: &SurveyedAgent, version: &str) -> String {
    if agent.release == version { String::new() } else { format!(" {}", agent.release) }
}

/// Lists the agents whose row is older, those that have none, and those that have several names.
fn lists_of_agents(agents: &[&SurveyedAgent]) -> String {
    let names = |is_wanted: fn(&SurveyedAgent) -> bool| {
        let wanted = agents.iter().filter(|agent| is_wanted(agent));
        Vec::from_iter(wanted.map(|agent| agent.name.as_str())).join(", ")
    };

    let mut lists = String::new();
    let older = names(|agent| agent.device.is_some() && !agent.has_had_present_set());
    if !older.is_empty() {
        lists += &format!(
            "\n**These agents may have further bugs.** They need a complete run with the present set: {older}.\n"
        );
    }
    let without_device = names(|agent| agent.device.is_none());
    lists += &format!("\n[Without a device](devices/README.md#agents-without-a-device): {without_device}.\n");

    let aliases = agents.iter().filter(|agent| agent.names.len() > 1).map(|agent| agent.names.join(", "));
    lists + &format!("\nEach of these groups is one program: {}.\n", Vec::from_iter(aliases).join("; "))
}

impl<'a> AgentRow<'a> {
    fn new(agent: &'a SurveyedAgent, file: &'a CaseFile, all_bugs: &[UnsafeBug<'_>]) -> Option<Self> {
        let mut row = AgentRow {
            agent,
            verdict: agent.verdict()?,
            situation: None,
            bugs: BTreeSet::new(),
            unsafe_devices: unsafe_devices(&agent.name, file),
        };
        for (number, bug) in (1..).zip(all_bugs) {
            for record in bug.records.iter().filter(|record| record.agent.name == agent.name) {
                row.bugs.insert(number);
                let situation = record.case.has_source().then(|| record.situation());
                row.situation = row.situation.into_iter().chain(situation).min();
            }
        }
        Some(row)
    }

    /// `version` is that of most agents.
    fn render(&self, version: &str) -> String {
        let rating = self.verdict.rating.label().to_lowercase();
        let answer = match self.situation {
            Some(situation) => format!("**{rating}** with {}", describe_situation(situation)),
            None => rating,
        };
        let links = Vec::from_iter(self.bugs.iter().map(|number| format!("[bug {number}](#bug-{number})")));
        let mut why = if links.is_empty() { cell(&self.sentence()) } else { links.join(", ") };
        // The row is about one release on one device, and must not hide a worse result of another.
        if self.verdict.rating != SafetyRating::Unsafe {
            for (release, devices) in &self.unsafe_devices {
                let devices = Vec::from_iter(devices.iter().copied()).join(", ");
                why += &format!("<br>**{release} is unsafe** on {devices}.");
            }
        }

        let device = self.agent.device.as_deref().unwrap_or_default();
        format!(
            "| {}{} | {device} | {answer} | {why} |\n",
            self.agent.name,
            describe_release(self.agent, version)
        )
    }

    fn sentence(&self) -> String {
        // The reason may be a library of this machine, and then others need not meet it.
        let mut crashes = self.agent.cases.iter().filter(|case| is_crash_on_healthy_device(case));
        match crashes.find(|case| case.prevents_fencing()) {
            Some(crash) if self.verdict.rating == SafetyRating::CannotFence => {
                format!("{} `{}`", self.verdict.sentence, crash.evidence.replace('`', "'"))
            }
            _ => self.verdict.sentence.clone(),
        }
    }
}

fn unsafe_devices<'a>(name: &str, file: &'a CaseFile) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
    let mut devices = BTreeMap::<_, BTreeSet<_>>::new();
    for agent in file.agents.iter().filter(|agent| agent.has_name(name)) {
        for case in agent.cases.iter().filter(|case| case.harm() == Some(Harm::Unsafe) && case.has_source()) {
            devices.entry(agent.release.as_str()).or_default().insert(case.device.as_str());
        }
    }
    devices
}

fn cell(words: &str) -> String {
    words.replace('|', "\\|")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::tests::agent;

    #[test]
    fn no_bug_says_a_cause_twice() {
        let file = CaseFile::load().unwrap();
        for bug in crate::records::bugs(&file, &crate::cause_notes::CauseNotes::load().unwrap()) {
            let section = bug_section(1, &bug, "");

            for record in &bug.records {
                assert!(section.contains(&record.case.replay.to_string()), "{section}");
                if let (Some(line), Some(note)) = (record.best_line(), &record.note) {
                    assert!(section.contains(&format!("`{line}`")), "{section}");
                    assert_eq!(section.matches(&format!("`: {}\n", note.text)).count(), 1, "{section}");
                }
            }
        }
    }

    #[test]
    fn a_safe_row_names_the_unsafe_devices_of_another_release() {
        let cases =
            [json!({"device": "v/other"}), json!({"device": "v/guess", "basis": "possible", "triggers": []})];
        let older = SurveyedAgent { release: "0".to_owned(), in_table: false, ..agent(&cases) };
        let file = CaseFile { agents: vec![older, agent(&[])] };

        let row = AgentRow::new(&file.agents[1], &file, &[]).unwrap().render("1");

        assert!(row.starts_with("| fence_a | v/m | safe | "), "{row}");
        assert!(row.ends_with("<br>**0 is unsafe** on v/other. |\n"), "{row}");
    }
}
