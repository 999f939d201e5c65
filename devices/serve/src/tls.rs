//! Serves stream endpoints inside TLS.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::tls::{self, TlsSession};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy, sink};
use tokio::net::TcpStream;
use tokio::task::{JoinHandle, JoinSet};

use crate::handle::DeviceHandle;
use crate::network::Network;
use crate::security::{EndpointSecurity, HandshakeLog};
use crate::stream::{self, StreamPump};

/// The size of one read, which is one TLS record.
const READ_SIZE: usize = 16_384;
/// The first byte that a client sends in TLS (RFC 8446, 5.1).
pub(super) const HANDSHAKE_RECORD: u8 = 22;
/// The time limit for the handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long input is still read after the device has disconnected. Closing a socket with unread bytes makes
/// the system discard the last answer.
const LINGER_TIME: Duration = Duration::from_secs(1);

/// Listens for connections to an endpoint.
pub(super) fn listen(
    network: &Network,
    device: &DeviceHandle,
    pump: Arc<StreamPump>,
    bind: SocketAddr,
    security: EndpointSecurity,
) -> io::Result<(SocketAddr, JoinHandle<()>)> {
    let (address, listener) = stream::open(network, bind)?;
    let old_tls = device.lock().spec().tls;
    let mut hosts = vec![address.ip().to_string()];
    hosts.extend(security.names.iter().cloned());
    hosts.extend(
        device.lock().spec().sandbox.iter().flat_map(|sandbox| sandbox.direct_hosts()).map(str::to_owned),
    );
    // The acceptor for old TLS is built at once. Any other stays `None` until the first client comes.
    let mut acceptor = old_tls.map(tls::old::acceptor).transpose()?.map(Ok);
    let task = tokio::spawn(async move {
        let mut connections = JoinSet::new();
        let on_connection = |stream, peer| {
            security.handshakes.record_attempt();
            // Built for the first client, so that a thousand unused devices need no certificates.
            let accept = acceptor.get_or_insert_with(|| {
                tls::acceptor_for_names(
                    &Vec::from_iter(hosts.iter().map(String::as_str)),
                    security.certificate,
                )
            });
            let log = |error: &io::Error| tracing::error!(%error, "an emulated device cannot start TLS");
            // Both building the acceptor and starting a session may fail. Either is logged, and drops the
            // connection.
            if let Ok(Ok(session)) = accept.as_ref().map_err(log).map(|accept| accept().inspect_err(log)) {
                let handshakes = Arc::clone(&security.handshakes);
                connections.spawn(converse(stream, peer, Arc::clone(&pump), session, handshakes));
            }
            while connections.try_join_next().is_some() {}
        };
        tokio::select! { () = stream::accept(&listener, on_connection) => {} () = pump.run() => {} }
    });
    Ok((address, task))
}

/// Serves one connection.
pub(super) async fn converse(
    mut stream: TcpStream,
    peer: SocketAddr,
    pump: Arc<StreamPump>,
    mut tls: Box<dyn TlsSession>,
    handshakes: Arc<HandshakeLog>,
) {
    let _ = stream.set_nodelay(true);
    pump.wait_for_handshake().await;
    let mut buffer = vec![0; READ_SIZE];
    // The decrypted input that the device has not got yet.
    let mut plain = Vec::new();
    // Whether the client may send more.
    let mut is_open = true;
    let handshake = async {
        let mut is_first = true;
        while is_open && tls.is_handshaking() {
            let length = stream.read(&mut buffer).await.unwrap_or(0);
            if is_first && length > 0 && buffer[0] != HANDSHAKE_RECORD {
                handshakes.record_plain_text();
            }
            is_first = false;
            is_open = decrypt(&mut *tls, &buffer[..length], &mut plain);
            is_open &= stream.write_all(&tls.output()).await.is_ok();
        }
    };
    if pump.within_idle_limit(HANDSHAKE_TIMEOUT, handshake).await.is_none() || tls.is_handshaking() {
        return;
    }
    let mut output = pump.connect(peer, None);
    loop {
        if !plain.is_empty() {
            pump.feed_whole(peer, &std::mem::take(&mut plain));
        }
        if stream.write_all(&tls.output()).await.is_err() {
            return pump.feed(peer, &[]);
        }
        if !is_open {
            pump.half_close(peer);
            while let Some(piece) = pump.last_output((&stream, peer), &mut output).await
                && tls.send(&piece).is_ok()
            {
                let _ = stream.write_all(&tls.output()).await;
            }
            break;
        }
        is_open &= tokio::select! {
            biased;
            piece = output.recv() => match piece.filter(|piece| !piece.is_empty()) {
                Some(piece) => tls.send(&piece).is_ok(),
                None => break,
            },
            read = stream.read(&mut buffer) => decrypt(&mut *tls, &buffer[..read.unwrap_or(0)], &mut plain),
        };
    }
    tls.close();
    let _ = stream.write_all(&tls.output()).await.and(stream.shutdown().await);
    let _ = pump.device.clock.timeout(LINGER_TIME, copy(&mut stream, &mut sink())).await;
}

/// Decrypts bytes from the client, and appends the result to `plain`. Returns whether the client may send
/// more.
fn decrypt(tls: &mut dyn TlsSession, bytes: &[u8], plain: &mut Vec<u8>) -> bool {
    let log = |error: &io::Error| tracing::debug!(%error, "a client and a device did not agree on TLS");
    !bytes.is_empty() && tls.receive(bytes, plain).inspect_err(log).unwrap_or(false)
}
