//! Holds the duration of a replay against that of its recording.
//!
//! The same agent with the same call needs the same time. If it needs much less, it has waited for something
//! that the transcript does not have, and the replay would pass a timeout that fails on the device.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use fencelab_devices::time::has_measured_times;
use fencelab_transcript::setup::SetupTimes;
use fencelab_transcript::{EventKind, Transcript, TranscriptEvent};
use serde::Deserialize;

use super::job::ReplayJob;
use crate::runner::draft_proof::CHECKSUM;
use crate::search::plan::Plan;

/// The processor time that is allowed for the start of the recorded agent. The virtual clock counts none.
const START_TIME: Duration = Duration::from_secs(1);
/// The same for each session, for which the agent may have started a program.
const SESSION_TIME: Duration = Duration::from_millis(50);
/// A smaller difference may come from the load of the machine that has recorded.
const LEAST_DIFFERENCE: Duration = Duration::from_secs(1);
/// With less than this share of the recorded waits, the room would be wrong by more than a third.
const LEAST_SHARE: f64 = 2.0 / 3.0;

/// The durations of an action that replays much faster than it ran, without a change that explains it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct MissingTime {
    recorded: Duration,
    replayed: Duration,
}

impl MissingTime {
    pub(super) fn find(plan: &Plan, job: &ReplayJob, replayed: Duration) -> Option<Self> {
        let transcript = &job.recorded.transcript;
        // A timeout that does not end changes no duration. Any other option may.
        let is_unchanged = has_recorded_code(job) && plan.options.keys().all(|name| name.contains("timeout"));
        if !(is_unchanged || lacks_handshakes(transcript)) || !has_measured_times(transcript) {
            return None;
        }

        let sessions = BTreeSet::from_iter(transcript.events.iter().map(|event| event.session)).len();
        let computing = START_TIME + SESSION_TIME.saturating_mul(u32::try_from(sessions).unwrap_or(u32::MAX));
        let recorded = job.recorded.took();
        let waited = recorded.saturating_sub(computing);
        let is_much_faster = waited.saturating_sub(replayed) > LEAST_DIFFERENCE
            && replayed.as_secs_f64() < waited.as_secs_f64() * LEAST_SHARE;
        is_much_faster.then_some(Self { recorded, replayed })
    }
}

/// Returns whether a transcript is known to lack time, so that a changed agent may not be faster by its own merit.
fn lacks_handshakes(transcript: &Transcript) -> bool {
    let link = &transcript.header.link;
    let has_handshake = |event: &TranscriptEvent| matches!(&event.kind, EventKind::Open(details) if SetupTimes::from_details(details) != SetupTimes::default());
    (link.transport == "tls" || link.protocol == "ssh") && !transcript.events.iter().any(has_handshake)
}

fn has_recorded_code(job: &ReplayJob) -> bool {
    let stamps = job.recorded.transcript.header.extra.get(CHECKSUM).map(Vec::<u32>::deserialize);
    matches!(stamps, Some(Ok(stamps)) if job.subject.fingerprint.has_code(&stamps))
}

impl fmt::Display for MissingTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the agent is much faster than in the recording: {:.1} s instead of {:.1} s. The transcript lacks some \
             of its waits, so a timeout that passes here may fail on the device; record it again on an idle machine",
            self.replayed.as_secs_f64(),
            self.recorded.as_secs_f64()
        )
    }
}
