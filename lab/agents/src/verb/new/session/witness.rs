//! Asks the user whether the machine on a spare plug is really off. Everything else is only the agent's word.

use std::time::Duration;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_suites::draft_proof::PowerWitness;

use super::Session;
use crate::verb::new::plan::describe_plug;

/// The time for an answer. A plug must not stay off because the user has left the terminal.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);

impl Session<'_> {
    /// Refuses to switch again without a witness, if the machine kept its power the last time.
    pub(super) fn check_earlier_witness(&self) -> Result<(), VerbError> {
        let Some(witness) = self.denial().filter(|_| self.questions.is_none()) else { return Ok(()) };
        let words = format!(
            "in an earlier run, you answered that the machine on {} kept its power, so nothing was switched. Correct \
             the agent or the cabling. Then repeat this command on a terminal, without --yes, and answer the question again",
            describe_plug(&witness.plug)
        );
        Err(VerbError::new(ExitKind::Findings, words))
    }

    fn denial(&self) -> Option<&PowerWitness> {
        self.folder.notes.witness.as_ref().filter(|witness| !witness.lost_power)
    }

    /// Asks once, while the agent reports the plug as off. It fails if the machine still has power.
    pub(super) fn ask_witness(&mut self, plug: &str) -> Result<(), VerbError> {
        let Some(questions) = self.questions.take() else { return Ok(()) };
        let name = describe_plug(plug);
        let question = format!(
            "The agent has switched {} off. Has the machine that you meant really lost power? \
             [y/n, or Enter if you cannot tell]",
            harmless(&name)
        );
        let answer = questions.ask_within(&question, ANSWER_LIMIT, &|| self.recorder.is_interrupted())?;
        let lost_power = match answer.to_lowercase().as_str() {
            "y" | "yes" => true,
            "n" | "no" => false,
            _ if self.denial().is_some() => false,
            _ => return Ok(()),
        };

        self.folder.notes.witness = Some(PowerWitness { plug: plug.to_owned(), lost_power });
        self.folder.save_notes()?;
        if lost_power {
            return Ok(());
        }
        let words = format!(
            "THE AGENT REPORTS OFF FOR A MACHINE THAT HAS POWER, so it may have switched a plug other than {name}. \
             Check the cabling, and how the agent numbers its plugs."
        );
        Err(VerbError::new(ExitKind::Findings, words))
    }
}
