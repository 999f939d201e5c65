//! Helpers that import and export captures of IPMI.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use fencelab_recorder::export::pcapng::export;
use fencelab_recorder::import::pcap::{CaptureImport, CaptureOptions, import_file};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use fencelab_wire::ipmi::tap::IpmiCredential;
use serde_json::Value;

use crate::common::ipmi;

pub(crate) fn options_with(credentials: Vec<IpmiCredential>) -> CaptureOptions {
    CaptureOptions::new(ipmi(&credentials))
}

pub(crate) fn single_dialogue(imported: CaptureImport) -> (SocketAddr, Transcript, Vec<String>) {
    let [dialogue]: [_; 1] = imported.dialogues.try_into().unwrap();
    (dialogue.device, dialogue.transcript, imported.warnings)
}

pub(crate) fn load(path: &Path, credentials: Vec<IpmiCredential>) -> (SocketAddr, Transcript, Vec<String>) {
    single_dialogue(import_file(path, &options_with(credentials)).unwrap())
}

/// The network function, command and completion code of each IPMI message.
pub(crate) type CommandList = Vec<(u64, u64, Option<u64>)>;

pub(crate) fn commands(transcript: &Transcript) -> CommandList {
    let ipmi = |kind: &EventKind| match kind {
        EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == "ipmi" => {
            Some(value.clone())
        }
        _ => None,
    };
    let number = |value: &Value, field: &str| value.get(field).and_then(Value::as_u64);
    transcript
        .events
        .iter()
        .filter_map(|event| ipmi(&event.kind))
        .map(|value| (number(&value, "netfn").unwrap(), number(&value, "cmd").unwrap(), number(&value, "cc")))
        .collect()
}

pub(crate) fn export_to(transcript: &Transcript, directory: &Path) -> PathBuf {
    let path = directory.join("export.pcapng");
    let report = export(transcript, std::fs::File::create(&path).unwrap()).unwrap();
    assert_eq!(report.warnings, [""; 0]);
    path
}

/// Returns the sender and the body of each message in order, without the sessions.
pub(crate) fn payloads(transcript: &Transcript) -> Vec<(Side, MessageBody)> {
    let say = |kind: &EventKind| match kind {
        EventKind::Say { from, body } => Some((*from, body.clone())),
        _ => None,
    };
    transcript.events.iter().filter_map(|event| say(&event.kind)).collect()
}
