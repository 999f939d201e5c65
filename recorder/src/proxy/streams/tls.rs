//! Relays HTTPS. TLS cannot be observed passively, so it is terminated on both sides: the client sees a
//! certificate of the lab, and the device's certificate is not checked.

use std::fmt::Display;
use std::io;
use std::time::{Duration, Instant};

use fencelab_transcript::Map;
use fencelab_transcript::setup::SetupTimes;
use fencelab_wire::tls::{
    self, CertificateOffer, ClientCertificate, OldServer, OldVersion, ServerCertificate, TlsSession,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::DeviceAddress;
use super::http::{self, HttpTransport};
use super::recording::ReporterFactory;
use super::web_proxy::WebRoute;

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

/// The TLS settings for the client of an old device, because such a client may insist on an old version.
const OLD: OldServer = OldServer { version: OldVersion::Tls12, rsa_bits: 2048 };

/// Relays one connection to its end. `accepted` is when the client has connected.
pub(super) async fn relay(
    mut client: TcpStream,
    device: TcpStream,
    address: &DeviceAddress,
    certificate: Option<ClientCertificate>,
    accepted: Instant,
    reporters: ReporterFactory,
) {
    let (device, is_old) = match connect(device, address.name.as_deref(), certificate).await {
        Ok(connected) => connected,
        Err(why) => return reporters.refuse(Map::new(), why),
    };
    let mut details = Map::new();
    SetupTimes { handshake: accepted.elapsed(), ..SetupTimes::default() }.write_to(&mut details);

    let Some(route) = WebRoute::accept(&mut client, address, true, &reporters).await else { return };
    let client = match accept(client, &route.names(), is_old).await {
        Ok(client) => client,
        Err(error) => {
            let hint = "a client that verifies certificates must trust the certificate that --ca writes";
            return reporters
                .refuse(Map::new(), format!("the client aborted the TLS connection: {error}; {hint}"));
        }
    };
    http::relay(client, device, &route, reporters.open(details)).await;
}

/// Completes the client's handshake. `is_old` says that the device has needed older TLS, so that the client gets it too.
async fn accept(client: TcpStream, names: &[String], is_old: bool) -> io::Result<TlsSide> {
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let new_session = if is_old {
        tls::old::acceptor(OLD)?
    } else {
        tls::acceptor_for_names(&names, ServerCertificate::Valid)?
    };
    let session = new_session()?;
    TlsSide::handshake(client, session).await
}

/// Returns the connection to the device and whether it needed older TLS, or why there is none.
async fn connect(
    device: TcpStream,
    name: Option<&str>,
    certificate: Option<ClientCertificate>,
) -> Result<(TlsSide, bool), String> {
    let not_tls = |error: &dyn Display| format!("the device does not speak TLS 1.2 or 1.3: {error}");
    let address = device.peer_addr().map_err(|error| not_tls(&error))?;
    let server = name.and_then(|name| name.to_owned().try_into().ok()).unwrap_or_else(|| address.ip().into());
    let mut config = tls::unverified_client().map_err(|error| not_tls(&error))?;
    let has_certificate = certificate.is_some();
    let offer = CertificateOffer::add_to(&mut config, certificate);

    let modern = async {
        let mut side = TlsSide::handshake(device, tls::connect(config, server)?).await?;
        if offer.was_asked() {
            timeout(REFUSAL_TIME, side.decrypt_more()).await.unwrap_or(Ok(()))?;
        }
        Ok::<_, io::Error>(side)
    };
    let refusal = match modern.await {
        Ok(side) => return Ok((side, false)),
        Err(error) if offer.was_asked() && has_certificate => {
            return Err(format!("the device refuses the client's certificate: {error}"));
        }
        Err(_) if offer.was_asked() => return Err(ASKS_FOR_CERTIFICATE.to_owned()),
        Err(error) => error,
    };

    let old = async {
        TlsSide::handshake(TcpStream::connect(address).await?, tls::old::connect(name.unwrap_or_default())?)
            .await
    };
    old.await.map(|side| (side, true)).map_err(|error| not_tls(&format_args!("{refusal}; {error}")))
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
        let names = ["localhost".to_owned()];
        let (near, far) = tokio::join!(connect(socket, None, None), accept(accepted, &names, false));
        let ((mut near, _), mut far) = (near.unwrap(), far.unwrap());

        far.tls.send(b"a").unwrap();
        far.tls.send(b"b").unwrap();
        far.flush().await.unwrap();

        assert_eq!(near.receive().await, b"a");
        assert_eq!(near.receive().await, b"b");
    }
}
