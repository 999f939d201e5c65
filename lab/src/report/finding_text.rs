//! Renders one finding for the terminal: what the agent reported, what the plug did, what the agent should
//! have done, and how to reproduce it.

use std::collections::BTreeSet;

use fencelab_suites::check::every_action::last_message_in;
use fencelab_suites::{AgentCall, Confirmation, Finding, OptionMode};

use super::{advice, agent_label, dialogue_text, marked_dialogue, place, plugs};
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};
use crate::wording::counted;

/// The width of the column with the names of the fields.
const INDENT: usize = 15;

/// Renders one finding with at most `lines` lines of its dialogue. The saved transcript has all of them.
pub(crate) fn render(finding: &Finding, lines: usize, width: Option<u16>, pen: TermPainter) -> String {
    render_fields(finding, width, pen)
        + &dialogue_text::render(&dialogue_text::without_headers(finding), lines, width, pen)
}

/// Renders what is needed to begin with a fix: the line, the answer that mattered, the advice and the command.
pub(super) fn render_briefly(finding: &Finding, width: Option<u16>, pen: TermPainter) -> String {
    const EVIDENCE_LENGTH: usize = 320;

    let prose = |value: &str| wrap_text(&harmless(value), INDENT, width);
    let room = width.map_or(usize::MAX, |width| usize::from(width).saturating_sub(INDENT));
    let title = format!("{} breaks {} ({})", finding.id, finding.check, finding.class);
    let title = [
        Some(title),
        describe_repetition(finding)
            .filter(|_| finding.confirmed.is_some() || finding.only_in_virtual_time.is_some()),
    ];
    let title = Vec::from_iter(title.into_iter().flatten()).join(", ");
    let line =
        finding.place.iter().flat_map(place::excerpt).find(|row| row.starts_with('>')).unwrap_or_default();

    let mut text = format!("{}\n", pen.paint(TextRole::Bad, harmless(&title)));
    text += &if advice::needs_evidence(finding) {
        render_field("seen", &prose(&dialogue_text::cut(&finding.evidence, EVIDENCE_LENGTH)), pen)
    } else {
        render_field("true state", &prose(&plugs::describe(finding)), pen)
    };
    for (name, row) in dialogue_text::key_exchange(finding) {
        text += &render_field(name, &dialogue_text::cut(&row, room), pen);
    }
    text += &render_field(
        &label(finding, "said"),
        &dialogue_text::cut(&harmless(&agent_output(finding)), room),
        pen,
    );
    text += &render_field("swallowed", &prose(finding.said.swallowed.as_deref().unwrap_or_default()), pen);
    text += &render_field("line", &dialogue_text::cut(line.trim_start_matches(['>', ' ']), room), pen);
    text += &render_field(&label(finding, "should"), &prose(advice::for_finding(finding).should), pen);
    text + &render_field("again", &harmless(&finding.replay), pen)
}

/// Renders one finding with its whole dialogue, all that the agent wrote, and the ids of those in `all` that have its cause.
pub(crate) fn render_whole(
    finding: &Finding,
    all: &[Finding],
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    const NO_LIMIT: usize = usize::MAX / 4;
    let mut text = render_fields(finding, width, pen);
    let is_alike =
        |other: &&Finding| !other.cause.is_empty() && other.cause == finding.cause && other.id != finding.id;
    let alike = BTreeSet::from_iter(all.iter().filter(is_alike).map(|other| other.id.as_str()));
    let alike = harmless(&Vec::from_iter(alike).join(" "));
    text += &render_field("same cause", &wrap_text(&alike, INDENT, width), pen);
    text += &dialogue_text::render(&marked_dialogue::lines(finding), NO_LIMIT, None, pen);
    for (name, output) in
        [("standard output", &finding.said.stdout), ("standard error", &finding.said.stderr)]
    {
        if !output.trim().is_empty() {
            text += &format!("  {}\n", pen.paint(TextRole::Faint, name));
            text.extend(output.trim_end().lines().map(|line| format!("    {}\n", harmless(line))));
        }
    }
    text
}

/// Returns the name of a field about the tested program. `command should` would not fit the column.
fn label(finding: &Finding, verb: &str) -> String {
    format!("{} {verb}", if finding.promise.is_some() { "it" } else { "agent" })
}

/// Renders a field with its name, or nothing if it is empty.
fn render_field(name: &str, value: &str, pen: TermPainter) -> String {
    if value.is_empty() {
        return String::new();
    }
    format!("  {} {value}\n", pen.paint(TextRole::Faint, format_args!("{name:<12}")))
}

/// Renders the headline of a finding and its fields.
fn render_fields(finding: &Finding, width: Option<u16>, pen: TermPainter) -> String {
    let role = if finding.expected.is_some() { TextRole::Odd } else { TextRole::Bad };
    let headline = format!("{}: {}", finding.grade(), finding.title());
    let title = format!("{} {}", harmless(&finding.id), wrap_text(&harmless(&headline), 9, width));
    let mut text = format!("{}\n", pen.paint(role, title));
    let mut field = |name: &str, value: &str| text += &render_field(name, value, pen);
    let prose = |value: &str| wrap_text(value, INDENT, width);
    field("breaks", &prose(&harmless(&breach(finding))));
    if advice::needs_evidence(finding) {
        field("seen", &prose(&harmless(&finding.evidence)));
    }
    if let Some(at) = &finding.place {
        let rows: Vec<String> =
            [harmless(&place::describe(at))].into_iter().chain(place::excerpt(at)).collect();
        field("decided at", &rows.join(&format!("\n{:INDENT$}", "")));
    }
    field("evidence", &prose(&harmless(&place::evidence(finding).unwrap_or_default())));
    if finding.is_static() {
        field("again", &harmless(&finding.replay));
        return text;
    }

    field(&label(finding, "said"), &prose(&harmless(&agent_output(finding))));
    field("swallowed", &prose(&harmless(finding.said.swallowed.as_deref().unwrap_or_default())));
    field("device said", &prose(&harmless(&describe_answers(finding))));
    field("true state", &prose(&harmless(&plugs::describe(finding))));
    for witness in finding.truth.witnessed.iter().flat_map(|witnessed| &witnessed.witnesses) {
        field("witness", &prose(&harmless(&witness.to_string())));
    }
    field("neighbour", &prose(&harmless(finding.neighbour.as_deref().unwrap_or_default())));
    field(&label(finding, "should"), &prose(advice::for_finding(finding).should));
    field("to avoid it", &prose(&harmless(finding.workaround.as_deref().unwrap_or_default())));
    field("case", &prose(&case(finding)));
    field("condition", finding.basis.map(place::basis_name).unwrap_or_default());
    for source in place::sources(finding) {
        field("source", &prose(&harmless(&source)));
    }
    let reason = finding.expected.as_deref().filter(|_| finding.expected != finding.known);
    field("known", &prose(&harmless(finding.known.as_deref().unwrap_or_default())));
    field("expected", &prose(&harmless(reason.unwrap_or_default())));
    field("called as", &harmless(&describe_call(&finding.call)));
    field("again", &harmless(&finding.replay));
    text
}

/// Returns a text such as `no-false-off (lie): off by fence_mine on apc/rpdu, where the device answers
/// with an error`.
fn breach(finding: &Finding) -> String {
    if finding.is_static() {
        return format!("{} ({}): {}", finding.check, finding.class, agent_label(&finding.agent).0);
    }

    format!(
        "{} ({}): {} by {} on {}{}, {}",
        finding.check,
        finding.class,
        finding.action,
        agent_label(&finding.agent).0,
        if finding.truth.witnessed.is_some() { "a real " } else { "" },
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
        format!("fault {} (the case was not run without it, so it may not be needed)", finding.fault)
    } else {
        format!("fault {}", finding.fault)
    });
    parts.extend(circumstances(finding));
    if let Some(repetition) = describe_repetition(finding) {
        parts.push(repetition);
    }
    harmless(&parts.join("; "))
}

/// Says how a finding was confirmed, or how often it showed if its case has had several runs.
pub(crate) fn describe_repetition(finding: &Finding) -> Option<String> {
    if let Some(spoilt) = finding.spoilt_confirmation {
        return Some(format!("not confirmed, because {spoilt}"));
    }

    if let Some(seconds) = finding.only_in_virtual_time {
        return Some(format!("seen only in virtual time, because a repetition would take {seconds} s"));
    }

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
pub(super) fn agent_output(finding: &Finding) -> String {
    let output = &finding.said;
    let last = |text: &str| last_message_in(text).unwrap_or_default().to_owned();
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
        words.push(format!("{impostor} answers at the address"));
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
    let omitted = reported.len().saturating_sub(ANSWERS);
    let last = reported.iter().skip(omitted).map(|reported| {
        let untrue = if marked_dialogue::is_untrue(finding, reported) { " (untrue)" } else { "" };
        format!(
            "plug {} {} at {:.3} s{untrue}",
            reported.plug,
            marked_dialogue::reported_name(reported.power),
            reported.at.as_secs_f64()
        )
    });
    let last = last.collect::<Vec<_>>().join(", ");
    if omitted > 0 { format!("{last}, after {omitted} earlier answers") } else { last }
}
