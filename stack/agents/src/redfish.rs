//! `fence_redfish`: servers behind a Redfish service (DMTF DSP0266), which is JSON over HTTPS.

mod description;
mod device;
mod resource;
mod settings;

pub(crate) use description::{NAMES, agent};
