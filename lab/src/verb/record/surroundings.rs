//! Leads a recorded command to the recorder: by placeholders, or by a network that has nothing else.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::process::Command;

use fencelab_exec::isolation;
use fencelab_exec::sandbox::RecordingSandbox;
use fencelab_exec::testability::{named_programs, refuse_confined};
use fencelab_learn::sandbox::{FIXED_HOST, FIXED_PORT, PROXY_VARIABLES};
use fencelab_recorder::link::LinkKind;
use fencelab_recorder::proxy::{DeviceAddress, ProxySocket};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, ListenLocation};
use fencelab_transcript::Map;

use super::RecordArgs;
use crate::authority;
use crate::exit::{ExitKind, VerbError};
use crate::network::avoid_proxies;
use crate::protocol::LinkName;
use crate::terminal::print_notice;

/// The network and the variables of a recorded command. By default they are the user's.
#[derive(Default)]
pub(super) struct Surroundings {
    sandbox: Option<RecordingSandbox>,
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
        if knows_port && !is_confined {
            let link_fields = if names_proxy { fixed_address(device, true) } else { Map::new() };
            return Ok(Self { is_tls, names_proxy, link_fields, ..Self::usual(args) });
        }

        // The name of the device leads to 127.0.0.1, and so does `{host}`.
        let needs_localhost = device.name.is_some() || command.has_placeholder("{host}");
        let keeps_localhost = |address: &IpAddr| address.is_ipv4() && !address.is_loopback();
        let device_address = Some(device.socket.ip())
            .filter(|address| args.has_usual_command() && (!needs_localhost || keeps_localhost(address)));
        let programs = named_programs(&args.command);
        let sandbox = match RecordingSandbox::start(&programs, device.name.as_deref(), device_address) {
            Ok(sandbox) => Some(sandbox),
            Err(error) if is_confined => {
                let words = format!(
                    "the agent contacts hosts that it is not given, so it runs only in a sandbox: {error}"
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
            device_address,
            is_proxied,
            is_tls,
            names_proxy,
            link_fields,
            ..Self::usual(args)
        })
    }

    /// Returns whether the command can reach nothing but the recorder.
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
                (sandbox.network().clone(), SocketAddr::new(self.address_in_sandbox(), port))
            }
            None if self.is_isolated() => (isolation::network()?, listen),
            None => return Ok(None),
        };
        Ok(Some(match link.kind() {
            LinkKind::Datagrams(_) => ProxySocket::Datagrams(network.bind_datagrams(address)?),
            LinkKind::Streams(_) => ProxySocket::Streams(network.listen(address)?),
        }))
    }

    /// Returns where the recorder listens in the sandbox, which has no other addresses than loopback and the device's.
    fn address_in_sandbox(&self) -> IpAddr {
        match self.device_address {
            None => Ipv4Addr::LOCALHOST.into(),
            // From a socket for all addresses, the answer to 127.0.0.2 would come from 127.0.0.1.
            Some(address) if address.is_loopback() => address,
            Some(IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
            Some(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
        }
    }

    /// Returns the command that starts this program in these surroundings.
    pub(super) fn keeper(&self, recorder: &ListenLocation) -> io::Result<Command> {
        let program = std::env::current_exe()?;
        let mut keeper = match &self.sandbox {
            Some(sandbox) => sandbox.command(&program),
            None if self.is_agent => isolation::command(program),
            None => Command::new(program),
        };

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
