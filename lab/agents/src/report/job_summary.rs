//! Renders the outcome of a run as Markdown, for the summary of a CI job or a comment on a pull request.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::report::markdown::{self, block, prose, span};
use fencelab_common::wording::{counted, counted_cases};
use fencelab_suites::{BreachClass, Finding, Harm, Report, SourcePlace};

use super::{advice, agent_label, cause_list, differences, place, source_share, unreached};
use crate::outcome::{RunGrade, RunOutcome};

/// How many entries of a section are shown. GitHub takes at most 65,536 characters in a comment.
const LISTED: usize = 15;
/// How many characters of a finding's evidence are shown.
const EVIDENCE_LENGTH: usize = 500;

/// Renders the verdict, the warnings, and the findings by cause.
pub(crate) fn render(outcome: &RunOutcome, conclusion: &Conclusion) -> String {
    let report = &outcome.report;
    let (grade, tally) = outcome.tally();
    // A pass gets the sign of a warning if the change needs a look, or if a danger was accepted.
    let is_unsafe = report.causes.iter().any(|cause| cause.harm == Some(Harm::Unsafe));
    let needs_look = is_unsafe || outcome.is_comparison() && grade != RunGrade::Good;
    let sign = if needs_look { conclusion.answer.min(Answer::Undecided) } else { conclusion.answer }.sign();

    let mut text = format!("## {sign} fencelab: {}\n\n", prose(&tally));
    text += &markdown::conclusion(conclusion);
    text += &format!(
        "Ran {} on {} with {}\n",
        counted_cases(report.cases()),
        counted(report.devices.len(), "device"),
        span(&outcome.command)
    );
    text += &not_tested(report);
    text += &unreached_lines(report);
    text += &for_hardware(outcome);

    // A section is cut short, and excused causes must not push out those that fail the run.
    let mut causes = outcome.harmful_causes();
    causes.sort_by_key(|findings| cause_list::gives_way(findings));
    text += &section(if outcome.is_comparison() { "Worse" } else { "Findings" }, &causes);
    text += &section("Better", &differences::groups(outcome, BreachClass::Improvement));
    text += &section("Changed", &differences::groups(outcome, BreachClass::Change));
    let closing = [source_share::sentences(report), outcome.coverage()];
    text.extend(closing.into_iter().flatten().map(|sentences| format!("\n{}\n", prose(&sentences))));
    text
}

fn not_tested(report: &Report) -> String {
    let omitted =
        report.omitted.iter().map(|omission| format!("{} ({})", omission.agents.join(", "), omission.reason));
    let gaps = report
        .troubles
        .iter()
        .chain(&report.not_observed)
        .chain(report.unrecorded_remarks())
        .chain(&report.nothing_to_test)
        .map(|gap| report.without_agent_folder(gap).to_owned());
    list("Not tested", gaps.chain(omitted).map(|gap| with_details(&gap)).collect())
}

/// Lists the differences for hardware briefly, so that they do not push the failures out of sight.
fn for_hardware(outcome: &RunOutcome) -> String {
    let groups = differences::groups(outcome, BreachClass::CheckOnHardware);
    let entries = groups.iter().filter_map(|group| group.first()).map(|first| {
        format!(
            "{}: {} on {}, {}: {} ({})",
            first.place.as_ref().map_or_else(|| prose(&agent_label(&first.agent).0), location),
            span(first.action.name()),
            prose(&first.device),
            prose(&place::triggers(first)),
            span(&short_evidence(first).replace('\n', " ")),
            span(&first.id)
        )
    });
    list(differences::hardware_title(&outcome.report), entries.collect())
}

fn short_evidence(finding: &Finding) -> String {
    let evidence: String = finding.evidence.chars().take(EVIDENCE_LENGTH).collect();
    if evidence.len() < finding.evidence.len() { evidence + "…" } else { evidence }
}

/// Renders a list under a title. The entries are Markdown, and may have several lines.
fn list(title: &str, entries: Vec<String>) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let items = entries.iter().take(LISTED).map(|entry| format!("- {}\n", entry.replace('\n', "\n  ")));
    format!("\n### {title}\n\n{}{}", items.collect::<String>(), more(entries.len()))
}

/// Renders the first line of a message as prose. Further lines, such as a traceback, keep their layout in a block.
fn with_details(message: &str) -> String {
    match message.trim_end().split_once('\n') {
        Some((first, details)) => format!("{}\n{}", prose(first), block(details)),
        None => prose(message.trim_end()),
    }
}

fn unreached_lines(report: &Report) -> String {
    let entries = report.unreached.iter().map(|line| {
        let source = if line.text.is_empty() {
            String::new()
        } else {
            format!(": {}", span(&place::source_line(&line.text)))
        };
        format!("{} {}{source}", span(&unreached::location(line)), line.gap.describe())
    });
    list(unreached::title(report), entries.collect())
}

fn location(at: &SourcePlace) -> String {
    span(&format!("{}:{}", place::shown_path(&at.path), at.line)) + &prose(&place::surroundings(at))
}

/// Renders a list with the first finding of each group.
fn section(title: &str, groups: &[Vec<&Finding>]) -> String {
    if groups.is_empty() {
        return String::new();
    }
    let mut text = format!("\n### {title}\n");
    for group in groups.iter().take(LISTED) {
        let Some((first, others)) = group.split_first() else { continue };
        let mark = cause_list::mark(group).map(|mark| format!(" ({})", prose(&mark))).unwrap_or_default();
        let others = if others.is_empty() { String::new() } else { format!(" (and {} more)", others.len()) };
        let evidence = short_evidence(first);
        let evidence = if evidence.contains('\n') {
            format!("\n\n{}", block(&evidence))
        } else {
            format!(" {}", span(&evidence))
        };
        let source = first.place.as_ref().map(|at| {
            format!("Decided at {}:\n\n{}\n\n", location(at), block(&place::excerpt(at).join("\n")))
        });
        let what = if first.is_static() {
            prose(&first.title())
        } else {
            format!("{} {}", span(first.action.name()), advice::symptom(first))
        };
        let swallowed = first
            .said
            .swallowed
            .as_ref()
            .map(|it| format!("The agent caught and hid this exception: {}.\n\n", span(it)));
        text += &format!(
            "\n**{}: {what}**{mark}\n\n{} on {}, {}{others}. {} ({}):{evidence}\n\n{}{}{}\n",
            cause_list::grade(group),
            prose(&agent_label(&first.agent).0),
            prose(&first.device),
            prose(&place::triggers(first)),
            span(&first.check),
            first.class,
            swallowed.unwrap_or_default(),
            source.unwrap_or_default(),
            block(&first.replay.to_string())
        );
    }
    text + &more(groups.len())
}

/// Returns a line for the entries of a section that are not shown.
fn more(all: usize) -> String {
    match all.saturating_sub(LISTED) {
        0 => String::new(),
        left => format!("\n… and {left} more. Use `--html` or `--json` to see them all.\n"),
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::ReachGap;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn the_summary_sorts_findings_by_their_weight_and_keeps_text_as_text() {
        let finding = |class: BreachClass, evidence: &str| Finding {
            id: class.to_string(),
            class,
            evidence: evidence.to_owned(),
            options: vec!["<b>names</b>=1".to_owned()],
            condition: "with <b>names</b>=1".to_owned(),
            expected: (!class.is_failure()).then(|| "not worse".to_owned()),
            ..sample::finding(4)
        };
        let findings = vec![
            finding(BreachClass::Change, "it prints\n```\n# x"),
            finding(BreachClass::Improvement, "it works now"),
            finding(BreachClass::CheckOnHardware, "it sends other bytes"),
            Finding { place: Some(sample::place()), ..finding(BreachClass::Refusal, "it fails now") },
            Finding {
                place: Some(SourcePlace { library: true, line: 9, ..sample::place() }),
                expected: Some("it is known".to_owned()),
                ..finding(BreachClass::Crash, "")
            },
        ];
        let mut outcome = sample::outcome("same-behaviour", findings);
        let report = &mut outcome.report;
        report.sources.push(sample::source());
        report.unreached.push(sample::unreached(3, ReachGap::NeverRan));
        report.troubles.push("fence_z wrote:\n    def (:\n    SyntaxError: invalid syntax".to_owned());
        report.troubles.push("fence_x lacks *a module*".to_owned());
        report.omitted.push(fencelab_suites::OmittedAgents {
            reason: "no device".to_owned(),
            agents: vec!["fence_y".to_owned()],
        });
        let text = render(&outcome, &crate::report::answer::conclusion(&outcome));
        let at = |words: &str| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
        let order = [
            "## ✗ fencelab: worse, with 1 new finding, 1 difference to check on hardware, 1 expected \
             finding, 1 improvement, 1 other change, and 1 changed line was not reached\n",
            "- fence_z wrote:\n  ```\n      def (:\n      SyntaxError: invalid syntax\n  ```\n",
            "- `/opt/fence_mine:3` was changed, and never ran: `return \"on\"`\n",
            "### Check on hardware",
            "other bytes",
            "### Worse",
            "fails now",
            "Decided at `/opt/fence_mine:4` in read_state:\n\n```\n  3 |",
            "(expected: it is known)",
            "at `/opt/fence_mine:9` in read_state, in the shared library:",
            "### Better",
            "works now",
            "### Changed\n",
            "\n````\nit prints\n```\n# x\n````\n",
            "\nCoverage of fence_mine: 66 %",
        ];
        assert!(order.map(at).is_sorted() && at("### Not tested") < at("- fence_y (no device)"), "{text}");
        assert!(at("### Not tested") < at(r"lacks \*a module\*") && at(r"with \<b\>names") > 0, "{text}");
    }
}
