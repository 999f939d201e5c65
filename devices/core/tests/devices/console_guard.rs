//! Tests of the guard's classifier for consoles, in front of emulated devices in virtual time.

mod examples;
mod folder;
mod guarded;
