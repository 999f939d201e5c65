//! Real hardware in the loop. `docs/lab.md` describes it for users.
//!
//! - [`inventory`] says what there is and what may be switched.
//! - The [`guard`] stands between every agent and a device, and asks the interlock before each order.
//! - Witnesses say whether a node is on, off, or unknown.
//! - A [`Session`] holds a node: it reserves, journals, plays cases and restores.
//! - A second process restores if the first one dies ([`supervise`]), and an [`UnfinishedRun`] is what is left if both do.
//! - [`machine`] is the other direction: emulated devices that power something real.

pub mod access;
mod clock;
pub mod guard;
pub mod import;
mod interlock;
pub mod inventory;
mod journal;
mod lab_file;
#[cfg_attr(not(feature = "labgrid"), path = "without_labgrid.rs")]
mod labgrid;
pub mod machine;
mod plan;
mod protocol;
mod recovery;
mod reservation;
mod session;
mod settings;
mod status;
mod store;
mod supervisor;
mod supervisor_link;
mod witness;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use plan::TestPlan;
pub use recovery::{LabSources, UnfinishedRun};
pub use session::Session;
pub use status::{PlugStatus, Status, check, keep_watching};
pub use store::Store;
pub use supervisor::supervise;

/// Why something was not done. The text says what, where, and what to do.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// A file or an option is wrong.
    #[error("{0}")]
    Input(String),
    /// An interlock forbids it.
    #[error("{0}")]
    Refused(String),
    /// A device or a coordinator does not answer as it should.
    #[error("{0}")]
    Unreachable(String),
    /// This machine refuses something.
    #[error("{0}")]
    System(String),
}

/// All data behind our locks is whole after each step, so a panic elsewhere does not spoil it.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
