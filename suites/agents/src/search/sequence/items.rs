//! Builds the lists of the systematic cases of a sequence.

use std::collections::VecDeque;

use chacha20::ChaCha8Rng;

use crate::check;
use crate::model::case::Action;
use crate::model::case_runs::RequiredRuns;
use crate::model::change::CaseChange;
use crate::model::property::Property;
use crate::search::pairwise::random_below;
use crate::search::space::SearchSpace;

/// A future case in compact form, because a sequence has tens of thousands of them.
#[derive(Clone, Copy, Debug)]
pub(super) struct CompactCase {
    /// Its priority. 0 comes first.
    pub(super) priority: u8,
    /// The index of its start.
    pub(super) start: u16,
    pub(super) variation: ItemVariation,
    pub(super) needs: RequiredRuns,
}

/// The unusual part of an item, as indices into the search space.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum ItemVariation {
    Nothing,
    /// This change of this dimension.
    Change(u16, u16),
    /// This single fault.
    Fault(u16),
    /// This fault's kind, at this exchange only.
    At(u16, u32),
    /// These two faults.
    Two(u16, u16),
}

/// Converts an index into a list that is far shorter than 65,536.
pub(super) fn to_index(number: usize) -> u16 {
    u16::try_from(number).unwrap_or(u16::MAX)
}

/// Returns the runs that a case of the long search gets. `only` is the property that the search is restricted to.
pub(super) fn required_runs(only: Option<Property>, has_fault: bool, may_be_twice: bool) -> RequiredRuns {
    let Some(property) = only else {
        return if has_fault && may_be_twice { RequiredRuns::RetryWithoutFaults } else { RequiredRuns::Once };
    };
    let runs = check::definition(property).runs;
    // These cases are many, so they do without the most expensive runs. The complete set has those.
    match if has_fault { runs.with_faults } else { runs.without_faults } {
        RequiredRuns::Repeated | RequiredRuns::RetryWithoutFaults => RequiredRuns::RetryWithoutFaults,
        RequiredRuns::Once | RequiredRuns::WithSurvivorsWatched | RequiredRuns::AlsoInPlainForm => {
            RequiredRuns::Once
        }
        needs @ (RequiredRuns::AlsoWithArguments | RequiredRuns::WithToolsWatched) => needs,
    }
}

/// Sorts items by priority. The seed decides the order of items with the same priority.
pub(super) fn sort_by_priority(
    mut items: Vec<CompactCase>,
    random: &mut ChaCha8Rng,
) -> VecDeque<CompactCase> {
    // Shuffle first (Fisher-Yates). The sort is stable.
    for at in (1..items.len()).rev() {
        items.swap(at, random_below(random, at + 1));
    }
    items.sort_by_key(|item| item.priority);
    items.into()
}

/// Lists each change on a healthy device from the most revealing starts, and the healthy runs with further
/// checks.
pub(super) fn change_items(
    space: &SearchSpace,
    property: Option<Property>,
    is_cheap: bool,
    random: &mut ChaCha8Rng,
) -> VecDeque<CompactCase> {
    let mut items = Vec::new();
    for (start_index, (action, power)) in space.starts.iter().copied().enumerate() {
        let start = to_index(start_index);
        let rank = space.rank((action, power));
        if property.is_none() {
            let mut further_runs = vec![RequiredRuns::AlsoWithArguments];
            if start_index == 0 {
                further_runs.push(RequiredRuns::WithToolsWatched);
            }
            if start_index < 2 {
                further_runs.push(RequiredRuns::Repeated);
            }
            items.extend(further_runs.into_iter().map(|needs| CompactCase {
                priority: 0,
                start,
                variation: ItemVariation::Nothing,
                needs,
            }));
        }
        if rank > 1 && property.is_none() {
            continue;
        }
        for (dimension, changes) in space.dimensions.iter().enumerate() {
            for (number, change) in changes.iter().enumerate().filter(|(_, change)| change.applies_to(action))
            {
                let needs = match (property, change) {
                    (Some(property), _) => {
                        check::required_runs(property, &space.case(action, power, &[change]))
                    }
                    // Verbose options and refused logins produce the most output, so they are the most likely
                    // to leak.
                    (None, CaseChange::Options(_) | CaseChange::Login(..)) if start_index == 0 => {
                        RequiredRuns::WithToolsWatched
                    }
                    (None, CaseChange::Options(_) | CaseChange::Asked(_)) if start_index == 1 || is_cheap => {
                        RequiredRuns::AlsoWithArguments
                    }
                    (None, _) => RequiredRuns::Once,
                };
                let variation = ItemVariation::Change(to_index(dimension), to_index(number));
                items.push(CompactCase { priority: rank, start, variation, needs });
            }
        }
    }
    sort_by_priority(items, random)
}

/// Lists each single fault from each start.
pub(super) fn single_fault_items(
    space: &SearchSpace,
    property: Option<Property>,
    is_cheap: bool,
    random: &mut ChaCha8Rng,
) -> VecDeque<CompactCase> {
    let mut items = Vec::new();
    for (start_index, (action, power)) in space.starts.iter().copied().enumerate() {
        let rank = space.rank((action, power));
        for (number, (priority, fault)) in space.singles.iter().enumerate() {
            if CaseChange::Faults(vec![fault.clone()]).applies_to(action) {
                let needs = required_runs(property, true, is_cheap || (start_index == 0 && *priority == 0));
                let variation = ItemVariation::Fault(to_index(number));
                items.push(CompactCase {
                    priority: rank + priority,
                    start: to_index(start_index),
                    variation,
                    needs,
                });
            }
        }
    }
    sort_by_priority(items, random)
}

/// The number of starts from which every two of the simplest faults are tried. Lies, skipped commands and
/// hangs show in these starts.
const TWO_FAULT_STARTS: usize = 6;

/// Lists every two of the simplest faults from the most revealing starts.
pub(super) fn two_fault_items(
    space: &SearchSpace,
    property: Option<Property>,
    random: &mut ChaCha8Rng,
) -> VecDeque<CompactCase> {
    let plain: Vec<usize> = space
        .singles
        .iter()
        .enumerate()
        .filter(|(_, (priority, _))| *priority == 0)
        .map(|(number, _)| number)
        .collect();
    let fits = |number: usize, action: Action| {
        space
            .singles
            .get(number)
            .is_some_and(|(_, fault)| CaseChange::Faults(vec![fault.clone()]).applies_to(action))
    };
    let mut items = Vec::new();
    for (start_index, (action, power)) in space.starts.iter().copied().enumerate().take(TWO_FAULT_STARTS) {
        let rank = space.rank((action, power));
        let fitting: Vec<usize> = plain.iter().copied().filter(|number| fits(*number, action)).collect();
        for (position, first) in fitting.iter().enumerate() {
            for second in fitting.iter().skip(position + 1) {
                let variation = ItemVariation::Two(to_index(*first), to_index(*second));
                items.push(CompactCase {
                    priority: rank,
                    start: to_index(start_index),
                    variation,
                    needs: required_runs(property, true, false),
                });
            }
        }
    }
    sort_by_priority(items, random)
}
