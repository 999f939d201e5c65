//! The options that open the sandbox of a program, the advice that names them, and proxies.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::process::Command;

use clap::Args;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_exec::proxies;
use fencelab_exec::sandbox::agents::{self, Openings};
use fencelab_exec::sandbox::{FileReach, Reach, Sandbox, SandboxError};

use crate::allowed_host::AllowedHost;

pub(crate) const HOST_NETWORK: &str = "--host-network";
pub(crate) const ALLOW_SOCKET: &str = "--allow-socket";

// The options of each verb that starts agents or commands.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct NetworkArgs {
    /// Let the agent or the command use this machine's network, if it needs a service besides its device.
    ///
    /// By default, a program can reach only its device. With this option, a program that knows the address
    /// of another real device can switch that device (docs/reference/sandbox.md).
    #[arg(long)]
    pub(crate) host_network: bool,
    /// Let the agent or the command use this Unix socket, named pipe or device file, for example a password manager's
    /// socket. May be repeated.
    ///
    /// The program can then reach whatever the server behind the socket can reach, including a real device.
    #[arg(long, value_name = "PATH", value_parser = parse_existing_path)]
    pub(crate) allow_socket: Vec<PathBuf>,
}

// The further options of the verbs that replay or test a user's command.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct CommandOpenings {
    /// Let the command reach this host, for example a vault or a webhook. May be repeated.
    ///
    /// Each run of the command really contacts the host, and a test has some hundred runs. Never name a device here.
    #[arg(long, value_name = "HOST[:PORT]", requires = "command")]
    allow_host: Vec<AllowedHost>,
    /// Keep the command's changes to this existing file or folder. All its other changes are discarded. May be repeated.
    #[arg(long, value_name = "PATH", value_parser = parse_existing_path, requires = "command")]
    allow_write: Vec<PathBuf>,
}

impl CommandOpenings {
    /// Returns the options as another process of this program takes them.
    pub(crate) fn words(&self) -> Vec<String> {
        let hosts = self.allow_host.iter().map(|host| ["--allow-host".to_owned(), host.to_string()]);
        let paths =
            self.allow_write.iter().map(|path| ["--allow-write".to_owned(), path.display().to_string()]);
        hosts.chain(paths).flatten().collect()
    }

    /// Returns what a replayed or tested command may reach.
    pub(crate) fn reach(&self, network: &NetworkArgs) -> Reach {
        Reach {
            hosts: self.allow_host.iter().map(AllowedHost::to_open).collect(),
            files: FileReach::Private,
            writable: self.allow_write.clone(),
            ..network.reach_of_command()
        }
    }
}

fn parse_existing_path(text: &str) -> std::io::Result<PathBuf> {
    std::fs::metadata(text).map(|_| text.into())
}

impl NetworkArgs {
    /// Returns the options that agents have.
    pub(crate) fn of_agents() -> Self {
        let Openings { has_host_network, sockets } = agents::openings().clone();
        Self { host_network: has_host_network, allow_socket: sockets }
    }

    /// Applies the options to agents. No agent may have been started yet.
    pub(crate) fn apply(&self) {
        agents::open(Openings { has_host_network: self.host_network, sockets: self.allow_socket.clone() });
    }

    /// Returns the options as another process of this program takes them.
    pub(crate) fn words(&self) -> Vec<String> {
        let sockets =
            self.allow_socket.iter().flat_map(|path| [ALLOW_SOCKET.to_owned(), path.display().to_string()]);
        self.host_network.then(|| HOST_NETWORK.to_owned()).into_iter().chain(sockets).collect()
    }

    /// Returns what a user's own command may reach.
    pub(crate) fn reach_of_command(&self) -> Reach {
        Reach::of_command(self.host_network, &self.allow_socket)
    }

    /// Refuses to listen for other machines inside a sandbox, where none of them could connect.
    pub(crate) fn check_listen_address(&self, address: IpAddr, command: &[String]) -> Result<(), VerbError> {
        if address.is_loopback() || command.is_empty() || self.host_network {
            return Ok(());
        }
        let words = format!(
            "the command runs in a sandbox, which does not have {address}; add {HOST_NETWORK}, or leave out --listen"
        );
        Err(VerbError::new(ExitKind::Usage, words))
    }
}

/// Starts the sandbox of a user's command, or refuses the command.
pub(crate) fn start_sandbox(reach: &Reach) -> Result<Sandbox, VerbError> {
    Sandbox::start(reach).map_err(|error| {
        let exit =
            if matches!(error, SandboxError::System(_)) { ExitKind::System } else { ExitKind::Refused };
        VerbError::new(exit, format!("the command was not started: {error}"))
    })
}

/// Refuses a command that addresses the real device, and that its sandbox cannot lead to fencelab.
pub(crate) fn check_redirect(sandbox: &Sandbox, words: &[String]) -> Result<(), VerbError> {
    let programs = fencelab_exec::testability::named_programs(words.get(..1).unwrap_or_default());
    let Some(program) = programs.iter().find(|program| !sandbox.can_redirect(program)) else { return Ok(()) };
    let words = format!(
        "the command was not started: without user namespaces, fencelab cannot redirect {}, because that program does \
         not load the GNU C library; replace the device's address in the command with {{host}} and {{port}}",
        program.display()
    );
    Err(VerbError::new(ExitKind::Refused, words))
}

/// Lets a command reach one of our servers directly. A proxy that the user has set for other hosts would get the
/// password of the device, and might pass a power command on. `servers` is a list with commas.
pub(crate) fn avoid_proxies(command: &mut Command, servers: &str, may_use_others: bool) {
    let as_text =
        |(name, value): (OsString, OsString)| Some((name.into_string().ok()?, value.into_string().ok()?));
    let variables = Vec::from_iter(std::env::vars_os().filter_map(as_text));
    for (name, value) in proxies::proxy_changes(&variables, servers, may_use_others) {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
}

/// Says what to do after an agent has failed on a healthy device, if agents were isolated or restricted.
pub(crate) fn print_advice() {
    fencelab_suites::restriction_advice().into_iter().chain(agents::advice()).for_each(print_notice);
}

/// Names what agents have tried to reach in vain. Their sandbox ends with the scratch folder, so this must come first.
pub(crate) fn print_blocked() {
    let blocked = agents::blocked();
    let hosts = blocked.host_list().map(|hosts| {
        format!(
            "the sandbox kept the agent from {hosts}; if the agent needs a service there, add {HOST_NETWORK}"
        )
    });
    hosts.into_iter().chain(blocked.describe_paths()).for_each(print_notice);
}
