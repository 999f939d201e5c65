//! Fuzzes consoles with arbitrary input. The body is `console.rs` one folder up, which `cargo test` also
//! runs.
#![no_main]

#[path = "../console.rs"]
mod console;

libfuzzer_sys::fuzz_target!(|input: &[u8]| console::take(input));
