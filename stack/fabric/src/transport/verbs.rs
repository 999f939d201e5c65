//! The transports over RDMA devices, through libibverbs, which is loaded at run time. They only send and
//! receive messages. Only [`one_sided`] writes to another node's memory, in buffers of its own.
//!
//! - [`device`]: a device, its port, and a protection domain
//! - [`endpoint`]: the port that a node has opened, as reports show it
//! - [`buffers`] and [`slots`]: registered memory, and which of its slots are free
//! - [`completion`]: completion queues, and waiting for them
//! - [`queue_pair`]: work requests to a device
//! - [`address`] and [`linking`]: what nodes exchange, and how they connect
//! - [`relink`] and [`side_channel`]: how a lost connection is made again, and the side channel for that
//! - [`node`]: the transport
//!
//! Each object holds an `Arc` of those that it was created from, so they are destroyed in the only order that
//! libibverbs allows.

#![allow(unsafe_code, reason = "libibverbs is a library in C; each block says why it is sound")]

mod address;
mod buffers;
mod completion;
mod device;
mod endpoint;
mod ffi;
mod grh;
mod hardware_counters;
mod linking;
mod node;
mod one_sided;
mod queue_pair;
mod relink;
mod side_channel;
mod slots;

use std::os::fd::BorrowedFd;

use rustix::fs::OFlags;
use serde::{Deserialize, Serialize};

use super::Error;

pub use buffers::MemoryOrder;
pub(crate) use device::{VerbsPort, list_ports};
pub use endpoint::{RdmaEndpoint, RdmaPriority};
pub(super) use linking::open;
pub(crate) use linking::{UnlinkedVerbs, open_end};
pub(crate) use node::VerbsTransport;
pub use one_sided::RdmaOperation;
pub(crate) use one_sided::{OneSidedEnd, OneSidedEvent, SEND_DEPTH};

/// The service type of a queue pair.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum QueuePairService {
    /// A reliable connection to one other node.
    #[serde(rename = "rc")]
    Connected,
    /// Datagrams to any node.
    #[serde(rename = "ud")]
    Datagram,
}

/// Returns the error of a call that returned null and set `errno`.
fn failed(what: impl Into<String>) -> Error {
    Error::system(what)(std::io::Error::last_os_error())
}

/// Returns the error of a call that returned an error number.
fn refused(what: &str, error: i32) -> Error {
    Error::system(what)(std::io::Error::from_raw_os_error(error.abs()))
}

/// Makes a descriptor non-blocking.
fn nonblocking(descriptor: BorrowedFd<'_>) -> Result<(), Error> {
    rustix::fs::fcntl_getfl(descriptor)
        .and_then(|flags| rustix::fs::fcntl_setfl(descriptor, flags | OFlags::NONBLOCK))
        .map_err(Error::system("a descriptor of the device"))
}
