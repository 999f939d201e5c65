//! The result of a run of `test` or `hunt`, and the way to merge several. `report` renders it.

pub(crate) mod completeness;
pub(crate) mod merge;
#[cfg(test)]
pub(crate) mod sample;
mod source_merge;

use std::collections::{BTreeMap, BTreeSet};

use fencelab_common::conclusion::Answer;
use fencelab_common::wording::counted;
use fencelab_suites::{
    BreachClass, Finding, FindingCause, GraveTrouble, Harm, Property, Report, ReportCell, SafetyRating,
    Symptom, TroubleKind,
};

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
    /// Those of its troubles that are more than a warning.
    pub(crate) grave_troubles: Vec<GraveTrouble>,
    /// External agents that support the devices, but are not installed on this machine.
    pub(crate) missing: Vec<String>,
    /// The wall clock at the start, RFC 3339.
    pub(crate) started: String,
    /// The command line, as it can be typed again.
    pub(crate) command: String,
    /// Whether the user lets a comparison pass although parts of it are untested.
    pub(crate) allows_untested: bool,
    /// Whether all findings that would fail the run are mild ones in cases that the baseline did not run.
    pub(crate) is_beyond_baseline: bool,
}

/// The overall grade of a run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RunGrade {
    /// It passes, and everything was observed.
    Good,
    /// Nothing fails it, but it has expected findings, or something was not observed or needs hardware.
    Partial,
    /// It does not pass.
    Bad,
}

impl RunOutcome {
    /// Returns whether the run has passed. Everything that reports on the run goes by this answer.
    pub(crate) fn answer(&self) -> Answer {
        let report = &self.report;
        if report.has_failed() {
            return if self.is_beyond_baseline { Answer::Undecided } else { Answer::Failed };
        }
        if self.allows_untested && self.has_only_warnings() {
            return Answer::Passed;
        }

        // A comparison is not asked whether an agent is safe.
        let has_open_verdict = !self.is_comparison()
            && report.verdicts_on_failures().iter().any(|verdict| verdict.rating == SafetyRating::Undecided);
        if report.holds() && !has_open_verdict { Answer::Passed } else { Answer::Undecided }
    }

    /// Returns whether the run has compared agents with their earlier versions.
    pub(crate) fn is_comparison(&self) -> bool {
        let compares = self.report.cells.iter().any(|cell| cell.check == Property::SameBehaviour.name());
        compares || !self.report.unreached.is_empty()
    }

    /// Returns whether nothing speaks against a change, although parts of it may be untested.
    pub(crate) fn has_only_warnings(&self) -> bool {
        let report = &self.report;
        // Reports before format 1.10 do not list an interruption among the grave troubles.
        !(report.strict || report.has_failed() || report.has_ended_early() || report.is_interrupted())
            && self.grave_troubles.is_empty()
    }

    fn has_trouble(&self, kind: TroubleKind) -> bool {
        self.grave_troubles.iter().any(|trouble| trouble.kind == kind)
    }

    /// Returns the first words of a summary, if the only sign of danger could not be confirmed.
    pub(crate) fn unconfirmed_danger(&self) -> Option<&'static str> {
        let is_confirmed = self.failures().any(|(cause, _)| cause.harm == Some(Harm::Unsafe));
        (self.has_trouble(TroubleKind::PossiblyUnsafe) && !is_confirmed).then_some(
            "Not confirmed: a case was unsafe once, but not when fencelab repeated it. Run the command \
             above to check the case again.",
        )
    }

    /// Returns the grade and the tally of a comparison, such as `nothing is worse, 1 improvement`.
    fn comparison_tally(&self) -> Option<(RunGrade, String)> {
        if !self.is_comparison() {
            return None;
        }
        let report = &self.report;
        let findings = report.findings();
        let count = |class| findings.iter().filter(|finding| finding.class == class).count();
        let to_check_on_hardware = count(BreachClass::CheckOnHardware);
        let unreached = BTreeSet::from_iter(report.unreached.iter().map(|gap| (&gap.path, gap.line))).len();
        let is_slower = findings.iter().any(|finding| finding.symptom == Some(Symptom::Slower));
        let has_doubts = to_check_on_hardware + unreached > 0;
        let has_played = report.cells.iter().any(ReportCell::is_observed);
        let has_compared_all = report.troubles.is_empty()
            && report.not_observed.is_empty()
            && report.unreached.iter().all(|line| report.has_followed(&line.path));
        let is_cut_short = report.coverage.iter().any(|coverage| coverage.played < coverage.planned);

        // The tally consists of the main result, the numbers of the other differences, and a caveat.
        let (result, conjunction) = match self.failure_counts() {
            (0, _) if self.has_trouble(TroubleKind::PossiblyUnsafe) => {
                ("unsafe once, but not confirmed".to_owned(), "and")
            }
            (0, _) if self.has_trouble(TroubleKind::UnusableAgent) => {
                ("an agent is unusable".to_owned(), "and")
            }
            (0, _) if !has_played => ("nothing could be compared".to_owned(), "and"),
            (0, _) if !has_compared_all => ("not everything could be compared".to_owned(), "and"),
            (0, _) if findings.is_empty() => ("no differences".to_owned(), "but"),
            (0, _) if is_slower => ("slower, and nothing else is worse".to_owned(), "but"),
            (0, _) => ("nothing is worse".to_owned(), "but"),
            (worse, causes) => (
                format!("worse, with {}{}", counted(worse, "new finding"), causes_suffix(worse, causes)),
                "and",
            ),
        };
        let excused = findings
            .iter()
            .filter(|finding| finding.class.is_failure() && finding.expected.is_some())
            .count();
        let others = [
            (to_check_on_hardware, "difference", " to check on hardware"),
            (excused, "expected finding", ""),
            (count(BreachClass::Improvement), "improvement", ""),
            (count(BreachClass::Change), "other change", ""),
        ];
        let others: String = others
            .iter()
            .filter(|(number, ..)| *number > 0)
            .map(|(number, noun, rest)| format!(", {}{rest}", counted(*number, noun)))
            .collect();
        let caveat = match unreached {
            0 if is_cut_short && report.holds() => ", but the run is incomplete".to_owned(),
            0 => String::new(),
            1 => format!(", {conjunction} 1 changed line was not reached"),
            _ => format!(", {conjunction} {unreached} changed lines were not reached"),
        };

        let grade = match (report.holds(), has_doubts || is_cut_short || is_slower) {
            (true, false) => RunGrade::Good,
            (true, true) => RunGrade::Partial,
            (false, _) if self.has_only_warnings() => RunGrade::Partial,
            (false, _) => RunGrade::Bad,
        };
        Some((grade, result + &others + &caveat))
    }

    /// Returns every cause with its findings. The gravest cause comes first, and at the same gravity the one
    /// with the most real and ordinary condition. The same holds for the findings of a cause.
    pub(crate) fn causes(&self) -> impl Iterator<Item = (&FindingCause, Vec<&Finding>)> {
        let mut findings = self.report.findings();
        findings.sort_by_cached_key(|finding| finding.rank());
        let mut of_cause: BTreeMap<&str, Vec<&Finding>> = BTreeMap::new();
        for finding in findings {
            of_cause.entry(&finding.cause).or_default().push(finding);
        }
        self.report
            .causes
            .iter()
            .map(move |cause| (cause, of_cause.remove(cause.id.as_str()).unwrap_or_default()))
    }

    /// Returns the findings of each cause that has a harm, whether or not it fails the run.
    pub(crate) fn harmful_causes(&self) -> Vec<Vec<&Finding>> {
        let causes = self.causes().map(|(_, findings)| findings);
        causes.filter(|findings| findings.first().is_some_and(|first| first.class.is_failure())).collect()
    }

    /// Returns the causes that have unexpected findings, with only those findings.
    pub(crate) fn unexpected(&self) -> impl Iterator<Item = (&FindingCause, Vec<&Finding>)> {
        self.causes().filter_map(|(cause, mut findings)| {
            findings.retain(|finding| finding.expected.is_none());
            (!findings.is_empty()).then_some((cause, findings))
        })
    }

    /// Like [`Self::unexpected`], but without the differences that fail only a strict run.
    pub(crate) fn failures(&self) -> impl Iterator<Item = (&FindingCause, Vec<&Finding>)> {
        self.unexpected().filter_map(|(cause, mut findings)| {
            findings.retain(|finding| finding.class.is_failure());
            (!findings.is_empty()).then_some((cause, findings))
        })
    }

    /// Returns the number of unexpected failures, and the number of their causes.
    fn failure_counts(&self) -> (usize, usize) {
        self.failures().fold((0, 0), |(all, causes), (_, findings)| (all + findings.len(), causes + 1))
    }

    /// Counts the findings in a few words. It says "all passed" only if everything that applies was observed.
    pub(crate) fn tally(&self) -> (RunGrade, String) {
        let report = &self.report;
        if let Some(tally) = self.comparison_tally() {
            return tally;
        }
        let expected = self.expected_count();
        let expected_suffix = if expected > 0 { format!(", {expected} expected") } else { String::new() };
        let has_passed = self.answer() == Answer::Passed;
        match self.unexpected_count() {
            0 if has_passed && report.nothing_to_test.is_some() => {
                (RunGrade::Good, "nothing to test".to_owned())
            }
            0 if has_passed && report.holds_in_full() => (RunGrade::Good, "all passed".to_owned()),
            0 if has_passed && expected > 0 => (RunGrade::Partial, counted(expected, "expected finding")),
            0 if has_passed => (RunGrade::Partial, "no findings".to_owned()),
            0 if self.has_trouble(TroubleKind::UnusableAgent) => {
                (RunGrade::Bad, "an agent is unusable".to_owned())
            }
            0 if report.has_failed() => {
                (RunGrade::Bad, format!("a recording does not fit its device{expected_suffix}"))
            }
            0 => (RunGrade::Bad, format!("not everything could be tested{expected_suffix}")),
            found => {
                let (_, causes) = self.failure_counts();
                (RunGrade::Bad, counted(found, "finding") + &causes_suffix(found, causes) + &expected_suffix)
            }
        }
    }

    /// Returns sentences on whether the complete set was played and on which clock, or `None` if there is nothing to say.
    pub(crate) fn coverage(&self) -> Option<String> {
        let sentences =
            [completeness::describe_set(&self.report), completeness::describe_clock(&self.report)];
        let text = sentences.into_iter().flatten().collect::<Vec<_>>().join(" ");
        if text.is_empty() { None } else { Some(text) }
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

/// Returns the number of causes for a tally, unless it is that of the findings.
fn causes_suffix(findings: usize, causes: usize) -> String {
    if causes == findings { String::new() } else { format!(" ({})", counted(causes, "cause")) }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{ReachGap, UntestedPart, UntestedReason};

    use super::*;

    #[test]
    fn a_failure_of_the_machine_is_more_than_a_warning() {
        let mut outcome = sample::outcome("same-behaviour", Vec::new());
        let message = "9 of the cases could not be started".to_owned();
        outcome.report.troubles.push(message.clone());
        assert!(outcome.has_only_warnings(), "the words decide nothing");

        outcome.grave_troubles.push(GraveTrouble {
            kind: TroubleKind::CutShort,
            part: UntestedPart::new(UntestedReason::MachineFailure, message),
            path: None,
            line: None,
        });
        assert!(!outcome.has_only_warnings());
    }

    #[test]
    fn no_differences_stands_alone_only_if_every_changed_line_was_reached() {
        let mut outcome = sample::outcome("same-behaviour", Vec::new());
        assert_eq!(outcome.tally(), (RunGrade::Good, "no differences".to_owned()));
        outcome.report.sources.push(sample::source());
        let gaps = [(2, ReachGap::NeverTrue), (2, ReachGap::RemovedUnseen), (3, ReachGap::NeverRan)];
        outcome.report.unreached = gaps.map(|(line, gap)| sample::unreached(line, gap)).to_vec();
        let words = "no differences, but 2 changed lines were not reached".to_owned();
        assert_eq!(outcome.tally(), (RunGrade::Partial, words.clone()));
        outcome.report.strict = true;
        assert_eq!(outcome.tally(), (RunGrade::Bad, words));
        outcome.report.troubles.push("fence_x does not start".to_owned());
        assert!(outcome.tally().1.starts_with("not everything could be compared, and 2 changed"));
    }

    #[test]
    fn what_needs_hardware_is_counted_apart_from_what_is_worse() {
        let headline = |findings: &[&Finding]| {
            let mut outcome = sample::outcome("same-behaviour", findings.iter().copied().cloned().collect());
            outcome.report.strict = true;
            outcome.tally()
        };
        let lie = sample::finding(4);
        let hardware = Finding { class: BreachClass::CheckOnHardware, ..lie.clone() };
        assert_eq!(
            headline(&[&hardware]),
            (RunGrade::Bad, "nothing is worse, 1 difference to check on hardware".to_owned())
        );
        assert_eq!(
            headline(&[&lie, &lie, &hardware]).1,
            "worse, with 2 new findings (1 cause), 1 difference to check on hardware"
        );
    }
}
