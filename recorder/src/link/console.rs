//! Links to text consoles over telnet, SSH, raw TCP or a serial line.

use std::fmt;
use std::path::PathBuf;

use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::turns::Prompts;
use fencelab_wire::Secret;
use fencelab_wire::serial::Line;
use fencelab_wire::tls::ClientCertificate;

use super::{ClientTrust, DeviceLink, LinkKind, RecordedProtocol};

/// The name in `redacted` for given passwords and for input at a password prompt.
const REDACTED: &[&str] = &["password"];

/// The credentials for a console. All are optional, because input at a password prompt is masked anyway.
#[derive(Clone, Debug, Default)]
pub struct ConsoleCredential {
    /// The user.
    pub user: Option<String>,
    /// The password, or the passphrase of the identity if there is one.
    pub password: Option<Secret>,
    /// The private key with which the proxy logs in over SSH when a client uses a key.
    pub identity: Option<PathBuf>,
    /// The end of an additional prompt with which this device asks for a secret.
    pub prompt: Option<String>,
}

/// Telnet (RFC 854).
#[derive(Clone, Copy, Debug)]
pub struct TelnetConsole;

/// Sessions over SSH (RFC 4254, 6).
#[derive(Clone, Copy, Debug)]
pub struct SshConsole;

/// Raw TCP, as terminal servers offer it.
#[derive(Clone, Copy, Debug)]
pub struct RawConsole;

/// A serial line.
#[derive(Clone, Copy, Debug)]
pub struct SerialConsole;

/// The settings of a link that carries streams.
#[derive(Clone, Debug)]
pub struct StreamSettings {
    /// The transport of the streams.
    pub carrier: StreamCarrier,
    /// Which prompts ask for a secret.
    pub prompts: Prompts,
    /// See [`DeviceLink::with_trust`].
    pub(crate) trust: ClientTrust,
}

/// The transport of a stream.
#[derive(Clone)]
pub enum StreamCarrier {
    /// Plain HTTP.
    Http,
    /// HTTP inside TLS, which the proxy terminates on both sides, with the certificate for the proxy's login.
    Https(Option<ClientCertificate>),
    /// Raw TCP.
    Raw,
    /// Telnet, whose commands are mixed with the data.
    Telnet,
    /// SSH, which the proxy terminates on both sides, with the key for the proxy's login.
    Ssh(Option<SshIdentity>),
    /// A serial line with these settings.
    Serial(Line),
}

/// The private key with which the proxy logs in when a client uses a key.
pub type SshIdentity = std::sync::Arc<fencelab_link::live::PrivateKey>;

/// Returns a telnet link with these logins.
pub fn telnet(logins: &[ConsoleCredential]) -> DeviceLink {
    link(&TelnetConsole, StreamCarrier::Telnet, logins)
}

/// Returns a raw TCP link with these logins.
pub fn raw(logins: &[ConsoleCredential]) -> DeviceLink {
    link(&RawConsole, StreamCarrier::Raw, logins)
}

/// Returns a serial link with these settings and logins.
pub fn serial(line: Line, logins: &[ConsoleCredential]) -> DeviceLink {
    link(&SerialConsole, StreamCarrier::Serial(line), logins)
}

/// Returns an SSH link with these logins.
///
/// # Errors
/// The file of a key cannot be read, or its passphrase is wrong.
pub fn ssh(logins: &[ConsoleCredential]) -> Result<DeviceLink, fencelab_link::LinkError> {
    let mut identity = None;
    for login in logins {
        if let Some(path) = &login.identity {
            let key = fencelab_link::live::private_key(path, login.password.as_ref())?;
            identity = identity.or(Some(SshIdentity::new(key)));
        }
    }
    Ok(link(&SshConsole, StreamCarrier::Ssh(identity), logins))
}

fn link(
    protocol: &'static dyn RecordedProtocol,
    carrier: StreamCarrier,
    logins: &[ConsoleCredential],
) -> DeviceLink {
    let words = logins.iter().filter_map(|login| login.prompt.as_deref());
    let prompts = words.fold(Prompts::new(), Prompts::with);
    DeviceLink::new(
        protocol,
        LinkKind::Streams(StreamSettings { carrier, prompts, trust: ClientTrust::default() }),
        secrets(logins),
    )
}

/// Returns the secrets of these logins.
pub(super) fn secrets(logins: &[ConsoleCredential]) -> SecretScan {
    logins.iter().fold(SecretScan::new(), |scan, login| match (&login.user, &login.password) {
        (Some(user), Some(password)) => scan.with_login(user, password.expose()),
        (None, Some(password)) => scan.with("password", password.expose()),
        (_, None) => scan,
    })
}

impl fmt::Debug for StreamCarrier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Http => "Http",
            Self::Https(_) => "Https",
            Self::Raw => "Raw",
            Self::Telnet => "Telnet",
            Self::Ssh(_) => "Ssh",
            Self::Serial(_) => "Serial",
        })
    }
}

impl RecordedProtocol for TelnetConsole {
    fn name(&self) -> &'static str {
        "telnet"
    }

    fn spelling(&self) -> &'static str {
        "telnet"
    }

    fn transport(&self) -> &'static str {
        "tcp"
    }

    fn ports(&self) -> &'static [u16] {
        &[23]
    }

    fn redacted(&self) -> &'static [&'static str] {
        REDACTED
    }
}

impl RecordedProtocol for SshConsole {
    fn name(&self) -> &'static str {
        "ssh"
    }

    fn spelling(&self) -> &'static str {
        "SSH"
    }

    fn transport(&self) -> &'static str {
        "tcp"
    }

    fn ports(&self) -> &'static [u16] {
        &[22]
    }

    fn redacted(&self) -> &'static [&'static str] {
        REDACTED
    }
}

impl RecordedProtocol for RawConsole {
    fn name(&self) -> &'static str {
        "raw"
    }

    fn spelling(&self) -> &'static str {
        "characters over TCP"
    }

    fn transport(&self) -> &'static str {
        "tcp"
    }

    fn ports(&self) -> &'static [u16] {
        &[]
    }

    fn redacted(&self) -> &'static [&'static str] {
        REDACTED
    }
}

impl RecordedProtocol for SerialConsole {
    fn name(&self) -> &'static str {
        "serial"
    }

    fn spelling(&self) -> &'static str {
        "characters over a serial line"
    }

    fn transport(&self) -> &'static str {
        "serial"
    }

    fn ports(&self) -> &'static [u16] {
        &[]
    }

    fn redacted(&self) -> &'static [&'static str] {
        REDACTED
    }
}
