//! Notices a further plug in a command that does not spell its plugs, such as a bit mask or a count of relays.
//!
//! Nothing in such a command points to one plug, so `status` is asked for all plugs that may share its byte.

use fencelab_devices::Power;
use fencelab_learn::NamedTranscript;
use fencelab_suites::check::further_plugs::{has_word, last_word};
use fencelab_suites::draft_proof::replayed_result;

use super::Session;
use super::second_plug::NumberedName;
use crate::call::{RecordedCall, reported_state};
use crate::error::Error;
use crate::requests::SentRequest;

const BANK_SIZE: u32 = 8;

/// What is known about the plugs around a spare plug, while that is switched away from its first state and back.
pub(super) struct PlugBank {
    plug: String,
    first: Power,
    first_status: RecordedCall,
    others: Vec<String>,
    /// The other plugs that were seen in the first state, before any command.
    seen_before: Vec<String>,
    commands: Vec<SentRequest>,
    /// The other plugs that had the opposite state after those commands.
    suspects: Vec<String>,
}

impl Session<'_> {
    /// Returns `None` if a list shows all plugs, or if the plug has no number.
    pub(super) fn watch_bank(&mut self, plug: &str, first: Power, status: &RecordedCall) -> Option<PlugBank> {
        let name = NumberedName::parse(plug).filter(|_| self.watch.is_none())?;
        let start = name.number.saturating_sub(1) / BANK_SIZE * BANK_SIZE + 1;
        let numbers = (start..start.saturating_add(BANK_SIZE)).filter(|number| *number != name.number);
        let mut others = Vec::from_iter(numbers.map(|number| name.with_number(number)));
        others.retain(|other| self.may_ask_for(other));

        // Until `status` has shown both states, only an agent that advertises it gets a plug that the user has not named.
        let mut seen_before = Vec::new();
        if self.agent.metadata.is_some() && status.requests().iter().any(|it| it.is_frame) {
            seen_before = self.those_in(first, &others);
        }
        Some(PlugBank {
            plug: plug.to_owned(),
            first,
            first_status: status.clone(),
            others,
            seen_before,
            commands: Vec::new(),
            suspects: Vec::new(),
        })
    }

    /// Asks for the other plugs after this call has switched the spare one, unless its commands spell their plug.
    pub(super) fn note_bank(&mut self, bank: &mut PlugBank, call: &[SentRequest]) {
        bank.commands = self.status_requests.commands(call, &[]);
        let own = last_word(&bank.plug);
        // These numbers are also the usual codes for on and off.
        let may_be_code = own.parse::<u32>().is_ok_and(|number| number <= 2);
        let is_spelt = |command: &SentRequest| !command.is_frame && has_word(&command.text, &own);
        if may_be_code || !bank.commands.iter().any(is_spelt) {
            bank.suspects = self.those_in(bank.first.opposite(), &bank.others);
        }
    }

    /// Fails if a suspect has had the first state too, either before the spare plug was switched or now that it is back.
    pub(super) fn check_bank(&mut self, bank: &PlugBank) -> Result<(), Error> {
        let PlugBank { plug, first, .. } = bank;
        for other in &bank.suspects {
            let what = if self.status(other).state() == Some(*first) {
                format!("has followed plug {plug} off and on")
            } else if bank.seen_before.contains(other)
                || self.state_in(&bank.first_status, other) == Some(*first)
            {
                format!("was {first}, and is {} now", first.opposite())
            } else {
                continue;
            };
            let words = format!(
                "ANOTHER PLUG HAS CHANGED STATE (right-plug): plug {other} {what}. The agent has sent:{}\n\
                 Check that plug, and restore it yourself. Then fix the agent.",
                String::from_iter(bank.commands.iter().map(SentRequest::quote))
            );
            return Err(Error::Findings(words));
        }
        Ok(())
    }

    fn those_in(&mut self, state: Power, plugs: &[String]) -> Vec<String> {
        plugs.iter().filter(|plug| self.status(plug).state() == Some(state)).cloned().collect()
    }

    /// Returns the state that the agent reads for a plug from the recorded `status` of another one. This works if the
    /// device answers with the states of all plugs.
    fn state_in(&self, status: &RecordedCall, plug: &str) -> Option<Power> {
        let mut status = status.clone();
        status.marks().for_each(|mark| mark.plug = Some(plug.to_owned()));
        let named = NamedTranscript { name: "status.jsonl".to_owned(), transcript: status.transcript? };
        let variables = self.options.variables.clone();
        let (exit, stdout) = replayed_result(&self.agent.absolute_program(), variables, &[named])?;
        reported_state(exit, &stdout)
    }
}
