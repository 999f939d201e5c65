//! Helpers that import captures of consoles.

use fencelab_recorder::import::console::Options;
use fencelab_recorder::import::pcap::Imported;
use fencelab_recorder::import::telnet;
use fencelab_transcript::Transcript;

use crate::common::console::assert_canonical;
use crate::common::tcp::{Tcp, pcap};

pub(crate) const CLIENT: &str = "10.0.0.1:40000";

pub(crate) fn of(connections: &[Tcp], options: &Options) -> Imported {
    let imported = telnet::import("capture", pcap(connections).as_slice(), options).unwrap();
    for dialogue in &imported.dialogues {
        assert_canonical(&dialogue.transcript);
    }
    imported
}

pub(crate) fn only(imported: &Imported) -> &Transcript {
    let [dialogue] = imported.dialogues.as_slice() else { panic!("{} devices", imported.dialogues.len()) };
    &dialogue.transcript
}
