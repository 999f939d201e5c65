//! Asks a device for one plug, and narrows a failure: the connection, one query by the built-in agent, the list of plugs, and
//! one changed option at a time.

use std::collections::BTreeMap;

use super::connection::{self, Reach};
use super::endpoint::{Endpoint, uses_tls};
use super::experiments::{self, OPERATOR, OptionChange, with_change};
use super::listing::PlugList;
use super::outcome::{PlugResult, PlugState, ProbeFailure, UnexplainedCall, cause_of};
use super::session::{DeviceSession, ReadAction, may_ignore_login};
use super::{
    AgentAnswer, ContactError, DeviceAnswer, DeviceCode, DeviceFailure, FailedStage, ProbeTarget, Transport,
    systems,
};
use crate::agents::AgentOptions;
use crate::log::CauseKind;

/// The exit code of `status` for a plug that is off.
const OFF: i32 = 2;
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
}

impl<'a, 's> Diagnosis<'a, 's> {
    pub(super) fn new(
        session: &'a mut DeviceSession<'s>,
        target: &'a ProbeTarget<'a>,
        list: &'a mut PlugList,
    ) -> Self {
        Self { session, target, list, given: BTreeMap::new() }
    }

    pub(super) fn run(mut self) -> PlugResult {
        if !self.target.has_action(ReadAction::Status) {
            let why = "its agent is not installed here, or has no action status";
            return Err(ProbeFailure::NotAsked(why.to_owned()));
        }

        self.given = self.session.options(self.target, true)?;
        let answer = self.session.call(self.target, ReadAction::Status, None)?;
        if answer.code == Some(0) {
            return self.confirm_on();
        }
        if says_off(&answer) { self.examine_off() } else { self.narrow(&answer) }
    }

    /// Finds out whether "on" is the state of the machine that Pacemaker would fence.
    fn confirm_on(&mut self) -> PlugResult {
        // Pacemaker looks for the node in the list of the device.
        if self.target.is_asked() {
            if let Some(failed) = self.read_list()? {
                return Err(ProbeFailure::Said(
                    self.session.describe(self.target, ReadAction::List, &failed).into(),
                ));
            }
            if let Some(state) = self.list.unknown_plug(self.target) {
                return Ok(state);
            }
        }

        // An agent says "on" if one of several plugs is, even if another does not exist.
        if self.target.candidate.plugs().len() > 1
            && self.read_list()?.is_none()
            && let Some(state) = self.list.unknown_plug(self.target)
        {
            return Ok(state);
        }

        if self.options().takes(systems::OPTION)
            && let Some(answer) = self.session.ask_device(self.target, None)?
        {
            return systems::confirm(self.named_system(), answer);
        }
        Ok(PlugState::On { system: None })
    }

    /// Finds out what "off" rests on. Many agents say so for a plug that the device lacks, and for any answer that they do not know.
    fn examine_off(&mut self) -> PlugResult {
        let answer = self.session.ask_device(self.target, None).ok().flatten();
        let is_refused = answer.as_ref().and_then(failure_of).is_some_and(DeviceFailure::is_refused_login);
        // For TLS, the built-in agent may only have refused the certificate.
        if !is_refused || uses_tls(self.options()) {
            self.session.refund();
        }
        if let Some(result) = self.find_wrong_plug(answer.as_ref()) {
            return result;
        }

        let objection = answer.as_ref().and_then(|answer| match &answer.is_on {
            Ok(is_on) => is_on.then(|| "reads that it is on".to_owned()),
            Err(failure) if matches!(failure.stage, FailedStage::Options | FailedStage::Reach) => None,
            Err(_) if is_refused && uses_tls(self.options()) => None,
            Err(failure) => Some(format!("gets no state ({})", failure.words)),
        });
        let listed = answer.and_then(|answer| answer.systems).unwrap_or_else(|| self.list.rows().to_vec());
        Ok(PlugState::Off { listed, objection })
    }

    fn narrow(&mut self, first: &AgentAnswer) -> PlugResult {
        if let Some(state) = self.list.unknown_plug(self.target) {
            return Ok(state);
        }
        connection::check_files(self.session.host, self.target)?;
        let mut call = self.session.describe(self.target, ReadAction::Status, first);
        if matches!(call.causes[..], [cause] if LOCAL_CAUSES.contains(&cause)) {
            return Err(ProbeFailure::Said(call.into()));
        }

        let reach = self.check_connection(&call.causes)?;
        rule_out(&mut call, reach);
        // A device ignores a wrong community and a wrong version alike. The only login that is left tries the other version.
        let has_community =
            self.options().takes("community") && self.options().get("snmp_version") != Some("3");
        if has_community && call.causes.contains(&CauseKind::NoAnswer) {
            call.obstacle = self.try_changes(&self.changes())?;
            return Err(if call.is_reachable {
                ProbeFailure::IgnoredLogin
            } else {
                ProbeFailure::Said(call.into())
            });
        }

        let answer = self.ask_device(reach).unwrap_or_else(|obstacle| {
            call.obstacle = Some(obstacle);
            None
        });
        if let Some(answer) = &answer {
            self.settle_login(answer, &call)?;
        }
        if let Some(result) = self.find_wrong_plug(answer.as_ref()) {
            return result;
        }
        call.has_empty_list = matches!(self.list, PlugList::Empty);
        self.conclude(call, answer.map(|answer| answer.is_on))
    }

    /// Returns how far a connection comes without a login. It fails with the cause if the agent cannot have come to one.
    fn check_connection(&mut self, causes: &[CauseKind]) -> Result<Reach, ProbeFailure> {
        let Some(endpoint) = self.endpoint(&self.given) else { return Ok(Reach::Unknown) };
        let checked = connection::check(self.session.host, &endpoint, self.options(), causes);
        let reach = checked.inspect_err(|_| self.session.refund());

        // The device may offer only SSH or TLS, on this port or on the usual one of that protocol.
        for change in self.changes() {
            let transport = match change {
                ("ssh", _) => Transport::Ssh,
                ("ssl", _) => Transport::Tls,
                _ => continue,
            };
            let Some(other) = self.endpoint(&with_change(&self.given, Some(change))) else { continue };
            let is_own_port = other.port == endpoint.port;
            if is_own_port != reach.is_ok() || !self.speaks(&other, transport) {
                continue;
            }
            // Some agents use TLS without being told, but none uses SSH in that way.
            if transport == Transport::Ssh {
                self.session.refund();
            }
            self.try_changes(&[change])?;
        }
        reach
    }

    fn speaks(&self, endpoint: &Endpoint, transport: Transport) -> bool {
        let contact = self.session.host.contact(&endpoint.host, endpoint.port, transport);
        matches!(contact, Ok(()) | Err(ContactError::Certificate(_)))
    }

    /// Asks with the built-in agent, unless it cannot stand for the installed one. It fails with the reason if that is not allowed.
    fn ask_device(&mut self, reach: Reach) -> Result<Option<DeviceAnswer>, String> {
        let uses_ssh = self.options().is_set("ssh");
        if reach == Reach::OnlyWithOtherTls {
            return Ok(None);
        }

        // A BMC would refuse the account of an operator a second time, which leaves no login for the proof of the fix.
        let change = Some(OPERATOR).filter(|change| self.changes().contains(change));
        let answer = match self.session.ask_device(self.target, change) {
            Err(ProbeFailure::NotAsked(obstacle)) => return Err(obstacle),
            answer => answer.ok().flatten(),
        };

        // On consoles, it lacks some options, algorithms and kinds of keys. Its own failure then says nothing about the call.
        let is_console = uses_ssh || self.options().takes("command_prompt");
        let stage = answer.as_ref().and_then(failure_of).map(|failure| failure.stage);
        let is_own_failure = stage == Some(FailedStage::Options) && is_console
            || stage == Some(FailedStage::Reach) && uses_ssh;
        Ok(answer.filter(|_| !is_own_failure))
    }

    /// Fails if the device refuses the login. Otherwise the first call has not been refused either.
    fn settle_login(&mut self, answer: &DeviceAnswer, call: &UnexplainedCall) -> Result<(), ProbeFailure> {
        match &answer.is_on {
            Err(failure) if may_ignore_login(self.target, failure.code) && call.is_reachable => {
                Err(ProbeFailure::IgnoredLogin)
            }
            Err(failure) if may_ignore_login(self.target, failure.code) || failure.is_refused_login() => {
                Err(ProbeFailure::Device(failure.clone()))
            }
            _ => {
                self.session.refund();
                Ok(())
            }
        }
    }

    /// Returns the result if the systems or the plugs of the device lack that of the node.
    fn find_wrong_plug(&mut self, answer: Option<&DeviceAnswer>) -> Option<PlugResult> {
        if let Some(result) = answer.and_then(|answer| systems::wrong_choice(self.named_system(), answer)) {
            return Some(result);
        }
        // The list needs a login too.
        let failure = answer.and_then(failure_of);
        if failure.is_some_and(|it| {
            matches!(it.stage, FailedStage::Options | FailedStage::Reach | FailedStage::Login)
        }) {
            return None;
        }

        self.read_list().ok()?;
        let is_missing = failure.is_some_and(|failure| failure.code == Some(DeviceCode::NoSuchPlug));
        // Some agents also print an empty list after a refused login, so the built-in agent must agree.
        if matches!(self.list, PlugList::Empty) && is_missing {
            return Some(Err(ProbeFailure::NoPlugs));
        }
        self.list.unknown_plug(self.target).map(Ok)
    }

    /// Tries the changes that the result of the built-in agent leaves open, and otherwise returns what is known.
    fn conclude(
        &mut self,
        mut call: UnexplainedCall,
        built_in: Option<Result<bool, DeviceFailure>>,
    ) -> PlugResult {
        let mut changes = self.changes();
        match &built_in {
            None if call.causes == [CauseKind::LoginRefused] => changes.clear(),
            None | Some(Ok(_)) => {}
            Some(Err(failure))
                if matches!(failure.code, None | Some(DeviceCode::Protocol | DeviceCode::Silence)) =>
            {
                changes.retain(|change| *change != OPERATOR && failure.stage != FailedStage::Options);
            }
            Some(Err(_)) => changes.clear(),
        }
        call.obstacle = self.try_changes(&changes)?.or(call.obstacle);

        match built_in {
            Some(Err(failure)) if failure.code.is_some() || cause_of(&failure).is_some() => {
                return Err(ProbeFailure::Device(failure));
            }
            // The words of the agent are the same for many causes, and the device has shown none of them.
            Some(result) => {
                call.causes.clear();
                call.built_in = Some(result.map_err(|failure| failure.words));
            }
            None => {}
        }
        Err(ProbeFailure::Said(call.into()))
    }

    /// Fails with the first change that makes `status` work. Otherwise it returns the reason if not all could be tried.
    fn try_changes(&mut self, changes: &[OptionChange]) -> Result<Option<String>, ProbeFailure> {
        let own_port = self.endpoint(&self.given).map(|endpoint| endpoint.port);
        for change in changes {
            let other = self.endpoint(&with_change(&self.given, Some(*change)));
            if other
                .is_some_and(|other| Some(other.port) != own_port && !self.speaks(&other, other.transport))
            {
                continue;
            }
            match self.session.call(self.target, ReadAction::Status, Some(*change)) {
                Ok(answer) if answer.code == Some(0) || says_off(&answer) => {
                    self.session.refund();
                    return Err(ProbeFailure::WorksWith(*change));
                }
                Ok(_) => {}
                Err(ProbeFailure::NotAsked(obstacle)) => return Ok(Some(obstacle)),
                Err(failure) => return Err(failure),
            }
        }
        Ok(None)
    }

    /// Returns the changes that may be tried. There are none while one is being proved.
    fn changes(&self) -> Vec<OptionChange> {
        if self.session.change.is_some() { Vec::new() } else { experiments::for_options(self.options()) }
    }

    /// Runs `list` unless it has worked before, and returns its answer if it fails.
    fn read_list(&mut self) -> Result<Option<AgentAnswer>, ProbeFailure> {
        let can_list = self.target.candidate.plug.is_some() && self.target.has_action(ReadAction::List);
        if !can_list || !matches!(self.list, PlugList::NotRead) {
            return Ok(None);
        }
        let answer = self.session.call(self.target, ReadAction::List, None)?;
        if answer.code != Some(0) {
            return Ok(Some(answer));
        }

        let separator = self.options().explicit("separator").filter(|it| !it.is_empty()).unwrap_or(",");
        *self.list = PlugList::parse(&answer.output, separator);
        Ok(None)
    }

    fn options(&self) -> AgentOptions<'_> {
        AgentOptions { given: &self.given, ..self.target.candidate.options }
    }

    fn named_system(&self) -> Option<&str> {
        self.options().explicit(systems::OPTION).filter(|path| !path.is_empty())
    }

    fn endpoint(&self, given: &BTreeMap<String, String>) -> Option<Endpoint> {
        Endpoint::new(self.target.candidate.address?, AgentOptions { given, ..self.options() })
    }
}

fn says_off(answer: &AgentAnswer) -> bool {
    // Python ends with the same code if it cannot start.
    answer.code == Some(OFF) && (answer.output.contains("OFF") || answer.errors.is_empty())
}

fn failure_of(answer: &DeviceAnswer) -> Option<&DeviceFailure> {
    answer.is_on.as_ref().err()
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
