//! Measures the replay of recorded messages from node to node.

use std::time::{Duration, Instant};

use super::link_clocks::LinkClocks;
use super::report::{LoadKind, RunFigures};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{RecordedTransfer, ReplayEvent, ReplayLoad, ReplayResult, longest_piece, send_rules};
use crate::measure::{KernelTime, LatencyHistogram};
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::Error;

/// How long a node may take to read its messages, or to stop.
const ANSWER_LIMIT: Duration = Duration::from_secs(120);
/// The time for the order to start to reach all nodes, in nanoseconds.
const START_DELAY_NS: u64 = 100_000_000;
/// The silence after which the missing messages are lost, without and with retransmissions.
const SILENCE_LIMIT: Duration = Duration::from_secs(3);
const RELIABLE_SILENCE_LIMIT: Duration = Duration::from_secs(30);

/// Does one run over one transport, and adds it to the case with this name.
pub(super) fn measure(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    name: String,
    transfers: &[RecordedTransfer],
) -> Result<(), Error> {
    let run = session.attempt(subject, &name, |session| {
        session.link(subject, longest_piece(transfers))?;
        let is_reliable = session.report.results_mut(subject).guarantees.is_some_and(|it| it.reliable);
        let silence = if is_reliable { RELIABLE_SILENCE_LIMIT } else { SILENCE_LIMIT };
        let group = &mut session.group;

        let clocks = LinkClocks::measure(group)?;
        distribute(group, transfers, is_reliable, &clocks)?;
        let (results, kernel) = group.with_kernel_time(|group| {
            play(group, transfers, silence)?;
            stop(group)
        })?;

        let mut run = figures(&results, transfers.len(), kernel.as_deref());
        run.put("clock_error_us", clocks.error_until(&LinkClocks::measure(group)?));
        Ok(run)
    })?;

    if let Some(run) = run {
        session.report.results_mut(subject).add(LoadKind::Replay, 0, Some(name), run);
    }
    Ok(())
}

/// Gives each node its messages. Reading a long list takes time, so the start is a separate order.
fn distribute(
    group: &mut NodeGroup,
    transfers: &[RecordedTransfer],
    is_reliable: bool,
    clocks: &LinkClocks,
) -> Result<(), Error> {
    let rules = send_rules(transfers);
    for own in 0..group.count() {
        let load = ReplayLoad::new(own, clocks.offset_ns(own), is_reliable, transfers, &rules);
        group.order(own, &NodeOrder::PrepareReplay(load))?;
        group.answer(own, ANSWER_LIMIT, |answer| matches!(answer, NodeAnswer::Done(_)).then_some(()))?;
    }
    Ok(())
}

/// Starts the nodes, and waits until all messages have arrived or nothing moves any more.
fn play(group: &mut NodeGroup, transfers: &[RecordedTransfer], silence: Duration) -> Result<(), Error> {
    let span = transfers.last().and_then(|last| Duration::try_from_secs_f64(last.seconds).ok());
    let start = group.now() + START_DELAY_NS;
    (0..group.count()).try_for_each(|node| group.order(node, &NodeOrder::Replay(start)))?;

    let started = Instant::now();
    let mut complete = 0;
    while complete < group.count() {
        match group.next(span.unwrap_or_default().saturating_sub(started.elapsed()) + silence)? {
            Some((_, NodeAnswer::Replay(ReplayEvent::Complete))) => complete += 1,
            Some(_) => {}
            None => break,
        }
    }
    Ok(())
}

fn stop(group: &mut NodeGroup) -> Result<Vec<ReplayResult>, Error> {
    (0..group.count()).try_for_each(|node| group.order(node, &NodeOrder::Stop))?;
    let mut results = Vec::new();
    for node in 0..group.count() {
        results.push(group.answer(node, ANSWER_LIMIT, |answer| match answer {
            NodeAnswer::Replayed(result) => Some(*result),
            _ => None,
        })?);
    }

    if results.iter().all(|result| result.times.count() == 0) {
        let words = "no message arrived complete; check the MTU of each link and the firewalls, and \
            use a reliable transport for messages in the megabyte range";
        return Err(Error::Unfit(words.to_owned()));
    }
    Ok(results)
}

#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn figures(results: &[ReplayResult], sent: usize, kernel: Option<&[KernelTime]>) -> RunFigures {
    let mut times = LatencyHistogram::default();
    results.iter().for_each(|result| times.add(&result.times));
    let received = times.count() as f64;
    let bytes = results.iter().map(|result| result.bytes as f64).sum();
    let seconds = results.iter().map(|result| result.seconds).fold(0.0, f64::max);

    let mut run = RunFigures::default();
    run.put_quantiles("transfer", times.quantiles());
    run.put("received", received);
    run.put("received_bytes", bytes);
    run.put("bytes_per_write", bytes / received);
    run.put("lost", sent as f64 - received);
    run.put("runtime_s", seconds);
    run.put("messages_per_s", received / seconds);
    run.put("megabytes_per_s", bytes / 1e6 / seconds);
    let in_nodes: f64 = results.iter().map(|result| result.usage.cpu()).sum();
    let in_kernels: f64 = kernel.unwrap_or_default().iter().map(|time| time.seconds).sum();
    run.put("cpu_us", (in_nodes + in_kernels) * 1e6 / received);
    run.put_cpu_error(kernel, received);
    run.put_counters(&results.iter().map(|result| result.counters).collect::<Vec<_>>());
    run
}
