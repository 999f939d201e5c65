//! Measures the ring under each load.

use std::collections::BTreeSet;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::load_kind::CaseKey;
use super::report::{BenchSettings, LoadKind, RunFigures};
use super::session::BenchSession;
use super::subject::BenchSubject;
use super::{BenchPlan, cpgbench, replay};
use crate::load::{DefectCounts, OfferedLoad, RingEvent, RingLoad, RingNodeStatus, RingResult};
use crate::measure::{LatencyHistogram, LatencyQuantiles};
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::ring::RingConfig;
use crate::transport::{Error, NodeId};

/// How long the nodes may take to find each other, besides the measured time.
const DISCOVERY_LIMIT: Duration = Duration::from_secs(30);
/// The seconds after the ring has formed that are not measured.
pub(super) const WARM_UP_SECONDS: f64 = 0.2;

/// Does all runs. The transports take turns.
pub(super) fn measure(session: &mut BenchSession<'_, '_>) -> Result<(), Error> {
    let plan = session.plan;
    for _ in 0..plan.settings.repeat {
        for subject in plan.subjects() {
            for (bytes, offer) in sizes_and_offers(plan) {
                measure_once(session, subject, bytes, offer)?;
            }
            if subject.kind.is_corosync()
                && let Some(program) = plan.cpgbench.as_deref()
            {
                let runs = session.attempt(subject, "cpgbench", |session| {
                    cpgbench::measure(plan, &mut session.group, subject.kind, program)
                })?;
                for (bytes, run) in runs.into_iter().flatten() {
                    session.report.results_mut(subject).add(LoadKind::Cpgbench, bytes, None, run);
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
    match session.plan.offers.iter().find(|offer| Some(offer.name()) == key.offer) {
        Some(offer) => measure_once(session, subject, key.bytes, offer),
        None => Ok(()),
    }
}

fn measure_once(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    bytes: usize,
    offer: &OfferedLoad,
) -> Result<(), Error> {
    if let OfferedLoad::Transfers(transfers) = offer {
        return replay::measure(session, subject, offer.name(), transfers);
    }

    let settings = &session.plan.settings;
    // A recorded load is played to its end, with some time for the messages that are then in flight.
    let seconds = offer.span().map_or(settings.seconds, |span| span + settings.seconds);
    let ring = RingRun { token: settings.token(), seconds, bytes, offer };
    let results = session.attempt(subject, &format!("ring, {bytes} bytes, {}", offer.name()), |session| {
        session.link(subject, settings.packet)?;
        run_ring(&mut session.group, settings, &ring, DISCOVERY_LIMIT)?.map_err(RingNotFormed::into)
    })?;
    if let Some(results) = results {
        let run = run_figures(&results, offer);
        session.report.results_mut(subject).add(LoadKind::Ring, bytes, Some(offer.name()), run);
    }
    Ok(())
}

/// Returns each size with each load. An idle ring and a recorded load have no sizes.
pub(super) fn sizes_and_offers(plan: &BenchPlan) -> Vec<(usize, &OfferedLoad)> {
    let mut all = Vec::new();
    for offer in &plan.offers {
        match offer {
            OfferedLoad::Nothing | OfferedLoad::Schedule(_) | OfferedLoad::Transfers(_) => {
                all.push((0, offer))
            }
            OfferedLoad::Rate(_) | OfferedLoad::Flood | OfferedLoad::FloodOne => {
                all.extend(plan.settings.sizes.iter().map(|bytes| (*bytes, offer)));
            }
        }
    }
    all
}

/// The parameters of one run of a ring.
pub(super) struct RingRun<'a> {
    pub(super) token: Duration,
    pub(super) seconds: f64,
    pub(super) bytes: usize,
    pub(super) offer: &'a OfferedLoad,
}

/// The error for a ring that did not form in time, with the final status of each node.
#[derive(Debug)]
pub(super) struct RingNotFormed {
    after: Duration,
    nodes: Vec<Option<RingNodeStatus>>,
}

impl From<RingNotFormed> for Error {
    fn from(RingNotFormed { after, nodes }: RingNotFormed) -> Self {
        let mut statuses = String::new();
        for (node, status) in nodes.iter().enumerate() {
            let status =
                status.as_ref().map_or_else(|| "did not report its status".to_owned(), ToString::to_string);
            statuses += &format!("; node {node} {status}");
        }
        Self::Unfit(format!("the nodes did not form a ring within {after:?}{statuses}"))
    }
}

/// Runs the ring on all nodes until each has measured, and then stops them. The inner error means that they
/// did not find each other within `discovery_limit`.
pub(super) fn run_ring(
    group: &mut NodeGroup,
    settings: &BenchSettings,
    ring: &RingRun<'_>,
    discovery_limit: Duration,
) -> Result<Result<Vec<RingResult>, RingNotFormed>, Error> {
    let nodes = group.count();
    for own in 0..nodes {
        start(group, settings, ring, own)?;
    }
    let mut results: Vec<Option<RingResult>> = vec![None; nodes];
    let deadline = Instant::now() + discovery_limit + Duration::from_secs_f64(ring.seconds + WARM_UP_SECONDS);
    while results.iter().any(Option::is_none) {
        match group.next(deadline.saturating_duration_since(Instant::now()))? {
            Some((node, NodeAnswer::Ring(RingEvent::Measured(result)))) => {
                if let Some(slot) = results.get_mut(node) {
                    *slot = Some(*result);
                }
            }
            Some(_) => {}
            None => break,
        }
    }
    let nodes = stop(group)?;
    Ok(results.into_iter().collect::<Option<_>>().ok_or(RingNotFormed { after: discovery_limit, nodes }))
}

/// Starts the ring on one node.
pub(super) fn start(
    group: &mut NodeGroup,
    settings: &BenchSettings,
    ring: &RingRun<'_>,
    own: NodeId,
) -> Result<(), Error> {
    let load = RingLoad {
        own,
        nodes: group.count(),
        config: RingConfig::new(ring.token, settings.packet),
        offer: ring.offer.clone(),
        bytes: ring.bytes,
        warm_up: WARM_UP_SECONDS,
        seconds: ring.seconds,
        clock: group.clock(own),
        epoch: epoch(),
    };
    group.order(own, &NodeOrder::Ring(Box::new(load)))
}

/// Returns the wall clock in microseconds, which is higher than the number of any earlier ring.
fn epoch() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or_default()
}

/// Stops all nodes, and returns the status of each.
pub(super) fn stop(group: &mut NodeGroup) -> Result<Vec<Option<RingNodeStatus>>, Error> {
    let nodes = group.count();
    (0..nodes).try_for_each(|node| group.order(node, &NodeOrder::Stop))?;
    let mut statuses = vec![None; nodes];
    let mut running: BTreeSet<NodeId> = (0..nodes).collect();
    while !running.is_empty() {
        match group.next(DISCOVERY_LIMIT)? {
            Some((node, NodeAnswer::Stopped(status))) => {
                running.remove(&node);
                if let Some(slot) = statuses.get_mut(node) {
                    *slot = status.map(|status| *status);
                }
            }
            Some(_) => {}
            None => return Err(Error::Unfit(format!("nodes {running:?} did not stop"))),
        }
    }
    Ok(statuses)
}

/// Combines the results of all nodes into the figures of one run. Each message is delivered to every node that
/// listens, so the message rates are divided by the number of those.
#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn run_figures(results: &[RingResult], offer: &OfferedLoad) -> RunFigures {
    let merged = |field: fn(&RingResult) -> &LatencyHistogram| merged_quantiles(results, field);
    let sum = |field: &dyn Fn(&RingResult) -> f64| results.iter().map(field).sum::<f64>();
    let nodes = results.len() as f64;
    let mut run = RunFigures::default();
    let rotation = merged(|result| &result.rotation);
    let holding = merged(|result| &result.holding);
    // In a rotation each node holds the token once. The rest of the time belongs to the wire, the kernels and
    // the devices.
    if let (Some(rotation), Some(holding)) = (&rotation, &holding) {
        run.put("wire_share", (1.0 - holding.mean * nodes / rotation.mean).max(0.0));
    }
    // corosync reports only the number of tokens, so the mean is computed from that for all rings.
    let rotations = sum(&|result| result.tally.tokens as f64);
    run.put_quantiles("rotation", rotation);
    run.put("rotation_mean_us", sum(&|result| result.seconds) * 1e6 / rotations);
    run.put_quantiles("holding", holding);
    run.put_quantiles("delivery", merged(|result| &result.delivery));
    run.put_quantiles("stable", merged(|result| &result.stable));
    if let Some(round_trip) = merged(|result| &result.returned) {
        run.put("rtt_min_us", round_trip.min);
        run.put("rtt_avg_us", round_trip.mean);
        run.put("rtt_max_us", round_trip.max);
        run.quantiles.insert("rtt".to_owned(), round_trip);
    }

    let delivered = sum(&|result| result.messages as f64);
    // Only the nodes of corosync check each message for defects.
    let flaws: Vec<DefectCounts> = results.iter().filter_map(|result| result.flaws).collect();
    let is_corosync = !flaws.is_empty();
    // With `FloodOne` on corosync, only the first node listens. Otherwise all count, even if they received nothing.
    let receivers = if *offer == OfferedLoad::FloodOne && is_corosync { 1.0 } else { nodes };
    run.put("received", delivered / receivers);
    run.put("bytes_per_write", sum(&|result| result.bytes as f64) / delivered);
    run.put("runtime_s", sum(&|result| result.seconds) / nodes);
    run.put("messages_per_s", sum(&|result| result.messages as f64 / result.seconds) / receivers);
    run.put("megabytes_per_s", sum(&|result| result.bytes as f64 / 1e6 / result.seconds) / receivers);
    run.put("cpu_us", sum(&|result| result.usage.cpu()) * 1e6 / delivered);
    run.put("s_per_gb", sum(&|result| result.usage.cpu()) / (sum(&|result| result.bytes as f64) / 1e9));
    run.put("switches", sum(&|result| result.usage.waits as f64) / delivered);
    run.put("behind", sum(&|result| result.behind as f64));
    run.put("retransmits", sum(&|result| result.tally.retransmits as f64));

    if is_corosync {
        let sum = |field: fn(&DefectCounts) -> u64| flaws.iter().map(field).sum::<u64>() as f64;
        run.put("sequence_errors", sum(|flaws| flaws.sequence));
        run.put("length_errors", sum(|flaws| flaws.length));
        run.put("crc_errors", sum(|flaws| flaws.crc));
        run.put("token_losses", results.iter().map(|result| result.tally.token_losses as f64).sum());
    } else {
        run.put("token_retransmits", sum(&|result| result.tally.token_retransmits as f64));
        run.put_counters(&results.iter().map(|result| result.counters).collect::<Vec<_>>());
    }
    run.put("changes", sum(&|result| result.changes as f64));
    run.missed = missed_packets(results);
    run
}

/// Returns how many packets each node has missed, whether the ring or the transport has sent them again.
fn missed_packets(results: &[RingResult]) -> Vec<u64> {
    let of_node = |(node, result): (NodeId, &RingResult)| {
        let resent = results.iter().filter_map(|sender| sender.counters.worst_receiver);
        result.tally.missed + resent.filter(|(to, _)| *to == node).map(|(_, count)| count).sum::<u64>()
    };
    let missed = Vec::from_iter(results.iter().enumerate().map(of_node));
    if missed.iter().all(|count| *count == 0) { Vec::new() } else { missed }
}

/// Returns the quantiles of one histogram over all nodes.
fn merged_quantiles(
    results: &[RingResult],
    field: fn(&RingResult) -> &LatencyHistogram,
) -> Option<LatencyQuantiles> {
    let mut histogram = LatencyHistogram::default();
    for result in results {
        histogram.add(field(result));
    }
    histogram.quantiles()
}

impl BenchSettings {
    fn token(&self) -> Duration {
        Duration::from_secs_f64(self.token_ms / 1e3)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_of_a_ring_is_the_mean_of_what_its_nodes_deliver() {
        let node = |messages: u64, seconds| RingResult {
            messages,
            bytes: messages * 64,
            seconds,
            ..RingResult::default()
        };
        let figures =
            run_figures(&[node(150, 0.5), node(300, 1.0), node(600, 2.0)], &OfferedLoad::Rate(100.0)).figures;
        assert_eq!(
            [figures["messages_per_s"], figures["received"], figures["bytes_per_write"]],
            [300.0, 350.0, 64.0]
        );
    }
}
