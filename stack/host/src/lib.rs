//! What the programs of the stack need from their machine: a log, files, and commands with a time limit.

pub mod account;
pub mod command;
pub mod connections;
pub mod file;
mod program;
pub mod server;
pub mod terminal;
mod threads;

pub use fencelab_base::parallel::map as side_by_side;
pub use program::{daemon, exit_code};
pub use threads::Limit;
