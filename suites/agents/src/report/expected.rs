//! Applies a plan's expected findings to its report.

use std::collections::BTreeSet;

use crate::model::cell::ReportCell;
use crate::report::Report;
use crate::search::excuses;
use crate::search::pair::{TestPair, pair_of};
use crate::search::plan::Plan;

/// Marks each finding that the plan expects, so that it no longer fails its cell of the report.
///
/// It also fills `report.mended` with the findings that the plan expects, but a complete search has not found.
pub(super) fn apply(plan: &Plan, pairs: &[TestPair], report: &mut Report) {
    report.update_excuses(&|finding| {
        if let Some(pair) = pair_of(pairs, finding) {
            excuses::apply(plan, &pair.subject, finding);
        }
    });

    let listed = pairs.iter().filter(|pair| excuses::list_applies_to(plan, &pair.subject));
    let excused = BTreeSet::from_iter(listed.map(|pair| pair.subject.agent.to_string()));
    // A finding that a partial search has not met may still be there.
    let is_narrowed = plan.action.is_some() || plan.power.is_some() || !plan.plugs.is_empty();
    let mut fully_searched = BTreeSet::new();
    for coverage in &report.coverage {
        // `shared` counts the cases that the agent played on its other devices instead of this one.
        let played_every_case = !is_narrowed
            && coverage.is_complete()
            && coverage.shared == 0
            && coverage.failed_actions.is_empty();
        if played_every_case && excused.contains(&coverage.agent) {
            fully_searched.insert((&coverage.agent, &coverage.device));
        }
    }
    let cells: Vec<&ReportCell> =
        report.cells.iter().filter(|cell| fully_searched.contains(&(&cell.agent, &cell.device))).collect();
    report.mended = plan.expected.find_fixed(&cells);
}
