//! The recorder between real clients and servers, and beside tshark. A program that is missing fails the test.

mod captures;
#[path = "../common/mod.rs"]
mod common;
mod console_files;
mod fabric_captures;
mod ipmi;
mod live_walk;
mod snmp;
mod snmp_captures;
mod snmp_v3_capture;
mod ssh;
mod telnet_captures;
mod telnet_wiretap;
