//! The formats that transcripts can be written in.

use clap::ValueEnum;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_recorder::export::{pcapng, snmprec};
use fencelab_transcript::Transcript;

use super::warn;

/// The formats that can be written.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum ExportFormat {
    /// A packet capture with the decrypted messages, for Wireshark and `tshark -o ipmi.dissect_bus_commands:TRUE -r FILE`.
    Pcapng,
    /// The last value of each SNMP object, for snmpsim and for device folders.
    Snmprec,
}

impl ExportFormat {
    pub(crate) fn write(self, transcript: &Transcript) -> Result<Vec<u8>, VerbError> {
        let mut bytes = Vec::new();
        let warnings = match self {
            Self::Pcapng => pcapng::export(transcript, &mut bytes).or_exit(ExitKind::Input)?.warnings,
            Self::Snmprec => {
                let exported = snmprec::export(transcript).or_exit(ExitKind::Input)?;
                bytes = exported.text.into_bytes();
                exported.warnings
            }
        };
        warn(&warnings);
        Ok(bytes)
    }
}
