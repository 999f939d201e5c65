//! Turns evidence into the timeline that the checkers read. Where a time is not known exactly, the agent gets the benefit of the doubt.

use fencelab_devices::{Power, PowerCommand};
use fencelab_suites::model::timeline::ChangeCause;

use crate::witness::evidence::{HOLD_UP_SECONDS, PowerEvidence};

/// The facts about one call of an agent that are needed, besides the evidence, to build its timeline.
pub(super) struct CallFacts {
    /// The state that was proven for some time after `since`, before the agent started.
    pub(super) before: Power,
    pub(super) since: f64,
    pub(super) ended: f64,
    /// The orders that passed the guard.
    pub(super) orders: Vec<(f64, PowerCommand)>,
}

/// A change of the node's power.
pub(super) struct NodeChange {
    pub(super) at: f64,
    pub(super) power: Power,
    pub(super) by: ChangeCause,
}

/// The reason why the witnesses do not tell when a node's power has changed.
#[derive(Debug, thiserror::Error)]
pub(super) enum UnclearChange {
    #[error("the node has changed its state without an order")]
    WithoutOrder,
    #[error("the state of the node at the agent's end is unknown: it was silent, but not yet reported off")]
    UnknownAtEnd,
    #[error("the node has restarted, but no witness has seen it without power")]
    UnseenRestart,
}

impl CallFacts {
    /// Returns the changes of the node's power, or why they are unknown.
    ///
    /// Each proven outage gives an "off", unless the node was off already, and an "on" if the node has come
    /// back. The "off" gets the earliest time that the evidence and the first order allow.
    pub(super) fn changes(&self, evidence: &PowerEvidence) -> Result<Vec<NodeChange>, UnclearChange> {
        let mut changes = Vec::new();
        let mut power = self.before;
        let mut off_at = f64::MIN;
        let off_deadline = self.ended + HOLD_UP_SECONDS;
        // Outages that ended before this time belong to the preparation of the case.
        let start = match self.before {
            Power::On => evidence.beats().find(|(at, _)| *at > self.since).map_or(self.since, |(at, _)| at),
            Power::Off => self.since,
        };
        for outage in evidence.outages().into_iter().filter(|outage| outage.until > start) {
            let (first_order, _) = match self.orders.first() {
                Some(order) => *order,
                // The node was off, and has stayed off.
                None if power == Power::Off && outage.back.is_none() => break,
                None => return Err(UnclearChange::WithoutOrder),
            };
            if power == Power::On {
                // The last sign of life came before the deadline, but a witness still disagreed after it.
                if outage.last_life <= off_deadline && outage.from > off_deadline {
                    return Err(UnclearChange::UnknownAtEnd);
                }
                off_at = outage.from.max(first_order);
                // A node may live on for `HOLD_UP_SECONDS` after its power is cut, so an outage that begins by then
                // counts as one before the agent's end.
                off_at = if off_at <= off_deadline { off_at.min(self.ended) } else { off_at };
                changes.push(NodeChange { at: off_at, power: Power::Off, by: ChangeCause::Command });
            }
            let Some(back) = outage.back else { break };
            // A server shows no life for a while after it gets power, so the first sign of life is too late a
            // time. After an "on" the time of that order counts, and after a cycle or a reset the last report
            // of "off".
            let last_order_to_start = self
                .orders
                .iter()
                .rfind(|(_, command)| !matches!(command, PowerCommand::Off | PowerCommand::SoftOff));
            let (at, by) = match last_order_to_start {
                Some((at, PowerCommand::On)) => (at.min(back), ChangeCause::Command),
                Some(_) => (outage.until, ChangeCause::Command),
                // No order has asked for the power to come back.
                None => (back, ChangeCause::Device),
            };
            power = Power::On;
            changes.push(NodeChange { at: at.max(off_at), power, by });
        }
        let mut boots: Vec<u64> =
            evidence.beats().filter(|(at, _)| *at >= start).map(|(_, boot)| boot).collect();
        boots.dedup();
        if boots.len() > 1 && changes.is_empty() {
            return Err(UnclearChange::UnseenRestart);
        }
        Ok(changes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::witness::evidence::tests::evidence;

    fn changes(signs: &str, ended: f64, orders: &[(f64, PowerCommand)]) -> Option<Vec<(f64, Power)>> {
        let course = CallFacts { before: Power::On, since: -1.0, ended, orders: orders.to_vec() };
        Some(
            course
                .changes(&evidence(signs))
                .ok()?
                .into_iter()
                .map(|change| (change.at, change.power))
                .collect(),
        )
    }

    const OFF: (f64, PowerCommand) = (0.1, PowerCommand::Off);

    #[test]
    fn life_counts_against_an_agent_only_after_a_quarter_of_a_second() {
        assert_eq!(changes("111lll", 0.8, &[OFF]), Some(vec![(0.8, Power::Off)]));
        assert_eq!(changes("111lll", 0.7, &[OFF]), Some(vec![(1.0, Power::Off)]));
    }

    #[test]
    fn a_reboot_is_on_again_from_its_order() {
        assert_eq!(
            changes("11lll  2", 2.5, &[OFF, (2.25, PowerCommand::On)]),
            Some(vec![(0.5, Power::Off), (2.25, Power::On)])
        );
    }

    #[test]
    fn what_is_not_proven_judges_nobody() {
        assert_eq!(changes("1+++--", 0.5, &[OFF]), None, "the node may have hung");
        assert_eq!(changes("1HHH2", 0.5, &[(0.1, PowerCommand::Reset)]), None, "power was never gone");
        assert_eq!(changes("1lll2", 0.5, &[]), None, "somebody else has switched");
    }
}
