//! `bench fabric` on stored reports and on loopback. Run these tests with `cargo test --test loopback`.

#[path = "../../../tests/fixture/mod.rs"]
#[allow(dead_code, unused_imports, reason = "each test program uses a part of it")]
mod fixture;
#[path = "../../../tests/manual/fabric.rs"]
mod manual;
mod measurements;
#[path = "../../../tests/support/process.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod process;
mod stored_reports;
#[path = "../../../tests/support/mod.rs"]
#[allow(dead_code, reason = "each test program uses a part of it")]
mod support;
