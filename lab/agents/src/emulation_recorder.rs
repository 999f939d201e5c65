//! Records the traffic of an emulated device into a transcript.

use std::path::Path;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_recorder::RedactingWriter;
use fencelab_recorder::redacting_writer::captured_now;
use fencelab_serve::DeviceHandle;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{DeviceIdentity, LinkInfo, TranscriptHeader};

use crate::credentials;

/// The first words of the provenance of such a recording.
pub(crate) const PROVENANCE: &str = fencelab_devices::spec::DeviceProvenance::EMULATION;

/// The writer of a transcript of all traffic between an emulated device and its clients.
pub(crate) struct EmulationRecorder {
    writer: RedactingWriter,
    device: DeviceHandle,
}

impl EmulationRecorder {
    /// Creates the file, and makes the device start recording.
    pub(crate) fn create(
        path: &Path,
        force: bool,
        spec: &DeviceSpec,
        device: &DeviceHandle,
    ) -> Result<Self, VerbError> {
        let Some(face) = spec.faces.first() else {
            return Err(VerbError::new(ExitKind::Input, format!("{} has no endpoint to record", spec.id)));
        };
        let identity = DeviceIdentity {
            firmware: spec.firmware.clone(),
            ..DeviceIdentity::new(&spec.vendor, &spec.model)
        };
        let link = LinkInfo::new(face.protocol(), face.transport().name(), Some(face.default_port()));
        let header = TranscriptHeader {
            captured: Some(captured_now()),
            by: Some(format!("fencelab emulate {}", env!("CARGO_PKG_VERSION"))),
            licence: Some(String::from("CC0-1.0")),
            // The recording of an emulation must not be mistaken for evidence about the real device.
            provenance: Some(format!("{PROVENANCE} {}: no evidence for the device itself", spec.id)),
            ..TranscriptHeader::new(identity, link)
        };
        let login = credentials::lab();
        let mut secrets = SecretScan::new().with("the lab's password", &login.password);
        if let Some(kg) = &login.kg {
            secrets = secrets.with("the lab's BMC key", kg);
        }
        let start = if force { RedactingWriter::replace } else { RedactingWriter::create };
        secrets.warnings().for_each(fencelab_common::terminal::print_notice);
        let writer = start(path, header, secrets).or_exit(ExitKind::System)?;
        device.with(|device, _| device.record());
        Ok(Self { writer, device: device.clone() })
    }

    /// Writes the events since the last call.
    pub(crate) fn write(&mut self) -> Result<(), VerbError> {
        self.write_events(false)
    }

    /// Writes the remaining events, and finishes the file.
    pub(crate) fn finish(&mut self) -> Result<(), VerbError> {
        self.write_events(true)?;
        self.writer.finish().or_exit(ExitKind::System)
    }

    fn write_events(&mut self, is_last: bool) -> Result<(), VerbError> {
        let (events, secrets) = self.device.with(|device, _| device.take_events_and_secrets(is_last));
        self.writer.add_secrets(&secrets);
        events.into_iter().try_for_each(|event| self.writer.record(event)).or_exit(ExitKind::System)
    }
}
