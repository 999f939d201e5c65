//! The tests of the agents that need no other program. They are one program, which builds much faster than one for each file.

mod console;
mod emulated;
mod ipmi;
mod metadata;
mod program;
mod properties;
mod redfish;
mod snmp;
#[path = "../support/mod.rs"]
mod support;
