//! Any bytes to the SSH transport: see `src/proxy/streams/ssh/fuzz.rs`, whose tests replay the corpus.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| fencelab_recorder::proxy::fuzz_ssh(input));
