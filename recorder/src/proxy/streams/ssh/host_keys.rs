//! Checks the host key of the device in the client's place. The client sees only the recorder's key.

use std::path::Path;

use data_encoding::BASE64_NOPAD;
use russh::keys::ssh_key::known_hosts::{Entry, Marker};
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
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let Ok(entry) = line.parse::<Entry>() else {
                // A damaged key still makes the host known, and matches no key of a device.
                known.trusted.extend((!line.starts_with('@')).then(Vec::new));
                continue;
            };
            let key = entry.public_key().to_bytes().unwrap_or_default();
            match entry.marker() {
                None => known.trusted.push(key),
                Some(Marker::Revoked) => known.revoked.push(key),
                Some(Marker::CertAuthority) => {}
            }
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
    use russh::keys::PublicKey;
    use russh::keys::ssh_key::public::Ed25519PublicKey;

    use super::*;

    #[test]
    fn only_a_known_key_passes_if_there_is_any() {
        let keys = [1, 2].map(|byte| PublicKey::from(Ed25519PublicKey([byte; 32])));
        let [old, new] = keys.each_ref().map(|key| key.to_openssh().unwrap());
        let hashed = "|1|JfKTdBh7rNbXkVAQCRp4OQoPfmI=|USECr3SWf1JUPsms5AqfD5QfxkM=";
        for (text, verdict) in [
            (String::new(), HostVerdict::Accept),
            (format!("# found\npdu {old}\r\n{hashed}\t{new} a comment"), HostVerdict::Accept),
            (format!("pdu {old}"), HostVerdict::Refuse),
            ("pdu ssh-ed25519 damaged!".to_owned(), HostVerdict::Refuse),
            (format!("@cert-authority * {old}"), HostVerdict::Accept),
            (format!("pdu {new}\n@revoked * {new}"), HostVerdict::Refuse),
            (format!("{}\npdu {old}", ClientTrust::LENIENT), HostVerdict::WithholdPasswords),
        ] {
            assert_eq!(KnownHostKeys::parse(&text).judge(&keys[1].to_bytes().unwrap()), verdict, "{text}");
        }
    }
}
