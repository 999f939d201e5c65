//! What the programs of the stack need from their machine: a log, files, commands with a time limit, user
//! accounts, and servers with a bounded number of connections.

pub mod account;
pub mod command;
pub mod connections;
pub mod file;
mod program;
pub mod server;
mod threads;

pub use program::{daemon, exit_code};
pub use threads::Semaphore;
