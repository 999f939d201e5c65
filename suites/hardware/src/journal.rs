//! The journal of an outlet: what is to be restored, and what the limits need to know about past orders.

use std::path::PathBuf;

use fencelab_devices::{Power, PowerCommand};
use fencelab_suites::Action;
use serde::{Deserialize, Serialize};

use crate::clock::{self, HOUR};
use crate::guard::SafetyError;
use crate::inventory::{LabNode, NodeLimits, NodeOutlet};
use crate::orders::OpenOrders;
use crate::{Error, StateStore};

/// The journal of one outlet. It is stored under the device's serial number, so all lab files that name the
/// outlet share it.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct Journal {
    /// The run that may have moved the outlet and has not restored it yet.
    pub(crate) unfinished: Option<PendingRestore>,
    /// The times at which the outlet was ordered off within the last hour.
    cycles: Vec<f64>,
    /// When it went off, if that was the last order.
    pub(crate) off_since: Option<f64>,
    /// When the device should have carried out the last order.
    pub(crate) quiet_at: f64,
    /// The orders that may still move the outlet.
    pub(crate) orders: OpenOrders,
    /// What earlier releases stored in place of `orders`: a state that was ordered and not seen yet, and a time after the order.
    #[serde(skip_serializing)]
    awaited: Option<(Power, f64)>,
}

/// The reason for an order, which decides what checks it must pass.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum OrderPurpose {
    /// The agent under test gives it, or the lab before a case. It passes only if it can be undone later.
    Testing,
    /// The order passes without the disk, the supervisor and the coordinator, and is not limited by the number of cycles.
    Restoring,
}

/// The journal's record of a run that has not restored the outlet yet.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct PendingRestore {
    pub(crate) lab: PathBuf,
    pub(crate) node: String,
    pub(crate) user: String,
    /// The state to restore. It is unknown for a BMC without power.
    pub(crate) found: Option<Power>,
    /// Why restoring has failed.
    pub(crate) broken: Option<String>,
    /// Whether an order was outstanding when restoring failed.
    #[serde(default, rename = "awaits-order")]
    pub(crate) awaits_order: bool,
    /// The node as the lab's file described it then. Journals of earlier releases lack it.
    #[serde(default)]
    pub(crate) snapshot: Option<String>,
}

impl PendingRestore {
    /// Returns the error that says why the node stays reserved, and what to do.
    pub(crate) fn error(&self) -> Error {
        let name = &self.node;
        let why = self.broken.as_deref().unwrap_or("a run has not finished");
        Error::Refused(if self.awaits_order {
            format!("{name} stays reserved: {why}. {}", Self::advice_on_order(name))
        } else {
            format!(
                "{name} is broken and stays reserved: {why}. Fix that, then run `fencelab lab restore {name}`"
            )
        })
    }

    /// Returns what to do about an outstanding order.
    pub(crate) fn advice_on_order(node: &str) -> String {
        format!(
            "The device may still carry it out; if you know that it will not, run `fencelab lab restore {node} --forget`"
        )
    }
}

impl Journal {
    pub(crate) const SUFFIX: &str = ".journal";

    /// Reads the journal of the outlet with this key.
    pub(crate) fn read(store: &StateStore, key: &str) -> Result<Self, Error> {
        let mut journal: Self = store.read(&format!("{key}{}", Self::SUFFIX))?.unwrap_or_default();
        if let Some((power, at)) = journal.awaited.take()
            && journal.unfinished.is_some()
        {
            journal.orders = OpenOrders::awaiting(power, at);
        }
        journal.orders.limit_times(clock::now());
        Ok(journal)
    }

    /// Ends the run, so that another one can have the outlet.
    pub(crate) fn release(&mut self) {
        self.unfinished = None;
        self.orders.forget_outstanding();
    }

    /// Notes the state that a device has reported at a time.
    pub(crate) fn note_state(&mut self, power: Power, at: f64, limits: &NodeLimits) {
        let is_current = self.orders.note_state(power, at, limits);
        // An outlet that is seen on has not begun its time without power. If an "off" is still awaited, that
        // time starts no earlier than this reading. Otherwise the next "off" counts as a cycle again.
        if is_current && power == Power::On {
            self.off_since = match self.off_since {
                Some(since) if self.orders.awaits(Power::Off) => Some(since.max(at)),
                _ => None,
            };
        }
    }

    /// Writes the journal, and returns only when it is on the disk.
    pub(crate) fn write(&self, store: &StateStore, key: &str) -> Result<(), Error> {
        store.write(&format!("{key}{}", Self::SUFFIX), self, true)
    }

    /// Returns when the outlet may be switched off again, which is an hour after the oldest of its last
    /// `per_hour` cycles. It is 0 if there are fewer.
    pub(crate) fn next_cycle(&self, per_hour: usize) -> f64 {
        self.cycles.iter().rev().nth(per_hour - 1).map_or(0.0, |oldest| oldest + HOUR)
    }

    pub(crate) fn recent_cycles(&self) -> usize {
        self.cycles.iter().filter(|at| **at > clock::now() - HOUR).count()
    }

    /// Checks an order against the limits, and notes it. Restoring is not limited by the number of cycles.
    pub(crate) fn note_order(
        &mut self,
        node: &LabNode,
        outlet: &NodeOutlet,
        command: PowerCommand,
        purpose: OrderPurpose,
        now: f64,
    ) -> Result<(), SafetyError> {
        let limits = node.limits;
        let timing = outlet.device.spec.plant.timing;
        let action = match command {
            PowerCommand::On | PowerCommand::Cancel => Action::On,
            PowerCommand::Off | PowerCommand::SoftOff => Action::Off,
            PowerCommand::Cycle | PowerCommand::Reset => Action::Reboot,
            PowerCommand::Nmi => Action::Diag,
        };
        if !node.allow.contains(&action) {
            return Err(SafetyError::NotAllowed { action, node: node.name.clone() });
        }
        if command == PowerCommand::Cancel {
            // It may come too late for an order that is under way.
            self.quiet_at = self.quiet_at.max(now + timing.off.max(timing.on).as_secs_f64() + limits.rest);
            return Ok(());
        }

        // An order that brings the power back must leave the outlet off for long enough.
        let off_seconds = match command {
            PowerCommand::Cycle => Some(timing.cycle.as_secs_f64()),
            PowerCommand::On => self.off_since.map(|since| now - since),
            _ => None,
        };
        if off_seconds.is_some_and(|time| time.max(0.0) < limits.off_at_least) {
            return Err(SafetyError::TooSoon { outlet: outlet.to_string(), seconds: limits.off_at_least });
        }
        // A repeated "off" for an outlet that is already off is not another cycle.
        if action == Action::Reboot || (action == Action::Off && self.off_since.is_none()) {
            if self.next_cycle(limits.cycles_per_hour) > now && purpose != OrderPurpose::Restoring {
                return Err(SafetyError::TooManyCycles {
                    outlet: outlet.to_string(),
                    limit: limits.cycles_per_hour,
                });
            }
            self.cycles.retain(|at| *at > now - HOUR);
            self.cycles.push(now);
        }

        // The order passes. Note it, and when the device should be done with it.
        self.off_since = if action == Action::Off {
            Some(self.off_since.unwrap_or(now + timing.off.as_secs_f64()))
        } else {
            None
        };
        self.orders.add(command, now);
        let time_to_come_back =
            if command == PowerCommand::Cycle { timing.cycle + timing.on } else { std::time::Duration::ZERO };
        self.quiet_at =
            self.quiet_at.max(now + (timing.until(command) + time_to_come_back).as_secs_f64() + limits.rest);
        Ok(())
    }
}
