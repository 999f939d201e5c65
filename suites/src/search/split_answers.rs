//! The answer of a healthy device in pieces: the network cuts it where it likes, and a client that reads in blocks of a fixed size
//! does so, too. An agent that looks at a piece for the whole may take a plug that is on for off.
//!
//! The quirks of real devices are tried here, too. These cases have numbers of their own, and do not steer the course.

use fencelab_devices::fault::{Edge, Fault, FaultKind};
use fencelab_devices::shape::{Banner, Names};
use fencelab_devices::{Description, DeviceSpec, Power, Shape};

use super::change::Change;
use crate::model::case::Action;
use crate::model::protocol;

/// The number of the first of these cases. No course comes as far.
pub(crate) const FIRST: u64 = 1 << 48;

/// After all cuts, one case in so many has names or a banner of another length.
const EACH: u64 = 4;

/// A text is shifted through a block of this size: the lengths are all those below it.
const BLOCK: u16 = 128;

/// The starts that tell most of what an agent makes of a state, the gravest first.
const STARTS: [(Action, Power); 6] = [
    (Action::Status, Power::On),
    (Action::Off, Power::On),
    (Action::ListStatus, Power::On),
    (Action::Reboot, Power::On),
    (Action::Status, Power::Off),
    (Action::On, Power::Off),
];

/// The starts from which each quirk is tried, the gravest first.
const QUIRK_STARTS: [(Action, Power); 5] = [
    (Action::Off, Power::On),
    (Action::Reboot, Power::On),
    (Action::Status, Power::On),
    (Action::On, Power::Off),
    (Action::Off, Power::Off),
];

/// One way in which a state reaches the agent in pieces.
#[derive(Clone, Debug)]
pub(crate) struct Piecewise {
    pub(crate) start: (Action, Power),
    pub(crate) change: Change,
}

impl Piecewise {
    /// Returns how many cases of the search there are for each one of this kind.
    pub(crate) fn period(&self) -> u64 {
        match &self.change {
            Change::Faults(_) => 1,
            Change::Shape(shape) if shape.starts_with("quirk=") => 2,
            _ => EACH,
        }
    }

    /// Whether the device itself pauses beside the state.
    pub(crate) fn is_cut(&self) -> bool {
        matches!(self.change, Change::Faults(_))
    }
}

/// All ways for an agent on a device: first cuts at each edge of the state, then texts of each length before it, then quirks.
pub(super) fn ways(
    spec: &DeviceSpec,
    all_starts: &[(Action, Power)],
    is_as_described: bool,
) -> Vec<Piecewise> {
    if !protocol::is_stream(spec) {
        return Vec::new();
    }
    let mut starts: Vec<(Action, Power)> =
        STARTS.into_iter().filter(|start| all_starts.contains(start)).collect();
    if starts.is_empty() {
        starts.extend(all_starts.first());
    }
    let cut = |edge| Change::Faults(vec![Fault::new(FaultKind::SplitWord(edge))]);
    let edges = [Edge::Before, Edge::Inside, Edge::Key, Edge::After];
    let mut ways: Vec<Piecewise> = edges
        .into_iter()
        .flat_map(|edge| starts.iter().map(move |start| Piecewise { start: *start, change: cut(edge) }))
        .collect();
    let Some(start) = starts.first().copied().filter(|_| is_as_described) else { return ways };
    let Ok(description) = Description::read(&spec.folder) else { return ways };
    let has = |shape: &Shape| description.shaped(shape).is_ok();
    let named = |length| Shape { names: Some(Names::Length(length)), ..Shape::default() };
    let greeted = |length| Shape { banner: Some(Banner::Length(length)), ..Shape::default() };
    let has_names = has(&named(1));
    let has_banner = has(&greeted(1));
    for length in spread() {
        let shapes = [has_names.then(|| named(length)), has_banner.then(|| greeted(length))];
        ways.extend(
            shapes
                .into_iter()
                .flatten()
                .map(|shape| Piecewise { start, change: Change::Shape(shape.to_string()) }),
        );
    }
    for start in QUIRK_STARTS.into_iter().filter(|start| all_starts.contains(start)) {
        let shapes = description.quirks().map(|quirk| Shape { quirk: Some(quirk.name), ..Shape::default() });
        ways.extend(shapes.map(|shape| Piecewise { start, change: Change::Shape(shape.to_string()) }));
    }
    ways
}

/// Every length once, each as far as can be from those before it: a few already reach most places of a block.
fn spread() -> impl Iterator<Item = u16> {
    let bits = BLOCK.trailing_zeros();
    (0..BLOCK).map(move |number| number.reverse_bits() >> (u16::BITS - bits))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_length_comes_once_and_the_first_ones_are_far_apart() {
        let lengths: Vec<u16> = spread().collect();
        assert_eq!(lengths.get(..8).unwrap(), [0, 64, 32, 96, 16, 80, 48, 112]);
        let all: std::collections::BTreeSet<u16> = lengths.iter().copied().collect();
        assert_eq!((all.len(), all.last()), (128, Some(&127)));
    }
}
