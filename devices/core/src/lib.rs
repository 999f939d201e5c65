//! Emulated fencing devices. A device has plugs with a true state (the plant), endpoints (faces), and
//! injected faults.
//!
//! Nothing here reads a clock or owns a socket: `now` is always a [`Duration`](std::time::Duration)
//! since the start of the run, virtual or real, and random bytes come from the seed that a [`Device`] is given.
//! A device is described by a folder with a `device.toml` (see `DEVICE.md` in this crate's folder) and transcripts.
//!
//! ```
//! use std::{net::SocketAddr, path::Path, time::Duration};
//! use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power};
//! let text = r#"
//! format = "1.0"
//! [device]
//! vendor = "ACME"
//! model = "BMC"
//! provenance = { kind = "described", from = ["this example"] }
//! [plant]
//! plugs = [{ name = "system" }]
//! [face.ipmi]
//! versions = ["2.0"]
//! "#;
//! let spec = DeviceSpec::parse(Path::new("device.toml"), text, Path::new("."))?;
//! let mut device = Device::new(spec, &Credentials::default(), 1);
//! device.set_faults(Fault::parse_all("delay(2s)@from-device")?);
//! // A presence ping at second 1 is answered at second 3.
//! let (peer, second) = (SocketAddr::from(([127, 0, 0, 1], 40_000)), Duration::from_secs(1));
//! device.handle(second, 0, peer, &[6, 0, 0xff, 6, 0, 0, 0x11, 0xbe, 0x80, 0, 0, 0]);
//! assert_eq!(device.next_wake(), Some(3 * second));
//! assert_eq!(device.take_output(3 * second).len(), 1);
//! assert_eq!(device.plant().power_at("system", 3 * second), Some(Power::On));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod answer_tree;
mod basis;
pub mod classifier;
pub mod corpus;
mod credentials;
mod device;
pub mod duration;
mod error;
mod face;
pub mod fault;
mod fixed;
mod folder;
mod interpreter;
mod load;
mod origin;
mod plant;
pub mod protocol;
pub mod quirk;
pub mod replay;
pub mod rule;
pub mod shape;
mod shell;
pub mod spec;
pub mod time;
pub mod variant;
pub mod wording;

pub use basis::{Sighting, SourceBasis};
pub use credentials::{Credentials, DeviceLogin, SharedAddress};
pub use device::{Device, DeviceOutput, RequestCounts};
pub use error::Error;
pub use face::orders::{AcceptedOrder, AcceptedSetting, RecordedPlace, RecordedSetting, Setting};
pub use face::{
    AddressedReplies, DecodedRequest, DynFace, Face, FaceContext, FaceReply, IncomingBytes, NeighbourCommand,
    RandomSource, ReportedPower, RequestEffect, RequestHandler, RequestLog, RequestOutcome, TrafficListener,
};
pub use fault::Fault;
pub use load::{DeviceSummary, ParsedDescription};
pub use origin::{AnswerOrigin, Draft, Invention, KnownRefusals, LeftOut, LoginPart};
pub use plant::{
    AccessChange, BootDevice, BootOverride, DiskAccess, ImageLocation, MediaImage, Plant, Plug, PlugDelays,
    Power, PowerCause, PowerChange, PowerCommand, SignalPulse,
};
pub use protocol::command::CommandFace;
pub use protocol::console::ConsoleFace;
pub use protocol::http::described::HttpFace;
pub use protocol::ipmi::described::{IpmiFace, Privilege};
pub use protocol::redfish::described::RedfishFace;
pub use protocol::redfish::resources::RedfishResources;
pub use protocol::replay::{ReplayFace, recorded_timeline};
pub use protocol::snmp::described::{SnmpFace, SnmpV3User};
pub use protocol::storage::{ReservationsFace, SbdFace};
pub use shape::SiteVariation;
pub use shell::ShellVariables;
pub use spec::{ConsoleCarrier, DeviceLabels, DeviceSpec};
