//! Restores a node when both its run and the supervisor have died, for example in a crash of the lab's
//! machine.
//!
//! The journals say what is to be done. The lab's file may have changed since, or may be gone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use fencelab_devices::corpus::Corpus;
use fencelab_suites::Action;

use crate::access::DeviceAccess;
use crate::interlock::NodeInterlock;
use crate::inventory::{LabInventory, LabNode};
use crate::journal::Journal;
use crate::{Error, NodeSession, StateStore, reservation};

/// A run that has not restored its node, or is still going on.
pub struct UnfinishedRun {
    /// The lab's file of the run.
    pub lab: PathBuf,
    /// The name that the node had there.
    pub node: String,
    snapshot: Option<String>,
    /// The keys of the outlets whose journals name the run.
    keys: BTreeSet<String>,
}

/// The sources from which the description of a node can be read.
#[derive(Clone, Copy)]
pub struct LabSources<'a> {
    /// The lab's file as it is today, if it can be read.
    pub lab: Option<&'a LabInventory>,
    /// The devices that `like` can name.
    pub corpus: &'a Corpus,
}

impl UnfinishedRun {
    /// Returns the runs in the state folder, and an error for each journal that cannot be read.
    #[must_use]
    pub fn all(store: &StateStore) -> (Vec<Self>, Vec<Error>) {
        let mut errors = Vec::new();
        let mut runs = BTreeMap::<_, BTreeSet<String>>::new();
        let keys = match store.keys(Journal::SUFFIX) {
            Ok(keys) => keys,
            Err(error) => return (Vec::new(), vec![error]),
        };
        // The journals of one run have the same lab file, node and snapshot.
        for key in keys {
            match Journal::read(store, &key).map(|journal| journal.unfinished) {
                Ok(Some(run)) => {
                    runs.entry((run.lab, run.node, run.snapshot)).or_default().insert(key);
                }
                Ok(None) => {}
                Err(error) => errors.push(error),
            }
        }
        let runs = runs.into_iter().map(|((lab, node, snapshot), keys)| Self { lab, node, snapshot, keys });
        (runs.collect(), errors)
    }

    /// Restores what earlier runs have left of a node, unless it is broken. Their plans have allowed that, so it needs no
    /// new one.
    ///
    /// # Errors
    /// A run cannot be restored.
    pub fn resume_all(
        node: &LabNode,
        sources: LabSources<'_>,
        store: &StateStore,
        notify: &dyn Fn(&str),
    ) -> Result<(), Error> {
        // Reserving the node reports those of its journals that cannot be read.
        let (runs, _) = Self::all(store);
        let mut runs_of_node = runs.iter().filter(|run| run.concerns(node) && run.node == node.name);
        runs_of_node.try_for_each(|run| run.restore(sources, store, false, notify))
    }

    /// Returns whether the run was about this node: by its name in the same file, or by any of its outlets.
    #[must_use]
    pub fn concerns(&self, node: &LabNode) -> bool {
        (self.lab == node.file && self.node == node.name)
            || node.outlets.iter().any(|outlet| self.keys.contains(&outlet.key()))
    }

    /// Returns the descriptions with which restoring is tried: that of the journal, and then today's, in which a person may have
    /// corrected an address.
    fn descriptions(&self, sources: LabSources<'_>) -> Vec<Result<LabNode, Error>> {
        let file_of_run = LabInventory::load(&self.lab, sources.corpus);
        let mut files = Vec::from_iter(sources.lab);
        if let Ok(file) = &file_of_run {
            files.push(file);
        }
        // A file that cannot be read may protect anything.
        let is_unreadable = file_of_run.is_err() && self.lab.exists();
        let stored =
            self.snapshot.as_ref().map(|text| LabNode::from_snapshot(&self.lab, text, None, sources.corpus));
        let outlet_names = |node: &LabNode| -> BTreeMap<_, _> {
            node.outlets.iter().map(|outlet| (outlet.key(), outlet.name.clone())).collect()
        };
        let has_stored_outlets = |node: &LabNode| match &stored {
            Some(Ok(stored)) => outlet_names(stored) == outlet_names(node),
            // Without a readable snapshot, only the node's name and the keys of the journals identify the machine.
            Some(Err(_)) | None => true,
        };
        // Under another name, the outlets may power another machine by now.
        let is_same_machine = |node: &LabNode| {
            node.name == self.node
                && self.keys.iter().all(|key| outlet_names(node).contains_key(key))
                && has_stored_outlets(node)
        };
        // Today's description is of use only if it may switch the node, and differs from that of the journal.
        let current = files.iter().flat_map(|lab| &lab.nodes).find(|node| {
            is_same_machine(node) && !node.allow.is_empty() && self.snapshot.as_ref() != Some(&node.snapshot)
        });
        let current = current.map(|node| Ok(LabNode::clone(node)));
        let mut descriptions: Vec<_> = stored.into_iter().chain(current).collect();

        // A node that may be protected by now can only be switched on.
        for description in &mut descriptions {
            // An unreadable snapshot switches nothing. It stays in the list so that its error can be reported.
            let Ok(node) = description else { continue };
            if is_unreadable || files.iter().any(|lab| node.outlets.iter().any(|outlet| lab.protects(outlet)))
            {
                node.allow = vec![Action::On];
            }
        }
        descriptions
    }

    /// Restores the node, and has its witnesses confirm that. A broken node is tried only with `retries_broken`.
    ///
    /// # Errors
    /// The node is in use, or is not confirmed to be restored.
    pub fn restore(
        &self,
        sources: LabSources<'_>,
        store: &StateStore,
        retries_broken: bool,
        notify: &dyn Fn(&str),
    ) -> Result<(), Error> {
        let attempt = |node: Result<LabNode, Error>| {
            let node = Arc::new(node?);
            let interlock = NodeInterlock::reserve(&node, store, notify)?;
            let Some(run) = interlock.unfinished() else {
                notify(&format!(
                    "{} was restored in the meantime, as its witnesses have confirmed.",
                    self.node
                ));
                return Ok(());
            };
            if run.broken.is_some() && !run.awaits_order && !retries_broken {
                return Err(run.error());
            }
            // Do not retry a device that fails, and wait for an outstanding order only as long as the limits
            // allow.
            let retry_seconds = 0.0;
            let gives_up = |is_late: bool| is_late;
            NodeSession::for_restoring(interlock, &node, &DeviceAccess::for_restoring()?, store, notify)
                .restore_within(retry_seconds, &gives_up)
        };
        let mut result = Err(self.no_description_error());
        for node in self.descriptions(sources) {
            result = attempt(node);
            if result.is_ok() {
                break;
            }
        }
        result
    }

    /// Returns the error for a run whose node is described neither by its journal nor by a lab file.
    fn no_description_error(&self) -> Error {
        let keys = Vec::from_iter(self.keys.iter().map(String::as_str)).join(", ");
        Error::Refused(format!(
            "{0} is not restored: its journal was written by an earlier release, and {1} has no such node that may switch all of its outlets \
             ({keys}, as SERIAL.NUMBER). Put them back into that file, or switch them yourself and run \
             `fencelab lab restore {0} --forget`",
            self.node,
            self.lab.display()
        ))
    }

    /// Clears the journals without switching, after a person has taken care of the node. A supervisor that waits for an order ends.
    ///
    /// # Errors
    /// The node is in use, or a journal cannot be written.
    pub fn forget(
        &self,
        sources: LabSources<'_>,
        store: &StateStore,
        notify: &dyn Fn(&str),
    ) -> Result<(), Error> {
        let requests = self.keys.iter().map(|key| reservation::ask_to_forget(store, key));
        // Each request is a lock that ends when it is dropped. It must last until the supervisor has seen it
        // and has let go of the node.
        let _requests = requests.collect::<Result<Vec<_>, _>>()?;
        if let Some(node) = self.descriptions(sources).into_iter().find_map(Result::ok) {
            // This releases the place at labgrid, too.
            return NodeInterlock::reserve(&Arc::new(node), store, notify)?.release();
        }
        let locks = self.keys.iter().map(|key| reservation::lock(store, key, &self.node, notify));
        let _locks = locks.collect::<Result<Vec<_>, _>>()?;
        self.keys.iter().try_for_each(|key| {
            let mut journal = Journal::read(store, key)?;
            journal.release();
            journal.write(store, key)
        })
    }
}
