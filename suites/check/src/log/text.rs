//! Formats the timeline of a fencing as text for a terminal.

use super::cause::LoggedCause;
use super::fencing::LoggedFencing;
use crate::TextLine;

/// Returns the lines that show a fencing with its timeline.
pub(crate) fn fencing_lines(fencing: &LoggedFencing, has_quotations: bool) -> Vec<TextLine> {
    let mut lines = vec![title(fencing)];
    let clock = |time: &Option<String>| {
        time.as_deref().and_then(|time| time.rsplit(' ').next()).unwrap_or_default().to_owned()
    };
    let node_width = fencing.steps.iter().flat_map(|step| &step.node).map(String::len).max();
    let has_times = fencing.steps.iter().any(|step| step.time.is_some());
    for step in &fencing.steps {
        let time = if has_times { format!("{:8}  ", clock(&step.time)) } else { String::new() };
        let node = node_width.map(|width| padded(step.node.as_deref().unwrap_or_default(), width + 2));
        let repetition = step.repeated_until.as_ref().map(|time| format!(" (again until {time})"));
        lines.push(TextLine::prose(
            &format!("  {time}{}", node.unwrap_or_default()),
            format!("{}{}", step.text, repetition.unwrap_or_default()),
        ));
    }
    lines.extend(causes(fencing).flat_map(|(heading, cause)| cause_lines(heading, cause, has_quotations)));
    lines.extend(fencing.gaps.iter().map(|gap| TextLine::prose("  ", gap.to_string())));
    lines
}

/// Returns the lines that show only the result of a fencing, and its causes.
pub(crate) fn fencing_summary(fencing: &LoggedFencing) -> Vec<TextLine> {
    let mut lines = vec![title(fencing)];
    for (heading, cause) in causes(fencing) {
        lines.push(TextLine::prose("  ", format!("{heading}: {}. {}", cause.kind.name(), cause.statement)));
    }
    lines.dedup();
    lines
}

fn title(fencing: &LoggedFencing) -> TextLine {
    TextLine::prose("", format!("{}: {}", fencing.title(), fencing.summary()))
}

/// A width in a format string is limited, and a stored report may have a name of any length.
fn padded(name: &str, width: usize) -> String {
    name.to_owned() + &" ".repeat(width - name.len())
}

fn causes(fencing: &LoggedFencing) -> impl Iterator<Item = (&'static str, &LoggedCause)> {
    let trigger = fencing.trigger.iter().map(|cause| ("Why it began", cause));
    trigger.chain(fencing.causes.iter().map(|cause| ("What went wrong", cause)))
}

fn cause_lines(heading: &str, cause: &LoggedCause, has_quotations: bool) -> Vec<TextLine> {
    let mut lines = vec![
        TextLine::prose("  ", format!("{heading}: {}", cause.kind.name())),
        TextLine::prose("    ", format!("{} {}", cause.statement, cause.advice).trim_end()),
    ];
    if has_quotations {
        lines.extend(cause.lines.iter().map(|line| TextLine::verbatim("    > ", &line.text)));
    }
    for finding in &cause.findings {
        lines.push(TextLine::prose("    ", format!("This matches the finding {}.", finding.kind.name())));
    }
    lines.dedup();
    lines
}
