//! Relays HTTPS. TLS cannot be observed passively, so it is terminated on both sides: the client sees a
//! certificate of the lab, which is valid only if the device's own is valid by the client's authorities.

pub(crate) mod checked;
mod client_offer;
mod device_check;
mod imitation;
mod openssl;

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_transcript::Map;
use fencelab_transcript::setup::SetupTimes;
use fencelab_wire::tls::{
    self, CertificateOffer, ClientCertificate, OldServer, OldVersion, ServerCertificate, TlsSession,
};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use self::client_offer::ClientOffer;
use self::device_check::{ChainObserver, DeviceStanding, read_authorities};
use self::openssl::{OpensslError, OpensslSide};
use super::DeviceAddress;
use super::http::{self, HttpTransport};
use super::recording::ReporterFactory;
use super::web_proxy::WebRoute;
use crate::link::{ClientTrust, TrustSource};

/// The most bytes that are read at once, which is one TLS record.
const READ_BYTES: usize = 16_384;
/// Less than the shortest record with content, so that at most one ends within this many bytes.
const STEP_BYTES: usize = 16;
/// The time that each side has for its handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(20);
/// In TLS 1.3, a device refuses a certificate only after the handshake. That is how long this may take.
const REFUSAL_TIME: Duration = Duration::from_millis(500);

const ASKS_FOR_CERTIFICATE: &str = "the device asks for a client certificate; with `fencelab new`, give the certificate and its key in \
     the agent's options; otherwise, add certificate=FILE and identity=FILE to the --credentials file";

const NO_HANDSHAKE: &str = "the client has not begun a TLS handshake; give it an address with https://, or record with `--link http`";

const NEEDS_OPENSSL: &str = "the recorder needs OpenSSL to check the device's certificate";

/// The TLS settings for the client of an old device, because such a client may insist on an old version.
const OLD: OldServer = OldServer { version: OldVersion::Tls12, rsa_bits: 2048 };

/// The connection to the device.
struct TlsDevice {
    side: DeviceSide,
    standing: DeviceStanding,
    /// Whether it has needed older TLS.
    is_old: bool,
}

enum DeviceSide {
    Rustls(TlsSide),
    Openssl(Box<OpensslSide>),
}

/// Relays one connection to its end. `accepted` is when the client has connected.
pub(super) async fn relay(
    mut client: TcpStream,
    device: TcpStream,
    address: &DeviceAddress,
    (certificate, trust): (Option<ClientCertificate>, &ClientTrust),
    accepted: Instant,
    reporters: ReporterFactory,
) {
    let Some(route) = WebRoute::accept(&mut client, address, true, &reporters).await else { return };
    let Ok(Some(offered)) = timeout(HANDSHAKE_TIMEOUT, ClientOffer::peek(&client)).await else {
        return reporters.refuse(Map::new(), NO_HANDSHAKE.to_owned());
    };
    let mut device = match connect(device, address, &offered, certificate, &trust.authorities).await {
        Ok(connected) => connected,
        Err(why) => return reporters.refuse(Map::new(), why),
    };
    let mut details = Map::new();
    SetupTimes { handshake: accepted.elapsed(), ..SetupTimes::default() }.write_to(&mut details);

    if !trust.uses_device_address {
        device.standing.move_to(route.local_address());
    }
    let hint = describe_certificate(&device.standing);
    let mut client = match accept(client, &route.names(), &device.standing, device.is_old).await {
        Ok(client) => client,
        Err(error) => {
            return reporters
                .refuse(Map::new(), format!("the client aborted the TLS connection: {error}; {hint}"));
        }
    };
    // Many clients check the name only after the handshake, and then leave without a word.
    if device.standing.kind() == ServerCertificate::OtherName {
        client.plain = client.receive().await;
        if client.plain.is_empty() {
            return reporters.refuse(Map::new(), format!("the client closed the TLS connection; {hint}"));
        }
    }
    match device.side {
        DeviceSide::Rustls(side) => http::relay(client, side, &route, reporters.open(details)).await,
        DeviceSide::Openssl(side) => http::relay(client, *side, &route, reporters.open(details)).await,
    }
}

/// Says why a client may have refused the recorder's certificate.
fn describe_certificate(device: &DeviceStanding) -> &'static str {
    match device.kind() {
        ServerCertificate::Valid if device.weak_bits.is_some() => {
            "the device's certificate or handshake has a short key or a weak signature, so the recorder's certificate has one too"
        }
        ServerCertificate::Valid => {
            "the device's certificate is valid by one of your lists of authorities, but the client may use another, or \
             have stricter rules. A client with a list of its own must also trust the certificate that --ca writes"
        }
        ServerCertificate::OtherName => {
            "the device's certificate is for another name than the one in --device, so the recorder's is too"
        }
        ServerCertificate::Untrusted | ServerCertificate::Expired => {
            "the device's certificate has expired or is not signed by an authority that you trust, so the recorder's is \
             not valid either. If you know the device's authority, name its file with `record --trust`"
        }
    }
}

/// Completes the client's handshake. The client of an old device may insist on an old version, which only a build with
/// `old-tls` can serve, and only with a certificate that nobody trusts.
async fn accept(
    client: TcpStream,
    hosts: &[String],
    device: &DeviceStanding,
    is_old: bool,
) -> io::Result<TlsSide> {
    let old = (is_old && device.signers.is_empty()).then(|| tls::old::acceptor(OLD).ok()).flatten();
    let new_session = old.map_or_else(|| imitation::acceptor(device, hosts), Ok)?;
    let session = new_session()?;
    TlsSide::handshake(client, session).await
}

/// Returns the connection to the device, or why there is none.
async fn connect(
    device: TcpStream,
    address: &DeviceAddress,
    offered: &ClientOffer,
    certificate: Option<ClientCertificate>,
    authorities: &[TrustSource],
) -> Result<TlsDevice, String> {
    let fallback = OpensslFallback { address, offered, authorities };
    let Ok(builder) =
        ClientConfig::builder_with_provider(offered.provider()).with_safe_default_protocol_versions()
    else {
        return fallback.connect("the client offers only old versions or ciphers of TLS", true).await;
    };

    let name = address.name.clone().and_then(|name| name.try_into().ok());
    let server = name.unwrap_or_else(|| address.socket.ip().into());
    let observer = ChainObserver::new();
    let mut config = builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::clone(&observer) as _)
        .with_no_client_auth();
    let has_certificate = certificate.is_some();
    let offer = CertificateOffer::add_to(&mut config, certificate);

    let modern = async {
        let mut side = TlsSide::handshake(device, tls::connect(config, server)?).await?;
        if offer.was_asked() {
            timeout(REFUSAL_TIME, side.decrypt_more()).await.unwrap_or(Ok(()))?;
        }
        Ok::<_, io::Error>(side)
    };
    match modern.await {
        Ok(side) => {
            let shown = observer.shown();
            let standing = judge(&shown.certificates, address, authorities)?;
            let is_known = standing.is_listed || !standing.signers.is_empty();
            if !shown.has_proved_key && is_known && !offer.was_asked() {
                // Many devices serve one connection at a time.
                drop(side);
                return fallback.connect(NEEDS_OPENSSL, false).await;
            }
            let standing = if shown.has_proved_key { standing } else { DeviceStanding::default() };
            Ok(TlsDevice { side: DeviceSide::Rustls(side), standing, is_old: false })
        }
        Err(error) if offer.was_asked() && has_certificate => {
            Err(format!("the device refuses the client's certificate: {error}"))
        }
        Err(_) if offer.was_asked() => Err(ASKS_FOR_CERTIFICATE.to_owned()),
        Err(error) => {
            let why = format!(
                "the TLS handshake with the device failed ({error}), and the older versions and ciphers that the client offers were tried too"
            );
            fallback.connect(&why, true).await
        }
    }
}

/// The way to a device that rustls cannot reach or verify.
struct OpensslFallback<'a> {
    address: &'a DeviceAddress,
    offered: &'a ClientOffer,
    authorities: &'a [TrustSource],
}

impl OpensslFallback<'_> {
    /// `why` says why OpenSSL is needed.
    async fn connect(&self, why: &str, is_old: bool) -> Result<TlsDevice, String> {
        let trusted =
            Vec::from_iter(self.authorities.iter().flat_map(|source| read_authorities(&source.file)));
        let (side, shown) =
            timeout(HANDSHAKE_TIMEOUT, OpensslSide::connect(self.address, self.offered, &trusted))
                .await
                .map_err(|_| format!("{why}, but the device did not answer"))?
                .map_err(|error| format!("{why}, but {error}"))?;
        let mut standing = judge(&shown.chain, self.address, self.authorities)?;
        standing.weak_bits = standing.weak_bits.into_iter().chain(shown.weak_bits).min();
        Ok(TlsDevice { side: DeviceSide::Openssl(Box::new(side)), standing, is_old })
    }
}

fn judge(
    chain: &[CertificateDer<'_>],
    address: &DeviceAddress,
    authorities: &[TrustSource],
) -> Result<DeviceStanding, String> {
    let host = address.name.clone().unwrap_or_else(|| address.socket.ip().to_string());
    DeviceStanding::of(chain, &host, authorities)
        .map_err(|error| format!("{NEEDS_OPENSSL}, but {}", OpensslError::from(error)))
}

/// The socket and the TLS session of one side.
struct TlsSide {
    socket: TcpStream,
    tls: Box<dyn TlsSession>,
    /// What has been received and not yet decrypted.
    encrypted: Vec<u8>,
    /// What has been decrypted and not yet read.
    plain: Vec<u8>,
    is_open: bool,
}

impl TlsSide {
    async fn handshake(socket: TcpStream, tls: Box<dyn TlsSession>) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        let mut side = Self { socket, tls, encrypted: Vec::new(), plain: Vec::new(), is_open: true };
        let handshake = async {
            side.flush().await?;
            while side.tls.is_handshaking() {
                let decrypted = side.decrypt_more().await;
                // Flush even after a failure, so that the peer gets the alert that explains it.
                let flushed = side.flush().await;
                decrypted?;
                flushed?;
            }
            Ok(side)
        };
        timeout(HANDSHAKE_TIMEOUT, handshake).await?
    }

    /// Stops after one record with content. Some clients of an iLO take each record for one document, so the relay must
    /// not join them.
    async fn decrypt_more(&mut self) -> io::Result<()> {
        self.encrypted.reserve(READ_BYTES);
        if self.encrypted.is_empty() && self.socket.read_buf(&mut self.encrypted).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        let known = self.plain.len();
        let mut used = 0;
        for step in self.encrypted.chunks(STEP_BYTES) {
            used += step.len();
            self.is_open = self.tls.receive(step, &mut self.plain)?;
            if !self.is_open || self.plain.len() > known {
                break;
            }
        }
        self.encrypted.drain(..used);
        Ok(())
    }

    async fn flush(&mut self) -> io::Result<()> {
        self.socket.write_all(&self.tls.output()).await
    }
}

impl HttpTransport for TlsSide {
    async fn receive(&mut self) -> Vec<u8> {
        while self.plain.is_empty() && self.is_open {
            if self.decrypt_more().await.is_err() {
                break;
            }
        }
        std::mem::take(&mut self.plain)
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        let encrypted = self.tls.send(bytes);
        // Flush even after a failure, so that the peer gets what the session has queued.
        let flushed = self.flush().await;
        encrypted?;
        flushed
    }

    // Before version 1.3, TLS cannot stay open in one direction.
    async fn finish(&mut self) -> bool {
        self.tls.close();
        let _ = self.flush().await;
        false
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn records_that_arrive_together_are_received_one_by_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (accepted, _) = listener.accept().await.unwrap();
        let server = listener.local_addr().unwrap().ip().into();
        let session = tls::connect(tls::unverified_client().unwrap(), server).unwrap();
        let standing = DeviceStanding::default();
        let (near, far) =
            tokio::join!(TlsSide::handshake(socket, session), accept(accepted, &[], &standing, false));
        let (mut near, mut far) = (near.unwrap(), far.unwrap());

        far.tls.send(b"a").unwrap();
        far.tls.send(b"b").unwrap();
        far.flush().await.unwrap();

        assert_eq!(near.receive().await, b"a");
        assert_eq!(near.receive().await, b"b");
    }
}
