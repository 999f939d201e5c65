//! Reads the versions, ciphers and signatures that a client offers. The recorder must not reach a device with other
//! ones, because the client would refuse that device.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::tls;
use rustls::crypto::CryptoProvider;
use rustls::{ProtocolVersion, SupportedCipherSuite};
use tokio::net::TcpStream;

use super::READ_BYTES;

// These numbers are from RFC 8446, 4.2 and 5.1, and from RFC 5246, 7.4.1.4.1.
const HANDSHAKE: u8 = 22;
const SIGNATURE_ALGORITHMS: [u8; 2] = [0, 13];
const SUPPORTED_VERSIONS: [u8; 2] = [0, 43];
const SHA_1: u8 = 2;
const TLS_1_0: u16 = 0x0301;
const TLS_1_3: u16 = 0x0304;
/// A message that arrives in pieces is looked at again after this pause.
const PAUSE: Duration = Duration::from_millis(10);

/// The parts of a `ClientHello` that limit a connection.
#[derive(Debug)]
pub(super) struct ClientOffer {
    pub(super) ciphers: Vec<[u8; 2]>,
    /// Only a client that knows TLS 1.3 states its oldest version. Any other may accept all of them.
    versions: RangeInclusive<u16>,
    /// Whether it lists SHA-1 for signatures, or has no such list.
    pub(super) accepts_sha_1: bool,
}

impl ClientOffer {
    /// Returns the offer of a client that takes every version and every cipher.
    pub(super) fn everything() -> Self {
        // All registered ciphers begin with one of these bytes.
        let ciphers = [0x13, 0xcc, 0xc0, 0x00]
            .into_iter()
            .flat_map(|high| (0..=u8::MAX).rev().map(move |low| [high, low]));
        Self { ciphers: ciphers.collect(), versions: TLS_1_0..=TLS_1_3, accepts_sha_1: true }
    }

    /// Waits for the client's first message, and leaves it in the socket. Returns `None` if that is no handshake.
    pub(super) async fn peek(client: &TcpStream) -> Option<Self> {
        let mut buffer = vec![0; READ_BYTES];
        loop {
            let length = client.peek(&mut buffer).await.ok()?;
            let [HANDSHAKE, rest @ ..] = &buffer[..length] else { return None };
            match rest.get(2..).and_then(|mut record| take_vector(&mut record, 2)) {
                Some(message) => return Self::parse(message),
                None => tokio::time::sleep(PAUSE).await,
            }
        }
    }

    fn parse(message: &[u8]) -> Option<Self> {
        let mut rest = take_vector(&mut message.get(1..)?, 3)?;
        let newest = u16::from_be_bytes(*rest.first_chunk()?).clamp(TLS_1_0, TLS_1_3);
        let _version_and_random = rest.split_off(..34)?;
        let _session = take_vector(&mut rest, 1)?;
        let ciphers = take_vector(&mut rest, 2)?.as_chunks().0.to_vec();
        let _compression = take_vector(&mut rest, 1)?;
        let mut offer = Self { ciphers, versions: TLS_1_0..=newest, accepts_sha_1: true };

        let mut extensions = take_vector(&mut rest, 2).unwrap_or_default();
        while let Some(kind) = extensions.split_off(..2) {
            let mut content = take_vector(&mut extensions, 2)?;
            if kind == SUPPORTED_VERSIONS {
                let listed = take_vector(&mut content, 1)?.as_chunks().0;
                let mut known = (TLS_1_0..=TLS_1_3).filter(|version| listed.contains(&version.to_be_bytes()));
                let oldest = known.next()?;
                offer.versions = oldest..=known.next_back().unwrap_or(oldest);
            } else if kind == SIGNATURE_ALGORITHMS {
                offer.accepts_sha_1 =
                    take_vector(&mut content, 2)?.iter().step_by(2).any(|hash| *hash == SHA_1);
            }
        }
        Some(offer)
    }

    /// Returns OpenSSL's names for the oldest and the newest version.
    pub(super) fn version_names(&self) -> [&'static str; 2] {
        [self.versions.start(), self.versions.end()].map(|version| match (*version).into() {
            ProtocolVersion::TLSv1_0 => "TLSv1",
            ProtocolVersion::TLSv1_1 => "TLSv1.1",
            ProtocolVersion::TLSv1_2 => "TLSv1.2",
            _ => "TLSv1.3",
        })
    }

    /// Returns the algorithms of rustls without the ciphers that the client has not offered.
    pub(super) fn provider(&self) -> Arc<CryptoProvider> {
        let mut provider = Arc::unwrap_or_clone(tls::provider());
        provider.cipher_suites.retain(|suite| self.has(*suite));
        Arc::new(provider)
    }

    fn has(&self, suite: SupportedCipherSuite) -> bool {
        self.ciphers.contains(&suite.suite().to_array())
            && self.versions.contains(&suite.version().version.into())
    }
}

/// Removes and returns the bytes that follow a length of this size.
fn take_vector<'a>(bytes: &mut &'a [u8], size: usize) -> Option<&'a [u8]> {
    let length = bytes.split_off(..size)?.iter().fold(0, |length, byte| length << 8 | usize::from(*byte));
    bytes.split_off(..length)
}
