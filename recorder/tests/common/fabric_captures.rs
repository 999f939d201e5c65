//! Helpers that import captures of corosync and InfiniBand.

use std::path::Path;

use fencelab_recorder::fabric::Statistics;
use fencelab_recorder::import::fabric::{FabricImport, FabricOptions, FabricProtocol, import};
use fencelab_transcript::Transcript;

use crate::common::console::assert_canonical;

pub(crate) const KNET: &str = "corosync/corosync3-knet-nocrypto.pcap";
pub(crate) const UDPU: &str = "corosync/corosync3-udpu-nocrypto.pcap";

pub(crate) fn import_bytes(bytes: &[u8], fabric: FabricProtocol) -> FabricImport {
    let imported = import("capture.pcap", bytes, &FabricOptions::new(fabric)).unwrap();
    assert_canonical(&imported.transcript);
    imported
}

pub(crate) fn import_path(file: &Path, fabric: FabricProtocol) -> FabricImport {
    let imported = import_bytes(&std::fs::read(file).unwrap(), fabric);
    assert_eq!(imported.warnings, [""; 0], "{}", file.display());
    imported
}

pub(crate) fn statistics(transcript: &Transcript) -> Statistics {
    Statistics::from_transcript(transcript).unwrap()
}
