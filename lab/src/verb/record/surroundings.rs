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
use fencelab_recorder::{DeviceLink, ListenLocation, RecordingProxy};
use fencelab_serve::Network;
use fencelab_transcript::Map;

use super::RecordArgs;
use super::real_device::RecordedDevice;
use super::trust::{AuthorityFiles, OPENSSL_VARIABLE};
use crate::client_login;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::network::{avoid_proxies, check_redirect, start_sandbox};
use crate::protocol::LinkName;
use crate::ssh_wrapper::SshWrapper;

/// The sandbox and the variables of a recorded command. The default is for a recording without a command.
#[derive(Default)]
pub(super) struct Surroundings {
    reach: Reach,
    /// On a serial line, it is made only when the recorder's terminal exists.
    sandbox: Option<Sandbox>,
    /// The serial port that the command opens by itself, and that the recorder's terminal is to replace.
    serial_port: Option<PathBuf>,
    ssh: Option<SshWrapper>,
    /// There is one for each device, unless there is no command.
    devices: Vec<DeviceSurroundings>,
    /// The address of the recorder's socket, which even a program that is not redirected can reach.
    socket: Option<SocketAddr>,
    /// Whether the command itself names the recorder as its proxy.
    names_proxy: bool,
    /// Whether the recorder is named as the command's HTTP proxy.
    is_proxied: bool,
    /// The file by which a client of OpenSSL trusts the recorder.
    authorities: Option<PathBuf>,
}

/// The part of the surroundings that belongs to one device.
#[derive(Clone, Default)]
pub(super) struct DeviceSurroundings {
    /// The files in which the wrapper of ssh tells the recorder the keys of the command and of the device.
    pub(super) trust: ClientTrust,
    /// The fields for the transcript's `link`, from which `learn` makes the same surroundings.
    pub(super) link_fields: Map,
    is_ssh: bool,
}

impl Surroundings {
    /// Returns those of a command, and refuses one that could get past the recorder. `all` has the options for each device.
    pub(super) fn new<'a>(
        all: &[RecordArgs],
        devices: impl Iterator<Item = &'a RecordedDevice>,
        command: &RecordedCommand,
    ) -> Result<Self, VerbError> {
        let mut addresses = Vec::new();
        for device in devices {
            match device {
                RecordedDevice::At(address) => addresses.push(address),
                RecordedDevice::Port(port, _) => return Ok(Self::for_serial_port(&all[0], command, port)),
            }
        }
        Self::on_network(all, &addresses, command)
    }

    fn for_serial_port(args: &RecordArgs, command: &RecordedCommand, port: &Path) -> Self {
        let reach = usual_reach(args, args.network.host_network);
        if !args.has_usual_command() {
            return Self { reach, ..Self::default() };
        }
        let link_fields = Map::from_iter([(FIXED_PATH.to_owned(), port.display().to_string().into())]);
        let devices = vec![DeviceSurroundings { link_fields, ..DeviceSurroundings::default() }];
        let serial_port = port.canonicalize().ok().filter(|_| !command.has_placeholder("{path}"));
        Self { reach, serial_port, devices, ..Self::default() }
    }

    fn on_network(
        all: &[RecordArgs],
        addresses: &[&DeviceAddress],
        command: &RecordedCommand,
    ) -> Result<Self, VerbError> {
        let args = &all[0];
        // An agent that is known to contact other hosts never gets the machine's network.
        let is_confined = refuse_confined(&args.command).is_err();
        let is_redirected = is_confined || !command.has_placeholder("{port}") && args.listen.port() == 0;
        let has_host_network =
            args.network.host_network && !is_confined && (args.has_usual_command() || !is_redirected);
        let is_tls =
            all.iter().any(|it| matches!(it.link, LinkName::Https | LinkName::Redfish | LinkName::Ribcl));
        // A command has only one proxy.
        let is_web =
            matches!(args.link, LinkName::Http | LinkName::Https | LinkName::Redfish) && all.len() == 1;
        let names_proxy =
            args.command.iter().any(|word| word.to_lowercase().contains("_proxy=http://{host}"));

        let mut this = Self {
            reach: usual_reach(args, has_host_network),
            is_proxied: is_web && is_redirected && !has_host_network,
            names_proxy,
            ..Self::default()
        };
        if is_tls {
            let files = AuthorityFiles::find(args, Some(command));
            this.authorities = Some(files.file_for_openssl().or_exit(ExitKind::System)?);
            let mut bundles = bundles_of(&named_programs(&args.command));
            // With the machine's network, the command still needs the system's authorities for other servers.
            if !has_host_network {
                this.reach.bundles = std::mem::take(&mut bundles);
            }
            this.reach.replacements = files.replacements(&bundles).or_exit(ExitKind::System)?;
        }
        for (args, address) in all.iter().zip(addresses) {
            let mut device = DeviceSurroundings::default();
            if is_redirected || names_proxy {
                device.link_fields =
                    fixed_address(address, names_proxy || !command.has_placeholder("{host}"));
            }
            if is_redirected {
                this.reach.devices.push(device_inside(args, command, address));
            }
            if args.link == LinkName::Ssh {
                device.trust = this.wrap_ssh(command, address, has_host_network).or_exit(ExitKind::System)?;
                device.is_ssh = true;
            }
            this.devices.push(device);
        }

        let sandbox = this.sandbox.insert(start_sandbox(&this.reach)?);
        if is_redirected && !this.is_proxied {
            check_redirect(sandbox, &args.command)?;
        }
        Ok(this)
    }

    /// Returns what belongs to the device of these options.
    pub(super) fn device(&self, args: &RecordArgs) -> DeviceSurroundings {
        self.devices.get(position(args)).cloned().unwrap_or_default()
    }

    fn wrap_ssh(
        &mut self,
        command: &RecordedCommand,
        device: &DeviceAddress,
        has_host_network: bool,
    ) -> io::Result<ClientTrust> {
        let ssh = match &mut self.ssh {
            Some(ssh) => ssh,
            none => {
                let ssh = none.insert(SshWrapper::new(has_host_network)?);
                self.reach.replacements.extend(ssh.replacements()?);
                ssh
            }
        };
        let number = self.devices.iter().filter(|device| device.is_ssh).count();
        ssh.start_recording(
            number,
            device,
            client_login::named_files(command).into_iter().map(|file| file.path),
        )
    }

    /// Binds the recorder's socket in the network of the command. Returns it with the address at which the command finds it.
    pub(super) fn bind(
        &mut self,
        link: &DeviceLink,
        args: &RecordArgs,
        device_port: u16,
    ) -> io::Result<(ProxySocket, SocketAddr)> {
        let listen = args.listen;
        let network = self.sandbox.as_ref().map_or_else(|| Ok(Network::default()), Sandbox::network)?;
        let port = if listen.port() == 0 { device_port } else { listen.port() };
        // On all addresses, the recorder would also pass on what is meant for a second device.
        let address = self
            .reach
            .devices
            .get(position(args))
            .map_or(listen, |device| SocketAddr::new(device.address, port));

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

    /// Ends the sandbox, and returns the hosts besides the devices that the user's command has tried to reach.
    pub(super) fn finish(self, summaries: &[RecordingSummary]) -> Result<Vec<String>, VerbError> {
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
            .chain(summaries.iter().flat_map(|summary| summary.refused_servers.clone()))
            .collect())
    }

    /// Returns the command that starts this program in these surroundings.
    pub(super) fn keeper(&mut self, proxies: &[&RecordingProxy]) -> Result<Command, VerbError> {
        let recorder = proxies[0].location();
        if let ListenLocation::Path(terminal) = recorder {
            self.reach.allowed.push(terminal.clone());
            self.reach.replacements.extend(self.serial_port.clone().map(|port| (terminal.clone(), port)));
        }
        let sandbox = self.sandbox.take().map_or_else(|| start_sandbox(&self.reach), Ok)?;
        let mut keeper =
            self.sandbox.insert(sandbox).command(std::env::current_exe().or_exit(ExitKind::System)?);

        if let Some(ssh) = &self.ssh {
            let places = proxies.iter().enumerate().filter(|(at, _)| self.devices[*at].is_ssh).filter_map(
                |(at, proxy)| {
                    Some((
                        self.reach.devices.get(at).and_then(|it| it.name.as_deref()),
                        proxy.location().address()?,
                    ))
                },
            );
            ssh.aim_at(&Vec::from_iter(places)).or_exit(ExitKind::System)?;
        }
        keeper.envs(self.authorities.iter().map(|file| (OPENSSL_VARIABLE, file)));
        if let Some(socket) = self.socket.filter(|_| self.is_proxied) {
            keeper.envs(PROXY_VARIABLES.map(|name| (name, format!("http://{socket}"))));
            for name in ["no_proxy", "NO_PROXY", "all_proxy", "ALL_PROXY"] {
                keeper.env_remove(name);
            }
        } else if !self.names_proxy
            && let Some(address) = recorder.address()
        {
            let may_use_proxies = self.reach.network == NetworkReach::Host && self.reach.devices.is_empty();
            avoid_proxies(&mut keeper, address.ip(), may_use_proxies);
        }
        Ok(keeper)
    }
}

fn position(args: &RecordArgs) -> usize {
    args.place.as_ref().map_or(0, |place| place.position)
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
        notes_channels: false,
        ..reach
    }
}

/// Without the device's own address, its name and `{host}` lead to loopback.
fn device_inside(args: &RecordArgs, command: &RecordedCommand, device: &DeviceAddress) -> FixedDevice {
    let is_indirect = args.place.is_none() && (device.name.is_some() || command.has_placeholder("{host}"));
    let address = device.socket.ip();
    let keeps_address =
        args.has_usual_command() && (!is_indirect || address.is_ipv4() && !address.is_loopback());
    let is_by_name = args.has_usual_command() && !address.is_loopback() && !command.has_placeholder("{host}");
    // FreeIPMI takes 127.0.0.1 for an order to use the BMC of this machine.
    let needs_remote_look = args.link == LinkName::Ipmi && command.has_placeholder("{host}");
    let address = if keeps_address {
        address
    } else if is_by_name && args.network.host_network || needs_remote_look {
        FixedDevice::address_of_name(args.place.as_ref().map_or(0, |place| place.position as u16))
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
