//! Checks the certificate of a device against the trust store of this machine.
//!
//! Most devices sign their own certificate, and an operator adds it to the store. OpenSSL then accepts it even if it is marked
//! as an authority, or has its name only in the subject. rustls does neither, so these two cases are added here, and only for
//! a certificate that is itself in the store.

use std::sync::Arc;

use fencelab_wire::tls;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_name,
    },
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::ParsedCertificate,
};

/// The DER of the object identifier of `commonName` (RFC 5280, appendix A.1).
const COMMON_NAME: [u8; 5] = [0x06, 0x03, 0x55, 0x04, 0x03];
/// The tags of `UTF8String`, `PrintableString` and `IA5String`.
const STRING_TAGS: [u8; 3] = [0x0c, 0x13, 0x16];

/// Returns the configuration of a TLS client that checks certificates as the built-in agents do.
///
/// # Errors
/// If this machine's trust store has no usable certificate.
pub fn checking_client() -> Result<ClientConfig, Error> {
    let verifier = StoreVerifier::new(rustls_native_certs::load_native_certs().certs)?;
    let builder =
        ClientConfig::builder_with_provider(tls::provider()).with_safe_default_protocol_versions()?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth())
}

#[derive(Debug)]
struct StoreVerifier {
    chains: Arc<WebPkiServerVerifier>,
    store: Vec<CertificateDer<'static>>,
}

impl StoreVerifier {
    fn new(store: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(store.iter().cloned());
        let chains = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), tls::provider()).build();
        // With an empty store nobody is trusted.
        Ok(Self { chains: chains.map_err(|_| CertificateError::UnknownIssuer)?, store })
    }
}

impl ServerCertVerifier for StoreVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let is_stored = self.store.iter().any(|stored| stored.as_ref() == certificate.as_ref());
        let result = match self.chains.verify_server_cert(certificate, intermediates, name, ocsp, now) {
            // rustls has no variant for this error. It is raised after the dates have been checked, and before the name is.
            Err(Error::InvalidCertificate(CertificateError::Other(why)))
                if why.to_string() == "CaUsedAsEndEntity" =>
            {
                if !is_stored {
                    return Err(CertificateError::UnknownIssuer.into());
                }
                verify_server_name(&ParsedCertificate::try_from(certificate)?, name)
            }
            result => result.map(drop),
        };
        match result {
            // A stored certificate without any alternative name may have the name in its subject.
            Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                presented, ..
            })) if is_stored && presented.is_empty() && has_common_name(certificate, &name.to_str()) => {
                Ok(ServerCertVerified::assertion())
            }
            result => result.map(|()| ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}

/// Returns whether the subject has this common name. A search for its encoding is enough, because the certificate is trusted.
fn has_common_name(certificate: &CertificateDer<'_>, name: &str) -> bool {
    let mut parsed = RootCertStore::empty();
    // DER encodes only a length below 0x80 in a single byte.
    let (Ok(()), Ok(length @ ..0x80)) = (parsed.add(certificate.clone()), u8::try_from(name.len())) else {
        return false;
    };
    STRING_TAGS.into_iter().any(|tag| {
        let head = [&COMMON_NAME[..], &[tag, length]].concat();
        let mut windows = parsed.roots.iter().flat_map(|root| root.subject.windows(head.len() + name.len()));
        windows.any(|window| {
            window.strip_prefix(&head[..]).is_some_and(|text| text.eq_ignore_ascii_case(name.as_bytes()))
        })
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::pki_types::pem::PemObject;

    use super::*;

    /// Self-signed certificates from `openssl req -x509 -subj /CN=bmc`, which marks them as authorities.
    const BY_SUBJECT: &str = include_str!("../../tests/certificates/subject.pem");
    /// It has the alternative names `other` and 127.0.0.1.
    const BY_ALTERNATIVE: &str = include_str!("../../tests/certificates/alternative.pem");

    /// Both are valid from 2026 to 2036.
    fn is_accepted(shown: &str, stored: &str, name: &str, year: u64) -> bool {
        let parse = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let now = UnixTime::since_unix_epoch(Duration::from_secs((year - 1970) * 365 * 86_400));
        let verifier = StoreVerifier::new(vec![parse(stored)]).unwrap();
        verifier.verify_server_cert(&parse(shown), &[], &name.try_into().unwrap(), &[], now).is_ok()
    }

    #[test]
    fn a_stored_certificate_is_accepted_for_its_own_names() {
        assert!(is_accepted(BY_SUBJECT, BY_SUBJECT, "BMC", 2030));
        assert!(is_accepted(BY_ALTERNATIVE, BY_ALTERNATIVE, "127.0.0.1", 2030));
        assert!(!is_accepted(BY_SUBJECT, BY_SUBJECT, "bm", 2030));
        assert!(!is_accepted(BY_ALTERNATIVE, BY_ALTERNATIVE, "bmc", 2030), "alternative names come first");
    }

    #[test]
    fn it_must_be_valid_and_the_very_same() {
        assert!(!is_accepted(BY_SUBJECT, BY_SUBJECT, "bmc", 2020));
        assert!(!is_accepted(BY_SUBJECT, BY_SUBJECT, "bmc", 2040));
        assert!(!is_accepted(BY_SUBJECT, BY_ALTERNATIVE, "bmc", 2030));
        assert!(!is_accepted(BY_ALTERNATIVE, BY_SUBJECT, "other", 2030));
    }
}
