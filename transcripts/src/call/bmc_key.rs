//! Finds the key of a BMC (Kg of IPMI 2.0) in a call.
//!
//! A BMC without a key uses the password in its place (IPMI 2.0, 13.31). So an agent that is given the password as
//! its key opens a session with any emulated BMC.

use fencelab_base::hex;

use super::{CallOption, CallTemplate};

const NAMES: [&str; 6] = ["bmc_key", "hex_key", "hexkey", "ipmi_key", "k_g", "kgkey"];
/// A longer value cannot be the key as a text.
const KEY_BYTES: usize = 20;

impl CallTemplate {
    /// Returns the key of the BMC: a text, or `0x` and hexadecimal digits.
    pub fn find_bmc_key(&self) -> Option<String> {
        let option = self.options.iter().rfind(|option| option.is_bmc_key() && option.is_fixed())?;
        Some(option.hex_digits().map_or_else(|| option.value.clone(), |digits| format!("0x{digits}")))
    }

    /// Puts `{password-in-hex}` in place of the digits of a key.
    pub(super) fn hide_hex_keys(&mut self) {
        for option in self.options.iter_mut().filter(|option| option.is_bmc_key()) {
            if let Some(digits) = option.hex_digits() {
                option.value = option.value.replace(digits, "{password-in-hex}");
            }
        }
    }
}

impl CallOption {
    pub(super) fn is_bmc_key(&self) -> bool {
        self.is_named("kg") && !self.is_named("file script") || NAMES.contains(&self.key().as_str())
    }

    fn hex_digits(&self) -> Option<&str> {
        let is_hex = self.key().contains("hex") || self.value.len() > KEY_BYTES;
        let digits = self.value.strip_prefix("0x").or(is_hex.then_some(&self.value))?;
        hex::decode(digits.as_bytes()).filter(|bytes| !bytes.is_empty()).map(|_| digits)
    }
}
