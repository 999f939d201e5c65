//! Generates docs/safety.md from the reports of a survey.

use serde_json::Value;

use super::records::{Situation, UnsafeBug, UnsafeRecord};
use super::tracker_pages::TrackerPages;
use super::{SurveyedAgent, file_name, items, text};

const METHOD: &str = "\
*Unsafe* means that a running node can count as fenced, or that a wrong node is switched. An agent is counted once, in
the first of these three groups that applies, and only for a condition that is documented for its product or was seen there.
With default options, most bugs still need a failure or an unusual state of the device. A paused, suspended or hibernated
machine counts as running, because it can go on with its old memory; some maintainers see that differently.
For a state such as \"unknown\", the source shows that the device can report it, and not that the node then runs.

*Possibly unsafe* means that only [conditions without such a source](reference/findings.md#how-real-a-condition-is) showed a bug.
*Safe* means that no case of the complete set showed one. Each [workaround](agents/report.md#workarounds) was played.

Each agent was tested on an **emulated** device, and most devices were written from manuals. An agent can behave
differently on your hardware. [`fencelab check`](cluster/README.md) tells you which of these bugs your cluster can meet.
<!-- `cargo xtask campaign safety` generates this page; do not edit it. -->
";

/// The answer for one agent.
#[derive(Clone, Copy, PartialEq)]
enum Rating<'a> {
    Unsafe(Situation),
    PossiblyUnsafe,
    /// The verdict of a report without an unsafe finding.
    Other(&'a str),
}

/// An agent that has a verdict.
struct TestedAgent<'a> {
    name: &'a str,
    version: &'a str,
    report: &'a Value,
    /// Its records, each with its bug.
    records: Vec<(&'a UnsafeBug, &'a UnsafeRecord)>,
}

/// One row of the table of agents.
struct AgentRow<'a> {
    rating: Rating<'a>,
    /// Whether the agent is of the release that the page is about.
    is_counted: bool,
    text: String,
}

/// Returns the page. An agent that has not been played keeps its row of `old_page`.
pub(super) fn render(
    version: &str,
    agents: &[SurveyedAgent],
    (bugs, pages): (&[UnsafeBug], &TrackerPages),
    old_page: &str,
) -> String {
    let row = |agent| match TestedAgent::new(agent, bugs) {
        Some(tested) => Some(tested.row(version, bugs)),
        None => old_row(agent, version, old_page),
    };
    let mut rows = Vec::from_iter(agents.iter().filter_map(row));
    rows.sort_by(|left, right| left.text.cmp(&right.text));

    let mut page = format!("# Which fence agents fence safely?\n\n{}\n\n{METHOD}", summary(version, &rows));
    page += "\n## The bugs\n\nThose of the most used agents come first. A report can be pasted into upstream's tracker.\n";
    page += "\n| | bug | needs | agents | possibly also | |\n| --- | --- | --- | --- | --- | --- |\n";
    page.extend(bugs.iter().enumerate().map(|(index, bug)| bug_row(index + 1, bug, pages)));

    page += "\n## The agents\n\n| agent | device | verdict | why |\n| --- | --- | --- | --- |\n";
    page.extend(rows.into_iter().map(|row| row.text));
    page += &untested(agents);

    page += "\n## Each bug in detail\n\nThe command below each agent shows its bug. The explanations beside the line numbers, and a few \
             titles, are model-labelled: a model wrote them from the agents' source. What follows the name of a document is \
             our reading of it, and no quotation.\n";
    page.extend(bugs.iter().enumerate().map(|(index, bug)| bug_section(index + 1, bug, version)));
    page
}

/// Returns the row that an agent without an unsafe bug has on the old page.
fn old_row<'a>(agent: &SurveyedAgent, version: &str, old_page: &str) -> Option<AgentRow<'a>> {
    old_page.lines().find_map(|line| {
        let cells = Vec::from_iter(line.trim_matches(['|', ' ']).splitn(4, " | "));
        let [name, device, answer, why] = cells[..] else { return None };
        let safety =
            ["safe", "cannot-fence", "undecided"].into_iter().find(|it| it.replace('-', " ") == answer)?;

        agent.names.iter().any(|own| name.split(' ').next() == Some(own)).then(|| AgentRow {
            rating: Rating::Other(safety),
            is_counted: agent.version == version,
            text: format!("| {name} | {device} | {answer} | {why} |\n"),
        })
    })
}

fn summary(version: &str, rows: &[AgentRow<'_>]) -> String {
    let counted = || rows.iter().filter(|row| row.is_counted);
    let count = |rating| counted().filter(|row| row.rating == rating).count();
    format!(
        "**Of {} tested agents of ClusterLabs' fence-agents {version}, {} can be unsafe with their default options, {} more with a\n\
         certain setting, and {} more with a sleeping machine.** Of the others, {} are safe, {} are possibly unsafe, {} cannot\n\
         fence their device, and {} are undecided.",
        counted().count(),
        count(Rating::Unsafe(Situation::Defaults)),
        count(Rating::Unsafe(Situation::Setting)),
        count(Rating::Unsafe(Situation::Sleep)),
        count(Rating::Other("safe")),
        count(Rating::PossiblyUnsafe),
        count(Rating::Other("cannot-fence")),
        count(Rating::Other("undecided")),
    )
}

fn bug_row(number: usize, bug: &UnsafeBug, pages: &TrackerPages) -> String {
    let agents = |has_source: bool| {
        let records = bug.records.iter().filter(|record| record.has_source() == has_source);
        let mut names = Vec::from_iter(records.map(|record| record.agent.as_str()));
        names.dedup();
        names.join(", ")
    };
    let page = pages.get(&bug.title).map(|path| format!("[report]({path})")).unwrap_or_default();
    format!(
        "| [{number}](#bug-{number}) | {}. | {} | {} | {} | {page} |\n",
        cell(&bug.title),
        describe_needs(&bug.records[0]),
        agents(true),
        agents(false),
    )
}

/// Names the settings that a record needs, or else its situation.
fn describe_needs(record: &UnsafeRecord) -> String {
    let mut needs = Vec::from_iter(record.settings.iter().map(|(name, value)| format!("{name}={value}")));
    needs.extend(record.several_plugs.then(|| "several plugs in one call".to_owned()));
    needs.extend(record.needs_wrong_plug().then(|| "a wrong plug".to_owned()));

    if needs.is_empty() { describe_situation(record.situation).to_owned() } else { needs.join(" and ") }
}

fn bug_section(number: usize, bug: &UnsafeBug, version: &str) -> String {
    let mut section = format!("\n### Bug {number}\n\n{}.\n", bug.title);
    for record in &bug.records {
        let release = if record.release == version { String::new() } else { format!(" {}", record.release) };
        section += &format!("\n**{}**{release} on {}: {}.\n\n", record.agent, record.device, record.title);

        let facts = [describe_cause(record), Some(how_real(record)), describe_workaround(record)];
        section.extend(facts.into_iter().flatten().map(|fact| format!("- {fact}\n")));
        section += &format!("\n```sh\n{}\n```\n", record.again);
    }
    section
}

fn describe_cause(record: &UnsafeRecord) -> Option<String> {
    match &record.note {
        Some(note) => Some(format!("`{}`: {}", note.line, note.text)),
        None => Some(format!("The result is decided at `{}`.", record.line.as_ref()?)),
    }
}

fn describe_workaround(record: &UnsafeRecord) -> Option<String> {
    let words = record.workaround.as_ref()?;

    let hint = if record.several_plugs {
        " For two power supplies, put one fence device for each plug into the same fencing level."
    } else if text(&record.workaround_option[1]).starts_with('/') {
        " That is the path on the emulated device; yours may differ."
    } else {
        ""
    };
    Some(format!("To avoid it, {words}.{hint}"))
}

fn how_real(record: &UnsafeRecord) -> String {
    let sources = record.sources.join("; ");
    match record.basis.as_str() {
        "seen" | "documented" if record.needs_only_call() => {
            "The device works as usual, and the call alone shows it.".to_owned()
        }
        "seen" if sources.is_empty() => "The condition was recorded from this product.".to_owned(),
        "seen" => format!("The condition was seen on this product: {sources}."),
        "documented" => format!("The condition is documented: {sources}."),
        _ => "This is merely possible: we know of no source that shows a node of this product to be harmed in this way."
            .to_owned(),
    }
}

fn describe_situation(situation: Situation) -> &'static str {
    match situation {
        Situation::Defaults => "default options",
        Situation::Setting => "a certain setting",
        Situation::Sleep => "a sleeping machine",
    }
}

/// Lists the agents that have no row, and those that have several names.
fn untested(agents: &[SurveyedAgent]) -> String {
    let names = |is_wanted: fn(&SurveyedAgent) -> bool| {
        let names = agents.iter().filter(|agent| is_wanted(agent)).map(|agent| agent.names.join(", "));
        Vec::from_iter(names).join(", ")
    };

    let mut lists = String::new();
    let replayed = names(|agent| !agent.replays.is_empty());
    if !replayed.is_empty() {
        lists += &format!(
            "\n**These agents may have further bugs**, because this build has played only the cases of those that were \
             known: {replayed}.\n"
        );
    }
    let unfinished = names(|agent| agent.has_device && report_with_verdict(agent).is_none());
    if !unfinished.is_empty() {
        lists += &format!(
            "\n**This build has not played these agents.** Their rows are from an earlier one: {unfinished}.\n"
        );
    }
    let without_device = names(|agent| !agent.has_device);
    lists += &format!("\n[Without a device](devices/README.md#agents-without-a-device): {without_device}.\n");

    let aliases = agents.iter().filter(|agent| agent.names.len() > 1).map(|agent| agent.names.join(", "));
    lists + &format!("\nEach of these groups is one program: {}.\n", Vec::from_iter(aliases).join("; "))
}

impl<'a> TestedAgent<'a> {
    fn new(agent: &'a SurveyedAgent, bugs: &'a [UnsafeBug]) -> Option<Self> {
        let report = report_with_verdict(agent)?;
        let name = file_name(&verdict(report)["agent"]);

        let records = bugs.iter().flat_map(|bug| bug.records.iter().map(move |record| (bug, record)));
        let records = records.filter(|(_, record)| record.agent == name).collect();
        Some(TestedAgent { name, version: &agent.version, report, records })
    }

    fn rating(&self) -> Rating<'a> {
        let with_source = self.records.iter().filter(|(_, record)| record.has_source());
        match with_source.map(|(_, record)| record.situation).min() {
            Some(situation) => Rating::Unsafe(situation),
            None if self.records.is_empty() => Rating::Other(text(&verdict(self.report)["safety"])),
            None => Rating::PossiblyUnsafe,
        }
    }

    /// Returns its row. `version` is that of the other agents.
    fn row(&self, version: &str, bugs: &[UnsafeBug]) -> AgentRow<'a> {
        let answer = match self.rating() {
            Rating::Unsafe(situation) => format!("**unsafe** with {}", describe_situation(situation)),
            Rating::PossiblyUnsafe => "possibly unsafe".to_owned(),
            Rating::Other(safety) => safety.replace('-', " "),
        };

        let is_its_bug = |bug: &UnsafeBug| self.records.iter().any(|(own, _)| own.title == bug.title);
        let numbers = (1..).zip(bugs).filter(|(_, bug)| is_its_bug(bug)).map(|(number, _)| number);
        let links = Vec::from_iter(numbers.map(|number| format!("[bug {number}](#bug-{number})")));
        let why = if links.is_empty() { cell(&self.sentence()) } else { links.join(", ") };

        let is_counted = self.version == version;
        let name = if is_counted { self.name.to_owned() } else { format!("{} {}", self.name, self.version) };
        let text = format!("| {name} | {} | {answer} | {why} |\n", text(&verdict(self.report)["device"]));
        AgentRow { rating: self.rating(), is_counted, text }
    }

    fn sentence(&self) -> String {
        let verdict = verdict(self.report);
        let mut sentence = text(&verdict["sentence"]).to_owned();
        if verdict["safety"] == "cannot-fence" {
            // The reason may be a library of this machine, and then others need not meet it.
            let is_plain_off = |it: &&Value| it["action"] == "off" && items(&it["triggers"]).next().is_none();
            let off = items(&self.report["findings"]).find(is_plain_off);
            let crash = off.filter(|finding| finding["place"]["evidence"] == "traceback");
            sentence
                .extend(crash.map(|finding| format!(" `{}`", text(&finding["evidence"]).replace('`', "'"))));
        }
        sentence
    }
}

fn report_with_verdict(agent: &SurveyedAgent) -> Option<&Value> {
    agent.report.iter().chain(&agent.replays).find(|report| verdict(report).is_object())
}

fn cell(words: &str) -> String {
    words.replace('|', "\\|")
}

fn verdict(report: &Value) -> &Value {
    &report["verdicts"][0]
}
