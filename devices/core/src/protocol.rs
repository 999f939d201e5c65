//! The protocols over which devices are reached. All that is special about one is in its folder here: its part of `device.toml`, its
//! decoder and endpoint, its faults, its reader for the guard, and its replay. A new one adds its `mod` and a row to `PROTOCOLS`.
//!
//! The public modules are for the crates `fencelab-learn` and `fencelab-serve`.

pub mod command;
pub mod console;
pub(crate) mod faults;
pub mod http;
pub mod ipmi;
pub mod redfish;
pub(crate) mod replay;
mod ribcl;
mod smapi;
pub mod snmp;
pub mod storage;
mod virt;

use toml::Spanned;
use toml::de::DeValue;

use crate::fault::FaultSupport;
use crate::replay::ReplaySupport;
use crate::spec::raw::RawFace;
use crate::spec::reader::ReadError;

/// A function that parses one table of `[face]`.
type ReadTable = for<'a> fn(&'a Spanned<DeValue<'a>>) -> Result<Box<dyn RawFace>, ReadError>;

/// The entry of a protocol in the table of protocols.
pub(crate) struct ProtocolEntry {
    /// The name of its table in `[face]`.
    pub(crate) name: &'static str,
    /// The names that its endpoints give as [`FaceSpec::protocol`](crate::spec::FaceSpec::protocol).
    pub(crate) endpoints: &'static [&'static str],
    /// Its optional faults and its error names.
    pub(crate) faults: &'static FaultSupport,
    /// Reads its table of `[face]`.
    pub(crate) read: ReadTable,
    /// How its transcripts are replayed, if they can be.
    pub(crate) replayed: Option<ReplaySupport>,
}

/// All known protocols. It is not a `static`, because that would be compiled into the unit tests together
/// with everything that it names, which is this whole crate.
pub(crate) const PROTOCOLS: &[ProtocolEntry] = &[
    ipmi::PROTOCOL,
    snmp::PROTOCOL,
    console::PROTOCOL,
    redfish::PROTOCOL,
    http::PROTOCOL,
    ribcl::PROTOCOL,
    smapi::PROTOCOL,
    virt::TCP,
    virt::MULTICAST,
    command::PROTOCOL,
    storage::RESERVATIONS,
    storage::SBD,
    replay::PROTOCOL,
];

/// Returns how transcripts are replayed whose header names this protocol.
pub(crate) fn find_replay_support(name: &str) -> Option<&'static ReplaySupport> {
    all_replayed().find(|replayed| replayed.names.contains(&name))
}

/// Returns the protocols that can be replayed, as the headers of transcripts name them.
pub(crate) fn replayed_names() -> Vec<&'static str> {
    all_replayed().flat_map(|replayed| replayed.names).copied().collect()
}

fn all_replayed() -> impl Iterator<Item = &'static ReplaySupport> {
    PROTOCOLS.iter().filter_map(|protocol| protocol.replayed.as_ref())
}
