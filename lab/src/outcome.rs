//! The result of a run of `test` or `hunt`, and the ways to order, group and merge its findings. `compare` and `report` work on it.

mod completeness;
pub(crate) mod groups;
pub(crate) mod merge;
pub(crate) mod order;
#[cfg(test)]
pub(crate) mod sample;

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{BreachClass, Finding, FindingCause, Property, Report};

use crate::wording::counted;

/// The report of a run of the suites, with the facts about the run that only the program knows.
pub(crate) struct RunOutcome {
    /// The verb that was run: `test` or `hunt`.
    pub(crate) verb: &'static str,
    /// The program that made the report.
    pub(crate) by: String,
    /// The number of this shard, and the number of all shards.
    pub(crate) shard: (u32, u32),
    /// What the suites found.
    pub(crate) report: Report,
    /// External agents that support the devices, but are not installed on this machine.
    pub(crate) missing: Vec<String>,
    /// The wall clock at the start, RFC 3339.
    pub(crate) started: String,
    /// The command line, as it can be typed again.
    pub(crate) command: String,
}

/// The overall grade of a run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RunGrade {
    /// It passes, and everything was observed.
    Good,
    /// It passes, with expected findings or checks that were not observed.
    Partial,
    /// It does not pass.
    Bad,
}

impl RunOutcome {
    /// Returns whether the run has compared agents with their earlier versions.
    pub(crate) fn is_comparison(&self) -> bool {
        self.report.cells.iter().any(|cell| cell.check == Property::SameBehaviour.name())
    }

    /// Returns the grade and the headline of a comparison, such as `2 worse, 1 better`.
    fn comparison_headline(&self) -> Option<(RunGrade, String)> {
        if !self.is_comparison() {
            return None;
        }
        let findings = self.report.findings();
        let count = |class| findings.iter().filter(|finding| finding.class == class).count();
        let worse = self.unexpected_count();
        let first = match worse {
            0 if !self.report.holds() => "not everything could be compared".to_owned(),
            0 if findings.is_empty() => "no differences".to_owned(),
            0 => "nothing is worse".to_owned(),
            _ => format!("{worse} worse"),
        };
        let excused = findings.iter().filter(|it| it.class.is_failure() && it.expected.is_some()).count();
        let others = [
            (excused, "expected"),
            (count(BreachClass::Improvement), "better"),
            (count(BreachClass::Change), "changed"),
        ];
        let others: String = others
            .iter()
            .filter(|(number, _)| *number > 0)
            .map(|(number, what)| format!(", {number} {what}"))
            .collect();
        Some((if self.report.holds() { RunGrade::Good } else { RunGrade::Bad }, first + &others))
    }

    /// Returns every cause with its findings. The gravest cause comes first, and at the same gravity the one
    /// with the most ordinary condition. Within a cause, the simplest finding comes first.
    pub(crate) fn causes(&self) -> impl Iterator<Item = (&FindingCause, Vec<&Finding>)> {
        let mut findings = self.report.findings();
        findings.sort_by_cached_key(|finding| order::rank(finding));
        let mut of_cause: BTreeMap<&str, Vec<&Finding>> = BTreeMap::new();
        for finding in findings {
            of_cause.entry(&finding.cause).or_default().push(finding);
        }
        let with_findings = self
            .report
            .causes
            .iter()
            .map(|cause| (cause, of_cause.remove(cause.id.as_str()).unwrap_or_default()));
        let mut causes: Vec<(&FindingCause, Vec<&Finding>)> = with_findings.collect();
        causes.sort_by_cached_key(|(_, findings)| findings.first().map(|finding| order::rank(finding)));
        causes.into_iter()
    }

    /// Returns the causes that have unexpected findings, with only those findings.
    pub(crate) fn unexpected(&self) -> impl Iterator<Item = (&FindingCause, Vec<&Finding>)> {
        self.causes().filter_map(|(cause, mut findings)| {
            findings.retain(|finding| finding.expected.is_none());
            (!findings.is_empty()).then_some((cause, findings))
        })
    }

    /// Returns the result in a few words. It says that all holds only if everything that applies was observed.
    pub(crate) fn headline(&self) -> (RunGrade, String) {
        let report = &self.report;
        if let Some(headline) = self.comparison_headline() {
            return headline;
        }
        let known = self.expected_count();
        let also_known = if known > 0 { format!(", {known} expected") } else { String::new() };
        match self.unexpected_count() {
            0 if report.holds() && report.nothing_to_test.is_some() => {
                (RunGrade::Good, "nothing to test".to_owned())
            }
            0 if report.holds_in_full() => (RunGrade::Good, "all holds".to_owned()),
            0 if report.holds() && known > 0 => (RunGrade::Partial, counted(known, "expected finding")),
            0 if report.holds() => (RunGrade::Partial, "no findings".to_owned()),
            0 if report.has_failed() => {
                (RunGrade::Bad, format!("a recording does not fit its device{also_known}"))
            }
            0 => (RunGrade::Bad, format!("not everything could be tested{also_known}")),
            found => (RunGrade::Bad, counted(found, "finding") + &also_known),
        }
    }

    /// Returns sentences on whether the complete set was played and on which clock, or `None` if there is nothing to say.
    pub(crate) fn coverage(&self) -> Option<String> {
        let sentences =
            [completeness::describe_set(&self.report), completeness::describe_clock(&self.report)];
        Some(sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")).filter(|text| !text.is_empty())
    }

    /// Returns the files of the libraries that the agents loaded, with one text for each folder.
    pub(crate) fn libraries(&self) -> Vec<String> {
        let mut folders: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for file in self.report.libraries.iter().flat_map(|library| &library.files) {
            let (folder, name) = file.rsplit_once('/').unwrap_or(("", file));
            folders.entry(folder).or_default().insert(name);
        }
        let describe = |(folder, names): (&str, BTreeSet<&str>)| {
            format!("{folder}/{}", names.into_iter().collect::<Vec<_>>().join(", "))
        };
        folders.into_iter().map(describe).collect()
    }

    /// Returns the number of unexpected findings.
    pub(crate) fn unexpected_count(&self) -> usize {
        self.report.findings().iter().filter(|finding| finding.expected.is_none()).count()
    }

    /// Returns the number of expected findings.
    pub(crate) fn expected_count(&self) -> usize {
        self.report.findings().len() - self.unexpected_count()
    }
}
