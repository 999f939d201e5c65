//! Lists the differences from an agent's earlier version that are no failures: what must be checked on hardware, improvements and
//! changes.

use std::collections::BTreeMap;

use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text};
use fencelab_common::wording::counted;
use fencelab_suites::{BreachClass, Finding, Report};

use super::{agent_label, place};
use crate::outcome::RunOutcome;

/// How many differences of a class are listed without `--verbose`.
const LISTED: usize = 8;

/// Returns the findings of a class in groups that show the same thing. The simplest finding of each group comes first.
pub(super) fn groups(outcome: &RunOutcome, class: BreachClass) -> Vec<Vec<&Finding>> {
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    let mut group_indexes = BTreeMap::new();
    for (cause, findings) in outcome.causes() {
        for finding in findings.into_iter().filter(|finding| finding.class == class) {
            // Improvements are grouped by their cause. Other differences are grouped by their evidence, because the
            // same change shows under many conditions, and one condition may show unrelated changes.
            let key = (
                if class == BreachClass::Improvement { &cause.id } else { &finding.evidence },
                &finding.check,
            );
            let index = *group_indexes.entry(key).or_insert(groups.len());
            match groups.get_mut(index) {
                Some(group) => group.push(finding),
                None => groups.push(vec![finding]),
            }
        }
    }

    // What fails a strict run must not be hidden behind what does not.
    for group in &mut groups {
        group.sort_by_key(|finding| finding.expected.is_some());
    }
    groups.sort_by_key(|group| group.iter().all(|finding| finding.expected.is_some()));
    groups
}

/// Returns the title of the differences that only real hardware can judge.
pub(super) fn hardware_title(report: &Report) -> &'static str {
    if fails_for_hardware(report) {
        "Check on hardware (these fail the run because of --strict)"
    } else {
        "Check on hardware"
    }
}

fn fails_for_hardware(report: &Report) -> bool {
    report.findings().iter().any(|it| it.class == BreachClass::CheckOnHardware && it.expected.is_none())
}

/// Renders the differences for the terminal.
pub(super) fn render(outcome: &RunOutcome, verbose: bool, width: Option<u16>, pen: TermPainter) -> String {
    let mut parts = Vec::new();
    let hardware_role = if fails_for_hardware(&outcome.report) { TextRole::Bad } else { TextRole::Odd };
    for (class, title, role) in [
        (BreachClass::CheckOnHardware, hardware_title(&outcome.report), hardware_role),
        (BreachClass::Improvement, "Better than the earlier version", TextRole::Good),
        (BreachClass::Change, "Different from the earlier version", TextRole::Odd),
    ] {
        let groups = groups(outcome, class);
        let listed = if verbose { usize::MAX } else { LISTED };
        let mut text = String::new();
        for (first, more) in groups.iter().take(listed).filter_map(|group| group.split_first()) {
            let more = if more.is_empty() { String::new() } else { format!(" (and {} more)", more.len()) };
            let case = format!(
                "when {} runs `{}` against {}, {}{more}",
                agent_label(&first.agent).0,
                first.action,
                first.device,
                place::triggers(first)
            );
            text += &format!(
                "{} {}\n",
                pen.paint(role, harmless(&first.id)),
                wrap_text(&harmless(&case), 9, width)
            );
            text += &format!("         {}\n", wrap_text(&harmless(&first.evidence), 9, width));
            if let Some(at) = &first.place {
                text += &format!("         at {}\n", harmless(&place::describe(at)));
            }
            if verbose {
                text += &format!("         {}\n", harmless(&first.replay.to_string()));
            }
        }
        if groups.len() > listed {
            text += &format!(
                "… and {}. Use --verbose, --html or --json to see them all.\n",
                counted(groups.len() - listed, "more difference")
            );
        }
        if !text.is_empty() {
            parts.push(format!("{}\n{text}", pen.paint(TextRole::Strong, title)));
        }
    }
    parts.join("\n")
}
