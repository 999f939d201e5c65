//! Replaces the predicted cells of the table by what the runs have shown.

use crate::service::Service;
use crate::state::ClusterState;
use crate::table::{CellEvidence, LossCell, ServiceFate, ServiceRow};
use crate::{EventKind, NodeChange, ProblemKind, RunOutcome, ScenarioReport, TimelineEntry};

/// Gives each cell the worst and slowest result of the runs in which its node was lost and fenced.
pub(crate) fn confirm(rows: &mut [ServiceRow], services: &[Service], scenarios: &[ScenarioReport]) {
    // A stop that fails takes a service down before its node is lost, so its times are of another question.
    let losses = scenarios.iter().filter(|it| it.scenario.event != EventKind::StopFails);
    let runs = Vec::from_iter(losses.flat_map(|scenario| &scenario.runs));

    for row in rows {
        // The journal does not tell the instances of a unique clone apart.
        let Some(service) = services.iter().find(|it| it.id == row.id && !it.is_unique) else { continue };
        for run in &runs {
            let Some(seen) = observe(service, &row.nodes, &run.outcome, &run.timeline) else { continue };
            let Some(cell) = row.losses.iter_mut().find(|cell| cell.lost == seen.lost) else { continue };
            if replaces(&seen, cell) {
                *cell = seen;
            }
        }
    }
}

fn replaces(seen: &LossCell, old: &LossCell) -> bool {
    match old.evidence {
        // The scheduler also knows what the dummies leave out, such as a ticket that is not granted.
        CellEvidence::Predicted => old.fate != ServiceFate::StaysDown || seen.fate == ServiceFate::StaysDown,
        CellEvidence::Drilled => (seen.fate, seen.seconds) > (old.fate, old.seconds),
    }
}

/// Returns what one run shows of a service that began on the nodes `before`, if it shows anything.
fn observe(
    service: &Service,
    before: &[String],
    outcome: &RunOutcome,
    timeline: &[TimelineEntry],
) -> Option<LossCell> {
    let lost = outcome.went_off.first()?;
    let fenced_seconds = outcome.fenced_seconds?;
    let (start, later) = timeline.split_at(timeline.partition_point(|entry| entry.seconds < 0.0));
    let mut state = ClusterState::after(start);
    let is_harmed = outcome.problems.iter().any(|problem| problem.kind != ProblemKind::ServiceDown);
    if is_harmed || state.places(service) != before {
        return None;
    }

    // When the lost node has returned, services may move back to it. That is no part of the recovery.
    let recovered_seconds = outcome.recovered_seconds.unwrap_or(fenced_seconds);
    let is_return = |entry: &TimelineEntry| {
        entry.change == NodeChange::MemberJoined
            && entry.subject == *lost
            && entry.seconds > recovered_seconds
    };
    let (recovery, rest) = later.split_at(later.iter().position(is_return).unwrap_or(later.len()));
    recovery.iter().for_each(|entry| state.apply(entry));

    let [begin, end] = match service.promoted_max {
        Some(_) => [NodeChange::Promoted, NodeChange::Demoted],
        None => [NodeChange::Started, NodeChange::Stopped],
    };
    let last_on_survivor = |entries: &[TimelineEntry], change| {
        let found =
            entries.iter().rfind(|it| it.change == change && it.subject == service.id && it.node != *lost);
        found.map(|entry| entry.seconds)
    };
    let nodes = Vec::from_iter(state.places(service).into_iter().filter(|it| it != lost).map(str::to_owned));
    let fate = ServiceFate::between(before, &nodes, last_on_survivor(recovery, end).is_some());
    let seconds = last_on_survivor(recovery, begin);

    // A service that did start on a survivor, early or late, has not stayed down.
    let has_started = seconds.or(last_on_survivor(rest, begin)).is_some();
    let is_intended =
        fate == ServiceFate::StaysDown && !has_started && service.is_node_local && before == [lost.as_str()];
    let fate = if is_intended { ServiceFate::DownWithNode } else { fate };
    if fate == ServiceFate::StaysDown && (has_started || outcome.problems.is_empty()) {
        return None;
    }
    // Pacemaker may promote an instance again that is promoted already.
    let seconds = seconds.filter(|_| fate != ServiceFate::KeepsRunning);
    Some(LossCell { lost: lost.clone(), fate, nodes, evidence: CellEvidence::Drilled, seconds })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::{Expectation, judge};

    const FENCED: &str = "0 a hangs, 9 a power-off, 12 b fencing-succeeded a";

    /// Returns what a run shows of `db`, which the table has on `expected` and the run starts on `node`.
    fn observed(expected: &str, node: &str, entries: &str) -> Option<(ServiceFate, Option<f64>)> {
        let timeline =
            TimelineEntry::parse_all(&format!("-9 a booted, -9 b booted, -5 {node} started db, {entries}"));
        let services = [Service::single("db")];
        let outcome = judge(&timeline, &Expectation { services: &services, idle: &[], losers: vec!["a"] });
        observe(&services[0], &[expected.to_owned()], &outcome, &timeline)
            .map(|cell| (cell.fate, cell.seconds))
    }

    #[test]
    fn a_move_back_to_the_returned_node_is_no_part_of_the_recovery() {
        let entries = format!(
            "{FENCED}, 13 b started db, 40 a booted, 42 b member-joined a, 44 b stopped db, 45 a started db"
        );
        assert_eq!(observed("a", "a", &entries), Some((ServiceFate::Moves, Some(13.0))));
    }

    #[test]
    fn a_service_on_the_survivor_keeps_running_or_restarts() {
        assert_eq!(observed("b", "b", FENCED), Some((ServiceFate::KeepsRunning, None)));

        let entries = format!("{FENCED}, 13 b stopped db, 14 b started db");
        assert_eq!(observed("b", "b", &entries), Some((ServiceFate::Restarts, Some(14.0))));
    }

    #[test]
    fn a_service_that_no_survivor_starts_stays_down() {
        assert_eq!(observed("a", "a", FENCED), Some((ServiceFate::StaysDown, None)));
    }

    #[test]
    fn a_run_without_a_fencing_or_with_another_start_confirms_nothing() {
        assert_eq!(observed("a", "a", "0 a hangs, 60 b fencing-failed a"), None);
        assert_eq!(observed("a", "b", FENCED), None);
    }
}
