//! Builds the lists of the systematic cases of a sequence.

use std::collections::VecDeque;

use rand_chacha::ChaCha8Rng;

use super::Tier;
use crate::model::case::{Action, Mode};
use crate::model::case_runs::Needs;
use crate::model::verdict::Property;
use crate::search::change::Change;
use crate::search::pairwise::below;
use crate::search::space::Space;

/// A future case in compact form, because a sequence has tens of thousands of them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Item {
    /// Its priority. 0 comes first.
    pub(super) priority: u8,
    /// The index of its start.
    pub(super) start: u16,
    pub(super) variation: What,
    pub(super) needs: Needs,
    /// Whether every `fencelab test` plays it.
    pub(super) is_basic: bool,
}

impl Item {
    pub(super) fn tier(self) -> Tier {
        if self.is_basic { Tier::Basic } else { Tier::Systematic }
    }
}

/// The unusual part of an item, as indices into the search space.
#[derive(Clone, Copy, Debug)]
pub(super) enum What {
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
pub(super) fn short(number: usize) -> u16 {
    u16::try_from(number).unwrap_or(u16::MAX)
}

/// Returns the runs that a case needs.
pub(super) fn needs(property: Option<Property>, has_fault: bool, may_be_twice: bool) -> Needs {
    match property {
        Some(Property::Heals) => Needs::RetryWithoutFaults,
        Some(Property::Parity) => Needs::AlsoWithArguments,
        Some(Property::NoLeak) => Needs::WithToolsWatched,
        Some(_) => Needs::Once,
        None if has_fault && may_be_twice => Needs::RetryWithoutFaults,
        None => Needs::Once,
    }
}

/// Sorts items by priority. The seed decides the order of items with the same priority.
pub(super) fn in_order(mut items: Vec<Item>, random: &mut ChaCha8Rng) -> VecDeque<Item> {
    for at in (1..items.len()).rev() {
        items.swap(at, below(random, at + 1));
    }
    items.sort_by_key(|item| item.priority);
    items.into()
}

/// Lists each change on a healthy device from the most revealing starts, and the healthy runs with further
/// checks.
pub(super) fn unusual(
    space: &Space,
    property: Option<Property>,
    is_cheap: bool,
    random: &mut ChaCha8Rng,
) -> VecDeque<Item> {
    let mut items = Vec::new();
    for (at, (action, power)) in space.starts.iter().copied().enumerate() {
        let start = short(at);
        let rank = space.rank((action, power));
        if property.is_none() {
            let mut watched = vec![Needs::AlsoWithArguments];
            watched.extend((at == 0).then_some(Needs::WithToolsWatched));
            watched.extend((at < 2).then_some(Needs::Repeated));
            items.extend(watched.into_iter().map(|needs| Item {
                priority: 0,
                start,
                variation: What::Nothing,
                needs,
                is_basic: at == 0,
            }));
        }
        if rank > 1 && property.is_none() {
            continue;
        }
        for (dimension, changes) in space.dimensions.iter().enumerate() {
            for (number, change) in changes.iter().enumerate().filter(|(_, change)| change.fits(action)) {
                let needs = match (property, change) {
                    (Some(property), _) => Needs::of(property, &space.case(action, power, &[change])),
                    // Verbose options and refused logins produce the most output, so they are the most likely
                    // to leak.
                    (None, Change::Options(_) | Change::Login(..)) if at == 0 => Needs::WithToolsWatched,
                    (None, Change::Options(_) | Change::Asked(_)) if at == 1 || is_cheap => {
                        Needs::AlsoWithArguments
                    }
                    (None, _) => Needs::Once,
                };
                let variation = What::Change(short(dimension), short(number));
                // This is how a cluster calls the agent.
                let is_basic = rank == 0 && *change == Change::Call(Mode::Stdin, true);
                items.push(Item { priority: rank, start, variation, needs, is_basic });
            }
        }
    }
    in_order(items, random)
}

/// Lists each single fault from each start.
pub(super) fn singles(
    space: &Space,
    property: Option<Property>,
    is_cheap: bool,
    random: &mut ChaCha8Rng,
) -> VecDeque<Item> {
    let mut items = Vec::new();
    for (at, start) in space.starts.iter().copied().enumerate() {
        let rank = space.rank(start);
        for (number, (priority, fault)) in space.singles.iter().enumerate() {
            if Change::Faults(vec![fault.clone()]).fits(start.0) {
                let needs = needs(property, true, is_cheap || (at == 0 && *priority == 0));
                let variation = What::Fault(short(number));
                items.push(Item {
                    priority: rank + priority,
                    start: short(at),
                    variation,
                    needs,
                    is_basic: rank + priority == 0,
                });
            }
        }
    }
    in_order(items, random)
}

/// The number of starts from which every two of the simplest faults are tried. Lies, skipped commands and
/// hangs show in these starts.
const TELLING: usize = 6;

/// Lists every two of the simplest faults from the most revealing starts.
pub(super) fn twos(space: &Space, property: Option<Property>, random: &mut ChaCha8Rng) -> VecDeque<Item> {
    let plain: Vec<usize> = space
        .singles
        .iter()
        .enumerate()
        .filter(|(_, (priority, _))| *priority == 0)
        .map(|(number, _)| number)
        .collect();
    let fits = |number: usize, action: Action| {
        space.singles.get(number).is_some_and(|(_, fault)| Change::Faults(vec![fault.clone()]).fits(action))
    };
    let mut items = Vec::new();
    for (at, start) in space.starts.iter().copied().enumerate().take(TELLING) {
        let rank = space.rank(start);
        for (first, one) in plain.iter().enumerate() {
            for two in plain.iter().skip(first + 1).filter(|two| fits(*one, start.0) && fits(**two, start.0))
            {
                let variation = What::Two(short(*one), short(*two));
                items.push(Item {
                    priority: rank,
                    start: short(at),
                    variation,
                    needs: needs(property, true, false),
                    is_basic: false,
                });
            }
        }
    }
    in_order(items, random)
}
