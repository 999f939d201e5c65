//! The verbs, each in a module with its options and its function `run`.

pub mod blackbox;
pub mod check;
pub mod drill;
pub mod ocf;
mod programs;
pub mod quorum;
pub mod stack;
