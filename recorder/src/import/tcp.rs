//! Reassembles TCP connections from a packet capture, however the packets were reordered, duplicated or lost.

mod connection;
mod half;
mod order;
mod segment;

pub(super) use connection::{ConnectionTable, TcpConnection};
pub(super) use half::{HalfConnection, PacketTime, StreamPiece};
pub(super) use order::merge_directions;
pub(super) use segment::{TcpSegment, segment};
