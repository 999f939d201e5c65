//! Helpers that import captures of corosync and InfiniBand.

use std::path::Path;

use fencelab_recorder::fabric::Statistics;
use fencelab_recorder::import::fabric::{Fabric, Imported, Options, import};
use fencelab_transcript::Transcript;

use crate::common::console::assert_canonical;

pub(crate) const KNET: &str = "corosync/corosync3-knet-nocrypto.pcap";
pub(crate) const UDPU: &str = "corosync/corosync3-udpu-nocrypto.pcap";

pub(crate) fn of(bytes: &[u8], fabric: Fabric) -> Imported {
    let imported = import("capture.pcap", bytes, &Options::new(fabric)).unwrap();
    assert_canonical(&imported.transcript);
    imported
}

pub(crate) fn whole(file: &Path, fabric: Fabric) -> Imported {
    let imported = of(&std::fs::read(file).unwrap(), fabric);
    assert_eq!(imported.warnings, [""; 0], "{}", file.display());
    imported
}

pub(crate) fn statistics(transcript: &Transcript) -> Statistics {
    Statistics::of(transcript).unwrap()
}
