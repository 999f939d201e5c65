//! Keeps track of the processes that follow a clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::SeqCst;

use crate::ProgramName;
use crate::page::{Page, ProcessEvent};
use crate::terminals::Terminals;

/// A program that has not joined the clock.
#[derive(Clone, Debug)]
pub(crate) struct Outsider {
    pub(crate) name: ProgramName,
    /// Whether it is known to be static, so that the library cannot have disturbed it.
    pub(crate) is_static: bool,
}

/// What the events of a page have said about the processes.
#[derive(Debug, Default)]
pub(crate) struct KnownProcesses {
    /// The number of events that have been read.
    events_read: usize,
    /// The processes that have ever joined the clock.
    joined: BTreeSet<u32>,
    /// The processes that have not joined the clock since their last exec.
    pub(crate) outsiders: BTreeMap<u32, Outsider>,
    /// The processes that may still exist.
    pub(crate) living: BTreeSet<u32>,
    pub(crate) terminals: Terminals,
}

impl KnownProcesses {
    pub(crate) fn apply(&mut self, process: u32, event: ProcessEvent, name: ProgramName) {
        self.living.insert(process);
        self.terminals.note(event);

        let is_static = matches!(event, ProcessEvent::ExecutesStatic | ProcessEvent::SpawnedStatic);
        match event {
            ProcessEvent::Joined => {
                self.joined.insert(process);
                self.outsiders.remove(&process);
            }
            ProcessEvent::Spawned | ProcessEvent::SpawnedStatic if self.joined.contains(&process) => {}
            ProcessEvent::Spawned
            | ProcessEvent::SpawnedStatic
            | ProcessEvent::Executes
            | ProcessEvent::ExecutesStatic => {
                self.outsiders.insert(process, Outsider { name, is_static });
            }
            ProcessEvent::Forked | ProcessEvent::OpenedTerminal => {}
        }
    }

    /// Reads the new events, and returns whether there were any.
    ///
    /// An empty entry is still being written, so reading stops there. But if all programs are at rest, its writer was killed, and
    /// the entry is skipped.
    pub(crate) fn read_events(&mut self, page: &Page, is_at_rest: bool) -> bool {
        let before = self.events_read;
        for entry in page.events.iter().take(page.event_count.load(SeqCst) as usize).skip(before) {
            match ProcessEvent::decode(entry.load(SeqCst)) {
                Some((process, event)) => {
                    let name = page.name_of_event(self.events_read).map(ProgramName::read);
                    self.apply(process, event, name.unwrap_or_default());
                }
                None if is_at_rest => {}
                None => break,
            }
            self.events_read += 1;
        }
        self.events_read > before
    }
}
