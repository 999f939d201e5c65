//! Cases in which the answer of a healthy device arrives in pieces. A network may split it anywhere, and so
//! does a client that reads blocks of a fixed size. An agent that takes a piece for the whole answer may
//! report a plug as off that is on.
//!
//! The quirks of real devices are tried here, too. These cases have numbers of their own, and do not
//! influence the sequence.

use fencelab_devices::fault::{Fault, FaultKind, WordEdge};
use fencelab_devices::shape::{BannerKind, NamingScheme};
use fencelab_devices::{DeviceSpec, ParsedDescription, Power, SiteVariation};

use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::protocol;

/// The number of the first of these cases. No sequence gets that far.
pub(crate) const FIRST_NUMBER: u64 = 1 << 48;

/// After all cuts, one in this number of cases has plug names or a banner of another length.
const LENGTH_PERIOD: u64 = 4;

/// After those, one in this number of cases has a quirk.
const QUIRK_PERIOD: u64 = 2;

/// The size of a block. Texts of every length below it shift the state through all positions of a block.
const BLOCK: u16 = 128;

/// The step between the lengths of the complete set. Few words for "on" are shorter, so some length ends a block inside it.
const LENGTH_STEP: u16 = 3;

/// The starts that reveal most about how an agent reads a state, the most severe first.
const STARTS: [(Action, Power); 6] = [
    (Action::Status, Power::On),
    (Action::Off, Power::On),
    (Action::ListStatus, Power::On),
    (Action::Reboot, Power::On),
    (Action::Status, Power::Off),
    (Action::On, Power::Off),
];

/// The starts from which each quirk is tried, the most severe first.
const QUIRK_STARTS: [(Action, Power); 5] = [
    (Action::Off, Power::On),
    (Action::Reboot, Power::On),
    (Action::Status, Power::On),
    (Action::On, Power::Off),
    (Action::Off, Power::Off),
];

/// One case in which a state reaches the agent in pieces, or the device has a quirk.
#[derive(Clone, Debug)]
pub(crate) struct SplitAnswer {
    pub(crate) start: (Action, Power),
    pub(crate) change: CaseChange,
}

impl SplitAnswer {
    /// Returns how many cases of the search there are for each one of this kind.
    pub(crate) fn period(&self) -> u64 {
        if self.is_cut() {
            1
        } else if self.is_quirk() {
            QUIRK_PERIOD
        } else {
            LENGTH_PERIOD
        }
    }

    /// Returns whether the device has a quirk.
    pub(crate) fn is_quirk(&self) -> bool {
        let CaseChange::Shape(shape) = &self.change else { return false };
        shape.parse::<SiteVariation>().is_ok_and(|variation| variation.quirk.is_some())
    }

    /// Returns whether it has one of the lengths of names that the complete set tries.
    pub(crate) fn has_length_of_set(&self) -> bool {
        let CaseChange::Shape(shape) = &self.change else { return false };
        let names = shape.parse::<SiteVariation>().ok().and_then(|variation| variation.names);
        matches!(names, Some(NamingScheme::Length(length @ 1..)) if length % LENGTH_STEP == 0)
    }

    /// Returns whether the device itself pauses next to the state.
    pub(crate) fn is_cut(&self) -> bool {
        matches!(self.change, CaseChange::Faults(_))
    }
}

/// Lists these cases for a device: first cuts at each edge of the state, then texts of each length before it,
/// then quirks. Shapes are used only if `is_as_described` is set.
pub(super) fn list(
    spec: &DeviceSpec,
    all_starts: &[(Action, Power)],
    is_as_described: bool,
) -> Vec<SplitAnswer> {
    if !protocol::is_stream(spec) {
        return Vec::new();
    }
    let mut starts: Vec<(Action, Power)> =
        STARTS.into_iter().filter(|start| all_starts.contains(start)).collect();
    if starts.is_empty()
        && let Some(first) = all_starts.first()
    {
        starts.push(*first);
    }
    let cut = |edge| CaseChange::Faults(vec![Fault::new(FaultKind::SplitWord(edge))]);
    let edges = [WordEdge::Before, WordEdge::Inside, WordEdge::Key, WordEdge::After];
    let mut cases: Vec<SplitAnswer> = edges
        .into_iter()
        .flat_map(|edge| starts.iter().map(move |start| SplitAnswer { start: *start, change: cut(edge) }))
        .collect();
    if !is_as_described {
        return cases;
    }
    let fencing = starts.iter().find(|(action, _)| *action == Action::Off);
    let Some(start) = fencing.or(starts.first()).copied() else { return cases };
    let Ok(description) = ParsedDescription::read(&spec.folder) else { return cases };
    let can_take = |shape: &SiteVariation| description.shaped(shape).is_ok();
    let with_names =
        |length| SiteVariation { names: Some(NamingScheme::Length(length)), ..SiteVariation::default() };
    let with_banner =
        |length| SiteVariation { banner: Some(BannerKind::Length(length)), ..SiteVariation::default() };
    let has_names = can_take(&with_names(1));
    let has_banner = can_take(&with_banner(1));
    for length in spread_lengths() {
        if has_names {
            cases.push(SplitAnswer { start, change: CaseChange::Shape(with_names(length).to_string()) });
        }
        if has_banner {
            cases.push(SplitAnswer { start, change: CaseChange::Shape(with_banner(length).to_string()) });
        }
    }
    for start in QUIRK_STARTS.into_iter().filter(|start| all_starts.contains(start)) {
        let shapes = description
            .quirks()
            .filter(|quirk| !quirk.needs_restart_from_off)
            .map(|quirk| SiteVariation { quirk: Some(quirk.name), ..SiteVariation::default() });
        cases.extend(shapes.map(|shape| SplitAnswer { start, change: CaseChange::Shape(shape.to_string()) }));
    }
    cases
}

/// Returns every length once, each as far as possible from the earlier ones, so that a few already cover most
/// of a block.
///
/// Reversing the bits of a counter gives that order: 0, 64, 32, 96, 16, and so on.
fn spread_lengths() -> impl Iterator<Item = u16> {
    let bits = BLOCK.trailing_zeros();
    (0..BLOCK).map(move |number| number.reverse_bits() >> (u16::BITS - bits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_length_comes_once_and_the_first_ones_are_far_apart() {
        let lengths: Vec<u16> = spread_lengths().collect();
        assert_eq!(lengths.get(..8).unwrap(), [0, 64, 32, 96, 16, 80, 48, 112]);
        let all: std::collections::BTreeSet<u16> = lengths.iter().copied().collect();
        assert_eq!((all.len(), all.last()), (128, Some(&127)));
    }
}
