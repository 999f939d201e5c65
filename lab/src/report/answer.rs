//! The answer with which every report begins: whether each agent fences safely on each device.

use fencelab_suites::{SafetyRating, SafetyVerdict, TroubleKind};
use maud::{Markup, html};

use super::agent_label;
use super::markdown::prose;
use crate::outcome::RunOutcome;
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};
use crate::wording::capitalise;

/// The number of answers that the terminal shows without `--verbose`.
const LISTED: usize = 4;
/// The number of answers that fit into a comment on a pull request beside the findings.
const LISTED_IN_MARKDOWN: usize = 60;

/// Returns the first line of a run whose answer is no verdict on an agent: a comparison, or a run without cases.
pub(super) fn opening(outcome: &RunOutcome) -> Option<String> {
    let (_, headline) = outcome.headline();
    if outcome.is_comparison() {
        return Some(format!("Compared with the earlier version: {headline}."));
    }
    if let Some(why) = &outcome.report.nothing_to_test {
        return Some(format!("Nothing to test: {why}."));
    }
    let has_unusable_agent = outcome.grave_troubles.iter().any(|it| it.kind == TroubleKind::UnusableAgent);
    has_unusable_agent.then(|| format!("{}.", capitalise(&headline)))
}

pub(crate) fn for_terminal(
    verdicts: &[SafetyVerdict],
    verbose: bool,
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    let (listed, rest) = verdicts.split_at(if verbose { verdicts.len() } else { verdicts.len().min(LISTED) });
    let mut text = String::new();
    for verdict in listed {
        let label = verdict.rating.label();
        let line =
            wrap_text(&harmless(&format!("{}: {label}. {}", subject(verdict), verdict.sentence)), 0, width);
        let role = match verdict.rating {
            SafetyRating::Unsafe | SafetyRating::CannotFence => TextRole::Bad,
            SafetyRating::PossiblyUnsafe | SafetyRating::Undecided => TextRole::Odd,
            SafetyRating::Safe => TextRole::Good,
        };
        text += &(line.replacen(label, &pen.paint(role, label), 1) + "\n");

        if let Some(sentence) = deception(verdict).filter(|_| verbose || verdicts.len() == 1) {
            text += &(wrap_text(&harmless(&sentence), 0, width) + "\n");
        }
    }
    if !rest.is_empty() {
        text += &format!("… and {}. Use --verbose to see them all.\n", tally(rest));
    }
    text
}

pub(super) fn for_markdown(verdicts: &[SafetyVerdict]) -> String {
    let (listed, rest) = verdicts.split_at(verdicts.len().min(LISTED_IN_MARKDOWN));
    let mut text = String::new();
    for verdict in listed {
        let sentences = [Some(verdict.sentence.replace('`', "")), deception(verdict)];
        let sentences = Vec::from_iter(sentences.into_iter().flatten()).join(" ");
        text += &format!(
            "**{}: {}.** {}\n\n",
            prose(&subject(verdict)),
            verdict.rating.label(),
            prose(&sentences)
        );
    }
    if !rest.is_empty() {
        text += &format!("… and {}.\n\n", tally(rest));
    }
    text
}

/// Returns the verdict of one agent on one device, and for any other run its result in a few words.
pub(super) fn for_json(outcome: &RunOutcome) -> String {
    let (_, headline) = outcome.headline();
    match outcome.verdicts().as_slice() {
        [] => format!("{}.", capitalise(&headline)),
        [only] => format!("{}: {}. {}", subject(only), only.rating.label(), only.sentence),
        verdicts => format!("{}; {headline}.", tally(verdicts)),
    }
}

pub(super) fn for_page(verdicts: &[SafetyVerdict]) -> Markup {
    html! {
        @if let [only] = verdicts {
            p { (with_code(&only.sentence)) }
            @if let Some(sentence) = deception(only) { p.faint { (sentence) } }
        } @else if !verdicts.is_empty() {
            dl.notes {
                @for verdict in verdicts {
                    dt { span.pill.(look(verdict.rating)) { (verdict.rating.label()) } }
                    dd {
                        b { (subject(verdict)) ". " } (with_code(&verdict.sentence))
                        @if let Some(sentence) = deception(verdict) { " " span.faint { (sentence) } }
                    }
                }
            }
        }
    }
}

/// Renders a text whose code stands between backticks.
pub(super) fn with_code(text: &str) -> Markup {
    html! { @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}

/// Returns the class of an answer for the style sheet.
pub(super) fn look(rating: SafetyRating) -> &'static str {
    match rating {
        SafetyRating::Unsafe | SafetyRating::CannotFence => "bad",
        SafetyRating::PossiblyUnsafe | SafetyRating::Undecided => "odd",
        SafetyRating::Safe => "good",
    }
}

/// Counts the answers, as in `2 UNSAFE, 5 SAFE`.
pub(super) fn tally(verdicts: &[SafetyVerdict]) -> String {
    let groups = verdicts.chunk_by(|left, right| left.rating == right.rating);
    Vec::from_iter(groups.map(|group| format!("{} {}", group.len(), group[0].rating.label()))).join(", ")
}

pub(super) fn subject(verdict: &SafetyVerdict) -> String {
    let device = verdict.hardware.as_ref().map_or_else(|| verdict.device.clone(), ToString::to_string);
    match agent_label(&verdict.agent) {
        (name, "built-in") => format!("{name} (built-in) on {device}"),
        (name, _) => format!("{name} on {device}"),
    }
}

fn deception(verdict: &SafetyVerdict) -> Option<String> {
    let names = Vec::from_iter(verdict.deceived_by.iter().map(String::as_str)).join(", ");
    (!names.is_empty()).then(|| {
        format!(
            "The verdict ignores cases in which the device itself falsely reported \"off\" (injected faults: \
             {names})."
        )
    })
}
