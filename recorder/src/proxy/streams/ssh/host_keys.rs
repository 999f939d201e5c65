//! Checks the host key of the device in the client's place. The client sees only the recorder's key.

use std::path::Path;

use data_encoding::{BASE64, BASE64_NOPAD};
use sha2::{Digest, Sha256};

use super::message::SshFields;
use crate::link::ClientTrust;

/// The keys that the client knows for the device.
#[derive(Default)]
pub(super) struct KnownHostKeys {
    trusted: Vec<Vec<u8>>,
    revoked: Vec<Vec<u8>>,
    is_lenient: bool,
}

/// What the client would do with a device.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum HostVerdict {
    /// The key is the known one. If none is known, the client decides by itself, because it knows none for us either.
    Accept,
    /// It would go on, but send no password.
    WithholdPasswords,
    Refuse,
}

impl KnownHostKeys {
    /// Reads the file of [`ClientTrust::host_keys`].
    pub(super) fn read(file: Option<&Path>) -> std::io::Result<Self> {
        file.map_or_else(|| Ok(Self::default()), |file| Ok(Self::parse(&std::fs::read_to_string(file)?)))
    }

    /// Parses lines of the form `[MARKER] HOSTS TYPE KEY` (sshd(8)). An authority does not make a host known: the
    /// recorder asks the device for a plain key, and ssh takes such a key for a new one.
    fn parse(text: &str) -> Self {
        let mut known =
            Self { is_lenient: text.lines().any(|line| line == ClientTrust::LENIENT), ..Self::default() };
        for line in text.lines().filter(|line| !line.starts_with('#') && !line.starts_with("@cert-authority"))
        {
            let Some(key) = line.split_whitespace().nth(2 + usize::from(line.starts_with('@'))) else {
                continue;
            };
            let list = if line.starts_with("@revoked") { &mut known.revoked } else { &mut known.trusted };
            list.push(BASE64.decode(key.as_bytes()).unwrap_or_default());
        }
        known
    }

    /// Returns the types of the known keys. A device may have several keys, and must be asked for one of these.
    pub(super) fn types(&self) -> Vec<String> {
        self.trusted.iter().filter_map(|key| SshFields(key).text().ok()).collect()
    }

    pub(super) fn judge(&self, key: &[u8]) -> HostVerdict {
        let is_revoked = self.revoked.iter().any(|it| it == key);
        if !is_revoked && (self.trusted.is_empty() || self.trusted.iter().any(|it| it == key)) {
            return HostVerdict::Accept;
        }
        if self.is_lenient && !is_revoked { HostVerdict::WithholdPasswords } else { HostVerdict::Refuse }
    }
}

/// Says that a key is not the known one, and what to do.
pub(super) fn describe_changed(key: &[u8]) -> String {
    format!(
        "the device's host key (SHA256:{}) is not the one that known_hosts has for it, so another machine may have \
         taken its address. The recorder sent it no password. If the new key is right, correct known_hosts",
        BASE64_NOPAD.encode(&Sha256::digest(key))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_known_key_passes_if_there_is_any() {
        let lenient = format!("{}\npdu type b2xk", ClientTrust::LENIENT);
        for (text, verdict) in [
            ("", HostVerdict::Accept),
            ("# found\npdu type b2xk\n|1|hashed type bmV3 comment", HostVerdict::Accept),
            ("pdu type b2xk", HostVerdict::Refuse),
            ("pdu type damaged!", HostVerdict::Refuse),
            ("@cert-authority * type b2xk", HostVerdict::Accept),
            ("pdu type bmV3\n@revoked * type bmV3", HostVerdict::Refuse),
            (lenient.as_str(), HostVerdict::WithholdPasswords),
        ] {
            assert_eq!(KnownHostKeys::parse(text).judge(b"new"), verdict, "{text}");
        }
    }
}
