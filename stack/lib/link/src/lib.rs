//! The I/O abstraction between a fence agent and its device.
//!
//! An agent sees the outside only through a [`World`]: a clock, a source of random bytes, links to devices that carry
//! [datagrams](DatagramLink) or [a stream](StreamLink), the password scripts of its user, and a log. The same agent code therefore runs against
//! real hardware ([`live`]) and in virtual time against an emulated device ([`memory`]).
//!
//! Everything is synchronous, because an agent is a short program that asks and waits, and it must start in a
//! millisecond.
//!
//! The feature `ssh` adds SSH to the live world, with `russh` and `tokio`. The feature `tls` adds TLS, with
//! `rustls`. Without its feature, such a link fails as unsupported.

mod error;
pub mod live;
pub mod memory;
mod port_server;
#[cfg(feature = "ssh")]
pub mod ssh;
mod stream;
mod target;
mod telnet;
mod world;

pub use error::LinkError;
pub use fencelab_wire::serial::Line as SerialLine;
pub use stream::{ReadResult, SshLogin, StreamLink, StreamTransport};
pub use target::{AddressFamily, LinkTarget};
pub use world::{DatagramLink, LogLevel, World};
