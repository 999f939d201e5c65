//! Whole searches with our own agents, and sweeps over the corpus. They need an optimized build.

mod builtin;
mod idle;
mod learn;
mod mutants;
mod options;
#[path = "../suites/plans.rs"]
mod plans;
mod recorded;
mod variants;
