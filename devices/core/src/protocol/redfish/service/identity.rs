//! Gives the generated resources UUIDs and MAC addresses, which differ between resources and between devices.

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use serde_json::Value;

use crate::face::RandomSource;
use crate::protocol::redfish::address::ROOT;
use crate::protocol::redfish::described::RedfishFace;

/// The random number of one device, from which all its identifiers are derived.
#[derive(Debug)]
pub(super) struct DeviceNumber([u8; 16]);

impl DeviceNumber {
    pub(super) fn new(random: RandomSource<'_>) -> Self {
        let mut bytes = [0; 16];
        random(&mut bytes);
        Self(bytes)
    }

    /// Fills the identifiers in a generated resource, which are null until then.
    pub(super) fn show(&self, face: &RedfishFace, path: &str, resource: &mut Value) {
        if face.resources.is_some() {
            return;
        }
        if let Some(shown @ Value::Null) = resource.get_mut("UUID") {
            *shown = uuid(if path == ROOT { self.0 } else { self.derive(face, path) }).into();
        }
        for name in ["MACAddress", "PermanentMACAddress"] {
            if let Some(shown @ Value::Null) = resource.get_mut(name) {
                let [a, b, c, d, e, ..] = self.derive(face, path);
                // The first byte makes it a unicast address that no manufacturer has.
                *shown = format!("02:{a:02x}:{b:02x}:{c:02x}:{d:02x}:{e:02x}").into();
            }
        }
    }

    /// Returns the bytes for one resource. They must stay the same in every release, because clients store them.
    fn derive(&self, face: &RedfishFace, path: &str) -> [u8; 16] {
        let serial = face.serial.as_deref().unwrap_or_default();
        let name = [face.identity.vendor.as_str(), &face.identity.model, serial, path].join("\n");
        // This is FNV-1a.
        let hash = name.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
        });
        let mut seed = [0; 32];
        seed[..16].copy_from_slice(&self.0);
        seed[24..].copy_from_slice(&hash.to_be_bytes());
        let mut bytes = [0; 16];
        ChaCha8Rng::from_seed(seed).fill_bytes(&mut bytes);
        bytes
    }
}

/// Returns a random UUID (RFC 9562, 5.4).
fn uuid(bytes: [u8; 16]) -> String {
    // Four bits hold the version, 4, and two bits hold the variant.
    let number = u128::from_be_bytes(bytes) & !(0xf << 76 | 3 << 62) | 4 << 76 | 2 << 62;
    let digits = format!("{number:032x}");
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| digits.get(part).unwrap_or_default()).join("-")
}
