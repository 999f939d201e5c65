//! Child processes that end together with everything that they have started. Every crate of the workspace runs its programs
//! with these types.
//!
//! - [`ProcessGroup`] runs a program for blocking code, and [`KillOnDrop`] guards one that an async runtime has started.
//! - [`leftovers`] finds the processes that have left their group, for example with `setsid` or `timeout`.
//! - [`orphans`] ends what even that cannot find, at the end of the program.
//! - [`tree`] keeps a command and all its descendants, in a process of its own.
//! - [`foreground`] does the same for a command that shares the terminal and the input of this program.
//! - [`trace`] notes the arguments of every program that a process starts.
//! - [`program_folder`] finds a temporary folder from which programs can run.
//! - [`hold_up`] measures the time that processes lose to a busy machine.

pub mod foreground;
mod group;
pub mod hold_up;
pub mod leftovers;
pub mod orphans;
mod procfs;
pub mod program_folder;
pub mod trace;
pub mod tree;

pub use group::{GroupId, KillOnDrop, ProcessGroup, adopt_orphans, explain_timeout, output_stream};
pub use nix::sys::signal::Signal;

/// The mode of an open that a sandbox's filter lets pass without a question. The kernel ignores it, because no file is created.
pub const UNASKED_OPEN_MODE: u32 = 0xc10c_0000;
