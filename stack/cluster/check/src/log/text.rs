//! Formats the timeline of a fencing as text for a terminal.

use super::cause::LoggedCause;
use super::fencing::LoggedFencing;

const WIDTH: usize = 100;

/// Returns the lines that show a fencing. The caller makes them harmless.
pub(crate) fn fencing_lines(fencing: &LoggedFencing) -> Vec<String> {
    let mut lines = vec![format!("{}: {}", fencing.title(), fencing.summary())];
    let clock = |time: &Option<String>| {
        time.as_deref().and_then(|time| time.rsplit(' ').next()).unwrap_or_default().to_owned()
    };
    let node_width = fencing.steps.iter().flat_map(|step| &step.node).map(String::len).max();
    let has_times = fencing.steps.iter().any(|step| step.time.is_some());
    for step in &fencing.steps {
        let time = if has_times { format!("{:8}  ", clock(&step.time)) } else { String::new() };
        let node = node_width.map(|width| format!("{:width$}  ", step.node.as_deref().unwrap_or_default()));
        let repetition = step.repeated_until.as_ref().map(|time| format!(" (again until {time})"));
        lines.push(format!(
            "  {time}{}{}{}",
            node.unwrap_or_default(),
            step.text,
            repetition.unwrap_or_default()
        ));
    }
    lines.extend(fencing.trigger.iter().flat_map(|cause| cause_lines("Why it began", cause)));
    lines.extend(fencing.causes.iter().flat_map(|cause| cause_lines("What went wrong", cause)));
    lines.extend(fencing.gaps.iter().flat_map(|gap| wrap("  ", &gap.to_string())));
    lines
}

fn cause_lines(heading: &str, cause: &LoggedCause) -> Vec<String> {
    let mut lines = vec![format!("  {heading}: {}", cause.kind.name())];
    lines.extend(wrap("    ", &format!("{} {}", cause.statement, cause.advice)));
    lines.extend(cause.lines.iter().map(|line| format!("    > {}", line.text)));
    for finding in &cause.findings {
        lines.push(format!("    This matches the finding {}.", finding.kind.name()));
    }
    lines.dedup();
    lines
}

fn wrap(indent: &str, text: &str) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for word in text.split_whitespace() {
        match lines.last_mut().filter(|line| line.len() + word.len() < WIDTH) {
            Some(line) => line.extend([" ", word]),
            None => lines.push(format!("{indent}{word}")),
        }
    }
    lines
}
