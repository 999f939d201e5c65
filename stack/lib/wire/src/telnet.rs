//! Telnet, one end of a connection: RFC 854 and 855, options by the Q method of RFC 1143.
//!
//! It implements BINARY (RFC 856), ECHO (RFC 857), SGA (RFC 858), TTYPE (RFC 1091), NAWS (RFC 1073) and, if
//! the [`Config`] names it, COM-PORT (RFC 2217). Any other option is refused unless the [`Config`] names its
//! number.
//!
//! | module | holds |
//! | --- | --- |
//! | [`command`] | the bytes after IAC |
//! | [`opt`] | the options |
//! | [`config`] | what one end offers, asks for and agrees to |
//! | [`codec`] | one end of a connection: bytes to data, replies and signals, and back |
//! | [`com_port`] | the messages that control a serial port on a server |
//! | [`port_server`] | such a server, one client's connection |
//! | [`signal`] | commands without an option: break, are you there |
//! | [`listener`] | an observer of both ends, which separates their data from their negotiation |
//! | [`describe`] | a stream split into pieces for display, without losing a byte |
//!
//! ```
//! use fencelab_wire::telnet::{Config, OptionSide, Telnet, TelnetOption};
//!
//! let mut device = Telnet::new(Config::device());
//! let mut client = Telnet::new(Config::client());
//! let mut to_client = device.open();
//! while !to_client.is_empty() {
//!     let to_device = client.receive(&to_client).reply;
//!     to_client = device.receive(&to_device).reply;
//! }
//! assert!(client.is_on(TelnetOption::ECHO, OptionSide::Theirs));
//! assert!(device.is_on(TelnetOption::ECHO, OptionSide::Ours));
//! assert_eq!(device.window(), Some((80, 24)));
//! assert_eq!(device.receive(&client.send(b"status\r")).data, b"status\r");
//! ```

pub mod codec;
pub mod com_port;
pub mod command;
pub mod config;
pub mod describe;
pub mod listener;
mod negotiation;
pub mod opt;
pub mod port_server;
mod scan;
pub mod signal;
mod subnegotiation;

pub use codec::{ReceivedData, Telnet};
pub use com_port::ComPort;
pub use command::NegotiationVerb;
pub use config::Config;
pub use listener::TelnetObserver;
pub use opt::{OptionSide, TelnetOption};
pub use port_server::PortServer;
pub use signal::TelnetSignal;
