//! What stands between an order and a real outlet: the reservation, the limits, and the journal.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;

use fencelab_devices::{Command, Power};
use fencelab_suites::Action;
use serde::{Deserialize, Serialize};

use crate::clock::{self, HOUR};
use crate::inventory::{Node, Outlet};
use crate::{Error, Store, labgrid};

/// The journal of one outlet. It belongs to the device's serial number, whatever lab's file names it.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct Journal {
    /// The run that may have moved the outlet and has not restored it yet.
    pub(crate) unfinished: Option<Unfinished>,
    /// When it was ordered off within the last hour.
    cycles: Vec<f64>,
    /// When it went off, if that was the last order.
    off_since: Option<f64>,
    /// When the device should have carried out the last order.
    quiet_at: f64,
    /// The state that was ordered and not seen yet, and until when a slow device may still bring it about.
    pub(crate) awaited: Option<(Power, f64)>,
}

#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct Unfinished {
    lab: PathBuf,
    node: String,
    pub(crate) user: String,
    /// The state to restore. That of a BMC without power is not known.
    pub(crate) found: Option<Power>,
    /// Why restoring has failed.
    pub(crate) broken: Option<String>,
}

impl Journal {
    pub(crate) fn of(store: &Store, outlet: &Outlet) -> Result<Self, Error> {
        Ok(store.read(&format!("{}.journal", outlet.key()))?.unwrap_or_default())
    }

    /// Returns when the outlet may be switched off again.
    pub(crate) fn next_cycle(&self, per_hour: usize) -> f64 {
        self.cycles.iter().rev().nth(per_hour - 1).map_or(0.0, |oldest| oldest + HOUR)
    }

    pub(crate) fn recent_cycles(&self) -> usize {
        self.cycles.iter().filter(|at| **at > clock::now() - HOUR).count()
    }

    /// Checks an order against the limits, and notes it. Restoring is not limited by the number of cycles.
    fn note(
        &mut self,
        node: &Node,
        outlet: &Outlet,
        command: Command,
        is_restoring: bool,
    ) -> Result<(), String> {
        let (now, limits, timing) = (clock::now(), node.limits, outlet.device.spec.plant.timing);
        let needs = match command {
            Command::On | Command::Cancel => Action::On,
            Command::Off | Command::SoftOff => Action::Off,
            Command::Cycle | Command::Reset => Action::Reboot,
            Command::Nmi => Action::Diag,
        };
        if !node.allow.contains(&needs) {
            return Err(format!("the lab's file does not allow {needs} for {}", node.name));
        }
        let off_for = match command {
            Command::Cycle => Some(timing.cycle.as_secs_f64()),
            Command::On => self.off_since.map(|since| now - since),
            _ => None,
        };
        if off_for.is_some_and(|time| time.max(0.0) < limits.off_at_least) {
            return Err(format!("{outlet} must stay off for {} s (`off-at-least`)", limits.off_at_least));
        }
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
        self.awaited =
            needs.leaves().filter(|_| needs != Action::Reboot).map(|power| (power, now + limits.off_within));
        let back =
            if command == Command::Cycle { timing.cycle + timing.on } else { std::time::Duration::ZERO };
        self.quiet_at = self.quiet_at.max(now + (timing.until(command) + back).as_secs_f64() + limits.rest);
        Ok(())
    }
}

/// Returns who runs this program, as labgrid writes it: `HOST/USER`.
pub(crate) fn user() -> String {
    let variable = |names: &[&str]| names.iter().find_map(|name| std::env::var(name).ok());
    let host =
        variable(&["LG_HOSTNAME"]).or_else(|| std::fs::read_to_string("/proc/sys/kernel/hostname").ok());
    format!(
        "{}/{}",
        host.unwrap_or_default().trim(),
        variable(&["LG_USERNAME", "LOGNAME", "USER"])
            .or_else(|| Some(nix::unistd::User::from_uid(nix::unistd::getuid()).ok()??.name))
            .unwrap_or("unknown".to_owned())
    )
}

/// A reserved node. The indexes are those of its outlets.
pub(crate) struct Interlock {
    node: Arc<Node>,
    store: Store,
    pub(crate) journals: Vec<Journal>,
    /// The states to restore, which are written down before the first order.
    pub(crate) found: Vec<Option<Power>>,
    /// Whether the place at labgrid is ours to release. A user who had acquired it before keeps it.
    releases_place: bool,
    _locks: Vec<File>,
}

impl Interlock {
    pub(crate) fn reserve(node: &Arc<Node>, store: &Store) -> Result<Self, Error> {
        let (mut locks, mut journals) = (Vec::new(), Vec::new());
        for outlet in &node.outlets {
            let holder = format!("{}.holder", outlet.key());
            let Some(lock) = store.try_lock(&format!("{}.lock", outlet.key()))? else {
                let holder = store.read(&holder)?.unwrap_or("another run".to_owned());
                return Err(Error::Refused(format!(
                    "{outlet} is reserved by {holder}; try again when that has ended"
                )));
            };
            store.write(&holder, &format!("{}, process {}", user(), std::process::id()), false)?;
            let journal = Journal::of(store, outlet)?;
            if let Some(other) = journal.unfinished.as_ref().filter(|other| other.node != node.name) {
                let (name, file) = (&other.node, other.lab.display());
                return Err(Error::Refused(format!(
                    "{outlet} is still reserved for {name}; run `fencelab lab restore {name} --lab {file}`"
                )));
            }
            locks.push(lock);
            journals.push(journal);
        }
        let found = journals.iter().map(|journal| journal.unfinished.as_ref()?.found).collect();
        let mut interlock = Self {
            node: Arc::clone(node),
            store: store.clone(),
            journals,
            found,
            releases_place: false,
            _locks: locks,
        };
        interlock.releases_place = interlock.hold_place()? || interlock.unfinished().is_some();
        Ok(interlock)
    }

    /// Makes sure that the place is ours, and returns whether it had to be acquired.
    fn hold_place(&self) -> Result<bool, Error> {
        self.node
            .place
            .as_ref()
            .map_or(Ok(false), |(coordinator, place)| labgrid::hold(coordinator, place, &user()))
    }

    pub(crate) fn unfinished(&self) -> Option<&Unfinished> {
        self.journals.iter().find_map(|journal| journal.unfinished.as_ref())
    }

    pub(crate) fn quiet_at(&self) -> f64 {
        self.journals.iter().map(|journal| journal.quiet_at).fold(0.0, f64::max)
    }

    /// Returns when the limits allow an order for an outlet.
    pub(crate) fn allowed_at(&self, outlet: usize, power: Power) -> f64 {
        let (journal, limits) = (&self.journals[outlet], self.node.limits);
        match (power, journal.off_since) {
            (Power::On, since) => since.map_or(0.0, |since| since + limits.off_at_least),
            (Power::Off, None) => journal.next_cycle(limits.cycles_per_hour),
            (Power::Off, Some(_)) => 0.0,
        }
    }

    /// Notes the state that a device has reported.
    pub(crate) fn saw(&mut self, outlet: usize, power: Power) {
        let journal = &mut self.journals[outlet];
        journal.awaited.take_if(|(awaited, until)| *awaited == power || *until < clock::now());
        if power == Power::On && journal.awaited.is_none() {
            // The next order to switch off counts as a cycle again.
            journal.off_since = None;
        }
    }

    /// Decides about orders. If they may pass, they are in the journal on the disk.
    pub(crate) fn permit(&mut self, orders: &[(usize, Command)], is_restoring: bool) -> Result<(), String> {
        // A coordinator forgets its places when it restarts, and anybody can release one.
        self.hold_place().map_err(|error| error.to_string())?;
        let (node, mut journals) = (&self.node, self.journals.clone());
        for (outlet, command) in orders {
            journals[*outlet].note(node, &node.outlets[*outlet], *command, is_restoring)?;
        }
        for (journal, found) in journals.iter_mut().zip(&self.found) {
            journal.unfinished.get_or_insert_with(|| Unfinished {
                lab: node.file.clone(),
                node: node.name.clone(),
                user: user(),
                found: *found,
                broken: None,
            });
        }
        self.journals = journals;
        self.save().map_err(|error| error.to_string())
    }

    /// Notes that the node is restored, or why it is broken.
    pub(crate) fn finish(&mut self, broken: Option<&str>) -> Result<(), Error> {
        for journal in &mut self.journals {
            journal.unfinished = journal
                .unfinished
                .take()
                .zip(broken)
                .map(|(run, why)| Unfinished { broken: Some(why.to_owned()), ..run });
        }
        self.save()
    }

    fn save(&self) -> Result<(), Error> {
        let mut all = self.node.outlets.iter().zip(&self.journals);
        all.try_for_each(|(outlet, journal)| {
            self.store.write(&format!("{}.journal", outlet.key()), journal, true)
        })
    }
}

impl Drop for Interlock {
    fn drop(&mut self) {
        if let Some((coordinator, place)) =
            self.node.place.as_ref().filter(|_| self.releases_place && self.unfinished().is_none())
            && let Err(error) = labgrid::release(coordinator, place, &user())
        {
            tracing::warn!("{error}");
        }
    }
}
