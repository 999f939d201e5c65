//! Cuts a call at the answers that show another power, so that each change has the requests that came before it.

use std::ops::Range;

use crate::plant::{Power, PowerCommand};

/// How the recordings show that a plug has changed. The clearest comes first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ChangeProof {
    /// One call has read the old power, and then the new one.
    Seen,
    /// The new power was read, but not the old one in the same call.
    Suggested,
    /// Only the mark says so.
    Claimed,
}

/// A change of power in a call.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ShownChange {
    /// The command that brings it: off, on or a cycle.
    pub command: PowerCommand,
    /// How it is known.
    pub proof: ChangeProof,
    /// The requests since the previous change, up to the one that shows this one.
    pub requests: Range<usize>,
}

/// Returns the changes in a call that has reached its goal. `shown` has the power in the answer to each request.
#[must_use]
pub fn find_changes(goal: PowerCommand, shown: &[Option<Power>]) -> Vec<ShownChange> {
    let is_reboot = goal == PowerCommand::Cycle;
    let first_step = if is_reboot { PowerCommand::Off } else { goal };

    let mut changes = Vec::new();
    let mut start = 0;
    let mut last = None;
    for (index, power) in shown.iter().enumerate() {
        let Some(command) = power.map(command_for) else { continue };
        let proof = match last.replace(command) {
            // A move away from the goal is not the work of this call.
            Some(old) if old != command && (is_reboot || command == goal) => ChangeProof::Seen,
            None if command == first_step => ChangeProof::Suggested,
            _ => continue,
        };
        changes.push(ShownChange { command, proof, requests: start..index + 1 });
        start = index + 1;
    }

    // A reboot whose last reading shows off must have switched on after it.
    let last_step = if is_reboot { PowerCommand::On } else { goal };
    let claimed =
        if changes.is_empty() { Some(goal) } else { (last != Some(last_step)).then_some(last_step) };
    changes.extend(claimed.map(|command| ShownChange {
        command,
        proof: ChangeProof::Claimed,
        requests: start..shown.len(),
    }));
    changes
}

fn command_for(power: Power) -> PowerCommand {
    match power {
        Power::On => PowerCommand::On,
        Power::Off => PowerCommand::Off,
    }
}

#[cfg(test)]
mod tests {
    use super::ChangeProof::{Claimed, Seen, Suggested};
    use super::*;
    use PowerCommand::{Cycle, Off, On};

    /// In `answers`, `1` shows on, `0` shows off, and `-` shows neither.
    fn changes(goal: PowerCommand, answers: &str) -> Vec<(PowerCommand, ChangeProof, Range<usize>)> {
        let power = |answer| match answer {
            '1' => Some(Power::On),
            '0' => Some(Power::Off),
            _ => None,
        };
        let found = find_changes(goal, &Vec::from_iter(answers.chars().map(power)));
        found.into_iter().map(|it| (it.command, it.proof, it.requests)).collect()
    }

    #[test]
    fn a_change_is_seen_only_between_two_readings() {
        assert_eq!(changes(Off, "1-10-"), [(Off, Seen, 0..4)]);
        assert_eq!(changes(Off, "-0-"), [(Off, Suggested, 0..2)]);
        assert_eq!(changes(Off, "1-1"), [(Off, Claimed, 0..3)]);
    }

    #[test]
    fn a_reboot_has_two_changes_unless_no_answer_shows_one() {
        assert_eq!(changes(Cycle, "1-0-1"), [(Off, Seen, 0..3), (On, Seen, 3..5)]);
        assert_eq!(changes(Cycle, "1-0-"), [(Off, Seen, 0..3), (On, Claimed, 3..4)]);
        assert_eq!(changes(Cycle, "1-1"), [(Cycle, Claimed, 0..3)]);
    }
}
