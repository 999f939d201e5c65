//! xRC4 (IPMI 2.0 §13.30). A payload starts with its offset in the key stream, and at offset 0 with a new IV.

use std::sync::Mutex;

use fencelab_base::sync::lock;
use md5::{Digest, Md5};
use rc4::{KeyInit, Rc4, StreamCipher};

/// The key stream up to the offset has to be computed, so a peer must start a new one before this.
const OFFSET_MAX: usize = 1 << 20;

/// The xRC4 cipher with the key of one session.
pub(super) struct Xrc4 {
    k2: [u8; 16],
    key_size: usize,
    /// The IV of the last payload with offset 0. Payloads with other offsets continue its key stream.
    received_iv: Mutex<Option<[u8; 16]>>,
}

impl Xrc4 {
    pub(super) fn new(k2: [u8; 16], bits: usize) -> Self {
        Self { k2, key_size: bits / 8, received_iv: Mutex::new(None) }
    }

    /// Encrypts or decrypts `text` with the key stream of this IV, from `offset` on.
    fn apply(&self, iv: &[u8; 16], offset: usize, text: &[u8]) -> Option<Vec<u8>> {
        let key = Md5::new().chain_update(self.k2).chain_update(iv).finalize();
        let mut stream = [&vec![0; offset], text].concat();
        Rc4::new_from_slice(key.get(..self.key_size)?).ok()?.apply_keystream(&mut stream);
        Some(stream.split_off(offset))
    }

    /// Each payload starts a key stream of its own, so that it does not depend on one that was lost.
    pub(super) fn encrypt(&self, iv: &[u8; 16], plain: &[u8]) -> Vec<u8> {
        [&[0; 4][..], iv, &self.apply(iv, 0, plain).unwrap_or_default()].concat()
    }

    /// Decrypts a payload: four bytes of offset, 16 bytes of IV if the offset is 0, and the ciphertext.
    pub(super) fn decrypt(&self, payload: &[u8]) -> Option<Vec<u8>> {
        let (offset, rest) = payload.split_first_chunk()?;
        let mut received = lock(&self.received_iv);
        match u32::from_le_bytes(*offset) as usize {
            0 => {
                let (iv, text) = rest.split_first_chunk::<16>()?;
                *received = Some(*iv);
                self.apply(iv, 0, text)
            }
            offset @ ..OFFSET_MAX => self.apply(received.as_ref()?, offset, rest),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Xrc4;

    /// The bytes were computed with the MD5 and RC4 of OpenSSL.
    #[test]
    fn both_key_sizes_start_and_continue_a_stream() {
        for (bits, text) in
            [(128, [26, 96, 231, 41, 165, 43, 209, 141]), (40, [111, 249, 65, 237, 123, 63, 141, 112])]
        {
            let cipher = Xrc4::new([1; 16], bits);
            let (first, second) = text.split_at(5);
            let first = [&[0; 4][..], &[2; 16], first].concat();
            let second = [&[5, 0, 0, 0], second].concat();
            assert_eq!(cipher.encrypt(&[2; 16], b"power"), first);
            assert_eq!(
                [&second, &first, &second].map(|payload| cipher.decrypt(payload)),
                [None, Some(b"power".to_vec()), Some(b"off".to_vec())]
            );
        }
    }
}
