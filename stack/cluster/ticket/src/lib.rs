//! Tickets between sites, in the protocol of booth. Nothing in this library does I/O; `stack/cluster/ticket/README.md` describes the daemon.

pub mod config;
pub mod lease;
pub mod record;
pub mod wire;
