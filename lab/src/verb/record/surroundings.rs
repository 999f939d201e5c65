//! Leads a recorded command to the recorder: by placeholders, or by a network that has nothing else.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_exec::isolation;
use fencelab_exec::sandbox::{ClientLayout, ClientNetwork, ClientSandbox};
use fencelab_exec::testability::{named_programs, refuse_confined};
use fencelab_learn::sandbox::{FIXED_HOST, FIXED_PATH, FIXED_PORT, PROXY_VARIABLES};
use fencelab_recorder::link::{ClientTrust, LinkKind};
use fencelab_recorder::proxy::{DeviceAddress, ProxySocket, RecordingSummary};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, ListenLocation};
use fencelab_transcript::Map;

use super::RecordArgs;
use super::trust::NamedCertificates;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::network::avoid_proxies;
use crate::protocol::LinkName;
use crate::ssh_wrapper::SshWrapper;
use crate::terminal::print_notice;
use crate::{authority, client_login};

/// The network and the variables of a recorded command. By default they are the user's.
#[derive(Default)]
pub(super) struct Surroundings {
    sandbox: Option<ClientSandbox>,
    /// Whether the other hosts that the command tries are noted.
    is_watched: bool,
    /// The serial port that the command opens by itself, and that the recorder's terminal is to replace.
    serial_port: Option<PathBuf>,
    /// The sandbox for that. It has the user's network.
    serial_sandbox: Option<ClientSandbox>,
    ssh: Option<SshWrapper>,
    /// The files in which the wrapper of ssh tells the recorder the keys of the command and of its device.
    pub(super) trust: ClientTrust,
    /// The address of the device, if it leads to the recorder in the sandbox.
    device_address: Option<IpAddr>,
    /// Whether the command is an agent that fencelab starts by itself, and so gets the network of agents.
    is_agent: bool,
    /// Whether the command itself names the recorder as its proxy.
    names_proxy: bool,
    /// Whether the recorder is named as the command's HTTP proxy.
    is_proxied: bool,
    is_tls: bool,
    /// The fields for the transcript's `link`, from which `learn` makes the same surroundings.
    pub(super) link_fields: Map,
}

impl Surroundings {
    /// Returns those of a command that needs no sandbox.
    pub(super) fn usual(args: &RecordArgs) -> Self {
        Self { is_agent: args.isolate, ..Self::default() }
    }

    /// Returns those of a command on a serial line.
    pub(super) fn for_serial_port(args: &RecordArgs, command: &RecordedCommand, port: &Path) -> Self {
        if !args.has_usual_command() {
            return Self::usual(args);
        }
        let link_fields = Map::from_iter([(FIXED_PATH.to_owned(), port.display().to_string().into())]);
        let serial_port = port.canonicalize().ok().filter(|_| !command.has_placeholder("{path}"));
        Self { serial_port, link_fields, ..Self::usual(args) }
    }

    /// Isolates a command that cannot know the recorder's port, or that is known to contact other hosts.
    pub(super) fn new(
        args: &RecordArgs,
        command: &RecordedCommand,
        device: &DeviceAddress,
    ) -> Result<Self, VerbError> {
        let is_tls = matches!(args.link, LinkName::Https | LinkName::Redfish | LinkName::Ribcl);
        let is_confined = refuse_confined(&args.command).is_err();
        let knows_port = command.has_placeholder("{port}") || args.listen.port() != 0;
        let names_proxy =
            args.command.iter().any(|word| word.to_lowercase().contains("_proxy=http://{host}"));
        let has_ssh = args.link == LinkName::Ssh && args.has_usual_command();
        let ssh = has_ssh.then(SshWrapper::new).transpose().or_exit(ExitKind::System)?;
        let named_files = || client_login::named_files(command).into_iter().map(|file| file.path);
        let trust = ssh.as_ref().map(|ssh| ssh.start_recording(device, named_files()));
        let trust = trust.transpose().or_exit(ExitKind::System)?.unwrap_or_default();
        if knows_port && !is_confined {
            let link_fields = if names_proxy { fixed_address(device, true) } else { Map::new() };
            return Ok(Self { ssh, trust, is_tls, names_proxy, link_fields, ..Self::usual(args) });
        }

        // Without the device's address, its name and `{host}` lead to 127.0.0.1.
        let is_indirect = device.name.is_some() || command.has_placeholder("{host}");
        let is_remote_ipv4 = |address: &IpAddr| address.is_ipv4() && !address.is_loopback();
        let device_address = Some(device.socket.ip())
            .filter(|address| args.has_usual_command() && (!is_indirect || is_remote_ipv4(address)));
        let is_watched = args.has_usual_command();
        let replacements = ssh.as_ref().map(|ssh| ssh.replacements(device.name.as_deref(), device.socket));
        let replacements =
            replacements.or_else(|| is_tls.then(|| NamedCertificates::find(args, command).replacements()));
        let layout = ClientLayout {
            programs: named_programs(&args.command),
            network: Some(ClientNetwork { device_name: device.name.clone(), device_address, is_watched }),
            sealed: None,
            replacements: replacements.transpose().or_exit(ExitKind::System)?.unwrap_or_default(),
        };
        let sandbox = match ClientSandbox::start(&layout) {
            Ok(sandbox) => Some(sandbox),
            Err(error) if is_confined => {
                let words = format!(
                    "this agent contacts hosts other than the one it is given, so it may run only in a \
                     sandbox: {error}"
                );
                return Err(VerbError::new(ExitKind::Refused, words));
            }
            Err(error) => {
                print_notice(format!(
                    "warning: the command has no {{port}}, and may reach the device without being recorded: {error}"
                ));
                None
            }
        };

        let link_fields = fixed_address(device, names_proxy || !command.has_placeholder("{host}"));
        let is_proxied = matches!(args.link, LinkName::Http | LinkName::Https | LinkName::Redfish);
        Ok(Self {
            sandbox,
            is_watched,
            ssh,
            trust,
            device_address,
            is_proxied,
            is_tls,
            names_proxy,
            link_fields,
            ..Self::usual(args)
        })
    }

    /// Returns whether the network of the command has nothing but the recorder.
    pub(super) fn is_isolated(&self) -> bool {
        self.sandbox.is_some() || self.is_agent && isolation::is_isolated()
    }

    /// Binds the recorder's socket in the network of the command, unless that is ours. In a sandbox, it gets the port
    /// of the device if `listen` has none.
    pub(super) fn bind(
        &self,
        link: &DeviceLink,
        listen: SocketAddr,
        device_port: u16,
    ) -> io::Result<Option<ProxySocket>> {
        let (network, address) = match &self.sandbox {
            Some(sandbox) => {
                let port = if listen.port() == 0 { device_port } else { listen.port() };
                // On all addresses, the recorder would also pass on what is meant for a second device.
                let address = self.device_address.unwrap_or(Ipv4Addr::LOCALHOST.into());
                (sandbox.network().clone(), SocketAddr::new(address, port))
            }
            None if self.is_isolated() => (isolation::network()?, listen),
            None => return Ok(None),
        };
        Ok(Some(match link.kind() {
            LinkKind::Datagrams(_) => ProxySocket::Datagrams(network.bind_datagrams(address)?),
            LinkKind::Streams(_) => ProxySocket::Streams(network.listen(address)?),
        }))
    }

    /// Ends the sandbox, and returns the hosts besides the device that the user's command has tried to reach.
    pub(super) fn finish(self, summary: &RecordingSummary) -> Vec<String> {
        let Some(sandbox) = self.sandbox.filter(|_| self.is_watched) else { return Vec::new() };
        let hosts = sandbox.finish().unwrap_or_else(|| {
            print_notice(
                "warning: on this machine, fencelab cannot detect whether the command tried to reach other \
                 hosts",
            );
            Vec::new()
        });
        hosts.iter().map(ToString::to_string).chain(summary.refused_servers.iter().cloned()).collect()
    }

    /// Returns the command that starts this program in these surroundings.
    pub(super) fn keeper(&mut self, recorder: &ListenLocation) -> io::Result<Command> {
        if let (Some(port), ListenLocation::Path(terminal)) = (&self.serial_port, recorder) {
            let layout = ClientLayout {
                replacements: vec![(terminal.clone(), port.clone())],
                ..ClientLayout::default()
            };
            let warn = |error: &_| {
                print_notice(format!(
                    "warning: the command has no {{path}}, and may open the port without being recorded: {error}"
                ));
            };
            self.serial_sandbox = ClientSandbox::start(&layout).inspect_err(warn).ok();
        }

        let program = std::env::current_exe()?;
        let mut keeper = match self.sandbox.as_ref().or(self.serial_sandbox.as_ref()) {
            Some(sandbox) => sandbox.command(&program),
            None if self.is_agent => isolation::command(program),
            None => Command::new(program),
        };
        if let (Some(ssh), None, Some(address)) = (&self.ssh, &self.sandbox, recorder.address()) {
            ssh.put_on_path(&mut keeper, address.port())?;
        }
        if self.is_tls {
            authority::trust(&mut keeper)?;
        }
        if self.is_proxied {
            keeper.envs(PROXY_VARIABLES.map(|name| (name, format!("http://{recorder}"))));
            for name in ["no_proxy", "NO_PROXY", "all_proxy", "ALL_PROXY"] {
                keeper.env_remove(name);
            }
        } else if !self.names_proxy
            && let Some(address) = recorder.address()
        {
            avoid_proxies(&mut keeper, address.ip(), !self.is_agent);
        }
        Ok(keeper)
    }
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
