//! Reads the output of an agent: its list of plugs, and how far its dialogue with the device has come.

use super::AgentAnswer;

/// What a console showed when its agent stopped waiting.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum LastScreen<'a> {
    /// It asks for a user or a password, although the agent had nothing more to give.
    LoginPrompt(&'a str),
    /// It waits for a command, so the login has worked.
    CommandPrompt(&'a str),
}

pub(super) fn lines_of<'a>(answers: &[&'a AgentAnswer]) -> impl Iterator<Item = &'a str> {
    answers.iter().flat_map(|answer| answer.errors.lines().chain(answer.output.lines()))
}

/// Returns the statuses of HTTP that an agent has shown, each with its words.
pub(super) fn http_statuses<'a>(answers: &[&'a AgentAnswer]) -> Vec<(u16, &'a str)> {
    let found = lines_of(answers)
        .filter_map(|line| pattern!(r#"(?:HTTP/[\d.]+"?|Failed:) ([1-5]\d\d)(?:$|[ :])"#).captures(line));
    found.filter_map(|found| Some((found[1].parse().ok()?, found.get(0)?.as_str()))).collect()
}

/// Returns the last line on the screen. pexpect prints it after a timeout.
pub(super) fn last_screen<'a>(answers: &[&'a AgentAnswer]) -> Option<LastScreen<'a>> {
    let screen =
        lines_of(answers).filter_map(|line| line.strip_prefix("before (last 100 chars): ")).last()?;
    let screen = screen.trim_end_matches(['\'', '"', ' ']);
    let line = screen.rsplit("\\n").next()?.trim_start_matches(['\'', '"']).trim_start_matches("\\r").trim();

    // An agent that does not know the first prompt has sent no login.
    let has_tried = lines_of(answers)
        .any(|line| line.contains("Sent: ") || line.contains("Running command") && line.contains(" -i "));
    if pattern!(r"(?i)(?:password|login|user ?name) *:$").is_match(line) && has_tried {
        return Some(LastScreen::LoginPrompt(line));
    }
    line.ends_with(['>', '#', '$']).then_some(LastScreen::CommandPrompt(line))
}

/// Returns the plug and the label in a line of `list`, or `None` if the line is a sentence.
pub(super) fn listed_plug(line: &str, separator: &str) -> Option<Vec<String>> {
    let columns = match Vec::from_iter(line.split_whitespace())[..] {
        _ if line.contains(separator) => {
            line.split(separator).map(str::trim).filter(|it| !it.is_empty()).collect()
        }
        // fence_virt and fence_xvm print the name, the UUID and the state.
        [name, uuid, "on" | "off"] => vec![name, uuid],
        [plug] if plug != "N/A" => vec![plug],
        _ => Vec::new(),
    };
    (!columns.is_empty()).then(|| columns.into_iter().map(str::to_owned).collect())
}
