//! Measures RDMA write and read as perftest does.
//!
//! The latency of a write is half of a round trip, in which each node writes to the other. The latency of a
//! read is a whole round trip. For bandwidth, each queue pair keeps many operations in flight.

use std::time::Duration;

use quanta::Instant;
use serde::{Deserialize, Serialize};

use super::{LoadControl, PairRole};
use crate::measure::{LatencyHistogram, ResourceUsage};
use crate::transport::verbs::{OneSidedEnd, OneSidedEvent, SEND_DEPTH};
use crate::transport::{Error, RdmaOperation, TransportCounters, WaitMode};

/// The interval at which a waiting node checks whether it should stop.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long an operation may take.
const COMPLETION_LIMIT: Duration = Duration::from_secs(30);
/// The most operations that are posted together and complete with one event.
const BATCH: usize = 16;
/// The most bytes of a batch, so that a slow network finishes all batches soon after the end.
const BATCH_BYTES: usize = 256 << 10;

/// The parameters of a measurement of write or read on one node.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct OneSidedLoad {
    /// The role of this node. The one that asks posts the operations.
    pub role: PairRole,
    /// What is measured.
    pub test: OneSidedTest,
}

/// A measurement over connected queue pairs.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum OneSidedTest {
    /// The latency of writes.
    WriteLatency {
        /// The number of round trips that are not measured.
        warm_up: u64,
        /// The number of measured round trips after them.
        iterations: u64,
    },
    /// The latency of reads.
    ReadLatency {
        /// The number of reads that are not measured.
        warm_up: u64,
        /// The number of measured reads after them.
        iterations: u64,
    },
    /// The bandwidth of an operation.
    Bandwidth {
        /// The operation.
        operation: RdmaOperation,
        /// The seconds for which operations are posted.
        seconds: f64,
    },
}

/// The result of a measurement of write or read on one node.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct OneSidedResult {
    /// The latencies.
    pub latency: LatencyHistogram,
    /// The number of operations that completed in a measurement of bandwidth.
    pub operations: u64,
    /// The duration in seconds.
    pub seconds: f64,
    /// The processor time that this node used.
    pub usage: ResourceUsage,
    /// The error counters of the port.
    #[serde(default)]
    pub counters: TransportCounters,
}

/// Runs one side of a measurement. The node that answers runs until it is stopped.
///
/// # Errors
/// An operation failed or did not complete, or the data did not arrive.
pub(crate) fn one_sided(
    end: &mut OneSidedEnd,
    load: &OneSidedLoad,
    control: &LoadControl,
) -> Result<OneSidedResult, Error> {
    let (start, usage) = (Instant::now(), ResourceUsage::now());
    let mut result = OneSidedResult::default();
    // Each test says whether it should have brought the peer's data here, which is checked afterwards.
    let expects_data = match (load.role, load.test) {
        (PairRole::Asks, OneSidedTest::WriteLatency { warm_up, iterations }) => {
            result.latency = time_rounds(warm_up, iterations, 2, |round| {
                write_round(end, round)?;
                wait_for(control, || end.wait_for_mark(mark(round), STOP_CHECK_INTERVAL))
            })?;
            true
        }
        (PairRole::Asks, OneSidedTest::ReadLatency { warm_up, iterations }) => {
            result.latency = time_rounds(warm_up, iterations, 1, |_| {
                end.post_batch(0, RdmaOperation::Read, 1)?;
                wait_for(control, || end.wait(STOP_CHECK_INTERVAL, false, &mut |_| {}))
            })?;
            true
        }
        (PairRole::Asks, OneSidedTest::Bandwidth { operation, seconds }) => {
            result.operations = stream(end, operation, seconds, control)?;
            operation == RdmaOperation::Read
        }
        (PairRole::Answers, test) => answer(end, test, control)?,
    };
    result.seconds = start.elapsed().as_secs_f64();
    result.usage = ResourceUsage::now().since(usage);
    result.counters = end.counters();
    if expects_data && !end.has_peers_data() {
        return Err(Error::Unfit(String::from("the operations completed, but their data did not arrive")));
    }
    Ok(result)
}

/// Times each round, and divides that by the number of trips that it consists of.
fn time_rounds(
    warm_up: u64,
    iterations: u64,
    trips: u128,
    mut run_round: impl FnMut(u64) -> Result<(), Error>,
) -> Result<LatencyHistogram, Error> {
    let mut latency = LatencyHistogram::default();
    for round in 0..warm_up.saturating_add(iterations) {
        let start = Instant::now();
        run_round(round)?;
        let elapsed = start.elapsed();
        if round >= warm_up {
            latency.record(u64::try_from(elapsed.as_nanos() / trips).unwrap_or(u64::MAX));
        }
    }
    Ok(latency)
}

/// Returns the mark of a round, which is never the 0 of fresh memory.
fn mark(round: u64) -> u8 {
    u8::try_from(round % 255 + 1).unwrap_or(u8::MAX)
}

/// Writes the mark of a round to the peer.
fn write_round(end: &mut OneSidedEnd, round: u64) -> Result<(), Error> {
    // Only a completion frees the places of earlier requests in the queue, so some rounds ask for one. A node that
    // polls watches only its memory, and therefore has to fetch the completions here.
    let is_signaled = round.is_multiple_of(BATCH as u64);
    end.write_marked(mark(round), is_signaled)?;
    if is_signaled && end.waiting == WaitMode::Polled {
        end.poll(&mut |_| {})?;
    }
    Ok(())
}

/// Repeats a wait until it succeeds.
fn wait_for(control: &LoadControl, mut wait: impl FnMut() -> Result<bool, Error>) -> Result<(), Error> {
    let mut start = None;
    while !control.is_stopped() {
        if wait()? {
            return Ok(());
        }
        if start.get_or_insert_with(Instant::now).elapsed() >= COMPLETION_LIMIT {
            return Err(Error::Unfit(format!("no operation completed within {COMPLETION_LIMIT:?}")));
        }
    }
    Err(Error::Stopped)
}

/// Keeps all queue pairs busy for some seconds, and then waits for the rest. Returns the number of operations.
fn stream(
    end: &OneSidedEnd,
    operation: RdmaOperation,
    seconds: f64,
    control: &LoadControl,
) -> Result<u64, Error> {
    let batch = (BATCH_BYTES / end.bytes()).clamp(1, BATCH);
    let duration = Duration::try_from_secs_f64(seconds).unwrap_or_default();
    let start = Instant::now();
    // Each entry is the index of a queue pair that has room for one more batch.
    let mut idle: Vec<usize> = (0..SEND_DEPTH / BATCH).flat_map(|_| 0..end.queue_pairs()).collect();
    let batches_max = idle.len();
    let mut operations = 0;
    loop {
        // The first batches are always posted. When the time is over, the loop only waits until all have completed.
        if operations == 0 || start.elapsed() < duration {
            for index in idle.drain(..) {
                end.post_batch(index, operation, batch)?;
                operations += batch as u64;
            }
        } else if idle.len() == batches_max {
            return Ok(operations);
        }
        let mut on_event = |event| {
            if let OneSidedEvent::Completed(index) = event {
                idle.push(index);
            }
        };
        wait_for(control, || end.wait(STOP_CHECK_INTERVAL, true, &mut on_event))?;
    }
}

/// Plays the peer until it is stopped. Returns whether data should have arrived.
fn answer(end: &mut OneSidedEnd, test: OneSidedTest, control: &LoadControl) -> Result<bool, Error> {
    let mut round = 0;
    while !control.is_stopped() {
        match test {
            OneSidedTest::WriteLatency { .. } => {
                if end.wait_for_mark(mark(round), STOP_CHECK_INTERVAL)? {
                    write_round(end, round)?;
                    round += 1;
                }
            }
            OneSidedTest::Bandwidth { operation: RdmaOperation::Send, .. } => {
                end.wait(STOP_CHECK_INTERVAL, true, &mut |_| {})?;
            }
            // The device does all the work.
            OneSidedTest::Bandwidth { .. } | OneSidedTest::ReadLatency { .. } => {
                std::thread::sleep(STOP_CHECK_INTERVAL)
            }
        }
    }
    Ok(!matches!(
        test,
        OneSidedTest::ReadLatency { .. } | OneSidedTest::Bandwidth { operation: RdmaOperation::Read, .. }
    ))
}
