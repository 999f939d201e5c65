//! The sandbox that all agents share, unless a device gives them [one of their own](crate::agent_sandbox).
//!
//! It is made when it is first needed, and lasts as long as this process. This process stays outside, so it still reaches
//! real devices, and serves the emulated device, the recorder or the guard inside.

use std::io;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_serve::Network;

pub use super::blocked::ADDRESS_WITHOUT_ROUTE;
use super::{BlockedAttempts, HostWatch, NetworkReach, OtherHost, Reach, Sandbox, SandboxError, has_helper};

/// A host name that no sandbox resolves (RFC 2606).
pub const UNKNOWN_NAME: &str = "device.invalid";

/// What to do about an agent that fails on a healthy device.
pub const ADVICE: &str = "the agent can reach only its device; if it needs another service, add --host-network, \
     or --allow-socket PATH for a Unix socket";
const SOCKET_ADVICE: &str = "the agent cannot use this machine's Unix sockets and device files; if it needs one, add --allow-socket PATH";

static OPENINGS: OnceLock<Openings> = OnceLock::new();
static SANDBOX: OnceLock<Result<Sandbox, SandboxError>> = OnceLock::new();
static HAS_SERVED: AtomicBool = AtomicBool::new(false);

/// The ways out of a sandbox that the user has asked for.
#[derive(Clone, Debug, Default)]
pub struct Openings {
    /// Whether programs keep the network of this machine.
    pub has_host_network: bool,
    /// The Unix sockets, named pipes and device files that they may use.
    pub sockets: Vec<PathBuf>,
}

/// Sets the ways out for all agents. It has no effect once an agent has been started.
pub fn open(openings: Openings) {
    OPENINGS.get_or_init(|| openings);
}

/// Returns the ways out that agents have.
#[must_use]
pub fn openings() -> &'static Openings {
    static NONE: Openings = Openings { has_host_network: false, sockets: Vec::new() };
    OPENINGS.get().unwrap_or(&NONE)
}

/// Returns what an agent may reach.
#[must_use]
pub fn reach() -> Reach {
    let Openings { has_host_network, sockets } = openings();
    let network =
        if *has_host_network { NetworkReach::Host } else { NetworkReach::Own(HostWatch::BeyondLoopback) };
    Reach { network, allowed: sockets.clone(), notes_channels: true, ..Reach::default() }
}

/// Returns the sandbox.
///
/// # Errors
/// This machine cannot make it.
pub fn sandbox() -> Result<&'static Sandbox, SandboxError> {
    SANDBOX.get_or_init(|| Sandbox::start(&reach())).as_ref().map_err(Clone::clone)
}

/// Returns the network in which agents find their devices.
///
/// # Errors
/// There is no sandbox, or it can make no sockets.
pub fn network() -> io::Result<Network> {
    HAS_SERVED.store(true, Ordering::Relaxed);
    sandbox().map_err(io::Error::other)?.network()
}

/// Returns whether agents reach nothing but the sockets of [`network`].
#[must_use]
pub fn is_isolated() -> bool {
    !openings().has_host_network && sandbox().is_ok_and(|sandbox| sandbox.entry().is_some())
}

/// Returns whether the sandbox consists of namespaces.
#[must_use]
pub fn has_namespaces() -> bool {
    sandbox().is_ok_and(Sandbox::has_namespaces)
}

/// Returns what to do about an agent that fails on a healthy device, if this process has served a device in the sandbox.
#[must_use]
pub fn advice() -> Option<&'static str> {
    let advice = if openings().has_host_network { SOCKET_ADVICE } else { ADVICE };
    (has_helper() && HAS_SERVED.load(Ordering::Relaxed)).then_some(advice)
}

/// Returns what agents have tried in vain, apart from the wrong addresses that cases give them on purpose.
#[must_use]
pub fn blocked() -> BlockedAttempts {
    let sandbox = SANDBOX.get().and_then(|sandbox| sandbox.as_ref().ok());
    // This is only for advice, so a sandbox that has ended has nothing to report.
    let mut blocked = sandbox.and_then(|sandbox| sandbox.blocked().ok()).unwrap_or_default();
    blocked.hosts.retain(is_agents_own_idea);
    blocked
}

fn is_agents_own_idea(host: &OtherHost) -> bool {
    match host {
        OtherHost::Address(address) => !address.ip().is_loopback() && address.ip() != ADDRESS_WITHOUT_ROUTE,
        // An agent that misreads an address looks up a part of it, such as `127.0.0.1:623` or `udp6`.
        OtherHost::Name(name) => {
            let is_host_name =
                name.contains('.') && name.starts_with(char::is_alphabetic) && !name.contains(':');
            is_host_name && !name.starts_with(UNKNOWN_NAME)
        }
        OtherHost::Port(..)
        | OtherHost::Pinged(_)
        | OtherHost::RealDevice(_)
        | OtherHost::OtherPort(_)
        | OtherHost::Unknown => true,
    }
}
