//! Unites what several reports say about the source of agents: which statements ran, and which changed lines no case
//! reached.

use std::collections::BTreeSet;

use fencelab_suites::{ReachGap, Report, SourceCoverage, UnreachedLine};

use super::RunOutcome;

/// Returns the files of all reports. A statement has run if it has in any of them. Two versions of a file stay apart.
pub(super) fn unite_files(outcomes: &[RunOutcome]) -> Vec<SourceCoverage> {
    let mut all: Vec<SourceCoverage> = Vec::new();
    for file in outcomes.iter().flat_map(|outcome| &outcome.report.sources) {
        let Some(known) = all.iter_mut().find(|known| is_same_file(known, file)) else {
            all.push(file.clone());
            continue;
        };
        known.agents.extend(file.agents.iter().cloned());
        known.agents.sort();
        known.agents.dedup();
        for (known, other) in known.statements.iter_mut().zip(&file.statements) {
            known.ran |= other.ran;
            known.changed |= other.changed;
            known.branches.iter_mut().zip(&other.branches).for_each(|(known, other)| *known |= other);
        }
    }
    all
}

fn is_same_file(left: &SourceCoverage, right: &SourceCoverage) -> bool {
    // Another release may count the statements of the same text differently.
    let shape = |file: &SourceCoverage| {
        file.statements.iter().map(|statement| (statement.line, statement.branches.len())).collect::<Vec<_>>()
    };
    left.path == right.path && left.text == right.text && shape(left) == shape(right)
}

/// Returns the gaps that remain when all reports are taken together. `files` are the united files.
///
/// A gap is a changed line together with what no case has done there, such as running it or making its condition true.
/// It remains if every comparison that covers its file has it, or if the united files still show it.
pub(super) fn still_unreached(outcomes: &[RunOutcome], files: &[SourceCoverage]) -> Vec<UnreachedLine> {
    // Only a comparison with an earlier version lists gaps, so other reports say nothing about them.
    let comparisons: Vec<&Report> =
        outcomes.iter().filter(|outcome| outcome.is_comparison()).map(|outcome| &outcome.report).collect();
    let listed: BTreeSet<&UnreachedLine> = comparisons.iter().flat_map(|report| &report.unreached).collect();

    let mut remaining = Vec::new();
    for line in listed {
        let is_in_every_comparison = comparisons
            .iter()
            .filter(|report| covers_file(report, &line.path))
            .all(|report| report_has_gap(report, line));
        // A report that does not list a gap may still have missed the line, so the coverage is checked too.
        if is_in_every_comparison || coverage_has_gap(files, line) {
            remaining.push(line.clone());
        }
    }
    remaining
}

fn covers_file(report: &Report, path: &str) -> bool {
    report.sources.iter().any(|file| file.path == path)
}

/// Returns whether a report lists this gap, or another one that includes it.
///
/// A line that never ran has not taken its branches either, and a report then lists only `NeverRan`. That entry
/// therefore also stands for `NeverTrue` and `NeverFalse` of the same line.
fn report_has_gap(report: &Report, line: &UnreachedLine) -> bool {
    let is_branch_gap = matches!(line.gap, ReachGap::NeverTrue | ReachGap::NeverFalse);
    report.unreached.iter().any(|listed| {
        let is_same_line = listed.path == line.path && listed.line == line.line && listed.text == line.text;
        let includes_gap = is_branch_gap && listed.gap == ReachGap::NeverRan;
        is_same_line && (listed.gap == line.gap || includes_gap)
    })
}

/// Returns whether a changed statement on this line still has the gap in the united files.
fn coverage_has_gap(files: &[SourceCoverage], line: &UnreachedLine) -> bool {
    let statements = files.iter().filter(|file| file.path == line.path).flat_map(|file| &file.statements);
    let mut changed = statements.filter(|statement| statement.line == line.line && statement.changed);
    changed.any(|statement| match line.gap {
        ReachGap::NeverRan => !statement.ran,
        // A condition has two flags: whether it was ever true, and whether it was ever false.
        ReachGap::NeverTrue => statement.ran && statement.branches.first() == Some(&false),
        ReachGap::NeverFalse => statement.ran && statement.branches.get(1) == Some(&false),
        // The coverage has neither removed lines nor files that cannot be followed.
        ReachGap::RemovedUnseen | ReachGap::NotFollowed => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::{merge, sample};

    fn shard(file: Option<SourceCoverage>, gaps: &[(u32, ReachGap)]) -> RunOutcome {
        let mut outcome = sample::outcome("same-behaviour", Vec::new());
        outcome.report.sources.extend(file);
        outcome.report.unreached = gaps.iter().map(|(line, gap)| sample::unreached(*line, *gap)).collect();
        outcome
    }

    fn merged(shards: Vec<RunOutcome>) -> Report {
        merge::merge(shards, String::new()).unwrap().report
    }

    #[test]
    fn what_ran_in_any_shard_has_run() {
        let mut other = sample::source();
        (other.statements[1].branches, other.statements[2].ran) = (vec![true, false], true);
        other.statements[3].ran = false;
        let later = SourceCoverage { text: "pass\n".to_owned(), ..sample::source() };
        let mut strict = shard(Some(other), &[(2, ReachGap::NeverFalse)]);
        strict.report.strict = true;
        let first = shard(Some(sample::source()), &[(2, ReachGap::NeverTrue), (3, ReachGap::NeverRan)]);
        let report = merged(vec![first, strict]);
        let [file] = report.sources.as_slice() else { panic!("{:?}", report.sources) };
        assert!(file.statements.iter().all(|it| it.ran && !it.branches.contains(&false)), "{file:?}");
        assert!(report.unreached.is_empty() && report.strict && !report.has_failed());

        let versions = vec![shard(Some(sample::source()), &[]), shard(Some(later), &[])];
        assert_eq!(merged(versions).sources.len(), 2);
    }

    #[test]
    fn a_line_stays_unreached_unless_a_comparison_of_its_file_has_reached_it() {
        let removed = (4, ReachGap::RemovedUnseen);
        let mut no_comparison = sample::outcome("no-false-off", Vec::new());
        no_comparison.report.sources.push(sample::source());
        let report = merged(vec![
            shard(Some(sample::source()), &[(2, ReachGap::NeverRan), removed]),
            shard(Some(sample::source()), &[(2, ReachGap::NeverTrue), (3, ReachGap::NeverRan), removed]),
            shard(None, &[]),
            no_comparison,
        ]);
        let gaps: Vec<_> = report.unreached.iter().map(|it| (it.line, it.gap)).collect();
        assert_eq!(gaps, [(2, ReachGap::NeverTrue), (3, ReachGap::NeverRan), removed]);
    }
}
