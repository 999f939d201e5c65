//! What a session tells and asks the user.

use fencelab_devices::Power;
use fencelab_transcript::Transcript;

use crate::error::Error;
use crate::plan::Round;

/// The user's side of a session.
pub trait SessionUser {
    fn tell(&self, progress: Progress<'_>);

    /// Returns whether [`Self::has_lost_power`] may be asked.
    fn can_answer(&self) -> bool;

    /// Asks whether the machine on a plug is really off. The answer is `None` if the user cannot tell.
    fn has_lost_power(&mut self, plug: &str) -> Result<Option<bool>, Error>;

    /// Gets each recording that will be saved, and completes its header.
    fn note_call(&mut self, transcript: &mut Transcript);

    /// Masks the values that may be secrets in the recordings of a round, each with its action. The `plug_ids` must stay.
    fn mask(&mut self, recordings: &mut [(String, Transcript)], plug_ids: &[String]) -> Result<(), Error>;
}

/// A step of a session. Its texts may quote the agent or the device.
#[derive(Clone, Copy)]
pub enum Progress<'a> {
    /// The agent does not list the states of all plugs.
    Unwatched,
    /// A command of an earlier session for this plug is outstanding.
    Waiting(&'a str),
    Recorded {
        round: &'a Round,
        actions: &'a [&'a str],
    },
    /// The round might switch another plug again.
    LeftOut(&'a Round),
    /// A command may have reached another plug.
    Suspicion(&'a str),
    /// A round has failed, but the session returns a graver error.
    Failed(&'a Error),
    Restored {
        plug: &'a str,
        power: Power,
        is_confirmed: bool,
    },
}
