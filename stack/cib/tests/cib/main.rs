//! The library alone. The test program `cluster` compares it with Pacemaker's tools.

#[path = "../common/mod.rs"]
mod common;
mod converters;
mod patches;
