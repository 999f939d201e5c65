//! Tests of recording consoles: real clients and ClusterLabs' agents talk through the proxy to an emulated
//! device.

mod agents;
mod device;
mod people;
mod recorded_dialogues;
mod serial;
mod ssh;
