//! Masks the values that may be secrets, as `record` does, but keeps what a draft needs.
//!
//! One call does not show what a word is. Several calls do: a word that only `off` sends is its command, and a word that
//! no other call sends is a random id.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_transcript::doubts::{self, DoubtRules};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use crate::doubtful_values;

const SWITCHING_OFF: [&str; 3] = ["off", "disable", "reboot"];
const SWITCHING_ON: [&str; 3] = ["on", "enable", "reboot"];

/// What the calls of an agent have shown about its words.
#[derive(Default)]
pub(super) struct CallMasker {
    /// The source of the agent, and the values that are no secrets, such as the plugs.
    pub(super) rules: DoubtRules,
    /// Each sent word that looks like a password, with the action of each call that has sent it.
    senders: BTreeMap<String, Vec<String>>,
    call_count: usize,
}

impl CallMasker {
    pub(super) fn note_call(&mut self, action: &str, transcript: &Transcript) {
        let mut words = BTreeSet::new();
        for event in &transcript.events {
            if let EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } = &event.kind {
                words.extend(doubts::words(text).filter(|word| doubts::is_password(word)));
            }
        }
        for word in words {
            self.senders.entry(word.to_owned()).or_default().push(action.to_owned());
        }
        self.call_count += 1;
    }

    /// Masks a call that has been noted, and returns the number of masked values.
    pub(super) fn mask(&self, transcript: &mut Transcript) -> usize {
        let mut rules = self.rules.clone();
        let harmless = self.senders.iter().filter(|(_, actions)| self.is_harmless(actions));
        rules.kept.extend(harmless.map(|(word, _)| word.clone()));
        // The header has the options with which the agent is called again.
        rules.kept.insert(serde_json::to_string(&transcript.header.extra).unwrap_or_default());
        rules.kept.extend(transcript.actions().iter().filter_map(|action| action.plug().map(str::to_owned)));
        doubtful_values::mask(transcript, rules)
    }

    fn is_harmless(&self, actions: &[String]) -> bool {
        let is_random = actions.len() == 1 && self.call_count > 1;
        let is_only_in =
            |switching: &[&str; 3]| actions.iter().all(|action| switching.contains(&action.as_str()));
        is_random || [SWITCHING_OFF, SWITCHING_ON].iter().any(is_only_in)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_transcript::{DeviceIdentity, LinkInfo, TranscriptEvent, TranscriptHeader};

    use super::*;

    fn call(line: &str) -> Transcript {
        let header = TranscriptHeader::new(DeviceIdentity::new("a", "b"), LinkInfo::new("raw", "tcp", 23));
        Transcript { header, events: vec![TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, line)] }
    }

    #[test]
    fn a_password_is_masked_but_a_command_and_a_random_id_stay() {
        let calls =
            [("status", "Maple41Tq x7k2m9qp"), ("off", "Maple41Tq Kx0Dn7"), ("reboot", "Maple41Tq Kx0Dn7")];
        let mut masker = CallMasker::default();
        calls.iter().for_each(|(action, line)| masker.note_call(action, &call(line)));

        for (_, line) in calls {
            let mut transcript = call(line);
            masker.mask(&mut transcript);
            assert_eq!(transcript.events, call(&line.replace("Maple41Tq", "********")).events);
        }
    }
}
