//! Decides how the user's command reaches a replay: by placeholders, or by the address of the real device.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use fencelab_devices::spec::{FaceSpec, FaceTransport};
use fencelab_learn::sandbox::{FIXED_HOST, FIXED_PATH, is_host_name};
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::LinkInfo;

/// The default of `--listen` and `--port`.
pub(super) const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// The way from a command to its replay.
#[derive(Clone, Debug)]
pub(super) enum ClientRoute {
    /// It is told where the replay is.
    Given(SocketAddr),
    /// This address and this name of the real device lead to the replay.
    Redirected { address: SocketAddr, name: Option<String> },
    /// It finds the stand-ins for the recorded programs on its `PATH`.
    StandIns,
    /// The terminal of the replay takes the place of the serial port. Not every transcript knows that port.
    SerialPort(Option<String>),
}

impl ClientRoute {
    /// `given` is the address of `--listen` and `--port`.
    pub(super) fn choose(
        given: SocketAddr,
        command: &RecordedCommand,
        link: &LinkInfo,
        face: &dyn FaceSpec,
    ) -> Self {
        if face.transport() == FaceTransport::Serial {
            let port = link.extra.get(FIXED_PATH).and_then(|port| port.as_str()).map(str::to_owned);
            return if command.has_placeholder("{path}") {
                Self::Given(given)
            } else {
                Self::SerialPort(port)
            };
        }

        if !face.programs().is_empty() {
            if is_for_others(given) || command.has_placeholder("{stand-ins}") {
                return Self::Given(given);
            }
            return Self::StandIns;
        }

        let host = link.extra.get(FIXED_HOST).and_then(|host| host.as_str());
        let knows_host = host.is_none() || command.has_placeholder("{host}");
        let knows_port = command.has_placeholder("{port}") || is_for_others(given);
        if knows_host && knows_port {
            return Self::Given(given);
        }

        let address = match host {
            Some(host) => host.parse().ok(),
            None => first_address(command),
        };
        let name =
            host.filter(|host| address.is_none() && is_host_name(&host.replace('_', "-"))).map(str::to_owned);
        let port = if given.port() == 0 { face.default_port() } else { given.port() };
        Self::Redirected {
            address: SocketAddr::new(address.unwrap_or(Ipv4Addr::LOCALHOST.into()), port),
            name,
        }
    }

    /// Returns whether the command was written for the real device, and so has the login of that.
    pub(super) fn is_usual(&self) -> bool {
        !matches!(self, Self::Given(_) | Self::StandIns)
    }

    /// Returns whether the user has chosen where the replay listens, which with the machine's network lets others connect.
    pub(super) fn is_shared(&self) -> bool {
        matches!(self, Self::Given(address) if is_for_others(*address))
    }

    /// Returns what to do about a command that has not reached the replay.
    pub(super) fn advice(&self, face: &dyn FaceSpec) -> String {
        let placeholders = "put {host} and {port} in the command";
        match self {
            Self::Given(_) | Self::StandIns if !face.programs().is_empty() => {
                "replace the program's path in the command with {stand-ins}/NAME".to_owned()
            }
            Self::Given(_) if face.line().is_none() => {
                format!("{placeholders} in place of the device's address")
            }
            Self::Given(_) | Self::StandIns | Self::SerialPort(_) => {
                "the command's own output may show why".to_owned()
            }
            Self::Redirected { address, name } => {
                let place =
                    name.as_ref().map_or(address.to_string(), |name| format!("{name}:{}", address.port()));
                format!("the command can reach only {place}, so use that address, or {placeholders}")
            }
        }
    }
}

/// Returns whether the user has chosen where the replay listens.
fn is_for_others(address: SocketAddr) -> bool {
    address != ANY_PORT
}

/// A recording through placeholders, or an import, does not say where the device was.
fn first_address(command: &RecordedCommand) -> Option<IpAddr> {
    let parts = command.words().into_iter().flat_map(|word| word.split(['=', '@', '/', ':']));
    parts.filter_map(|part| part.parse::<Ipv4Addr>().ok()).map(IpAddr::from).next()
}
