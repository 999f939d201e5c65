//! The tests of the agents that try each position in an answer, and so need an optimized build.

mod console;
#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../agents/emulated.rs"]
mod emulated;
