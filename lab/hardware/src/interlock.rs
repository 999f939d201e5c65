//! The checks that every order for a real outlet must pass: the reservation, the limits, the journal and the
//! supervisor.

use std::fs::File;
use std::sync::Arc;

use fencelab_devices::{Power, PowerCommand};

use crate::inventory::LabNode;
use crate::journal::{Journal, PendingRestore};
use crate::reservation::{self, PlaceShare};
use crate::supervisor_link::SupervisorLink;
use crate::{Error, StateStore, clock};

/// The reason for an order, which decides what checks it must pass.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum OrderPurpose {
    /// The order passes only if it can be undone later.
    Testing,
    /// The order passes without the disk, the supervisor and the coordinator, and is not limited by the number of cycles.
    Restoring,
}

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
        let locks = node.locks().into_iter().map(|(key, what)| reservation::lock(store, &key, &what, notify));
        let locks = locks.collect::<Result<_, _>>()?;
        let mut journals = Vec::new();
        for outlet in &node.outlets {
            let journal = Journal::read(store, &outlet.key())?;
            if let Some(other) = journal.unfinished.as_ref().filter(|other| other.node != node.name) {
                let name = &other.node;
                let file = other.lab.display();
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
        if journals.iter().flat_map(|journal| &journal.unfinished).any(|run| run.snapshot.is_none()) {
            place.iter_mut().for_each(PlaceShare::mark_as_ours);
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

    /// Notes the state that a device has reported.
    pub(crate) fn note_reported_state(&mut self, outlet: usize, power: Power) {
        let journal = &mut self.journals[outlet];
        journal.awaited.take_if(|(awaited, until)| *awaited == power || *until < clock::now());
        if power == Power::On && journal.awaited.is_none() {
            // The next order to switch off counts as a cycle again.
            journal.off_since = None;
        }
    }

    /// Approves or refuses orders. Those of a test pass only after the supervisor knows them and they are in
    /// the journal on the disk.
    pub(crate) fn permit(
        &mut self,
        orders: &[(usize, PowerCommand)],
        purpose: OrderPurpose,
    ) -> Result<(), String> {
        if purpose == OrderPurpose::Testing {
            // A coordinator forgets its places when it restarts, and anybody can release one.
            self.hold_place(purpose).map_err(|error| error.to_string())?;
        }
        let node = Arc::clone(&self.node);
        for (journal, found) in self.journals.iter_mut().zip(&self.found) {
            journal.unfinished.get_or_insert_with(|| PendingRestore {
                lab: node.file.clone(),
                node: node.name.clone(),
                user: reservation::current_user(),
                found: *found,
                broken: None,
                snapshot: Some(node.snapshot.clone()),
            });
        }
        let mut journals = self.journals.clone();
        for (outlet, command) in orders {
            journals[*outlet].note_order(
                &node,
                &node.outlets[*outlet],
                *command,
                purpose == OrderPurpose::Restoring,
            )?;
        }
        match self.inform_supervisor(&journals).and(self.save(&journals)) {
            Err(error) if purpose == OrderPurpose::Testing => return Err(error.to_string()),
            _ => self.journals = journals,
        }
        Ok(())
    }

    /// Notes that the node is restored, or why it is broken.
    pub(crate) fn finish(&mut self, broken: Option<&str>) -> Result<(), Error> {
        for journal in &mut self.journals {
            journal.unfinished = journal
                .unfinished
                .take()
                .zip(broken)
                .map(|(run, why)| PendingRestore { broken: Some(why.to_owned()), ..run });
        }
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
        let all = self.node.outlets.iter().zip(journals);
        let results: Vec<_> =
            all.map(|(outlet, journal)| journal.write(&self.store, &outlet.key())).collect();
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
