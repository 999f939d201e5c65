//! Gives a draft the answer times of its recordings.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::time::AnswerTimes;
use fencelab_devices::{CommandFace, PlugDelays, duration};
use fencelab_player::answer_times::measure;
pub(crate) use fencelab_player::answer_times::{without_answer_times, without_invented};

use crate::description::amend;
use crate::device::{LearnedDevice, NamedTranscript};
use crate::note::{Certainty, LearnNote};
use crate::values::{in_braces, pairs};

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
