//! Leads a recorded command to the recorder, by placeholders or by the device's own address, in a sandbox that has nothing else.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_exec::agent_sandbox::bundles_of;
use fencelab_exec::sandbox::{FixedDevice, HostWatch, NetworkReach, Reach, Sandbox};
use fencelab_exec::testability::{named_programs, refuse_confined};
use fencelab_learn::sandbox::{FIXED_HOST, FIXED_PATH, FIXED_PORT, PROXY_VARIABLES};
use fencelab_recorder::link::{ClientTrust, LinkKind};
use fencelab_recorder::proxy::{DeviceAddress, ProxySocket, RecordingSummary};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, ListenLocation};
use fencelab_serve::Network;
use fencelab_transcript::Map;

use super::RecordArgs;
use super::trust::NamedCertificates;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::network::{avoid_proxies, check_redirect, start_sandbox};
use crate::protocol::LinkName;
use crate::ssh_wrapper::SshWrapper;
use crate::{authority, client_login};

/// The sandbox and the variables of a recorded command. The default is for a recording without a command.
#[derive(Default)]
pub(super) struct Surroundings {
    reach: Reach,
    /// On a serial line, it is made only when the recorder's terminal exists.
    sandbox: Option<Sandbox>,
    /// The serial port that the command opens by itself, and that the recorder's terminal is to replace.
    serial_port: Option<PathBuf>,
    ssh: Option<SshWrapper>,
    /// The files in which the wrapper of ssh tells the recorder the keys of the command and of its device.
    pub(super) trust: ClientTrust,
    /// The address of the recorder's socket, which even a program that is not redirected can reach.
    socket: Option<SocketAddr>,
    /// Whether the command itself names the recorder as its proxy.
    names_proxy: bool,
    /// Whether the recorder is named as the command's HTTP proxy.
    is_proxied: bool,
    is_tls: bool,
    /// The fields for the transcript's `link`, from which `learn` makes the same surroundings.
    pub(super) link_fields: Map,
}

impl Surroundings {
    /// Returns those of a command on a serial line.
    pub(super) fn for_serial_port(args: &RecordArgs, command: &RecordedCommand, port: &Path) -> Self {
        let reach = usual_reach(args, args.network.host_network);
        if !args.has_usual_command() {
            return Self { reach, ..Self::default() };
        }
        let link_fields = Map::from_iter([(FIXED_PATH.to_owned(), port.display().to_string().into())]);
        let serial_port = port.canonicalize().ok().filter(|_| !command.has_placeholder("{path}"));
        Self { reach, serial_port, link_fields, ..Self::default() }
    }

    /// Returns those of a command on a network, and refuses one that could get past the recorder.
    pub(super) fn new(
        args: &RecordArgs,
        command: &RecordedCommand,
        device: &DeviceAddress,
    ) -> Result<Self, VerbError> {
        // An agent that is known to contact other hosts never gets the machine's network.
        let is_confined = refuse_confined(&args.command).is_err();
        let is_redirected = is_confined || !command.has_placeholder("{port}") && args.listen.port() == 0;
        let has_host_network =
            args.network.host_network && !is_confined && (args.has_usual_command() || !is_redirected);
        let is_tls = matches!(args.link, LinkName::Https | LinkName::Redfish | LinkName::Ribcl);
        let is_web = matches!(args.link, LinkName::Http | LinkName::Https | LinkName::Redfish);
        let names_proxy =
            args.command.iter().any(|word| word.to_lowercase().contains("_proxy=http://{host}"));

        let mut this = Self {
            reach: usual_reach(args, has_host_network),
            is_proxied: is_web && is_redirected && !has_host_network,
            is_tls,
            names_proxy,
            ..Self::default()
        };
        if is_redirected || names_proxy {
            this.link_fields = fixed_address(device, names_proxy || !command.has_placeholder("{host}"));
        }
        if is_redirected {
            this.reach.device = Some(device_inside(args, command, device));
        }
        if is_redirected && is_tls && !has_host_network {
            this.reach.bundles = bundles_of(&named_programs(&args.command));
        }
        if is_tls && !has_host_network {
            this.reach.replacements =
                NamedCertificates::find(args, command).replacements().or_exit(ExitKind::System)?;
        }
        if args.link == LinkName::Ssh && args.has_usual_command() {
            this.wrap_ssh(command, device, has_host_network).or_exit(ExitKind::System)?;
        }

        let sandbox = this.sandbox.insert(start_sandbox(&this.reach)?);
        if is_redirected && !this.is_proxied {
            check_redirect(sandbox, &args.command)?;
        }
        Ok(this)
    }

    fn wrap_ssh(
        &mut self,
        command: &RecordedCommand,
        device: &DeviceAddress,
        has_host_network: bool,
    ) -> io::Result<()> {
        let ssh = self.ssh.insert(SshWrapper::new(has_host_network)?);
        let named = client_login::named_files(command).into_iter().map(|file| file.path);
        self.trust = ssh.start_recording(device, named)?;
        self.reach.replacements = ssh.replacements()?;
        Ok(())
    }

    /// Binds the recorder's socket in the network of the command. Returns it with the address at which the command finds it.
    pub(super) fn bind(
        &mut self,
        link: &DeviceLink,
        listen: SocketAddr,
        device_port: u16,
    ) -> io::Result<(ProxySocket, SocketAddr)> {
        let network = self.sandbox.as_ref().map_or_else(|| Ok(Network::default()), Sandbox::network)?;
        let port = if listen.port() == 0 { device_port } else { listen.port() };
        // On all addresses, the recorder would also pass on what is meant for a second device.
        let address =
            self.reach.device.as_ref().map_or(listen, |device| SocketAddr::new(device.address, port));

        let bound = match link.kind() {
            LinkKind::Datagrams(_) => network
                .bind_datagrams(address)
                .and_then(|it| Ok((it.local_addr()?, ProxySocket::Datagrams(it)))),
            LinkKind::Streams(_) => {
                network.listen(address).and_then(|it| Ok((it.local_addr()?, ProxySocket::Streams(it))))
            }
        };
        let (local, socket) = bound
            .map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {address}: {error}")))?;
        self.socket = Some(local);
        Ok((socket, network.shown_address(local)))
    }

    /// Ends the sandbox, and returns the hosts besides the device that the user's command has tried to reach.
    pub(super) fn finish(self, summary: &RecordingSummary) -> Result<Vec<String>, VerbError> {
        let Some(sandbox) = self.sandbox else { return Ok(Vec::new()) };
        if self.reach.network != NetworkReach::Own(HostWatch::Every) {
            return Ok(Vec::new());
        }
        let blocked = sandbox.blocked().or_exit(ExitKind::Untested)?;
        blocked.describe_paths().into_iter().for_each(crate::terminal::print_notice);
        Ok(blocked
            .hosts
            .iter()
            .map(ToString::to_string)
            .chain(summary.refused_servers.iter().cloned())
            .collect())
    }

    /// Returns the command that starts this program in these surroundings.
    pub(super) fn keeper(&mut self, recorder: &ListenLocation) -> Result<Command, VerbError> {
        if let ListenLocation::Path(terminal) = recorder {
            self.reach.allowed.push(terminal.clone());
            self.reach.replacements.extend(self.serial_port.clone().map(|port| (terminal.clone(), port)));
        }
        let sandbox = self.sandbox.take().map_or_else(|| start_sandbox(&self.reach), Ok)?;
        let mut keeper =
            self.sandbox.insert(sandbox).command(std::env::current_exe().or_exit(ExitKind::System)?);

        if let (Some(ssh), Some(address)) = (&self.ssh, recorder.address()) {
            let name = self.reach.device.as_ref().and_then(|device| device.name.as_deref());
            ssh.aim_at(name, address).or_exit(ExitKind::System)?;
        }
        if self.is_tls {
            authority::trust(&mut keeper).or_exit(ExitKind::System)?;
        }
        if let Some(socket) = self.socket.filter(|_| self.is_proxied) {
            keeper.envs(PROXY_VARIABLES.map(|name| (name, format!("http://{socket}"))));
            for name in ["no_proxy", "NO_PROXY", "all_proxy", "ALL_PROXY"] {
                keeper.env_remove(name);
            }
        } else if !self.names_proxy
            && let Some(address) = recorder.address()
        {
            let may_use_proxies = self.reach.network == NetworkReach::Host && self.reach.device.is_none();
            avoid_proxies(&mut keeper, address.ip(), may_use_proxies);
        }
        Ok(keeper)
    }
}

/// Returns the reach of a command before it is led to its device. The user's own command keeps its sockets, with which it may
/// find its login. The agent of `new` has been given its login, and is held to what it will have in its test.
fn usual_reach(args: &RecordArgs, has_host_network: bool) -> Reach {
    let mut reach = Reach::of_command(has_host_network, &args.network.allow_socket);
    if !args.has_usual_command() && !has_host_network {
        reach.network = NetworkReach::Own(HostWatch::BeyondLoopback);
    }
    // The process that watches the command gets two pipes.
    Reach {
        has_all_sockets: args.has_usual_command(),
        keeps_descriptors: true,
        blocks_signals: false,
        ..reach
    }
}

/// Without the device's own address, its name and `{host}` lead to loopback.
fn device_inside(args: &RecordArgs, command: &RecordedCommand, device: &DeviceAddress) -> FixedDevice {
    let is_indirect = device.name.is_some() || command.has_placeholder("{host}");
    let address = device.socket.ip();
    let keeps_address =
        args.has_usual_command() && (!is_indirect || address.is_ipv4() && !address.is_loopback());
    let is_by_name = args.has_usual_command() && !address.is_loopback() && !command.has_placeholder("{host}");
    let address = if keeps_address {
        address
    } else if is_by_name && args.network.host_network {
        FixedDevice::ADDRESS_OF_NAME
    } else {
        IpAddr::V4(Ipv4Addr::LOCALHOST)
    };
    FixedDevice { name: device.name.clone(), address }
}

/// Returns the fields of `link` for a client that chooses the port by itself, and perhaps the host.
fn fixed_address(device: &DeviceAddress, has_fixed_host: bool) -> Map {
    let mut fields = Map::from_iter([(FIXED_PORT.to_owned(), true.into())]);
    if has_fixed_host {
        let host = device.name.clone().unwrap_or_else(|| device.socket.ip().to_string());
        fields.insert(FIXED_HOST.to_owned(), host.to_ascii_lowercase().into());
    }
    fields
}
