//! Decides how long a repetition may be held up before it proves nothing.
//!
//! Load hides a bug in two ways. The agent misses a pause of the device, and finds an answer complete or a
//! plug switched. Or one of its timeouts expires, and it never gets to the bug.

use std::time::Duration;

use fencelab_devices::fault::FaultKind;
use fencelab_transcript::{EventKind, Side, TranscriptEvent};

use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::finding::{Finding, Repetition};

/// Agents and their tools count their timeouts in whole seconds.
const SHORTEST_TIMEOUT: Duration = Duration::from_secs(1);
/// No fault pauses for less, and an agent can miss a shorter pause on an idle machine, too.
const SHORTEST_PAUSE: Duration = Duration::from_millis(20);

/// Returns the hold-up that can explain why `played` did not show the finding, or `None` if none can.
pub(super) fn of(finding: &Finding, repetition: &Repetition, played: &PlayedCase) -> Option<Duration> {
    let events = finding.transcript.as_ref().map_or(&[][..], |transcript| &transcript.events);
    let changes = finding.truth.changes.iter().map(|change| change.at);
    // The dialogue need not show the pause inside an answer, so the shortest one is assumed.
    let splits = repetition
        .case
        .faults
        .iter()
        .any(|fault| matches!(fault.kind, FaultKind::Split(_) | FaultKind::SplitWord(_)));
    let pause = if splits { Some(SHORTEST_PAUSE) } else { shortest_pause(events, changes) };

    let is_one_run = repetition.needs == RequiredRuns::Once && played.earlier.is_none();
    let had_nothing_to_miss = pause.is_none() && repetition.took < SHORTEST_PAUSE;
    let met_its_timeouts = repetition.case.faults.is_empty() && played.run.exit.is_success();
    if is_one_run && had_nothing_to_miss && met_its_timeouts {
        return None;
    }

    // The agent needs a part of the time for its own work.
    Some(pause.unwrap_or(SHORTEST_TIMEOUT).min(SHORTEST_TIMEOUT) / 2)
}

/// Returns the shortest silence after which the device sent something, hung up or switched a plug.
fn shortest_pause(events: &[TranscriptEvent], changes: impl Iterator<Item = Duration>) -> Option<Duration> {
    let before_events = events
        .windows(2)
        .filter(|pair| is_from_device(&pair[1]))
        .map(|pair| pair[1].at.saturating_sub(pair[0].at));
    let before_changes =
        changes.filter_map(|at| events.iter().filter_map(|event| at.checked_sub(event.at)).min());

    before_events.chain(before_changes).filter(|pause| *pause >= SHORTEST_PAUSE).min()
}

fn is_from_device(event: &TranscriptEvent) -> bool {
    matches!(event.kind, EventKind::Say { from: Side::Device, .. } | EventKind::Close(Side::Device))
}

#[cfg(test)]
mod tests {
    use fencelab_transcript::MessageBody;
    use fencelab_transcript::Side::{Agent, Device};

    use super::*;

    fn pause_in_millis(messages: &[(u64, Side)], changes: &[u64]) -> Option<u128> {
        let events = Vec::from_iter(messages.iter().map(|&(at, from)| TranscriptEvent {
            at: Duration::from_millis(at),
            session: 1,
            kind: EventKind::Say { from, body: MessageBody::Text(String::new()) },
            extra: fencelab_transcript::Map::new(),
        }));
        let changes = changes.iter().copied().map(Duration::from_millis);
        shortest_pause(&events, changes).map(|pause| pause.as_millis())
    }

    #[test]
    fn an_answer_in_pieces_has_a_pause() {
        assert_eq!(pause_in_millis(&[(0, Agent), (1, Device), (481, Device)], &[]), Some(480));
    }

    #[test]
    fn a_plug_that_moves_late_has_a_pause() {
        assert_eq!(pause_in_millis(&[(50, Agent), (50, Device)], &[300]), Some(250));
    }

    #[test]
    fn a_sleep_of_the_agent_is_no_pause_of_the_device() {
        assert_eq!(pause_in_millis(&[(0, Device), (50, Agent), (50, Device)], &[50]), None);
    }
}
