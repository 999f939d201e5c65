//! Links: the protocol of a device together with its credentials. All that the recorder knows about a
//! protocol is in this module, with one file for each. The rest of the crate is the same for all protocols.

mod arcs;
pub mod console;
pub mod datagrams;
mod gate;
pub mod ipmi;
pub mod snmp;
pub mod web;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use fencelab_transcript::LinkInfo;
use fencelab_transcript::scan::SecretScan;
use serde_json::Value;

pub use console::StreamSettings;
pub use datagrams::{DatagramProtocol, DatagramSettings, SessionContext, TapFactory};
pub(crate) use gate::Gatekeeper;
pub use gate::{Admission, GateOwner, LateLogins, LoginGate};

/// A protocol that the recorder supports: its names, ports and secrets.
pub trait RecordedProtocol: fmt::Debug + Send + Sync {
    /// Returns the header's `link.protocol`.
    fn name(&self) -> &'static str;

    /// Returns the name as it is written in prose.
    fn spelling(&self) -> &'static str;

    /// Returns the header's `link.transport`.
    fn transport(&self) -> &'static str {
        "udp"
    }

    /// Returns the device's well-known ports, the usual one first.
    fn ports(&self) -> &'static [u16];

    /// Returns the names of the secrets that are always masked, for a header's `redacted`. The header is
    /// written before any event, so it lists what *would* be masked. It never needs rewriting, and the file
    /// stays valid if the program is killed.
    fn redacted(&self) -> &'static [&'static str];

    /// Returns itself if it carries datagrams that can be exported.
    fn as_datagrams(&self) -> Option<&dyn DatagramProtocol> {
        None
    }
}

/// A protocol with the credentials that may occur in it. A recording needs nothing else.
#[derive(Clone)]
pub struct DeviceLink {
    protocol: &'static dyn RecordedProtocol,
    carries: LinkKind,
    secrets: SecretScan,
    knows_credentials: bool,
}

/// The files by which a client and its device recognize each other. The proxy stands between them, so it must check in
/// the client's place. It reads the files again for each connection.
#[derive(Clone, Debug, Default)]
pub struct ClientTrust {
    /// A list of the files that may hold the client's key for SSH, with a path on each line. An identity of the link
    /// comes first.
    pub key_list: Option<PathBuf>,
    /// A file with the lines of `known_hosts` that are about the device. If it has any key, the proxy refuses a device
    /// with another one. With a line [`Self::LENIENT`], it only withholds passwords from such a device, as ssh does.
    pub host_keys: Option<PathBuf>,
    /// The lists of authorities by which the client may judge the device.
    pub authorities: Vec<TrustSource>,
    /// Whether the client calls the device by its own name or address, and not by that of the proxy.
    pub uses_device_address: bool,
}

/// One list of authorities of a client.
#[derive(Clone, Debug)]
pub struct TrustSource {
    /// Its PEM file.
    pub file: PathBuf,
    /// The authorities of the lab that the client gets in its place. They sign the proxy's certificate only if the
    /// device's own is valid by this file alone.
    pub stand_ins: Vec<fencelab_wire::tls::AuthorityId>,
}

impl ClientTrust {
    /// The line of [`Self::host_keys`] for a client that goes on with a changed key.
    pub const LENIENT: &str = "# StrictHostKeyChecking no";
}

/// Whether a link carries datagrams or streams, with the settings for that kind.
#[derive(Clone)]
pub enum LinkKind {
    /// Datagrams, which are decoded into messages.
    Datagrams(DatagramSettings),
    /// Byte streams, which are recorded as text.
    Streams(StreamSettings),
}

impl DeviceLink {
    /// Creates a datagram link with the secrets that must not be written.
    #[must_use]
    pub fn from_datagrams(datagrams: DatagramSettings, secrets: SecretScan) -> Self {
        Self::new(datagrams.protocol(), LinkKind::Datagrams(datagrams), secrets)
    }

    fn new(protocol: &'static dyn RecordedProtocol, carries: LinkKind, secrets: SecretScan) -> Self {
        let knows_credentials = !secrets.is_empty();
        Self { protocol, carries, secrets, knows_credentials }
    }

    /// Returns the protocol.
    pub fn protocol(&self) -> &'static dyn RecordedProtocol {
        self.protocol
    }

    /// Returns whether the link carries datagrams or streams.
    pub fn kind(&self) -> &LinkKind {
        &self.carries
    }

    /// Returns the secrets of the credentials, which are searched for in every event.
    pub fn secrets(&self) -> &SecretScan {
        &self.secrets
    }

    /// Adds a secret to search for.
    #[must_use]
    pub fn with_secret(mut self, name: &str, secret: impl AsRef<[u8]>) -> Self {
        self.secrets = self.secrets.with(name, secret);
        self
    }

    /// Lets a proxy relay only the datagrams that the gate admits. Streams can always be read, so they have no gate.
    #[must_use]
    pub fn with_gate(mut self, gate: Arc<LoginGate>) -> Self {
        if let LinkKind::Datagrams(datagrams) = &mut self.carries {
            datagrams.gate = Some(gate);
        }
        self
    }

    /// Tells a proxy for SSH or TLS which devices the client trusts, and where it has its keys.
    #[must_use]
    pub fn with_trust(mut self, trust: ClientTrust) -> Self {
        if let LinkKind::Streams(streams) = &mut self.carries {
            streams.trust = trust;
        }
        self
    }

    /// Masks secrets in encodings that only this protocol has, and returns their names for a header's
    /// `redacted`.
    pub(crate) fn clean(&self, body: &mut Value) -> Vec<&'static str> {
        match &self.carries {
            LinkKind::Datagrams(datagrams) => datagrams.clean(body),
            LinkKind::Streams(_) => Vec::new(),
        }
    }

    /// Returns whether any credentials were given.
    pub fn knows_credentials(&self) -> bool {
        self.knows_credentials
    }

    /// Returns the header's `link`. Without `port`, it has the usual one.
    pub fn info(&self, port: Option<u16>) -> LinkInfo {
        let port = port.or_else(|| self.protocol.ports().first().copied());
        LinkInfo::new(self.protocol.name(), self.protocol.transport(), port)
    }
}

impl fmt::Debug for DeviceLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DeviceLink")
            .field("protocol", &self.protocol.name())
            .field("secrets", &self.secrets)
            .finish()
    }
}

/// Returns the supported protocols, sorted by name.
pub fn protocols() -> &'static [&'static dyn RecordedProtocol] {
    &[
        &web::HTTP,
        &web::HTTPS,
        &ipmi::IpmiOverLan,
        &console::RawConsole,
        &web::REDFISH,
        &console::SerialConsole,
        &snmp::SnmpOverUdp,
        &console::SshConsole,
        &console::TelnetConsole,
        &web::TLS,
    ]
}

/// Returns the protocol with this name in a header.
pub fn protocol(name: &str) -> Option<&'static dyn RecordedProtocol> {
    protocols().iter().copied().find(|protocol| protocol.name() == name)
}
