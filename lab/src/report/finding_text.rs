//! Renders one finding for the terminal: what the agent reported, what the plug did, what the agent should
//! have done, and how to reproduce it.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{AgentCall, BreachClass, Confirmation, Finding, OptionMode};

use super::marked_dialogue::{self, LineRole, MarkedLine};
use super::{advice, agent_label, plugs};
use crate::highlight;
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};
use crate::wording::counted;

/// The width of the column with the names of the fields.
const INDENT: usize = 15;

/// Renders one finding with at most `lines` lines of its dialogue. The saved transcript has all of them.
pub(crate) fn render(finding: &Finding, lines: usize, width: Option<u16>, pen: TermPainter) -> String {
    let ink = if finding.expected.is_some() { TextRole::Odd } else { TextRole::Bad };
    let title = format!("{} {}", harmless(&finding.id), wrap_text(&harmless(&headline(finding)), 9, width));
    let mut text = format!("{}\n", pen.paint(ink, title));
    let mut field = |name: &str, value: &str| {
        if !value.is_empty() {
            let name = pen.paint(TextRole::Faint, format_args!("{name:<12}"));
            text += &format!("  {name} {value}\n");
        }
    };
    let prose = |value: &str| wrap_text(value, INDENT, width);
    // For a lie, the following lines say what is wrong, unless it may be about more than the state of a plug.
    if finding.class != BreachClass::Lie || ["regression", "every-action"].contains(&finding.check.as_str()) {
        field("seen", &prose(&harmless(&finding.evidence)));
    }
    field("agent said", &prose(&harmless(&agent_output(finding))));
    field("device said", &prose(&harmless(&describe_answers(finding))));
    field("true state", &prose(&harmless(&plugs::describe(finding))));
    for witness in finding.truth.witnessed.iter().flat_map(|witnessed| &witnessed.witnesses) {
        field("witness", &prose(&harmless(&witness.to_string())));
    }
    field("neighbour", &prose(&harmless(finding.neighbour.as_deref().unwrap_or_default())));
    field("agent should", &prose(advice::for_finding(finding).should));
    field("case", &prose(&case(finding)));
    field("expected", &prose(&harmless(finding.expected.as_deref().unwrap_or_default())));
    field("called as", &harmless(&describe_call(&finding.call)));
    field("again", &harmless(&finding.replay));
    text + &dialogue(finding, lines, width, pen)
}

/// Returns a headline such as `no-false-off (lie): off by fence_mine on apc/rpdu, where the device answers
/// with an error`.
pub(crate) fn headline(finding: &Finding) -> String {
    format!(
        "{} ({}): {} by {} on {}, {}",
        finding.check,
        finding.class,
        finding.action,
        agent_label(&finding.agent).0,
        finding.device,
        finding.condition
    )
}

/// Describes the case, as in `plug 3, on at the start; fault drop@status; method=cycle; confirmed in real time`.
fn case(finding: &Finding) -> String {
    let plugs = if finding.plugs.len() > 1 { "plugs" } else { "plug" };
    let mut parts = vec![format!("{plugs} {}, {} at the start", finding.plugs.join(", "), finding.power)];
    parts.push(if finding.fault.is_empty() {
        String::from("no fault")
    } else if finding.fault_unverified {
        format!("fault {} (the case was not played without it, so it may not be needed)", finding.fault)
    } else {
        format!("fault {}", finding.fault)
    });
    parts.extend(circumstances(finding));
    parts.extend(describe_repetition(finding));
    harmless(&parts.join("; "))
}

/// Says how a finding was confirmed, or how often it showed if its case has had several runs.
pub(crate) fn describe_repetition(finding: &Finding) -> Option<String> {
    let (shown, runs) = finding.rate;
    match finding.confirmed {
        Some(Confirmation::RealTime) => Some("confirmed in real time".to_owned()),
        Some(Confirmation::SameCause) => Some("its cause was confirmed in real time".to_owned()),
        None => (runs > 1).then(|| format!("in {shown} of {}", counted(runs as usize, "run"))),
    }
}

/// Returns the agent's command line, with its options on standard input as a shell would pass them.
pub(crate) fn describe_call(call: &AgentCall) -> String {
    let command = call.command.join(" ");
    if call.stdin.is_empty() {
        command
    } else {
        format!("{command}, with {} on standard input", call.stdin.join(" "))
    }
}

/// Returns the agent's own output in one line.
fn agent_output(finding: &Finding) -> String {
    let output = &finding.said;
    let last = |text: &str| text.trim().lines().last().unwrap_or_default().to_owned();
    let words: Vec<String> =
        [last(&output.stdout), last(&output.stderr)].into_iter().filter(|word| !word.is_empty()).collect();
    if words.is_empty() { output.exit.clone() } else { format!("{}; {}", output.exit, words.join(" | ")) }
}

/// Returns what was unusual about the device and about the call of the agent, apart from the fault.
pub(crate) fn circumstances(finding: &Finding) -> Vec<String> {
    let mut words = finding.options.clone();
    if !finding.shape.is_empty() {
        words.push(format!("device of another shape: {}", finding.shape));
    }
    if let Some(impostor) = &finding.impostor {
        words.push(format!("{impostor} stands at the address"));
    }
    if finding.mode == OptionMode::Argv {
        words.push(String::from("options as arguments"));
    }
    if finding.service {
        words.push(String::from("run by the fencing daemon"));
    }
    if let Some(login) = finding.login.name() {
        words.push(format!("login: {login}"));
    }
    words
}

/// The number of the device's answers that are shown.
const ANSWERS: usize = 3;

/// Describes the last few answers of the device about the requested plugs.
fn describe_answers(finding: &Finding) -> String {
    let reported: Vec<_> =
        finding.told.iter().filter(|reported| marked_dialogue::is_relevant(finding, reported)).collect();
    if reported.is_empty() {
        return String::from("nothing about the plug");
    }
    let more = reported.len().saturating_sub(ANSWERS);
    let last = reported.iter().skip(more).map(|reported| {
        let untrue = if marked_dialogue::is_untrue(finding, reported) { " (untrue)" } else { "" };
        format!(
            "plug {} {} at {:.3} s{untrue}",
            reported.plug,
            marked_dialogue::reported_name(reported.power),
            reported.at.as_secs_f64()
        )
    });
    let last = last.collect::<Vec<_>>().join(", ");
    if more > 0 { format!("{last}, after {more} earlier answers") } else { last }
}

/// Renders the part of the dialogue around its most important line.
fn dialogue(finding: &Finding, most: usize, width: Option<u16>, pen: TermPainter) -> String {
    let lines = marked_dialogue::lines(finding);
    if lines.is_empty() || most == 0 {
        return String::new();
    }
    let around = lines.iter().position(MarkedLine::is_marked).unwrap_or(lines.len());
    let start = around.saturating_sub(most * 2 / 3).min(lines.len().saturating_sub(most));
    let mut text = format!("  {}\n", pen.paint(TextRole::Faint, "dialogue"));
    if start > 0 {
        text += &format!("    … {start} lines before\n");
    }
    for line in lines.iter().skip(start).take(most) {
        let ink = match line.sign {
            LineRole::Plain => TextRole::Faint,
            LineRole::Evidence => TextRole::Odd,
            LineRole::Wrong => TextRole::Bad,
        };
        let sign = if line.is_marked() { ">" } else { " " };
        let note = line.note.as_ref().map(|note| format!("   {}", pen.paint(ink, format_args!("<- {note}"))));
        let words = if line.is_marked() { words(line, ink, pen) } else { shortened(&line.text, width) };
        text += &format!("  {} {words}{}\n", pen.paint(ink, sign), note.unwrap_or_default());
        if let Some(bytes) = line.offence.as_ref().and_then(|offence| offence.bytes.as_ref()) {
            let (before, mark, after) = highlight::split_at_range(&bytes.hex, &bytes.mark);
            text +=
                &format!("                        {}: {before}[{}]{after}\n", bytes.of, pen.paint(ink, mark));
        }
    }
    let after = lines.len().saturating_sub(start + most);
    if after > 0 {
        text += &format!("    … {after} lines after\n");
    }
    text
}

/// Cuts a line of the dialogue to the width of the terminal, so that a long banner does not hide the marked lines.
fn shortened(line: &str, width: Option<u16>) -> String {
    let room = width.map_or(usize::MAX, |width| usize::from(width).saturating_sub("  > ".len()));
    if line.chars().count() <= room {
        return line.to_owned();
    }
    line.chars().take(room.saturating_sub(1)).chain(['…']).collect()
}

/// Returns a line with its marked part in colour.
fn words(line: &MarkedLine, ink: TextRole, pen: TermPainter) -> String {
    let Some(offence) = &line.offence else { return line.text.clone() };
    let head = line.text.strip_suffix(&line.words).unwrap_or_default();
    let (before, mark, after) = highlight::split_at_range(&line.words, &offence.words);
    if mark.is_empty() { line.text.clone() } else { format!("{head}{before}{}{after}", pen.paint(ink, mark)) }
}

/// Lists the expected findings, with each reason once.
pub(crate) fn render_expected(findings: &[&Finding], width: Option<u16>, pen: TermPainter) -> String {
    let mut kinds: BTreeMap<(&str, &str), (usize, BTreeSet<String>)> = BTreeMap::new();
    for finding in findings.iter().filter(|finding| finding.class.is_failure()) {
        if let Some(reason) = &finding.expected {
            let (count, agents) = kinds.entry((&finding.check, reason)).or_default();
            *count += 1;
            agents.insert(agent_label(&finding.agent).0);
        }
    }
    if kinds.is_empty() {
        return String::new();
    }
    let lines = kinds.into_iter().map(|((check, reason), (count, agents))| {
        let agents = agents.into_iter().collect::<Vec<_>>().join(", ");
        let reason = wrap_text(&harmless(reason), 4, width);
        format!("  {} ×{count} of {agents}\n    {reason}\n", pen.paint(TextRole::Odd, check))
    });
    format!("\nExpected findings\n{}", lines.collect::<String>())
}
