//! Certificates as qnetd uses them: one authority signs those of the arbiter and of all clusters.
//!
//! They have no alternative names, so the common name identifies the peer.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    CertificateError, ClientConfig, ClientConnection, Connection, DigitallySignedStruct, RootCertStore,
    ServerConfig, ServerConnection, SignatureScheme,
};

use super::server_name::CIPHER_SUITES;

/// The common name that corosync-qdevice expects of its arbiter.
const ARBITER_NAME: &str = "Qnetd Server";

/// An error in a PEM file. No message quotes the file, because it holds a key.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CredentialsError {
    #[error("it has no private key in PEM without a password")]
    NoKey,
    #[error("a certificate in it is not valid PEM")]
    BadCertificate,
    #[error("it has no certificate for its private key")]
    NoCertificate,
    #[error("it lacks the certificate of the authority")]
    NoAuthority(#[from] VerifierBuilderError),
    #[error("its certificate must have the common name {expected:?}, not {found:?}")]
    WrongName { expected: String, found: String },
    #[error("its key or a certificate cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
}

/// The key and certificate of a node or an arbiter, and the authority that it trusts.
#[derive(Clone)]
pub struct TlsCredentials(TlsSide);

/// The TLS configuration of a node, which is the client, or of an arbiter, which is the server.
#[derive(Clone)]
enum TlsSide {
    Node(Arc<ClientConfig>),
    Arbiter(Arc<ServerConfig>),
}

impl TlsCredentials {
    /// Reads the PEM file of a cluster.
    ///
    /// # Errors
    /// It lacks the key, the certificate with the name of the cluster, or the authority.
    pub fn for_node(pem: &[u8], cluster: &str) -> Result<Self, CredentialsError> {
        let (identity, authorities) = read_bundle(pem, cluster)?;
        let provider = provider();
        let verifier =
            ArbiterVerifier { authorities, algorithms: provider.signature_verification_algorithms };
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(identity);
        config.resumption = Resumption::disabled();
        Ok(Self(TlsSide::Node(Arc::new(config))))
    }

    /// Reads the PEM file of an arbiter, which then asks every node for its certificate.
    ///
    /// # Errors
    /// It lacks the key, the certificate with the name `Qnetd Server`, or the authority.
    pub fn for_arbiter(pem: &[u8]) -> Result<Self, CredentialsError> {
        let (identity, authorities) = read_bundle(pem, ARBITER_NAME)?;
        let provider = Arc::new(CryptoProvider {
            cipher_suites: CIPHER_SUITES.clone(),
            ..Arc::unwrap_or_clone(provider())
        });
        let verifier =
            WebPkiClientVerifier::builder_with_provider(Arc::new(authorities), provider.clone()).build()?;
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(identity);
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(Self(TlsSide::Arbiter(Arc::new(config))))
    }

    /// Returns this side of a new connection, for [`super::QnetChannel::start_tls`].
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn connection(&self) -> Result<Connection, rustls::Error> {
        Ok(match &self.0 {
            // The verifier does not use this name, and an address is not sent to the server.
            TlsSide::Node(config) => {
                ClientConnection::new(config.clone(), ServerName::from(std::net::Ipv4Addr::UNSPECIFIED))?
                    .into()
            }
            TlsSide::Arbiter(config) => ServerConnection::new(config.clone())?.into(),
        })
    }
}

fn provider() -> Arc<CryptoProvider> {
    #[expect(
        deprecated,
        reason = "it lacks post-quantum algorithms, which the certificates of qnetd do not use either"
    )]
    Arc::new(ring::default_provider())
}

/// Returns the key with its certificate, and all other certificates as authorities. Their order does not matter.
fn read_bundle(pem: &[u8], name: &str) -> Result<(Arc<SingleCertAndKey>, RootCertStore), CredentialsError> {
    let key = PrivateKeyDer::from_pem_slice(pem).map_err(|_| CredentialsError::NoKey)?;
    let key = provider().key_provider.load_private_key(key)?;
    let mut identity = None;
    let mut authorities = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate = certificate.map_err(|_| CredentialsError::BadCertificate)?;
        let pair = CertifiedKey::new(vec![certificate.clone()], key.clone());
        // A certificate that does not belong to our key is that of an authority.
        if pair.keys_match().is_err() {
            authorities.add(certificate)?;
        } else if has_name(&certificate, name) {
            identity = Some(pair);
        } else {
            let found = common_name(&certificate).unwrap_or_default().to_owned();
            return Err(CredentialsError::WrongName { expected: name.to_owned(), found });
        }
    }
    let identity = identity.ok_or(CredentialsError::NoCertificate)?;
    if authorities.is_empty() {
        return Err(VerifierBuilderError::NoRootAnchors.into());
    }
    Ok((Arc::new(identity.into()), authorities))
}

/// Returns the tag and the content of each DER value in a row.
fn der_values(mut bytes: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        // A length below 128 follows the tag directly. Otherwise 0x81 or 0x82 announces a length of one or two bytes.
        let (size, rest) = match bytes {
            [_, 0x81, size, rest @ ..] => (usize::from(*size), rest),
            [_, 0x82, high, low, rest @ ..] => (usize::from(u16::from_be_bytes([*high, *low])), rest),
            [_, size @ 0..=0x7f, rest @ ..] => (usize::from(*size), rest),
            _ => return None,
        };
        let tag = bytes[0];
        let content = rest.get(..size)?;
        bytes = &rest[size..];
        Some((tag, content))
    })
}

/// Returns the common name of a certificate's subject, if there is exactly one (RFC 5280 §4.1).
pub(super) fn common_name(certificate: &[u8]) -> Option<&str> {
    const SEQUENCE: u8 = 0x30;
    // The tag of an object identifier, and the value 2.5.4.3.
    const COMMON_NAME: (u8, &[u8]) = (0x06, &[0x55, 0x04, 0x03]);
    let (_, content) = der_values(certificate).next()?;
    let (_, signed) = der_values(content).next()?;
    // The sequences before the subject are the algorithm, the issuer and the validity.
    let (_, subject) = der_values(signed).filter(|(tag, _)| *tag == SEQUENCE).nth(3)?;
    // The subject is a list of sets of attributes, and each attribute is an object identifier and a value.
    let attributes = der_values(subject).flat_map(|(_, set)| der_values(set));
    let mut names = attributes.filter_map(|(_, attribute)| {
        let mut parts = der_values(attribute);
        if parts.next()? == COMMON_NAME { parts.next() } else { None }
    });
    let (_, name) = names.next()?;
    if names.next().is_some() {
        return None;
    }
    str::from_utf8(name).ok()
}

fn has_name(certificate: &[u8], name: &str) -> bool {
    common_name(certificate).is_some_and(|found| found.eq_ignore_ascii_case(name))
}

/// A verifier that checks an arbiter's certificate as rustls does, but compares the common name instead of
/// the host name.
#[derive(Debug)]
struct ArbiterVerifier {
    authorities: RootCertStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for ArbiterVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.authorities,
            intermediates,
            now,
            self.algorithms.all,
        )?;
        if !has_name(certificate, ARBITER_NAME) {
            return Err(CertificateError::NotValidForName.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, DistinguishedName, DnType, IsCa, Issuer, KeyPair};

    use super::*;
    use crate::qnet::{ChannelError, Message, MessageBody, QnetChannel};

    fn pem(label: &str, der: &[u8]) -> String {
        pem_rfc7468::encode_string(label, pem_rfc7468::LineEnding::LF, der).unwrap()
    }

    fn named(name: &str) -> CertificateParams {
        let mut parameters = CertificateParams::default();
        parameters.distinguished_name = DistinguishedName::new();
        parameters.distinguished_name.push(DnType::OrganizationName, "Qnetd Server");
        parameters.distinguished_name.push(DnType::CommonName, name);
        parameters
    }

    /// A certificate authority for tests.
    struct TestAuthority {
        issuer: Issuer<'static, KeyPair>,
        certificate: String,
    }

    impl TestAuthority {
        fn new() -> Self {
            let mut parameters = named("QNet CA");
            let key = KeyPair::generate().unwrap();
            parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
            let certificate = pem("CERTIFICATE", parameters.self_signed(&key).unwrap().der());
            Self { issuer: Issuer::new(parameters, key), certificate }
        }

        /// Returns a new key and its certificate.
        fn sign(&self, parameters: &CertificateParams) -> [String; 2] {
            let key = KeyPair::generate().unwrap();
            let certificate = parameters.signed_by(&key, &self.issuer).unwrap();
            [pem("PRIVATE KEY", &key.serialize_der()), pem("CERTIFICATE", certificate.der())]
        }

        fn bundle(&self, signer: &Self, parameters: &CertificateParams) -> Vec<u8> {
            (self.certificate.clone() + &signer.sign(parameters).concat()).into_bytes()
        }
    }

    /// Sends one message from a node to an arbiter, and returns the name under which it arrives.
    fn exchange(node: &TlsCredentials, arbiter: &TlsCredentials) -> Result<Option<String>, ChannelError> {
        let message = |body| Message { sequence: Some(1), body };
        let mut client = QnetChannel::default();
        let mut server = QnetChannel::default();
        client.send(&message(MessageBody::StartTls))?;
        client.start_tls(node.connection()?)?;
        client.send(&message(MessageBody::Echo))?;
        server.handle_bytes(&std::mem::take(&mut client.unsent))?;
        assert_eq!(server.receive()?, Some(message(MessageBody::StartTls)));
        server.start_tls(arbiter.connection()?)?;
        assert_eq!(server.peer_name(), None);
        client.handle_bytes(&std::mem::take(&mut server.unsent))?;
        server.handle_bytes(&client.unsent)?;
        assert_eq!(server.receive()?, Some(message(MessageBody::Echo)));
        Ok(server.peer_name())
    }

    #[test]
    fn both_sides_need_a_valid_certificate_of_the_authority() {
        let ours = TestAuthority::new();
        let other = TestAuthority::new();
        let lab = named("lab");
        let server = named(ARBITER_NAME);
        let mut expired = named("lab");
        expired.not_after = rcgen::date_time_ymd(2000, 1, 1);
        for (node_signer, node, arbiter_signer, expected) in [
            (&ours, &lab, &ours, Ok("lab")),
            (&other, &lab, &ours, Err("BadSignature")),
            (&ours, &lab, &other, Err("BadSignature")),
            (&ours, &expired, &ours, Err("expired")),
        ] {
            let node = TlsCredentials::for_node(&ours.bundle(node_signer, node), "lab").unwrap();
            let arbiter = TlsCredentials::for_arbiter(&ours.bundle(arbiter_signer, &server)).unwrap();
            match (exchange(&node, &arbiter), expected) {
                (Ok(name), Ok(expected)) => assert_eq!(name.as_deref(), Some(expected)),
                (Err(error), Err(words)) => assert!(error.to_string().contains(words), "{error}"),
                (result, _) => panic!("{result:?} instead of {expected:?}"),
            }
        }
    }

    #[test]
    fn the_certificate_of_a_cluster_does_not_pass_for_that_of_the_arbiter() {
        let authority = TestAuthority::new();
        let (_, authorities) = read_bundle(&authority.bundle(&authority, &named("lab")), "lab").unwrap();
        let verifier =
            ArbiterVerifier { authorities, algorithms: provider().signature_verification_algorithms };
        for (name, is_accepted) in [(ARBITER_NAME, true), ("lab", false)] {
            let [_, certificate] = authority.sign(&named(name));
            let certificate = CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap();
            let host = ServerName::try_from("lab").unwrap();
            assert_eq!(
                verifier.verify_server_cert(&certificate, &[], &host, &[], UnixTime::now()).is_ok(),
                is_accepted
            );
        }
    }

    #[test]
    fn clear_text_after_the_start_of_tls_is_refused() {
        let authority = TestAuthority::new();
        let arbiter =
            TlsCredentials::for_arbiter(&authority.bundle(&authority, &named(ARBITER_NAME))).unwrap();
        let mut channel = QnetChannel::default();
        channel.handle_bytes(&Message { sequence: None, body: MessageBody::Echo }.encode()).unwrap();
        assert!(matches!(channel.start_tls(arbiter.connection().unwrap()), Err(ChannelError::Tls(_))));
        assert_eq!(channel.receive(), Ok(None));
    }

    #[test]
    fn an_incomplete_file_is_refused_at_once() {
        let authority = TestAuthority::new();
        let [key, own] = authority.sign(&named("lab"));
        let [_, foreign] = authority.sign(&named("lab"));
        for (parts, cluster, words) in [
            (&[&own, &authority.certificate][..], "lab", "no private key"),
            (&[&key, &foreign, &authority.certificate], "lab", "no certificate for its private key"),
            (&[&key, &own], "lab", "lacks the certificate of the authority"),
            (&[&key, &own, &authority.certificate], "shop", "the common name \"shop\", not \"lab\""),
        ] {
            let text: String = parts.iter().map(|part| part.as_str()).collect();
            let error = TlsCredentials::for_node(text.as_bytes(), cluster).err().unwrap().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
