//! Gives a draft the answer times of its recordings, and keeps invented times out of it.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::replay::Timeline;
use fencelab_devices::time::{AnswerTimes, has_measured_times};
use fencelab_devices::{CommandFace, DeviceSpec, PlugDelays, duration, recorded_timeline};

use crate::description::amend;
use crate::device::{LearnedDevice, NamedTranscript};
use crate::note::{Certainty, LearnNote};
use crate::values::{in_braces, pairs};

/// Shorter times say more about the recording machine than about the device.
const SHORTEST: Duration = Duration::from_millis(100);

/// Returns the answer times of the transcripts that have measured ones.
pub(crate) fn measure(transcripts: &[NamedTranscript]) -> AnswerTimes {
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

/// Adds the key `answer` to a draft whose device was slow.
pub(crate) fn add(learned: &mut LearnedDevice, transcripts: &[NamedTranscript]) {
    let times = measure(transcripts);
    // Each call of a program has its own time already.
    if times == AnswerTimes::default() || learned.spec.endpoint::<CommandFace>().is_some() {
        return;
    }

    add_times(&mut learned.toml, "answer", &times.named());
    Arc::make_mut(&mut learned.spec).plant.answers = times;

    let list = times.named().map(|(kind, time)| format!("{kind} {}", duration::format(time))).join(", ");
    learned.notes.push(LearnNote::new(
        Certainty::Likely,
        "delay",
        format!("answers take as long as recorded: {list}"),
    ));
    learned.notes.sort_by_key(|note| note.certainty);
}

impl LearnedDevice {
    /// Returns a description that has no times, such as that of a crawl, with those of this device.
    #[must_use]
    pub fn add_times_to(&self, description: &str) -> String {
        let PlugDelays { off, on, soft_off, .. } = self.spec.plant.timing;
        let mut description = description.to_owned();
        add_times(&mut description, "answer", &self.spec.plant.answers.named());
        add_times(&mut description, "delay", &[("off", off), ("on", on), ("soft-off", soft_off)]);
        description
    }
}

/// Adds a table of times to `[plant]`, unless all are zero.
fn add_times(description: &mut String, key: &str, times: &[(&str, Duration)]) {
    if times.iter().any(|(_, time)| !time.is_zero()) {
        amend(description, &["plant"], key, in_braces(pairs(times.iter().copied())));
    }
}

/// Returns the transcripts with all invented times set to zero, as in a log that has none.
pub(crate) fn without_invented(transcripts: &[NamedTranscript]) -> Cow<'_, [NamedTranscript]> {
    let mut cleaned = Cow::Borrowed(transcripts);
    for (index, named) in transcripts.iter().enumerate() {
        if named.transcript.header.has_invented_times() {
            cleaned.to_mut()[index].transcript.events.iter_mut().for_each(|event| event.at = Duration::ZERO);
        }
    }
    cleaned
}

/// Returns a device that answers at once, for a comparison that sends each request at its recorded time.
pub(crate) fn without_answer_times(spec: &Arc<DeviceSpec>) -> Arc<DeviceSpec> {
    let mut spec = Arc::clone(spec);
    if spec.plant.answers != AnswerTimes::default() {
        Arc::make_mut(&mut spec).plant.answers = AnswerTimes::default();
    }
    spec
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_go_into_the_table_and_not_into_a_text_that_looks_like_it() {
        let description =
            "[device]\nnote = '''\n[plant]\n'''\n[ plant ] # the outlets\nplugs = []\n[plant.naming]\n";

        let mut changed = description.to_owned();
        add_times(&mut changed, "delay", &[("off", Duration::from_secs(2))]);

        assert_eq!(changed, description.replace("[]\n", "[]\ndelay = { off = \"2s\" }\n"));
    }
}
