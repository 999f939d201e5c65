//! Helpers that import captures of consoles.

use fencelab_recorder::import::console::ConsoleOptions;
use fencelab_recorder::import::pcap::CaptureImport;
use fencelab_recorder::import::telnet;
use fencelab_transcript::Transcript;

use crate::common::console::assert_canonical;
use crate::common::tcp::{TcpBuilder, pcap};

pub(crate) const CLIENT: &str = "10.0.0.1:40000";

pub(crate) fn import_connections(connections: &[TcpBuilder], options: &ConsoleOptions) -> CaptureImport {
    let imported = telnet::import("capture", pcap(connections).as_slice(), options).unwrap();
    for dialogue in &imported.dialogues {
        assert_canonical(&dialogue.transcript);
    }
    imported
}

pub(crate) fn single_transcript(imported: &CaptureImport) -> &Transcript {
    let [dialogue] = imported.dialogues.as_slice() else { panic!("{} devices", imported.dialogues.len()) };
    &dialogue.transcript
}
