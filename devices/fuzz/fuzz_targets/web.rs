//! Fuzzes devices that speak HTTP with arbitrary input. The body is `web.rs` one folder up, which `cargo
//! test` also runs.
#![no_main]

#[path = "../web.rs"]
mod web;

libfuzzer_sys::fuzz_target!(|input: &[u8]| web::take(input));
