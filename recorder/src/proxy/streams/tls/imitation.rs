//! Makes the recorder's certificate. It has the flaws of the device's own, so a client refuses both or neither.

use std::io;

use fencelab_wire::tls::{self, TlsAcceptor};
use rcgen::{
    CertificateParams, CustomExtension, DnType, Issuer, KeyPair, PKCS_RSA_SHA256, PublicKeyData,
    SignatureAlgorithm, SigningKey,
};
use rustls::pki_types::CertificateDer;
use tempfile::NamedTempFile;

use super::device_check::DeviceStanding;
use super::openssl;

const SUBJECT_ALT_NAME: &[u64] = &[2, 5, 29, 17];

/// Returns the recorder's end of TLS. `hosts` are the names and addresses by which a client may reach it.
pub(super) fn acceptor(device: &DeviceStanding, hosts: &[String]) -> io::Result<TlsAcceptor> {
    let hosts = Vec::from_iter(hosts.iter().map(String::as_str));
    let mut params = tls::device_params(&hosts, device.kind()).map_err(io::Error::other)?;
    if let Some(names) = device.names.clone() {
        params.subject_alt_names.clear();
        params
            .custom_extensions
            .extend(names.alternative.map(|it| CustomExtension::from_oid_content(SUBJECT_ALT_NAME, it)));
        if let Some(name) = names.common {
            params.distinguished_name.push(DnType::CommonName, name);
        }
    }
    // RFC 5280 requires this extension, but only strict clients do.
    params.use_authority_key_identifier_extension = !device.is_sloppy;

    let key = tls::new_key().map_err(io::Error::other)?;
    let chain = match device.weak_bits {
        None => tls::sign(&params, &key, &device.signers),
        Some(bits) => sign_weakly(&params, &key, WeakKey::new(bits)?, device),
    };
    tls::acceptor_for_chain(chain.map_err(io::Error::other)?, &key)
}

/// Returns a chain in which an authority with a weak key stands between the certificate and its signers.
fn sign_weakly(
    params: &CertificateParams,
    key: &KeyPair,
    weak: WeakKey,
    device: &DeviceStanding,
) -> Result<Vec<CertificateDer<'static>>, rcgen::Error> {
    let mut link = tls::authority_params("fencelab, as weak as the device")?;
    link.use_authority_key_identifier_extension = true;
    let above = tls::sign(&link, &weak, &device.signers)?;
    let leaf = params.signed_by(key, &Issuer::new(link, weak))?;
    Ok([vec![leaf.into()], above].concat())
}

/// An RSA key that is too short for ring. It signs one certificate, and protects nothing.
struct WeakKey {
    file: NamedTempFile,
    public: Vec<u8>,
}

impl WeakKey {
    fn new(bits: u32) -> io::Result<Self> {
        let file = openssl::file_with(&openssl::output(openssl::command(&format!("genrsa {bits}")))?)?;
        let mut export = openssl::command("rsa -RSAPublicKey_out -outform DER -in");
        export.arg(file.path());
        Ok(Self { public: openssl::output(export)?, file })
    }

    fn signature(&self, message: &[u8]) -> io::Result<Vec<u8>> {
        let message = openssl::file_with(message)?;
        let mut sign = openssl::command("dgst -sha256 -sign");
        sign.args([self.file.path(), message.path()]);
        openssl::output(sign)
    }
}

impl PublicKeyData for WeakKey {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_RSA_SHA256
    }
}

impl SigningKey for WeakKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.signature(message).map_err(|_| rcgen::Error::RemoteKeyError)
    }
}
