//! `fence_ipmilan` and its other names, for servers whose BMC speaks IPMI over LAN. They do not need
//! ipmitool.

mod description;
mod device;
mod exchange;
mod refusal;
mod settings;

pub(crate) use description::{NAMES, agent};
