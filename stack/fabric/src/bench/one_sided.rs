//! Measures RDMA write and read between two nodes, and sends over several queue pairs.

use std::time::Duration;

use super::BenchPlan;
use super::load_kind::{CaseKey, queue_pairs_variant};
use super::report::{LoadKind, RunFigures};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{OneSidedLoad, OneSidedResult, OneSidedTest, PairRole};
use crate::node_group::{LinkShape, NodeGroup};
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, MemoryOrder, NodeId, RdmaOperation, TransportKind};

/// A time limit that no run reaches, besides its planned duration.
const RUN_LIMIT: Duration = Duration::from_secs(300);

/// One measurement, which is made with each message size.
pub(super) struct PlannedTest {
    /// The load under which the report lists it.
    load: LoadKind,
    test: OneSidedTest,
    queue_pairs: usize,
}

/// Returns the measurements for one size.
pub(super) fn tests(plan: &BenchPlan) -> Vec<PlannedTest> {
    let settings = &plan.settings;
    let (warm_up, iterations) = (settings.warm_up, settings.iterations);
    let bandwidth = |operation| OneSidedTest::Bandwidth { operation, seconds: settings.seconds };
    let mut planned = Vec::new();
    let mut add = |load, test, queue_pairs| planned.push(PlannedTest { load, test, queue_pairs });
    add(LoadKind::WriteLatency, OneSidedTest::WriteLatency { warm_up, iterations }, 1);
    add(LoadKind::ReadLatency, OneSidedTest::ReadLatency { warm_up, iterations }, 1);
    for queue_pairs in plan.queue_pairs.iter().copied() {
        add(LoadKind::WriteStream, bandwidth(RdmaOperation::Write), queue_pairs);
        add(LoadKind::ReadStream, bandwidth(RdmaOperation::Read), queue_pairs);
        // The part `pairs` measures sends over one queue pair.
        if queue_pairs > 1 {
            add(LoadKind::Stream, bandwidth(RdmaOperation::Send), queue_pairs);
        }
    }
    planned
}

/// Does all runs. The networks and the ways of waiting take turns.
pub(super) fn measure(session: &mut BenchSession<'_, '_>) -> Result<(), Error> {
    let plan = session.plan;
    for _ in 0..plan.settings.repeat {
        for subject in plan.subjects().into_iter().filter(|subject| subject.kind == TransportKind::Rc) {
            for bytes in plan.settings.sizes.iter().copied() {
                for test in tests(plan) {
                    measure_once(session, subject, bytes, &test)?;
                }
            }
        }
    }
    Ok(())
}

/// Adds one run to a case.
pub(super) fn measure_case(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    key: &CaseKey,
) -> Result<(), Error> {
    let is_wanted =
        |it: &PlannedTest| it.load == key.load && queue_pairs_variant(it.queue_pairs) == key.offer;
    match tests(session.plan).into_iter().find(is_wanted) {
        Some(test) => measure_once(session, subject, key.bytes, &test),
        None => Ok(()),
    }
}

fn measure_once(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
    &PlannedTest { load, test, queue_pairs }: &PlannedTest,
) -> Result<(), Error> {
    let variant = queue_pairs_variant(queue_pairs);
    let suffix = variant.as_ref().map(|variant| format!(" over {variant}")).unwrap_or_default();
    let run = session.attempt(subject, &format!("{} of {bytes} bytes{suffix}", load.name()), |session| {
        session.link_as(subject, bytes, LinkShape::QueuePairs(queue_pairs, memory_order(test)))?;
        Ok(figures(test, bytes, &run_test(&mut session.group, 0, test)?))
    })?;
    if let Some(run) = run {
        session.report.results_mut(subject).add(load, bytes, variant, run);
    }
    Ok(())
}

/// A node that waits for a write watches its last byte, which must not arrive before the others.
fn memory_order(test: OneSidedTest) -> MemoryOrder {
    if matches!(test, OneSidedTest::WriteLatency { .. }) { MemoryOrder::Strict } else { MemoryOrder::Relaxed }
}

/// Returns the result of the node that posts the operations, and that of its peer.
pub(super) fn run_test(
    group: &mut NodeGroup,
    from: NodeId,
    test: OneSidedTest,
) -> Result<[OneSidedResult; 2], Error> {
    let limit = match test {
        OneSidedTest::Bandwidth { seconds, .. } => RUN_LIMIT + Duration::from_secs_f64(seconds),
        OneSidedTest::WriteLatency { .. } | OneSidedTest::ReadLatency { .. } => RUN_LIMIT,
    };
    let result = |answer| match answer {
        NodeAnswer::OneSided(result) => Some(*result),
        _ => None,
    };
    let to = usize::from(from == 0);
    group.order(to, &NodeOrder::OneSided(OneSidedLoad { role: PairRole::Answers, test }))?;
    group.order(from, &NodeOrder::OneSided(OneSidedLoad { role: PairRole::Asks, test }))?;
    let initiator = group.answer(from, limit, result)?;
    group.order(to, &NodeOrder::Stop)?;
    Ok([initiator, group.answer(to, limit, result)?])
}

#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn figures(test: OneSidedTest, bytes: usize, [result, peer]: &[OneSidedResult; 2]) -> RunFigures {
    let mut run = RunFigures::default();
    run.put_counters(&[result.counters, peer.counters]);
    match test {
        OneSidedTest::WriteLatency { .. } => run.put_quantiles("latency", result.latency.quantiles()),
        OneSidedTest::ReadLatency { .. } => run.put_quantiles("read", result.latency.quantiles()),
        OneSidedTest::Bandwidth { .. } => {
            let rate = result.operations as f64 / result.seconds;
            run.put("messages_per_s", rate);
            run.put_bandwidth(rate * bytes as f64);
            run.put("asks_cpu_us", result.usage.cpu() * 1e6 / result.operations as f64);
        }
    }
    run
}
