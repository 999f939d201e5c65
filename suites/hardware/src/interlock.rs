//! The checks that every order for a real outlet must pass: the reservation, the limits, the journal and the
//! supervisor.

use std::fs::File;
use std::sync::Arc;

use fencelab_devices::{Power, PowerCommand};

use crate::guard::SafetyError;
use crate::inventory::{LabNode, NodeLimits};
use crate::journal::{Journal, OrderPurpose, PendingRestore};
use crate::reservation::{self, PlaceShare};
use crate::supervisor_link::SupervisorLink;
use crate::{Error, StateStore, clock};

/// The locks and journals of a reserved node, which approve each order for it. Its vectors are indexed like
/// the node's outlets.
pub(crate) struct NodeInterlock {
    node: Arc<LabNode>,
    store: StateStore,
    pub(crate) journals: Vec<Journal>,
    /// The states to restore, which are written down before the first order.
    pub(crate) found: Vec<Option<Power>>,
    pub(crate) supervisor: Option<SupervisorLink>,
    place: Option<PlaceShare>,
    _locks: Vec<File>,
}

impl NodeInterlock {
    /// Locks the outlets of a node, and reads their journals.
    pub(crate) fn reserve(
        node: &Arc<LabNode>,
        store: &StateStore,
        notify: &dyn Fn(&str),
    ) -> Result<Self, Error> {
        let locks =
            node.locks().into_iter().map(|name| reservation::lock(store, &name.key, &name.label, notify));
        let locks = locks.collect::<Result<_, _>>()?;
        let mut journals = Vec::new();
        for outlet in &node.outlets {
            let journal = Journal::read(store, &outlet.key())?;
            if let Some(run) = &journal.unfinished
                && run.node != node.name
            {
                let name = &run.node;
                let file = run.lab.display();
                return Err(Error::Refused(format!(
                    "{outlet} is still reserved for {name}; run `fencelab lab restore {name} --lab {file}`"
                )));
            }
            journals.push(journal);
        }
        Ok(Self::new(node, store, journals, locks))
    }

    /// Creates an interlock that continues from these journals. The locks give the caller exclusive use of
    /// the node.
    pub(crate) fn new(
        node: &Arc<LabNode>,
        store: &StateStore,
        journals: Vec<Journal>,
        locks: Vec<File>,
    ) -> Self {
        let mut place = PlaceShare::new(node, store);
        // Earlier releases did not note who had acquired the place.
        if journals.iter().flat_map(|journal| &journal.unfinished).any(|run| run.snapshot.is_none())
            && let Some(place) = &mut place
        {
            place.mark_as_ours();
        }
        Self {
            node: Arc::clone(node),
            store: store.clone(),
            found: journals.iter().map(|journal| journal.unfinished.as_ref()?.found).collect(),
            journals,
            supervisor: None,
            place,
            _locks: locks,
        }
    }

    /// Makes sure that we hold the place at labgrid. Restoring fails only if another user holds it, not if
    /// the coordinator is unreachable.
    pub(crate) fn hold_place(&mut self, purpose: OrderPurpose) -> Result<(), Error> {
        match self.place.as_mut().map_or(Ok(()), PlaceShare::hold) {
            Err(Error::Unreachable(why)) if purpose == OrderPurpose::Restoring => {
                tracing::warn!("{why}");
                Ok(())
            }
            result => result,
        }
    }

    /// Returns the run that still has to restore this node, if there is one.
    pub(crate) fn unfinished(&self) -> Option<&PendingRestore> {
        self.journals.iter().find_map(|journal| journal.unfinished.as_ref())
    }

    /// Returns when all devices should have carried out their last orders.
    pub(crate) fn quiet_at(&self) -> f64 {
        self.journals.iter().map(|journal| journal.quiet_at).fold(0.0, f64::max)
    }

    /// Returns when the limits allow an order for an outlet.
    pub(crate) fn allowed_at(&self, outlet: usize, power: Power) -> f64 {
        let journal = &self.journals[outlet];
        let limits = self.node.limits;
        match (power, journal.off_since) {
            (Power::On, since) => since.map_or(0.0, |since| since + limits.off_at_least),
            (Power::Off, None) => journal.next_cycle(limits.cycles_per_hour),
            (Power::Off, Some(_)) => 0.0,
        }
    }

    /// Notes an observation in the journal of an outlet. If that settles an order or gives it more time,
    /// the disk and the supervisor learn of it.
    pub(crate) fn observe(&mut self, outlet: usize, note: impl FnOnce(&mut Journal, &NodeLimits)) {
        let journal = &mut self.journals[outlet];
        let before: Vec<_> = journal.orders.outstanding().collect();
        let limits = &self.node.limits;
        let last_expiry = journal.orders.last_expiry(limits);
        note(journal, limits);
        if !journal.orders.outstanding().eq(before) || journal.orders.last_expiry(limits) > last_expiry {
            // If this fails, the next run treats the order as outstanding, which is safe.
            let _ = self.publish();
        }
    }

    /// Notes the newest beat of the node, with its time and its boot id.
    pub(crate) fn note_beat(&mut self, beat: Option<(f64, u64)>) {
        let Some((at, boot)) = beat else { return };
        for outlet in 0..self.journals.len() {
            self.observe(outlet, |journal, limits| journal.orders.note_beat(boot, at, limits));
        }
    }

    /// Returns whether any open order would undo the restored state.
    pub(crate) fn has_opposing_order(&self) -> bool {
        let mut outlets = self.journals.iter().zip(&self.found);
        outlets
            .any(|(journal, found)| found.is_some_and(|power| journal.orders.open_against(power).is_some()))
    }

    /// Describes the outstanding orders that would undo the restored state, and returns when the last of them passed.
    pub(crate) fn outstanding(&self) -> Option<(String, f64)> {
        let outlets = self.node.outlets.iter().zip(&self.journals).zip(&self.found);
        let orders = outlets.filter_map(|((outlet, journal), found)| {
            let (command, at) = journal.orders.outstanding_against((*found)?)?;
            Some((outlet.describe_outstanding(command), at))
        });
        orders
            .reduce(|(text, at), (next_text, next_at)| (format!("{text}, and {next_text}"), at.max(next_at)))
    }

    /// Approves or refuses orders. Those of a test pass only after the supervisor knows them and they are in
    /// the journal on the disk.
    ///
    /// Each order is the index of an outlet in the node, and a command. Even without any order, a call marks
    /// the node as one that has to be restored.
    pub(crate) fn permit(
        &mut self,
        orders: &[(usize, PowerCommand)],
        purpose: OrderPurpose,
    ) -> Result<(), SafetyError> {
        if purpose != OrderPurpose::Restoring {
            // A coordinator forgets its places when it restarts, and anybody can release one.
            self.hold_place(purpose)?;
        }
        let node = Arc::clone(&self.node);
        for (journal, found) in self.journals.iter_mut().zip(&self.found) {
            journal.unfinished.get_or_insert_with(|| PendingRestore {
                lab: node.file.clone(),
                node: node.name.clone(),
                user: reservation::current_user(),
                found: *found,
                broken: None,
                awaits_order: false,
                snapshot: Some(node.snapshot.clone()),
            });
        }

        // The orders go into a copy, so that none of them is noted if the limits refuse one.
        let mut journals = self.journals.clone();
        let now = clock::now();
        for (outlet, command) in orders {
            journals[*outlet].note_order(&node, &node.outlets[*outlet], *command, purpose, now)?;
        }

        // Both steps are tried, even if the first fails. Restoring goes on without either.
        let informed = self.inform_supervisor(&journals);
        let saved = self.save(&journals);
        if let Err(error) = informed.and(saved)
            && purpose != OrderPurpose::Restoring
        {
            return Err(error.into());
        }
        self.journals = journals;
        Ok(())
    }

    /// Notes that the node needs no restoring any more.
    pub(crate) fn release(&mut self) -> Result<(), Error> {
        self.journals.iter_mut().for_each(Journal::release);
        self.publish()
    }

    /// Notes why the node is not restored, and returns the error that says so.
    pub(crate) fn keep_reserved(&mut self, why: &str) -> Error {
        let outstanding = self.outstanding().map(|(what, _)| what);
        let why = match &outstanding {
            Some(what) if what != why => format!("{why}; also, {what}"),
            _ => why.to_owned(),
        };
        self.set_failure(Some(&why), outstanding.is_some());
        self.unfinished().map_or(Error::Refused(why), PendingRestore::error)
    }

    /// Notes that no order is outstanding, so that other commands wait for the rest of restoring again.
    pub(crate) fn note_end_of_waiting(&mut self) {
        if self.unfinished().is_some_and(|run| run.awaits_order) {
            self.set_failure(None, false);
        }
    }

    fn set_failure(&mut self, why: Option<&str>, awaits_order: bool) {
        for run in self.journals.iter_mut().flat_map(|journal| &mut journal.unfinished) {
            (run.broken, run.awaits_order) = (why.map(str::to_owned), awaits_order);
        }
        // The journal on the disk keeps the node reserved also without the reason.
        let _ = self.publish();
    }

    /// Writes the journals, and sends them to the supervisor.
    fn publish(&self) -> Result<(), Error> {
        let saved = self.save(&self.journals);
        // It does not matter if the supervisor has ended already.
        let _ = self.inform_supervisor(&self.journals);
        saved
    }

    fn inform_supervisor(&self, journals: &[Journal]) -> Result<(), Error> {
        self.supervisor.as_ref().map_or(Ok(()), |supervisor| supervisor.send(&journals))
    }

    /// Writes as many of the journals as it can.
    fn save(&self, journals: &[Journal]) -> Result<(), Error> {
        let outlets = self.node.outlets.iter().zip(journals);
        let results: Vec<_> =
            outlets.map(|(outlet, journal)| journal.write(&self.store, &outlet.key())).collect();
        results.into_iter().collect()
    }
}

impl Drop for NodeInterlock {
    fn drop(&mut self) {
        if self.unfinished().is_none()
            && let Some(Err(error)) = self.place.take().map(PlaceShare::release)
        {
            tracing::warn!("{error}");
        }
    }
}
