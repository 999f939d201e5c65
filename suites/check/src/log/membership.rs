//! Compares what the nodes have logged about each other's leaving and joining.

use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;

/// The sides of a split notice it within this number of seconds. A node that was paused notices it later.
const SPLIT_SECONDS_MAX: i64 = 3;
/// corosync logs a stall when it is over, which can be this long before it forms a new membership.
const STALL_SECONDS: i64 = 60;

/// Returns the ids that a new membership lists after `joined:` or `left:`.
fn ids<'a>(event: &'a LogEvent, label: &str) -> Vec<&'a str> {
    let Some((_, rest)) = event.text.split_once(label).filter(|_| event.fact == Fact::Membership) else {
        return Vec::new();
    };
    rest.split_whitespace().take_while(|id| id.parse::<i64>().is_ok()).collect()
}

/// Returns whether the writer of a line has lost another node.
pub(super) fn is_loss(event: &LogEvent) -> bool {
    matches!(event.fact, Fact::TokenLost | Fact::MessagesLost | Fact::NodeLost)
        || !ids(event, "left:").is_empty()
}

/// Returns whether the writers of two lines have gone on without each other.
fn are_apart(a: &LogEvent, b: &LogEvent) -> bool {
    if a.fact == Fact::NodeLost && b.fact == Fact::NodeLost {
        return a.is_from(&b.text) && b.is_from(&a.text);
    }

    // The survivors of a crash miss the same node, and their ring has one representative, which begins its id.
    let [left_a, left_b] = [a, b].map(|event| ids(event, "left:"));
    let [ring_a, ring_b] = [a, b].map(|event| Some(event.text.split(')').next()?.rsplit_once(['.', ':'])?.0));
    let have_only_lost = !left_a.is_empty()
        && !left_b.is_empty()
        && [a, b].iter().all(|event| ids(event, "joined:").is_empty());
    have_only_lost && ring_a != ring_b && !left_a.iter().any(|id| left_b.contains(id))
}

/// Returns the line of another node which shows that it and the writer of `loss` lost each other at the same
/// time, while corosync ran on both.
pub(super) fn other_side<'a>(loss: &LogEvent, history: &'a LogHistory) -> Option<&'a LogEvent> {
    if !is_loss(loss) || loss.entry.timestamp.is_none() {
        return None;
    }

    let near = history.between(loss.second - SPLIT_SECONDS_MAX, loss.second + SPLIT_SECONDS_MAX);
    let other = near.iter().find(|other| !other.shares_host_with(loss) && are_apart(loss, other))?;
    let around = history.between(loss.second - STALL_SECONDS, loss.second + SPLIT_SECONDS_MAX);
    around.iter().all(|event| event.fact != Fact::CorosyncStalled).then_some(other)
}

/// Returns the lines which show that `target` left and then joined again.
pub(super) fn return_of<'a>(target: &str, events: &'a [LogEvent]) -> Option<[&'a LogEvent; 2]> {
    let mut lost_ids: Vec<_> =
        events.iter().filter(|event| !event.is_from(target)).flat_map(|event| ids(event, "left:")).collect();
    lost_ids.dedup();
    // corosync logs only ids. One stands for the target if no other node has left.
    let id = match lost_ids[..] {
        [id] => id,
        _ => "",
    };

    let left = events.iter().find(|event| match event.fact {
        Fact::NodeLost => is_same_node(&event.text, target),
        Fact::Scheduled => is_same_node(&event.target, target) && event.text.contains("no longer part"),
        _ if event.is_from(target) => is_loss(event),
        _ => ids(event, "left:").contains(&id),
    })?;
    let joined = events.iter().filter(|event| event.index > left.index).find(|event| match event.fact {
        Fact::NodeJoined => is_same_node(&event.text, target),
        _ if event.is_from(target) => !ids(event, "joined:").is_empty(),
        _ => ids(event, "joined:").contains(&id),
    })?;
    Some([left, joined])
}
