//! Compares the clocks of two nodes over the transport that is measured. Its round trip is far shorter than one
//! through ssh, and the error is at most half of it.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::{LoadControl, PairRole};
use crate::measure;
use crate::transport::{Destination, Error, NodeId, Transport};

/// The number of exchanges, of which the fastest counts.
const EXCHANGES: u32 = 200;
/// The time after which no further exchange begins, and after which an answer counts as lost.
const TIME_LIMIT: Duration = Duration::from_secs(2);
const ANSWER_LIMIT: Duration = Duration::from_millis(250);
/// A message has the number of its exchange and a time, as the header of a replayed message does.
const MESSAGE_BYTES: usize = 12;
/// No replay has a message with such a number, so neither takes the other's.
const FIRST_NUMBER: u32 = 0xFFFF_0000;

/// The part of one node in a comparison of clocks.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct ClockLoad {
    /// The role of this node. The one that answers runs until it is stopped.
    pub role: PairRole,
    /// The other node.
    pub peer: NodeId,
}

/// The offset from one clock to another, and its possible error.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct ClockOffset {
    /// What has to be added to the first clock, in nanoseconds.
    pub offset_ns: i64,
    /// The most by which that can be wrong.
    pub error_ns: u64,
}

impl ClockOffset {
    /// Returns the offset from the clock of a peer, which has read `peer_time` between our `asked_at` and `answered_at`.
    pub(crate) fn from_exchange(asked_at: u64, peer_time: u64, answered_at: u64) -> Self {
        let error_ns = answered_at.saturating_sub(asked_at) / 2;
        Self {
            offset_ns: (asked_at + error_ns).cast_signed().wrapping_sub(peer_time.cast_signed()),
            error_ns,
        }
    }
}

/// Runs one side. The node that asks gets the offset from the peer's clock to its own, if any answer has come.
///
/// # Errors
/// The transport failed.
pub(crate) fn compare_clocks(
    transport: &mut dyn Transport,
    load: ClockLoad,
    control: &LoadControl,
) -> Result<Option<ClockOffset>, Error> {
    let peer = Destination::Node(load.peer);
    if load.role == PairRole::Answers {
        while !control.is_stopped() {
            if let Some((number, _)) = receive(transport, ANSWER_LIMIT / 10)? {
                transport.send(peer, &encode(number, measure::now()))?;
            }
        }
        return Ok(None);
    }

    let start = Instant::now();
    let mut offsets = Vec::new();
    for number in (FIRST_NUMBER..FIRST_NUMBER + EXCHANGES).take_while(|_| start.elapsed() < TIME_LIMIT) {
        let (asked_at, begun) = (measure::now(), Instant::now());
        transport.send(peer, &encode(number, 0))?;
        while begun.elapsed() < ANSWER_LIMIT {
            if let Some((answered, peer_time)) = receive(transport, ANSWER_LIMIT)?
                && answered == number
            {
                offsets.push(ClockOffset::from_exchange(asked_at, peer_time, measure::now()));
                break;
            }
        }
    }
    Ok(offsets.into_iter().min_by_key(|offset| offset.error_ns))
}

fn encode(number: u32, time: u64) -> [u8; MESSAGE_BYTES] {
    let mut message = [0; MESSAGE_BYTES];
    message[..4].copy_from_slice(&number.to_be_bytes());
    message[4..].copy_from_slice(&time.to_be_bytes());
    message
}

/// Returns the number and the time of the next message, unless it belongs to another load.
fn receive(transport: &mut dyn Transport, timeout: Duration) -> Result<Option<(u32, u64)>, Error> {
    let mut buffer = [0; MESSAGE_BYTES + 1];
    let length = transport.receive(&mut buffer, timeout)?.map_or(0, |received| received.bytes);
    let [a, b, c, d, time @ .., _] = buffer;
    let number = u32::from_be_bytes([a, b, c, d]);
    let is_ours = length == MESSAGE_BYTES && (FIRST_NUMBER..FIRST_NUMBER + EXCHANGES).contains(&number);
    Ok(is_ours.then(|| (number, u64::from_be_bytes(time))))
}
