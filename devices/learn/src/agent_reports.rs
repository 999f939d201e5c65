//! Corrects the marks of an agent whose `status` always ends with 0.

use std::collections::BTreeMap;

use fencelab_devices::Power;
use fencelab_transcript::actions::ActionKind;
use fencelab_transcript::{ActionMark, EventKind};

use crate::device::NamedTranscript;
use crate::note::{Certainty, LearnNote};
use crate::story::{EXIT_OFF, EXIT_ON};
use crate::trial::Trial;

/// Returns the recordings with the exit code that each `status` should have had after the previous off or on,
/// and a note about it. Returns `None` unless the agent reported "on" after an off, and never reported "off".
pub(crate) fn with_expected_statuses(
    transcripts: &[NamedTranscript],
) -> Option<(Vec<NamedTranscript>, LearnNote)> {
    let mut corrected = transcripts.to_vec();
    let mut powers: BTreeMap<Option<String>, Option<Power>> = BTreeMap::new();
    let mut first_wrong = None;
    for named in corrected.iter_mut().filter(|named| Trial::of(named).is_none()) {
        for event in &mut named.transcript.events {
            let EventKind::Mark(mark) = &mut event.kind else { continue };
            if mark.phase != ActionMark::END {
                continue;
            }

            let power = powers.entry(mark.plug.clone()).or_default();
            match (ActionKind::from_name(mark.action.as_deref().unwrap_or_default()), mark.exit) {
                (ActionKind::Status, Some(EXIT_OFF)) => return None,
                (ActionKind::Status, Some(EXIT_ON)) if *power == Some(Power::Off) => {
                    first_wrong.get_or_insert_with(|| named.name.clone());
                    mark.exit = Some(EXIT_OFF);
                }
                (ActionKind::Status, Some(EXIT_ON)) if power.is_none() => mark.exit = None,
                (ActionKind::Switch(goal), Some(0)) => *power = Some(goal.into()),
                (kind, _) if kind.switches() => *power = None,
                _ => {}
            }
        }
    }

    let text = format!(
        "the agent's `status` exits with 0 even when the plug is off, as in {}; the \
         states were learned from the recorded off and on instead",
        first_wrong?
    );
    Some((corrected, LearnNote::new(Certainty::Likely, "status", text)))
}
