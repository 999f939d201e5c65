//! Leads a recorded command to the recorder, by placeholders or by the device's own address.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::VerbError;
use fencelab_learn::sandbox::{FIXED_HOST, FIXED_PATH, FIXED_PORT};
use fencelab_recorder::DeviceLink;
use fencelab_recorder::link::{ClientTrust, LinkKind};
use fencelab_recorder::proxy::{DeviceAddress, ProxySocket};
use fencelab_recorder::run::RecordedCommand;
use fencelab_serve::Network;
use fencelab_transcript::Map;

use super::RecordArgs;
use super::job::JobProgress;
use super::observed::ObservedSurroundings;
use super::real_device::RecordedDevice;
use super::sandboxed::SandboxedSurroundings;
use crate::client_login;
use crate::protocol::LinkName;
use crate::ssh_wrapper::SshWrapper;

/// Where the client of a recording runs.
pub(super) enum Surroundings {
    /// The user starts the client.
    WithoutCommand,
    Observed(Box<ObservedSurroundings>),
    Sandboxed(Box<SandboxedSurroundings>),
}

/// The part of the surroundings that belongs to one device.
#[derive(Clone, Default)]
pub(super) struct DeviceSurroundings {
    /// The files in which the wrapper of ssh tells the recorder the keys of the command and of the device.
    pub(super) trust: ClientTrust,
    /// The fields for the transcript's `link`, from which `learn` makes the same surroundings.
    pub(super) link_fields: Map,
    pub(super) is_ssh: bool,
}

impl Surroundings {
    /// `all` has the options for each device.
    pub(super) fn new(
        all: &[RecordArgs],
        devices: &[&RecordedDevice],
        command: Option<&RecordedCommand>,
        progress: &Arc<JobProgress>,
    ) -> Result<Self, VerbError> {
        Ok(match command {
            None => Self::WithoutCommand,
            Some(command) if all[0].needs_sandbox() => {
                Self::Sandboxed(Box::new(SandboxedSurroundings::new(all, devices, command)?))
            }
            Some(command) => {
                Self::Observed(Box::new(ObservedSurroundings::new(all, devices, command, progress)?))
            }
        })
    }

    /// Returns what belongs to the device of these options.
    pub(super) fn device(&self, args: &RecordArgs) -> DeviceSurroundings {
        let devices = match self {
            Self::WithoutCommand => &[][..],
            Self::Observed(observed) => &observed.devices,
            Self::Sandboxed(sandboxed) => &sandboxed.devices,
        };
        devices.get(args.position()).cloned().unwrap_or_default()
    }

    /// Binds the recorder's socket in the network of the command. Returns it with the address for `{host}` and `{port}`.
    pub(super) fn bind(
        &mut self,
        link: &DeviceLink,
        args: &RecordArgs,
        device: &DeviceAddress,
    ) -> io::Result<(ProxySocket, SocketAddr)> {
        if let Self::Sandboxed(sandboxed) = self {
            return sandboxed.bind(link, args, device.socket.port());
        }
        let (socket, local) = bind_socket(&Network::default(), link, args.listen)?;
        Ok((socket, if device.is_redirected { device.socket } else { local }))
    }
}

impl DeviceSurroundings {
    pub(super) fn of_serial_port(port: &Path) -> Self {
        Self {
            link_fields: Map::from_iter([(FIXED_PATH.to_owned(), port.display().to_string().into())]),
            ..Self::default()
        }
    }

    /// Notes whether the client chooses the port by itself, and perhaps the host.
    pub(super) fn of_address(
        args: &RecordArgs,
        device: &DeviceAddress,
        command: &RecordedCommand,
        is_redirected: bool,
    ) -> Self {
        let mut link_fields = Map::new();
        if is_redirected || names_proxy(args) {
            link_fields.insert(FIXED_PORT.to_owned(), true.into());
            if names_proxy(args) || !command.has_placeholder("{host}") {
                let host = device.name.clone().unwrap_or_else(|| device.socket.ip().to_string());
                link_fields.insert(FIXED_HOST.to_owned(), host.to_ascii_lowercase().into());
            }
        }
        Self { link_fields, ..Self::default() }
    }
}

/// Returns the recorder's socket with its own address.
pub(super) fn bind_socket(
    network: &Network,
    link: &DeviceLink,
    address: SocketAddr,
) -> io::Result<(ProxySocket, SocketAddr)> {
    let bound = match link.kind() {
        LinkKind::Datagrams(_) => network.bind_datagrams(address).map(ProxySocket::Datagrams),
        LinkKind::Streams(_) => network.listen(address).map(ProxySocket::Streams),
    };
    let socket = bound
        .map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {address}: {error}")))?;
    let local = socket.local_address()?;
    Ok((socket, local))
}

/// Returns whether the command itself names the recorder as its proxy.
pub(super) fn names_proxy(args: &RecordArgs) -> bool {
    args.command.iter().any(|word| word.to_lowercase().contains("_proxy=http://{host}"))
}

pub(super) fn needs_authorities(all: &[RecordArgs]) -> bool {
    all.iter().any(|args| matches!(args.link, LinkName::Https | LinkName::Redfish | LinkName::Ribcl))
}

/// Adds a device to the wrapper of ssh, which is made for the first one. `earlier` are the devices before it.
pub(super) fn wrap_ssh(
    wrapper: &mut Option<SshWrapper>,
    earlier: &[DeviceSurroundings],
    (command, device): (&RecordedCommand, &DeviceAddress),
    has_host_network: bool,
) -> io::Result<ClientTrust> {
    let wrapper = match wrapper {
        Some(wrapper) => wrapper,
        none => none.insert(SshWrapper::new(has_host_network)?),
    };
    let number = earlier.iter().filter(|device| device.is_ssh).count();
    wrapper.start_recording(
        number,
        device,
        client_login::named_files(command).into_iter().map(|file| file.path),
    )
}
