//! Finds a recording that is of no use, before anything is switched.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_learn::NamedTranscript;
use fencelab_recorder::dialogues::unechoed_warning;
use fencelab_suites::draft_proof::replay_failure;
use fencelab_transcript::redact::{OMITTED, PLACEHOLDER};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use super::Session;
use crate::call::RecordedCall;
use crate::error::Error;

/// After this time, a clock in a request has another value.
const CLOCK_STEP: Duration = Duration::from_millis(1100);

impl Session<'_> {
    /// Fails unless the agent reports the same state on a replay of its `status` as on the device.
    pub(super) fn prove_status(&mut self, status: &RecordedCall) -> Result<(), Error> {
        let mut recordings = Vec::from_iter(status.transcript.clone());
        if self.failure_on_replay(&recordings).is_none() {
            return Ok(());
        }

        // Only a second call shows which words of a request are a clock or a random id.
        std::thread::sleep(CLOCK_STEP);
        recordings.extend(self.status(self.plan.first_plug()).transcript);
        let Some(failure) = self.failure_on_replay(&recordings) else { return Ok(()) };
        let mut events = recordings.iter().flat_map(|recording| &recording.events);
        let cause = match events.find_map(|event| event.extra.get(OMITTED)?.as_str()) {
            Some(why) => format!("The recorder left out {why}."),
            None => "The agent must send the same requests in each call, apart from ids that the device only repeats, and must \
                     take its login from options. Encryption prevents a replay, and so does a checksum over an id or a password. \
                     If a request states the length of the password as text, use an account whose password has 12 characters."
                .to_owned(),
        };
        let words =
            format!("the recorded `status` cannot be replayed, so nothing was switched: {failure}\n{cause}");
        Err(Error::Untested(self.agent.login.secrets.mask_known(&words)))
    }

    fn failure_on_replay(&self, recordings: &[Transcript]) -> Option<String> {
        let named = recordings.iter().enumerate().map(|(index, transcript)| NamedTranscript {
            name: format!("status-{}.jsonl", index + 1),
            transcript: transcript.clone(),
        });
        replay_failure(
            &self.agent.absolute_program(),
            self.options.variables.clone(),
            &Vec::from_iter(named),
            &self.agent.login.secrets,
        )
    }
}

/// Fails if the recorder could not read the requests of a call, or has masked a command.
pub fn check_readable(recording: &Transcript, has_password: bool) -> Result<(), Error> {
    let reason = if let Some(why) = find_unread_answer(recording) {
        format!("{why}. Give the agent's login with --credentials, or name its option with --password-in")
    } else if let Some(warning) = unechoed_warning(&recording.events)
        && most_masked_lines(recording) > usize::from(has_password)
    {
        format!(
            "{warning}. If the agent runs a client program, record that with `--link command --device PROGRAM`"
        )
    } else {
        return Ok(());
    };
    let words = format!(
        "fencelab cannot read the recording of the agent's first call, so nothing was switched: {reason}"
    );
    Err(Error::Untested(words))
}

/// Returns the recorder's reason if it could not decode an answer within a session. Stray datagrams have no session.
fn find_unread_answer(recording: &Transcript) -> Option<&str> {
    recording.events.iter().filter(|event| event.session != 0).find_map(|event| match &event.kind {
        EventKind::Say { from: Side::Device, body: MessageBody::Hex(_) } => event.extra.get("why")?.as_str(),
        _ => None,
    })
}

/// Returns the largest number of masked lines that the agent has typed in one session.
fn most_masked_lines(recording: &Transcript) -> usize {
    let mut typed: BTreeMap<u32, String> = BTreeMap::new();
    for event in &recording.events {
        if let EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } = &event.kind {
            typed.entry(event.session).or_default().push_str(text);
        }
    }
    let masked_lines =
        |text: &String| text.split(['\r', '\n']).filter(|line| line.contains(PLACEHOLDER)).count();
    typed.values().map(masked_lines).max().unwrap_or(0)
}
