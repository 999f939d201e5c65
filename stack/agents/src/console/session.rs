//! Opens a session with one console: connects, logs in and chooses the dialect.

use std::time::Duration;

use fencelab_link::LinkTarget;

use super::{
    dialect::ConsoleDialect,
    kind::{ConsoleKind, DialectChoice},
    login::log_in,
    settings::ConsoleSettings,
    talk::ConsoleDialogue,
    terminal::Terminal,
};
use crate::{context::RunContext, failure::AgentFailure};

/// The pause before another try, if the device is unreachable or has no free session.
const BACK_OFF: Duration = Duration::from_millis(500);

/// An open session with a console that is at its prompt.
pub(crate) struct ConsoleSession {
    pub(crate) terminal: Terminal,
    pub(crate) dialect: &'static dyn ConsoleDialect,
    opening: String,
}

impl ConsoleSession {
    /// Opens a session. A device that cannot be reached, or hangs up at once, is tried again while time remains.
    pub(crate) fn open(
        context: &mut RunContext<'_>,
        kind: &'static ConsoleKind,
        settings: &ConsoleSettings,
        target: &LinkTarget,
    ) -> Result<Self, AgentFailure> {
        let until = context.until(context.timing.login());
        loop {
            let failure = match Self::try_open(context, kind, settings, target, until) {
                Ok(session) => return Ok(session),
                Err(failure) => failure,
            };
            let wake = context.now().saturating_add(BACK_OFF);
            if !context.may_retry(&failure) || wake >= until {
                return Err(failure);
            }
            context.info(&format!("{failure}; trying again"));
            context.sleep_until(wake);
        }
    }

    fn try_open(
        context: &mut RunContext<'_>,
        kind: &'static ConsoleKind,
        settings: &ConsoleSettings,
        target: &LinkTarget,
        until: Duration,
    ) -> Result<Self, AgentFailure> {
        let mut terminal =
            Terminal::open(context, target, &settings.transport, kind, settings.prompts.clone(), until)?;
        if settings.transport.is_serial_line() {
            terminal.wake_serial_line(until)?;
        }
        let opening = log_in(&mut terminal, context, kind, settings, until)?;
        let mut talk = ConsoleDialogue { terminal: &mut terminal, context, settings, opening: &opening };
        let dialect = match kind.dialect {
            DialectChoice::Always(dialect) => dialect,
            DialectChoice::By(choose) => choose(&mut talk)?,
        };
        dialect.start(&mut talk)?;
        Ok(Self { terminal, dialect, opening })
    }

    /// Returns the handle through which a dialect sends commands.
    pub(crate) fn talk<'t, 'c>(
        &'t mut self,
        context: &'t mut RunContext<'c>,
        settings: &'t ConsoleSettings,
    ) -> ConsoleDialogue<'t, 'c> {
        ConsoleDialogue { terminal: &mut self.terminal, context, settings, opening: &self.opening }
    }
}
