//! Reassembles TCP connections from a packet capture, however the packets were reordered, duplicated or lost.

mod connection;
mod half;
mod order;
mod segment;

pub(super) use connection::{Connection, Connections};
pub(super) use half::{At, Half, Piece};
pub(super) use order::in_order;
pub(super) use segment::{Segment, segment};
