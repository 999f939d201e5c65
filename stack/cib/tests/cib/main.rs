//! The library alone. The test program `cluster` compares it with Pacemaker's tools.

mod cman_tables;
#[path = "../common/mod.rs"]
mod common;
mod converters;
mod files;
mod patches;
