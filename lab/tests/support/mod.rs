//! What the test programs of this crate share.

pub(crate) mod control;
pub(crate) mod guard;
pub(crate) mod pdu;
pub(crate) mod programs;
pub(crate) mod rack;
pub(crate) mod redfish;
pub(crate) mod time;
mod wire;
