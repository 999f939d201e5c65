//! Lets the built-in agent describe the device, and compares the installed agent with it.

use regex::regex;

use super::Diagnosis;
use crate::probe::endpoint::{is_console, uses_tls};
use crate::probe::experiments::{self, OPERATOR, OptionChange};
use crate::probe::listing::PlugList;
use crate::probe::outcome::{PlugResult, PlugState, ProbeFailure};
use crate::probe::session::{may_ignore_login, state_of};
use crate::probe::{
    AgentAnswer, ContactError, DeviceAnswer, DeviceCode, DeviceFailure, FailedStage, Transport, connection,
    ssh, systems,
};

impl Diagnosis<'_, '_> {
    /// The built-in agent accepts any host key. So it gets no password for a server that the node's `ssh` refuses.
    pub(super) fn check_host_key(&mut self) -> Result<(), ProbeFailure> {
        let Some(endpoint) = self.endpoint(None).filter(|_| self.options().is_set("ssh")) else {
            return Ok(());
        };
        if ssh::reaches_login(self.session.host, &endpoint, self.options()) == Ok(true) {
            return Ok(());
        }

        // The key may only be new, and then the installed agent accepts it.
        let answer = self.installed_status()?;
        if state_of(&answer).is_none() {
            self.check_before_login(&answer)?;
        }
        Ok(())
    }

    /// Asks the device with the built-in agent, and keeps its list. Returns `None` if there is no such agent.
    pub(super) fn ask_built_in(
        &mut self,
        change: Option<OptionChange>,
    ) -> Result<Option<DeviceAnswer>, ProbeFailure> {
        // A BMC that refuses an operator's account to both agents would leave no login for the proof of the fix.
        let as_operator = experiments::for_options(self.options()).contains(&OPERATOR).then_some(OPERATOR);
        let wants_list = matches!(self.list, PlugList::NotRead) && change.is_none();
        let answer =
            self.session.ask_device(self.target, as_operator.into_iter().chain(change), wants_list)?;

        if let Some(answer) = answer.as_ref().filter(|_| change.is_none()) {
            self.system.clone_from(&answer.system);
            if let Some(rows) = answer.systems.as_ref().or(answer.plugs.as_ref()) {
                *self.list = PlugList::from_rows(rows.clone());
            }
        }
        Ok(answer)
    }

    pub(super) fn compare_with_built_in(&mut self, answer: DeviceAnswer) -> PlugResult {
        if let Some(result) = systems::wrong_choice(self.named_system(), &answer) {
            return result;
        }
        match answer.is_on.clone() {
            Ok(is_on) => self.compare_state(is_on),
            Err(failure) => self.explain_failure(&answer, failure),
        }
    }

    /// Checks that the installed agent reports the state that the built-in agent has read.
    fn compare_state(&mut self, is_on: bool) -> PlugResult {
        let answer = self.installed_status()?;
        let Some(installed_says_on) = state_of(&answer) else {
            let mut call = self.check_before_login(&answer)?;
            call.obstacle = self.try_changes(&self.changes(), Some(is_on))?;
            // The words of the agent are the same for many causes, and the device has shown none of them.
            call.causes.clear();
            call.works_with_built_in = true;
            return Err(ProbeFailure::Said(call.into()));
        };
        // The installed agent has read a state, so the device has not refused it.
        if installed_says_on || !is_on {
            self.session.refund();
        }
        if installed_says_on != is_on {
            return Err(ProbeFailure::Disagreement { installed_says_on, built_in: None });
        }

        // Pacemaker uses such a device only if the installed agent can list its plugs, and the node is among them.
        if self.target.is_asked() {
            self.run_list()?;
            if let Some(state) = self.list.unknown_plug(self.target) {
                return Ok(state);
            }
        }
        Ok(if is_on {
            PlugState::On { system: self.system.clone() }
        } else {
            PlugState::Off { listed: self.list.rows().to_vec() }
        })
    }

    /// Finds the cause when the built-in agent has read no state.
    fn explain_failure(&mut self, answer: &DeviceAnswer, mut failure: DeviceFailure) -> PlugResult {
        if failure.code == Some(DeviceCode::Login) && self.distrusts_certificate() {
            self.session.refund();
            (failure.stage, failure.code) = (FailedStage::Reach, None);
        }
        let change = self.find_answering_change(&failure);

        // After a refused login, the installed agent may not be allowed to run. The built-in agent's result then stands alone.
        let installed = self.installed_status().ok();
        let state = installed.as_ref().and_then(state_of);
        if let Some(change) = change.filter(|_| state != Some(true)) {
            self.session.refund_installed();
            return Err(ProbeFailure::WorksWith(change));
        }
        if state != Some(true)
            && let Some(result) = self.find_missing_plug(&failure, state == Some(false))
        {
            return result;
        }
        let Some(installed_says_on) = state else { return self.explain_both_failures(installed, failure) };

        let is_redfish = self.options().takes(systems::OPTION);
        if installed_says_on && is_redfish {
            systems::confirm(self.named_system(), answer, &failure)?;
        }
        if !has_not_reached_device(&failure) {
            return Err(ProbeFailure::Disagreement { installed_says_on, built_in: Some(failure) });
        }

        // The built-in agent lacks some options, algorithms and kinds of keys, and then knows nothing about the device.
        self.unconfirmed = Some(failure.words);
        self.accept_installed_state(installed_says_on)
    }

    /// Returns whether the built-in agent has refused the certificate. It reports that like a refused login.
    fn distrusts_certificate(&self) -> bool {
        let options = self.options();
        let is_verified = uses_tls(options) && !options.is_set("ssl_insecure") && !options.is_set("ssh");
        self.endpoint(None).filter(|_| is_verified).is_some_and(|endpoint| {
            let contact = self.session.host.contact(&endpoint.host, endpoint.port, Transport::Tls);
            matches!(contact, Err(ContactError::Certificate(_)))
        })
    }

    /// Returns the first change of the protocol with which the device accepts or refuses the built-in agent's login.
    fn find_answering_change(&mut self, failure: &DeviceFailure) -> Option<OptionChange> {
        if !may_be_wrong_protocol(failure) {
            return None;
        }
        for change in self.changes() {
            let may_help = match change.0 {
                "lanplus" | "snmp_version" => true,
                "cipher" => failure.stage == FailedStage::Login,
                _ => false,
            };
            if !may_help {
                continue;
            }
            let answer = self.ask_built_in(Some(change)).ok()??;
            if answer.is_on.err().is_none_or(|failure| has_reached_account(&failure)) {
                return Some(change);
            }
        }
        None
    }

    /// Returns the result if the list of the device is empty, or lacks the plug.
    fn find_missing_plug(&mut self, failure: &DeviceFailure, says_off: bool) -> Option<PlugResult> {
        // A list has the names of virtual machines, so it says nothing about a UUID.
        let is_uuid =
            |plug: &&str| regex!(r"^[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$").is_match(plug);
        if failure.code != Some(DeviceCode::NoSuchPlug) && self.target.candidate.plugs().iter().any(is_uuid) {
            return None;
        }

        let result = match self.list {
            PlugList::Empty => Err(ProbeFailure::NoPlugs { says_off }),
            PlugList::NotRead | PlugList::Rows(_) => Ok(self.list.unknown_plug(self.target)?),
        };
        self.session.refund();
        Some(result)
    }

    /// Finds the cause when neither agent has read a state. `installed` is `None` if that agent was not run.
    fn explain_both_failures(
        &mut self,
        installed: Option<AgentAnswer>,
        failure: DeviceFailure,
    ) -> PlugResult {
        connection::check_files(self.session.host, self.target)?;
        if may_ignore_login(self.target, failure.code) {
            let answers = self.endpoint(None).is_some_and(|endpoint| self.speaks(&endpoint, Transport::Snmp));
            return Err(if answers { ProbeFailure::IgnoredLogin } else { ProbeFailure::Device(failure) });
        }
        // If the built-in agent has failed for a reason of its own, the installed agent may still have been refused.
        let may_be_own_failure = has_not_reached_device(&failure) && failure.code.is_none();
        if !failure.is_refused_login() && !may_be_own_failure {
            self.session.refund_installed();
        }

        let endpoint = self.endpoint(None);
        if let Some(endpoint) = endpoint.filter(|it| it.transport != Some(Transport::Tcp))
            && failure.stage == FailedStage::Reach
        {
            let error = match failure.code {
                _ if self.target.resolved.is_none() => ContactError::UnknownName,
                Some(DeviceCode::PortClosed) => ContactError::Refused,
                _ => ContactError::Silent,
            };
            return Err(ProbeFailure::Unreachable { host: endpoint.host, port: endpoint.port, error });
        }

        // A wrong protocol on the port looks like a silent or garbled device to the built-in agent.
        let has_plain_answer = !matches!(failure.code, None | Some(DeviceCode::Silence | DeviceCode::Prompt));
        let Some(installed) = installed.filter(|_| !has_plain_answer) else {
            return Err(ProbeFailure::Device(failure));
        };
        if may_be_own_failure && is_console(self.options()) {
            return self.explain_installed_failure(&installed, None);
        }
        self.check_before_login(&installed)?;
        Err(ProbeFailure::Device(failure))
    }
}

fn has_not_reached_device(failure: &DeviceFailure) -> bool {
    matches!(failure.stage, FailedStage::Options | FailedStage::Reach)
}

/// Returns whether the device has accepted or refused the account, and so speaks the protocol.
fn has_reached_account(failure: &DeviceFailure) -> bool {
    matches!(failure.stage, FailedStage::Command | FailedStage::Parse)
        || matches!(failure.code, Some(DeviceCode::Login | DeviceCode::Privilege))
}

/// Devices ignore a version of IPMI or SNMP that they lack, or refuse it before they look at the account.
fn may_be_wrong_protocol(failure: &DeviceFailure) -> bool {
    failure.code == Some(DeviceCode::Protocol)
        || failure.code == Some(DeviceCode::Silence) && failure.stage == FailedStage::Reach
}
