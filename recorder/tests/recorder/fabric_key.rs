//! Encrypted knet is opened with the key of its cluster.

use std::io::Cursor;

use fencelab_recorder::import::fabric::{Capture, ClusterKey, FabricOptions, FabricProtocol};

/// Three packets from each of ten rings of corosync 3.1.7, with every cipher and hash of both nss and openssl.
/// `lab/fabric/tests/fabric/recorded/ring.sh` has run them, with the bytes from 0 to 255 as the key.
const CAPTURE: &[u8] = include_bytes!("../files/knet-ciphers.pcap");

fn opened_and_closed(capture: &[u8], key: impl Iterator<Item = u8>) -> (u64, u64) {
    let key = ClusterKey::read(key.collect::<Vec<_>>().as_slice()).unwrap();
    let options = FabricOptions::new(FabricProtocol::Corosync);
    let packets = Capture::with_key("a.pcap", Cursor::new(capture), &options, Some(key)).unwrap().encrypted();
    (packets.opened, packets.closed)
}

#[test]
fn the_key_opens_every_cipher_and_hash() {
    assert_eq!(opened_and_closed(CAPTURE, 0..=255), (30, 0));
}

#[test]
fn a_key_that_differs_only_at_its_end_opens_nothing() {
    assert_eq!(opened_and_closed(CAPTURE, 0..=254), (0, 30));
}

#[test]
fn a_packet_with_a_wrong_signature_stays_encrypted() {
    let mut capture = CAPTURE.to_vec();
    *capture.last_mut().unwrap() ^= 1;
    assert_eq!(opened_and_closed(&capture, 0..=255), (29, 1));
}

#[test]
fn a_password_is_no_key() {
    let error = ClusterKey::read(&b"calvin"[..]).unwrap_err().to_string();
    assert!(error.starts_with("it has 6 bytes"), "{error}");
}
