//! Judges the certificate of the device as the client would, with `openssl verify`.
//!
//! The handshake goes on in any case. The client then gets a certificate with the same flaws, and decides by itself. So
//! `curl -k` still works.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use fencelab_wire::tls::{self, AuthorityId, ServerCertificate};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use x509_cert::der::Decode;
use x509_cert::der::oid::AssociatedOid;
use x509_cert::ext::pkix::SubjectAltName;

use super::openssl::{self, CertificateChain};
use crate::link::TrustSource;

/// The rules of clients that refuse RSA keys below 2,048 bits, and of those that refuse them below 1,024 bits. Both
/// refuse SHA-1. Each comes with the size of a key that breaks the rule.
const SECURITY_LEVELS: [(&str, u32); 2] = [("-auth_level 2", 1024), ("-auth_level 1", 768)];
/// The rule of Python from 3.13 on.
const STRICT_FORM: &str = "-x509_strict";

/// What the client's authorities say about the device.
#[derive(Clone, Debug, Default)]
pub(super) struct DeviceStanding {
    /// The stand-ins of each list that trusts the device.
    pub(super) signers: BTreeSet<AuthorityId>,
    /// Whether a list has this very certificate.
    pub(super) is_listed: bool,
    /// Whether the certificate is for the device's name or address.
    pub(super) is_named: bool,
    /// The names that the recorder's certificate copies. Without them, it is for the recorder's addresses.
    pub(super) names: Option<CertifiedNames>,
    /// The size of an RSA key that is as weak as the weakest part of the chain or the handshake, if some clients refuse that part.
    pub(super) weak_bits: Option<u32>,
    /// Whether the chain breaks a formal rule of RFC 5280.
    pub(super) is_sloppy: bool,
}

/// The names in a certificate. Clients disagree about which of them count.
#[derive(Clone, Debug)]
pub(super) struct CertifiedNames {
    pub(super) common: Option<String>,
    /// The encoded alternative names.
    pub(super) alternative: Option<Vec<u8>>,
}

impl CertifiedNames {
    fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let certificate = x509_cert::Certificate::from_der(certificate).ok()?;
        let content = certificate.tbs_certificate();
        let alternative =
            content.extensions().into_iter().flatten().find(|it| it.extn_id == SubjectAltName::OID);
        Some(Self {
            common: content.subject().common_name().ok()?.map(String::from),
            alternative: alternative.map(|it| it.extn_value.as_bytes().to_vec()),
        })
    }
}

impl DeviceStanding {
    /// Judges a chain by each list of authorities. It fails if that needs `openssl`, and the program cannot be run.
    pub(super) fn of(chain: &[CertificateDer<'_>], host: &str, sources: &[TrustSource]) -> io::Result<Self> {
        let mut this = Self { names: chain.first().and_then(CertifiedNames::of), ..Self::default() };
        let file = openssl::pem_file(chain)?;
        let is_leaf = |known: &CertificateDer<'_>| chain.first() == Some(known);
        this.is_listed = sources.iter().any(|source| read_authorities(&source.file).iter().any(is_leaf));
        for source in sources.iter().filter(|source| may_know(&source.file, chain)) {
            this.judge_by(source, file.path(), host)?;
        }
        Ok(this)
    }

    fn judge_by(&mut self, source: &TrustSource, chain: &Path, host: &str) -> io::Result<()> {
        let passes = |rules: &str| openssl::verify(&source.file, chain, rules.split(' '));
        let name = [if host.parse::<IpAddr>().is_ok() { "-verify_ip" } else { "-verify_hostname" }, host];

        // Each call reads the whole list, so the usual case gets one call for all rules.
        let all_rules = SECURITY_LEVELS[0].0.split(' ').chain([STRICT_FORM]).chain(name);
        if openssl::verify(&source.file, chain, all_rules)? {
            self.signers.extend(&source.stand_ins);
            self.is_named = true;
            return Ok(());
        }
        if !passes("-partial_chain")? {
            return Ok(());
        }

        // Only some clients accept a chain that ends before a root. Then the recorder's chain has no root either.
        let has_root = openssl::verify(&source.file, chain, [])?;
        self.signers.extend(source.stand_ins.iter().map(|it| if has_root { *it } else { it.without_root() }));
        // curl also takes an address in the common name.
        self.is_named = self
            .names
            .as_ref()
            .is_some_and(|it| it.alternative.is_none() && it.common.as_deref() == Some(host))
            || openssl::verify(&source.file, chain, ["-partial_chain"].into_iter().chain(name))?;
        self.is_sloppy |= !passes(&format!("-partial_chain {STRICT_FORM}"))?;
        for (level, bits) in SECURITY_LEVELS {
            if passes(&format!("-partial_chain {level}"))? {
                break;
            }
            self.weak_bits = Some(bits.min(self.weak_bits.unwrap_or(bits)));
        }
        Ok(())
    }

    /// Drops the device's names, for a client that connects to the recorder's own address. Only some clients accept an
    /// address in the common name, so the recorder's address goes there if the device's is there.
    pub(super) fn move_to(&mut self, recorder: IpAddr) {
        let is_address = |name: &String| name.parse::<IpAddr>().is_ok();
        let names = self.names.take().filter(|it| self.is_named && it.alternative.is_none());
        if names.and_then(|it| it.common).as_ref().is_some_and(is_address) {
            self.names = Some(CertifiedNames { common: Some(recorder.to_string()), alternative: None });
        }
    }

    pub(super) fn kind(&self) -> ServerCertificate {
        match (self.signers.is_empty(), self.is_named) {
            (true, _) => ServerCertificate::Untrusted,
            (false, true) => ServerCertificate::Valid,
            (false, false) => ServerCertificate::OtherName,
        }
    }
}

/// Returns the certificates in a list of authorities that can be read.
pub(super) fn read_authorities(file: &Path) -> CertificateChain {
    let is_readable = |it: &CertificateDer<'static>| RootCertStore::empty().add(it.clone()).is_ok();
    CertificateDer::pem_file_iter(file).into_iter().flatten().flatten().filter(is_readable).collect()
}

/// Returns whether a chain mentions the subject of an authority in a list. Most devices sign their own certificate, and
/// recording them then needs no `openssl`.
fn may_know(authorities: &Path, chain: &[CertificateDer<'_>]) -> bool {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(read_authorities(authorities));
    store.roots.iter().any(|root| chain.iter().any(|it| memchr::memmem::find(it, &root.subject).is_some()))
}

/// A verifier that lets one handshake succeed, and notes what the device has shown.
#[derive(Debug)]
pub(super) struct ChainObserver {
    algorithms: WebPkiSupportedAlgorithms,
    shown: Mutex<ShownChain>,
}

/// The certificates that a device has shown.
#[derive(Clone, Debug, Default)]
pub(super) struct ShownChain {
    pub(super) certificates: CertificateChain,
    /// Anybody can show a certificate. Only a signature proves that the device has its key. rustls cannot check the
    /// signature of a short key, or of a certificate of version 1.
    pub(super) has_proved_key: bool,
}

impl ChainObserver {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            algorithms: tls::provider().signature_verification_algorithms,
            shown: Mutex::default(),
        })
    }

    pub(super) fn shown(&self) -> ShownChain {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn note_signature(&self, is_valid: bool) -> HandshakeSignatureValid {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner).has_proved_key = is_valid;
        HandshakeSignatureValid::assertion()
    }
}

impl ServerCertVerifier for ChainObserver {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificates = [leaf].into_iter().chain(others).map(|it| it.clone().into_owned()).collect();
        *self.shown.lock().unwrap_or_else(PoisonError::into_inner) =
            ShownChain { certificates, has_proved_key: false };
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(self.note_signature(
            verify_tls12_signature(message, certificate, signature, &self.algorithms).is_ok(),
        ))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(self.note_signature(
            verify_tls13_signature(message, certificate, signature, &self.algorithms).is_ok(),
        ))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        schemes.extend([SignatureScheme::RSA_PKCS1_SHA1, SignatureScheme::ECDSA_SHA1_Legacy]);
        schemes
    }
}
