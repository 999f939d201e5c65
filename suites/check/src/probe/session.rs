//! Runs the agents for one device. All logins of a probe go through here, so its rules for safety are in one place.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::Duration;

use fencelab_fenced::FenceAction;
use fencelab_fenced::device::AgentCapabilities;
use fencelab_fenced::secrets::{self, SecretError};

use super::endpoint::usual_spelling;
use super::experiments::{OptionChange, with_changes};
use super::outcome::{ProbeFailure, UnexplainedCall};
use super::wire::{self, SeenLogin};
use super::{
    AgentAnswer, AgentRequest, DeviceAnswer, DeviceCode, FailedStage, ProbeHost, ProbeTarget, WatchedAnswer,
    WebServer,
};
use crate::agents::AgentOptions;
use crate::log::{self, CauseKind};
use crate::rules::RuleContext;

/// The number of logins that may be refused for one account. Many devices lock it at the third.
const REFUSALS_MAX: usize = 2;
/// Pacemaker's time limit for `status` and `list` if the device has none, in seconds.
pub(super) const USUAL_SECONDS: u32 = 60;
/// The longest time limit for these two actions.
const SECONDS_MAX: u32 = 120;
/// The exit code of `status` for a plug that is off.
const OFF: i32 = 2;
/// The names under which some agent takes its action.
const ACTION_OPTIONS: [&str; 3] = ["action", "option", "operation"];
/// The options with which an agent writes its dialogue to a file, or keeps its errors from us.
const LOG_OPTIONS: [&str; 3] = ["debug", "debug_file", "quiet"];
/// The causes with which an agent fails before the device can refuse a login, or after it has accepted one.
const WITHOUT_REFUSAL: [CauseKind; 8] = [
    CauseKind::BadOption,
    CauseKind::ToolMissing,
    CauseKind::BlockedLocally,
    CauseKind::DeviceUnreachable,
    CauseKind::HandshakeFailed,
    CauseKind::CertificateRefused,
    CauseKind::WrongProtocol,
    CauseKind::PlugUnknown,
];

/// The only actions that a probe can ask for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ReadAction {
    Status,
    List,
    Monitor,
}

impl ReadAction {
    pub(super) const ALL: [Self; 3] = [Self::Status, Self::List, Self::Monitor];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::List => "list",
            Self::Monitor => "monitor",
        }
    }
}

/// An account by its host and its user. One of a directory has no host, because all devices share it.
type Account = (String, String);
/// An account, and the secrets with which a call logs in.
type Login = (Account, Vec<String>);

/// The failed calls that may have been refused logins, and the logins that have worked.
#[derive(Default)]
pub(super) struct LoginBudget {
    refusals: BTreeMap<Account, usize>,
    accepted: Vec<(Login, Caller)>,
}

/// Who logs in. An installed agent may garble a password that works for the built-in agent, for example in a shell.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Caller {
    BuiltIn,
    Installed,
}

impl LoginBudget {
    fn is_accepted(&self, login: &Login, caller: Caller) -> bool {
        self.accepted.iter().any(|(known, by)| known == login && (*by == caller || *by == Caller::Installed))
    }
}

/// The calls to one device.
pub(super) struct DeviceSession<'a> {
    pub(super) context: &'a RuleContext<'a>,
    pub(super) host: &'a dyn ProbeHost,
    /// The change that all calls have, while a fix is being proved.
    pub(super) change: Option<OptionChange>,
    budget: &'a mut LoginBudget,
    /// The accounts that the failures for the current plug were charged to.
    charges: Vec<(Account, Caller)>,
    /// The number of logins in one call of the installed agent, once a call has shown it.
    logins_per_call: Option<usize>,
    stored_secrets: Vec<String>,
}

impl<'a> DeviceSession<'a> {
    pub(super) fn new(
        context: &'a RuleContext<'a>,
        host: &'a dyn ProbeHost,
        budget: &'a mut LoginBudget,
    ) -> Self {
        Self {
            context,
            host,
            change: None,
            budget,
            charges: Vec::new(),
            logins_per_call: None,
            stored_secrets: Vec::new(),
        }
    }

    /// Runs the installed agent for `status` or `list`, with the time limit of that action.
    pub(super) fn call(
        &mut self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        change: Option<OptionChange>,
    ) -> Result<AgentAnswer, ProbeFailure> {
        let is_status = action == ReadAction::Status;
        let limit = time_limit(target, if is_status { FenceAction::Status } else { FenceAction::List });
        let options = with_changes(&self.options(target, is_status)?, change);
        self.run(target, action, &options, limit)
    }

    /// Runs the installed agent with these options, for at most this number of seconds.
    pub(super) fn run(
        &mut self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        options: &BTreeMap<String, String>,
        seconds: u32,
    ) -> Result<AgentAnswer, ProbeFailure> {
        self.permit_login(target, options, Caller::Installed)?;
        let request = request(target, action, options, seconds);
        let answer = self.host.run_agent(&request).map_err(ProbeFailure::NotAsked)?;
        self.count_call(target, action, options, &answer);
        Ok(answer)
    }

    /// Runs the installed agent for `status` through the recorder. Returns `None` if the recorder cannot reach the server.
    pub(super) fn watch_status(
        &mut self,
        target: &ProbeTarget<'_>,
        server: &WebServer,
    ) -> Result<Option<WatchedAnswer>, ProbeFailure> {
        let options = self.options(target, true)?;
        self.permit_login(target, &options, Caller::Installed)?;
        let request = request(target, ReadAction::Status, &options, time_limit(target, FenceAction::Status));
        let watched = self.host.watch_agent(&request, server).map_err(ProbeFailure::NotAsked)?;
        let Some(watched) = watched else { return Ok(None) };

        let login = login_of(target, &options);
        match (!watched.exchanges.is_empty()).then(|| wire::login(&watched.exchanges)) {
            None if watched.was_hindered => {}
            None => self.count_call(target, ReadAction::Status, &options, &watched.answer),
            Some(SeenLogin::Accepted) => self.accept(login, Caller::Installed),
            Some(SeenLogin::Refused(count)) if watched.answer.code != Some(0) => {
                self.logins_per_call = Some(count);
                self.charge(&login, Caller::Installed, count);
            }
            Some(SeenLogin::Refused(count) | SeenLogin::Unclear(count)) => {
                self.logins_per_call = Some(count);
                self.count_call(target, ReadAction::Status, &options, &watched.answer);
            }
        }
        Ok(Some(watched))
    }

    /// Asks the device once with the built-in agent. Returns `None` if there is no such agent.
    pub(super) fn ask_device(
        &mut self,
        target: &ProbeTarget<'_>,
        changes: impl IntoIterator<Item = OptionChange>,
        wants_list: bool,
    ) -> Result<Option<DeviceAnswer>, ProbeFailure> {
        let options = with_changes(&self.options(target, true)?, changes);
        self.permit_login(target, &options, Caller::BuiltIn)?;
        let request = request(target, ReadAction::Status, &options, USUAL_SECONDS);
        let mut answer = self.host.ask_device(&request, wants_list).map_err(ProbeFailure::NotAsked)?;

        let login = login_of(target, &options);
        match answer.as_mut().map(|answer| &mut answer.is_on) {
            None => {}
            Some(Ok(_)) => self.accept(login, Caller::BuiltIn),
            Some(Err(failure)) => {
                if failure.is_refused_login() || may_ignore_login(target, failure.code) {
                    self.charge(&login, Caller::BuiltIn, 1);
                } else if matches!(failure.stage, FailedStage::Command | FailedStage::Parse) {
                    // The device has talked to this account, so it has not refused the earlier calls either.
                    self.refund();
                }
                // A page or a screen of the device may repeat a secret in a form that the agent has not masked.
                if matches!(failure.code, Some(DeviceCode::HttpStatus(_))) || failure.words.contains('"') {
                    failure.words = self.quote(&failure.words);
                }
            }
        }
        Ok(answer)
    }

    /// Counts a call of the installed agent whose traffic does not show what has become of its login.
    fn count_call(
        &mut self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        options: &BTreeMap<String, String>,
        answer: &AgentAnswer,
    ) {
        let login = login_of(target, options);
        // Some monitors do not log in, and some agents say "off" or print an empty list after any error.
        if answer.code == Some(0) {
            match action {
                ReadAction::Monitor => {}
                ReadAction::List if answer.output.trim().is_empty() => {
                    self.charge(&login, Caller::Installed, 1)
                }
                ReadAction::List | ReadAction::Status => self.accept(login, Caller::Installed),
            }
            return;
        }

        let causes = self.describe(target, action, answer).causes;
        if !may_be_refusal(&causes) {
            return;
        }
        // If nothing suggests a refusal, one more call is allowed, so that `list` can show a wrong plug.
        if state_of(answer).is_some() || !causes.is_empty() && !causes.contains(&CauseKind::LoginRefused) {
            self.logins_per_call.get_or_insert(1);
        }
        self.charge(&login, Caller::Installed, self.logins_in_call(target, options));
    }

    /// Returns how often one call of the installed agent may send a wrong password.
    fn logins_in_call(&self, target: &ProbeTarget<'_>, given: &BTreeMap<String, String>) -> usize {
        // An agent that leaves the login to ipmitool, net-snmp or ssh starts that tool once. Others may try again: over
        // telnet with another line ending, and over HTTP with each request.
        let options = AgentOptions { given, ..target.candidate.options };
        let uses_tool = options.takes("lanplus") || options.takes("community") || options.is_set("ssh");
        self.logins_per_call.unwrap_or(if uses_tool { 1 } else { REFUSALS_MAX })
    }

    fn permit_login(
        &self,
        target: &ProbeTarget<'_>,
        options: &BTreeMap<String, String>,
        caller: Caller,
    ) -> Result<(), ProbeFailure> {
        let login = login_of(target, options);
        let refusals = self.budget.refusals.get(&login.0).copied().unwrap_or(0);
        let further = if caller == Caller::BuiltIn { 1 } else { self.logins_in_call(target, options) };
        if refusals > 0 && refusals + further > REFUSALS_MAX && !self.budget.is_accepted(&login, caller) {
            let why =
                "the device may already have refused this account, and more failed logins could lock it";
            return Err(ProbeFailure::NotAsked(why.to_owned()));
        }
        Ok(())
    }

    fn charge(&mut self, login: &Login, caller: Caller, count: usize) {
        if !self.budget.is_accepted(login, caller) {
            *self.budget.refusals.entry(login.0.clone()).or_default() += count;
            self.charges.extend(std::iter::repeat_n((login.0.clone(), caller), count));
        }
    }

    fn accept(&mut self, login: Login, caller: Caller) {
        self.refund();
        self.budget.accepted.push((login, caller));
    }

    /// Takes back the failures for the current plug, which are now known not to have been refused logins.
    pub(super) fn refund(&mut self) {
        for (account, _) in self.charges.drain(..) {
            self.budget.refusals.entry(account).and_modify(|count| *count -= 1);
        }
    }

    /// Takes back the failures of the installed agent. The built-in agent has shown that the device fails them for another reason.
    pub(super) fn refund_installed(&mut self) {
        for (account, _) in self.charges.extract_if(.., |(_, caller)| *caller == Caller::Installed) {
            self.budget.refusals.entry(account).and_modify(|count| *count -= 1);
        }
    }

    /// Makes the failures for the current plug final.
    pub(super) fn keep_charges(&mut self) {
        self.charges.clear();
    }

    /// Returns the options that Pacemaker passes, without the action. Only `status` is about a node.
    pub(super) fn options(
        &mut self,
        target: &ProbeTarget<'_>,
        is_about_node: bool,
    ) -> Result<BTreeMap<String, String>, ProbeFailure> {
        let device = target.candidate.device;
        let mut options = with_changes(&device.parameters, self.change);
        if is_about_node {
            let node = target.nodes[0];
            let capabilities = AgentCapabilities::parse(self.context.setup.metadata_text(&device.agent));
            let parameter = device.plug_parameter(capabilities.as_ref());
            options.entry("nodename".to_owned()).or_insert_with(|| node.to_owned());
            options.extend(parameter.map(|name| (name.to_owned(), device.plug(node).to_owned())));
        }
        options.retain(|name, _| {
            let name = usual_spelling(name);
            !ACTION_OPTIONS.contains(&name.as_str()) && !LOG_OPTIONS.contains(&name.as_str())
        });

        for (name, value) in &mut options {
            if secrets::is_stored(value) {
                *value = self.stored_secret(target, name)?;
            }
            let is_name = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter));
            if !is_name || value.contains(|letter: char| letter.is_control() && letter != '\t') {
                let why = "one of its options is more than one line, and could hide an action";
                return Err(ProbeFailure::NotAsked(why.to_owned()));
            }
        }
        Ok(options)
    }

    fn stored_secret(&mut self, target: &ProbeTarget<'_>, option: &str) -> Result<String, ProbeFailure> {
        let error = match secrets::read(target.candidate.id(), option, &|path| self.host.read_file(path)) {
            Ok(secret) => {
                self.stored_secrets.push(secret.clone());
                return Ok(secret);
            }
            Err(error) => error,
        };

        // Pacemaker runs as root, and only its nodes have the files.
        let host = self.host.name();
        let is_node = self.context.setup.members().any(|member| member == host);
        let is_refused = match &error {
            SecretError::Unreadable(_, error) => is_node && error.kind() == ErrorKind::NotFound,
            SecretError::NoChecksum(_, error) => error.kind() == ErrorKind::NotFound,
            SecretError::WrongChecksum(_) => true,
            SecretError::NotOneLine | SecretError::NoFileName => false,
        };
        Err(if is_refused {
            ProbeFailure::Secret { option: option.to_owned(), why: error.to_string() }
        } else {
            ProbeFailure::NotAsked(format!(
                "its {option} is stored by cibsecret, and cannot be read here ({error})"
            ))
        })
    }

    /// Returns the words of a failed call, and the causes that they would have in a log.
    pub(super) fn describe(
        &self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        answer: &AgentAnswer,
    ) -> UnexplainedCall {
        let lines = answer.errors.lines().chain(answer.output.lines());
        let (causes, line) = log::agent_causes(&target.candidate.device.agent, lines);
        let last_line =
            answer.errors.lines().rfind(|line| !line.trim().is_empty() && !line.contains("Please use '-h"));
        let words = match (line.or(last_line), answer.code) {
            (_, None) => String::new(),
            (Some(line), _) => self.quote(line),
            (None, Some(code)) => format!("exit code {code}"),
        };
        UnexplainedCall { action: action.name(), words, causes, ..UnexplainedCall::default() }
    }

    /// Returns a line of an agent as a report may quote it.
    pub(super) fn quote(&self, line: &str) -> String {
        let secret_starts = self.stored_secrets.iter().filter_map(|secret| line.find(secret.as_str()));
        let end = secret_starts.min().unwrap_or(line.len());
        log::quote_agent(&line[..end], self.context.root)
    }
}

/// Returns whether the installed agent says that a plug is on, or `None` if it has failed.
pub(super) fn state_of(answer: &AgentAnswer) -> Option<bool> {
    match answer.code {
        Some(0) => Some(true),
        // Python exits with the same code if it cannot start.
        Some(OFF) if answer.output.contains("OFF") || answer.errors.is_empty() => Some(false),
        _ => None,
    }
}

fn time_limit(target: &ProbeTarget<'_>, action: FenceAction) -> u32 {
    target.candidate.device.timeout(action).unwrap_or(USUAL_SECONDS).min(SECONDS_MAX)
}

/// Returns whether a call with these possible causes may have been a refused login.
pub(super) fn may_be_refusal(causes: &[CauseKind]) -> bool {
    causes.is_empty() || causes.iter().any(|cause| !WITHOUT_REFUSAL.contains(cause))
}

/// Returns whether a device may have refused a login by silence, as SNMP agents do.
pub(super) fn may_ignore_login(target: &ProbeTarget<'_>, code: Option<DeviceCode>) -> bool {
    code == Some(DeviceCode::Silence) && target.candidate.options.takes("community")
}

fn request(
    target: &ProbeTarget<'_>,
    action: ReadAction,
    options: &BTreeMap<String, String>,
    seconds: u32,
) -> AgentRequest {
    // Agents take the last line for an option, so nothing can override the action.
    let lines = options.iter().map(|(name, value)| format!("{name}={value}\n"));
    AgentRequest {
        agent: target.candidate.device.agent.clone(),
        input: String::from_iter(lines) + &format!("action={}\n", action.name()),
        limit: Duration::from_secs(seconds.into()),
    }
}

fn login_of(target: &ProbeTarget<'_>, options: &BTreeMap<String, String>) -> Login {
    let user = target.candidate.options.explicit("username").unwrap_or_default();
    let place = target.candidate.address.unwrap_or(&target.candidate.device.agent);
    let place = &target.resolved.map_or_else(|| place.to_owned(), |address| address.to_string());
    let host = if user.contains(['@', '\\']) { "" } else { place };

    let secrets = options.iter().filter(|(name, _)| {
        fencelab_cib::is_secret(name) || name.ends_with("_script") || name.ends_with("_file")
    });
    let secrets = secrets.map(|(_, value)| value.clone()).chain([place.clone()]);
    ((host.to_lowercase(), user.to_lowercase()), secrets.collect())
}
