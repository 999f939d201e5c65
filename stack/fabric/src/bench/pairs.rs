//! Measures ping-pong and streams between two nodes.

use std::time::Duration;

use super::BenchPlan;
use super::report::{LoadKind, RunFigures};
use super::session::BenchSession;
use super::streams;
use super::subject::BenchSubject;
use crate::load::{PairRole, PingPongLoad, PingPongResult};
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, NodeId};

/// A time limit that no run reaches.
pub(super) const RUN_LIMIT: Duration = Duration::from_secs(120);
/// RC repeats a lost message of a ping-pong after 67 ms. Half of such a round trip takes at least these nanoseconds.
const REPEATED_NS: u64 = 30_000_000;

/// Does all runs. The transports take turns, so that changes on the machine affect all of them alike.
pub(super) fn measure(session: &mut BenchSession<'_, '_>) -> Result<(), Error> {
    let plan = session.plan;
    for _ in 0..plan.settings.repeat {
        for subject in plan.subjects().into_iter().filter(|subject| !subject.kind.is_corosync()) {
            for bytes in plan.settings.sizes.iter().copied() {
                if measure_ping_pong(session, subject, bytes)? {
                    streams::measure(session, subject, bytes)?;
                }
            }
        }
    }
    Ok(())
}

/// Does one run of a ping-pong. Returns false if it has failed, or if the transport cannot carry this size.
pub(super) fn measure_ping_pong(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
) -> Result<bool, Error> {
    let plan = session.plan;
    let run = session.attempt(subject, &format!("ping-pong of {bytes} bytes"), |session| {
        // Each size gets a new link, because a transport has as many buffers as fit its memory,
        // and short messages need many.
        let fits = session.link(subject, bytes)?;
        if fits { ping_pong(plan, &mut session.group, bytes).map(Some) } else { Ok(None) }
    })?;
    let Some(run) = run.flatten() else { return Ok(false) };
    session.report.results_mut(subject).add(LoadKind::PingPong, bytes, None, run);
    Ok(true)
}

/// Runs this load on one node, and its counterpart on the peer. Returns their results in that order.
pub(super) fn run_ping_pong(
    group: &mut NodeGroup,
    from: NodeId,
    load: PingPongLoad,
) -> Result<(PingPongResult, PingPongResult), Error> {
    let result = |answer| match answer {
        NodeAnswer::PingPong(result) => Some(*result),
        _ => None,
    };
    group.order(
        load.peer,
        &NodeOrder::PingPong(PingPongLoad { role: PairRole::Answers, peer: from, ..load }),
    )?;
    group.order(from, &NodeOrder::PingPong(load))?;
    let initiator = group.answer(from, RUN_LIMIT, result)?;
    // The last messages may be lost, and the responder would then wait forever.
    group.order(load.peer, &NodeOrder::Stop)?;
    Ok((initiator, group.answer(load.peer, RUN_LIMIT, result)?))
}

/// Returns how many messages of a ping-pong were sent again.
///
/// An RDMA port counts the retransmissions of all programs. Only as many of them are ours as messages have waited for one.
/// Where a counter is missing, each message counts that has waited so long.
pub(super) fn own_retransmits(asker: &PingPongResult, answerer: &PingPongResult) -> u64 {
    let ends = [asker.counters, answerer.counters];
    let of_ports = asker.counters.port_retransmits + answerer.counters.port_retransmits;
    let counted = asker.counters.retransmits
        + answerer.counters.retransmits
        + of_ports.min(asker.latency.count_from(REPEATED_NS));
    let is_unknown = ends.iter().any(|end| end.are_retransmits_unknown || end.are_port_retransmits_unknown);
    if is_unknown { counted.max(asker.latency.count_later_by(REPEATED_NS)) } else { counted }
}

#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn ping_pong(plan: &BenchPlan, group: &mut NodeGroup, bytes: usize) -> Result<RunFigures, Error> {
    let load = PingPongLoad {
        role: PairRole::Asks,
        peer: 1,
        bytes,
        iterations: plan.settings.iterations,
        warm_up: plan.settings.warm_up,
        seconds: None,
    };
    let (initiator, responder) = run_ping_pong(group, 0, load)?;
    let latency = initiator.latency.quantiles();
    if latency.is_none() {
        return Err(Error::Unfit(String::from(
            "no message was answered; check the MTU of each link, and the firewalls",
        )));
    }
    let mut run = RunFigures::default();
    run.put_quantiles("latency", latency);
    let messages = load.iterations as f64 * 2.0;
    run.put("messages_per_s", messages / initiator.seconds);
    run.put("asks_cpu_us", initiator.usage.cpu() * 1e6 / messages);
    run.put("answers_cpu_us", responder.usage.cpu() * 1e6 / messages);
    run.put("switches", (initiator.usage.waits + responder.usage.waits) as f64 / messages);
    run.put("lost", initiator.lost as f64);
    run.put_counters(&[initiator.counters, responder.counters]);
    run.put("transport_retransmits", own_retransmits(&initiator, &responder) as f64);
    Ok(run)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retransmission_of_the_port_is_ours_only_if_a_message_has_waited_for_it() {
        let count = |port_retransmits, one_way_ms: &[u64]| {
            let (mut asker, mut answerer) = (PingPongResult::default(), PingPongResult::default());
            one_way_ms.iter().for_each(|milliseconds| asker.latency.record(milliseconds * 1_000_000));
            answerer.counters.port_retransmits = port_retransmits;
            own_retransmits(&asker, &answerer)
        };
        assert_eq!([count(50, &[1, 2]), count(50, &[1, 34, 34]), count(0, &[34])], [0, 2, 0]);
    }

    #[test]
    fn without_a_counter_the_late_messages_count_unless_the_link_is_that_long() {
        let count = |one_way_ms: &[u64]| {
            let (mut asker, mut answerer) = (PingPongResult::default(), PingPongResult::default());
            one_way_ms.iter().for_each(|milliseconds| asker.latency.record(milliseconds * 1_000_000));
            answerer.counters.are_port_retransmits_unknown = true;
            own_retransmits(&asker, &answerer)
        };
        assert_eq!([count(&[1, 2]), count(&[1, 34, 34]), count(&[40, 41, 74])], [0, 2, 1]);
    }
}
