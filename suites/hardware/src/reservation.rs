//! Keeps other runs away from a node: by locks on this machine, and by a place at labgrid's coordinator.
//!
//! Each outlet has these files in the state folder:
//!
//! - `KEY.lock` is locked by the run that uses the outlet, and `KEY.holder` names that run for messages.
//! - `KEY.supervised` is locked by the run's supervisor, which may outlive the run. A new run waits for it.
//! - `KEY.forget` is locked by a process that asks the supervisor to stop waiting for an order.

use std::fs::File;

use crate::inventory::LabNode;
use crate::journal::Journal;
use crate::store::LOCK_PAUSE;
use crate::{Error, StateStore, labgrid};

/// What a user is told about a supervisor that waits for an order.
pub(crate) const SUPERVISOR_STAYS: &str = "The supervisor stays, and restores the node after the order";

/// Returns the user of this program in labgrid's form, `HOST/USER`.
pub(crate) fn current_user() -> String {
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

/// Takes the lock with this key. `what` names it in messages. If the supervisor of an earlier run is still
/// restoring, this waits for it, unless that waits for an order which may never come.
pub(crate) fn lock(store: &StateStore, key: &str, what: &str, notify: &dyn Fn(&str)) -> Result<File, Error> {
    let holder = format!("{key}.holder");
    let Some(lock) = store.try_lock(&format!("{key}.lock"))? else {
        let holder = store.read(&holder).ok().flatten().unwrap_or("another run".to_owned());
        return Err(Error::Refused(format!("{what} is reserved by {holder}; try again when that has ended")));
    };
    let mut is_announced = false;
    while store.try_lock(&supervisor_lock_name(key))?.is_none() {
        let run = Journal::read(store, key).ok().and_then(|journal| journal.unfinished);
        if let Some(run) = run
            && run.awaits_order
            && !is_asked_to_forget(store, key)
        {
            return Err(Error::Refused(format!("{}. {SUPERVISOR_STAYS}", run.error())));
        }
        if !is_announced {
            is_announced = true;
            notify(&format!("Waiting for the supervisor of the last run, which restores {what}."));
        }
        std::thread::sleep(LOCK_PAUSE);
    }
    // Only the message above needs it, and restoring must work on a full disk.
    let _ = store.write(&holder, &format!("{}, process {}", current_user(), std::process::id()), false);
    Ok(lock)
}

/// Takes the locks by which a supervisor keeps a node after its run has died.
pub(crate) fn lock_for_supervisor(store: &StateStore, node: &LabNode) -> Result<Vec<File>, Error> {
    node.locks().iter().map(|name| store.lock(&supervisor_lock_name(&name.key))).collect()
}

/// Asks a supervisor to stop waiting for the orders of an outlet. The request lasts until the file is dropped.
pub(crate) fn ask_to_forget(store: &StateStore, key: &str) -> Result<File, Error> {
    store.lock(&format!("{key}.forget"))
}

/// Returns whether any process has called [`ask_to_forget`] for an outlet.
pub(crate) fn is_asked_to_forget(store: &StateStore, key: &str) -> bool {
    store.is_locked(&format!("{key}.forget"))
}

fn supervisor_lock_name(key: &str) -> String {
    format!("{key}.supervised")
}

/// One run's share in a place at labgrid. Several nodes may be in one place, so the last run to end releases it.
pub(crate) struct PlaceShare {
    coordinator: String,
    place: String,
    store: StateStore,
    /// The stem for the names of its files in the state folder.
    key: String,
    /// A shared lock, which shows other runs that this one uses the place.
    share: Option<File>,
    /// Whether this run has acquired the place.
    is_ours: bool,
}

impl PlaceShare {
    /// Returns `None` for a node without a place. The coordinator is not asked yet.
    pub(crate) fn new(node: &LabNode, store: &StateStore) -> Option<Self> {
        let (coordinator, place) = node.place.clone()?;
        let key = format!("place-{coordinator}-{place}-{}", current_user());
        let key = key.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        let share = store.lock_shared(&format!("{key}.lock")).ok();
        Some(Self { coordinator, place, store: store.clone(), key, share, is_ours: false })
    }

    /// Makes sure that the user holds the place.
    pub(crate) fn hold(&mut self) -> Result<(), Error> {
        if labgrid::hold(&self.coordinator, &self.place, &current_user())? {
            self.mark_as_ours();
        }
        Ok(())
    }

    /// Notes that a run has acquired the place. A user who has acquired it by hand keeps it.
    pub(crate) fn mark_as_ours(&mut self) {
        self.is_ours = true;
        // Without the file, a run that outlasts this one does not release the place, which is the safe mistake.
        let _ = self.store.write(&self.marker(), &true, false);
    }

    fn marker(&self) -> String {
        format!("{}.acquired", self.key)
    }

    /// Releases the place, if a run has acquired it and no other run uses it.
    pub(crate) fn release(mut self) -> Result<(), Error> {
        self.share = None;
        let Some(_exclusive_lock) = self.store.try_lock(&format!("{}.lock", self.key))? else {
            return Ok(());
        };
        if self.is_ours || self.store.read(&self.marker())? == Some(true) {
            labgrid::release(&self.coordinator, &self.place, &current_user())?;
            self.store.remove(&self.marker());
        }
        Ok(())
    }
}
