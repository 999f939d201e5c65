//! Renders the outcome of a run for the terminal: changed lines that were not reached, the findings, the gravest with its
//! dialogue, and one line of counts at the end. The saved files and the page have all details.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use fencelab_suites::{Finding, FindingCause, Report, SearchEnd};

use super::{agent_label, differences, finding_text, place, similarities, source_share, table, unreached};
use crate::outcome::RunOutcome;
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};
use crate::wording::{counted, counted_cases};

/// How many further causes are listed without `--verbose`.
const LISTED: usize = 12;

/// How many lines of a dialogue are shown.
const DIALOGUE: usize = 24;

/// The options for showing a report in the terminal.
#[derive(Clone, Copy)]
pub(crate) struct SummaryOptions<'a> {
    pub(crate) width: Option<u16>,
    pub(crate) pen: TermPainter,
    /// Whether to show a finding of each cause in full, and the rows and checks without findings.
    pub(crate) verbose: bool,
    /// The command that prints a finding of this report, without the id.
    pub(crate) show_command: Option<&'a str>,
}

/// Renders the report. `saved` has the path of each finding's transcript, by its replay command. `baseline`
/// is the text of the comparison with a baseline.
pub(crate) fn render(
    outcome: &RunOutcome,
    saved: &BTreeMap<&str, PathBuf>,
    baseline: &str,
    view: SummaryOptions<'_>,
) -> String {
    let SummaryOptions { width, pen, verbose, .. } = view;
    let groups: Vec<(&FindingCause, Vec<&Finding>)> = outcome.failures().collect();
    let all: Vec<&Finding> = groups.iter().flat_map(|(_, findings)| findings).copied().collect();
    // Runs under one fault are shown one by one, so lists and tables say nothing more.
    let is_search = outcome.report.trials.is_empty();
    let in_full: Vec<&Finding> = if is_search {
        let firsts = groups.iter().filter_map(|(_, findings)| findings.first().copied());
        firsts.take(if verbose { usize::MAX } else { 1 }).collect()
    } else {
        all.clone()
    };

    let mut parts = vec![unreached::render(&outcome.report, verbose, width, pen)];
    for finding in in_full {
        let mut text = finding_text::render(finding, DIALOGUE, width, pen);
        if let Some(path) = saved.get(finding.replay.as_str()) {
            let name = pen.paint(TextRole::Faint, format_args!("{:<12}", "saved"));
            text += &format!("  {name} {}\n", harmless(&path.display().to_string()));
        }
        parts.push(text);
    }
    if is_search {
        let common = similarities::sentence(&all)
            .map(|sentence| pen.paint(TextRole::Strong, wrap_text(&harmless(&sentence), 0, width)) + "\n");
        parts.push(
            if verbose { String::new() } else { other_causes(&groups, view) } + &common.unwrap_or_default(),
        );
        parts.push(table::render(outcome, verbose, width, pen));
    }
    parts.push(differences::render(outcome, verbose, width, pen));
    parts.push(finding_text::render_expected(&outcome.report.findings(), verbose, width, pen));
    if verbose {
        parts.push(table::checks(outcome, width));
    }
    parts.push(baseline.to_owned());

    let coverage = outcome.coverage().map(|sentence| wrap_text(&sentence, 0, width) + "\n");
    let share = source_share::sentences(&outcome.report)
        .map(|sentence| wrap_text(&harmless(&sentence), 0, width) + "\n");
    let spoilt = spoilt_confirmations(&all).map(|sentence| wrap_text(&harmless(&sentence), 0, width) + "\n");
    let end = [spoilt, share, search_end(&outcome.report), coverage, Some(table::totals_line(outcome, pen))];
    parts.push(table::notes(outcome, width, pen) + &end.into_iter().flatten().collect::<String>());
    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

/// Names the findings whose confirmation was spoilt by load, because most findings are not shown in full.
fn spoilt_confirmations(findings: &[&Finding]) -> Option<String> {
    let spoilt = findings.iter().filter(|finding| finding.spoilt_confirmation.is_some());
    let ids: Vec<&str> = spoilt.map(|finding| finding.id.as_str()).collect();
    if ids.is_empty() {
        return None;
    }

    Some(format!(
        "The machine was too busy to confirm {} in real time. What virtual time has shown still counts. \
         To confirm it, run again on an idle machine.",
        ids.join(", ")
    ))
}

/// Returns a line that says what ended a search that was limited by cases, or a comparison that ended early.
fn search_end(report: &Report) -> Option<String> {
    let ended_by = report.ended_by?;
    let limit = report.case_limit.unwrap_or(0);
    if limit == 0 && ended_by != SearchEnd::Worse {
        return None;
    }
    let cases = counted_cases(limit);
    Some(match ended_by {
        SearchEnd::Cases | SearchEnd::Complete => format!("The search ended at its limit of {cases}.\n"),
        SearchEnd::FirstFinding => {
            format!("The search ended at its first finding, within its limit of {cases}.\n")
        }
        SearchEnd::Worse => {
            String::from("The comparison ended early, because the agent is worse in many cases.\n")
        }
        SearchEnd::Budget => format!("The time budget ended the search before its limit of {cases}.\n"),
        SearchEnd::Interrupt => format!("The search was interrupted before its limit of {cases}.\n"),
    })
}

/// Renders a line for each cause except the gravest, with its simplest finding and the number of further
/// ones.
fn other_causes(groups: &[(&FindingCause, Vec<&Finding>)], view: SummaryOptions<'_>) -> String {
    let SummaryOptions { width, pen, show_command, .. } = view;
    let rest: Vec<&[&Finding]> = groups.iter().skip(1).map(|(_, findings)| findings.as_slice()).collect();
    let pair = |finding: &Finding| (finding.agent.clone(), finding.device.clone());
    let pairs: BTreeSet<_> =
        groups.iter().flat_map(|(_, findings)| findings).map(|finding| pair(finding)).collect();
    let mut text = String::new();
    for findings in rest.iter().take(LISTED) {
        let Some((first, more)) = findings.split_first() else { continue };
        let more = if more.is_empty() { String::new() } else { format!(" (and {} more)", more.len()) };
        // If all findings are of one agent on one device, the first finding has named both already.
        let pair = if pairs.len() == 1 {
            String::new()
        } else {
            format!(" by {} on {}", agent_label(&first.agent).0, first.device)
        };
        let mut details = String::new();
        if let Some(site) = first.crash_site()
            && !site.is_empty()
        {
            details += &format!("; {site}");
        }
        if let Some(source) = &first.place {
            details += &format!("; at {}", place::describe_briefly(source));
        }
        let words =
            format!("{}: {}{pair}, {}{details}{more}", first.class, first.action, place::condition(first));
        text += &format!(
            "{} {}\n",
            pen.paint(TextRole::Bad, harmless(&first.id)),
            wrap_text(&harmless(&words), 9, width)
        );
    }
    let omitted: usize = rest.iter().skip(LISTED).map(|findings| findings.len()).sum();
    if omitted > 0 {
        text += &format!(
            "… and {}; --verbose, --html and --json have them all\n",
            counted(omitted, "more finding")
        );
    }
    if let Some(command) = show_command
        && let Some(next) = rest.first().and_then(|findings| findings.first())
    {
        text += &harmless(&format!("To see one of these in full: {command} {}", next.id));
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{
        BreachClass, CaseCoverage, ConditionBasis, Property, ReachGap, SourcePlace, Verdict,
    };

    use super::super::json;
    use super::*;
    use crate::outcome::{merge, sample};

    /// An outcome with as many findings as there are conditions, read back from its own JSON.
    fn outcome(conditions: &[&str]) -> RunOutcome {
        let findings = conditions.iter().enumerate().map(|(number, condition)| {
            let mut finding = sample::finding(12);
            (finding.id, finding.condition) = (format!("{number:08x}"), (*condition).to_owned());
            finding.told.clear();
            finding.replay = String::from("fencelab test acme/pdu --suite properties --fault 'drop'");
            finding
        });
        sample::outcome(Property::NoFalseOff.name(), findings.collect())
    }

    const EXOTIC: &str = "with names nested, under pacemaker-fenced";
    const SILENCE: &str = "where the device does not answer, or lets nobody in";
    const ERROR: &str = "where the device answers with an error";

    fn shown(outcome: &RunOutcome, verbose: bool) -> String {
        render(
            outcome,
            &BTreeMap::new(),
            "",
            SummaryOptions {
                width: Some(80),
                pen: TermPainter::plain(),
                verbose,
                show_command: Some("fencelab show"),
            },
        )
    }

    #[test]
    fn the_plainest_finding_is_first_and_keeps_its_dialogue() {
        let many: Vec<&str> = [EXOTIC, ERROR, SILENCE].into_iter().chain([EXOTIC; 20]).collect();
        let text = shown(&outcome(&many), false);
        let at = |words: &str| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
        assert!(
            at("00000002") == 0 && at("dialogue") < at("00000001") && at("00000001") < at("00000000"),
            "{text}"
        );
        for part in ["agent said", "true state", "agent should", "called as", "again", "(and 20 more)"] {
            at(part);
        }
        assert!(at("To see one of these in full: fencelab show 00000001\n") > at("00000000"), "{text}");
        let lines: usize = text.lines().map(|line| line.chars().count().div_ceil(80).max(1)).sum();
        assert!(lines <= 40, "{lines} lines: {text}");
        assert!(
            text.ends_with("23 findings (3 causes): 0 checks held, 1 broken; 40 cases in 0.0 s, seed 1\n"),
            "{text}"
        );
    }

    #[test]
    fn each_cause_names_its_line_and_says_how_real_it_is() {
        let at = |line, library, basis, condition: &str| Finding {
            id: format!("{line:08}"),
            place: Some(SourcePlace { line, library, ..sample::place() }),
            basis: Some(basis),
            condition: condition.to_owned(),
            ..sample::finding(4)
        };
        let known =
            Finding { expected: Some("it is known".to_owned()), ..at(9, true, ConditionBasis::Seen, "x") };
        let findings = vec![
            at(7, true, ConditionBasis::Possible, SILENCE),
            at(4, false, ConditionBasis::Seen, EXOTIC),
            Finding { check: "heals".to_owned(), ..known.clone() },
            known,
        ];
        let mut outcome = sample::outcome("no-false-off", findings);
        outcome.report.sources.push(sample::source());
        let text = render(
            &outcome,
            &BTreeMap::new(),
            "",
            SummaryOptions { width: None, pen: TermPainter::plain(), verbose: false, show_command: None },
        );
        for part in [
            "\n  decided at   /opt/fence_mine:4 in read_state\n                 3 |         return \"on\"\n               > 4 |     return \"off\"\n",
            "\n  condition    seen on hardware\n",
            "lets nobody in (merely possible); at fence_mine:7 in read_state, in the shared library\n",
            "\n  heals, no-false-off ×2 of fence_mine\n    at /opt/fence_mine:9 in read_state, in the shared library\n",
            "\nCoverage of fence_mine: 66 % of 3 statements",
        ] {
            assert!(text.contains(part), "{part:?} is missing: {text}");
        }
    }

    #[test]
    fn unreached_lines_come_first_and_what_needs_hardware_is_not_called_worse() {
        let hardware = Finding { class: BreachClass::CheckOnHardware, ..sample::finding(4) };
        let better = Finding {
            class: BreachClass::Improvement,
            expected: Some("better".to_owned()),
            ..sample::finding(4)
        };
        let mut outcome = sample::outcome("same-behaviour", vec![better, hardware]);
        outcome.report.strict = true;
        outcome.report.unreached.push(sample::unreached(3, ReachGap::NeverRan));
        let text = shown(&outcome, false);
        let at = |words: &str| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
        let order = ["/opt/fence_mine:3 was changed, and never ran", "\nCheck on hardware", "\nBetter than"];
        assert!(
            at("Changed lines") == 0 && order.map(at).is_sorted() && !text.contains("agent said"),
            "{text}"
        );
    }

    #[test]
    fn only_a_run_that_observed_everything_says_that_all_holds() {
        let mut clean = outcome(&[]);
        assert!(shown(&clean, false).contains("\nall holds: 1 check held; "));
        assert!(!shown(&clean, false).contains("fence_mine") && shown(&clean, true).contains("│ acme/pdu"));

        let mut coverage = CaseCoverage::new("/opt/fence_mine", "acme/pdu");
        (coverage.planned, coverage.played, coverage.basics_left) = (412, 28, 384);
        coverage.missing = [fencelab_suites::SetPart::Faults].into();
        clean.report.fixed_set = true;
        coverage.time_left = std::time::Duration::from_secs(300);
        clean.report.coverage = vec![coverage];
        let text = shown(&clean, false);
        let unwrapped = text.replace('\n', " ");
        assert!(
            unwrapped.contains(
                "it lacks 384 cases of the set (faults); at this speed, a complete run takes about 5 min"
            ),
            "{text}"
        );
        assert!(text.contains("\nno findings: "), "{text}");
        clean.report.coverage[0].played = 3;
        assert!(!shown(&clean, false).contains("speed"), "three cases say nothing about the speed");

        let mut excused = outcome(&[ERROR]);
        excused.report.mark_expected(&|_| Some("it is known".to_owned()));
        assert!(excused.report.holds() && shown(&excused, false).contains("\n1 expected finding: "));
    }

    #[test]
    fn a_report_is_the_same_when_it_is_read_back() {
        let mut whole = outcome(&[SILENCE, EXOTIC]);
        whole.report.sources.push(sample::source());
        whole.report.unreached.push(sample::unreached(3, ReachGap::NeverRan));
        let finding = &mut whole.report.cells[0].findings[0];
        (finding.place, finding.basis) = (Some(sample::place()), Some(ConditionBasis::Seen));
        let text = json::render(&whole).unwrap();
        let again = json::parse(text.as_bytes(), "r.json").unwrap();
        assert_eq!(json::render(&again).unwrap(), text);
        assert_eq!(super::super::html::render(&again), super::super::html::render(&whole));

        let merged = merge::merge(vec![again, whole], String::from("fencelab merge")).unwrap();
        let findings = merged.report.findings();
        assert_eq!(findings.iter().map(|finding| finding.rate).collect::<Vec<_>>(), [(6, 6), (6, 6)]);
        assert!(merged.report.cells.iter().all(|cell| cell.verdict == Verdict::Fail));
        assert!(
            findings.iter().all(|finding| finding.class == BreachClass::Lie && finding.transcript.is_some())
        );
    }
}
