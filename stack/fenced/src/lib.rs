//! The core of a fencing daemon that speaks Pacemaker's protocols. It reads no clock and opens no socket: the program in `bin` and the
//! [`search`] both drive the same [`Fencer`].
//!
//! Pacemaker's tests and people's log filters look for some phrases in the log, so those are part of the interface.
#![forbid(unsafe_code)]

pub mod cib;
pub mod device;
mod fencer;
pub mod frame;
mod history;
mod offer;
mod outcome;
mod runner;
pub mod search;
pub mod topology;
mod xml;

pub use fencelab_cib::Element;
pub use fencer::{Configuration, Fencer, Input, Output};
pub use outcome::Outcome;
pub use runner::Run;
