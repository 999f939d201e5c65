//! The state of one daemon.
//!
//! The peer that a client asks leads an *operation*: it queries all peers, has one step after another carried out, and announces the
//! result. What a peer does with its own devices is a *task*.

mod clients;
mod inventory;
mod operation;
mod peers;
mod state;
mod steps;
mod task;
#[cfg(test)]
mod tests;

pub use state::{Fencer, Input, Output};
