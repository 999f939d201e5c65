//! One end of a TLS connection without I/O, whichever library encrypts.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Read, Write};
use std::net::IpAddr;
use std::sync::Arc;

use rcgen::KeyPair;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection};

use super::{AuthorityId, ServerCertificate};

/// One end of a TLS connection. After each call, even one that fails, [`output`](Self::output) may have bytes
/// for the peer.
pub trait TlsSession: Send {
    /// Takes bytes from the peer, and adds what they decrypt to. Returns whether the peer may send more.
    ///
    /// # Errors
    /// The peer breaks the protocol or refuses the handshake.
    fn receive(&mut self, encrypted: &[u8], plain: &mut Vec<u8>) -> io::Result<bool>;

    /// Encrypts bytes. The handshake must be complete.
    ///
    /// # Errors
    /// The connection is broken.
    fn send(&mut self, plain: &[u8]) -> io::Result<()>;

    /// Announces the end of the connection.
    fn close(&mut self);

    /// Removes and returns the bytes that have to be sent.
    fn output(&mut self) -> Vec<u8>;

    /// Returns whether the handshake is still going on.
    fn is_handshaking(&self) -> bool;
}

/// A factory for the server's end of each connection.
pub type TlsAcceptor = Box<dyn Fn() -> io::Result<Box<dyn TlsSession>> + Send + Sync>;

/// Returns the acceptor of a device of the lab at this address.
///
/// # Errors
/// No certificate can be made.
pub fn acceptor(address: IpAddr) -> io::Result<TlsAcceptor> {
    acceptor_with(address, ServerCertificate::Valid)
}

/// Like [`acceptor`], with a certificate that may be wrong on purpose.
///
/// # Errors
/// No certificate can be made.
pub fn acceptor_with(address: IpAddr, certificate: ServerCertificate) -> io::Result<TlsAcceptor> {
    acceptor_for_names(&[&address.to_string()], certificate)
}

/// Like [`acceptor_with`], for a device that answers for these host names and addresses.
///
/// # Errors
/// No certificate can be made.
pub fn acceptor_for_names(hosts: &[&str], certificate: ServerCertificate) -> io::Result<TlsAcceptor> {
    let params = super::device_params(hosts, certificate).map_err(io::Error::other)?;
    let key = super::new_key().map_err(io::Error::other)?;
    let signers =
        BTreeSet::from_iter((certificate != ServerCertificate::Untrusted).then(AuthorityId::default));
    acceptor_for_chain(super::sign(&params, &key, &signers).map_err(io::Error::other)?, &key)
}

/// Returns the acceptor of a server with this chain and its key.
///
/// # Errors
/// The key does not belong to the first certificate.
pub fn acceptor_for_chain(chain: Vec<CertificateDer<'static>>, key: &KeyPair) -> io::Result<TlsAcceptor> {
    let key = PrivateKeyDer::Pkcs8(key.serialize_der().into());
    let config = ServerConfig::builder_with_provider(super::provider())
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key));
    let config = Arc::new(config.map_err(io::Error::other)?);
    Ok(Box::new(move || session(ServerConnection::new(Arc::clone(&config)))))
}

/// Returns the client's end of a connection.
///
/// # Errors
/// The configuration cannot be used.
pub fn connect(config: ClientConfig, name: ServerName<'static>) -> io::Result<Box<dyn TlsSession>> {
    session(ClientConnection::new(Arc::new(config), name))
}

fn session(end: Result<impl Into<Connection>, rustls::Error>) -> io::Result<Box<dyn TlsSession>> {
    let mut connection = end.map_err(io::Error::other)?.into();
    // The caller empties the buffer after each call.
    connection.set_buffer_limit(None);
    Ok(Box::new(RustlsSession(connection)))
}

/// One end of a connection through `rustls`.
struct RustlsSession(Connection);

impl TlsSession for RustlsSession {
    fn receive(&mut self, mut encrypted: &[u8], plain: &mut Vec<u8>) -> io::Result<bool> {
        while !encrypted.is_empty() {
            self.0.read_tls(&mut encrypted)?;
            self.0.process_new_packets().map_err(io::Error::other)?;
            match self.0.reader().read_to_end(plain) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                ended => return ended.map(|_| false),
            }
        }
        Ok(true)
    }

    fn send(&mut self, plain: &[u8]) -> io::Result<()> {
        self.0.writer().write_all(plain)
    }

    fn close(&mut self) {
        self.0.send_close_notify();
    }

    fn output(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        while self.0.wants_write() && self.0.write_tls(&mut bytes).is_ok() {}
        bytes
    }

    fn is_handshaking(&self) -> bool {
        self.0.is_handshaking()
    }
}
