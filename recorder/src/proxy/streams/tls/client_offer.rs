//! Reads the versions and ciphers that a client offers. The recorder must not reach a device with older ones, because the
//! client would refuse that device.

use tokio::net::TcpStream;

use super::READ_BYTES;

/// The headers of the record and of the message, the version, and the random number (RFC 8446, 4.1.2 and 5.1).
const FIXED_BYTES: usize = 5 + 4 + 2 + 32;
const SUPPORTED_VERSIONS: [u8; 2] = [0, 43];
/// OpenSSL's names for the versions 3.1 to 3.4.
const VERSION_NAMES: [&str; 4] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];

/// The parts of a `ClientHello` that limit a connection.
#[derive(Debug)]
pub(super) struct ClientOffer {
    pub(super) ciphers: Vec<[u8; 2]>,
    /// Only a client that knows TLS 1.3 lists its versions. Any other may accept all of them.
    pub(super) oldest_version: &'static str,
}

impl ClientOffer {
    /// Waits for the client's first message, and leaves it in the socket.
    pub(super) async fn peek(client: &TcpStream) -> Option<Self> {
        let mut buffer = vec![0; READ_BYTES];
        let length = client.peek(&mut buffer).await.ok()?;
        Self::parse(&buffer[..length])
    }

    fn parse(record: &[u8]) -> Option<Self> {
        let mut rest = record.get(FIXED_BYTES..)?;
        let _session = take_vector(&mut rest, 1)?;
        let ciphers = take_vector(&mut rest, 2)?.as_chunks().0.to_vec();
        let _compression = take_vector(&mut rest, 1)?;

        let mut extensions = take_vector(&mut rest, 2).unwrap_or_default();
        let mut versions: &[[u8; 2]] = &[];
        while let Some(kind) = extensions.split_off(..2) {
            let mut content = take_vector(&mut extensions, 2)?;
            if kind == SUPPORTED_VERSIONS {
                versions = take_vector(&mut content, 1)?.as_chunks().0;
            }
        }
        let oldest = (1..).zip(VERSION_NAMES).find(|(minor, _)| versions.contains(&[3, *minor]));
        Some(Self { ciphers, oldest_version: oldest.map_or(VERSION_NAMES[0], |(_, name)| name) })
    }
}

/// Removes and returns the bytes that follow a length of this size.
fn take_vector<'a>(bytes: &mut &'a [u8], size: usize) -> Option<&'a [u8]> {
    let length = bytes.split_off(..size)?.iter().fold(0, |length, byte| length << 8 | usize::from(*byte));
    bytes.split_off(..length)
}
