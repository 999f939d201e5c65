//! Captures of SNMP and their exports, compared with what tshark sees.

use std::path::Path;

use fencelab_peers::captures;
use fencelab_recorder::DeviceLink;
use fencelab_recorder::export::pcapng;
use fencelab_recorder::import::pcap::{CaptureImport, CaptureOptions, DeviceDialogue, import_file};

use crate::common::pdu_summary::{summarise, tshark_summaries};
use crate::common::{assert_clean, communities, tshark};

fn load(path: &Path, link: DeviceLink) -> CaptureImport {
    import_file(path, &CaptureOptions::new(link)).unwrap_or_else(|error| panic!("{error}"))
}

fn sorted<T: Ord>(mut list: Vec<T>) -> Vec<T> {
    list.sort();
    list
}

#[test]
fn tshark_sees_the_same_objects_values_and_request_ids() {
    let mut datagrams = 0;
    for path in captures::all("snmp") {
        let name = path.display().to_string();
        let imported = load(&path, communities(&[]));
        assert_eq!(imported.warnings, [""; 0], "{name}: everything is understood");
        let ours = imported.dialogues.iter().flat_map(|dialogue| summarise(&dialogue.transcript));
        let ours = sorted(ours.collect());
        let theirs = sorted(tshark_summaries(&path, &[]));
        assert_eq!(ours.len(), theirs.len(), "{name}");
        for (ours, theirs) in ours.iter().zip(&theirs) {
            assert_eq!(ours, theirs, "{name}");
        }
        datagrams += ours.len();
    }
    assert!(datagrams > 400, "{datagrams}");
}

#[test]
fn communities_are_nowhere_whether_they_are_known_or_not() {
    for path in captures::all("snmp") {
        let columns = ["-Y", "snmp", "-T", "fields", "-e", "snmp.community"];
        // Some have an empty one.
        let seen = tshark(&path, &columns).into_iter().filter(|community| !community.trim().is_empty());
        let seen: Vec<String> = seen.collect();
        for link in [communities(&[]), communities(&["s3cret-c0mmunity", "public", "[R0_C@cti!]"])] {
            for DeviceDialogue { transcript, .. } in load(&path, link.clone()).dialogues {
                assert_clean(&path.display().to_string(), &transcript, &link);
                let text = transcript.canonical();
                assert!(seen.iter().all(|community| !text.contains(community.as_str())), "{text}");
                assert!(transcript.header.redacted.iter().any(|name| name == "snmp.community"), "{text}");
            }
        }
    }
}

#[test]
fn the_devices_are_those_that_have_the_port() {
    for path in captures::all("snmp") {
        let imported = load(&path, communities(&[]));
        let columns = ["-Y", "snmp", "-T", "fields", "-e", "ip.src", "-e", "ip.dst", "-e", "udp.dstport"];
        let device = |line: &String| {
            let columns: Vec<&str> = line.split('\t').collect();
            columns[usize::from(columns[2] == "161")].to_owned()
        };
        let mut devices = sorted(tshark(&path, &columns).iter().map(device).collect());
        devices.dedup();
        let ours = imported.dialogues.iter().map(|dialogue| dialogue.device.ip().to_string());
        assert_eq!(sorted(ours.collect()), devices);
    }
}

#[test]
fn an_export_holds_the_traffic_and_imports_again() {
    let directory = tempfile::tempdir().unwrap();
    for path in captures::all("snmp") {
        for DeviceDialogue { transcript, .. } in load(&path, communities(&[])).dialogues {
            let file = directory.path().join("export.pcapng");
            let report = pcapng::export(&transcript, std::fs::File::create(&file).unwrap()).unwrap();
            assert_eq!(report.warnings, [""; 0]);
            let expected = summarise(&transcript);
            assert_eq!(sorted(tshark_summaries(&file, &[])), sorted(expected.clone()), "{}", path.display());
            let broken = ["-Y", "_ws.malformed || ip.checksum.status == 0 || udp.checksum.status == 0"];
            assert_eq!(tshark(&file, &broken), [""; 0]);
            let again = load(&file, communities(&[])).dialogues;
            assert_eq!(again.len(), 1);
            assert_eq!(summarise(&again[0].transcript), expected);
            assert_eq!(again[0].transcript.header.captured, transcript.header.captured);
        }
    }
}
