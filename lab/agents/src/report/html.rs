//! Renders the outcome of a run as one HTML page: the verdict and whether the run was complete, then the causes, then the coverage.

use fencelab_common::conclusion::Conclusion;
use fencelab_common::report::page::with_code;
use fencelab_common::report::page::{self, thousands};
use fencelab_suites::{BreachClass, Finding};
use maud::{Html, html};

use super::answer::PairAnswer;
use super::matrix::{self, FindingAnchors};
use super::source_share::SourceShare;
use super::{answer, cause_card, check_tables, differences, similarities, source_page};
use crate::outcome::{RunGrade, RunOutcome, completeness};

/// The number of devices up to which their list is unfolded.
const LISTED_DEVICES: usize = 8;

/// A section of the page with groups of findings.
struct CauseSection<'a> {
    id: &'static str,
    title: &'static str,
    groups: Vec<Vec<&'a Finding>>,
}

/// Renders the whole page.
pub(crate) fn render(outcome: &RunOutcome, conclusion: &Conclusion) -> String {
    let report = &outcome.report;
    let (look, words) = match outcome.tally() {
        (RunGrade::Good, words) => ("good", format!("✓ {words}")),
        (RunGrade::Partial, words) => ("odd", words),
        (RunGrade::Bad, words) => ("bad", format!("✗ {words}")),
    };
    let pairs = answer::pair_answers(outcome);
    let subject = answer::subject(report);
    let sections = sections(outcome);
    let groups = || sections.iter().flat_map(|section| &section.groups);
    let anchors = FindingAnchors::new(groups().flatten().copied());
    let first_findings: Vec<&Finding> = groups().filter_map(|group| group.first().copied()).collect();
    let unexpected: Vec<&Finding> = outcome.failures().flat_map(|(_, findings)| findings).collect();
    let body = html! {
        header.result.(conclusion.answer.look()) {
            p.faint { "fencelab " (outcome.verb) " · " (subject) }
            (verdict(conclusion, &pairs))
            p { "This run: " span.pill.(look) { (words) } }
            (notes(outcome))
            (figures(outcome))
        }
        nav {
            @if !report.unreached.is_empty() { a href="#unreached" { "Changed lines" } }
            @for section in &sections { a href={ "#" (section.id) } { (section.title) } }
            @if !report.cells.is_empty() { a href="#checks" { "Checks" } }
            @if source_page::has_content(report) { a href="#coverage" { "Lines reached" } }
            a href="#run" { "About this run" }
        }
        (source_page::unreached_lines(report))
        @for section in &sections {
            h2 id=(section.id) { (section.title) " " span.count { (section.groups.len()) } }
            @if section.id == "findings" && section.groups.len() > 1 {
                @if let Some(sentence) = similarities::sentence(&unexpected) { p.faint { (sentence.replace('`', "")) "." } }
            }
            (cause_card::render_all(report, &anchors, &section.groups))
        }
        (check_tables::render(outcome, &anchors))
        (source_page::render(report, &first_findings, &anchors))
        (about(outcome))
        (page::foot())
    };
    page::render_with(&format!("fencelab {}: {words} ({subject})", outcome.verb), body, matrix::SCRIPT)
}

/// Returns the sections that have findings, the gravest first.
fn sections(outcome: &RunOutcome) -> Vec<CauseSection<'_>> {
    let differing = |class| differences::groups(outcome, class);
    let sections = [
        ("findings", "Causes", outcome.harmful_causes()),
        ("hardware", differences::hardware_title(&outcome.report), differing(BreachClass::CheckOnHardware)),
        ("better", "Better than the earlier version", differing(BreachClass::Improvement)),
        ("changed", "Different from the earlier version", differing(BreachClass::Change)),
    ];
    let filled = sections.into_iter().filter(|(_, _, groups)| !groups.is_empty());
    filled.map(|(id, title, groups)| CauseSection { id, title, groups }).collect()
}

/// Renders the conclusion. The page has room for the answer of every agent and device.
fn verdict(conclusion: &Conclusion, pairs: &[PairAnswer]) -> Html {
    let (title, sentence) = conclusion.headline.split_once(". ").unwrap_or((&conclusion.headline, ""));
    html! {
        h1 { (title) }
        p { (with_code(sentence)) }
        @if pairs.len() < 2 {
            @for note in &conclusion.notes { p.faint { (with_code(note)) } }
        } @else {
            dl.notes {
                @for pair in pairs {
                    dt { span.pill.(pair.answer.look()) { (pair.label) } }
                    dd {
                        b { (pair.subject) ". " } (with_code(&pair.sentence))
                        @for note in &pair.notes { " " span.faint { (with_code(note)) } }
                    }
                }
            }
        }
    }
}

/// Renders whether the run was complete, and everything else that limits the verdict.
fn notes(outcome: &RunOutcome) -> Html {
    let report = &outcome.report;
    let is_complete = report.fixed_set && report.coverage.iter().all(|pair| pair.played >= pair.planned);
    let is_narrowed = report.coverage.iter().any(|pair| pair.narrowed);
    let note =
        |look: &str, label: &str, text: &str| html! { dt { span.pill.(look) { (label) } } dd { (text) } };
    html! {
        dl.notes {
            @match (completeness::describe_set(report), &report.nothing_to_test) {
                (_, Some(why)) => (note("plain", "nothing to test", why)),
                (Some(text), None) if is_complete && is_narrowed => (note("plain", "narrowed", &text)),
                (Some(text), None) if is_complete => (note("good", "complete", &text)),
                (Some(text), None) => (note("odd", "incomplete", &text)),
                (None, None) => (note("plain", "no search", "This run did not search for faults.")),
            }
            @for trouble in &report.troubles { (note("bad", "problem", trouble)) }
            @for missing in &report.not_observed { (note("bad", "not observed", report.without_agent_folder(missing))) }
            @for remark in report.unrecorded_remarks() { (note("odd", "not observed", report.without_agent_folder(remark))) }
            @for omitted in &report.omitted {
                (note("odd", "not tested", &format!("{} ({})", omitted.agents.join(", "), omitted.reason)))
            }
            @if !outcome.missing.is_empty() {
                (note("odd", "not tested", &format!("Not found on this machine: {}", outcome.missing.join(", "))))
            }
            @for fixed in &report.mended {
                dt { span.pill.odd { "perhaps fixed" } }
                dd { "A finding of " (fixed.check) " was expected for " (fixed.agent) " on " (fixed.device) " (" (fixed.reason)
                    "), but did not occur; see " code { (fixed.place) } }
            }
        }
    }
}

fn figures(outcome: &RunOutcome) -> Html {
    let report = &outcome.report;
    let share = SourceShare::of(report.sources.iter().filter(|file| !file.library));
    html! {
        ul.figures {
            li { b { (thousands(report.cases())) } @if report.cases() == 1 { " case" } @else { " cases" } }
            (check_tables::totals(report))
            @if let Some(percent) = share.percent() { li { b { (percent) " %" } " of statements ran" } }
        }
    }
}

fn about(outcome: &RunOutcome) -> Html {
    let report = &outcome.report;
    html! {
        h2 id="run" { "About this run" }
        dl {
            dt { "command" } dd { code { (outcome.command) } }
            dt { "started" } dd { (outcome.started) }
            dt { "duration" } dd { (format!("{:.1} s", report.took.as_secs_f64())) }
            dt { "seed" } dd { (report.seed) }
            @if outcome.shard.1 > 1 { dt { "shard" } dd { (outcome.shard.0) "/" (outcome.shard.1) } }
            @if let Some(clock) = completeness::describe_clock(report) { dt { "clock" } dd { (clock) } }
            @for library in outcome.libraries() { dt { "library" } dd { code { (library) } } }
        }
        @if !report.devices.is_empty() {
            details open[report.devices.len() <= LISTED_DEVICES] {
                summary { "Where the description of each device comes from" }
                div.scroll { table.stacked { tbody {
                    @for device in &report.devices { tr { td { (device.id) } td.wide.faint { (device.provenance) } } }
                } } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::{Action, CaseCoverage};

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn the_verdict_and_the_completeness_come_before_the_causes_and_the_coverage() {
        let new = Finding { place: Some(sample::place()), ..sample::finding(4) };
        let known = Finding {
            action: Action::Reboot,
            expected: Some("it is known".to_owned()),
            ..sample::finding(4)
        };
        let mut outcome = sample::outcome("no-false-off", vec![known, new]);
        outcome.report.sources.push(sample::source());
        assert!(render(&outcome, &answer::conclusion(&outcome)).contains(">no search<"));

        let mut coverage = CaseCoverage::new("/opt/fence_mine", "acme/pdu");
        (coverage.planned, coverage.played) = (40, 39);
        (outcome.report.fixed_set, outcome.report.coverage) = (true, vec![coverage]);
        let page = render(&outcome, &answer::conclusion(&outcome));
        let at = |words: &str| page.find(words).unwrap_or_else(|| panic!("{words:?} is missing: {page}"));
        let order = [
            "<h1>fence_mine on acme/pdu: UNSAFE",
            ">✗ 1 finding, 1 expected",
            ">incomplete<",
            r#"id="findings""#,
            "4 | ",
            "expected: it is known",
            r#"id="checks""#,
            r#"id="coverage""#,
        ];
        assert!(order.map(at).is_sorted(), "{:?}", order.map(at));

        outcome.report.coverage[0].played = 40;
        assert!(render(&outcome, &answer::conclusion(&outcome)).contains(">complete<"));
    }
}
