//! Captures of IPMI and their exports, compared with what tshark sees.

use std::path::Path;

use fencelab_peers::captures;
use fencelab_transcript::MessageBody;

use crate::common::captures::{CommandList, commands, export_to, load, payloads};
use crate::common::{assert_clean, ipmi, logins, tshark};

/// Returns what tshark dissects of each IPMI message. Its dissector for group extensions (netfn 0x2c to 0x2f)
/// fails on a response that has only a completion code and shows the raw bytes, which are parsed here.
fn tshark_commands(file: &Path, port: u16) -> CommandList {
    let decode = format!("udp.port=={port},rmcp");
    let mut args =
        vec!["-d", &decode, "-o", "ipmi.dissect_bus_commands:TRUE", "-T", "fields", "-E", "occurrence=f"];
    args.extend(["-Y", "ipmi.header.command || (ipmi_session.authtype != 6 && data)"]);
    for field in ["ipmi.header.netfn", "ipmi.header.command", "ipmi.header.completion", "data.data"] {
        args.extend(["-e", field]);
    }
    let number = |text: &str| u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap();
    let row = |line: &String| {
        let fields: Vec<_> = line.split('\t').collect();
        if fields[1].is_empty() {
            let bytes: Vec<u64> =
                fields[3].as_bytes().chunks(2).map(|hex| number(std::str::from_utf8(hex).unwrap())).collect();
            assert!(
                (0x2c..=0x2f).contains(&(bytes[1] >> 2)) && bytes.len() == 8,
                "tshark understands all others: {line}"
            );
            return (bytes[1] >> 2, bytes[5], Some(bytes[6]));
        }
        (number(fields[0]), number(fields[1]), Some(fields[2]).filter(|text| !text.is_empty()).map(number))
    };
    tshark(file, &args).iter().map(row).collect()
}

#[test]
fn every_capture_imports_without_loss_and_without_secrets() {
    for path in captures::all("ipmi") {
        let name = path.display().to_string();
        let (device, transcript, warnings) = load(&path, logins());
        assert_clean(&name, &transcript, &ipmi(&logins()));
        let decode = format!("udp.port=={},rmcp", device.port());
        let packets = tshark(&path, &["-d", &decode, "-Y", "rmcp", "-T", "fields", "-e", "frame.number"]);
        assert_eq!(payloads(&transcript).len(), packets.len(), "{name}: every RMCP packet is said once");
        let opaque =
            payloads(&transcript).iter().filter(|(_, body)| matches!(body, MessageBody::Hex(_))).count();
        assert_eq!(opaque, 0, "{name}: everything is understood: {warnings:?}\n{transcript}");
        assert_eq!(warnings, [""; 0], "{name}");
    }
}

#[test]
fn tshark_sees_the_recorded_traffic_in_the_export() {
    let directory = tempfile::tempdir().unwrap();
    for path in captures::all("ipmi") {
        let (_, transcript, _) = load(&path, logins());
        let file = export_to(&transcript, directory.path());
        let expected = commands(&transcript);
        assert!(!expected.is_empty());
        assert_eq!(tshark_commands(&file, 623), expected, "{}", path.display());
        let broken =
            tshark(&file, &["-Y", "_ws.malformed || ip.checksum.status == 0 || udp.checksum.status == 0"]);
        assert_eq!(broken, [""; 0], "{}", path.display());
    }
}

#[test]
fn what_tshark_sees_in_a_capture_in_the_clear_is_what_is_imported() {
    for path in captures::named("ipmi/ipmisim-ipmitool-lan15-md5.pcap") {
        let (device, transcript, _) = load(&path, logins());
        assert_eq!(tshark_commands(&path, device.port()), commands(&transcript));
    }
}

#[test]
fn an_export_keeps_the_time_to_the_microsecond() {
    let directory = tempfile::tempdir().unwrap();
    for path in captures::all("ipmi") {
        let (device, transcript, _) = load(&path, logins());
        let file = export_to(&transcript, directory.path());
        let times = |file: &Path, port: u16| {
            let decode = format!("udp.port=={port},rmcp");
            tshark(file, &["-d", &decode, "-Y", "rmcp", "-T", "fields", "-e", "frame.time_epoch"])
                .iter()
                .map(|time| time.trim_end_matches('0').to_owned())
                .collect::<Vec<_>>()
        };
        assert_eq!(times(&file, 623), times(&path, device.port()), "{}", path.display());
    }
}
