//! The options for the header of a recording: the device, the licence and the provenance.

use clap::Args;
use fencelab_transcript::{DeviceIdentity, TranscriptHeader};

/// The vendor or the model of a recording that does not say whose it is.
pub(crate) const UNKNOWN: &str = "unknown";
/// The extra field of a header that names who has contributed the recording.
pub(crate) const CONTRIBUTOR: &str = "contributor";

/// Returns whether a text names no vendor, model or firmware.
pub(crate) fn is_unknown(text: &str) -> bool {
    text.trim().is_empty() || text.trim().eq_ignore_ascii_case(UNKNOWN)
}

/// What no recording contains by itself.
#[derive(Args, Clone, Debug)]
pub(crate) struct IdentityArgs {
    /// The device's vendor, in the vendor's own spelling.
    #[arg(long, value_name = "NAME", default_value = "unknown")]
    vendor: String,
    /// The model, as the vendor spells it.
    #[arg(long, value_name = "NAME", default_value = "unknown")]
    model: String,
    /// The device's firmware version.
    #[arg(long, value_name = "VERSION")]
    firmware: Option<String>,
    /// The licence of the recording as an SPDX expression. fencelab's device corpus accepts CC0-1.0.
    #[arg(long, value_name = "SPDX")]
    licence: Option<String>,
    /// Where the recording comes from, in a few words.
    #[arg(long, value_name = "TEXT")]
    provenance: Option<String>,
}

impl IdentityArgs {
    /// Returns the vendor, model and firmware.
    pub(crate) fn device(&self) -> DeviceIdentity {
        DeviceIdentity { firmware: self.firmware.clone(), ..DeviceIdentity::new(&self.vendor, &self.model) }
    }

    /// Writes the licence and the provenance into a header, if they were given.
    pub(crate) fn fill_header(&self, header: &mut TranscriptHeader) {
        if self.licence.is_some() {
            header.licence.clone_from(&self.licence);
        }
        if self.provenance.is_some() {
            header.provenance.clone_from(&self.provenance);
        }
    }
}

/// Returns the name of the program and verb for the field `by` of a header.
pub(crate) fn author_name(verb: &str) -> String {
    format!("fencelab {verb} {}", env!("CARGO_PKG_VERSION"))
}
