//! Any bytes to the masking: see `mask.rs` one folder up, which `cargo test` replays.
#![no_main]

#[path = "../mask.rs"]
mod mask;

libfuzzer_sys::fuzz_target!(|input: &[u8]| mask::take(input));
