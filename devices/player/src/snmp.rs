//! SNMP: a client of an emulated device.

pub mod player;
