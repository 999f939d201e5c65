//! Whole searches, sweeps over the corpus, and measurements. They are slow without optimization, so
//! `cargo test` leaves them to CI. They need the same programs as the target `program`.

#[path = "../agreement/sweep/mod.rs"]
mod agreement;
mod captures;
mod changed_text;
mod clock;
mod contribute;
mod corpus;
mod demo;
#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod fixture;
mod hardware;
mod journal;
mod lines;
#[path = "../../../tests/manual/searches.rs"]
mod manual;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
#[path = "../../../tests/support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
mod verdicts;
