//! Measures the lock manager among all nodes, with and without contention.

use std::time::Duration;

use super::report::{LoadKind, RunFigures};
use super::rings::{self, WARM_UP_SECONDS};
use super::session::BenchSession;
use super::subject::BenchSubject;
use crate::load::{LockLoad, LockResult};
use crate::locks::MESSAGE_BYTES;
use crate::measure::LatencyHistogram;
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::Error;

/// How long the nodes may take to reach each other, besides the measured time.
const START_LIMIT: Duration = Duration::from_secs(30);

/// The variant of the load in which each client has a lock of its own.
pub const UNCONTENDED: &str = "uncontended";
/// The variant in which all clients of a master want the same lock.
pub const CONTENDED: &str = "contended";

/// Does all runs. The transports take turns.
pub(super) fn measure(session: &mut BenchSession<'_, '_>) -> Result<(), Error> {
    let plan = session.plan;
    for _ in 0..plan.settings.repeat {
        for subject in plan.subjects().into_iter().filter(|subject| !subject.kind.is_corosync()) {
            for variant in [UNCONTENDED, CONTENDED] {
                measure_once(session, subject, variant)?;
            }
        }
    }
    Ok(())
}

pub(super) fn measure_once(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    variant: &str,
) -> Result<(), Error> {
    let seconds = session.plan.settings.seconds;
    let run = session.attempt(subject, &format!("locks, {variant}"), |session| {
        session.link(subject, MESSAGE_BYTES)?;
        run_all(&mut session.group, variant == CONTENDED, seconds)
    })?;
    if let Some(run) = run {
        session.report.results_mut(subject).add(
            LoadKind::Locks,
            MESSAGE_BYTES,
            Some(variant.to_owned()),
            run,
        );
    }
    Ok(())
}

fn run_all(group: &mut NodeGroup, is_contended: bool, seconds: f64) -> Result<RunFigures, Error> {
    let nodes = group.count();
    for own in 0..nodes {
        group.order(
            own,
            &NodeOrder::Locks(LockLoad { own, nodes, is_contended, warm_up: WARM_UP_SECONDS, seconds }),
        )?;
    }
    let limit = START_LIMIT + Duration::from_secs_f64(seconds);
    let result = |answer| match answer {
        NodeAnswer::Locks(result) => Some(*result),
        _ => None,
    };
    let results: Vec<LockResult> =
        (0..nodes).map(|node| group.answer(node, limit, result)).collect::<Result<_, _>>()?;
    rings::stop(group)?;
    Ok(figures(&results))
}

#[expect(clippy::cast_precision_loss, reason = "counts of a run are far below 2^52")]
fn figures(results: &[LockResult]) -> RunFigures {
    let sum = |field: fn(&LockResult) -> f64| results.iter().map(field).sum::<f64>();
    let mut waits = LatencyHistogram::default();
    for result in results {
        waits.add(&result.waits);
    }
    let mut run = RunFigures::default();
    run.put_quantiles("lock", waits.quantiles());
    run.put("locks_per_s", sum(|result| result.waits.count() as f64 / result.seconds));
    run.put("lock_cpu_us", sum(|result| result.usage.cpu()) * 1e6 / waits.count() as f64);
    run.put("lock_resends", sum(|result| result.resent as f64));
    run
}
