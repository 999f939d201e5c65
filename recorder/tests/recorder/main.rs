//! The tests that need no other program. They are one program, so that what they share is built and linked once.

mod captures;
#[path = "../common/mod.rs"]
mod common;
mod console_files;
mod console_kinds;
mod decode;
mod fabric_captures;
mod fabric_key;
mod fabric_made;
mod fabric_streamed;
mod fabric_transfers;
mod live_walk;
mod relay;
mod serial;
mod snmp_captures;
mod streams;
mod telnet_captures;
mod walks;
