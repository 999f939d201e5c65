//! The methods by which two ends agree on a secret.

use std::io;

use num_bigint::BigUint;
use ring::agreement::{self, ECDH_P256, ECDH_P384, EphemeralPrivateKey, UnparsedPublicKey, X25519};
use ring::digest::{self, SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA256, SHA384, SHA512};
use ring::rand::{SecureRandom, SystemRandom};
use russh::kex::dh::groups::{
    DH_GROUP1, DH_GROUP14, DH_GROUP15, DH_GROUP16, DH_GROUP17, DH_GROUP18, DhGroup,
};

use super::super::message::{invalid, mpint};

/// The curve or modular group in which the shared secret is computed.
#[derive(Clone, Copy)]
pub(super) enum KexGroup {
    Curve(&'static agreement::Algorithm),
    P521,
    Fixed(&'static DhGroup),
    /// The server chooses the group (RFC 4419).
    Negotiated,
}

/// A group and the hash function that goes with it.
pub(super) type KexMethod = (KexGroup, &'static digest::Algorithm);

/// Today's methods come first, then those of devices that are twenty years old.
pub(super) static METHODS: &[(&str, KexMethod)] = &[
    ("curve25519-sha256", (KexGroup::Curve(&X25519), &SHA256)),
    ("curve25519-sha256@libssh.org", (KexGroup::Curve(&X25519), &SHA256)),
    ("ecdh-sha2-nistp256", (KexGroup::Curve(&ECDH_P256), &SHA256)),
    ("ecdh-sha2-nistp384", (KexGroup::Curve(&ECDH_P384), &SHA384)),
    ("ecdh-sha2-nistp521", (KexGroup::P521, &SHA512)),
    ("diffie-hellman-group-exchange-sha256", (KexGroup::Negotiated, &SHA256)),
    ("diffie-hellman-group16-sha512", (KexGroup::Fixed(&DH_GROUP16), &SHA512)),
    ("diffie-hellman-group15-sha512", (KexGroup::Fixed(&DH_GROUP15), &SHA512)),
    ("diffie-hellman-group17-sha512", (KexGroup::Fixed(&DH_GROUP17), &SHA512)),
    ("diffie-hellman-group18-sha512", (KexGroup::Fixed(&DH_GROUP18), &SHA512)),
    ("diffie-hellman-group14-sha256", (KexGroup::Fixed(&DH_GROUP14), &SHA256)),
    ("diffie-hellman-group14-sha1", (KexGroup::Fixed(&DH_GROUP14), &SHA1)),
    ("diffie-hellman-group-exchange-sha1", (KexGroup::Negotiated, &SHA1)),
    ("diffie-hellman-group1-sha1", (KexGroup::Fixed(&DH_GROUP1), &SHA1)),
];

/// The least, the preferred and the largest size of a negotiated group, in bits.
pub(super) const GROUP_BITS: [u32; 3] = [1024, 3072, 8192];

/// Returns the smallest group of today's strength that a client accepts.
pub(super) fn group_of_at_least(bits: u32) -> &'static DhGroup {
    static GROUPS: [&DhGroup; 3] = [&DH_GROUP14, &DH_GROUP15, &DH_GROUP16];
    static LARGEST: &DhGroup = &DH_GROUP18;
    GROUPS.into_iter().find(|group| group.bit_size() >= bits as usize).unwrap_or(LARGEST)
}

/// Returns bytes from the random source of the system.
pub(super) fn random(count: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; count];
    SystemRandom::new().fill(&mut bytes).map_err(no_key)?;
    Ok(bytes)
}

fn no_key<E>(_: E) -> io::Error {
    io::Error::other("the system provides no random numbers")
}

/// Our ephemeral key pair for one key exchange.
pub(super) struct EphemeralKey {
    /// The public value, which the peer gets.
    pub(super) public: Vec<u8>,
    private: EphemeralSecret,
}

/// The private half of an ephemeral key pair.
enum EphemeralSecret {
    Curve(EphemeralPrivateKey),
    P521(p521::SecretKey),
    Modular { exponent: BigUint, prime: BigUint },
}

impl EphemeralKey {
    /// Returns `None` if the group has to be negotiated first.
    pub(super) fn new(group: KexGroup) -> io::Result<Option<Self>> {
        Ok(Some(match group {
            KexGroup::Curve(curve) => {
                let key = EphemeralPrivateKey::generate(curve, &SystemRandom::new()).map_err(no_key)?;
                let public = key.compute_public_key().map_err(no_key)?.as_ref().to_vec();
                Self { public, private: EphemeralSecret::Curve(key) }
            }
            KexGroup::P521 => {
                // Any 520 bits are below the order of the curve.
                let key = p521::SecretKey::from_slice(&[vec![0], random(65)?].concat()).map_err(no_key)?;
                Self { public: key.public_key().to_sec1_bytes().into(), private: EphemeralSecret::P521(key) }
            }
            KexGroup::Fixed(group) => Self::modular(&group.prime, &group.generator)?,
            KexGroup::Negotiated => return Ok(None),
        }))
    }

    pub(super) fn modular(prime: &[u8], generator: &[u8]) -> io::Result<Self> {
        let prime = BigUint::from_bytes_be(prime);
        let [least, _, most] = GROUP_BITS.map(u64::from);
        if !(least..=most).contains(&prime.bits()) {
            return Err(invalid(format!("the group has {} bits, not {least} to {most}", prime.bits())));
        }
        // The exponent needs twice the size of the longest cipher key (RFC 4419, 6.2).
        let exponent = BigUint::from_bytes_be(&random(64)?);
        let public = mpint(&BigUint::from_bytes_be(generator).modpow(&exponent, &prime).to_bytes_be());
        Ok(Self { public, private: EphemeralSecret::Modular { exponent, prime } })
    }

    /// Returns the shared secret as an `mpint`.
    pub(super) fn agree(self, peer: &[u8]) -> io::Result<Vec<u8>> {
        let secret = match self.private {
            EphemeralSecret::Curve(key) => {
                let peer = UnparsedPublicKey::new(key.algorithm(), peer);
                agreement::agree_ephemeral(key, &peer, mpint).ok()
            }
            EphemeralSecret::P521(key) => p521::PublicKey::from_sec1_bytes(peer).ok().map(|peer| {
                mpint(
                    p521::ecdh::diffie_hellman(key.to_nonzero_scalar(), peer.as_affine()).raw_secret_bytes(),
                )
            }),
            EphemeralSecret::Modular { exponent, prime } => Some(BigUint::from_bytes_be(peer))
                .filter(|peer| peer.bits() > 1 && peer + 1_u32 < prime)
                .map(|peer| mpint(&peer.modpow(&exponent, &prime).to_bytes_be())),
        };
        secret.ok_or_else(|| invalid("the public value of the key exchange is not in its group"))
    }
}
