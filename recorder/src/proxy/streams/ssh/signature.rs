//! Signatures of hosts and users, in their form on the wire (RFC 4253, 6.6).

use std::io;

use russh::keys::signature::{Signer, Verifier};
use russh::keys::ssh_encoding::{Decode, Decoder, Encode};
use russh::keys::ssh_key::Signature;
use russh::keys::{Algorithm, PrivateKey, PublicKey};

use super::message::invalid;

/// Signs `data`. The algorithm chooses the hash function of an RSA key.
pub(super) fn sign(key: &PrivateKey, algorithm: &str, data: &[u8]) -> io::Result<Vec<u8>> {
    let signature: Result<Signature, _> = match (key.key_data().rsa(), Algorithm::new(algorithm)) {
        (Some(pair), Ok(Algorithm::Rsa { hash })) => (pair, hash).try_sign(data),
        _ => key.key_data().try_sign(data),
    };
    signature.map_err(io::Error::other)?.encode_vec().map_err(io::Error::other)
}

/// Checks that the owner of `key` has signed `data`.
pub(super) fn verify(key: &[u8], data: &[u8], signature: &[u8]) -> io::Result<()> {
    let key = PublicKey::from_bytes(key)
        .map_err(|error| invalid(format!("the host key cannot be read: {error}")))?;
    let verified = Decoder::from_bytes(signature)
        .ok()
        .and_then(|mut decoder| Signature::decode(&mut decoder).ok())
        .and_then(|decoded| Verifier::verify(&key, data, &decoded).ok());
    verified.ok_or_else(|| invalid("the host's signature is invalid"))
}

/// Returns the public half of a key.
pub(super) fn public(key: &PrivateKey) -> io::Result<Vec<u8>> {
    key.public_key().to_bytes().map_err(io::Error::other)
}
