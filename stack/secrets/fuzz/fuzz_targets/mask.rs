//! Passes arbitrary bytes to the masking. The checks are in `mask.rs` one folder up, so that `cargo test` can
//! replay them.
#![no_main]

#[path = "../mask.rs"]
mod mask;

libfuzzer_sys::fuzz_target!(|input: &[u8]| mask::take(input));
