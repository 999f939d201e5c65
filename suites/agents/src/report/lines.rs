//! Collects what the runs have reached of the sources of their agents.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::execution::discovery::AgentUnderTest;
use crate::model::source_report::{ReachGap, SourceCoverage, UnknownCoverage, UnreachedLine};
use crate::report::Report;
use crate::search::pair::TestPair;

/// Adds the coverage, and the changed lines that no case has reached.
pub(super) fn add(pairs: &[TestPair], report: &mut Report) {
    let tested = pairs.iter().filter(|pair| pair.extent.alias_of().is_none());
    let subjects = BTreeMap::from_iter(tested.map(|pair| (pair.subject.agent.to_string(), &*pair.subject)));
    let mut files: BTreeMap<&str, SourceCoverage> = BTreeMap::new();
    for (label, subject) in &subjects {
        if let Some(Err(reason)) = &subject.lines {
            report.unknown_coverage.push(UnknownCoverage { agent: label.clone(), reason: reason.clone() });
        }
        let Some(agent) = subject.followed() else { continue };
        for (file_index, file) in agent.sources.files().enumerate() {
            let is_library = file_index > 0;
            let coverage = file.to_coverage(is_library);
            let total = files.entry(&file.path).or_insert_with(|| coverage.clone());
            total.agents.push(label.clone());
            // The aliases of an agent are copies of one template.
            for (index, (merged, statement)) in
                total.statements.iter_mut().zip(coverage.statements).enumerate()
            {
                merged.ran |= statement.ran;
                for (merged_branch, was_taken) in merged.branches.iter_mut().zip(statement.branches) {
                    *merged_branch |= was_taken;
                }
                merged.changed |=
                    agent.change.as_ref().is_some_and(|change| change.changed.contains(&file.point(index)));
            }
        }
    }
    report.unreached = unreached_by_all(subjects.values().copied());
    report.sources = files.into_values().collect();
}

/// Returns the changed lines that none of these agents has reached. Several agents may load the same library.
fn unreached_by_all<'a>(subjects: impl Iterator<Item = &'a AgentUnderTest>) -> Vec<UnreachedLine> {
    let gaps = Vec::from_iter(subjects.map(|subject| (subject, unreached(subject))));
    let mut common = BTreeSet::new();
    for line in gaps.iter().flat_map(|(_, lines)| lines) {
        // An agent that never ran the line has not taken its branches either.
        let never_ran = UnreachedLine { gap: ReachGap::NeverRan, ..line.clone() };
        let is_unreached = gaps.iter().all(|(subject, lines)| {
            !is_compared_in(subject, &line.path) || lines.contains(line) || lines.contains(&never_ran)
        });
        if is_unreached {
            common.insert(line.clone());
        }
    }
    common.into_iter().collect()
}

/// Returns whether an agent has a change whose lines are followed, and this file is one of its sources.
fn is_compared_in(subject: &AgentUnderTest, path: &str) -> bool {
    let Some(agent) = subject.followed() else { return false };
    agent.change.is_some() && agent.sources.files().any(|file| file.path == path)
}

/// Returns the changed lines that one agent has not reached. If its files differ and cannot be followed, it is one entry for all.
fn unreached(subject: &AgentUnderTest) -> BTreeSet<UnreachedLine> {
    let Some(earlier) = &subject.earlier else { return BTreeSet::new() };
    if let Some(change) = subject.followed().and_then(|agent| agent.change.as_ref()) {
        return change.unreached().cloned().chain(changed_unfollowed_files(subject, earlier)).collect();
    }
    if subject.fingerprint().checksum_without_name() == earlier.fingerprint().checksum_without_name() {
        return BTreeSet::new();
    }
    let Some(program) = subject.agent.program() else { return BTreeSet::new() };
    let path = subject.agent.with_source_paths(program.display().to_string());
    [UnreachedLine { path, line: 1, gap: ReachGap::NotFollowed, text: String::new() }].into()
}

/// Returns an entry for each changed file whose lines are not followed, such as a package or a helper.
fn changed_unfollowed_files(subject: &AgentUnderTest, earlier: &AgentUnderTest) -> Vec<UnreachedLine> {
    let named = earlier.fingerprint().files().map(|(file, sum)| (file.file_name(), sum));
    let old_files = BTreeSet::from_iter(named);
    let followed = subject.followed().into_iter().flat_map(|agent| agent.sources.files());
    let followed = BTreeSet::from_iter(followed.map(|file| real_path(&file.path)));

    let changed =
        subject.fingerprint().files().filter(|(file, sum)| !old_files.contains(&(file.file_name(), *sum)));
    changed
        .map(|(file, _)| subject.agent.with_source_paths(file.display().to_string()))
        .filter(|path| !followed.contains(&real_path(path)))
        .map(|path| UnreachedLine { path, line: 1, gap: ReachGap::NotFollowed, text: String::new() })
        .collect()
}

fn real_path(path: &str) -> PathBuf {
    std::fs::canonicalize(path).unwrap_or_else(|_| path.into())
}
