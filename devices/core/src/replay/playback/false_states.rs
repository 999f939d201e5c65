//! Puts the faults of state into the recorded answers of a draft.

use super::{FalseState, Interruption, Playback, PlayedRequest};
use crate::fault::FalseReport;
use crate::plant::{Plant, Power};
use crate::replay::{Timeline, third_state};

/// The name of the error that stands for an unknown state if the answers have no place for one.
const NO_STATE: &str = "no-state";

impl Playback {
    /// Changes a played request so that its answer gives a false report.
    pub(super) fn falsify(&self, played: &mut PlayedRequest, lie: &FalseReport, plant: &Plant) {
        let (index, timeline) = (played.index, &self.timeline);
        let shown = match lie {
            FalseReport::Power(false_power) => {
                let power = false_power.of(plant, self.plug_of(index, plant));
                let Some(other) = power.and_then(|power| timeline.readings(index, power).next()) else {
                    return;
                };
                played.false_state = Some(FalseState::Recorded(other));
                power
            }
            FalseReport::Unknown => {
                played.false_state = timeline.third_state(index);
                if played.false_state.is_none() {
                    played.interruption = Some(Interruption::Error(NO_STATE.to_owned()));
                }
                played.false_state.filter(|state| timeline.may_show_on(*state)).map(|_| Power::On)
            }
            FalseReport::Absent | FalseReport::State(..) | FalseReport::Number(_) | FalseReport::Empty => {
                return;
            }
        };
        played.reported.iter_mut().for_each(|reported| reported.power = shown);
    }
}

impl Timeline {
    /// Returns whether any answer has a place for a state that is neither on nor off.
    pub(crate) fn has_third_state(&self) -> bool {
        (0..self.requests.len())
            .any(|index| self.power.rows[index].shows_power && self.third_state(index).is_some())
    }

    fn third_state(&self, index: usize) -> Option<FalseState> {
        // A standard that defines the two states has no third one.
        if self.requests[index].shows.is_some() {
            return None;
        }
        let mut at_on = self.readings(index, Power::On);
        let (on, off) = (at_on.next()?, self.readings(index, Power::Off).next()?);
        let is_marked = |index: &usize| self.power.rows[*index].is_marked;
        let on_again = at_on.filter(is_marked).last().unwrap_or(on);

        let state = FalseState::Third { on, off, on_again };
        (state.bytes(|index| self.answer_bytes(index)) != self.answer_bytes(on)).then_some(state)
    }

    fn may_show_on(&self, state: FalseState) -> bool {
        let FalseState::Third { on, off, .. } = state else { return false };
        let third = state.bytes(|index| self.answer_bytes(index));
        third_state::may_show_on(&self.answer_bytes(on), &self.answer_bytes(off), &third)
    }

    /// A binary answer is kept as a text such as `0x01 0xff`.
    fn answer_bytes(&self, index: usize) -> Vec<u8> {
        let text = self.requests[index].answer.as_deref().unwrap_or_default();
        let frame: Option<Vec<u8>> =
            text.split(' ').map(|word| u8::from_str_radix(word.strip_prefix("0x")?, 16).ok()).collect();
        frame.unwrap_or_else(|| text.as_bytes().to_vec())
    }

    /// Returns the requests that equal one, and were answered at a power. Those for which the marks vouch come first.
    fn readings(&self, index: usize, power: Power) -> impl Iterator<Item = usize> + use<> {
        let is_same = |other: &usize| {
            self.requests[*other].key() == self.requests[index].key()
                && self.requests[*other].took.is_some()
                && self.power.rows[*other].reports == Some(power)
        };
        let mut same = Vec::from_iter((0..self.requests.len()).filter(is_same));
        same.sort_by_key(|other| !self.power.rows[*other].is_marked);
        same.into_iter()
    }
}
