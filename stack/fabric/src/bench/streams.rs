//! Measures streams between two nodes, each transport in the way that serves it best.

use std::time::Duration;

use super::load_kind::connections_variant;
use super::one_sided;
use super::pairs::RUN_LIMIT;
use super::report::{LoadKind, RunFigures};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{OneSidedResult, OneSidedTest, PairRole, StreamLoad, StreamResult};
use crate::measure::KernelTime;
use crate::node_group::{LinkShape, NodeGroup};
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, MemoryOrder, NodeId, RdmaOperation, TransportKind};

/// Shorter messages show the cost of a message, and not the bandwidth.
pub const BULK_BYTES: usize = 32 << 10;
/// The number of TCP connections with which IP can use several queues of its adapter.
pub const CONNECTIONS: usize = 8;
/// How long messages may still be in flight after the sender has ended.
const DRAIN_TIME: Duration = Duration::from_millis(200);

/// Does one run of each stream of a transport.
pub(super) fn measure(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
) -> Result<(), Error> {
    measure_one_connection(session, subject, bytes)?;
    if needs_connections(session, subject, bytes) {
        measure_connections(session, subject, bytes)?;
    }
    Ok(())
}

pub(super) fn measure_one_connection(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
) -> Result<(), Error> {
    let load = load_to(1, bytes, session.plan.settings.seconds);
    let run = session.attempt(subject, &format!("stream of {bytes} bytes"), |session| {
        session.link(subject, bytes)?;
        if subject.kind != TransportKind::Rc || !session.group.is_up_to_date() {
            return session.group.with_kernel_time(|group| stream(group, load, DRAIN_TIME));
        }
        // The transport copies each message twice and has few buffers, which would limit a fast adapter.
        session.link_as(subject, bytes, LinkShape::QueuePairs(1, MemoryOrder::Relaxed))?;
        session.group.with_kernel_time(|group| stream_without_copies(group, load))
    })?;
    if let Some((results, kernel)) = run {
        session.report.results_mut(subject).add(LoadKind::Stream, bytes, None, figures(results, kernel));
    }
    Ok(())
}

pub(super) fn measure_connections(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
) -> Result<(), Error> {
    let load = load_to(1, bytes, session.plan.settings.seconds);
    let variant = connections_variant(CONNECTIONS);
    let run = session.attempt(subject, &format!("stream of {bytes} bytes over {variant}"), |session| {
        session.link_as(subject, bytes, LinkShape::Connections(CONNECTIONS))?;
        session.group.with_kernel_time(|group| stream(group, load, DRAIN_TIME))
    })?;
    if let Some((results, kernel)) = run {
        let run = figures(results, kernel);
        session.report.results_mut(subject).add(LoadKind::Stream, bytes, Some(variant), run);
    }
    Ok(())
}

/// Returns the load of a node that streams to its peer.
pub(super) fn load_to(peer: NodeId, bytes: usize, seconds: f64) -> StreamLoad {
    StreamLoad { role: PairRole::Asks, peer, bytes, seconds, announces: false }
}

/// Returns whether these are long messages of TCP over IPoIB, or of TCP that is compared with RDMA.
fn needs_connections(session: &mut BenchSession<'_, '_>, subject: BenchSubject, bytes: usize) -> bool {
    let plan = session.plan;
    if subject.kind != TransportKind::Tcp
        || bytes < BULK_BYTES
        || !session.group.is_remote()
        || !session.group.is_up_to_date()
    {
        return false;
    }
    let results = session.report.results_mut(subject).clone();
    session.report.is_over_ipoib(&results)
        || plan.comparisons().iter().any(|it| it.network == subject.network)
}

/// Streams between two nodes, of which `load.peer` receives. Returns the results of the sender and of the receiver.
pub(super) fn stream(
    group: &mut NodeGroup,
    load: StreamLoad,
    drain: Duration,
) -> Result<[StreamResult; 2], Error> {
    let (from, to) = (usize::from(load.peer == 0), load.peer);
    let result = |answer| match answer {
        NodeAnswer::Stream(result) => Some(*result),
        _ => None,
    };
    let limit = RUN_LIMIT + Duration::from_secs_f64(load.seconds);

    // A receiver that begins late finds many messages at once, and would count them in too short a time.
    let announces = group.is_up_to_date();
    group.order(
        to,
        &NodeOrder::Stream(StreamLoad { role: PairRole::Answers, peer: from, announces, ..load }),
    )?;
    if announces {
        group.answer(to, RUN_LIMIT, |answer| matches!(answer, NodeAnswer::Done(_)).then_some(()))?;
    }
    group.order(from, &NodeOrder::Stream(load))?;
    let sender = group.answer(from, limit, result)?;

    // Messages in flight get a fixed time, because some of them may never arrive.
    let _ = group.next(drain)?;
    group.order(to, &NodeOrder::Stop)?;
    let receiver = group.answer(to, RUN_LIMIT, result)?;
    Ok([sender, receiver])
}

/// Sends as `ib_send_bw` does. A send completes when it has arrived, so the sender's count and time hold for both.
pub(super) fn stream_without_copies(
    group: &mut NodeGroup,
    load: StreamLoad,
) -> Result<[StreamResult; 2], Error> {
    let test = OneSidedTest::Bandwidth { operation: RdmaOperation::Send, seconds: load.seconds };
    let results = one_sided::run_test(group, usize::from(load.peer == 0), test)?;
    let OneSidedResult { operations, seconds, .. } = results[0];
    let bytes = operations.saturating_mul(load.bytes as u64);
    Ok(results.map(|it| StreamResult {
        messages: operations,
        bytes,
        seconds,
        usage: it.usage,
        counters: it.counters,
    }))
}

#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
pub(super) fn figures([sender, receiver]: [StreamResult; 2], kernel: Option<Vec<KernelTime>>) -> RunFigures {
    let mut run = RunFigures::default();
    // A receiver that was kept waiting finds many messages at once, so its own time can be shorter than the transfer was.
    let seconds = receiver.seconds.max(sender.seconds);
    run.put("sent_per_s", sender.messages as f64 / sender.seconds);
    run.put("messages_per_s", receiver.messages as f64 / seconds);
    run.put_bandwidth(receiver.bytes as f64 / seconds);

    let mut times = kernel.iter().flatten();
    for (side, result) in [("asks", &sender), ("answers", &receiver)] {
        let used = result.usage.cpu() + times.next().map_or(0.0, |time| time.seconds);
        run.put(&format!("{side}_cpu_us"), used * 1e6 / result.messages as f64);
        run.put(&format!("{side}_s_per_gb"), used * 1e9 / result.bytes as f64);
    }
    run.put_cpu_error(kernel.as_deref(), receiver.messages as f64);

    // The first message is not counted as received.
    run.put("lost", sender.messages.saturating_sub(receiver.messages + 1) as f64);
    run.put_counters(&[sender.counters, receiver.counters]);
    run
}

#[cfg(test)]
mod tests {
    use super::*;

    fn side(messages: u64, seconds: f64) -> StreamResult {
        StreamResult { messages, bytes: messages * 1_000_000, seconds, ..StreamResult::default() }
    }

    #[test]
    fn the_slower_side_decides_the_rate_of_a_stream() {
        for (sending, receiving, rate) in [(0.5, 0.001, 80.0), (0.5, 2.0, 20.0)] {
            let figures = figures([side(41, sending), side(40, receiving)], None).figures;
            assert_eq!([figures["messages_per_s"], figures["megabytes_per_s"]], [rate; 2]);
        }
    }

    #[test]
    fn each_side_is_charged_with_the_time_of_its_kernel() {
        let kernel = [0.25, 2.0].map(|seconds| KernelTime { seconds, error: 0.125 });
        let figures = figures([side(1000, 1.0); 2], Some(kernel.into())).figures;
        assert_eq!(
            ["asks_cpu_us", "answers_cpu_us", "cpu_error_us"].map(|it| figures[it]),
            [250.0, 2000.0, 250.0]
        );
    }
}
