//! Makes the certificate that a played device shows.

use pem_rfc7468::{LineEnding, encode_string};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, KeyPair, KeyUsagePurpose};

/// The whole subject of the certificate.
pub(super) const COMMON_NAME: &str = "test device";

/// Returns a new key and its self-signed certificate as PEM. It is valid for loopback and for `hosts`.
pub(super) fn for_hosts(hosts: &[String]) -> anyhow::Result<String> {
    let loopback = ["localhost", "127.0.0.1", "::1"].map(String::from);
    let mut params = CertificateParams::new([loopback.as_slice(), hosts].concat())?;
    params.distinguished_name.push(DnType::CommonName, COMMON_NAME);
    // The agent gets the same file as its list of authorities.
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyCertSign];
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let certificate = params.self_signed(&key)?;
    Ok(encode_string("PRIVATE KEY", LineEnding::LF, &key.serialize_der())?
        + &encode_string("CERTIFICATE", LineEnding::LF, certificate.der())?)
}
