//! Finds the power commands by their effect: each is the request at which the recorded `off` and `on` part.
//!
//! Replays and drafts share this. It knows no word of any device. [`find_commands`] compares whole calls, and needs no
//! knowledge of their answers. A learner that can read the power narrows each call down with [`find_changes`]. Both
//! rule requests out by their [`RequestUses`].

mod changes;
mod uses;

use std::collections::{BTreeMap, BTreeSet};

use super::volatile::pieces;
use crate::plant::PowerCommand;

pub use changes::{ChangeProof, ShownChange, find_changes};
pub use uses::RequestUses;

/// A request that one or more calls have sent.
#[derive(Clone, Copy, Debug)]
pub struct ComparedRequest<'a> {
    /// What the client has sent.
    pub text: &'a str,
    /// Whether its protocol means it to change nothing, as a GET.
    pub is_safe: bool,
}

/// A recorded call of an agent.
#[derive(Clone, Debug)]
pub struct ComparedCall {
    /// What it was to do: off, on or a cycle. It is `None` for any other action.
    pub goal: Option<PowerCommand>,
    /// Whether it has succeeded, and its plug did not have that state before.
    pub has_switched: bool,
    /// Its requests in their order, each by its index.
    pub rows: Vec<usize>,
}

/// Returns the commands by their indexes, if there is one for off and one for on. All calls must be about one plug.
#[must_use]
pub fn find_commands(
    calls: &[ComparedCall],
    requests: &[ComparedRequest<'_>],
) -> Option<BTreeMap<usize, PowerCommand>> {
    let uses = uses_in(calls);
    let [offs, ons] = [PowerCommand::Off, PowerCommand::On].map(|goal| own_requests(calls, &uses, goal));

    let mut commands = BTreeMap::new();
    for (goal, own, opposite) in [(PowerCommand::Off, &offs, &ons), (PowerCommand::On, &ons, &offs)] {
        let opposite = opposite.first()?;
        commands.extend(own.iter().filter_map(|own| Some((parting(own, opposite, requests)?, goal))));
    }

    for own in own_requests(calls, &uses, PowerCommand::Cycle) {
        commands.extend(parting(&own, &offs[0], requests).map(|row| (row, PowerCommand::Cycle)));
    }
    Some(commands)
}

fn uses_in(calls: &[ComparedCall]) -> RequestUses<usize> {
    let without_goal = calls.iter().filter(|call| call.goal.is_none());
    let mut uses = RequestUses::with_harmless(without_goal.flat_map(|call| &call.rows).copied());
    for call in calls {
        if let Some(goal) = call.goal {
            uses.add_toward(goal, call.rows.iter().copied());
        }
    }
    uses
}

/// Returns for each call that has reached this goal the requests that calls with other goals lack.
///
/// A reboot may consist of an off and an on. It then has no command of its own, and takes none from them.
fn own_requests(calls: &[ComparedCall], uses: &RequestUses<usize>, goal: PowerCommand) -> Vec<Vec<usize>> {
    let is_of_off = |row| uses.is_own(row, PowerCommand::Off) && !uses.is_own(row, PowerCommand::Cycle);

    let mut all = Vec::new();
    for call in calls.iter().filter(|call| call.goal == Some(goal) && call.has_switched) {
        if goal == PowerCommand::Cycle && call.rows.iter().any(is_of_off) {
            continue;
        }
        let mut seen = BTreeSet::new();
        let own = call.rows.iter().copied().filter(|row| uses.is_own(row, goal) && seen.insert(*row));
        all.push(Vec::from_iter(own));
    }
    all.retain(|own| !own.is_empty());
    all
}

/// Returns the first own request of a call that has another counterpart in the opposite call.
///
/// A client may look something up before its command, or type the same key at a screen that differs by the power.
fn parting(own: &[usize], opposite: &[usize], requests: &[ComparedRequest<'_>]) -> Option<usize> {
    let has_counterpart = |place: usize, row: usize| {
        let text = requests[row].text;
        if own.len() == opposite.len() {
            return requests[opposite[place]].text != text;
        }
        let mut others = opposite.iter().map(|other| requests[*other].text);
        others.any(|other| other != text && pieces(other).len() == pieces(text).len())
    };

    let rank = |(place, row): &(usize, usize)| (requests[*row].is_safe, !has_counterpart(*place, *row));
    own.iter().copied().enumerate().min_by_key(rank).map(|(_, row)| row)
}

#[cfg(test)]
mod tests {
    use super::*;
    use PowerCommand::{Cycle, Off, On};

    /// Each call is a goal with the texts of its requests.
    fn commands<'a>(calls: &[(Option<PowerCommand>, &[&'a str])]) -> Option<Vec<(&'a str, PowerCommand)>> {
        let texts = Vec::from_iter(BTreeSet::from_iter(calls.iter().flat_map(|(_, texts)| *texts).copied()));
        let requests = Vec::from_iter(texts.iter().map(|text| ComparedRequest { text, is_safe: false }));
        let compared = calls.iter().map(|(goal, sent)| ComparedCall {
            goal: *goal,
            has_switched: true,
            rows: sent.iter().map(|text| texts.binary_search(text).unwrap()).collect(),
        });

        let found = find_commands(&Vec::from_iter(compared), &requests)?;
        Some(found.into_iter().map(|(row, command)| (texts[row], command)).collect())
    }

    #[test]
    fn a_lookup_before_the_command_is_not_taken_for_it() {
        let found =
            commands(&[(Some(Off), &["q 3", "locks", "s 3 0", "q 3"]), (Some(On), &["q 3", "s 3 1"])]);

        assert_eq!(found, Some(vec![("s 3 0", Off), ("s 3 1", On)]));
    }

    #[test]
    fn a_reboot_has_a_command_only_if_it_does_not_send_that_of_off() {
        let [off, on]: [(_, &[&str]); 2] = [(Some(Off), &["q", "a0"]), (Some(On), &["q", "a1"])];

        assert_eq!(commands(&[off, on, (Some(Cycle), &["a0", "wait", "a1"])]).unwrap().len(), 2);
        assert_eq!(commands(&[off, on, (Some(Cycle), &["q", "a2"])]).unwrap()[2], ("a2", Cycle));
    }

    #[test]
    fn a_toggle_shows_no_command() {
        assert_eq!(commands(&[(Some(Off), &["q", "t"]), (Some(On), &["q", "t"])]), None);
    }
}
