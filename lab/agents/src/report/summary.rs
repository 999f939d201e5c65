//! Renders the evidence of a run for the terminal: an excerpt of the gravest cause, the other causes, and one line
//! of counts. The conclusion follows it. `fencelab show` and the page have all details.

use std::collections::BTreeMap;
use std::path::PathBuf;

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::terminal::{TermPainter, harmless, wrap_text};
use fencelab_common::wording::counted_cases;
use fencelab_suites::{Excuse, Finding, Report, SearchEnd};

use super::field_list::FieldList;
use super::{answer, cause_list, differences, finding_text, source_share, table, unreached};
use crate::outcome::{RunOutcome, completeness};

/// The width of the causes in a log, which has no width of its own.
const LOG_WIDTH: u16 = 100;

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
    /// The text of the runs under a fault that the user has named.
    pub(crate) runs: &'a str,
}

/// Returns the conclusion of a run, with the command that shows its gravest cause.
pub(crate) fn conclusion(outcome: &RunOutcome, view: SummaryOptions<'_>) -> Conclusion {
    let conclusion = answer::conclusion(outcome);
    let gravest = outcome.failures().chain(outcome.unexpected()).flat_map(|(_, findings)| findings).next();
    let next = match (gravest, view.show_command) {
        (Some(finding), Some(show)) => Some(format!("To see the dialogue: {show} {}", finding.id)),
        _ if view.verbose => None,
        _ if !view.runs.is_empty() => Some("To see the dialogue, add --verbose.".to_owned()),
        (None, Some(show)) if conclusion.answer != Answer::Passed && !outcome.report.cells.is_empty() => {
            Some(format!("To see each check: {show} --verbose"))
        }
        _ => None,
    };
    conclusion.with_next(next)
}

/// Renders the evidence. `saved` has the path of each finding's transcript, by its id. `baseline`
/// is the text of the comparison with a baseline.
pub(crate) fn render(
    outcome: &RunOutcome,
    saved: &BTreeMap<&str, PathBuf>,
    baseline: &str,
    view: SummaryOptions<'_>,
) -> String {
    let SummaryOptions { width, pen, verbose, .. } = view;
    let narrow = SummaryOptions { width: width.or(Some(LOG_WIDTH)), ..view };
    let mut causes = outcome.harmful_causes();
    let names_pair = has_several_pairs(outcome);

    let mut parts = vec![
        view.runs.strip_suffix('\n').filter(|runs| runs.ends_with('\n')).unwrap_or(view.runs).to_owned(),
        unreached::render(&outcome.report, verbose, width, pen),
    ];
    if verbose {
        parts.push(cause_list::render(&causes, names_pair, narrow));
        parts
            .extend(causes.iter().filter_map(|findings| findings.first()).map(|it| in_full(it, saved, view)));
        parts.push(table::render(outcome, width, pen));
    } else {
        causes.retain(|findings| findings.iter().any(|finding| needs_attention(finding)));
        if let Some((_, gravest)) = outcome.failures().next() {
            causes.retain(|findings| findings[0].cause != gravest[0].cause);
            parts.push(finding_text::render_briefly(&gravest, names_pair, narrow.width, pen));
        }
        parts.push(cause_list::render(&causes, names_pair, narrow));
    }
    parts.push(differences::render(outcome, verbose, width, pen));
    if verbose {
        parts.push(table::checks(outcome, width));
        parts.push(all_pairs(outcome, narrow.width));
    }
    parts.push(baseline.to_owned());
    parts.push(table::notes(outcome, verbose, width, pen) + &closing(outcome, narrow));

    parts.retain(|part| !part.is_empty());
    parts.join("\n")
}

/// Returns whether a finding fails the run, or is a warning that nobody has accepted yet.
fn needs_attention(finding: &Finding) -> bool {
    finding.expected.is_none()
        || matches!(finding.excuse, Some(Excuse::NewAgent | Excuse::NotPromised | Excuse::ToolBug))
}

fn has_several_pairs(outcome: &RunOutcome) -> bool {
    outcome.report.verdicts().len() > 1
}

/// Lists the answer of each agent on each device, unless the headline is the only one.
fn all_pairs(outcome: &RunOutcome, width: Option<u16>) -> String {
    let mut text = String::new();
    if !has_several_pairs(outcome) {
        return text;
    }

    for pair in answer::pair_answers(outcome) {
        text += &Conclusion::new(pair.answer, pair.headline())
            .with_notes(pair.notes)
            .for_terminal(width, TermPainter::plain());
    }
    text
}

fn in_full(finding: &Finding, saved: &BTreeMap<&str, PathBuf>, view: SummaryOptions<'_>) -> String {
    let mut text = finding_text::render(finding, DIALOGUE, view.width, view.pen);
    if let Some(path) = saved.get(finding.id.as_str()) {
        let mut fields = FieldList::new(finding.subject_kind(), view.width, view.pen);
        fields.add_code("saved", &path.display().to_string());
        text += &fields.into_text();
    }
    text
}

/// Renders how far the run got, and its totals. What needs no action is left to `--verbose`.
fn closing(outcome: &RunOutcome, view: SummaryOptions<'_>) -> String {
    let report = &outcome.report;
    let failures = Vec::from_iter(outcome.failures().flat_map(|(_, findings)| findings));
    let is_cut_short = outcome.answer() != Answer::Passed
        && report.coverage.iter().any(|coverage| coverage.played < coverage.planned);
    let has_real_time = report.coverage.iter().any(|coverage| !coverage.clock.real_time.is_empty());
    let sentences = [
        spoilt_confirmations(&failures),
        skipped_confirmations(&failures),
        source_share::sentences(report).filter(|_| view.verbose),
        search_end(report).filter(|_| {
            view.verbose || !matches!(report.ended_by, Some(SearchEnd::Cases | SearchEnd::Complete))
        }),
        completeness::describe_set(report).filter(|_| view.verbose || is_cut_short),
        completeness::describe_clock(report).filter(|_| view.verbose || has_real_time),
    ];
    let lines =
        sentences.into_iter().flatten().map(|sentence| wrap_text(&harmless(&sentence), 0, view.width) + "\n");
    String::from_iter(lines) + &table::totals_line(outcome, view.pen)
}

/// Names the findings that were not repeated in real time.
fn skipped_confirmations(findings: &[&Finding]) -> Option<String> {
    let skipped = findings.iter().filter(|finding| finding.only_in_virtual_time.is_some());
    let ids = Vec::from_iter(skipped.map(|finding| finding.id.as_str())).join(", ");
    (!ids.is_empty()).then(|| {
        format!(
            "These findings were seen only in virtual time, because repeating them in real time would take \
             minutes: {ids}. To confirm a finding, add --real-time to its command."
        )
    })
}

/// Names the findings that the machine was too busy to confirm, because most findings are not shown in full.
fn spoilt_confirmations(findings: &[&Finding]) -> Option<String> {
    let spoilt = findings.iter().filter(|finding| finding.spoilt_confirmation.is_some());
    let ids: Vec<&str> = spoilt.map(|finding| finding.id.as_str()).collect();
    if ids.is_empty() {
        return None;
    }

    Some(format!(
        "The machine was too busy to confirm {} in real time. The result from virtual time still counts. To \
         confirm it, repeat the run on an idle machine.",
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
        SearchEnd::Cases | SearchEnd::Complete => format!("The search ended at its limit of {cases}."),
        SearchEnd::FirstFinding => {
            format!("The search ended at its first finding, within its limit of {cases}.")
        }
        SearchEnd::Worse => {
            String::from("The comparison ended early, because the new version was already found to be worse.")
        }
        SearchEnd::Budget => format!("The search ran out of time before it reached its limit of {cases}."),
        SearchEnd::Interrupt => format!("The search was interrupted before it reached its limit of {cases}."),
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_suites::{
        BreachClass, CaseCoverage, ConditionBasis, Property, ReachGap, Safety, SourcePlace, Symptom, Verdict,
    };
    use fencelab_transcript::{Side, TranscriptEvent};

    use super::super::json;
    use super::*;
    use crate::outcome::{merge, sample};

    /// An outcome with as many findings as there are conditions, read back from its own JSON.
    fn outcome(conditions: &[&str]) -> RunOutcome {
        let findings = conditions.iter().enumerate().map(|(number, condition)| {
            let mut finding = sample::finding(12);
            (finding.id, finding.condition) = (format!("{number:08x}"), (*condition).to_owned());
            finding.told.clear();
            if *condition == EXOTIC {
                finding.shape = "names=nested".to_owned();
            }
            finding.replay = String::from("fencelab test acme/pdu --suite properties --fault 'drop'").into();
            finding
        });
        sample::outcome(Property::NoFalseOff.name(), findings.collect())
    }

    const EXOTIC: &str = "with names nested, under pacemaker-fenced";
    const SILENCE: &str = "where the device does not answer, or lets nobody in";
    const ERROR: &str = "where the device answers with an error";

    fn shown(outcome: &RunOutcome, verbose: bool) -> String {
        let (width, pen) = (Some(80), TermPainter::plain());
        let view = SummaryOptions { width, pen, verbose, show_command: Some("fencelab show"), runs: "" };
        conclusion(outcome, view).after(&render(outcome, &BTreeMap::new(), "", view), width, pen)
    }

    fn headline(outcome: &RunOutcome) -> String {
        answer::conclusion(outcome).headline
    }

    #[test]
    fn the_plainest_finding_is_first_and_keeps_its_evidence() {
        let many: Vec<&str> = [EXOTIC, ERROR, SILENCE].into_iter().chain([EXOTIC; 20]).collect();
        let text = shown(&outcome(&many), false);
        let at = |words: &str| text.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {text}"));
        let order =
            ["00000002 unsafe", "true state", "agent should", "again", "00000001", "00000000", "21 findings"];
        assert!(order.map(at).is_sorted(), "{text}");
        assert_eq!(
            text.matches("00000002").count(),
            2,
            "the cause is shown once, and in the next command: {text}"
        );
        let lines: usize = text.lines().map(|line| line.chars().count().div_ceil(80).max(1)).sum();
        assert!(lines <= 40, "{lines} lines: {text}");
        assert!(
            at("23 findings (3 causes). 0 checks passed and 1 failed; 40 cases in 0.0 s, seed 1\n")
                < at("UNSAFE")
        );
        assert!(text.ends_with("To see the dialogue: fencelab show 00000002\n"), "{text}");
    }

    #[test]
    fn verbose_shows_a_finding_with_its_dialogue() {
        let text = shown(&outcome(&[ERROR]), true);

        for part in ["agent said", "true state", "agent should", "called as", "again", "dialogue"] {
            assert!(text.contains(part), "{part:?} is missing: {text}");
        }
    }

    fn complete_run() -> RunOutcome {
        let mut coverage = CaseCoverage::new("/opt/fence_mine", "acme/pdu");
        (coverage.planned, coverage.played) = (40, 40);

        let mut clean = outcome(&[]);
        (clean.report.fixed_set, clean.report.coverage) = (true, vec![coverage]);
        clean
    }

    #[test]
    fn only_the_complete_set_can_show_that_an_agent_is_safe() {
        let mut run = complete_run();
        assert!(headline(&run).starts_with("fence_mine on acme/pdu: SAFE."));

        run.report.coverage[0].narrowed = true;
        assert_eq!(
            headline(&run),
            "fence_mine on acme/pdu: PASSED. No finding in the 40 cases that you chose."
        );
        assert_eq!((run.answer(), run.report.verdicts()[0].safety), (Answer::Passed, Safety::Undecided));
    }

    #[test]
    fn a_whole_run_that_could_test_only_one_plug_is_undecided() {
        let mut run = complete_run();
        run.report.coverage[0].only_plug = Some("3".to_owned());

        assert_eq!(run.answer(), Answer::Undecided);
        assert!(headline(&run).starts_with("fence_mine on acme/pdu: UNDECIDED. Only plug 3"));
    }

    #[test]
    fn a_run_that_fails_for_a_mild_finding_is_not_called_safe() {
        let mut run = complete_run();
        let untidy = Finding {
            check: Property::ClosesSessions.name().to_owned(),
            class: BreachClass::Leftover,
            symptom: Some(Symptom::OpenSession),
            ..sample::finding(4)
        };
        run.report.cells = sample::outcome(Property::NoFalseOff.name(), vec![untidy]).report.cells;

        assert_eq!(run.answer(), Answer::Failed);
        assert!(
            headline(&run).starts_with("fence_mine on acme/pdu: FAILED. It fences safely, but `off` leaves")
        );

        run.report.coverage[0].only_plug = Some("3".to_owned());
        assert!(answer::pair_answers(&run)[0].notes[0].starts_with("Only plug 3 could be tested"));
    }

    #[test]
    fn a_stored_report_no_longer_passes_for_an_unsafe_known_bug() {
        let mut stored = outcome(&[ERROR]);
        stored.report.update_excuses(&|finding| finding.set_excuse(Excuse::KnownBug, None));
        let text = json::render(&stored, &answer::conclusion(&stored)).unwrap();

        assert_eq!(json::parse(text.as_bytes(), "r.json").unwrap().answer(), Answer::Failed);
    }

    #[test]
    fn a_lie_on_one_device_leaves_those_undecided_that_share_its_cases() {
        let mut run = complete_run();
        let mut other = outcome(&[ERROR]).report.cells.remove(0);
        other.device = "acme/other".to_owned();
        run.report.cells.push(other);
        assert_eq!(run.report.verdicts()[1].safety, Safety::Safe);

        run.report.coverage[0].shared = 1;
        assert_eq!(run.report.verdicts()[1].safety, Safety::Undecided);
    }

    #[test]
    fn the_answer_names_what_has_deceived_the_agent() {
        let mut run = complete_run();
        run.report.coverage[0].deceived_by.insert("stale".to_owned());

        assert!(
            answer::conclusion(&run).notes.concat().contains("reported \"off\" (injected faults: stale).")
        );
    }

    #[test]
    fn a_finding_without_a_source_has_the_word_of_its_verdict() {
        let finding = Finding { basis: Some(ConditionBasis::Possible), ..sample::finding(4) };
        let outcome = sample::outcome("no-false-off", vec![finding]);

        for verbose in [false, true] {
            let text = shown(&outcome, verbose).to_lowercase();
            assert!(text.matches("possibly unsafe").count() >= 2, "{text}");
            assert!(!text.replace("possibly unsafe", "").contains("unsafe"), "{text}");
        }
    }

    #[test]
    fn a_comparison_judges_only_the_change() {
        let worse = sample::outcome("same-behaviour", vec![sample::finding(4)]);
        let same = sample::outcome("same-behaviour", Vec::new());

        assert_eq!(headline(&worse), "UNSAFE. Compared with the earlier version: worse, with 1 new finding.");
        assert_eq!(headline(&same), "PASSED. Compared with the earlier version: no differences.");
    }

    #[test]
    fn the_headers_of_http_are_left_out() {
        let mut finding = Finding { told: Vec::new(), ..sample::finding(4) };
        let exchange = [
            (Side::Agent, "GET /plug HTTP/1.1\r\nHost: pdu\r\n\r\n"),
            (Side::Device, "HTTP/1.1 503 Busy\r\nServer: acme\r\n\r\nlater"),
        ];
        let events = exchange.map(|(side, text)| TranscriptEvent::say_text(Duration::ZERO, 1, side, text));
        finding.transcript.as_mut().unwrap().events.splice(1..3, events);
        let outcome = sample::outcome("no-false-off", vec![finding]);

        for text in [false, true].map(|verbose| shown(&outcome, verbose)) {
            assert!(["GET /plug", "503 Busy", "later"].iter().all(|part| text.contains(part)), "{text}");
            assert!(!text.contains("Host:") && !text.contains("Server:"), "{text}");
        }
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
            SummaryOptions {
                width: None,
                pen: TermPainter::plain(),
                verbose: true,
                show_command: None,
                runs: "",
            },
        );
        for part in [
            "\n  decided at   /opt/fence_mine:4 in read_state\n                 3 |         return \"on\"\n               > 4 |     return \"off\"\n",
            "\n  condition    seen on hardware\n",
            "00000007 · fence_mine:7 · not seen on a real device\n",
            "/opt/fence_mine:7 in read_state, in the shared library\n",
            "fence_mine:9 · expected: it is known · 2 findings\n",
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
            at("FAILED. Compared with the earlier version: ") > at("\nBetter than")
                && order.map(at).is_sorted()
                && !text.contains("agent should"),
            "{text}"
        );
    }

    #[test]
    fn only_a_run_that_observed_everything_says_that_all_holds() {
        let mut clean = outcome(&[]);
        assert!(shown(&clean, false).starts_with("all passed. 1 check passed; "));
        assert!(!shown(&clean, false).contains('│') && shown(&clean, true).contains("│ acme/pdu"));

        let mut coverage = CaseCoverage::new("/opt/fence_mine", "acme/pdu");
        (coverage.planned, coverage.played, coverage.basics_left) = (412, 28, 384);
        coverage.missing = [fencelab_suites::SetPart::Faults].into();
        clean.report.fixed_set = true;
        coverage.time_left = Duration::from_secs(300);
        clean.report.coverage = vec![coverage];
        let text = shown(&clean, true);
        let unwrapped = text.replace('\n', " ");
        assert!(
            unwrapped
                .contains("384 cases did not run (kinds of case: faults); at this speed, a complete run takes about 5 min"),
            "{text}"
        );
        assert!(text.contains("\nno findings. "), "{text}");
        clean.report.coverage[0].played = 3;
        assert!(!shown(&clean, true).contains("speed"), "three cases say nothing about the speed");

        let mut excused = outcome(&[ERROR]);
        excused.report.mark_expected(&|_| Some("it is known".to_owned()));
        assert_eq!(
            headline(&excused),
            "fence_mine on acme/pdu: PASSED. Nothing new was found, but you have accepted 1 unsafe cause."
        );
        assert!(
            shown(&excused, false).starts_with("1 expected finding. "),
            "an accepted cause needs no action"
        );
    }

    #[test]
    fn a_report_is_the_same_when_it_is_read_back() {
        let mut whole = outcome(&[SILENCE, EXOTIC]);
        whole.report.sources.push(sample::source());
        whole.report.unreached.push(sample::unreached(3, ReachGap::NeverRan));
        let finding = &mut whole.report.cells[0].findings[0];
        (finding.place, finding.basis) = (Some(sample::place()), Some(ConditionBasis::Seen));
        let conclusion = answer::conclusion(&whole);
        let text = json::render(&whole, &conclusion).unwrap();
        let again = json::parse(text.as_bytes(), "r.json").unwrap();
        assert_eq!(json::render(&again, &answer::conclusion(&again)).unwrap(), text);
        assert_eq!(
            super::super::html::render(&again, &conclusion),
            super::super::html::render(&whole, &conclusion)
        );

        let merged = merge::merge(vec![again, whole], String::from("fencelab merge")).unwrap();
        let findings = merged.report.findings();
        assert_eq!(findings.iter().map(|finding| finding.rate).collect::<Vec<_>>(), [(6, 6), (6, 6)]);
        assert!(merged.report.cells.iter().all(|cell| cell.verdict == Verdict::Fail));
        assert!(
            findings.iter().all(|finding| finding.class == BreachClass::Lie && finding.transcript.is_some())
        );
    }
}
