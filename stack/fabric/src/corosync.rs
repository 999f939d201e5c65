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

use crate::load::{RingEvent, RingLoad, Wishes};
use crate::namespaces::MARK;
use crate::transport::{Error, Guarantees, Kind, Limits, NodeId, Place, Waiting};

use config::Wire;

/// The longest message in bytes, which is that of cpgbench. CPG fragments messages itself.
const LONGEST: usize = 1_000_000;

/// A node that can run corosync, before it knows the others.
#[derive(Debug)]
pub(crate) struct Site {
    wire: Wire,
    waiting: Waiting,
    address: String,
}

impl Site {
    /// Checks that corosync can run here.
    ///
    /// # Errors
    /// corosync is not installed, or the node has no namespaces of its own.
    pub(crate) fn open(kind: Kind, place: &Place) -> Result<Self, Error> {
        let wire = if kind == Kind::CorosyncKnet { Wire::Knet } else { Wire::Udpu };
        // Outside the namespaces it would use the machine's configuration and sockets, which may belong to a
        // real cluster.
        if !Path::new(MARK).exists() {
            let why = "corosync runs in namespaces of its own only: on one machine, without --node";
            return Err(Error::NoDevice(why.to_owned()));
        }
        daemon::program()?;
        Ok(Self { wire, waiting: place.waiting, address: place.ip.to_string() })
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    /// Takes the addresses of all nodes. corosync starts later, when a load gives the token timeout.
    ///
    /// # Errors
    /// An address is invalid.
    pub(crate) fn link(self, addresses: &[String]) -> Result<Ring, Error> {
        let parse = |address: &String| {
            address.parse().map_err(|error| Error::Unfit(format!("`{address}` is no address: {error}")))
        };
        let addresses = addresses.iter().map(parse).collect::<Result<Vec<IpAddr>, Error>>()?;
        Ok(Ring { wire: self.wire, waiting: self.waiting, addresses })
    }
}

/// A node that can run corosync and knows the others.
#[derive(Debug)]
pub(crate) struct Ring {
    wire: Wire,
    waiting: Waiting,
    addresses: Vec<IpAddr>,
}

impl Ring {
    /// Returns the limits and the guarantees of its messages.
    pub(crate) fn nature(&self) -> (Limits, Guarantees) {
        let limits = Limits { message: LONGEST, piece: None, inline: 0 };
        (limits, Guarantees { reliable: true, ordered: true, multicast: false })
    }

    /// Starts corosync, joins the group, runs the load until it is stopped, and ends corosync.
    ///
    /// # Errors
    /// corosync does not start, or ends early.
    pub(crate) fn turn(
        &mut self,
        load: &RingLoad,
        wishes: &Wishes,
        tell: &mut dyn FnMut(RingEvent),
    ) -> Result<(), Error> {
        let config =
            config::Config { wire: self.wire, token: load.config.timeouts.token, addresses: &self.addresses };
        let daemon = daemon::Daemon::start(&config)?;
        match load_run::Turning::join(load, self.waiting, daemon, wishes)? {
            Some(turning) => turning.run(wishes, tell),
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
