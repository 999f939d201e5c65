//! Measures how long it takes until a failed node is out of the ring.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::BenchPlan;
use super::report::{DetectionTimes, NodeFailure};
use super::rings::{self, RingRun};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{OfferedLoad, RingEvent};
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::ring::RingTimeouts;
use crate::transport::{Error, NodeId};

/// How long the nodes may take to find each other.
const DISCOVERY_LIMIT: Duration = Duration::from_secs(30);
/// The time that forming a ring may take, besides the timeouts.
const RING_FORMATION_TIME: Duration = Duration::from_millis(50);
/// A number of seconds that is longer than any run.
pub(super) const ENDLESS_SECONDS: f64 = 3600.0;

/// Measures each kind of failure, as often as the plan says.
pub(super) fn measure(session: &mut BenchSession<'_, '_>, subject: BenchSubject) -> Result<(), Error> {
    for how in NodeFailure::ALL {
        for _ in 0..session.plan.settings.repeat {
            measure_once(session, subject, how)?;
        }
    }
    Ok(())
}

pub(super) fn measure_once(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    how: NodeFailure,
) -> Result<(), Error> {
    let plan = session.plan;
    let token = Duration::from_secs_f64(plan.settings.detection_token_ms / 1e3);
    let elapsed = session.attempt(subject, &format!("a node is {}", how.name()), |session| {
        session.link(subject, plan.settings.packet)?;
        fail(plan, &mut session.group, token, how)
    })?;
    let Some(elapsed) = elapsed else { return Ok(()) };

    let timeouts = RingTimeouts::from_token_timeout(token);
    let milliseconds = |time: Duration| time.as_secs_f64() * 1e3;
    let detections = &mut session.report.results_mut(subject).detection;
    match detections.iter_mut().find(|times| times.how == how) {
        Some(times) => times.runs_ms.push(milliseconds(elapsed)),
        None => detections.push(DetectionTimes {
            how,
            token_ms: milliseconds(token),
            expected_ms: milliseconds(timeouts.token + timeouts.consensus + RING_FORMATION_TIME),
            runs_ms: vec![milliseconds(elapsed)],
        }),
    }
    Ok(())
}

/// Makes the last node fail, and returns the time until all the others have a ring without it.
fn fail(
    plan: &BenchPlan,
    group: &mut NodeGroup,
    token: Duration,
    how: NodeFailure,
) -> Result<Duration, Error> {
    let nodes = group.count();
    let ring = RingRun { token, seconds: ENDLESS_SECONDS, bytes: 0, offer: &OfferedLoad::Nothing };
    (0..nodes).try_for_each(|node| rings::start(group, &plan.settings, &ring, node))?;
    let all: BTreeSet<NodeId> = (0..nodes).collect();
    await_rings(group, &all, &all)?;
    let victim = nodes.saturating_sub(1);
    let survivors: BTreeSet<NodeId> = (0..victim).collect();
    let failed_at = match how {
        NodeFailure::Killed => order_and_time(group, victim, &NodeOrder::Kill)?,
        NodeFailure::Frozen => order_and_time(group, victim, &NodeOrder::Freeze)?,
        NodeFailure::CutOff => {
            let at = group.now();
            group.order(victim, &NodeOrder::Cut(true))?;
            at
        }
    };
    let formed_at = await_rings(group, &survivors, &survivors)?;
    match how {
        NodeFailure::Killed => {}
        NodeFailure::Frozen => {
            order_and_time(group, victim, &NodeOrder::Thaw)?;
        }
        NodeFailure::CutOff => group.order(victim, &NodeOrder::Cut(false))?,
    }
    if how == NodeFailure::Killed {
        // The new process of the failed node is not in a ring yet.
        stop_nodes(group, &survivors)?;
    } else {
        rings::stop(group)?;
    }
    let last_formed_at = formed_at.values().copied().max().unwrap_or_default();
    Ok(Duration::from_nanos(last_formed_at.saturating_sub(failed_at)))
}

/// Waits until each of these nodes has a ring of exactly these members. Returns that time, by the first
/// node's clock.
pub(super) fn await_rings(
    group: &mut NodeGroup,
    nodes: &BTreeSet<NodeId>,
    members: &BTreeSet<NodeId>,
) -> Result<BTreeMap<NodeId, u64>, Error> {
    let mut formed_at = BTreeMap::new();
    let deadline = Instant::now() + DISCOVERY_LIMIT;
    while formed_at.len() < nodes.len() {
        match group.next(deadline.saturating_duration_since(Instant::now()))? {
            Some((node, NodeAnswer::Ring(RingEvent::Members { at, members: current })))
                if nodes.contains(&node) =>
            {
                if current == *members {
                    formed_at.entry(node).or_insert(at);
                } else {
                    formed_at.remove(&node);
                }
            }
            Some(_) => {}
            None => {
                return Err(Error::Unfit(format!(
                    "nodes {nodes:?} did not form a ring within {DISCOVERY_LIMIT:?}"
                )));
            }
        }
    }
    Ok(formed_at)
}

/// Sends an order, and returns when it was carried out, by the first node's clock.
fn order_and_time(group: &mut NodeGroup, node: NodeId, order: &NodeOrder) -> Result<u64, Error> {
    group.order(node, order)?;
    let at = group.answer(node, DISCOVERY_LIMIT, |answer| match answer {
        NodeAnswer::Done(at) => Some(at),
        _ => None,
    })?;
    Ok(at.saturating_add_signed(group.clock(node)))
}

fn stop_nodes(group: &mut NodeGroup, nodes: &BTreeSet<NodeId>) -> Result<(), Error> {
    for node in nodes {
        group.order(*node, &NodeOrder::Stop)?;
        group.answer(*node, DISCOVERY_LIMIT, |answer| {
            matches!(answer, NodeAnswer::Stopped(_)).then_some(())
        })?;
    }
    Ok(())
}
