//! The suites with our own agents. These tests need no foreign program.

#[path = "../builtin.rs"]
mod builtin;
mod journal;
mod learn;
mod mutants;
mod serial;
mod taped;
