//! The certificate with which a client logs in at a server.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustls::client::ResolvesClientCert;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, Error, InconsistentKeys, SignatureScheme};

/// A certificate with its private key.
#[derive(Clone, Debug)]
pub struct ClientCertificate(Arc<CertifiedKey>);

/// The reason why two files are no certificate of a client. It never quotes them.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub enum ClientCertificateError {
    /// The certificate is missing.
    #[error("there is no certificate in PEM")]
    NoCertificate,
    /// The key is missing or encrypted, or has an unknown algorithm.
    #[error(
        "there is no private key in PEM that has no passphrase, and is RSA of at least 2048 bits, ECDSA or Ed25519"
    )]
    NoKey,
    /// They do not belong together.
    #[error("the private key is not that of the certificate")]
    OtherKey,
}

impl ClientCertificate {
    /// Reads a chain and its key. Both may stand in the same text.
    ///
    /// # Errors
    /// One of them is missing, or they do not belong together.
    pub fn from_pem(chain: &[u8], key: &[u8]) -> Result<Self, ClientCertificateError> {
        let chain = Vec::from_iter(CertificateDer::pem_slice_iter(chain).map_while(Result::ok));
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| ClientCertificateError::NoKey)?;
        let key = super::provider()
            .key_provider
            .load_private_key(key)
            .map_err(|_| ClientCertificateError::NoKey)?;
        if chain.is_empty() {
            return Err(ClientCertificateError::NoCertificate);
        }

        // A certificate of version 1, as `openssl x509 -req` writes it, cannot be compared. The server will judge it.
        let certified = CertifiedKey::new(chain, key);
        match certified.keys_match() {
            Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
                Err(ClientCertificateError::OtherKey)
            }
            _ => Ok(Self(Arc::new(certified))),
        }
    }
}

/// The certificate that one connection shows if its server asks for one.
#[derive(Debug)]
pub struct CertificateOffer {
    certificate: Option<ClientCertificate>,
    was_asked: AtomicBool,
}

impl CertificateOffer {
    /// Adds an offer to the configuration of a client.
    pub fn add_to(config: &mut ClientConfig, certificate: Option<ClientCertificate>) -> Arc<Self> {
        let offer = Arc::new(Self { certificate, was_asked: AtomicBool::new(false) });
        config.client_auth_cert_resolver = Arc::clone(&offer) as Arc<dyn ResolvesClientCert>;
        offer
    }

    /// Returns whether the server has asked for a certificate.
    #[must_use]
    pub fn was_asked(&self) -> bool {
        self.was_asked.load(Ordering::Relaxed)
    }
}

impl ResolvesClientCert for CertificateOffer {
    fn resolve(&self, _authorities: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.was_asked.store(true, Ordering::Relaxed);
        self.certificate.as_ref().map(|certificate| Arc::clone(&certificate.0))
    }

    fn has_certs(&self) -> bool {
        self.certificate.is_some()
    }
}
