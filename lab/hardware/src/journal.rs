//! The journal of an outlet: what is to be restored, and what the limits need to know about past orders.

use std::path::PathBuf;

use fencelab_devices::{Power, PowerCommand};
use fencelab_suites::Action;
use serde::{Deserialize, Serialize};

use crate::clock::{self, HOUR};
use crate::inventory::{LabNode, NodeOutlet};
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
    /// The state that was ordered and not seen yet, and the time until which a slow device may still reach
    /// it.
    pub(crate) awaited: Option<(Power, f64)>,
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
    /// The node as the lab's file described it then. Journals of earlier releases lack it.
    #[serde(default)]
    pub(crate) snapshot: Option<String>,
}

impl Journal {
    pub(crate) const SUFFIX: &str = ".journal";

    /// Reads the journal of the outlet with this key.
    pub(crate) fn read(store: &StateStore, key: &str) -> Result<Self, Error> {
        Ok(store.read(&format!("{key}{}", Self::SUFFIX))?.unwrap_or_default())
    }

    /// Writes the journal, and returns only when it is on the disk.
    pub(crate) fn write(&self, store: &StateStore, key: &str) -> Result<(), Error> {
        store.write(&format!("{key}{}", Self::SUFFIX), self, true)
    }

    /// Returns when the outlet may be switched off again.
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
        is_restoring: bool,
    ) -> Result<(), String> {
        let now = clock::now();
        let limits = node.limits;
        let timing = outlet.device.spec.plant.timing;
        let needs = match command {
            PowerCommand::On | PowerCommand::Cancel => Action::On,
            PowerCommand::Off | PowerCommand::SoftOff => Action::Off,
            PowerCommand::Cycle | PowerCommand::Reset => Action::Reboot,
            PowerCommand::Nmi => Action::Diag,
        };
        if !node.allow.contains(&needs) {
            return Err(format!("the lab's file does not allow {needs} for {}", node.name));
        }
        let off_for = match command {
            PowerCommand::Cycle => Some(timing.cycle.as_secs_f64()),
            PowerCommand::On => self.off_since.map(|since| now - since),
            _ => None,
        };
        if off_for.is_some_and(|time| time.max(0.0) < limits.off_at_least) {
            return Err(format!("{outlet} must stay off for {} s (`off-at-least`)", limits.off_at_least));
        }
        // A repeated "off" for an outlet that is already off is not another cycle.
        if needs == Action::Reboot || (needs == Action::Off && self.off_since.is_none()) {
            if self.next_cycle(limits.cycles_per_hour) > now && !is_restoring {
                return Err(format!(
                    "{outlet} has had its {} cycles for this hour (`cycles-per-hour`)",
                    limits.cycles_per_hour
                ));
            }
            self.cycles.retain(|at| *at > now - HOUR);
            self.cycles.push(now);
        }
        self.off_since =
            (needs == Action::Off).then(|| self.off_since.unwrap_or(now + timing.off.as_secs_f64()));
        self.awaited = needs
            .final_power()
            .filter(|_| needs != Action::Reboot)
            .map(|power| (power, now + limits.off_within));
        let back =
            if command == PowerCommand::Cycle { timing.cycle + timing.on } else { std::time::Duration::ZERO };
        self.quiet_at = self.quiet_at.max(now + (timing.until(command) + back).as_secs_f64() + limits.rest);
        Ok(())
    }
}
