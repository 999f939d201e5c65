//! The agents for consoles, on the bench of the quick tests.

#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../agents/console/bench.rs"]
mod bench;
mod cuts;
#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "../agents/console/models.rs"]
mod models;
