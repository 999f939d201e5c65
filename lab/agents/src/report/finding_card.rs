//! Renders one finding as a card of the HTML page: what was seen, what the agent should have done, the true
//! state of the plugs, the dialogue, and how to reproduce it.

use fencelab_common::report::page;
use fencelab_suites::{AgentCall, Finding, Report, SubjectKind};
use maud::{Html, html};

use super::marked_dialogue::{self, LineRole, MarkedLine};
use super::{advice, agent_label, bug_report, cause_card, finding_text, place, plugs, source_page, timeline};
use crate::highlight;

/// How many answers of the device are listed; the dialogue has all.
const ANSWERS: usize = 12;

/// A dialogue of more lines is folded.
const OPEN_LINES: usize = 40;

/// Renders the card, open or folded. It does not repeat what the cause shows of `first`. `anchor` is the target of links.
pub(super) fn render(finding: &Finding, first: &Finding, report: &Report, anchor: &str, open: bool) -> Html {
    let (name, origin) = agent_label(&finding.agent);
    if finding.is_static() {
        return html! {
            details.finding id=(anchor) open[open] {
                summary {
                    span.pill.(cause_card::look(finding)) { (finding.check) }
                    span { (name) ": " (finding.evidence) }
                    span.id.faint.mono { (finding.id) }
                }
                h4 { "Repeat this case" }
                (page::copyable("again", &finding.replay.to_string()))
            }
        };
    }

    html! {
        details.finding id=(anchor) open[open] {
            summary {
                span.pill.(cause_card::look(finding)) { (finding.check) }
                span {
                    code { (finding.action) } " by " (name) @if origin != "external" { span.tag { (origin) } }
                    " on " (finding.device) span.faint { ", " (finding.condition) }
                    @if finding.expected.is_some() && finding.class.is_failure() { span.tag { "expected" } }
                }
                span.id.faint.mono { (finding.id) }
            }
            (facts(finding, first, report))
            h4 { "True state of the plugs" }
            (timeline::render(finding))
            (evidence(finding))
            (dialogue(&marked_dialogue::lines(finding), finding.subject_kind()))
            h4 { "Repeat this case" }
            (page::copyable("again", &finding.replay.to_string()))
            details.upstream {
                summary { "Text for a bug report" }
                (page::copyable("text", &bug_report::render(finding, report)))
            }
        }
    }
}

fn facts(finding: &Finding, first: &Finding, report: &Report) -> Html {
    let should = advice::for_finding(finding).should;
    let circumstances = finding_text::circumstances(finding);
    html! {
        dl {
            @if finding.evidence != first.evidence { dt { "seen" } dd { (finding.evidence) } }
            @if finding.place != first.place {
                @if let Some(at) = &finding.place { dt { "decided at" } dd { (source_page::place_link(report, at)) } }
            }
            dt { (finding.subject_kind().noun()) " said" } dd { (finding_text::agent_output(finding)) }
            @if let Some(exception) = &finding.said.swallowed { dt { "swallowed" } dd { (exception) } }
            dt { "true state" } dd { (plugs::describe(finding)) }
            @if should != advice::for_finding(first).should { dt { (finding.subject_kind().noun()) " should" } dd { (should) } }
            dt { "condition" } dd { (place::condition(finding)) }
            @for source in place::sources(finding) { dt { "source" } dd { (source) } }
            dt { "fault" } dd { @if finding.fault.is_empty() { "none; this happens on a healthy device" } @else { code { (finding.fault) } }
                @if finding.fault_unverified { " (the case was not run without it, so it may not be needed)" } }
            dt { "case" } dd { (finding.action) " of " (plugs::requested(finding))
                ", " (finding.power) " at the start, seed " (finding.seed) }
            @if !circumstances.is_empty() { dt { "settings" } dd { (circumstances.join("; ")) } }
            @if let Some(how) = super::finding_text::describe_repetition(finding) { dt { "repeated" } dd { (how) } }
            @if !finding.call.command.is_empty() { dt { "called as" } dd { (call(&finding.call)) } }
            @if let Some(neighbour) = &finding.neighbour { dt { "neighbour" } dd { (neighbour) } }
            @if let Some(reason) = &finding.expected { dt { "expected" } dd { (reason) } }
        }
    }
}

fn call(call: &AgentCall) -> Html {
    html! {
        code { (call.command.join(" ")) }
        @if !call.stdin.is_empty() { ", with " code { (call.stdin.join(" ")) } " on standard input, one per line" }
    }
}

/// Renders what the device had reported about the plugs.
fn evidence(finding: &Finding) -> Html {
    let reported: Vec<_> =
        finding.told.iter().filter(|reported| marked_dialogue::is_relevant(finding, reported)).collect();
    let omitted = reported.len().saturating_sub(ANSWERS);
    html! {
        h4 { "What the device reported" }
        @if reported.is_empty() { p { "The device never reported the state of the plug." } }
        @else { ul.told {
            @if omitted > 0 { li.faint { (omitted) " earlier answers" } }
            @for reported in reported.iter().skip(omitted) {
                @let untrue = marked_dialogue::is_untrue(finding, reported);
                li { span.at { (format!("{:.3} s", reported.at.as_secs_f64())) } " " (plugs::name(finding, &reported.plug)) ": "
                    @match reported.power {
                        None => { span.pill.odd { "neither on nor off" } }
                        Some(power) => { span.pill.(if untrue { "bad" } else { "good" }) { (power) } @if untrue { " untrue" } }
                    } }
            }
        } }
    }
}

/// Renders the dialogue, which is open if it is short and folded if it is long.
fn dialogue(lines: &[MarkedLine], subject: SubjectKind) -> Html {
    html! {
        details open[lines.len() <= OPEN_LINES] {
            summary { "Dialogue, " (lines.len()) " lines" }
            div.dialogue { table.mono { tbody { @for line in lines { (row(line, subject)) } } } }
        }
    }
}

fn row(line: &MarkedLine, subject: SubjectKind) -> Html {
    let look = match line.sign {
        LineRole::Plain => "",
        LineRole::Evidence => "evidence",
        LineRole::Wrong => "offends",
    };
    let (class, who) = match line.side {
        Some(fencelab_transcript::Side::Agent) => ("agent", format!("{} →", subject.sender())),
        Some(fencelab_transcript::Side::Device) => ("device", "device ←".to_owned()),
        None => ("aside", String::new()),
    };
    html! {
        tr class=(look) {
            td.at { @if let Some(at) = line.at { (format!("{:.6}", at.as_secs_f64())) } }
            td.who.(class) { (who) }
            td class=(class) {
                @match &line.offence {
                    None => { (line.words) }
                    Some(offence) => { (marked(&line.words, &offence.words)) }
                }
                @if let Some(note) = &line.note { span.note { "  ◂ " (note) } }
                @if let Some(bytes) = line.offence.as_ref().and_then(|offence| offence.bytes.as_ref()) {
                    div.bytes { span.faint { (bytes.title) ": " } (marked(&bytes.hex, &bytes.mark)) }
                }
            }
        }
    }
}

fn marked(text: &str, mark: &std::ops::Range<usize>) -> Html {
    let (before, marked, after) = highlight::split_at_range(text, mark);
    html! { (before) @if !marked.is_empty() { mark { (marked) } } (after) }
}
