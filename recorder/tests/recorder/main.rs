//! One program, so that what the tests share is built and linked once.

mod captures;
mod common;
mod console_files;
mod console_kinds;
mod decode;
mod fabric_captures;
mod fabric_made;
mod fabric_streamed;
mod live_walk;
mod peers;
mod relay;
mod serial;
mod snmp_captures;
mod snmp_peers;
mod snmp_v3_capture;
mod ssh;
mod streams;
mod telnet_captures;
mod telnet_wiretap;
mod walks;
