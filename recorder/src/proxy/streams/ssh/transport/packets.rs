//! The binary packets of one direction, with their encryption (RFC 4253, 6).

use std::io;

use ring::aead::chacha20_poly1305_openssh::{OpeningKey, SealingKey};
use ring::aead::{AES_128_GCM, AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hmac::{self, HMAC_SHA1_FOR_LEGACY_USE_ONLY as HMAC_SHA1, HMAC_SHA256, HMAC_SHA512};
use ssh_cipher::Cipher;
use ssh_cipher::block_cipher::{Aes, Tdes};
use ssh_cipher::cipher::{Array, BlockModeDecrypt, BlockModeEncrypt};

use super::super::message::{SshMessage, invalid};
use super::agreement::random;

pub(super) static CIPHERS: &[(&str, Cipher)] = &[
    ("chacha20-poly1305@openssh.com", Cipher::ChaCha20Poly1305),
    ("aes256-gcm@openssh.com", Cipher::Aes256Gcm),
    ("aes128-gcm@openssh.com", Cipher::Aes128Gcm),
    ("aes256-ctr", Cipher::Aes256Ctr),
    ("aes192-ctr", Cipher::Aes192Ctr),
    ("aes128-ctr", Cipher::Aes128Ctr),
    ("aes256-cbc", Cipher::Aes256Cbc),
    ("aes192-cbc", Cipher::Aes192Cbc),
    ("aes128-cbc", Cipher::Aes128Cbc),
    ("3des-cbc", Cipher::TdesCbc),
];

/// A message authentication code, and whether it is computed after the encryption.
pub(super) type MacAlgorithm = (&'static hmac::Algorithm, bool);

pub(super) static MACS: &[(&str, MacAlgorithm)] = &[
    ("hmac-sha2-512-etm@openssh.com", (&HMAC_SHA512, true)),
    ("hmac-sha2-256-etm@openssh.com", (&HMAC_SHA256, true)),
    ("hmac-sha2-512", (&HMAC_SHA512, false)),
    ("hmac-sha2-256", (&HMAC_SHA256, false)),
    ("hmac-sha1-etm@openssh.com", (&HMAC_SHA1, true)),
    ("hmac-sha1", (&HMAC_SHA1, false)),
];

/// The size of the largest packet, as in OpenSSH.
const PACKET_MAX: usize = 256 << 10;
/// The size of the field that holds the length of a packet.
const LENGTH: usize = 4;
/// The size of the tag of an authenticating cipher.
const TAG: usize = 16;

/// Key material that is long enough for every algorithm.
pub(super) type KeyMaterial = [u8; 64];
/// A function that encrypts or decrypts the next blocks.
type BlockCipherFn = Box<dyn FnMut(&mut [u8]) + Send>;

/// The cipher and the MAC that protect packets, with their state.
#[derive(Default)]
pub(super) enum PacketProtection {
    #[default]
    None,
    ChaCha(KeyMaterial),
    Gcm {
        key: Box<LessSafeKey>,
        nonce: [u8; 12],
    },
    Blocks {
        apply: BlockCipherFn,
        size: usize,
        mac: Box<hmac::Key>,
        is_etm: bool,
    },
}

impl PacketProtection {
    /// `mac` is `None` for a cipher that authenticates by itself.
    pub(super) fn new(
        cipher: Cipher,
        mac: Option<MacAlgorithm>,
        [iv, key, mac_key]: [KeyMaterial; 3],
        sends: bool,
    ) -> io::Result<Self> {
        if cipher == Cipher::ChaCha20Poly1305 {
            return Ok(Self::ChaCha(key));
        }
        let (key_size, iv_size) = cipher.key_and_iv_size().unwrap_or_default();
        let key = &key[..key_size];
        let iv = &iv[..iv_size];
        let Some((algorithm, is_etm)) = mac else {
            let algorithm = if cipher == Cipher::Aes128Gcm { &AES_128_GCM } else { &AES_256_GCM };
            let key = Box::new(LessSafeKey::new(UnboundKey::new(algorithm, key).map_err(damaged)?));
            return Ok(Self::Gcm { key, nonce: iv.try_into().map_err(damaged)? });
        };
        let apply = match (cipher == Cipher::TdesCbc, sends) {
            (true, true) => cipher.encryptor::<Tdes>(key, iv).map(encrypting),
            (true, false) => cipher.decryptor::<Tdes>(key, iv).map(decrypting),
            (false, true) => cipher.encryptor::<Aes>(key, iv).map(encrypting),
            (false, false) => cipher.decryptor::<Aes>(key, iv).map(decrypting),
        };
        let mac = Box::new(hmac::Key::new(*algorithm, &mac_key[..algorithm.digest_algorithm().output_len()]));
        Ok(Self::Blocks { apply: apply.map_err(io::Error::other)?, size: cipher.block_size(), mac, is_etm })
    }

    /// Returns the size of a block, the offset of the first block, and the size of the tag.
    fn layout(&self) -> (usize, usize, usize) {
        match self {
            Self::None => (8, 0, 0),
            Self::ChaCha(_) => (8, LENGTH, TAG),
            Self::Gcm { .. } => (16, LENGTH, TAG),
            Self::Blocks { size, mac, is_etm, .. } => {
                (*size, if *is_etm { LENGTH } else { 0 }, mac.algorithm().digest_algorithm().output_len())
            }
        }
    }
}

fn encrypting(mut mode: impl BlockModeEncrypt + Send + 'static) -> BlockCipherFn {
    Box::new(move |bytes| mode.encrypt_blocks(Array::slice_as_chunks_mut(bytes).0))
}

fn decrypting(mut mode: impl BlockModeDecrypt + Send + 'static) -> BlockCipherFn {
    Box::new(move |bytes| mode.decrypt_blocks(Array::slice_as_chunks_mut(bytes).0))
}

fn damaged<E>(_: E) -> io::Error {
    invalid("a packet is damaged")
}

/// Returns the nonce and counts it up (RFC 5647, 7.1).
fn next_nonce(nonce: &mut [u8; 12]) -> Nonce {
    let current = Nonce::assume_unique_for_key(*nonce);
    let [_, _, _, _, counter @ ..] = nonce;
    *counter = u64::from_be_bytes(*counter).wrapping_add(1).to_be_bytes();
    current
}

/// The encoder or decoder for the packets of one direction.
#[derive(Default)]
pub(super) struct PacketCodec {
    pub(super) protection: PacketProtection,
    pub(super) sequence: u32,
    /// The number of bytes of an incomplete packet that were decrypted to learn its length.
    decrypted: usize,
}

impl PacketCodec {
    /// Returns the packet for a message.
    pub(super) fn seal(&mut self, message: &[u8]) -> io::Result<Vec<u8>> {
        let (block, start, _) = self.protection.layout();
        let filled = LENGTH - start + 1 + message.len();
        let padding = (filled + 4).next_multiple_of(block) - filled;
        let mut packet =
            SshMessage::default().string([&[padding as u8][..], message, &random(padding)?].concat()).0;
        let sequence = self.count();
        match &mut self.protection {
            PacketProtection::None => {}
            PacketProtection::ChaCha(key) => {
                let mut tag = [0; TAG];
                SealingKey::new(key).seal_in_place(sequence, &mut packet, &mut tag);
                packet.extend(tag);
            }
            PacketProtection::Gcm { key, nonce } => {
                let (length, rest) = packet.split_at_mut(LENGTH);
                let tag = key.seal_in_place_separate_tag(next_nonce(nonce), Aad::from(length), rest);
                packet.extend(tag.map_err(damaged)?.as_ref());
            }
            PacketProtection::Blocks { apply, mac, is_etm, .. } => {
                let sign = |packet: &[u8]| hmac::sign(mac, &[&sequence.to_be_bytes(), packet].concat());
                let of_plain_text = (!*is_etm).then(|| sign(&packet));
                apply(&mut packet[start..]);
                packet.extend(of_plain_text.unwrap_or_else(|| sign(&packet)).as_ref());
            }
        }
        Ok(packet)
    }

    /// Removes the first packet from `input` if it is complete, and returns its message.
    pub(super) fn open(&mut self, input: &mut Vec<u8>) -> io::Result<Option<Vec<u8>>> {
        let (block, start, tag_size) = self.protection.layout();
        let Some(length) = self.length(input) else { return Ok(None) };
        if !(2..=PACKET_MAX).contains(&length) || !(LENGTH - start + length).is_multiple_of(block) {
            return Err(damaged(()));
        }
        let end = LENGTH + length;
        if input.len() < end + tag_size {
            return Ok(None);
        }
        let mut packet: Vec<u8> = input.drain(..end + tag_size).collect();
        self.decrypt(&mut packet, end).map_err(damaged)?;
        let message = packet.get(LENGTH + 1..end.saturating_sub(packet[LENGTH].into()));
        message.map(|message| Some(message.to_vec())).ok_or_else(|| damaged(()))
    }

    fn length(&mut self, input: &mut [u8]) -> Option<usize> {
        if let PacketProtection::Blocks { apply, size, is_etm: false, .. } = &mut self.protection {
            apply(input.get_mut(self.decrypted..*size)?);
            self.decrypted = *size;
        }
        let mut length = *input.first_chunk()?;
        if let PacketProtection::ChaCha(key) = &self.protection {
            length = OpeningKey::new(key).decrypt_packet_length(self.sequence, length);
        }
        Some(u32::from_be_bytes(length) as usize)
    }

    /// Decrypts a packet whose tag begins at `end`, and checks the tag.
    fn decrypt(&mut self, whole: &mut [u8], end: usize) -> Result<(), ring::error::Unspecified> {
        let sequence = self.count();
        let (packet, tag) = whole.split_at_mut(end);
        match &mut self.protection {
            PacketProtection::None => Ok(()),
            PacketProtection::ChaCha(key) => {
                OpeningKey::new(key).open_in_place(sequence, packet, (&*tag).try_into()?).map(drop)
            }
            PacketProtection::Gcm { key, nonce } => {
                let (length, rest) = whole.split_at_mut(LENGTH);
                key.open_in_place(next_nonce(nonce), Aad::from(length), rest).map(drop)
            }
            PacketProtection::Blocks { apply, mac, is_etm, .. } => {
                let verify =
                    |packet: &[u8]| hmac::verify(mac, &[&sequence.to_be_bytes(), packet].concat(), tag);
                if *is_etm {
                    verify(packet).map(|()| apply(&mut packet[LENGTH..]))
                } else {
                    apply(&mut packet[std::mem::take(&mut self.decrypted)..]);
                    verify(packet)
                }
            }
        }
    }

    fn count(&mut self) -> u32 {
        let next = self.sequence.wrapping_add(1);
        std::mem::replace(&mut self.sequence, next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_may_arrive_byte_by_byte_but_no_byte_may_change() {
        for ((name, cipher), (_, mac)) in
            CIPHERS.iter().flat_map(|cipher| MACS[4..].iter().map(move |mac| (cipher, mac)))
        {
            let end = |sends| {
                let mac = (!cipher.has_tag()).then_some(*mac);
                let protection =
                    PacketProtection::new(*cipher, mac, [[1; 64], [2; 64], [3; 64]], sends).unwrap();
                PacketCodec { protection, ..PacketCodec::default() }
            };
            let packet = end(true).seal(b"status").unwrap();
            let mut receiver = end(false);
            let mut input = Vec::new();
            let mut messages = Vec::new();
            for (index, byte) in packet.iter().enumerate() {
                input.push(*byte);
                messages.extend(receiver.open(&mut input).unwrap());
                let mut changed = packet.clone();
                changed[index] ^= 1;
                assert!(!matches!(end(false).open(&mut changed), Ok(Some(_))), "{name}, byte {index}");
            }
            assert_eq!(messages, [b"status"], "{name}");
            assert!(!matches!(receiver.open(&mut packet.clone()), Ok(Some(_))), "{name}: a repetition");
        }
    }
}
