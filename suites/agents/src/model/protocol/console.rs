//! How agents reach consoles over telnet, SSH and serial lines.

use fencelab_devices::ConsoleFace;
use fencelab_devices::spec::FaceSpec;
use fencelab_devices::{ConsoleCarrier, DeviceSpec};
use fencelab_transcript::Transcript;

use super::{AgentOptions, BoxedProtocol, DeviceProtocol, OptionVariant, keep_listed, keep_supported};
use crate::model::agent::Agent;
use crate::model::case::LoginKind;
use crate::model::flag;
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

const SECURE: &[&str] = &["ssh", "secure"];
const SSH_OPTIONS: &str = "ssh_options";
/// An agent that has this option can speak telnet.
const TELNET_PATH: &str = "telnet_path";
/// An agent that has this option can speak TLS.
const TLS_PATH: &str = "gnutlscli_path";
/// The option that skips the check of the certificate, which in a lab no trusted authority has signed.
const TLS_INSECURE: &str = "ssl_insecure";

/// The options that decide how the device is reached.
const EXPLICIT_OPTIONS: &[&str] = &["ssh", "secure", SSH_OPTIONS, TLS_INSECURE];

/// The options with which OpenSSH accepts the unknown host key of a lab device, and does not store it.
const LAB_HOST: &str = "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no";

/// The protocol of a device with a command line or a menu.
#[derive(Debug)]
struct ConsoleProtocol {
    /// The carrier of each endpoint.
    carriers: Vec<ConsoleCarrier>,
    /// The description of the first endpoint, or `None` for a replayed transcript.
    face: Option<ConsoleFace>,
    /// The options that an operator gives any agent for this device.
    configured: AgentOptions,
}

/// Returns the protocol if the device is a console.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let first = spec.faces.first()?;
    Some(Box::new(match first.downcast_ref::<ConsoleFace>() {
        Some(face) => ConsoleProtocol {
            carriers: spec.faces.iter().filter_map(|face| face.carrier()).collect(),
            face: Some(face.clone()),
            configured: spec.options.clone(),
        },
        // A replayed transcript takes whatever options its session shows.
        None => {
            ConsoleProtocol { carriers: vec![first.carrier()?], face: None, configured: spec.options.clone() }
        }
    }))
}

impl DeviceProtocol for ConsoleProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        let mut ways = connection_options(&self.carriers, metadata);
        for way in &mut ways {
            way.extend(self.configured.clone());
            *way = keep_listed(metadata, std::mem::take(way));
        }
        ways
    }

    fn face(&self, spec: &DeviceSpec, options: &AgentOptions) -> usize {
        let is_secure = SECURE.iter().any(|key| options.get(*key).is_some_and(|value| flag::is_set(value)));
        let carrier = if is_secure { ConsoleCarrier::Ssh } else { ConsoleCarrier::Telnet };
        spec.faces.iter().position(|face| face.carrier() == Some(carrier)).unwrap_or(0)
    }

    fn host(&self, face: Option<&dyn FaceSpec>, address: &str) -> (String, String) {
        match face.and_then(|face| face.downcast_ref()) {
            Some(face) => host(face, address),
            None => (address.to_owned(), address.to_owned()),
        }
    }

    fn variants(&self, metadata: &AgentMetadata) -> Vec<OptionVariant> {
        keep_supported(metadata, variants(&self.carriers, metadata))
    }

    fn explicit_options(&self) -> &'static [&'static str] {
        EXPLICIT_OPTIONS
    }

    fn wrong_logins(&self, metadata: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        let logins = self.face.iter().flat_map(wrong_logins);
        logins.map(|login| (login, self.options(metadata))).collect()
    }

    fn reports_as_missing(&self, plug: &str) -> bool {
        // A console calls a number beyond its last plug or slot invalid, as in `25` and `server-17`.
        let stem = plug.trim_end_matches(|letter: char| letter.is_ascii_digit());
        stem.ends_with(char::is_alphabetic)
    }

    fn replays_to_builtin(&self, transcript: &Transcript) -> bool {
        is_from_builtin(transcript)
    }

    fn exchange_counts(&self, spec: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        exchange_counts(spec.plant.plugs.len())
    }
}

/// Returns the options for each carrier that this agent supports, in the device's order. If it supports none,
/// returns those for the first carrier.
fn connection_options(carriers: &[ConsoleCarrier], metadata: &AgentMetadata) -> Vec<AgentOptions> {
    let has = |key: &str| metadata.parameters.contains_key(key);
    let is_supported = |carrier: &&ConsoleCarrier| match carrier {
        ConsoleCarrier::Telnet => has(TELNET_PATH),
        ConsoleCarrier::Ssh => SECURE.iter().any(|key| has(key)),
        ConsoleCarrier::Tls => has(TLS_PATH),
        ConsoleCarrier::Serial
        | ConsoleCarrier::PortServer
        | ConsoleCarrier::Http
        | ConsoleCarrier::Https => false,
    };
    let mut ways: Vec<AgentOptions> =
        carriers.iter().filter(is_supported).map(|carrier| options(*carrier, metadata)).collect();
    if ways.is_empty()
        && let Some(carrier) = carriers.first()
    {
        ways.push(options(*carrier, metadata));
    }
    ways
}

/// Returns the other carriers, each as a change of the usual options.
fn variants(carriers: &[ConsoleCarrier], metadata: &AgentMetadata) -> Vec<OptionVariant> {
    let others = connection_options(carriers, metadata).into_iter().skip(1);
    let known = || EXPLICIT_OPTIONS.iter().filter(|key| metadata.parameters.contains_key(**key));
    others.map(|way| known().map(|key| (*key, way.get(*key).cloned())).collect()).collect()
}

/// Returns the options that select a carrier. For SSH they include the lab's options for OpenSSH and the
/// agent's default ones, except those that OpenSSH has dropped.
fn options(carrier: ConsoleCarrier, metadata: &AgentMetadata) -> AgentOptions {
    let mut options = AgentOptions::new();
    if carrier == ConsoleCarrier::Tls {
        options.insert(TLS_INSECURE.to_owned(), "1".to_owned());
    }
    if carrier != ConsoleCarrier::Ssh {
        return options;
    }
    options.extend(SECURE.iter().map(|key| ((*key).to_owned(), "1".to_owned())));
    let agent_default =
        metadata.parameters.get(SSH_OPTIONS).and_then(|parameter| parameter.default.as_deref());
    // Version 1 of the protocol and blowfish are gone from OpenSSH since 7.6.
    let agent_default = agent_default.unwrap_or_default().replace("-1 -c blowfish", "");
    options.insert(SSH_OPTIONS.to_owned(), format!("{LAB_HOST} {agent_default}").trim().to_owned());
    options
}

/// Returns the host of an in-memory device, and the value that built-in agents are given for it. They know a
/// serial line by its path, and a port server by a URL.
fn host(face: &ConsoleFace, address: &str) -> (String, String) {
    let line = face.console.line;
    match face.carrier {
        ConsoleCarrier::Serial => {
            let path = format!("/dev/line/{address}");
            (path.clone(), format!("{path},{line}"))
        }
        ConsoleCarrier::PortServer => (address.to_owned(), format!("rfc2217://{address},{line}")),
        _ => (address.to_owned(), address.to_owned()),
    }
}

/// Returns the logins that must fail, which depend on what the console asks for.
fn wrong_logins(face: &ConsoleFace) -> Vec<LoginKind> {
    match &face.console.login {
        Some(login) if login.user.is_some() => vec![LoginKind::WrongPassword, LoginKind::UnknownUser],
        // The console asks only for a password.
        Some(_) => vec![LoginKind::WrongPassword],
        None if face.carrier == ConsoleCarrier::Ssh || has_login_command(face) => {
            vec![LoginKind::WrongPassword, LoginKind::UnknownUser]
        }
        None => Vec::new(),
    }
}

/// Returns whether a built-in agent made the transcript. Other agents send different lines for the same
/// action.
fn is_from_builtin(transcript: &Transcript) -> bool {
    let version = transcript.header.speaker.as_ref().and_then(|speaker| speaker.version.as_deref());
    version.is_some_and(|version| version.starts_with(Agent::BUILTIN_PREFIX))
}

/// Returns whether the console has a command for logging in.
fn has_login_command(face: &ConsoleFace) -> bool {
    face.console.modes.iter().flat_map(|mode| &mode.commands).any(|command| command.login)
}

/// Returns the numbers of exchanges. A query needs a login and one command for each level of a menu. For a
/// list, some agents query each plug.
fn exchange_counts(plugs: usize) -> ExchangeCounts {
    const QUERY_EXCHANGES: u32 = 8;
    let plugs = u32::try_from(plugs).unwrap_or(u32::MAX);
    ExchangeCounts {
        ask: QUERY_EXCHANGES,
        list: plugs.saturating_add(QUERY_EXCHANGES),
        by_power_timeout: false,
    }
}
