//! The properties, one checker a file. Each is a pure function over a case and what its runs left behind.
//!
//! A checker never asks which fault was in force. It knows what was asked, what the agent said, what the plant did, and
//! (where the wire was recorded) what the device told the agent.

pub mod bounded;
pub(crate) mod credentials;
pub mod every_action;
pub mod heals;
pub mod idempotent;
mod judge;
pub mod no_false_off;
pub mod no_false_status;
pub mod no_leak;
pub mod parity;
pub mod right_plug;
pub mod segmentation;

pub(crate) use judge::{judge, judge_named, needs_contact};
