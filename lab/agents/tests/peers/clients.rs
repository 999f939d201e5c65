//! Tests of real clients against emulated devices: what they can do, and what they report when the device
//! refuses.

mod aws;
mod bmc;
mod fence_agents;
mod freeipmi;
mod ilo;
mod ipmitool;
pub(crate) mod power;
mod redfish;
mod refusals;
mod snmp_agents;
mod virt;
mod web;
