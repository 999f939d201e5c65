//! Lets rustls accept the ClientHello of corosync-qdevice.
//!
//! That program sends `Qnetd Server` as the server name. rustls refuses it because of the space, and has no option against
//! that. So rustls gets the name with a hyphen, and its hash of the handshake gets the space back. The handshake is therefore
//! verified over the bytes that the node has sent. The arbiter makes no use of the name.

use std::sync::LazyLock;

use rustls::crypto::hash::{Context, Hash, HashAlgorithm, Output};
use rustls::crypto::{CipherSuiteCommon, ring};
use rustls::{SupportedCipherSuite, Tls12CipherSuite, Tls13CipherSuite};

/// The bytes of the whole `server_name` extension (RFC 6066 §3), with its type and lengths.
type NameExtension = [u8; 21];
const SENT: &NameExtension = b"\x00\x00\x00\x11\x00\x0f\x00\x00\x0cQnetd Server";
const ACCEPTED: &NameExtension = b"\x00\x00\x00\x11\x00\x0f\x00\x00\x0cQnetd-Server";
const RECORD_HEADER_SIZE: usize = 5;
const HANDSHAKE_RECORD: u8 = 22;
const CLIENT_HELLO: u8 = 1;

/// Replaces the extension in a handshake message, if that is a ClientHello.
fn replace(message: &mut [u8], from: &NameExtension, to: &NameExtension) {
    if message.first() == Some(&CLIENT_HELLO)
        && let Some(start) = memchr::memmem::find(message, from)
    {
        message[start..][..to.len()].copy_from_slice(to);
    }
}

/// Takes the complete records out of the bytes from a node, and returns them as rustls accepts them.
pub(super) fn take_records(received: &mut Vec<u8>) -> Vec<u8> {
    let mut end = 0;
    while let Some(&[kind, _, _, high, low]) = received[end..].first_chunk() {
        let start = end + RECORD_HEADER_SIZE;
        let Some(content) = received.get_mut(start..start + usize::from(u16::from_be_bytes([high, low])))
        else {
            break;
        };
        if kind == HANDSHAKE_RECORD {
            replace(content, SENT, ACCEPTED);
        }
        end = start + content.len();
    }
    received.drain(..end).collect()
}

/// A wrapper of a hash, or of one of its contexts, that restores the original server name before it hashes a
/// ClientHello.
struct RestoringHash<T>(T);

impl Hash for RestoringHash<&'static dyn Hash> {
    fn start(&self) -> Box<dyn Context> {
        Box::new(RestoringHash(self.0.start()))
    }

    fn hash(&self, data: &[u8]) -> Output {
        let mut context = self.start();
        context.update(data);
        context.finish()
    }

    fn output_len(&self) -> usize {
        self.0.output_len()
    }

    fn algorithm(&self) -> HashAlgorithm {
        self.0.algorithm()
    }
}

impl Context for RestoringHash<Box<dyn Context>> {
    fn fork_finish(&self) -> Output {
        self.0.fork_finish()
    }

    fn fork(&self) -> Box<dyn Context> {
        Box::new(RestoringHash(self.0.fork()))
    }

    fn finish(self: Box<Self>) -> Output {
        self.0.finish()
    }

    fn update(&mut self, data: &[u8]) {
        let mut message = data.to_vec();
        replace(&mut message, ACCEPTED, SENT);
        self.0.update(&message);
    }
}

/// The usual cipher suites, with hashes that undo [`take_records`]. rustls needs them to live as long as the program.
pub(super) static CIPHER_SUITES: LazyLock<Vec<SupportedCipherSuite>> = LazyLock::new(|| {
    let restoring = |common: &CipherSuiteCommon| CipherSuiteCommon {
        hash_provider: Box::leak(Box::new(RestoringHash(common.hash_provider))),
        ..*common
    };
    let suites = ring::DEFAULT_CIPHER_SUITES.iter().map(|suite| match *suite {
        SupportedCipherSuite::Tls12(suite) => {
            SupportedCipherSuite::Tls12(Box::leak(Box::new(Tls12CipherSuite {
                common: restoring(&suite.common),
                ..*suite
            })))
        }
        SupportedCipherSuite::Tls13(suite) => {
            SupportedCipherSuite::Tls13(Box::leak(Box::new(Tls13CipherSuite {
                common: restoring(&suite.common),
                ..*suite
            })))
        }
    });
    suites.collect()
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rustls_reads_a_hyphen_and_hashes_the_space() {
        let hello = |extension: &NameExtension| [&[CLIENT_HELLO, 7][..], extension].concat();
        let record = |kind, extension| [vec![kind, 3, 1, 0, 23], hello(extension)].concat();
        let bytes = [record(HANDSHAKE_RECORD, SENT), record(23, SENT)].concat();
        for cut in 0..bytes.len() {
            let mut received = bytes[..cut].to_vec();
            let mut records = take_records(&mut received);
            received.extend(&bytes[cut..]);
            records.extend(take_records(&mut received));
            assert_eq!(records, [record(HANDSHAKE_RECORD, ACCEPTED), record(23, SENT)].concat());
        }
        let hash = |suites: &[SupportedCipherSuite], extension| {
            suites[0].tls13().unwrap().common.hash_provider.hash(&hello(extension)).as_ref().to_vec()
        };
        assert_eq!(hash(&CIPHER_SUITES, ACCEPTED), hash(ring::DEFAULT_CIPHER_SUITES, SENT));
    }
}
