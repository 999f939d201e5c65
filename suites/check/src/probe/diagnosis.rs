//! Asks a device for one plug. This file has the steps that both ways of asking share.
//!
//! If there is a built-in agent, it describes the device, and the installed agent is compared with it (`built_in`).
//! Otherwise the installed agent and its traffic are all there is (`installed`).

mod built_in;
mod installed;

use std::collections::BTreeMap;

use super::connection::{self, Reach};
use super::device::PlugReading;
use super::endpoint::Endpoint;
use super::experiments::{self, OptionChange, with_changes};
use super::listing::PlugList;
use super::outcome::{PlugResult, ProbeFailure, UnexplainedCall};
use super::session::{DeviceSession, ReadAction, state_of};
use super::{AgentAnswer, ContactError, ProbeTarget, Transport, systems};
use crate::agents::AgentOptions;
use crate::log::CauseKind;

/// The causes with which an agent gives up on this machine, whatever the device would do.
const LOCAL_CAUSES: [CauseKind; 3] =
    [CauseKind::BadOption, CauseKind::ToolMissing, CauseKind::BlockedLocally];

/// The calls for one target.
pub(super) struct Diagnosis<'a, 's> {
    session: &'a mut DeviceSession<'s>,
    target: &'a ProbeTarget<'a>,
    list: &'a mut PlugList,
    /// The options of a call for `status`. They have the stored secrets.
    given: BTreeMap<String, String>,
    /// The answer of the installed agent to that call, once it has run.
    status: Option<AgentAnswer>,
    /// The path of the Redfish system that the built-in agent has read.
    system: Option<String>,
    /// The reason why the built-in agent could not ask the device.
    unconfirmed: Option<String>,
}

impl<'a, 's> Diagnosis<'a, 's> {
    pub(super) fn new(
        session: &'a mut DeviceSession<'s>,
        target: &'a ProbeTarget<'a>,
        list: &'a mut PlugList,
    ) -> Self {
        Self { session, target, list, given: BTreeMap::new(), status: None, system: None, unconfirmed: None }
    }

    pub(super) fn run(mut self) -> PlugReading {
        let result = self.find_result();
        let labels = self.list.labels(self.target, self.system.as_deref());
        PlugReading { result, labels, unconfirmed: self.unconfirmed, change: self.session.change }
    }

    fn find_result(&mut self) -> PlugResult {
        if !self.target.has_action(ReadAction::Status) {
            let why = "its agent is not installed here, or has no status action";
            return Err(ProbeFailure::NotAsked(why.to_owned()));
        }

        self.given = self.session.options(self.target, true)?;
        self.check_host_key()?;
        match self.ask_built_in(None)? {
            Some(answer) => self.compare_with_built_in(answer),
            None => self.ask_installed_alone(),
        }
    }

    /// Returns the answer of the installed agent to `status`. The agent runs only once.
    fn installed_status(&mut self) -> Result<AgentAnswer, ProbeFailure> {
        if let Some(answer) = &self.status {
            return Ok(answer.clone());
        }
        let answer = self.session.call(self.target, ReadAction::Status, None)?;
        Ok(self.status.insert(answer).clone())
    }

    /// Fails with the cause if a failed call cannot have come as far as the login. Otherwise it describes the call.
    fn check_before_login(&mut self, answer: &AgentAnswer) -> Result<UnexplainedCall, ProbeFailure> {
        connection::check_files(self.session.host, self.target).inspect_err(|_| self.session.refund())?;
        let mut call = self.session.describe(self.target, ReadAction::Status, answer);
        if matches!(call.causes[..], [cause] if LOCAL_CAUSES.contains(&cause)) {
            return Err(ProbeFailure::Said(call.into()));
        }

        let reach = self.check_connection(&call.causes)?;
        rule_out(&mut call, reach);
        Ok(call)
    }

    /// Returns how far a connection comes without a login. It fails with the cause if the agent cannot have come to one.
    fn check_connection(&mut self, causes: &[CauseKind]) -> Result<Reach, ProbeFailure> {
        let Some(endpoint) = self.endpoint(None) else { return Ok(Reach::Unknown) };
        let checked = connection::check(self.session.host, &endpoint, self.options(), causes);
        let reach = checked.inspect_err(|_| self.session.refund());

        // The device may offer only SSH or TLS, on this port or on the usual one of that protocol.
        for change in self.changes() {
            let transport = match change {
                ("ssh", _) => Transport::Ssh,
                ("ssl", _) => Transport::Tls,
                _ => continue,
            };
            let Some(other) = self.endpoint(Some(change)) else { continue };
            let is_own_port = other.port == endpoint.port;
            if is_own_port != reach.is_ok() || !self.speaks(&other, transport) {
                continue;
            }
            // Some agents use TLS without being told, but none uses SSH in that way.
            if transport == Transport::Ssh {
                self.session.refund();
            }
            self.try_changes(&[change], None)?;
        }
        reach
    }

    fn speaks(&self, endpoint: &Endpoint, transport: Transport) -> bool {
        let contact = self.session.host.contact(&endpoint.host, endpoint.port, transport);
        matches!(contact, Ok(()) | Err(ContactError::Certificate(_)))
    }

    /// Fails with the first change with which the installed agent reports a state. That must be the `known` state, if the
    /// built-in agent has read one. Otherwise it returns the reason if not all changes could be tried.
    fn try_changes(
        &mut self,
        changes: &[OptionChange],
        known: Option<bool>,
    ) -> Result<Option<String>, ProbeFailure> {
        let own_port = self.endpoint(None).map(|endpoint| endpoint.port);
        for change in changes {
            let other = self.endpoint(Some(*change)).filter(|other| Some(other.port) != own_port);
            if other.is_some_and(|other| !self.speaks(&other, Transport::Tcp)) {
                continue;
            }
            let state = match self.session.call(self.target, ReadAction::Status, Some(*change)) {
                Ok(answer) => state_of(&answer),
                Err(ProbeFailure::NotAsked(obstacle)) => return Ok(Some(obstacle)),
                Err(failure) => return Err(failure),
            };
            if state.is_some() && (known.is_none() || state == known) {
                self.session.refund();
                return Err(ProbeFailure::WorksWith(*change));
            }
        }
        Ok(None)
    }

    /// Returns the changes that may be tried. There are none while one is being proved.
    fn changes(&self) -> Vec<OptionChange> {
        if self.session.change.is_some() { Vec::new() } else { experiments::for_options(self.options()) }
    }

    /// Runs `list` with the installed agent, unless the device has none. It fails if the agent does.
    fn run_list(&mut self) -> Result<Option<AgentAnswer>, ProbeFailure> {
        if self.target.candidate.plug.is_none() || !self.target.has_action(ReadAction::List) {
            return Ok(None);
        }
        let answer = self.session.call(self.target, ReadAction::List, None)?;
        if answer.code != Some(0) {
            let call = self.session.describe(self.target, ReadAction::List, &answer);
            return Err(ProbeFailure::Said(call.into()));
        }
        Ok(Some(answer))
    }

    fn options(&self) -> AgentOptions<'_> {
        AgentOptions { given: &self.given, ..self.target.candidate.options }
    }

    fn named_system(&self) -> Option<&str> {
        self.options().explicit(systems::OPTION).filter(|path| !path.is_empty())
    }

    fn endpoint(&self, change: Option<OptionChange>) -> Option<Endpoint> {
        let given = &with_changes(&self.given, change);
        Endpoint::new(self.target.candidate.address?, AgentOptions { given, ..self.options() })
    }
}

/// Removes the causes that a connection without a login has disproved.
fn rule_out(call: &mut UnexplainedCall, reach: Reach) {
    call.is_reachable = reach != Reach::Unknown;
    // Words with one meaning may be about a step that the connection has not made.
    if call.causes.len() < 2 {
        return;
    }
    call.causes.retain(|cause| match cause {
        CauseKind::DeviceUnreachable => reach == Reach::Unknown,
        CauseKind::CertificateRefused => reach != Reach::Handshake,
        _ => true,
    });
}
