//! Records, imports and exports transcripts of the traffic between fence agents and devices.
//!
//! * [`link`] describes a device's protocol and credentials. All protocol-specific code is there.
//! * [`proxy`] relays datagrams and streams unchanged between clients and a device, and records them.
//!   [`listen`] converts datagrams into events, and [`dialogues`] does so for streams. [`run`] runs a command
//!   against the proxy and marks what it did.
//! * [`crawl`] reads all resources of a live Redfish service.
//! * [`import`] converts existing captures and logs into transcripts.
//! * [`anonymize`] replaces addresses, serial numbers and names before a recording is published.
//! * [`fabric`] computes the statistics and the load of recorded cluster traffic.
//! * [`programs`] records the calls of real programs.
//! * [`export`] writes transcripts in the formats of other tools.
//! * [`redacting_writer`] redacts each event, checks it for secrets and writes it at once.

pub mod anonymize;
pub mod crawl;
pub mod dialogues;
pub mod export;
pub mod fabric;
pub mod import;
pub mod link;
pub mod listen;
pub mod memory;
mod place;
pub mod programs;
pub mod proxy;
pub mod redacting_writer;
pub mod run;
mod shared_input;
mod value_screen;
pub mod walk;

pub use link::DeviceLink;
pub use place::ListenLocation;
pub use proxy::RecordingProxy;
pub use redacting_writer::RedactingWriter;
pub use value_screen::ValueScreen;
