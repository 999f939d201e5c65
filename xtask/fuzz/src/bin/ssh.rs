//! Fuzzes the SSH transport of the recorder.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fencelab_recorder::proxy::fuzz_ssh(input));
