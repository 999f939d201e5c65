//! Captures of IPMI: imported, exported, imported again, and damaged.

use fencelab_peers::captures;
use fencelab_recorder::import::pcap::{import, import_file};

use crate::common::captures::{commands, export_to, load, options_with, payloads, single_dialogue};
use crate::common::{assert_clean, credential, ipmi, logins};

#[test]
fn import_of_an_export_keeps_every_payload_byte() {
    let directory = tempfile::tempdir().unwrap();
    for (path, credentials) in
        captures::all("ipmi").into_iter().flat_map(|path| [(path.clone(), logins()), (path, Vec::new())])
    {
        let (_, transcript, _) = load(&path, credentials);
        let (_, again, _) = load(&export_to(&transcript, directory.path()), Vec::new());
        let before = payloads(&transcript);
        let after = payloads(&again);
        assert_eq!(before.len(), after.len(), "{}", path.display());
        for (before, after) in before.iter().zip(&after) {
            assert_eq!(before, after, "{}", path.display());
        }
        assert_eq!(transcript.header.captured, again.header.captured);
    }
}

#[test]
fn with_the_wrong_password_nothing_is_lost_and_a_warning_says_so() {
    let path = captures::own("ipmi/ipmisim-ipmitool-C3-poweroff.pcap");
    let (_, right, _) = load(&path, logins());
    let (_, wrong, warnings) = load(&path, vec![credential("ipmiusr", "mistaken")]);
    assert_eq!(payloads(&wrong).len(), payloads(&right).len());
    assert_clean("wrong", &wrong, &ipmi(&logins()));
    assert!(commands(&wrong).len() < commands(&right).len());
    assert!(
        warnings.iter().any(|warning| warning.contains("are the user and password correct?")),
        "{warnings:?}"
    );
    let (_, none, warnings) = load(&path, Vec::new());
    assert_eq!(payloads(&none).len(), payloads(&right).len());
    assert!(warnings.iter().any(|warning| warning.contains("no password was given")), "{warnings:?}");
}

#[test]
fn a_damaged_capture_gives_what_could_be_read_and_says_where_it_ends() {
    let path = captures::own("ipmi/ipmisim-ipmitool-lan15-md5.pcap");
    let bytes = std::fs::read(&path).unwrap();
    let (_, whole, _) = load(&path, logins());
    let read = |bytes: &[u8]| single_dialogue(import("cut.pcap", bytes, &options_with(logins())).unwrap());
    let end = format!("the file is damaged or cut off after packet {} (at byte ", payloads(&whole).len() - 1);
    let (_, cut, warnings) = read(&bytes[..bytes.len() - 5]);
    assert_eq!(payloads(&cut)[..], payloads(&whole)[..payloads(&whole).len() - 1]);
    assert_eq!(warnings.len(), 1);
    assert!(warnings[0].starts_with(&end), "{warnings:?}");

    // Put an impossible length into the header of the third packet.
    let mut damaged = bytes.clone();
    let third = (0..2)
        .fold(24, |at, _| at + 16 + u32::from_le_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize);
    damaged[third + 8..third + 12].copy_from_slice(&u32::MAX.to_le_bytes());
    let (_, kept, warnings) = read(&damaged);
    assert_eq!(payloads(&kept)[..], payloads(&whole)[..2]);
    assert!(warnings[0].contains(&format!("after packet 2 (at byte {third})")), "{warnings:?}");

    let directory = tempfile::tempdir().unwrap();
    let pcapng = std::fs::read(export_to(&whole, directory.path())).unwrap();
    let (_, cut, warnings) = read(&pcapng[..pcapng.len() - 5]);
    assert_eq!(payloads(&cut).len(), payloads(&whole).len() - 1);
    assert!(warnings[0].starts_with(&end), "{warnings:?}");
}

#[test]
fn what_is_no_capture_is_reported() {
    let error = |bytes: &[u8]| import("f", bytes, &options_with(Vec::new())).unwrap_err().to_string();
    assert!(error(&[0x1f, 0x8b, 8, 0]).contains("packed by gzip"), "{}", error(&[0x1f, 0x8b, 8, 0]));
    assert!(error(b"{\"transcript\":").contains("looks like a transcript"));
    assert!(error(b"hello world, this is no capture at all").starts_with("f is not a pcap or pcapng file"));
    assert!(error(b"").starts_with("f is not a pcap or pcapng file"));
    let corosync = captures::own("corosync/corosync3-udpu-nocrypto.pcap");
    let error = import_file(&corosync, &options_with(Vec::new())).unwrap_err().to_string();
    assert!(error.contains("contains no IPMI"), "{error}");
}

#[test]
fn damage_anywhere_is_survived() {
    let path = captures::own("ipmi/ipmisim-ipmitool-badpass.pcap");
    let pcap = std::fs::read(&path).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let pcapng = std::fs::read(export_to(&load(&path, logins()).1, directory.path())).unwrap();
    for bytes in [pcap, pcapng] {
        for place in (0..bytes.len()).step_by(7) {
            let mut damaged = bytes.clone();
            damaged[place] ^= [0x01, 0x80, 0xff][place % 3];
            if let Ok(imported) = import("f", &damaged[..], &options_with(logins())) {
                imported
                    .dialogues
                    .iter()
                    .for_each(|dialogue| assert!(!dialogue.transcript.events.is_empty()));
            }
            let _ = import("f", &bytes[..place], &options_with(logins()));
        }
    }
}
