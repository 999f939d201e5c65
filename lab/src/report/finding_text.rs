//! Renders one finding for the terminal: what the agent reported, what the plug did, what the agent should
//! have done, and how to reproduce it.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_suites::{AgentCall, Confirmation, Finding, OptionMode, SourcePlace};

use super::{advice, agent_label, dialogue_text, marked_dialogue, place, plugs};
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};
use crate::wording::counted;

/// The width of the column with the names of the fields.
const INDENT: usize = 15;

/// Renders one finding with at most `lines` lines of its dialogue. The saved transcript has all of them.
pub(crate) fn render(finding: &Finding, lines: usize, width: Option<u16>, pen: TermPainter) -> String {
    render_fields(finding, width, pen) + &dialogue_text::render(finding, lines, width, pen)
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
    text += &dialogue_text::render(finding, NO_LIMIT, None, pen);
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
    let title = format!("{} {}", harmless(&finding.id), wrap_text(&harmless(&headline(finding)), 9, width));
    let mut text = format!("{}\n", pen.paint(role, title));
    let mut field = |name: &str, value: &str| text += &render_field(name, value, pen);
    let prose = |value: &str| wrap_text(value, INDENT, width);
    if advice::needs_evidence(finding) {
        field("seen", &prose(&harmless(&finding.evidence)));
    }
    if let Some(at) = &finding.place {
        let rows: Vec<String> =
            [harmless(&place::describe(at))].into_iter().chain(place::excerpt(at)).collect();
        field("decided at", &rows.join(&format!("\n{:INDENT$}", "")));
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
    field("condition", finding.basis.map(place::basis_name).unwrap_or_default());
    field("expected", &prose(&harmless(finding.expected.as_deref().unwrap_or_default())));
    field("called as", &harmless(&describe_call(&finding.call)));
    field("again", &harmless(&finding.replay));
    text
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

/// The expected findings that were decided at one line, or else those of one property, with one reason.
pub(super) struct ExpectedGroup<'a> {
    pub(super) reason: &'a str,
    pub(super) place: Option<&'a SourcePlace>,
    checks: BTreeSet<&'a str>,
    agents: BTreeSet<String>,
    count: usize,
}

impl ExpectedGroup<'_> {
    /// Returns the names of the properties.
    pub(super) fn checks(&self) -> String {
        Vec::from_iter(self.checks.iter().copied()).join(", ")
    }

    /// Returns a text such as `×2 of fence_mine`.
    pub(super) fn extent(&self) -> String {
        format!("×{} of {}", self.count, Vec::from_iter(self.agents.iter().cloned()).join(", "))
    }
}

/// Groups the failures that were expected.
pub(super) fn expected_groups<'a>(findings: &[&'a Finding]) -> Vec<ExpectedGroup<'a>> {
    let mut groups = BTreeMap::new();
    for finding in findings.iter().filter(|finding| finding.class.is_failure()) {
        let Some(reason) = &finding.expected else { continue };
        let place = finding.place.as_ref();
        // A line is identified by the checksum of its file, so that copies of one agent share a group. Findings without
        // a line are grouped by their property.
        let key = place.map_or((&finding.check, 0), |place| (&place.checksum, place.line));
        let group = groups.entry((key, reason)).or_insert_with(|| ExpectedGroup {
            reason,
            place,
            checks: BTreeSet::new(),
            agents: BTreeSet::new(),
            count: 0,
        });
        group.checks.insert(&finding.check);
        group.agents.insert(agent_label(&finding.agent).0);
        group.count += 1;
    }
    let mut groups: Vec<ExpectedGroup<'a>> = groups.into_values().collect();
    groups.sort_by_key(|group| group.place.map(|place| (place.library, &place.path, place.line)));
    groups
}

/// Lists the expected findings, with each reason once for each line. With `verbose`, it shows the source, too.
pub(crate) fn render_expected(
    findings: &[&Finding],
    verbose: bool,
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    let mut text = String::new();
    for group in expected_groups(findings) {
        text += &format!(
            "  {} {}\n",
            pen.paint(TextRole::Odd, harmless(&group.checks())),
            harmless(&group.extent())
        );
        if let Some(at) = group.place {
            text += &format!("    at {}\n", harmless(&place::describe(at)));
            if verbose {
                text.extend(place::excerpt(at).iter().map(|row| format!("    {row}\n")));
            }
        }
        text += &format!("    {}\n", wrap_text(&harmless(group.reason), 4, width));
    }
    if text.is_empty() { text } else { format!("Expected findings\n{text}") }
}
