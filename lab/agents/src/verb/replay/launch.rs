//! Serves the devices of the user's command in one sandbox, and makes the command that reaches them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::Credentials;
use fencelab_devices::spec::FaceTransport;
use fencelab_exec::sandbox::{FixedDevice, Sandbox};
use fencelab_serve::{DeviceHandle, EndpointSecurity, Network};
use fencelab_suites::replay::{ClientCommand, ClientSettings, PreparedClient, RunError};

use super::called_logins::{CalledLogins, may_learn_login};
use super::client::TranscriptClient;
use super::endpoint::ReplayEndpoint;
use super::for_test::ChosenRecording;
use super::route::{ANY_PORT, ClientRoute};
use super::{ping, sandbox};
use crate::protocol::stand_ins;
use crate::ssh_wrapper::SshWrapper;
use crate::{authority, client_command, network};

/// ipmitool and the resolver try a family of addresses only if the machine has one besides that of `localhost`. No real
/// host has these (RFC 7600 and RFC 6666).
const OWN_ADDRESSES: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(192, 0, 0, 8)), IpAddr::V6(Ipv6Addr::new(0x100, 0, 0, 0, 0, 0, 0, 1))];

/// A command that is set up for all devices of one run.
#[derive(Debug)]
pub(crate) struct RackClient {
    /// There is at least one. All have the same words.
    pub(super) clients: Vec<Arc<TranscriptClient>>,
    routes: Vec<ClientRoute>,
    /// Why the devices could not be served, with the exit code for that.
    failure: Mutex<Option<VerbError>>,
    called: CalledLogins,
}

impl RackClient {
    pub(crate) fn new(clients: Vec<Arc<TranscriptClient>>) -> Arc<Self> {
        let mut routes = Vec::from_iter(clients.iter().map(|client| client.route.clone()));
        let first = &clients[0];
        if routes.len() > 1
            || (first.settings.has_host_network || !first.text.reach.hosts.is_empty())
                && !first.text.words.concat().contains("{host}")
        {
            give_names_own_addresses(&mut routes);
        }
        Arc::new(Self { clients, routes, failure: Mutex::default(), called: CalledLogins::default() })
    }

    pub(crate) fn of(recordings: &[ChosenRecording]) -> Arc<Self> {
        Self::new(recordings.iter().map(|recording| Arc::clone(&recording.client)).collect())
    }

    /// Returns the error for a run that has no result.
    pub(crate) fn failure(&self, error: &RunError) -> VerbError {
        let exit = match error {
            RunError::NotRun(_) => ExitKind::Command,
            RunError::Unwatched(_) => ExitKind::Untested,
        };
        lock(&self.failure).take().unwrap_or_else(|| VerbError::new(exit, error))
    }

    fn try_prepare(
        &self,
        devices: &[DeviceHandle],
        launcher: &[String],
    ) -> Result<PreparedClient, VerbError> {
        let first = &self.clients[0];
        let (mut endpoints, sandbox) = self.serve(devices)?;
        if self.settings().has_host_network && first.route.is_shared() {
            eprintln!("{}", endpoints[0].ready_line(&first.name));
        }

        let input = match &first.text.input {
            Some(input) if first.text.has_piped_options => Some(
                fill(&[String::from_utf8_lossy(input).into_owned()], &endpoints[0]).concat().into_bytes(),
            ),
            input => input.clone(),
        };
        let command = self.command(&endpoints, &sandbox, launcher)?;
        let words = fill(&first.text.words, &endpoints[0]);
        let terminal = endpoints[0].terminal.take();
        let endpoints = endpoints.into_iter().map(|endpoint| endpoint.socket).collect();
        let mut prepared = PreparedClient { command, words, input, endpoints, terminal, sandbox };
        if self.clients.iter().any(|client| may_learn_login(client)) {
            self.called.watch(&mut prepared);
        }
        Ok(prepared)
    }

    /// Opens the endpoints of the devices, and makes the sandbox of the command around them.
    fn serve(&self, devices: &[DeviceHandle]) -> Result<(Vec<ReplayEndpoint>, Sandbox), VerbError> {
        let first = &self.clients[0];
        let mut reach = first.text.reach.clone();
        // A terminal has to exist before the sandbox can show it.
        if first.face.transport() == FaceTransport::Serial {
            let endpoint =
                ReplayEndpoint::open(&devices[0], &Network::default(), ANY_PORT, &security(first))?;
            if let Some(terminal) = &endpoint.terminal {
                sandbox::show_terminal(&mut reach, &first.route, &terminal.path);
            }
            return Ok((vec![endpoint], network::start_sandbox(&reach)?));
        }

        for (client, route) in self.clients.iter().zip(&self.routes) {
            sandbox::lead_to_replay(&mut reach, route, client.face.transport(), &first.text.words);
            if client.face.programs().is_empty() && !route.is_shared() {
                reach.device_ports.insert(client.face.default_port());
            }
        }
        if reach.hides_name_service && !reach.devices.is_empty() && Path::new("/proc/net/if_inet6").exists() {
            reach.devices.extend(OWN_ADDRESSES.map(|address| FixedDevice { name: None, address }));
        }
        let ssh = self.uses(FaceTransport::Ssh).then(|| SshWrapper::new(self.settings().has_host_network));
        let ssh = ssh.transpose().or_exit(ExitKind::System)?;
        if let Some(ssh) = &ssh {
            reach.replacements.extend(ssh.replacements().or_exit(ExitKind::System)?);
        }
        let sandbox = network::start_sandbox(&reach)?;
        if !reach.devices.is_empty() {
            network::check_redirect(&sandbox, &first.text.words)?;
        }

        let network = sandbox.network().or_exit(ExitKind::System)?;
        let (mut endpoints, mut of_ssh) = (Vec::new(), Vec::new());
        for ((client, route), device) in self.clients.iter().zip(&self.routes).zip(devices) {
            let (address, name) = match route {
                ClientRoute::Given(address) => (*address, None),
                ClientRoute::Redirected { address, name } => (*address, name.as_deref()),
                ClientRoute::StandIns | ClientRoute::SerialPort(_) => (ANY_PORT, None),
            };
            let names = name.map(|name| reach.forms_of_name(name)).unwrap_or_default();
            let endpoint = ReplayEndpoint::open(
                device,
                &network,
                address,
                &EndpointSecurity { names, ..security(client) },
            )?;
            of_ssh.extend(
                (client.face.transport() == FaceTransport::Ssh).then_some((name, endpoint.socket.address)),
            );
            endpoints.push(endpoint);
        }
        if let Some(ssh) = &ssh {
            ssh.aim_at(&of_ssh).or_exit(ExitKind::System)?;
        }
        Ok((endpoints, sandbox))
    }

    fn uses(&self, transport: FaceTransport) -> bool {
        self.clients.iter().any(|client| client.face.transport() == transport)
    }

    fn command(
        &self,
        endpoints: &[ReplayEndpoint],
        sandbox: &Sandbox,
        launcher: &[String],
    ) -> Result<Command, VerbError> {
        let (given, first) = (&self.clients[0].text.words, &endpoints[0]);
        let (mut words, server) = (fill(given, first), first.place.address());
        if !launcher.is_empty() {
            words.splice(..1, launcher.iter().cloned());
        }
        let has_copies = self.clients[0].text.reach.hides_name_service;
        let ping = has_copies.then(ping::folder).transpose().or_exit(ExitKind::System)?;
        let tools = first.stand_ins.as_deref().or(ping);
        let mut command = client_command::prepare(&words, Some(sandbox), server, tools)?;
        let keeps_network = self.settings().has_host_network;
        // A command with placeholders was written for a replay, and needs none of the user's settings.
        if keeps_network || given.iter().any(|word| word.contains("{host}")) {
            client_command::hide_ssh_settings(&mut command)?;
        }
        let is_redirected = matches!(self.routes[0], ClientRoute::Redirected { .. });
        if let Some(server) = server.filter(|_| !keeps_network || is_redirected) {
            network::avoid_proxies(&mut command, &server.ip().to_string(), false);
        }
        if self.uses(FaceTransport::Tls) {
            authority::trust(&mut command).or_exit(ExitKind::System)?;
        }
        Ok(command)
    }
}

impl ClientCommand for RackClient {
    fn settings(&self) -> &ClientSettings {
        &self.clients[0].settings
    }

    fn prepare(&self, devices: &[DeviceHandle], launcher: &[String]) -> Result<PreparedClient, String> {
        self.try_prepare(devices, launcher)
            .map_err(|failure| format!("{:#}", lock(&self.failure).insert(failure).error))
    }

    fn called_login(&self, position: usize, current: &Credentials) -> Option<Credentials> {
        self.called.find(self.clients.get(position)?, current)
    }
}

/// The name of a single device leads to 127.0.0.1, where a second one would find its port taken, and where the machine's network has other services.
fn give_names_own_addresses(routes: &mut [ClientRoute]) {
    let mut names: Vec<&str> = Vec::new();
    for route in routes {
        let ClientRoute::Redirected { address, name: Some(name) } = route else { continue };
        if name != "localhost" {
            names.push(name);
            let index =
                (0..).zip(&names).find(|(_, known)| Some(*known) == names.last()).map_or(0, |it| it.0);
            address.set_ip(FixedDevice::address_of_name(index));
        }
    }
}

fn security(client: &TranscriptClient) -> EndpointSecurity {
    EndpointSecurity { key_login: client.login.key.clone(), ..EndpointSecurity::default() }
}

fn fill(words: &[String], endpoint: &ReplayEndpoint) -> Vec<String> {
    let words = endpoint.place.substitute(words);
    match &endpoint.stand_ins {
        Some(folder) => stand_ins::substitute(&words, folder),
        None => words,
    }
}
