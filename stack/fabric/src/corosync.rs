//! Runs rings of real corosync. Each node has its own corosync in its own namespaces, and sends and receives
//! the load through a closed process group (CPG).

mod config;
mod daemon;
mod group;
mod load_run;
mod message;
mod sender;

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use crate::load::{LoadControl, RingEvent, RingLoad};
use crate::namespaces::MARK;
use crate::transport::{
    DeliveryGuarantees, EndpointOptions, Error, NodeId, TransportKind, TransportLimits, WaitMode,
};

use config::TotemTransport;

/// The longest message in bytes, which is that of cpgbench. CPG fragments messages itself.
const MESSAGE_MAX: usize = 1_000_000;

/// A node that can run corosync, before it knows the others.
#[derive(Debug)]
pub(crate) struct UnlinkedCorosync {
    totem: TotemTransport,
    waiting: WaitMode,
    address: String,
}

impl UnlinkedCorosync {
    /// Checks that corosync can run here.
    ///
    /// # Errors
    /// corosync is not installed, or the node has no namespaces of its own.
    pub(crate) fn open(kind: TransportKind, options: &EndpointOptions) -> Result<Self, Error> {
        let totem =
            if kind == TransportKind::CorosyncKnet { TotemTransport::Knet } else { TotemTransport::Udpu };
        // Outside the namespaces it would use the machine's configuration and sockets, which may belong to a
        // real cluster.
        if !Path::new(MARK).exists() {
            let why = "the corosync transports run only in their own namespaces on one \
                machine, so they cannot be used with --node";
            return Err(Error::NoDevice(why.to_owned()));
        }
        daemon::program()?;
        Ok(Self { totem, waiting: options.waiting, address: options.ip.to_string() })
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Takes the addresses of all nodes. corosync starts later, when a load gives the token timeout.
    ///
    /// # Errors
    /// An address is invalid.
    pub(crate) fn link(self, addresses: &[String]) -> Result<CorosyncNode, Error> {
        let parse = |address: &String| {
            address.parse().map_err(|error| Error::Unfit(format!("`{address}` is not an address: {error}")))
        };
        let addresses = addresses.iter().map(parse).collect::<Result<Vec<IpAddr>, Error>>()?;
        Ok(CorosyncNode { totem: self.totem, waiting: self.waiting, addresses })
    }
}

/// A node that can run corosync and knows the others.
#[derive(Debug)]
pub(crate) struct CorosyncNode {
    totem: TotemTransport,
    waiting: WaitMode,
    addresses: Vec<IpAddr>,
}

impl CorosyncNode {
    /// Returns the limits and the guarantees of its messages.
    pub(crate) fn capabilities(&self) -> (TransportLimits, DeliveryGuarantees) {
        let limits = TransportLimits { message: MESSAGE_MAX, piece: None, inline: 0 };
        (limits, DeliveryGuarantees { reliable: true, ordered: true, multicast: false })
    }

    /// Starts corosync, joins the group, runs the load until it is stopped, and ends corosync.
    ///
    /// # Errors
    /// corosync does not start, or ends early.
    pub(crate) fn run_load(
        &mut self,
        load: &RingLoad,
        control: &LoadControl,
        on_event: &mut dyn FnMut(RingEvent),
    ) -> Result<(), Error> {
        let config = config::CorosyncConfig {
            totem: self.totem,
            token: load.config.timeouts.token,
            addresses: &self.addresses,
        };
        let daemon = daemon::CorosyncDaemon::start(&config)?;
        match load_run::CorosyncLoadRun::join(load, self.waiting, daemon, control)? {
            Some(load_run) => load_run.run(control, on_event),
            None => Ok(()),
        }
    }
}

/// Returns corosync's id of a node. Its ids start at 1.
fn nodeid(node: NodeId) -> u32 {
    u32::try_from(node + 1).unwrap_or(u32::MAX)
}

/// Returns the node that has this id in corosync, if it is one of ours.
fn node(nodeid: u32) -> Option<NodeId> {
    usize::try_from(nodeid).ok()?.checked_sub(1)
}

/// Returns the time in whole milliseconds.
fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
