//! What a replay takes from the marked actions of a transcript: the plugs with their initial power, and the power
//! that each part of the recording leads to.

use fencelab_transcript::Transcript;
use fencelab_transcript::actions::{ActionKind, MarkedAction, MarkedPower};

use crate::plant::{Power, PowerCommand};

impl From<MarkedPower> for Power {
    fn from(power: MarkedPower) -> Self {
        match power {
            MarkedPower::On => Self::On,
            MarkedPower::Off => Self::Off,
        }
    }
}

/// Returns the plugs that the marks name, each with the first state that they give for it, or else on. If they name
/// none, there is one.
#[must_use]
pub fn plugs_at_start(transcript: &Transcript) -> Vec<(String, Power)> {
    plugs_with_default(transcript, None)
}

/// Like [`plugs_at_start`]. An action that names no plug is about `default`, if there is one.
pub(crate) fn plugs_with_default(transcript: &Transcript, default: Option<&str>) -> Vec<(String, Power)> {
    let mut plugs: Vec<(&str, Option<MarkedPower>)> = Vec::new();
    for action in transcript.actions() {
        let Some(plug) = action.plug().or(default) else { continue };
        let stated = action.power_before().or(action.found_power());
        match plugs.iter_mut().find(|(name, _)| *name == plug) {
            Some((_, power)) => *power = power.or(stated),
            None => plugs.push((plug, stated)),
        }
    }

    if plugs.is_empty() {
        plugs.push(("1", None));
    }
    plugs.into_iter().map(|(name, power)| (name.to_owned(), power.map_or(Power::On, Power::from))).collect()
}

/// A part of a transcript that belongs to one action, or to none.
#[derive(Debug, Default)]
pub(crate) struct MarkedPart {
    /// The line at which it begins.
    pub(super) line: usize,
    pub(crate) plug: Option<String>,
    /// The states that it takes the plug through.
    pub(super) brings: Vec<Power>,
    pub(super) only_reads: bool,
    /// The power that it has reported, if it is a status.
    pub(super) found: Option<Power>,
    /// The power with which it began, if its marks give one.
    before: Option<Power>,
    has_failed: bool,
}

impl MarkedPart {
    fn of_action(action: &MarkedAction<'_>) -> Self {
        Self {
            line: action.begin.line(),
            plug: action.plug().map(str::to_owned),
            brings: match action.kind() {
                ActionKind::Switch(power) => vec![power.into()],
                ActionKind::Cycle => vec![Power::Off, Power::On],
                ActionKind::Status | ActionKind::Survey | ActionKind::Unknown => Vec::new(),
            },
            only_reads: action.kind().only_reads(),
            found: action.found_power().map(Power::from),
            before: action.power_before().map(Power::from),
            has_failed: action.exit().is_some_and(|exit| exit != 0),
        }
    }

    /// Returns false for what lies between two actions, and for an unknown action.
    pub(super) fn is_marked(&self) -> bool {
        self.only_reads || !self.brings.is_empty()
    }

    pub(super) fn goal(&self) -> Option<PowerCommand> {
        match self.brings.as_slice() {
            [] => None,
            [Power::Off] => Some(PowerCommand::Off),
            [Power::On] => Some(PowerCommand::On),
            _ => Some(PowerCommand::Cycle),
        }
    }

    /// Returns the power with which it began. A successful `off` is taken to have found its plug on.
    pub(super) fn power_at_start(&self) -> Option<Power> {
        self.before.or(self.found).or(self.brings.first().map(|power| power.opposite()))
    }

    pub(super) fn has_switched(&self) -> bool {
        !self.brings.is_empty() && !self.has_failed
    }
}

/// Cuts a transcript into parts that follow each other. The first begins before any event.
pub(crate) fn parts(transcript: &Transcript) -> Vec<MarkedPart> {
    let mut parts = vec![MarkedPart::default()];
    let mut last_end = None;
    for action in transcript.actions() {
        let end = action.end.map(|end| end.line());
        // A status within another action is a part of that action.
        if action.kind().only_reads() && end.is_some() && end < last_end {
            continue;
        }

        parts.extend(last_end.filter(|line| *line < action.begin.line()).map(unmarked_from));
        parts.push(MarkedPart::of_action(&action));
        last_end = end;
    }
    parts.extend(last_end.map(unmarked_from));
    parts
}

fn unmarked_from(line: usize) -> MarkedPart {
    MarkedPart { line, ..MarkedPart::default() }
}

/// Returns the index of the part that has this line.
pub(crate) fn part_at(parts: &[MarkedPart], line: usize) -> usize {
    parts.partition_point(|part| part.line <= line).saturating_sub(1)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_transcript::{ActionMark, DeviceIdentity, LinkInfo, TranscriptEvent, TranscriptHeader};

    use super::*;

    /// Returns the command that each part has carried out. A mark with an exit code is an end.
    fn commands(marks: &[(&str, Option<i32>)]) -> Vec<Option<PowerCommand>> {
        let event = |(action, exit): &(&str, Option<i32>)| {
            let mark = match exit {
                Some(_) => ActionMark::end(*action, None, *exit),
                None => ActionMark::begin(*action, None),
            };
            TranscriptEvent::mark(Duration::ZERO, 0, mark)
        };
        let header = TranscriptHeader::new(DeviceIdentity::new("a", "b"), LinkInfo::new("raw", "tcp", 1));

        let parts = parts(&Transcript { header, events: marks.iter().map(event).collect() });
        parts.iter().map(|part| part.goal().filter(|_| part.has_switched())).collect()
    }

    #[test]
    fn a_cycle_switches_off_and_on() {
        assert_eq!(commands(&[("cycle", None), ("cycle", Some(0))]), [None, Some(PowerCommand::Cycle), None]);
    }

    #[test]
    fn a_status_within_an_action_does_not_end_it() {
        let marks = |exit| [("off", None), ("status", None), ("status", Some(0)), ("off", Some(exit))];

        assert_eq!(commands(&marks(0)), [None, Some(PowerCommand::Off), None]);
        assert_eq!(commands(&marks(1)), [None, None, None]);
    }
}
