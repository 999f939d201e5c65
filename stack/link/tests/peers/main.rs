//! Live links against real programs. A program that is missing fails the test.

mod serial;
#[path = "../support/mod.rs"]
mod support;
