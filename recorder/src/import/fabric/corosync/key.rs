//! Decrypts packets of knet with the key of their cluster.
//!
//! A packet is an IV, the ciphertext of AES-CBC with PKCS #7 padding, and an HMAC of both. It names neither
//! its cipher nor its hash, so all that corosync offers are tried.

use std::cell::Cell;
use std::io::{self, Read};

use aes::cipher::{Array, BlockModeDecrypt, KeyIvInit};
use aes::{Aes128, Aes192, Aes256};
use cbc::Decryptor;
use fencelab_wire::Secret;
use fencelab_wire::corosync::Knet;
use hmac::{Hmac, KeyInit, Mac};
use md5::Md5;
use sha1::Sha1;
use sha2::{Sha256, Sha384, Sha512};

/// The limits of knet. corosync ignores the rest of a longer file.
const KEY_BYTES_MIN: usize = 128;
const KEY_BYTES_MAX: u64 = 4096;

type Verifier = for<'a> fn(&[u8], &'a [u8]) -> Option<&'a [u8]>;

const HASHES: [Verifier; 5] = [
    verify::<Hmac<Sha256>>,
    verify::<Hmac<Sha1>>,
    verify::<Hmac<Sha512>>,
    verify::<Hmac<Sha384>>,
    verify::<Hmac<Md5>>,
];

/// The contents of corosync's `authkey`.
#[derive(Clone, Debug)]
pub struct ClusterKey {
    secret: Secret,
    /// The index of the hash that fitted last, which is tried first.
    last_hash: Cell<usize>,
}

impl ClusterKey {
    /// Reads a key as corosync does.
    ///
    /// # Errors
    /// The source cannot be read, or is too short for a key.
    pub fn read(source: impl Read) -> io::Result<Self> {
        let mut bytes = Vec::new();
        let length = source.take(KEY_BYTES_MAX).read_to_end(&mut bytes)?;
        if length < KEY_BYTES_MIN {
            return Err(io::Error::other(format!(
                "it has {length} bytes, but a corosync key has at least {KEY_BYTES_MIN}; the key is \
                 usually /etc/corosync/authkey"
            )));
        }
        Ok(Self { secret: Secret::new(bytes), last_hash: Cell::new(0) })
    }

    /// Returns the plain packet, if this is a whole packet that was signed and encrypted with the key.
    pub(super) fn open(&self, packet: &[u8]) -> Option<Vec<u8>> {
        let key = self.secret.expose();
        let hashes = HASHES.iter().enumerate().cycle().skip(self.last_hash.get());
        let (hash, signed) =
            hashes.take(HASHES.len()).find_map(|(index, verify)| Some((index, verify(key, packet)?)))?;
        self.last_hash.set(hash);

        decrypt::<Decryptor<Aes256>>(key, signed)
            .or_else(|| decrypt::<Decryptor<Aes128>>(key, signed))
            .or_else(|| decrypt::<Decryptor<Aes192>>(key, signed))
    }
}

/// Returns the packet without its HMAC, if that is right.
fn verify<'a, M: Mac + KeyInit>(key: &[u8], packet: &'a [u8]) -> Option<&'a [u8]> {
    let (signed, code) = packet.split_at(packet.len().checked_sub(M::output_size())?);
    M::new_from_slice(key).ok()?.chain_update(signed).verify_slice(code).ok()?;
    Some(signed)
}

/// Returns the plain text, if this cipher makes a packet of knet of it.
fn decrypt<D: BlockModeDecrypt + KeyIvInit>(key: &[u8], signed: &[u8]) -> Option<Vec<u8>> {
    let (iv, text) = signed.split_at_checked(D::iv_size())?;
    let mut plain = text.to_vec();
    let (blocks, []) = Array::slice_as_chunks_mut(&mut plain) else { return None };
    D::new_from_slices(key.get(..D::key_size())?, iv).ok()?.decrypt_blocks(blocks);

    let pad = *plain.last()?;
    let length = plain.len().checked_sub(pad.into())?;
    let is_padded = pad > 0 && plain.drain(length..).all(|byte| byte == pad);
    (is_padded && Knet::is_recognised(&plain)).then_some(plain)
}
