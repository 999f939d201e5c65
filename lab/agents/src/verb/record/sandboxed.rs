//! The surroundings of an agent that `new` calls, or that is known to contact other hosts: a sandbox with nothing but the recorder.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::Command;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_exec::agent_sandbox::bundles_of;
use fencelab_exec::sandbox::{FixedDevice, HostWatch, NetworkReach, Reach, Sandbox};
use fencelab_exec::testability::{named_programs, refuse_confined};
use fencelab_learn::sandbox::PROXY_VARIABLES;
use fencelab_recorder::proxy::{DeviceAddress, ProxySocket, RecordingSummary};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, ListenLocation, RecordingProxy};
use fencelab_serve::Network;

use super::RecordArgs;
use super::outcome::OtherTraffic;
use super::real_device::RecordedDevice;
use super::surroundings::{DeviceSurroundings, bind_socket, names_proxy, needs_authorities, wrap_ssh};
use super::trust::{AuthorityFiles, OPENSSL_VARIABLE};
use crate::network::{avoid_proxies, check_redirect, start_sandbox};
use crate::protocol::LinkName;
use crate::ssh_wrapper::SshWrapper;

/// The sandbox and the variables of a recorded agent.
#[derive(Default)]
pub(super) struct SandboxedSurroundings {
    reach: Reach,
    /// On a serial line, it is made only when the recorder's terminal exists.
    sandbox: Option<Sandbox>,
    ssh: Option<SshWrapper>,
    pub(super) devices: Vec<DeviceSurroundings>,
    /// The address of the recorder's socket, which even a program that is not redirected can reach.
    socket: Option<SocketAddr>,
    /// Whether the command itself names the recorder as its proxy.
    names_proxy: bool,
    /// Whether the recorder is named as the command's HTTP proxy.
    is_proxied: bool,
    /// The file by which a client of OpenSSL trusts the recorder.
    authorities: Option<PathBuf>,
}

impl SandboxedSurroundings {
    /// Returns those of a command, and refuses one that could get past the recorder. `all` has the options for each device.
    pub(super) fn new(
        all: &[RecordArgs],
        devices: &[&RecordedDevice],
        command: &RecordedCommand,
    ) -> Result<Self, VerbError> {
        let mut addresses = Vec::new();
        for device in devices {
            let RecordedDevice::At(address) = device else {
                return Ok(Self {
                    reach: usual_reach(&all[0], all[0].network.host_network),
                    ..Self::default()
                });
            };
            addresses.push(address);
        }
        Self::on_network(all, &addresses, command)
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
        let has_host_network = args.network.host_network && !is_redirected;
        // A command has only one proxy.
        let is_web =
            matches!(args.link, LinkName::Http | LinkName::Https | LinkName::Redfish) && all.len() == 1;

        let mut this = Self {
            reach: usual_reach(args, has_host_network),
            is_proxied: is_web && is_redirected,
            names_proxy: names_proxy(args),
            ..Self::default()
        };
        if needs_authorities(all) {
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
            let mut device = DeviceSurroundings::of_address(args, address, command, is_redirected);
            if is_redirected {
                this.reach.devices.push(device_inside(args, command, address));
            }
            if args.link == LinkName::Ssh {
                device.trust = wrap_ssh(&mut this.ssh, &this.devices, (command, address), has_host_network)
                    .or_exit(ExitKind::System)?;
                device.is_ssh = true;
            }
            this.devices.push(device);
        }

        if let Some(ssh) = &this.ssh {
            this.reach.replacements.extend(ssh.replacements().or_exit(ExitKind::System)?);
        }
        let sandbox = this.sandbox.insert(start_sandbox(&this.reach)?);
        if is_redirected && !this.is_proxied {
            check_redirect(sandbox, &args.command)?;
        }
        Ok(this)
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
            .get(args.position())
            .map_or(listen, |device| SocketAddr::new(device.address, port));

        let (socket, local) = bind_socket(&network, link, address)?;
        self.socket = Some(local);
        Ok((socket, network.shown_address(local)))
    }

    /// Ends the sandbox, and returns the hosts besides the devices that the user's agent has tried to reach.
    pub(super) fn finish(self, summaries: &[RecordingSummary]) -> Result<OtherTraffic, VerbError> {
        let mut others =
            OtherTraffic { is_isolated: self.reach.network != NetworkReach::Host, ..OtherTraffic::default() };
        let Some(sandbox) =
            self.sandbox.filter(|_| self.reach.network == NetworkReach::Own(HostWatch::Every))
        else {
            return Ok(others);
        };
        let blocked = sandbox.blocked().or_exit(ExitKind::Untested)?;
        blocked.describe_paths().into_iter().for_each(fencelab_common::terminal::print_notice);

        let refused = summaries.iter().flat_map(|summary| summary.refused_servers.clone());
        others.hosts = blocked.hosts.iter().map(ToString::to_string).chain(refused).collect();
        others.gaps.extend((!others.hosts.is_empty()).then(|| {
            format!(
                "the command also tried to reach {}, which fencelab blocked. If the agent needs that host, record again \
                 with a --device for it",
                others.hosts.join(", ")
            )
        }));
        Ok(others)
    }

    /// Returns the command that starts this program in these surroundings.
    pub(super) fn keeper(&mut self, proxies: &[&RecordingProxy]) -> Result<Command, VerbError> {
        let recorder = proxies[0].location();
        if let ListenLocation::Path(terminal) = recorder {
            self.reach.allowed.push(terminal.clone());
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
            avoid_proxies(&mut keeper, &address.ip().to_string(), may_use_proxies);
        }
        Ok(keeper)
    }
}

/// Returns the reach of a command before it is led to its device. The user's own agent keeps its sockets, with which it may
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
    // FreeIPMI takes 127.0.0.1 for an order to use the BMC of this machine.
    let needs_remote_look = args.link == LinkName::Ipmi && command.has_placeholder("{host}");
    let address = if keeps_address {
        address
    } else if needs_remote_look {
        FixedDevice::address_of_name(args.position() as u16)
    } else {
        IpAddr::V4(Ipv4Addr::LOCALHOST)
    };
    FixedDevice { name: device.name.clone(), address }
}
