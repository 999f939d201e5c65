//! Consoles: their recorded sessions, and a client that types at an emulated one.

pub mod player;
pub mod sessions;
