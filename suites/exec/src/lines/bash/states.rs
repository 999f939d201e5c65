//! Finds the commands with which a bash script returns a state, and forces them to return the other one.

use std::path::Path;

use fencelab_base::shell::shell_quote;

use crate::source::{DecisionKind, Point, SourceFile};

/// The words for on and for off.
const SPELLINGS: [[&str; 2]; 3] = [["on", "off"], ["On", "Off"], ["ON", "OFF"]];

/// A command such as `state=off` or `echo "on"`.
pub(super) struct StateCommand<'a> {
    text: &'a str,
    outcome: u32,
    /// The same command with the other state.
    opposite: String,
}

impl<'a> StateCommand<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let text = text.trim().trim_start_matches("then ").trim_start_matches("else ");
        let value = text.strip_prefix("echo ").or_else(|| assigned_value(text))?;
        let word = value.trim_matches(['"', '\'']);

        let [on, off] = SPELLINGS.into_iter().find(|words| words.contains(&word))?;
        let (outcome, other) =
            if word == on { (DecisionKind::ON_RESULT, off) } else { (DecisionKind::OFF_RESULT, on) };
        Some(Self { text, outcome, opposite: format!("{}{other}", text.strip_suffix(value)?) })
    }
}

fn assigned_value(command: &str) -> Option<&str> {
    let (name, value) = command.trim_start_matches("local ").split_once('=')?;
    name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_').then_some(value)
}

/// Returns those commands in the shape of a statement. Each is one of its decisions.
pub(super) fn commands(shape: &str) -> impl Iterator<Item = StateCommand<'_>> {
    shape.split([';', '&', '|', ')', '{', '\n']).filter_map(StateCommand::parse)
}

/// Returns the commands of a statement, each with the point of its first outcome.
fn decisions(file: &SourceFile, index: usize) -> impl Iterator<Item = (u32, StateCommand<'_>)> {
    let statement = &file.statements[index];
    let starts = (file.point(index).0 + 1..).step_by(DecisionKind::Result.outcomes() as usize);
    starts.take(statement.decisions.len()).zip(commands(&statement.shape))
}

/// Returns the points of the states in a statement. A trace does not say which of its commands ran, but
/// forcing one that did not changes nothing.
pub(super) fn points(file: &SourceFile, index: usize) -> impl Iterator<Item = Point> {
    decisions(file, index).map(|(start, command)| Point(start + command.outcome))
}

/// Returns the code for the DEBUG trap that forces an outcome, if that is in this file.
pub(super) fn forcing_code(file: &SourceFile, path: &Path, forced: Point) -> Option<String> {
    let index = file.meaning(forced)?.statement;
    let (_, command) = decisions(file, index).find(|(start, it)| start + (it.outcome ^ 1) == forced.0)?;

    let statement = &file.statements[index];
    let is_due = format!(
        "[[ $LINENO -ge {} && $LINENO -le {} && $BASH_COMMAND == {} && ${{BASH_SOURCE[0]-}} -ef {} ]]",
        statement.line,
        statement.line + statement.further_lines,
        shell_quote(command.text),
        shell_quote(&path.display().to_string()),
    );
    // With extdebug, bash skips a command whose trap fails. Unlike `false`, `! :` is harmless under `set -e`.
    Some(format!("if {is_due}; then shopt -s extdebug; {}; ! :; fi", command.opposite))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn opposites(shape: &str) -> Vec<String> {
        commands(shape).map(|command| command.opposite).collect()
    }

    #[test]
    fn a_state_is_assigned_or_printed() {
        assert_eq!(opposites("*) state=off ;;"), ["state=on"]);
        assert_eq!(opposites("if ask; then echo \"ON\"; else echo OFF; fi"), ["echo OFF", "echo ON"]);
    }

    #[test]
    fn an_argument_or_a_pattern_is_no_state() {
        assert_eq!(opposites("on | off) switch off && tool --power=off ;;"), [""; 0]);
    }
}
