//! Renders the runs of `test --fault` for the terminal: what the agent was asked, what it did, and what
//! happened to the plug.

use fencelab_common::conclusion::Answer;
use fencelab_common::terminal::{TermPainter, TextRole, harmless};
use fencelab_common::wording::counted;
use fencelab_suites::{CheckResult, FaultRun, Finding, ObservationGap, SubjectKind};

use crate::dialogue::{self, DialogueLine};
use crate::outcome::RunOutcome;
use crate::verb::show;

/// The number of runs, and of last lines of the agent's output, that are shown without `--verbose`.
const LISTED: usize = 4;
const OUTPUT_LINES: usize = 5;

/// Renders every run that is not shown as a finding. Only `verbose` shows the dialogues.
pub(crate) fn render(outcome: &RunOutcome, verbose: bool, pen: TermPainter) -> String {
    let report = &outcome.report;
    let findings = report.findings();
    let is_finding_of = |trial: &FaultRun, finding: &Finding| {
        (&trial.agent, &trial.device, trial.action) == (&finding.agent, &finding.device, finding.action)
            && finding.expected.is_none()
            // A finding is shown without the faults that it does not need, and that is another run.
            && (&trial.fault, &trial.power) == (&finding.fault, &finding.power)
    };
    let others =
        report.trials.iter().filter(|trial| !findings.iter().any(|finding| is_finding_of(trial, finding)));
    let others = Vec::from_iter(others);
    if verbose || report.trials.len() == 1 {
        let (subject, answer) = (report.subject_kind(), outcome.answer());
        return others.iter().map(|trial| render_run(trial, subject, answer, verbose, pen)).collect();
    }

    let mut text = String::from_iter(others.iter().take(LISTED).map(|trial| render_briefly(trial, pen)));
    if others.len() > LISTED {
        text += &format!("… and {}.\n", counted(others.len() - LISTED, "more run"));
    }
    text
}

/// Renders one of several runs in two lines.
fn render_briefly(trial: &FaultRun, pen: TermPainter) -> String {
    let result = format!("{}; {}", ending(trial), trial.timeline.describe());
    format!("{}\n  {}\n", pen.paint(TextRole::Strong, title(trial)), harmless(&result))
}

fn ending(trial: &FaultRun) -> String {
    format!("{} after {:.1} s", trial.said.exit, trial.took.as_secs_f64())
}

fn title(trial: &FaultRun) -> String {
    let fault = match trial.fault.as_str() {
        "" => "without a fault".to_owned(),
        fault => format!("with the fault `{fault}`"),
    };
    harmless(&format!(
        "{} on {}: `{}` of plug {}, which starts {}, {fault}",
        trial.agent,
        trial.device,
        trial.action,
        trial.plugs.join(","),
        trial.power
    ))
}

fn render_run(
    trial: &FaultRun,
    subject: SubjectKind,
    answer: Answer,
    verbose: bool,
    pen: TermPainter,
) -> String {
    let mut text = format!("{}\n", pen.paint(TextRole::Strong, title(trial)));
    if let Some(transcript) = trial.transcript.as_ref().filter(|_| verbose) {
        text += &render_dialogue(&dialogue::lines(&transcript.events), subject, pen);
    }
    let mut field = |name: &str, value: &str| {
        if !value.is_empty() {
            text +=
                &format!("  {} {}\n", pen.paint(TextRole::Faint, format_args!("{name:<8}")), harmless(value));
        }
    };
    field("called", &trial.call.command.join(" "));
    field("stdin", &trial.call.stdin.join(" "));
    field("ended", &ending(trial));
    let output = trial.said.stdout.lines().chain(trial.said.stderr.lines());
    let output = Vec::from_iter(output.filter(|line| !line.trim().is_empty()));
    let skipped = if verbose { 0 } else { output.len().saturating_sub(OUTPUT_LINES) };
    for line in &output[skipped..] {
        field("wrote", line);
    }
    field("plugs", &trial.timeline.describe());
    for fault in &trial.idle_faults {
        field("fault", &format!("`{fault}` was never triggered in this run"));
    }
    for (name, verdict) in verdicts(trial, answer) {
        field(name, &verdict);
    }
    text + "\n"
}

/// Renders the dialogue. A line that is repeated without an answer is shown once.
fn render_dialogue(lines: &[DialogueLine], subject: SubjectKind, pen: TermPainter) -> String {
    let is_repetition = |line: &DialogueLine, next: &DialogueLine| {
        line.side.is_some() && (line.side, &line.text) == (next.side, &next.text)
    };
    let mut text = String::new();
    for same in lines.chunk_by(is_repetition) {
        let [first, more @ ..] = same else { continue };
        text += &show::render_line(pen, subject, first);
        if let Some(last) = more.last() {
            let words = format!("repeated {} more times, until {:.3} s", more.len(), last.at.as_secs_f64());
            text += &format!("{:>22} {}\n", "·", pen.paint(TextRole::Faint, words));
        }
    }
    text
}

/// Returns a line for each property that passed or failed, with its evidence, and one for those that were not observed.
fn verdicts(trial: &FaultRun, answer: Answer) -> Vec<(&'static str, String)> {
    let failed = if answer == Answer::Passed { "accepted" } else { "failed" };
    let mut lines = Vec::new();
    let mut not_exercised = Vec::new();
    for (property, result) in &trial.verdicts {
        match result {
            CheckResult::Held(evidence) => lines.push(("passed", format!("{property}: {evidence}"))),
            CheckResult::Broken(breach) => {
                // In a comparison, an improvement is a difference too.
                let name = if breach.class.is_failure() { failed } else { "differed" };
                lines.push((name, format!("{property}: {}", breach.evidence)));
            }
            CheckResult::NotObserved(ObservationGap::DeviceLied(how)) => {
                lines.push(("", format!("{property} was not observed: {how}")))
            }
            CheckResult::NotObserved(ObservationGap::NotExercised(_) | ObservationGap::Invented { .. }) => {
                not_exercised.push(property.name())
            }
        }
    }
    lines.sort_by_key(|(name, _)| name.is_empty());
    if !not_exercised.is_empty() {
        lines.push(("", format!("not observed: {}", not_exercised.join(", "))));
    }
    lines
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_common::terminal::ColorChoice;
    use fencelab_transcript::Side;

    use super::*;

    #[test]
    fn a_request_that_nobody_answers_is_shown_once() {
        let line = |at, side, text: &str| DialogueLine {
            at: Duration::from_secs(at),
            session: 1,
            side: Some(side),
            screen: None,
            text: text.to_owned(),
            claims: None,
            power: None,
        };
        let lines = [
            line(0, Side::Agent, "Get"),
            line(1, Side::Agent, "Get"),
            line(2, Side::Agent, "Get"),
            line(3, Side::Device, "Get"),
        ];
        let text = render_dialogue(&lines, SubjectKind::Agent, TermPainter::stdout(ColorChoice::Never));
        assert_eq!(text.lines().count(), 3, "{text}");
        assert!(text.contains("repeated 2 more times, until 2.000 s"), "{text}");
    }
}
