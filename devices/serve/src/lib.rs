//! Serves emulated devices on real sockets, as many in one process as there are file descriptors.
//!
//! Each endpoint has one task, and a stream has one more for each connection. Each transport has a module:
//! `datagram`, `stream`, `ssh`, `tls`, `call_back`, and `pty` for pseudo-terminals. `stand_in` is the client for
//! devices that agents reach through programs. `network` and `proxy` serve devices inside a sandbox.

mod call_back;
mod datagram;
mod endpoint;
mod handle;
mod network;
mod proxy;
mod pty;
mod rack;
mod router;
mod security;
mod socket_list;
mod ssh;
pub mod stand_in;
mod stream;
mod tape;
mod tls;

pub use endpoint::BoundEndpoint;
pub use fencelab_link::ssh::ClientKey;
pub use fencelab_wire::tls::{ServerCertificate, authority_certificate};
pub use handle::DeviceHandle;
pub use network::Network;
pub use proxy::EmulatedProxy;
pub use pty::PtyEndpoint;
pub use rack::SharedSocket;
pub use router::RoutingKey;
pub use security::{EndpointSecurity, HandshakeLog, KeyLogin};
pub use socket_list::{Redirect, SocketKind, SocketList};
pub use tape::{DeviceTape, StepDigest};
