//! Measures bandwidth as perftest and qperf do: one node sends as fast as it can, and another counts.

use std::time::Duration;

use quanta::Instant;
use serde::{Deserialize, Serialize};

use super::{LoadControl, PairRole};
use crate::measure::ResourceUsage;
use crate::transport::{Error, NodeId, Transport, TransportCounters};

/// The interval at which a receiver checks whether it should stop.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// How long a sender waits for the fabric to take a message.
const SEND_LIMIT: Duration = Duration::from_secs(1);
/// The number of messages that a sender gives to the transport at once.
const BURST: usize = 32;
/// A burst of long messages has at most this size, so that a slow network takes it in time.
const BURST_BYTES: usize = 2 << 20;
/// The number of messages after which a receiver reads the clock, unless a number of bytes is reached first.
/// On some machines that takes a system call.
const TIMED_MESSAGES: u64 = 16;
const TIMED_BYTES: u64 = 16 << 10;

/// The parameters of a stream on one node.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct StreamLoad {
    /// The role of this node. The one that asks is the sender.
    pub role: PairRole,
    /// The other node.
    pub peer: NodeId,
    /// The size of a message in bytes.
    pub bytes: usize,
    /// The seconds for which the sender sends. The receiver runs until it is stopped.
    pub seconds: f64,
    /// Whether the node answers `Done` before it begins.
    #[serde(default)]
    pub announces: bool,
}

/// The result of a stream on one node.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct StreamResult {
    /// The number of messages sent or received.
    pub messages: u64,
    /// Their total size in bytes.
    pub bytes: u64,
    /// The seconds from the first message to the last.
    pub seconds: f64,
    /// The processor time that this node used.
    pub usage: ResourceUsage,
    /// The transport's error counters.
    pub counters: TransportCounters,
}

/// Runs one side of a stream.
///
/// # Errors
/// The transport failed.
pub(crate) fn stream(
    transport: &mut dyn Transport,
    load: &StreamLoad,
    control: &LoadControl,
) -> Result<StreamResult, Error> {
    let mut result = match load.role {
        PairRole::Asks => send(transport, load, control)?,
        PairRole::Answers => receive(transport, load, control)?,
    };
    result.counters = transport.counters();
    Ok(result)
}

fn send(
    transport: &mut dyn Transport,
    load: &StreamLoad,
    control: &LoadControl,
) -> Result<StreamResult, Error> {
    let message = vec![0x5A; load.bytes];
    let burst = vec![message.as_slice(); (BURST_BYTES / load.bytes.max(1)).clamp(1, BURST)];
    let start = Instant::now();
    let usage = ResourceUsage::now();
    let mut result = StreamResult::default();
    let duration = Duration::try_from_secs_f64(load.seconds).unwrap_or_default();
    while start.elapsed() < duration && !control.is_stopped() {
        transport.send_burst(load.peer, &burst, SEND_LIMIT)?;
        result.messages += burst.len() as u64;
    }
    result.bytes = result.messages.saturating_mul(u64::try_from(load.bytes).unwrap_or_default());
    result.seconds = start.elapsed().as_secs_f64();
    result.usage = ResourceUsage::now().since(usage);
    Ok(result)
}

fn receive(
    transport: &mut dyn Transport,
    load: &StreamLoad,
    control: &LoadControl,
) -> Result<StreamResult, Error> {
    // The extra byte shows when a message is too long.
    let mut buffer = vec![0; load.bytes + 1];
    let mut result = StreamResult::default();
    let mut first: Option<(Instant, ResourceUsage)> = None;
    let mut last = Instant::now();
    // The counts at the last reading of the clock.
    let (mut timed_messages, mut timed_bytes) = (0, 0);
    while !control.is_stopped() {
        let Some(received) = transport.receive(&mut buffer, STOP_CHECK_INTERVAL)? else { continue };
        // This message belongs to an earlier load.
        if received.bytes != load.bytes {
            continue;
        }
        // The first message starts the time, and is not counted in it.
        if first.is_none() {
            last = Instant::now();
            first = Some((last, ResourceUsage::now()));
            continue;
        }
        result.messages += 1;
        result.bytes += u64::try_from(received.bytes).unwrap_or_default();
        if result.messages - timed_messages >= TIMED_MESSAGES || result.bytes - timed_bytes >= TIMED_BYTES {
            last = Instant::now();
            (timed_messages, timed_bytes) = (result.messages, result.bytes);
        }
    }
    if let Some((start, usage)) = first {
        result.seconds = last.saturating_duration_since(start).as_secs_f64();
        result.usage = ResourceUsage::now().since(usage);
    }
    Ok(result)
}
