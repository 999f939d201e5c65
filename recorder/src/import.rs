//! Imports packet captures, logs and other existing recordings as transcripts.

pub mod console;
mod dialogue;
pub mod fabric;
mod frames;
pub mod har;
mod ip;
pub mod ipmi_sim;
mod link_layer;
pub mod marks;
pub mod mockup;
pub mod pcap;
mod recognise;
pub mod ribcl_answers;
mod spool;
mod tally;
mod tcp;
pub mod telnet;
mod udp;
pub mod walk;

pub use recognise::{ImportKind, damage, recognise};
