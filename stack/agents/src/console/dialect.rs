//! The interface to the commands that a console understands after the login.

use super::{plug::ConsolePlug, talk::ConsoleDialogue};
use crate::{
    failure::{AgentFailure, FailedStep},
    fence::{ListedOutlet, PowerState, WantedState},
};

/// The commands of one kind of console. Each call is one query or one order, and the device is at its prompt
/// before and after it. After a failure the session is abandoned, so implementations need not clean up.
pub(crate) trait ConsoleDialect: Sync {
    /// Prepares the session, once after the login.
    fn start(&self, talk: &mut ConsoleDialogue<'_, '_>) -> Result<(), AgentFailure> {
        let _ = talk;
        Ok(())
    }

    /// Asks for the state of a plug.
    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure>;

    /// Orders a plug on or off.
    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure>;

    /// Orders a power cycle.
    fn cycle(&self, talk: &mut ConsoleDialogue<'_, '_>, plug: &ConsolePlug) -> Result<(), AgentFailure> {
        let _ = (talk, plug);
        Err(no_such_order())
    }

    /// Lists the plugs, or returns `None` if the device cannot. Their states need only be valid if `states`
    /// is set.
    fn list(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure>;

    /// Returns the commands that end the session.
    fn quit(&self) -> &'static [&'static str];
}

/// Returns the failure for an order that the device does not support.
pub(crate) fn no_such_order() -> AgentFailure {
    AgentFailure::permanent(FailedStep::Command, "there is no such order to this device")
}
