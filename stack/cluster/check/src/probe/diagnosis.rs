//! Asks one device, and narrows a failure: files, address, certificate, a verbose call, and one changed option at a time.

use super::dialogue::{LastScreen, http_statuses, last_screen, lines_of, listed_plug};
use super::endpoint::{self, Endpoint};
use super::experiments::{self, OptionChange};
use super::session::{CallVariation, DeviceSession, ReadAction, with_change};
use super::{AgentAnswer, ContactError, ProbeTarget, Transport};
use crate::agents::AgentOptions;
use crate::log::{self, CauseKind};

/// The exit code of `status` for a plug that is off.
const OFF: i32 = 2;
const VERBOSE: CallVariation = CallVariation { is_verbose: true, change: None };
/// The causes with which an agent fails before the device can refuse a login, or after it has accepted one.
const WITHOUT_REFUSAL: [CauseKind; 7] = [
    CauseKind::BadOption,
    CauseKind::ToolMissing,
    CauseKind::DeviceUnreachable,
    CauseKind::CertificateRefused,
    CauseKind::WrongProtocol,
    CauseKind::NotPermitted,
    CauseKind::PlugUnknown,
];

/// What a device that works says of a plug. The lists have the plugs that it has, if it can list them.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum PlugState {
    On,
    Off(Vec<ListedPlug>),
    Unknown(Vec<ListedPlug>),
}

/// One line of `list`: the plug, and often its label.
pub(super) type ListedPlug = Vec<String>;

/// The reason why a device has given no state.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum ProbeFailure {
    /// Its agent was not run, for this reason.
    NotAsked(String),
    /// The file of an option is missing, or is not executable.
    UnusableFile {
        option: String,
        path: String,
        defect: &'static str,
    },
    Unreachable {
        host: String,
        port: u16,
        error: ContactError,
    },
    /// The agent refuses the certificate, and so does this machine, for this reason.
    Certificate(String),
    /// The device answers SNMP, but not with the configured login.
    IgnoredLogin,
    /// The agent has logged in, and has not gone on at this prompt.
    UnknownPrompt(String),
    /// The agent uses SSH, and something else listens on this port.
    NotSsh(u16),
    /// The call works with this change.
    WorksWith(OptionChange),
    /// No experiment has helped.
    Said {
        action: &'static str,
        /// The words of the agent. They are empty if it did not end.
        words: String,
        /// The one cause that these words can mean.
        cause: Option<CauseKind>,
        /// Whether something answers at the address, if that could be tried.
        is_reachable: Option<bool>,
        /// The reason why experiments were left out.
        obstacle: Option<String>,
    },
}

impl ProbeFailure {
    pub(super) fn cause(&self) -> Option<&'static str> {
        match self {
            Self::NotAsked(_) => None,
            Self::UnusableFile { .. } => Some("file-unusable"),
            Self::IgnoredLogin => Some(CauseKind::LoginRefused.name()),
            Self::Unreachable { .. } => Some(CauseKind::DeviceUnreachable.name()),
            Self::Certificate(_) => Some(CauseKind::CertificateRefused.name()),
            Self::NotSsh(_) => Some(CauseKind::WrongProtocol.name()),
            Self::UnknownPrompt(_) => Some("prompt-unknown"),
            Self::WorksWith(_) => Some(CauseKind::BadOption.name()),
            Self::Said { cause, .. } => cause.map(CauseKind::name),
        }
    }
}

/// Returns a result for each target of one device.
pub(super) fn probe_device(
    session: &mut DeviceSession<'_>,
    targets: &[ProbeTarget<'_>],
) -> Vec<Result<PlugState, ProbeFailure>> {
    let mut results: Vec<Result<PlugState, ProbeFailure>> = Vec::new();
    let mut listing = None;
    for (number, target) in targets.iter().enumerate() {
        // A failure before the first answer is not about the plug, so the next one would only repeat it.
        let same_address =
            (0..number).filter(|earlier| targets[*earlier].candidate.address == target.candidate.address);
        let earlier = Vec::from_iter(same_address.map(|earlier| &results[earlier]));
        let result = match earlier[..] {
            [Err(failure), ..] if listing.is_none() => Err(failure.clone()),
            _ => Diagnosis { session, target, listing: &mut listing }.run(),
        };
        session.keep_charges();
        results.push(result);
    }

    // Pacemaker stops a device whose monitor fails, even if it could fence.
    if let (Some(target), Some(result @ Ok(PlugState::On))) = (targets.first(), results.first_mut())
        && let Err(failure) = (Diagnosis { session, target, listing: &mut listing }).check_monitor()
    {
        *result = Err(failure);
    }
    results
}

/// The calls for one target.
struct Diagnosis<'a, 's> {
    session: &'a mut DeviceSession<'s>,
    target: &'a ProbeTarget<'a>,
    /// The plugs of the device, once `list` has worked.
    listing: &'a mut Option<Vec<ListedPlug>>,
}

impl Diagnosis<'_, '_> {
    fn run(&mut self) -> Result<PlugState, ProbeFailure> {
        if !self.has_action(ReadAction::Status) {
            return Err(ProbeFailure::NotAsked(
                "its agent is not installed here, or has no action status".to_owned(),
            ));
        }

        let answer = self.call(ReadAction::Status, CallVariation::default())?;
        match answer.code {
            Some(0) if !self.is_listed_for_pacemaker()? => Ok(PlugState::Unknown(self.listed())),
            Some(0) => Ok(PlugState::On),
            // Python ends with the same code if it cannot start.
            Some(OFF) if answer.output.contains("OFF") || answer.errors.is_empty() => {
                self.session.refund();
                let _ = self.list(CallVariation::default());
                Ok(self.unknown_plug().unwrap_or_else(|| PlugState::Off(self.listed())))
            }
            _ => self.narrow(&answer),
        }
    }

    /// Returns whether Pacemaker finds the node, if it looks for it in the list of the device.
    fn is_listed_for_pacemaker(&mut self) -> Result<bool, ProbeFailure> {
        if !self.target.is_asked() || !self.can_list() {
            return Ok(true);
        }
        match self.list(CallVariation::default())? {
            Some(failed) => Err(self.said(ReadAction::List, &failed)),
            None => Ok(self.unknown_plug().is_none()),
        }
    }

    fn check_monitor(&mut self) -> Result<(), ProbeFailure> {
        // Only the default is certain to read, and without a plug such a device has no address.
        let device = self.target.candidate.device;
        let is_usual = device.command(fencelab_fenced::FenceAction::Monitor) == "monitor";
        if !is_usual || !self.has_action(ReadAction::Monitor) || self.options().is_set("port_as_ip") {
            return Ok(());
        }
        let answer = self.call(ReadAction::Monitor, CallVariation::default())?;
        if answer.code == Some(0) { Ok(()) } else { Err(self.said(ReadAction::Monitor, &answer)) }
    }

    fn narrow(&mut self, first: &AgentAnswer) -> Result<PlugState, ProbeFailure> {
        if let Some(state) = self.unknown_plug() {
            return Ok(state);
        }
        self.check_files()?;
        let is_reachable = self.check_address()?;
        self.check_protocol()?;

        // With plugs, `list` also shows whether the login works. A silent device is not asked again, which leaves one
        // login for an experiment.
        let is_silent =
            self.causes(&[first]).0.contains(&CauseKind::NoAnswer) && self.options().takes("community");
        let second = match () {
            () if is_silent => None,
            () if self.can_list() && self.listing.is_none() => self.list(VERBOSE).ok().flatten(),
            () => self.call(ReadAction::Status, VERBOSE).ok(),
        };
        if let Some(state) = self.unknown_plug() {
            return Ok(state);
        }

        let answers = Vec::from_iter([first].into_iter().chain(&second));
        self.settle_logins(&answers);
        let (causes, _) = self.causes(&answers);
        // A vague message can mean the certificate too, so the agent must have spoken of it, and must have got no answer.
        let names_certificate = lines_of(&answers).any(|line| line.to_lowercase().contains("certificate"));
        if names_certificate && !self.options().is_set("ssl_insecure") && http_statuses(&answers).is_empty() {
            self.check_certificate()?;
        }
        if let Some(LastScreen::CommandPrompt(prompt)) = last_screen(&answers) {
            return Err(ProbeFailure::UnknownPrompt(self.session.quote(prompt)));
        }
        let obstacle = if causes == [CauseKind::LoginRefused] { None } else { self.try_changes(false)? };
        if is_silent && is_reachable == Some(true) {
            return Err(ProbeFailure::IgnoredLogin);
        }

        let (words, cause) = self.read_words(&answers);
        Err(ProbeFailure::Said { action: ReadAction::Status.name(), words, cause, is_reachable, obstacle })
    }

    fn check_files(&self) -> Result<(), ProbeFailure> {
        for file in
            endpoint::named_files(self.target.candidate).into_iter().filter(|file| file.path.starts_with('/'))
        {
            let defect = match self.session.host.file_mode(file.path) {
                None => "is missing",
                Some(mode) if file.is_program && mode & 0o111 == 0 => "is not executable",
                Some(_) => continue,
            };
            return Err(ProbeFailure::UnusableFile {
                option: file.option.to_owned(),
                path: file.path.to_owned(),
                defect,
            });
        }
        Ok(())
    }

    /// Tries SSH or TLS if the port speaks that and the agent does not. The device has then seen no login.
    fn check_protocol(&mut self) -> Result<(), ProbeFailure> {
        let Some(Endpoint { host, port, .. }) = self.endpoint(self.options()) else { return Ok(()) };
        // A slow server of SSH is silent too, so only another greeting counts.
        if self.options().is_set("ssh")
            && self.session.host.contact(&host, port, Transport::Ssh) == Err(ContactError::Refused)
        {
            return Err(ProbeFailure::NotSsh(port));
        }

        for change in experiments::for_options(self.options()) {
            let is_spoken = match change {
                ("ssh", _) => self.session.host.contact(&host, port, Transport::Ssh).is_ok(),
                ("ssl", _) => matches!(
                    self.session.host.contact(&host, port, Transport::Tls),
                    Ok(()) | Err(ContactError::Certificate(_))
                ),
                _ => false,
            };
            if is_spoken {
                self.session.refund();
                self.try_change(change)?;
            }
        }
        Ok(())
    }

    /// Returns whether something answers at the address, unless that cannot be known. It fails if certainly nothing does.
    fn check_address(&mut self) -> Result<Option<bool>, ProbeFailure> {
        let Some(Endpoint { host, port, transport }) = self.endpoint(self.options()) else { return Ok(None) };
        match self.session.host.contact(&host, port, transport) {
            Ok(()) => Ok(Some(true)),
            // A device without SNMPv3 is silent too.
            Err(ContactError::Silent) if transport == Transport::Snmp => Ok(Some(false)),
            Err(error) => {
                self.session.refund();
                self.try_changes(true)?;
                Err(ProbeFailure::Unreachable { host, port, error })
            }
        }
    }

    fn check_certificate(&self) -> Result<(), ProbeFailure> {
        let Some(Endpoint { host, port, .. }) = self.endpoint(self.options()) else { return Ok(()) };
        match self.session.host.contact(&host, port, Transport::Tls) {
            Err(ContactError::Certificate(reason)) => Err(ProbeFailure::Certificate(reason)),
            _ => Ok(()),
        }
    }

    /// Fails with the first change that makes `status` work. With `needs_other_port`, the configured one is closed.
    /// Otherwise it returns the reason if not all changes could be tried.
    fn try_changes(&mut self, needs_other_port: bool) -> Result<Option<String>, ProbeFailure> {
        let own_port = self.endpoint(self.options()).map(|endpoint| endpoint.port);
        for change in experiments::for_options(self.options()) {
            let changed = with_change(self.options().given, change);
            let other = self
                .endpoint(AgentOptions { given: &changed, ..self.options() })
                .filter(|it| Some(it.port) != own_port);
            let is_worth_trying = match other {
                Some(Endpoint { host, port, transport }) => {
                    self.session.host.contact(&host, port, transport).is_ok()
                }
                None => !needs_other_port,
            };
            if is_worth_trying && let Some(obstacle) = self.try_change(change)? {
                return Ok(Some(obstacle));
            }
        }
        Ok(None)
    }

    /// Fails with a change if it makes `status` work. Otherwise it returns the reason if it could not be tried.
    fn try_change(&mut self, change: OptionChange) -> Result<Option<String>, ProbeFailure> {
        let variation = CallVariation { change: Some(change), ..VERBOSE };
        let answer = match self.session.call(self.target, ReadAction::Status, variation) {
            Ok(answer) => answer,
            Err(obstacle) => return Ok(Some(obstacle)),
        };
        if answer.code == Some(0) {
            return Err(ProbeFailure::WorksWith(change));
        }
        self.settle_logins(&[&answer]);
        Ok(None)
    }

    /// Counts the last failures as refused logins, unless these answers rule that out.
    fn settle_logins(&mut self, answers: &[&AgentAnswer]) {
        let (causes, _) = self.causes(answers);
        let is_known = !causes.is_empty() && causes.iter().all(|cause| WITHOUT_REFUSAL.contains(cause));
        let statuses = http_statuses(answers);
        let is_not_found = statuses.last().is_some_and(|(status, _)| *status == 404)
            && statuses.iter().all(|(status, _)| *status != 401);
        if is_known || is_not_found {
            self.session.refund();
        }
        self.session.keep_charges();
    }

    /// Returns the causes that these runs can have, and the line that shows them.
    fn causes<'t>(&self, answers: &[&'t AgentAnswer]) -> (Vec<CauseKind>, Option<&'t str>) {
        if let Some((401, line)) = http_statuses(answers).pop() {
            return (vec![CauseKind::LoginRefused], Some(line));
        }
        if let Some(LastScreen::LoginPrompt(line)) = last_screen(answers) {
            return (vec![CauseKind::LoginRefused], Some(line));
        }
        log::agent_causes(&self.target.candidate.device.agent, lines_of(answers))
    }

    /// Returns the words of the agent that say most, and their cause if they can have only one.
    fn read_words(&self, answers: &[&AgentAnswer]) -> (String, Option<CauseKind>) {
        let (causes, line) = self.causes(answers);
        let last_line = || {
            answers[0]
                .errors
                .lines()
                .rfind(|line| !line.trim().is_empty() && !line.contains("Please use '-h"))
        };
        let words = match line.or_else(last_line).or_else(|| Some(http_statuses(answers).pop()?.1)) {
            Some(line) => self.session.quote(line),
            None => answers[0].code.map(|code| format!("exit code {code}")).unwrap_or_default(),
        };
        (words, if let [cause] = causes[..] { Some(cause) } else { None })
    }

    fn said(&self, action: ReadAction, answer: &AgentAnswer) -> ProbeFailure {
        let (words, cause) = self.read_words(&[answer]);
        ProbeFailure::Said { action: action.name(), words, cause, is_reachable: None, obstacle: None }
    }

    /// Runs `list` unless it has worked before, and returns its answer if it fails.
    fn list(&mut self, variation: CallVariation) -> Result<Option<AgentAnswer>, ProbeFailure> {
        if self.listing.is_some() || !self.can_list() {
            return Ok(None);
        }
        let answer = self.call(ReadAction::List, variation)?;
        if answer.code != Some(0) {
            return Ok(Some(answer));
        }

        let separator = self.options().explicit("separator").filter(|it| !it.is_empty()).unwrap_or(",");
        *self.listing = Some(answer.output.lines().filter_map(|line| listed_plug(line, separator)).collect());
        Ok(None)
    }

    fn listed(&self) -> Vec<ListedPlug> {
        self.listing.clone().unwrap_or_default()
    }

    /// Returns the state for a plug that the list of the device lacks. An empty list may be a fault of the agent.
    fn unknown_plug(&self) -> Option<PlugState> {
        let rows = self.listing.as_ref().filter(|rows| !rows.is_empty())?;
        let is_same = |listed: &String, plug: &str| {
            // Pacemaker ignores the case in a list, and most agents do not.
            listed == plug
                || self.target.is_asked() && listed.eq_ignore_ascii_case(plug)
                || listed.parse::<u32>().is_ok_and(|number| plug.parse() == Ok(number))
        };
        let is_listed = |plug: &&str| rows.iter().flatten().any(|listed| is_same(listed, plug));
        (!self.target.candidate.plugs().iter().all(is_listed)).then(|| PlugState::Unknown(rows.clone()))
    }

    fn call(&mut self, action: ReadAction, variation: CallVariation) -> Result<AgentAnswer, ProbeFailure> {
        self.session.call(self.target, action, variation).map_err(ProbeFailure::NotAsked)
    }

    fn options(&self) -> AgentOptions<'_> {
        self.target.candidate.options
    }

    fn endpoint(&self, options: AgentOptions<'_>) -> Option<Endpoint> {
        Endpoint::new(self.target.candidate.address?, options)
    }

    fn has_action(&self, action: ReadAction) -> bool {
        let candidate = self.target.candidate;
        candidate.plugin.is_none()
            && candidate.options.metadata.is_some_and(|it| it.has_action(action.name()))
    }

    fn can_list(&self) -> bool {
        self.target.candidate.plug.is_some() && self.has_action(ReadAction::List)
    }
}
