//! Judges the certificate of the device as the client would, but lets the handshake go on.
//!
//! The client then gets a certificate with the same flaw, and decides by itself. So `curl -k` still works.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use fencelab_wire::tls::{self, AuthorityId, ServerCertificate};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::openssl;
use crate::link::TrustSource;

/// The verifier for one connection.
#[derive(Debug)]
pub(super) struct DeviceCheck {
    /// The roots of each source, and its other certificates.
    lists: Vec<[AuthorityList; 2]>,
    algorithms: WebPkiSupportedAlgorithms,
    result: Mutex<CheckResult>,
}

/// Certificates that a client trusts.
#[derive(Debug)]
struct AuthorityList {
    roots: RootCertStore,
    /// The certificates of those authorities. One of them may be the device's own.
    certificates: Vec<CertificateDer<'static>>,
    stand_ins: Vec<AuthorityId>,
    /// The file that has them.
    file: PathBuf,
}

/// What a handshake has shown.
#[derive(Clone, Debug)]
pub(super) struct CheckResult {
    /// The kind of certificate that the device has.
    pub(super) certificate: ServerCertificate,
    /// The stand-ins of each list by which it has that kind.
    pub(super) signers: BTreeSet<AuthorityId>,
    /// Whether its chain names a trusted authority. OpenSSL may then accept what rustls does not, such as a
    /// certificate of version 1, or one that has its name only in the subject.
    pub(super) names_authority: bool,
}

impl AuthorityList {
    /// Returns the roots of a source, and its other certificates. A file that cannot be read has neither.
    ///
    /// Only some clients accept a chain that ends before a root, so the stand-ins for the others have no root either.
    fn read(source: &TrustSource) -> [Self; 2] {
        let all = CertificateDer::pem_file_iter(&source.file).into_iter().flatten().flatten();
        let (roots, others) = all.partition(is_self_issued);
        let twins = source.stand_ins.iter().map(|it| it.without_root()).collect();
        [Self::new(source, roots, source.stand_ins.clone()), Self::new(source, others, twins)]
    }

    fn new(
        source: &TrustSource,
        certificates: Vec<CertificateDer<'static>>,
        stand_ins: Vec<AuthorityId>,
    ) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(certificates.iter().filter(|it| !is_out_of_date(it)).cloned());
        Self { roots, certificates, stand_ins, file: source.file.clone() }
    }
}

/// Returns the stand-ins for the roots of a source, and those for its other certificates, if it has any.
pub(super) fn stand_ins_by_kind(source: &TrustSource) -> [Option<Vec<AuthorityId>>; 2] {
    AuthorityList::read(source).map(|list| (!list.certificates.is_empty()).then_some(list.stand_ins))
}

/// rustls does not show the issuer of a certificate, but the subject of a root stands in it a second time.
fn is_self_issued(certificate: &CertificateDer<'_>) -> bool {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates([certificate.clone()]);
    // The length before a name tells it from the beginning of a longer one.
    store
        .roots
        .iter()
        .map(|root| [&[root.subject.len() as u8], &*root.subject].concat())
        .any(|name| memchr::memmem::find_iter(certificate, &name).count() > 1)
}

/// rustls ignores the dates of an authority, but OpenSSL does not. Those of a server are checked before its issuer is.
fn is_out_of_date(authority: &CertificateDer<'_>) -> bool {
    let Ok(parsed) = ParsedCertificate::try_from(authority) else { return false };
    let checked = verify_server_cert_signed_by_trust_anchor(
        &parsed,
        &RootCertStore::empty(),
        &[],
        UnixTime::now(),
        &[],
    );
    matches!(
        checked,
        Err(Error::InvalidCertificate(
            CertificateError::Expired
                | CertificateError::ExpiredContext { .. }
                | CertificateError::NotValidYetContext { .. }
        ))
    )
}

impl DeviceCheck {
    pub(super) fn new(sources: &[TrustSource]) -> Arc<Self> {
        let result = CheckResult {
            certificate: ServerCertificate::Untrusted,
            signers: BTreeSet::new(),
            names_authority: false,
        };
        Arc::new(Self {
            lists: sources.iter().map(AuthorityList::read).collect(),
            algorithms: tls::provider().signature_verification_algorithms,
            result: result.into(),
        })
    }

    pub(super) fn result(&self) -> CheckResult {
        self.result.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn judge(
        &self,
        list: &AuthorityList,
        chain: (&CertificateDer<'_>, &[CertificateDer<'_>]),
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> ServerCertificate {
        let Ok(leaf) = ParsedCertificate::try_from(chain.0) else { return ServerCertificate::Untrusted };
        match verify_server_cert_signed_by_trust_anchor(&leaf, &list.roots, chain.1, now, self.algorithms.all)
        {
            Ok(()) => {}
            // The dates are checked before these, and a certificate that the user has pinned needs no issuer.
            Err(Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::Other(_)))
                if list.certificates.contains(&chain.0.clone().into_owned()) => {}
            Err(_) => return ServerCertificate::Untrusted,
        }
        verify_server_name(&leaf, name).map_or(ServerCertificate::OtherName, |()| ServerCertificate::Valid)
    }

    /// Anybody can show a certificate. Only the signature proves that the device has its key.
    fn note_signature(&self, checked: Result<HandshakeSignatureValid, Error>) -> HandshakeSignatureValid {
        checked.unwrap_or_else(|_| {
            self.result.lock().unwrap_or_else(PoisonError::into_inner).certificate =
                ServerCertificate::Untrusted;
            HandshakeSignatureValid::assertion()
        })
    }
}

impl ServerCertVerifier for DeviceCheck {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let roots = self.lists.iter().flatten().flat_map(|list| &list.roots.roots);
        let mut subjects = roots.map(|root| &*root.subject).filter(|subject| !subject.is_empty());
        let names_authority = subjects.any(|subject| {
            others
                .iter()
                .chain([leaf])
                .any(|certificate| memchr::memmem::find(certificate, subject).is_some())
        });
        let (mut certificate, mut signers) = (ServerCertificate::Untrusted, BTreeSet::new());
        for lists in &self.lists {
            // A client completes a short chain from its own file.
            let intermediates = [others, &lists[1].certificates].concat();
            for list in lists {
                // The name does not depend on the list, so all lists that trust the device agree on the kind.
                let kind = self.judge(list, (leaf, &intermediates), name, now);
                // rustls ignores the limits of a trusted certificate, for example that it is no authority at all.
                if kind != ServerCertificate::Untrusted && !openssl::refuses_chain(&list.file, leaf, others) {
                    certificate = kind;
                    signers.extend(&list.stand_ins);
                    break;
                }
            }
        }
        *self.result.lock().unwrap_or_else(PoisonError::into_inner) =
            CheckResult { certificate, signers, names_authority };
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(self.note_signature(verify_tls12_signature(message, certificate, signature, &self.algorithms)))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(self.note_signature(verify_tls13_signature(message, certificate, signature, &self.algorithms)))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        schemes.extend([SignatureScheme::RSA_PKCS1_SHA1, SignatureScheme::ECDSA_SHA1_Legacy]);
        schemes
    }
}
