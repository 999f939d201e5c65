//! Measures the logins of IPMI and SNMPv3 and the handshakes of TLS and SSH, which a replay makes afresh.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_transcript::setup::SetupTimes;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use serde_json::Value;

use super::timeline::median;

/// Returns the mean time of a step, so that a whole login takes as long as the recorded ones.
///
/// `step_of` gives a request and its answer the same number, and none to a message outside a login.
pub(crate) fn step_time(transcript: &Transcript, step_of: fn(&Value) -> Option<u64>) -> Option<Duration> {
    let mut asked = BTreeMap::new();
    let mut times: BTreeMap<u64, Vec<Duration>> = BTreeMap::new();
    for event in &transcript.events {
        let EventKind::Say { from, body: MessageBody::Object { value, .. } } = &event.kind else { continue };
        let Some(step) = step_of(value) else { continue };
        if *from == Side::Agent {
            asked.entry((event.session, step)).or_insert(event.at);
        } else if let Some(at) = asked.remove(&(event.session, step)) {
            times.entry(step).or_default().push(event.at.saturating_sub(at));
        }
    }

    let steps = u32::try_from(times.len()).ok()?;
    times.into_values().filter_map(median).sum::<Duration>().checked_div(steps)
}

/// Returns the time for a handshake of TLS or SSH after this number of earlier ones. One beyond the recorded
/// ones takes their median.
pub(crate) fn of_connection(transcript: &Transcript, earlier: usize) -> Duration {
    let times = Vec::from_iter(transcript.events.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => Some(SetupTimes::from_details(details).handshake),
        _ => None,
    }));
    times.get(earlier).copied().or_else(|| median(times)).unwrap_or_default()
}
