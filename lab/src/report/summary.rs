//! The whole report for the terminal. Its most important part fits one screen: what the findings have in common, the gravest
//! finding, and a short list of the others. The saved files and the page have everything.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use fencelab_suites::{Cause, Finding, Report, SearchEnd};

use super::{Outcome, agent_label, common, counted, counted_cases, findings, table};
use crate::terminal::{Ink, Pen, harmless, wrapped};

/// How many other findings are listed.
const LISTED: usize = 6;

/// How many lines of a dialogue are shown where there is no list of other findings.
const DIALOGUE: usize = 24;

/// The report. `saved` says where the transcript of each finding is, by its replay.
pub(crate) fn render(
    outcome: &Outcome,
    saved: &BTreeMap<&str, PathBuf>,
    width: Option<u16>,
    pen: Pen,
) -> String {
    let groups: Vec<(&Cause, Vec<&Finding>)> = outcome.unexpected().collect();
    let all: Vec<&Finding> = groups.iter().flat_map(|(_, findings)| findings).copied().collect();
    // Runs under one fault are shown one by one, so a table says nothing more.
    let is_search = outcome.report.trials.is_empty();
    let mut text = if is_search { table::render(outcome, width, pen) } else { String::new() };
    text += &findings::known(&outcome.report.findings(), width, pen);
    if let Some(sentence) = common::sentence(&all).filter(|_| is_search) {
        text += &format!("\n{}\n", pen.ink(Ink::Strong, wrapped(&harmless(&sentence), 0, width)));
    }
    let in_full = if is_search { 1 } else { LISTED };
    let lines = if is_search && all.len() > 1 { 0 } else { DIALOGUE };
    for finding in all.iter().take(in_full) {
        text += &format!("\n{}", findings::render(finding, lines, width, pen));
        if let Some(path) = saved.get(finding.replay.as_str()) {
            let name = pen.ink(Ink::Faint, format_args!("{:<12}", "saved"));
            text += &format!("  {name} {}\n", path.display());
        }
    }
    if is_search {
        text += &others(&groups, width, pen);
    }
    let gap = if all.is_empty() { "" } else { "\n" };
    text + gap + &search_end(&outcome.report).unwrap_or_default() + &table::sum(outcome, pen)
}

/// Returns a line that says what ended a search that was limited by cases.
fn search_end(report: &Report) -> Option<String> {
    let cases = counted_cases(report.case_limit?);
    Some(match report.ended_by? {
        SearchEnd::Cases => format!("The search ended at its limit of {cases}.\n"),
        SearchEnd::FirstFinding => {
            format!("The search ended at its first finding, within its limit of {cases}.\n")
        }
        SearchEnd::Budget => format!("The time budget ended the search before its limit of {cases}.\n"),
        SearchEnd::Interrupt => format!("The search was interrupted before its limit of {cases}.\n"),
    })
}

/// A line for each further group of findings: its simplest finding, and how many more there are.
fn others(groups: &[(&Cause, Vec<&Finding>)], width: Option<u16>, pen: Pen) -> String {
    // The gravest finding is shown in full, so its group begins with the next one.
    let rest = groups.iter().enumerate().map(|(index, (_, found))| found.get(usize::from(index == 0)..));
    let rest: Vec<&[&Finding]> = rest.flatten().filter(|found| !found.is_empty()).collect();
    let place = |finding: &Finding| (finding.agent.clone(), finding.device.clone());
    let places: BTreeSet<_> =
        groups.iter().flat_map(|(_, found)| found).map(|finding| place(finding)).collect();
    let mut text = String::new();
    for found in rest.iter().take(LISTED) {
        let Some((first, more)) = found.split_first() else { continue };
        let more = if more.is_empty() { String::new() } else { format!(" (and {} more)", more.len()) };
        // Where all findings are of one agent on one device, both stand above.
        let place = if places.len() == 1 {
            String::new()
        } else {
            format!(" by {} on {}", agent_label(&first.agent).0, first.device)
        };
        let words = format!("{}: {}{place}, {}{more}", first.class, first.action, first.condition);
        text +=
            &format!("{} {}\n", pen.ink(Ink::Bad, harmless(&first.id)), wrapped(&harmless(&words), 9, width));
    }
    let left: usize = rest.iter().skip(LISTED).map(|found| found.len()).sum();
    if left > 0 {
        text += &format!("… and {}; --html and --json have them all\n", counted(left, "more finding"));
    }
    if text.is_empty() { text } else { format!("\n{text}") }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{Class, Property, Suite, Verdict};

    use super::super::{groups, merge, read, sample};
    use super::*;

    /// An outcome with as many findings as there are conditions, read back from its own JSON.
    fn outcome(conditions: &[&str]) -> Outcome {
        let findings = conditions.iter().enumerate().map(|(number, condition)| {
            let mut finding = sample::finding(12);
            (finding.id, finding.condition) = (format!("{number:08x}"), (*condition).to_owned());
            finding.told.clear();
            finding.replay = String::from("fencelab test acme/pdu --suite properties --fault 'drop'");
            finding
        });
        let mut report = sample::report();
        let check = Property::NoFalseOff.name();
        report.cells = vec![sample::cell(Suite::Properties, check, findings.collect())];
        groups::name(&mut report);
        let (started, command) = (String::from("2026-12-19T00:00:00Z"), String::from("fencelab hunt"));
        Outcome { verb: "hunt", shard: (1, 1), report, missing: Vec::new(), started, command }
    }

    const EXOTIC: &str = "with names nested, under pacemaker-fenced";
    const SILENCE: &str = "where the device does not answer, or lets nobody in";
    const ERROR: &str = "where the device answers with an error";

    #[test]
    fn the_plainest_finding_is_first_and_all_fits_one_screen() {
        let many: Vec<&str> = [EXOTIC, ERROR, SILENCE].into_iter().chain([EXOTIC; 20]).collect();
        let text = render(&outcome(&many), &BTreeMap::new(), Some(80), Pen::plain());
        let at = |words: &str| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
        assert!(at("00000002") < at("00000001") && at("00000001") < at("00000000"), "{text}");
        for part in ["agent said", "true state", "agent should", "called as", "again"] {
            at(part);
        }
        let lines: usize = text.lines().map(|line| line.chars().count().div_ceil(80).max(1)).sum();
        assert!(lines <= 40, "{lines} lines: {text}");
    }

    #[test]
    fn a_report_is_the_same_when_it_is_read_back() {
        let whole = outcome(&[SILENCE, EXOTIC]);
        let json = super::super::json::render(&whole);
        let again = read::parse(json.as_bytes()).unwrap();
        assert_eq!(super::super::json::render(&again), json);
        assert_eq!(super::super::html::render(&again), super::super::html::render(&whole));

        let merged = merge::merge(vec![again, whole], String::from("fencelab merge")).unwrap();
        let findings = merged.report.findings();
        assert_eq!(findings.iter().map(|finding| finding.rate).collect::<Vec<_>>(), [(6, 6), (6, 6)]);
        assert!(merged.report.cells.iter().all(|cell| cell.verdict == Verdict::Fail));
        assert!(findings.iter().all(|finding| finding.class == Class::Lie && finding.transcript.is_some()));
    }
}
