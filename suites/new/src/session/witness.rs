//! Asks the user whether the machine on a spare plug is really off. Everything else is only the agent's word.

use fencelab_suites::draft_proof::PowerWitness;

use super::Session;
use crate::error::Error;
use crate::plug::describe_plug;

impl Session<'_> {
    /// Refuses to switch again without a witness, if the machine kept its power the last time.
    pub(super) fn check_earlier_witness(&self) -> Result<(), Error> {
        let Some(witness) = self.denial().filter(|_| !self.user.can_answer()) else { return Ok(()) };
        let words = format!(
            "in an earlier run, you answered that the machine on {} kept its power, so nothing was switched. Correct \
             the agent or the cabling. Then repeat this command on a terminal, without --yes, and answer the question again",
            describe_plug(&witness.plug)
        );
        Err(Error::Findings(words))
    }

    fn denial(&self) -> Option<&PowerWitness> {
        self.folder.notes.witness.as_ref().filter(|witness| !witness.lost_power)
    }

    /// Asks once, while the agent reports the plug as off. It fails if the machine still has power.
    pub(super) fn ask_witness(&mut self, plug: &str) -> Result<(), Error> {
        if !self.user.can_answer() {
            return Ok(());
        }
        let name = describe_plug(plug);
        let lost_power = match self.user.has_lost_power(plug)? {
            Some(lost_power) => lost_power,
            None if self.denial().is_some() => false,
            None => return Ok(()),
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
        Err(Error::Findings(words))
    }
}
