//! The TLS 1.2 and 1.3 settings that both ends share: the lab's certificates, and clients that accept any
//! certificate. `rustls` implements the protocol. Each run of the program has its own authority, which signs
//! the certificates of its devices.

mod client_certificate;
#[cfg_attr(not(feature = "old-tls"), path = "tls/no_old.rs")]
pub mod old;
mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use pem_rfc7468::LineEnding;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, ExtendedKeyUsagePurpose,
    IsCa, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData,
};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

pub use client_certificate::{CertificateOffer, ClientCertificate, ClientCertificateError};
pub use session::{
    TlsAcceptor, TlsSession, acceptor, acceptor_for_chain, acceptor_for_names, acceptor_with, connect,
};

/// The newest version of TLS that an old device supports.
#[derive(Clone, Copy, Debug, Eq, PartialEq, serde::Deserialize)]
pub enum OldVersion {
    /// TLS 1.0.
    #[serde(rename = "1.0")]
    Tls10,
    /// TLS 1.1.
    #[serde(rename = "1.1")]
    Tls11,
    /// TLS 1.2, with the ciphers and keys that today's clients refuse.
    #[serde(rename = "1.2")]
    Tls12,
}

/// The TLS settings of an old device.
#[derive(Clone, Copy, Debug, Eq, PartialEq, serde::Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct OldServer {
    /// The newest version that it supports.
    pub version: OldVersion,
    /// The size of its key.
    pub rsa_bits: u32,
}

/// The certificate that a device of the lab shows.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum ServerCertificate {
    /// It is valid for `localhost` and the device's address, and signed by the authority of this run.
    #[default]
    Valid,
    /// It is signed by an authority that nobody knows.
    Untrusted,
    /// It is valid only for another name and another address.
    OtherName,
    /// Its validity has ended.
    Expired,
}

/// Returns the provider of the cryptographic algorithms.
#[must_use]
pub fn provider() -> Arc<CryptoProvider> {
    #[expect(deprecated, reason = "it knows no post-quantum algorithms, which no fencing device has")]
    let defaults = ring::default_provider();
    // A client offers a key of the first group, and P-384 costs several times as much as the others.
    let kx_groups = vec![ring::kx_group::X25519, ring::kx_group::SECP256R1, ring::kx_group::SECP384R1];
    Arc::new(CryptoProvider { kx_groups, ..defaults })
}

/// Returns a key on P-256. The library's default is P-384, which makes each handshake much slower.
///
/// # Errors
/// The system has no random numbers.
pub fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

/// A certificate authority with its key.
type LabAuthority = CertifiedIssuer<'static, KeyPair>;

/// One of the authorities of this run. The default signs the certificates of devices. With further ones, the recorder
/// can be valid for some of a client's lists of authorities, and not for the others.
#[derive(Clone, Copy, Debug, Default, Eq, Ord, PartialEq, PartialOrd)]
pub struct AuthorityId(pub usize);

impl AuthorityId {
    const WITHOUT_ROOT: usize = 1 << 16;

    /// Returns its twin, whose certificate is signed by an authority that nobody knows. curl accepts a chain that ends
    /// there, but Python before 3.13 does not.
    #[must_use]
    pub fn without_root(self) -> Self {
        Self(self.0 | Self::WITHOUT_ROOT)
    }

    /// Returns its certificate as PEM, for clients that verify servers.
    ///
    /// # Errors
    /// No certificate can be created.
    pub fn certificate(self) -> io::Result<String> {
        let issuer = self.issuer().map_err(io::Error::other)?;
        pem_rfc7468::encode_string("CERTIFICATE", LineEnding::LF, issuer.der()).map_err(io::Error::other)
    }

    fn issuer(self) -> Result<Arc<LabAuthority>, rcgen::Error> {
        static ISSUERS: Mutex<BTreeMap<AuthorityId, Arc<LabAuthority>>> = Mutex::new(BTreeMap::new());
        let mut issuers = ISSUERS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(issuer) = issuers.get(&self) {
            return Ok(Arc::clone(issuer));
        }
        let issuer = Arc::new(if self == self.without_root() {
            CertifiedIssuer::signed_by(self.params()?, new_key()?, &*unknown_authority()?)?
        } else {
            CertifiedIssuer::self_signed(self.params()?, new_key()?)?
        });
        issuers.insert(self, Arc::clone(&issuer));
        Ok(issuer)
    }

    fn params(self) -> Result<CertificateParams, rcgen::Error> {
        const NAME: &str = "fencelab, authority of one run";
        let mut params = match self.0 {
            0 => authority_params(NAME),
            number => authority_params(&format!("{NAME}, {number}")),
        }?;
        params.use_authority_key_identifier_extension = self == self.without_root();
        Ok(params)
    }
}

fn unknown_authority() -> Result<LabAuthority, rcgen::Error> {
    let params = authority_params("fencelab, unknown authority")?;
    CertifiedIssuer::self_signed(params, new_key()?)
}

/// Returns the contents of an authority's certificate.
///
/// # Errors
/// rcgen refuses them.
pub fn authority_params(common_name: &str) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name = name(common_name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn name(text: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, text);
    name
}

/// Returns the certificate of this run's default authority as PEM, for clients that verify servers.
///
/// # Errors
/// No certificate can be created.
pub fn authority_certificate() -> io::Result<String> {
    AuthorityId::default().certificate()
}

/// Returns the contents of a device's certificate.
///
/// # Errors
/// A host is neither a name nor an address.
pub fn device_params(hosts: &[&str], kind: ServerCertificate) -> Result<CertificateParams, rcgen::Error> {
    let names = match kind {
        ServerCertificate::OtherName => vec!["other.invalid", "192.0.2.99"],
        _ => [&["localhost"], hosts].concat(),
    };
    let mut params = CertificateParams::new(Vec::from_iter(names.into_iter().map(str::to_owned)))?;
    if kind == ServerCertificate::Expired {
        params.not_after = rcgen::date_time_ymd(2000, 1, 1);
    }
    params.distinguished_name = name("fencelab, device");
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

/// Returns a chain that is valid for a client that trusts any of the signers. The first signs the certificate, and each
/// further one signs the one before it. Without signers, an unknown authority signs.
///
/// # Errors
/// No certificate can be created.
pub fn sign(
    params: &CertificateParams,
    key: &impl PublicKeyData,
    signers: &BTreeSet<AuthorityId>,
) -> Result<Vec<CertificateDer<'static>>, rcgen::Error> {
    let Some(first) = signers.first() else {
        return Ok(vec![params.signed_by(key, &*unknown_authority()?)?.into()]);
    };

    let mut chain = vec![params.signed_by(key, &**first.issuer()?)?.into()];
    for (signed, signer) in signers.iter().zip(signers.iter().skip(1)) {
        let mut params = signed.params()?;
        params.use_authority_key_identifier_extension = true;
        chain.push(params.signed_by(signed.issuer()?.key(), &**signer.issuer()?)?.into());
    }
    Ok(chain)
}

/// Returns a client configuration that does not verify the server.
///
/// # Errors
/// The library lacks an algorithm.
pub fn unverified_client() -> Result<ClientConfig, Error> {
    let builder = ClientConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let verifier = Arc::new(AcceptAnyCertificate(provider()));
    Ok(builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

/// A verifier that accepts every certificate, even an unparsable one, because BMCs sign their own and never
/// renew them.
#[derive(Debug)]
struct AcceptAnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AcceptAnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.0.signature_verification_algorithms.supported_schemes();
        schemes.extend([SignatureScheme::RSA_PKCS1_SHA1, SignatureScheme::ECDSA_SHA1_Legacy]);
        schemes
    }
}

#[cfg(test)]
mod tests {
    use rustls::NamedGroup;

    use super::*;

    #[test]
    fn the_authority_signs_with_p256() {
        assert_eq!(AuthorityId::default().issuer().unwrap().key().algorithm(), &PKCS_ECDSA_P256_SHA256);
    }

    #[test]
    fn p384_is_the_last_choice_for_the_key_exchange() {
        assert_eq!(provider().kx_groups.last().unwrap().name(), NamedGroup::secp384r1);
    }
}
