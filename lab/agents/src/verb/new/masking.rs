//! Masks the values that may be secrets, as `record` does, and asks only about those that the agent's calls do not explain.
//!
//! A secret is the same in each call that sends it. So if two calls send different values in the same place, those are
//! commands or random ids. A long value that no call repeats may also be a salted hash, so it is masked.

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_transcript::Transcript;
use fencelab_transcript::values::{FoundValue, ValueKind, ValueSorter};

use crate::questions::Questions;
use crate::unknown_values::UnknownValues;

/// The number of characters before a value that make its place.
const PLACE_CHARS: usize = 10;
/// The length of the shortest hash of a password, which is that of crypt(3).
const SHORTEST_HASH: usize = 13;
/// Two calls may differ only by their action, so it takes three to show that a value is new each time.
const FRESH_CALLS_MIN: usize = 3;
/// The folders of the programs that a distribution has installed. Their code is public, and so holds no secret.
const PUBLIC_FOLDERS: [&str; 5] = ["/usr/bin", "/usr/lib", "/usr/libexec", "/usr/sbin", "/usr/share"];

/// What the calls of an agent have shown about its values.
pub(super) struct CallMasker {
    /// It knows the values that are no secrets, such as the plugs.
    pub(super) sorter: ValueSorter,
    /// For each call, the place and the text of each unknown value.
    calls: Vec<BTreeSet<(String, Vec<u8>)>>,
    values: UnknownValues,
}

impl CallMasker {
    pub(super) fn new(agent: &Path) -> Self {
        let source = String::from_utf8_lossy(&std::fs::read(agent).unwrap_or_default()).into_owned();
        let mut sorter = ValueSorter::default();
        sorter.expect(&source);
        if agent.canonicalize().is_ok_and(|path| PUBLIC_FOLDERS.iter().any(|folder| path.starts_with(folder)))
        {
            sorter.keep(&source);
        }
        Self { sorter, calls: Vec::new(), values: UnknownValues::default() }
    }

    pub(super) fn note_call(&mut self, transcript: &Transcript) {
        let unknown = self.sort(transcript).into_iter().filter(|found| found.kind == ValueKind::Unknown);
        self.calls.push(unknown.map(|found| (place_of(&found), found.value.sent)).collect());
    }

    /// Masks calls that have been noted, after one question about their unknown values.
    pub(super) fn mask(
        &mut self,
        transcripts: &mut [&mut Transcript],
        questions: Option<&mut Questions>,
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<(), VerbError> {
        for transcript in transcripts.iter() {
            let mut found = self.sort(transcript);
            for found in found.iter_mut().filter(|it| it.kind == ValueKind::Unknown && self.may_be_hash(it)) {
                found.kind = ValueKind::Named;
            }
            found.retain(|found| found.kind != ValueKind::Unknown || !self.varies(found));
            self.values.add(found);
        }
        if let Some(questions) = questions {
            self.values.ask(questions, is_interrupted)?;
        }
        let mut masker = self.values.masker();
        transcripts.iter_mut().for_each(|transcript| masker.mask(&mut transcript.events));
        Ok(())
    }

    fn sort(&self, transcript: &Transcript) -> Vec<FoundValue> {
        let mut sorter = self.sorter.clone();
        // The header has the options with which the agent is called again.
        sorter.keep(&serde_json::to_string(&transcript.header.extra).unwrap_or_default());
        let mut found = sorter.sort(&transcript.events);
        // An agent may send only a part of its plug's name.
        for plug in transcript.actions().iter().filter_map(|action| action.plug()) {
            found.retain(|it| {
                it.kind != ValueKind::Unknown || !plug.contains(&*String::from_utf8_lossy(&it.value.plain))
            });
        }
        found
    }

    /// Returns whether a value is long, and each call has new ones in its place. No replay could compare it.
    fn may_be_hash(&self, found: &FoundValue) -> bool {
        let place = place_of(found);
        let calls = self.calls.iter().filter(|call| call.iter().any(|(other, _)| *other == place));
        let values = Vec::from_iter(calls.clone().flatten().filter(|(other, _)| *other == place));
        found.value.plain.len() >= SHORTEST_HASH
            && calls.count() >= FRESH_CALLS_MIN
            && BTreeSet::from_iter(&values).len() == values.len()
    }

    /// Returns whether a call that lacks this value has another one in its place.
    fn varies(&self, found: &FoundValue) -> bool {
        let place = place_of(found);
        let mut others =
            self.calls.iter().filter(|call| call.iter().all(|(_, sent)| *sent != found.value.sent));
        others.any(|call| call.iter().any(|(other, _)| *other == place))
    }
}

fn place_of(found: &FoundValue) -> String {
    let before = found.context.split(&*String::from_utf8_lossy(&found.value.sent)).next().unwrap_or_default();
    // The text before it may end with another value that varies. A parameter is the same in each URL.
    let last_words =
        before.rsplit(|sign: char| sign.is_numeric() || "?&".contains(sign)).next().unwrap_or_default();
    last_words.chars().rev().take(PLACE_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_transcript::{DeviceIdentity, LinkInfo, Side, TranscriptEvent, TranscriptHeader};

    use super::*;

    fn call(line: &str) -> Transcript {
        let header = TranscriptHeader::new(DeviceIdentity::new("a", "b"), LinkInfo::new("raw", "tcp", 23));
        Transcript { header, events: vec![TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, line)] }
    }

    #[test]
    fn a_value_that_stays_the_same_is_a_question_but_a_command_and_a_random_id_stay() {
        let lines = [
            "id x7k2m9qp status",
            "id p3q8r1zt unlock tulip731 do Kx0Dn7",
            "id w5v6b2nn unlock tulip731 do Kx0Up9",
        ];
        let mut masker = CallMasker::new(Path::new("/missing"));
        let mut calls = lines.map(call);
        calls.iter().for_each(|call| masker.note_call(call));

        masker.mask(&mut calls.each_mut(), None, &|| false).unwrap();

        assert_eq!(
            calls.map(|it| it.events),
            lines.map(|line| call(&line.replace("tulip731", "**?1**")).events)
        );
    }

    #[test]
    fn a_long_value_that_is_new_in_each_call_is_masked() {
        let mut masker = CallMasker::new(Path::new("/missing"));
        let mut calls =
            ["abJnggxhB9yWI", "cdQx81mzTr4Lk", "efPw72hhYs0Vb"].map(|it| call(&format!("as {it}")));
        calls.iter().for_each(|call| masker.note_call(call));

        masker.mask(&mut calls.each_mut(), None, &|| false).unwrap();

        assert_eq!(calls.map(|it| it.events), [(); 3].map(|()| call("as ********").events));
    }
}
