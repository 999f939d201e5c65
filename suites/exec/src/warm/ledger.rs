//! The table of the open runs of a warm interpreter. The threads of the control socket write to it, and each
//! run listens for its events.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard};

use fencelab_base::process::GroupId;
use fencelab_base::sync::lock;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::wire::InterpreterAnswer;

/// An event of one run. The channel closes when the interpreter is gone.
#[derive(Debug)]
pub(super) enum RunEvent {
    /// The script is running in this process.
    Began(u32),
    /// The script was not started, for this reason.
    Failed(String),
    /// The run has ended with this wait status.
    Ended(i32),
}

/// All open runs of one interpreter.
#[derive(Debug, Default)]
pub(super) struct RunTable {
    state: Mutex<RunTableState>,
}

/// The contents of the table.
#[derive(Debug, Default)]
struct RunTableState {
    is_interpreter_gone: bool,
    last_number: u64,
    open: HashMap<u64, OpenRun>,
}

/// A run that has not ended.
#[derive(Debug)]
struct OpenRun {
    /// Its process group, once it began.
    group: Option<GroupId>,
    events: UnboundedSender<RunEvent>,
}

impl RunTable {
    /// Registers a new run, and returns its number and its events. Returns `None` if the interpreter is gone.
    pub(super) fn register(&self) -> Option<(u64, UnboundedReceiver<RunEvent>)> {
        let mut state = self.state();
        if state.is_interpreter_gone {
            return None;
        }
        state.last_number += 1;
        let number = state.last_number;
        let (events, listener) = unbounded_channel();
        state.open.insert(number, OpenRun { group: None, events });
        Some((number, listener))
    }

    /// Passes an answer on to its run.
    pub(super) fn dispatch(&self, answer: InterpreterAnswer) {
        let mut state = self.state();
        // The run may have stopped listening.
        let _ = match answer {
            InterpreterAnswer::Began(number, group) => match state.open.get_mut(&number) {
                Some(open) => {
                    open.group = Some(GroupId::from_leader(group.cast_unsigned()));
                    open.events.send(RunEvent::Began(group.cast_unsigned()))
                }
                None => Ok(()),
            },
            InterpreterAnswer::Failed(number, why) => match state.open.remove(&number) {
                Some(open) => open.events.send(RunEvent::Failed(why)),
                None => Ok(()),
            },
            InterpreterAnswer::Ended(number, status) => match state.open.remove(&number) {
                Some(open) => open.events.send(RunEvent::Ended(status)),
                None => Ok(()),
            },
            InterpreterAnswer::Ready | InterpreterAnswer::Refused(_) => Ok(()),
        };
    }

    /// Handles the end of the interpreter: kills the runs that it left, and closes their channels.
    pub(super) fn end(&self) {
        let mut state = self.state();
        state.is_interpreter_gone = true;
        for (_, open) in state.open.drain() {
            if let Some(group) = open.group {
                group.kill();
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, RunTableState> {
        // Every change leaves the state consistent, so a poisoned lock is harmless.
        lock(&self.state)
    }
}
