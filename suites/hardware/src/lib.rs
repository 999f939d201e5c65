//! Runs the suites safely on real hardware. `docs/agents/hardware.md` describes this for users.
//!
//! - [`inventory`] holds the devices and nodes, and says what may be switched.
//! - The [`guard`] relays between every agent and a device, and asks the interlock before each order.
//! - Witnesses report whether a node is on, off, or in an unknown state.
//! - A [`NodeSession`] reserves a node, keeps its journals, plays cases and restores it.
//! - A second process restores the node if the first one dies, and stays while an order is outstanding ([`supervise`]). If both
//!   die, an [`UnfinishedRun`] is left.
//! - [`machine`] does the reverse: it lets emulated devices power real machines.

pub mod access;
pub mod beat;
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
mod orders;
mod plan;
mod protocol;
mod recovery;
mod reservation;
mod restore_choice;
mod session;
mod settings;
mod status;
mod stopped_test;
mod store;
mod supervisor;
mod supervisor_link;
mod witness;

pub use lab_file::FaultyLab;
pub use orders::WatchedOrders;
pub use plan::TestPlan;
pub use protocol::is_refusal;
pub use recovery::{LabSources, UnfinishedRun};
pub use restore_choice::RestoreChoice;
pub use session::NodeSession;
pub use status::{NodeStatus, PlugStatus, check, keep_watching};
pub use stopped_test::interrupt_when_stopped;
pub use store::StateStore;
pub use supervisor::supervise;

/// An error of this crate. Its text says what failed, where, and what to do.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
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
    /// An operation on this machine has failed.
    #[error("{0}")]
    System(String),
}
