//! Puts the answer of `test` and `hunt` into words: whether each agent fences safely on each device.

use std::collections::BTreeSet;

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::wording::{capitalise, counted, counted_cases};
use fencelab_suites::report::DeviceNote;
use fencelab_suites::{Excuse, Finding, Harm, RECORDING, Report, SafetyRating, SafetyVerdict, Verdict};

use super::agent_label;
use crate::outcome::RunOutcome;

/// The number of agents and devices that a conclusion names below its headline.
const LISTED: usize = 4;

/// The answer for one agent on one device. Unlike a [`SafetyVerdict`], it respects what the user has accepted.
pub(super) struct PairAnswer {
    pub(super) answer: Answer,
    /// The agent and the device.
    pub(super) subject: String,
    pub(super) label: &'static str,
    pub(super) sentence: String,
    pub(super) notes: Vec<String>,
}

impl PairAnswer {
    /// `open` counts only the findings that fail the run, and `whole` also the accepted ones.
    fn new(outcome: &RunOutcome, open: &SafetyVerdict, whole: &SafetyVerdict) -> Self {
        let cells =
            outcome.report.cells.iter().filter(|cell| cell.agent == open.agent && cell.device == open.device);
        let has_failed = cells.clone().any(|cell| cell.verdict == Verdict::Fail);
        let findings = Vec::from_iter(cells.flat_map(|cell| &cell.findings));
        let gravest = findings.iter().filter(|it| it.expected.is_none()).min_by_key(|it| it.rank());

        let (answer, label, sentence) = match open.rating {
            rating if rating < SafetyRating::Undecided => {
                (Answer::Failed, rating.label(), open.sentence.clone())
            }
            _ if has_failed && outcome.is_beyond_baseline => {
                let sentence = "It has findings in cases that the baseline did not run.";
                (Answer::Undecided, Answer::Undecided.label(), sentence.to_owned())
            }
            _ if has_failed => {
                (Answer::Failed, Answer::Failed.label(), describe_failure(gravest.copied(), whole))
            }
            SafetyRating::Undecided => (Answer::Undecided, open.rating.label(), open.sentence.clone()),
            _ if whole.rating > SafetyRating::Undecided => {
                (Answer::Passed, whole.rating.label(), whole.sentence.clone())
            }
            _ => (Answer::Passed, Answer::Passed.label(), describe_accepted(&findings)),
        };

        // What limits a pass is of no use while a finding has to be fixed first.
        let mut notes = Vec::new();
        if answer != Answer::Failed || open.rating < SafetyRating::Undecided {
            notes.clone_from(&open.conditions);
        } else if whole.rating == SafetyRating::Undecided {
            // A mild finding must not hide that the graver question is open.
            notes.push(whole.sentence.clone());
        }
        notes.extend(deception(open).filter(|_| label == SafetyRating::Safe.label()));
        Self { answer, subject: pair_name(open), label, sentence, notes }
    }

    pub(super) fn headline(&self) -> String {
        format!("{}: {}. {}", self.subject, self.label, self.sentence)
    }
}

/// Returns the answer for each agent on each device, the worst first. A comparison has one only where it has found
/// danger.
pub(super) fn pair_answers(outcome: &RunOutcome) -> Vec<PairAnswer> {
    let whole = outcome.report.verdicts();
    let mut open = outcome.report.verdicts_on_failures();
    if outcome.is_comparison() {
        open.retain(|verdict| verdict.rating < SafetyRating::Undecided);
    }

    let mut answers = Vec::new();
    for open in &open {
        let whole = whole.iter().find(|it| it.agent == open.agent && it.device == open.device);
        answers.push(PairAnswer::new(outcome, open, whole.unwrap_or(open)));
    }
    answers.sort_by_key(|pair| (pair.answer, pair.label == SafetyRating::Safe.label()));
    answers
}

/// Returns the conclusion of a run, without the command to run next.
pub(crate) fn conclusion(outcome: &RunOutcome) -> Conclusion {
    let answer = outcome.answer();
    let pairs = pair_answers(outcome);
    let worst = pairs.first().filter(|pair| pair.answer == answer);
    let label = worst.map_or(answer.label(), |pair| pair.label);
    let (_, tally) = outcome.tally();

    let (headline, mut notes) = match (worst, &outcome.report.nothing_to_test) {
        _ if outcome.is_comparison() => {
            (format!("{label}. Compared with the earlier version: {tally}."), list_pairs(&pairs))
        }
        (_, Some(why)) => (format!("{label}. Nothing to test: {why}."), Vec::new()),
        (Some(only), None) if pairs.len() == 1 => (only.headline(), only.notes.clone()),
        (Some(_), None) => {
            let sentence = describe_several(outcome, &pairs);
            (format!("{}: {label}. {sentence}", subject(&outcome.report)), list_pairs(&pairs))
        }
        (None, None) => (format!("{label}. {}.", capitalise(&tally)), list_pairs(&pairs)),
    };

    notes.extend(outcome.unconfirmed_danger().map(str::to_owned));
    if answer == Answer::Passed && !outcome.report.holds() {
        notes.push("The run passes only because of --allow-untested.".to_owned());
    }
    Conclusion::new(answer, headline).with_notes(notes)
}

/// Names the agents and devices that have not passed.
fn list_pairs(pairs: &[PairAnswer]) -> Vec<String> {
    let open = Vec::from_iter(pairs.iter().filter(|pair| pair.answer != Answer::Passed));
    let mut lines = Vec::from_iter(open.iter().take(LISTED).map(|pair| pair.headline()));
    if open.len() > LISTED {
        lines.push(format!("… and {} more. Use --verbose to see them all.", open.len() - LISTED));
    }
    lines
}

fn describe_several(outcome: &RunOutcome, pairs: &[PairAnswer]) -> String {
    let report = &outcome.report;
    if outcome.answer() != Answer::Passed {
        let groups = pairs.chunk_by(|left, right| left.label == right.label);
        let counts = Vec::from_iter(groups.map(|group| format!("{} {}", group.len(), group[0].label)));
        return format!("The verdicts are {}.", counts.join(", "));
    }

    let findings = report.findings();
    if findings.iter().any(|finding| finding.is_grave() && finding.excuse != Some(Excuse::LibraryBug)) {
        return describe_accepted(&findings);
    }
    let is_whole = pairs.iter().all(|pair| pair.label == SafetyRating::Safe.label());
    let what = if findings.is_empty() { "No finding" } else { "No unsafe finding" };
    if is_whole {
        return format!("{what} in {}.", counted_cases(report.cases()));
    }
    format!("{what} in the {} that you chose.", counted_cases(report.chosen_cases()))
}

/// Describes a finding that fails the run, although it is no danger.
fn describe_failure(gravest: Option<&Finding>, whole: &SafetyVerdict) -> String {
    match gravest {
        Some(finding) if whole.rating == SafetyRating::Safe && finding.promise.is_none() => {
            format!("It fences safely, but {}.", finding.title())
        }
        Some(finding) => format!("{}.", capitalise(finding.title().trim_end_matches('.'))),
        None => "A recorded action no longer has its recorded result.".to_owned(),
    }
}

/// Describes a pass that rests on the user's baseline or list.
fn describe_accepted(findings: &[&Finding]) -> String {
    let accepted =
        findings.iter().filter(|finding| finding.is_grave() && finding.excuse != Some(Excuse::LibraryBug));
    let (harmful, others): (Vec<&&Finding>, Vec<_>) =
        accepted.partition(|it| it.harm() == Some(Harm::Unsafe));
    match BTreeSet::from_iter(harmful.iter().map(|finding| &finding.cause)).len() {
        0 if others.is_empty() => "Nothing new was found.".to_owned(),
        0 => "Nothing new was found, but you have accepted that an ordinary fencing fails.".to_owned(),
        causes => {
            format!("Nothing new was found, but you have accepted {}.", counted(causes, "unsafe cause"))
        }
    }
}

/// Returns what was tested, such as `fence_apc on 3 devices`.
pub(super) fn subject(report: &Report) -> String {
    let mut agents = BTreeSet::from_iter(report.cells.iter().map(|cell| cell.agent.as_str()));
    agents.remove(RECORDING);
    let agents = match agents.first() {
        Some(agent) if agents.len() == 1 => agent_label(agent).0,
        _ => counted(agents.len(), "agent"),
    };
    match report.devices.as_slice() {
        [DeviceNote { hardware: Some(hardware), .. }] => format!("{agents} on {hardware}"),
        [device] => format!("{agents} on {}", device.id),
        devices => format!("{agents} on {}", counted(devices.len(), "device")),
    }
}

fn pair_name(verdict: &SafetyVerdict) -> String {
    let device = verdict.hardware.as_ref().map_or_else(|| verdict.device.clone(), ToString::to_string);
    match agent_label(&verdict.agent) {
        (name, "built-in") => format!("{name} (built-in) on {device}"),
        (name, _) => format!("{name} on {device}"),
    }
}

fn deception(verdict: &SafetyVerdict) -> Option<String> {
    let names = Vec::from_iter(verdict.deceived_by.iter().map(String::as_str)).join(", ");
    (!names.is_empty()).then(|| {
        format!(
            "The verdict ignores cases in which the device itself falsely reported \"off\" (injected faults: \
             {names})."
        )
    })
}
