//! Renders one finding for the terminal: what the agent reported, what the plug did, what the agent should
//! have done, and how to reproduce it.

use std::collections::BTreeSet;

use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text};
use fencelab_common::wording::counted;
use fencelab_suites::check::every_action::last_message_in;
use fencelab_suites::{AgentCall, Confirmation, Finding, OptionMode};

use super::field_list::FieldList;
use super::{advice, agent_label, cause_list, dialogue_text, marked_dialogue, place, plugs};

/// Renders one finding with at most `lines` lines of its dialogue. The saved transcript has all of them.
pub(crate) fn render(finding: &Finding, lines: usize, width: Option<u16>, pen: TermPainter) -> String {
    all_fields(finding, width, pen).into_text()
        + &dialogue_text::render(&dialogue_text::without_headers(finding), lines, width, pen)
}

/// Renders the start of [`render`], up to the advice, and the answer of the device that is marked first.
pub(crate) fn render_main_lines(finding: &Finding, width: Option<u16>, pen: TermPainter) -> String {
    main_fields(finding, width, pen).into_text() + &dialogue_text::first_marked_answer(finding, pen)
}

/// Renders what is needed to begin with the fix of a cause: the line, the answer that mattered, the advice and the
/// command. The first of its `findings` stands for all.
pub(super) fn render_briefly(
    findings: &[&Finding],
    names_pair: bool,
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    const EVIDENCE_LENGTH: usize = 320;

    let Some(finding) = findings.first() else { return String::new() };
    let noun = finding.subject_kind().noun();
    let mut check = failed_check(finding);
    if finding.confirmed.is_some() || finding.only_in_virtual_time.is_some() {
        check.extend(describe_repetition(finding).map(|how| format!("; {how}")));
    }

    let mut fields = FieldList::new(finding.subject_kind(), width, pen);
    fields.add_title(TextRole::Bad, &title(finding, cause_list::grade(findings), width));
    if names_pair {
        fields.add_prose("tested", &format!("{} on {}", agent_label(&finding.agent).0, finding.device));
    }
    fields.add_prose("failed check", &check);
    if let Some(at) = &finding.place {
        fields.add_row("decided at", &harmless(&place::describe_briefly(at)));
        let line = place::excerpt(at).into_iter().find(|row| row.starts_with('>')).unwrap_or_default();
        fields.add_row("line", line.trim_start_matches(['>', ' ']));
    }
    fields.add_prose("function", finding.function.as_deref().unwrap_or_default());
    if advice::needs_evidence(finding) {
        fields.add_prose("seen", &dialogue_text::cut(&finding.evidence, EVIDENCE_LENGTH));
    } else {
        fields.add_prose("true state", &plugs::describe(finding));
    }
    add_witnesses(&mut fields, finding);
    if let Some(exchange) = dialogue_text::key_exchange(finding) {
        fields.add_row(&format!("{noun} sent"), &exchange.request);
        fields.add_row("answer", &exchange.answer);
    }
    fields.add_row(&format!("{noun} said"), &harmless(&agent_output(finding)));
    fields.add_prose("swallowed", finding.said.swallowed.as_deref().unwrap_or_default());
    fields.add_prose(&format!("{noun} should"), advice::for_finding(finding).should);
    fields.add_prose("to avoid it", finding.workaround.as_deref().unwrap_or_default());
    let basis = finding.basis.filter(|_| !finding.triggers.is_empty());
    fields.add_prose("condition", basis.map(place::basis_name).unwrap_or_default());
    fields.add_prose("known", finding.known.as_deref().unwrap_or_default());
    fields.add_code("again", &finding.replay.to_string());
    fields.into_text()
}

fn add_witnesses(fields: &mut FieldList, finding: &Finding) {
    for witness in finding.truth.witnessed.iter().flat_map(|witnessed| &witnessed.witnesses) {
        fields.add_prose("witness", &witness.to_string());
    }
}

/// Renders one finding with its whole dialogue, all that the agent wrote, and the ids of those in `all` that have its cause.
pub(crate) fn render_whole(
    finding: &Finding,
    all: &[Finding],
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    const NO_LIMIT: usize = usize::MAX / 4;
    let is_alike =
        |other: &&Finding| !other.cause.is_empty() && other.cause == finding.cause && other.id != finding.id;
    let alike = BTreeSet::from_iter(all.iter().filter(is_alike).map(|other| other.id.as_str()));
    let mut fields = all_fields(finding, width, pen);
    fields.add_prose("same cause", &Vec::from_iter(alike).join(" "));

    let mut text = fields.into_text();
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

/// Returns the id of a finding, with its harm and what goes wrong.
fn title(finding: &Finding, grade: &str, width: Option<u16>) -> String {
    let words = format!("{grade}: {}", finding.title());
    format!("{} {}", harmless(&finding.id), wrap_text(&harmless(&words), 9, width))
}

/// Returns the headline of a finding, and the fields that say what went wrong and how to fix it.
fn main_fields(finding: &Finding, width: Option<u16>, pen: TermPainter) -> FieldList {
    let noun = finding.subject_kind().noun();
    let role = if finding.expected.is_some() { TextRole::Odd } else { TextRole::Bad };

    let mut fields = FieldList::new(finding.subject_kind(), width, pen);
    fields.add_title(role, &title(finding, finding.grade(), width));
    fields.add_prose("failed check", &failed_check(finding));
    fields.add_prose("tested", &tested(finding));
    if advice::needs_evidence(finding) {
        fields.add_prose("seen", &finding.evidence);
    }
    if let Some(at) = &finding.place {
        let rows = [harmless(&place::describe(at))].into_iter().chain(place::excerpt(at));
        fields.add_rows("decided at", &Vec::from_iter(rows));
    }
    fields.add_prose("evidence", &place::evidence(finding).unwrap_or_default());
    if finding.is_static() {
        return fields;
    }

    fields.add_prose(&format!("{noun} said"), &agent_output(finding));
    fields.add_prose("swallowed", finding.said.swallowed.as_deref().unwrap_or_default());
    fields.add_prose("device said", &describe_answers(finding));
    fields.add_prose("true state", &plugs::describe(finding));
    add_witnesses(&mut fields, finding);
    fields.add_prose("neighbour", finding.neighbour.as_deref().unwrap_or_default());
    fields.add_prose(&format!("{noun} should"), advice::for_finding(finding).should);
    fields.add_prose("to avoid it", finding.workaround.as_deref().unwrap_or_default());
    fields
}

/// Returns the main fields, followed by those that describe the case and repeat it.
fn all_fields(finding: &Finding, width: Option<u16>, pen: TermPainter) -> FieldList {
    let mut fields = main_fields(finding, width, pen);
    if !finding.is_static() {
        fields.add_prose("case", &case(finding));
        fields.add_prose("condition", finding.basis.map(place::basis_name).unwrap_or_default());
        for source in place::sources(finding) {
            fields.add_prose("source", &source);
        }
        let reason = finding.expected.as_deref().filter(|_| finding.expected != finding.known);
        fields.add_prose("known", finding.known.as_deref().unwrap_or_default());
        fields.add_prose("expected", reason.unwrap_or_default());
        fields.add_code("called as", &describe_call(&finding.call));
    }
    fields.add_code("again", &finding.replay.to_string());
    fields
}

/// Returns a text such as `no-false-off (class: lie)`.
fn failed_check(finding: &Finding) -> String {
    format!("{} (class: {})", finding.check, finding.class)
}

/// Says which agent ran which action, on which device and under which condition. The condition has the fixed words that a
/// list of expected findings can match.
fn tested(finding: &Finding) -> String {
    let (agent, _) = agent_label(&finding.agent);
    if finding.is_static() {
        return agent;
    }

    let Finding { action, device, condition, .. } = finding;
    let real = if finding.truth.witnessed.is_some() { "a real " } else { "" };
    format!("the `{action}` action of {agent} against {real}{device}, {condition}")
}

/// Describes the case, as in `plug 3, on at the start; fault drop@status; method=cycle; confirmed in real time`.
fn case(finding: &Finding) -> String {
    let mut parts = vec![format!("{}, {} at the start", plugs::requested(finding), finding.power)];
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
    parts.join("; ")
}

/// Says how a finding was confirmed, or how often it showed if its case has had several runs.
pub(crate) fn describe_repetition(finding: &Finding) -> Option<String> {
    if let Some(spoilt) = finding.spoilt_confirmation {
        return Some(format!("not confirmed, because {spoilt}"));
    }

    if let Some(seconds) = finding.only_in_virtual_time {
        return Some(format!(
            "seen only in virtual time, because repeating it in real time would take {seconds} s"
        ));
    }

    let (shown, runs) = finding.rate;
    match finding.confirmed {
        Some(Confirmation::RealTime) => Some("confirmed in real time".to_owned()),
        Some(Confirmation::SameCause) => {
            Some("a finding with the same cause was confirmed in real time".to_owned())
        }
        None => (runs > 1).then(|| format!("seen in {shown} of {}", counted(runs as usize, "run"))),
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
        words.push(format!("device changed by --shape {}", finding.shape));
    }
    if let Some(impostor) = &finding.impostor {
        words.push(format!("{impostor} answers in place of the device"));
    }
    if finding.mode == OptionMode::Argv {
        words.push(String::from("options passed as arguments"));
    }
    if finding.service {
        words.push(String::from("called the way pacemaker-fenced calls it"));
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
        let untrue = if marked_dialogue::is_untrue(finding, reported) { ", untrue" } else { "" };
        format!(
            "{} is {} (at {:.3} s{untrue})",
            plugs::name(finding, &reported.plug),
            marked_dialogue::reported_name(reported.power),
            reported.at.as_secs_f64()
        )
    });
    let last = last.collect::<Vec<_>>().join(", ");
    if omitted > 0 { format!("{last}, after {omitted} earlier answers") } else { last }
}
