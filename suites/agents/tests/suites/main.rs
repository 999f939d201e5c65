//! The suites with our own agents. These tests need no foreign program.

mod actions;
mod builtin;
mod complete_set;
mod connections;
mod journal;
mod plans;
mod secrets;
mod serial;
mod verdicts;
