//! Whole searches, sweeps over the corpus, and measurements. They are slow without optimization, so
//! `cargo test` leaves them to CI. They need the same programs as the target `program`.

#[path = "../agreement/sweep/mod.rs"]
mod agreement;
mod bench;
mod captures;
mod changed_text;
mod check;
mod clock;
mod contribute;
mod corpus;
mod demo;
#[path = "../program/fixture/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod fixture;
mod hardware;
mod journal;
mod lines;
#[path = "../manual/searches.rs"]
mod manual;
#[path = "../program/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
mod verdicts;
