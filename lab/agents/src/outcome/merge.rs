//! Merges the reports of several runs: the shards of one search on many machines, or the same search on
//! several nights.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_common::conclusion::Answer;
use fencelab_suites::model::expected::matches_pattern;
use fencelab_suites::{
    CaseCoverage, Finding, FixedFinding, Report, ReportCell, UntestedPart, UntestedReason, Verdict,
};

use super::{RunOutcome, source_merge};

/// Merges outcomes into one, or returns `None` if there are none. A missing shard counts as a trouble,
/// because its findings are unknown.
pub(crate) fn merge(outcomes: Vec<RunOutcome>, command: String) -> Option<RunOutcome> {
    let missing_parts = missing_parts(&outcomes);
    let sources = source_merge::unite_files(&outcomes);
    let unreached = source_merge::still_unreached(&outcomes, &sources);
    let fixed = still_fixed(&outcomes);
    let allows_untested = outcomes.iter().all(|outcome| outcome.allows_untested) && missing_parts.is_empty();
    let is_beyond_baseline = outcomes.iter().all(|outcome| outcome.answer() != Answer::Failed)
        && outcomes.iter().any(|outcome| outcome.is_beyond_baseline);
    let mut outcomes = outcomes.into_iter();
    let mut merged = RunOutcome { allows_untested, is_beyond_baseline, ..outcomes.next()? };
    for other in outcomes {
        add(&mut merged, other);
    }
    let report = &mut merged.report;
    (report.sources, report.unreached) = (sources, unreached);
    report.mended = fixed;
    forget_what_was_observed(report);
    for message in missing_parts {
        report.add_trouble(UntestedPart::new(UntestedReason::Other, message));
    }
    report.coverage = CaseCoverage::merge(std::mem::take(&mut report.coverage));
    report.group_findings();
    merged.shard = (1, 1);
    merged.command = command;
    Some(merged)
}

/// Returns a text such as `3 of 4 parts are here; part 2 is missing` for each search that lacks a shard.
/// Shards belong to one search if they have the same number of shards and the same seed.
fn missing_parts(outcomes: &[RunOutcome]) -> Vec<String> {
    let mut searches: BTreeMap<(u32, u64), BTreeSet<u32>> = BTreeMap::new();
    for outcome in outcomes {
        let (part, total) = outcome.shard;
        searches.entry((total, outcome.report.seed)).or_default().insert(part);
    }
    let incomplete = searches.into_iter().filter_map(|((total, _), parts)| {
        let missing: Vec<String> =
            (1..=total).filter(|part| !parts.contains(part)).map(|part| part.to_string()).collect();
        let words = match missing.as_slice() {
            [] => return None,
            [one] => format!("part {one} is missing"),
            several => format!("parts {} are missing", several.join(", ")),
        };
        let are = if parts.len() == 1 { "is" } else { "are" };
        Some(format!("{} of {total} parts {are} here; {words}", parts.len()))
    });
    incomplete.collect()
}

/// Returns the expected findings that one run has missed and no other has found.
fn still_fixed(outcomes: &[RunOutcome]) -> Vec<FixedFinding> {
    let mut fixed = Vec::new();
    for outcome in outcomes {
        add_distinct(&mut fixed, outcome.report.mended.clone());
    }
    fixed.retain(|entry| !outcomes.iter().any(|outcome| has_found(outcome, entry)));
    fixed
}

/// Returns whether a run has a finding that this entry of the expected findings has excused.
fn has_found(outcome: &RunOutcome, entry: &FixedFinding) -> bool {
    // A report lacks the conditions of the entry, so its reason stands for them below. Entries may share a
    // reason, so the run's own judgement comes first.
    if outcome.report.mended.contains(entry) {
        return false;
    }
    let fits = |patterns: &str, text: &str| {
        patterns.split_whitespace().any(|pattern| matches_pattern(pattern, text))
    };
    outcome.report.cells.iter().flat_map(|cell| &cell.findings).any(|finding| {
        let file_name = finding.agent.rsplit('/').next().unwrap_or_default();
        finding.expected.as_ref() == Some(&entry.reason)
            && finding.check == entry.check
            && fits(&entry.device, &finding.device)
            && (fits(&entry.agent, &finding.agent) || fits(&entry.agent, file_name))
    })
}

/// Withdraws the complaints about properties that one run has missed, and another has observed.
fn forget_what_was_observed(report: &mut Report) {
    for coverage in &mut report.coverage {
        for missed in std::mem::take(&mut coverage.missed) {
            let is_observed = report.cells.iter().any(|cell| {
                let is_of_pair = cell.agent == coverage.agent && cell.device == coverage.device;
                cell.is_observed() && cell.check == missed.property.name() && (missed.by_all || is_of_pair)
            });
            if is_observed {
                report.not_observed.retain(|message| *message != missed.message);
                report.untested.retain(|part| part.message != missed.message);
            } else {
                coverage.missed.push(missed);
            }
        }
    }
}

fn add(merged: &mut RunOutcome, other: RunOutcome) {
    let report = &mut merged.report;
    report.budget += other.report.budget;
    report.case_limit = report.case_limit.zip(other.report.case_limit).map(|(a, b)| a.saturating_add(b));
    report.ended_by = report.ended_by.max(other.report.ended_by);
    report.took += other.report.took;
    for device in other.report.devices {
        match report.devices.iter_mut().find(|known| known.id == device.id) {
            // Their cells are added up, so they are no longer about one node and one plan.
            Some(known) if known.hardware != device.hardware => known.hardware = None,
            Some(_) => {}
            None => report.devices.push(device),
        }
    }
    let key = |cell: &ReportCell| (cell.agent.clone(), cell.device.clone(), cell.suite, cell.check.clone());
    let cell_indexes: BTreeMap<_, usize> = report.cells.iter().map(key).zip(0..).collect();
    for cell in other.report.cells {
        match cell_indexes.get(&key(&cell)) {
            Some(index) => add_cell(&mut report.cells[*index], cell),
            None => report.cells.push(cell),
        }
    }
    report.coverage.extend(other.report.coverage);
    add_distinct(&mut report.not_observed, other.report.not_observed);
    add_distinct(&mut report.troubles, other.report.troubles);
    add_distinct(&mut report.untested, other.report.untested);
    add_distinct(&mut merged.grave_troubles, other.grave_troubles);
    add_distinct(&mut report.libraries, other.report.libraries);
    add_distinct(&mut report.unknown_coverage, other.report.unknown_coverage);
    report.strict |= other.report.strict;
    add_distinct(&mut report.omitted, other.report.omitted);
    report.nothing_to_test = report.nothing_to_test.take().and(other.report.nothing_to_test);
    add_distinct(&mut merged.missing, other.missing);
    // Times in RFC 3339 with the same zone sort as text.
    if !other.started.is_empty() && other.started < merged.started {
        merged.started = other.started;
    }
}

fn add_distinct<T: PartialEq>(all: &mut Vec<T>, more: Vec<T>) {
    for item in more {
        if !all.contains(&item) {
            all.push(item);
        }
    }
}

fn add_cell(cell: &mut ReportCell, other: ReportCell) {
    cell.cases += other.cases;
    cell.judged += other.judged;
    cell.deceived += other.deceived;
    cell.took += other.took;
    cell.skipped &= other.skipped;
    cell.evidence = cell.evidence.take().or(other.evidence);
    // A cell that failed in one run has failed, and one that was run anywhere was run.
    let gravity = |verdict: &Verdict| match verdict {
        Verdict::Fail => 3,
        Verdict::Expected => 2,
        Verdict::Pass => 1,
        Verdict::NotRun(_) => 0,
    };
    if gravity(&other.verdict) > gravity(&cell.verdict) {
        cell.verdict = other.verdict;
    }
    let key = |finding: &Finding| (finding.id.clone(), finding.harm());
    let finding_indexes: BTreeMap<_, usize> = cell.findings.iter().map(key).zip(0..).collect();
    for finding in other.findings {
        match finding_indexes.get(&key(&finding)) {
            Some(index) => add_finding(&mut cell.findings[*index], finding),
            None => cell.findings.push(finding),
        }
    }
}

/// Merges two instances of a finding, and keeps the simpler case. Their runs are added up only if the case is
/// the same.
fn add_finding(known: &mut Finding, mut other: Finding) {
    // The finding stays unexpected if either run did not expect it.
    if known.expected.is_none() || other.expected.is_none() {
        (known.expected, other.expected) = (None, None);
        (known.excuse, other.excuse) = (None, None);
    }
    if known.replay == other.replay {
        known.rate = (known.rate.0 + other.rate.0, known.rate.1 + other.rate.1);
    } else if other.rank() < known.rank() {
        *known = other;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    const CHECK: &str = "no-false-off";

    #[test]
    fn what_another_run_has_found_is_not_fixed() {
        let entry = |device: &str, reason: &str| FixedFinding {
            agent: String::from("fence_mine"),
            device: device.to_owned(),
            check: CHECK.to_owned(),
            reason: reason.to_owned(),
            place: String::from("expected.toml:1"),
        };
        let mut missed = sample::outcome(CHECK, Vec::new());
        missed.report.mended = vec![entry("acme/*", "stale"), entry("other/*", "stale"), entry("*", "slow")];
        let finding = Finding { expected: Some(String::from("stale")), ..sample::finding(8) };
        let merged = merge(vec![missed, sample::outcome(CHECK, vec![finding])], String::new()).unwrap();
        assert_eq!(merged.report.mended, [entry("other/*", "stale"), entry("*", "slow")]);
    }

    #[test]
    fn a_property_that_another_run_has_observed_is_not_missing() {
        let sentences = [
            "no-false-off was not observed: no case",
            "/opt/fence_mine on acme/pdu: no-false-off was not observed: no case",
            "/opt/fence_mine on other/pdu: no-false-off was not observed: no case",
            "/opt/fence_mine on acme/pdu: the fault drop never acted: no case was played",
        ];
        let missed = || {
            let mut outcome = sample::outcome(CHECK, Vec::new());
            outcome.report.cells[0].verdict = Verdict::NotRun(String::from("no case"));
            outcome.report.not_observed = sentences.map(String::from).to_vec();
            outcome.report.coverage =
                ["acme/pdu", "other/pdu"].map(|device| CaseCoverage::new("/opt/fence_mine", device)).to_vec();
            outcome.report.upgrade();
            outcome
        };
        let missing_with = |other| merge(vec![missed(), other], String::new()).unwrap().report.not_observed;
        assert_eq!(missing_with(missed()), sentences);
        assert_eq!(missing_with(sample::outcome(CHECK, Vec::new())), sentences[2..]);
    }
}
