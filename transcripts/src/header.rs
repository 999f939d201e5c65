//! The first line of a transcript.

use crate::{FormatVersion, Map};

/// The first line of a transcript: what was recorded, how, by whom, and what was redacted.
#[derive(Clone, Debug, PartialEq)]
pub struct TranscriptHeader {
    /// `transcript`: the version of the format.
    pub version: FormatVersion,
    /// `device`: the recorded device.
    pub device: DeviceIdentity,
    /// `link`: how the device was reached.
    pub link: LinkInfo,
    /// `speaker`: the agent or tool that talked to the device, if known.
    pub speaker: Option<ClientIdentity>,
    /// `captured`: the wall clock at time 0 of the events, RFC 3339.
    pub captured: Option<String>,
    /// `by`: the program that wrote the transcript, with its version.
    pub by: Option<String>,
    /// `licence`: an SPDX expression.
    pub licence: Option<String>,
    /// `provenance`: where the recording comes from, in words.
    pub provenance: Option<String>,
    /// `redacted`: the fields that are masked wherever they occur. A field may be listed without occurring.
    pub redacted: Vec<String>,
    /// Fields this version does not know, in their order.
    pub extra: Map,
}

impl TranscriptHeader {
    /// The words in `provenance` before the name of an imported file. That name may be private, so `contribute` removes it.
    /// Stored transcripts have these words, so they cannot change.
    pub const IMPORTED_FROM: &str = "imported from ";

    /// Returns the provenance of a transcript that was made from a file.
    #[must_use]
    pub fn imported_from(file: &str) -> String {
        format!("{}{file}", Self::IMPORTED_FROM)
    }

    /// Creates a header of the [current](FormatVersion::CURRENT) version without optional fields.
    pub fn new(device: DeviceIdentity, link: LinkInfo) -> Self {
        Self {
            version: FormatVersion::CURRENT,
            device,
            link,
            speaker: None,
            captured: None,
            by: None,
            licence: None,
            provenance: None,
            redacted: Vec::new(),
            extra: Map::new(),
        }
    }

    /// Returns whether the times of the events only keep their order, because the source had no exact ones.
    pub fn has_invented_times(&self) -> bool {
        self.extra.get("times").is_some_and(|times| times == "invented")
    }

    /// Notes that the times of the events only keep their order.
    pub fn mark_times_as_invented(&mut self) {
        self.extra.insert("times".to_owned(), "invented".into());
    }
}

/// The vendor, model and firmware of a recorded device.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DeviceIdentity {
    /// The vendor, in its own spelling.
    pub vendor: String,
    /// The model, in the vendor's spelling.
    pub model: String,
    /// The firmware's version, if known.
    pub firmware: Option<String>,
    /// Fields this version does not know, in their order.
    pub extra: Map,
}

impl DeviceIdentity {
    /// Creates an identity with unknown firmware.
    pub fn new(vendor: impl Into<String>, model: impl Into<String>) -> Self {
        Self { vendor: vendor.into(), model: model.into(), ..Self::default() }
    }
}

/// The protocol, transport and port over which the device was reached.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LinkInfo {
    /// `ipmi`, `snmp`, `telnet`, `ssh`, `http` …
    pub protocol: String,
    /// `udp`, `tcp`, `tls`, `serial` …
    pub transport: String,
    /// The device's port, where the transport has ports.
    pub port: Option<u16>,
    /// Fields this version does not know, in their order.
    pub extra: Map,
}

impl LinkInfo {
    /// Creates a link, for example `("ipmi", "udp", Some(623))`.
    pub fn new(
        protocol: impl Into<String>,
        transport: impl Into<String>,
        port: impl Into<Option<u16>>,
    ) -> Self {
        Self { protocol: protocol.into(), transport: transport.into(), port: port.into(), ..Self::default() }
    }
}

/// The agent or tool that talked to the device.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClientIdentity {
    /// Its program's name, for example `fence_ipmilan`.
    pub name: String,
    /// Its version, if known.
    pub version: Option<String>,
    /// Fields this version does not know, in their order.
    pub extra: Map,
}

impl ClientIdentity {
    /// Creates a client of unknown version.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }
}
