//! Asks a device with the installed agent alone, and takes the cause of a failure from that agent's traffic.

use super::Diagnosis;
use crate::log::CauseKind;
use crate::probe::endpoint::{is_console, uses_tls};
use crate::probe::listing::PlugList;
use crate::probe::outcome::{PlugResult, PlugState, ProbeFailure, cause_of_status};
use crate::probe::session::state_of;
use crate::probe::{AgentAnswer, DeviceCode, DeviceFailure, FailedStage, Transport, WebServer, wire};

const HTTPS_PORT: u16 = 443;

impl Diagnosis<'_, '_> {
    pub(super) fn ask_installed_alone(&mut self) -> PlugResult {
        let seen = self.watch_status()?;
        let answer = self.installed_status()?;
        match (state_of(&answer), seen) {
            (None, seen) => self.explain_installed_failure(&answer, seen),
            // Many agents say "off" after any error.
            (Some(false), Some(failure)) if has_general_meaning(&failure) => {
                Err(ProbeFailure::Device(failure))
            }
            (Some(is_on), _) => self.accept_installed_state(is_on),
        }
    }

    /// Runs `status` through the recorder if the agent may speak HTTP, and returns the error that the device has sent.
    ///
    /// This call comes first, because a second call after a refused login could lock the account.
    fn watch_status(&mut self) -> Result<Option<DeviceFailure>, ProbeFailure> {
        let Some(server) = self.web_server() else { return Ok(None) };
        let Some(watched) = self.session.watch_status(self.target, &server)? else { return Ok(None) };
        let failure = wire::failure(&watched)
            .map(|failure| DeviceFailure { words: self.session.quote(&failure.words), ..failure });

        // The recorder has its own TLS. So a state counts only if the agent also reads it without the recorder.
        let has_worked = match state_of(&watched.answer) {
            Some(is_on) => is_on || !failure.as_ref().is_some_and(has_general_meaning),
            None => false,
        };
        let is_refused = !has_worked && failure.as_ref().is_some_and(|it| it.stage == FailedStage::Login);
        let needs_direct_call = watched.was_hindered || has_worked && !watched.exchanges.is_empty();
        if needs_direct_call && !is_refused {
            return Ok(None);
        }
        // A proxy can also confuse an agent. Once the login is known to work, a second call costs nothing.
        let is_accepted = wire::login(&watched.exchanges) == wire::SeenLogin::Accepted;
        if !is_accepted || watched.answer.code.is_none() {
            self.status = Some(watched.answer);
        }
        Ok(failure)
    }

    fn web_server(&self) -> Option<WebServer> {
        let options = self.options();
        let endpoint =
            self.endpoint(None).filter(|it| it.transport == Some(Transport::Tcp) && !is_console(options))?;
        // Some agents use TLS without being told.
        let may_use_tls = options.takes("ssl_insecure") || endpoint.port == HTTPS_PORT;
        let uses_tls = uses_tls(options) || may_use_tls && self.speaks(&endpoint, Transport::Tls);
        Some(WebServer { host: endpoint.host, port: endpoint.port, uses_tls })
    }

    /// Checks a state of the installed agent against its list. Many agents say "off" for a plug that does not exist, and
    /// "on" if one of several plugs is on.
    pub(super) fn accept_installed_state(&mut self, is_on: bool) -> PlugResult {
        let listed = self.read_list();
        if self.target.is_asked() {
            listed?;
        }

        // A single plug that is on exists, even if the list has it under another name.
        let must_be_listed = !is_on || self.target.is_asked() || self.target.candidate.plugs().len() > 1;
        if let Some(state) = self.list.unknown_plug(self.target).filter(|_| must_be_listed) {
            return Ok(state);
        }
        Ok(if is_on {
            PlugState::On { system: self.named_system().map(str::to_owned) }
        } else {
            PlugState::Off { listed: self.list.rows().to_vec() }
        })
    }

    /// Finds out why the installed agent has failed. `seen` is the error that the recorder has seen.
    pub(super) fn explain_installed_failure(
        &mut self,
        answer: &AgentAnswer,
        seen: Option<DeviceFailure>,
    ) -> PlugResult {
        if let Some(failure) = seen.as_ref().filter(|failure| failure.stage == FailedStage::Login) {
            return Err(ProbeFailure::Device(failure.clone()));
        }
        if let Some(state) = self.list.unknown_plug(self.target) {
            return Ok(state);
        }
        let mut call = self.check_before_login(answer)?;

        let is_silent = seen.as_ref().is_some_and(|failure| failure.code == Some(DeviceCode::Silence));
        let is_refused = call.causes == [CauseKind::LoginRefused];
        if !is_silent
            && !is_refused
            && self.read_list().is_ok()
            && let Some(state) = self.list.unknown_plug(self.target)
        {
            return Ok(state);
        }
        call.has_empty_list = matches!(self.list, PlugList::Empty);

        match seen {
            // SOAP reports every error with 500, also a refused login. Only the agent has read the content.
            Some(failure)
                if failure.code == Some(DeviceCode::HttpStatus(500))
                    && call.causes.contains(&CauseKind::LoginRefused) => {}
            Some(failure) if has_general_meaning(&failure) || call.causes.len() != 1 => {
                return Err(ProbeFailure::Device(failure));
            }
            None if !is_refused => call.obstacle = self.try_changes(&self.changes(), None)?,
            Some(_) | None => {}
        }
        Err(ProbeFailure::Said(call.into()))
    }

    /// Reads the list of plugs with the installed agent, unless it is known.
    fn read_list(&mut self) -> Result<(), ProbeFailure> {
        if matches!(self.list, PlugList::NotRead)
            && let Some(answer) = self.run_list()?
        {
            let separator = self.options().explicit("separator").filter(|it| !it.is_empty()).unwrap_or(",");
            *self.list = PlugList::parse(&answer.output, separator);
        }
        Ok(())
    }
}

/// Returns whether an answer of the device is an error for every agent. A 404, for example, can be part of a search.
fn has_general_meaning(failure: &DeviceFailure) -> bool {
    !matches!(failure.code, Some(DeviceCode::HttpStatus(status)) if cause_of_status(status).is_none())
}
