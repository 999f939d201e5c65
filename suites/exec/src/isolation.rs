//! The rule for the network of agents: it has only loopback, where this process serves the emulated device, the
//! recorder or the guard.
//!
//! Every program that this crate starts outside a [sandbox](crate::sandbox) joins one network namespace, which is made
//! when it is first needed. This process stays where it is, so it still reaches real devices. The rule has three
//! exceptions: [`keep_host_network`], a machine without user namespaces, and a program that has no
//! [helper](crate::sandbox::run_helper).

pub(crate) mod helper;
mod keeper;
mod proxies;
pub(crate) mod ssh_settings;

use std::ffi::OsStr;
use std::io;
use std::process::Command;
use std::sync::OnceLock;

use fencelab_serve::Network;

use self::keeper::IsolatedNetwork;
pub use self::proxies::{is_proxy_variable, proxy_changes};
use crate::sandbox_entry::{HELPER, helper_command};

/// If this variable is set, the process that has started this one has warned that agents cannot be isolated.
pub const WARNED_VARIABLE: &str = "FENCELAB_WARNED_OF_NETWORK";

/// What to do about an isolated agent that fails on a healthy device.
pub const ADVICE: &str =
    "the agent can reach only its device; if it needs another service, add --host-network";

static AGENT_NETWORK: OnceLock<AgentNetwork> = OnceLock::new();

/// The network in which this process starts agents.
enum AgentNetwork {
    Isolated(IsolatedNetwork),
    /// That of the machine, because the user has asked for it.
    Host,
    /// That of the machine, because it cannot make another.
    Unavailable,
}

/// Returns the network of agents, or `None` in a program without a helper.
fn current() -> Option<&'static AgentNetwork> {
    let helper = HELPER.get()?;
    Some(AGENT_NETWORK.get_or_init(|| match IsolatedNetwork::start(helper) {
        Ok(network) => AgentNetwork::Isolated(network),
        Err(error) => {
            if std::env::var_os(WARNED_VARIABLE).is_none() {
                tracing::warn!(
                    "agents can reach real devices, because fencelab cannot isolate their network on this \
                     machine ({error}); enable user namespaces (docs/reference/sandbox.md)"
                );
            }
            AgentNetwork::Unavailable
        }
    }))
}

fn isolated() -> Option<&'static IsolatedNetwork> {
    match current()? {
        AgentNetwork::Isolated(network) => Some(network),
        AgentNetwork::Host | AgentNetwork::Unavailable => None,
    }
}

/// Lets agents keep the network of this machine. It has no effect once an agent has been started.
pub fn keep_host_network() {
    AGENT_NETWORK.get_or_init(|| AgentNetwork::Host);
}

/// Returns whether the user has asked for the network of this machine.
#[must_use]
pub fn keeps_host_network() -> bool {
    matches!(AGENT_NETWORK.get(), Some(AgentNetwork::Host))
}

/// Returns whether agents have a network of their own.
#[must_use]
pub fn is_isolated() -> bool {
    isolated().is_some()
}

/// Returns whether agents should have a network of their own, and this machine cannot make one.
#[must_use]
pub fn is_unavailable() -> bool {
    matches!(current(), Some(AgentNetwork::Unavailable))
}

/// Returns [`ADVICE`] if this process has served a device to an isolated agent. It would not help one in a sandbox.
#[must_use]
pub fn advice() -> Option<&'static str> {
    matches!(AGENT_NETWORK.get(), Some(AgentNetwork::Isolated(network)) if network.has_served())
        .then_some(ADVICE)
}

/// Returns the network in which agents find their devices.
///
/// # Errors
/// The process that makes its sockets has ended, and no other can be started.
pub fn network() -> io::Result<Network> {
    isolated().map_or_else(|| Ok(Network::default()), IsolatedNetwork::sockets)
}

/// Returns the command that starts a program in the network of agents. Its arguments can be added.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    match isolated() {
        Some(network) => network.command(program.as_ref()),
        None => Command::new(program),
    }
}

/// Like [`command`], but the helper starts the program also if agents keep the network of this machine.
pub(crate) fn command_through_helper(program: &OsStr) -> Command {
    if let Some(network) = isolated() {
        return network.command(program);
    }
    let mut command = helper_command();
    command.args([helper::ENTER, ""]).arg(program);
    command
}
