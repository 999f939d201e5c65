//! Measures the answer times of recordings, and keeps invented times out of comparisons.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::replay::Timeline;
use fencelab_devices::time::{AnswerTimes, has_measured_times};
use fencelab_devices::{DeviceSpec, duration, recorded_timeline};

use crate::NamedTranscript;

/// Shorter times say more about the recording machine than about the device.
const SHORTEST: Duration = Duration::from_millis(100);

/// Returns the answer times of the transcripts that have measured ones.
pub fn measure(transcripts: &[NamedTranscript]) -> AnswerTimes {
    let timelines: Vec<Timeline> = (transcripts.iter().map(|named| &named.transcript))
        // Devices delay the refusal of a wrong login on purpose.
        .filter(|transcript| has_measured_times(transcript) && !transcript.header.extra.contains_key("trial"))
        .filter_map(recorded_timeline)
        .collect();

    let [login, status, command, other] =
        Timeline::answer_times(&timelines).named().map(|(_, time)| rounded(time));
    AnswerTimes { login, status, command, other }
}

fn rounded(time: Duration) -> Duration {
    if time <= SHORTEST {
        return Duration::ZERO;
    }
    Duration::new(time.as_secs(), time.subsec_millis() / 10 * 10_000_000).min(duration::MAX)
}

/// Returns the transcripts with all invented times set to zero, as in a log that has none.
pub fn without_invented(transcripts: &[NamedTranscript]) -> Cow<'_, [NamedTranscript]> {
    let mut cleaned = Cow::Borrowed(transcripts);
    for (index, named) in transcripts.iter().enumerate() {
        if named.transcript.header.has_invented_times() {
            cleaned.to_mut()[index].transcript.events.iter_mut().for_each(|event| event.at = Duration::ZERO);
        }
    }
    cleaned
}

/// Returns a device that answers at once, for a comparison that sends each request at its recorded time.
pub fn without_answer_times(spec: &Arc<DeviceSpec>) -> Arc<DeviceSpec> {
    let mut spec = Arc::clone(spec);
    if spec.plant.answers != AnswerTimes::default() {
        Arc::make_mut(&mut spec).plant.answers = AnswerTimes::default();
    }
    spec
}
