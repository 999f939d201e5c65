//! IPMI: recorded commands, the power that they show, and whether an emulated BMC repeats them.

pub mod power;
pub mod proof;
pub mod read;
