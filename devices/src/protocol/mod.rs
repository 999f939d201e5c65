//! The protocols by which devices are spoken to. All that is special about one stands in its folder here: how it is described
//! and read (`described`, `written`, `read`), the endpoint at work, how it is replayed and learnt. [`PROTOCOLS`] has a line for
//! each; nothing else in this crate names them.

pub(crate) mod console;
pub(crate) mod http;
pub(crate) mod ipmi;
pub(crate) mod redfish;
pub(crate) mod replay;
mod ribcl;
mod smapi;
pub(crate) mod snmp;
mod virt;

use std::sync::Arc;

use toml::de::ValueDeserializer;

use crate::learn::device::{Learned, Named, Options, Proof};
use crate::learn::error::LearnError;
use crate::replay::Replayed;
use crate::spec::DeviceSpec;
use crate::spec::raw::Written;

/// What the rest of the crate has to know of a protocol.
pub(crate) struct Protocol {
    /// As a table of `[face]` in a `device.toml`.
    pub(crate) name: &'static str,
    /// Reads that table.
    pub(crate) read: fn(ValueDeserializer<'_>) -> Result<Box<dyn Written>, toml::de::Error>,
    /// What can be done with its transcripts; `None`: nothing yet.
    pub(crate) recorded: Option<Recorded>,
}

/// What can be done with the transcripts of a protocol.
pub(crate) struct Recorded {
    /// How they are replayed.
    pub(crate) replayed: Replayed,
    /// Learns a device from its transcripts.
    pub(crate) learn: fn(&[Named], &Options) -> Result<Learned, LearnError>,
    /// Puts its transcripts to a device, and compares the answers.
    pub(crate) check: fn(&Arc<DeviceSpec>, &[Named]) -> Result<Proof, LearnError>,
}

/// Those that are known. No `static`: that would be compiled into the unit tests with all that it names, which is this whole
/// crate.
pub(crate) const PROTOCOLS: &[Protocol] = &[
    ipmi::PROTOCOL,
    snmp::PROTOCOL,
    console::PROTOCOL,
    redfish::PROTOCOL,
    http::PROTOCOL,
    ribcl::PROTOCOL,
    smapi::PROTOCOL,
    virt::TCP,
    virt::MULTICAST,
];

impl Recorded {
    /// The protocol of transcripts whose header names this one.
    pub(crate) fn of_transcripts(name: &str) -> Option<&'static Self> {
        Self::all().find(|recorded| recorded.replayed.names.contains(&name))
    }

    /// What the headers of transcripts call them.
    pub(crate) fn names() -> Vec<&'static str> {
        Self::all().flat_map(|recorded| recorded.replayed.names).copied().collect()
    }

    fn all() -> impl Iterator<Item = &'static Self> {
        PROTOCOLS.iter().filter_map(|protocol| protocol.recorded.as_ref())
    }
}
