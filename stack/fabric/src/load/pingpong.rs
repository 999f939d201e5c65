//! Measures latency as perftest, qperf and sockperf do: one node sends a message, and another sends it back
//! at once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use quanta::Instant;
use serde::{Deserialize, Serialize};

use super::LoadControl;
use crate::measure::{LatencyHistogram, ResourceUsage};
use crate::transport::{Destination, Error, NodeId, Transport, TransportCounters};

/// The time after which an unanswered message counts as lost.
const ANSWER_LIMIT: Duration = Duration::from_secs(1);
/// After this silence, the link is taken for dead.
const DEAD_AFTER: Duration = Duration::from_secs(10);
/// In a ping-pong with a time limit or after a loss, the shortest wait for an answer before the next message is sent.
const PATIENCE_MIN: Duration = Duration::from_millis(5);
/// Fewer round trips cannot show a loss. To reach them, such a ping-pong may take this multiple of its time.
const ROUNDS_MIN: u64 = 100;
const OVERTIME: u32 = 6;
/// The silence after which such a ping-pong gives up.
const SILENCE_LIMIT: Duration = Duration::from_secs(3);
/// The interval at which the responder checks whether it should stop.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The parameters of a ping-pong on one node.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct PingPongLoad {
    /// The role of this node.
    pub role: PairRole,
    /// The other node.
    pub peer: NodeId,
    /// The size of a message in bytes.
    pub bytes: usize,
    /// The number of measured round trips.
    pub iterations: u64,
    /// The number of round trips before them that are not measured.
    pub warm_up: u64,
    /// The time after which it usually ends, even if round trips are left. It then also goes on soon after a loss.
    #[serde(default)]
    pub seconds: Option<f64>,
}

/// The role of a node in a load between two nodes.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum PairRole {
    /// It sends, and waits for the reply.
    Asks,
    /// It sends back what it receives.
    Answers,
}

/// The result of a ping-pong on one node.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct PingPongResult {
    /// The one-way latencies, each half of a round trip. Only the initiator has them.
    pub latency: LatencyHistogram,
    /// The number of messages that did not come back.
    pub lost: u64,
    /// The duration in seconds.
    pub seconds: f64,
    /// The processor time that this node used.
    pub usage: ResourceUsage,
    /// The transport's error counters.
    pub counters: TransportCounters,
}

/// Runs one side of a ping-pong.
///
/// # Errors
/// The transport failed.
pub(crate) fn ping_pong(
    transport: &mut dyn Transport,
    load: &PingPongLoad,
    control: &LoadControl,
) -> Result<PingPongResult, Error> {
    let mut result = match (load.role, load.seconds) {
        (PairRole::Asks, None) => ask(transport, load, control)?,
        (PairRole::Asks, Some(seconds)) => ask_for(seconds, transport, load, control)?,
        (PairRole::Answers, _) => answer(transport, load, control)?,
    };
    result.counters = transport.counters();
    Ok(result)
}

fn ask(
    transport: &mut dyn Transport,
    load: &PingPongLoad,
    control: &LoadControl,
) -> Result<PingPongResult, Error> {
    let mut result = PingPongResult::default();
    let mut message = vec![0; load.bytes];
    // The extra byte shows when a message is too long.
    let mut buffer = vec![0; load.bytes + 1];
    let mut start = Instant::now();
    let mut usage = ResourceUsage::now();
    let mut unanswered = BTreeSet::new();
    let mut patience = ANSWER_LIMIT;
    let mut last_answer = start;
    for round in 0..load.warm_up + load.iterations {
        if control.is_stopped() {
            break;
        }
        if round == load.warm_up {
            (start, usage) = (Instant::now(), ResourceUsage::now());
        }
        mark(&mut message, round);
        let sent = Instant::now();
        transport.send(Destination::Node(load.peer), &message)?;
        let is_answered = await_mark(transport, &mut buffer, &message, (sent, patience), &mut unanswered)?;
        let round_trip = sent.elapsed();
        if is_answered {
            last_answer = sent;
        } else {
            unanswered.insert(round);
        }
        if !is_answered && last_answer.elapsed() >= DEAD_AFTER {
            return Err(Error::Unfit(format!(
                "no message was answered for {} s; check the MTU of each link, and the firewalls",
                DEAD_AFTER.as_secs()
            )));
        }
        // A whole second for each loss would keep a bad cable busy for minutes. A late answer still counts as no loss.
        patience = if unanswered.is_empty() { ANSWER_LIMIT } else { next_patience(is_answered, round_trip) };
        if is_answered && round >= load.warm_up {
            result.latency.record(u64::try_from(round_trip.as_nanos() / 2).unwrap_or(u64::MAX));
        }
    }
    result.lost = unanswered.len() as u64;
    result.seconds = start.elapsed().as_secs_f64();
    result.usage = ResourceUsage::now().since(usage);
    Ok(result)
}

/// Asks for a limited time, however bad the link is.
///
/// A message that is overdue is followed by the next one. It counts as lost only if its answer has not come by the
/// end, so a busy peer is not taken for a lossy link. The run ends with an answer, or after a long silence.
fn ask_for(
    seconds: f64,
    transport: &mut dyn Transport,
    load: &PingPongLoad,
    control: &LoadControl,
) -> Result<PingPongResult, Error> {
    let duration = Duration::try_from_secs_f64(seconds).unwrap_or_default();
    let mut result = PingPongResult::default();
    let mut message = vec![0; load.bytes];
    let mut buffer = vec![0; load.bytes + 1];
    let mut unanswered = BTreeMap::new();
    let mut patience = PATIENCE_MIN;
    let mut last_answer = Instant::now();
    let mut start = Instant::now();

    for round in 0_u64.. {
        if round == load.warm_up {
            start = Instant::now();
        }
        mark(&mut message, round);
        let sent = Instant::now();
        unanswered.insert(round, sent);
        transport.send(Destination::Node(load.peer), &message)?;

        while unanswered.contains_key(&round) && sent.elapsed() < patience {
            let received = transport.receive(&mut buffer, patience.saturating_sub(sent.elapsed()))?;
            let answer = buffer.first_chunk().filter(|_| received.is_some_and(|it| it.bytes == load.bytes));
            let asked = answer.and_then(|mark| unanswered.remove_entry(&u64::from_le_bytes(*mark)));
            let Some((answered_round, asked_at)) = asked else { continue };
            last_answer = Instant::now();
            if answered_round >= load.warm_up {
                result.latency.record(u64::try_from(asked_at.elapsed().as_nanos() / 2).unwrap_or(u64::MAX));
            }
        }

        let is_answered = !unanswered.contains_key(&round);
        patience = next_patience(is_answered, if is_answered { sent.elapsed() } else { patience });
        let rounds = (round + 1).saturating_sub(load.warm_up);
        let limit = if rounds < ROUNDS_MIN { duration.saturating_mul(OVERTIME) } else { duration };
        let is_over = rounds > 0 && (rounds >= load.iterations || start.elapsed() >= limit);
        if (is_over && is_answered) || last_answer.elapsed() >= SILENCE_LIMIT || control.is_stopped() {
            break;
        }
    }

    result.lost = unanswered.len() as u64;
    result.seconds = start.elapsed().as_secs_f64();
    Ok(result)
}

/// Returns the wait for the next answer. It adapts as that of TCP does, so that a slow link gets no queue of messages.
fn next_patience(was_answered: bool, waited: Duration) -> Duration {
    (waited * if was_answered { 4 } else { 2 }).clamp(PATIENCE_MIN, ANSWER_LIMIT)
}

/// Writes the number of the round into the first eight bytes of a message. A shorter message gets no mark.
fn mark(message: &mut [u8], round: u64) {
    if let Some(prefix) = message.first_chunk_mut::<8>() {
        *prefix = round.to_le_bytes();
    }
}

/// Waits for the message with this mark. Messages of another length are skipped, and the late answer of an earlier round
/// is taken out of `unanswered`.
fn await_mark(
    transport: &mut dyn Transport,
    buffer: &mut [u8],
    message: &[u8],
    (sent, patience): (Instant, Duration),
    unanswered: &mut BTreeSet<u64>,
) -> Result<bool, Error> {
    loop {
        match transport.receive(buffer, patience)? {
            Some(received) if is_answer(buffer, received.bytes, message) => return Ok(true),
            Some(received) if received.bytes == message.len() => {
                unanswered.remove(&buffer.first_chunk().copied().map_or(u64::MAX, u64::from_le_bytes));
            }
            _ => {}
        }
        // A transport may return before its timeout.
        if sent.elapsed() >= patience {
            return Ok(false);
        }
    }
}

/// Returns whether the first `length` bytes of the buffer have the length and the mark of the message.
fn is_answer(buffer: &[u8], length: usize, message: &[u8]) -> bool {
    length == message.len() && buffer[..length].first_chunk::<8>() == message.first_chunk::<8>()
}

/// Sends messages back until it is stopped. Those of an earlier load have another length, and do not count.
///
/// The time and the usage are measured from the end of the warm-up to the last expected message. If some
/// messages were lost, they are measured until the stop.
fn answer(
    transport: &mut dyn Transport,
    load: &PingPongLoad,
    control: &LoadControl,
) -> Result<PingPongResult, Error> {
    let mut result = PingPongResult::default();
    let mut buffer = vec![0; load.bytes + 1];
    let mut begun = (load.warm_up == 0).then(|| (Instant::now(), ResourceUsage::now()));
    let mut count = 0;
    while !control.is_stopped() {
        let Some(received) = transport.receive(&mut buffer, STOP_CHECK_INTERVAL)? else { continue };
        if received.bytes != load.bytes {
            continue;
        }
        transport.send(Destination::Node(received.from), buffer.get(..received.bytes).unwrap_or_default())?;
        count += 1;
        if count == load.warm_up {
            begun = Some((Instant::now(), ResourceUsage::now()));
        }
        if let Some((start, usage)) = begun
            && count == load.warm_up + load.iterations
        {
            result.seconds = start.elapsed().as_secs_f64();
            result.usage = ResourceUsage::now().since(usage);
        }
    }
    if let Some((start, usage)) = begun
        && count < load.warm_up + load.iterations
    {
        // Some messages were lost.
        result.seconds = start.elapsed().as_secs_f64();
        result.usage = ResourceUsage::now().since(usage);
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_of_any_length_is_recognized() {
        for length in 0..10 {
            let mut message = vec![0; length];
            mark(&mut message, 3);
            let buffer = [message.as_slice(), &[0]].concat();
            assert!(is_answer(&buffer, length, &message), "{length}");
            assert!(!is_answer(&buffer, length + 1, &message), "{length}");
            // Only a message with room for a mark can be told from that of another round.
            mark(&mut message, 4);
            assert_eq!(is_answer(&buffer, length, &message), length < 8, "{length}");
        }
    }
}
