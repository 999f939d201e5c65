//! The implementation of `Fence` for consoles, which opens and abandons sessions.

use std::collections::BTreeMap;

use fencelab_link::LinkTarget;

use super::{
    dialect::{ConsoleDialect, no_such_order},
    kind::ConsoleKind,
    plug::{ConsolePlug, PlugNotation},
    session::ConsoleSession,
    settings::ConsoleSettings,
    talk::ConsoleDialogue,
};
use crate::{
    context::RunContext,
    failure::AgentFailure,
    fence::{Fence, ListedOutlet, PowerState, WantedState},
};

/// A device with a console, or several under `port_as_ip`.
pub(crate) struct ConsoleFence {
    kind: &'static ConsoleKind,
    settings: ConsoleSettings,
    /// The open sessions by host.
    sessions: BTreeMap<String, ConsoleSession>,
}

impl ConsoleFence {
    pub(crate) fn new(kind: &'static ConsoleKind, settings: ConsoleSettings) -> Self {
        Self { kind, settings, sessions: BTreeMap::new() }
    }

    /// Returns the address of the device that has a plug. Under `port_as_ip`, the plug is that address.
    fn target(&self, plug: &str) -> LinkTarget {
        let mut target = self.settings.target.clone();
        if self.kind.notation == PlugNotation::Single && !plug.is_empty() {
            plug.clone_into(&mut target.host);
        }
        target
    }

    /// Runs `operation` in the open session with a device, or in a new one. If `may_retry` is set and the
    /// open session turns out to be lost, it runs once more in a new session.
    fn with_session<R>(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        may_retry: bool,
        operation: impl Fn(&dyn ConsoleDialect, &mut ConsoleDialogue<'_, '_>) -> Result<R, AgentFailure>,
    ) -> Result<R, AgentFailure> {
        let target = self.target(plug);
        let mut open_session = self.sessions.remove(&target.host);
        loop {
            let was_reused = open_session.is_some();
            let mut session = match open_session.take() {
                Some(session) => session,
                None => ConsoleSession::open(context, self.kind, &self.settings, &target)?,
            };
            let dialect = session.dialect;
            match operation(dialect, &mut session.talk(context, &self.settings)) {
                Ok(result) => {
                    self.sessions.insert(target.host, session);
                    return Ok(result);
                }
                // Late output in this session could be taken for the answer to a later command.
                Err(failure) => {
                    drop(session);
                    if !(was_reused && may_retry && failure.is_transient()) {
                        return Err(failure);
                    }
                    context.info(&format!("{failure}; trying again in a new session"));
                }
            }
        }
    }

    /// Parses a plug. If it names no switch, it gets the one of the options.
    fn plug(&self, plug: &str) -> Result<ConsolePlug, AgentFailure> {
        let mut plug = self.kind.plug(plug)?;
        plug.switch = plug.switch.or_else(|| self.settings.switch.clone());
        Ok(plug)
    }
}

impl Fence for ConsoleFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let parsed_plug = self.plug(plug)?;
        let state =
            self.with_session(context, plug, true, |dialect, talk| dialect.power(talk, &parsed_plug))?;
        if matches!(state, PowerState::Unknown(_)) {
            // Output that was not understood may not have been the answer. Only a device that echoes commands
            // rules that out.
            let host = self.target(plug).host;
            if self.sessions.get(&host).is_some_and(|session| !session.terminal.has_echo()) {
                self.sessions.remove(&host);
            }
        }
        Ok(state)
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let parsed_plug = self.plug(plug)?;
        // An order without an answer may have been carried out, so the caller looks at the plug before it repeats it.
        self.with_session(context, plug, false, |dialect, talk| dialect.set(talk, &parsed_plug, wanted))
    }

    fn cycle(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        let parsed_plug = self.plug(plug)?;
        // Never repeated, because a second cycle would interrupt the node again.
        self.with_session(context, plug, false, |dialect, talk| dialect.cycle(talk, &parsed_plug))
    }

    fn diag(&mut self, _: &mut RunContext<'_>, _: &str) -> Result<(), AgentFailure> {
        Err(no_such_order())
    }

    fn list(
        &mut self,
        context: &mut RunContext<'_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let outlets = self.with_session(context, "", true, |dialect, talk| {
            let Some(mut outlets) = dialect.list(talk, states)? else { return Ok(None) };
            if outlets.is_empty() {
                return Err(AgentFailure::no_plugs("the device lists no plugs at all"));
            }
            for outlet in &mut outlets {
                outlet.alias = super::text::one_line(&outlet.alias);
            }
            Ok(Some(outlets))
        })?;
        Ok(outlets)
    }

    fn close(&mut self, context: &mut RunContext<'_>) {
        context.deadline = None;
        for (_, mut session) in std::mem::take(&mut self.sessions) {
            let quit = session.dialect.quit();
            session.terminal.log_out(quit);
        }
    }
}
