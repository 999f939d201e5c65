//! Caches the keys of SNMPv3 users. Deriving a key hashes a megabyte (RFC 3414 §A.2), so ten thousand devices
//! share the result.

use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_wire::Secret;
use fencelab_wire::snmp::usm;

use crate::credentials::Credentials;
use crate::protocol::snmp::described::SnmpV3User;

/// The number of credentials for which keys are kept. A run has one set, and a test may have a few.
const CREDENTIALS_MAX: usize = 16;

/// A cache of an endpoint's users with their keys, for each set of credentials.
#[derive(Debug, Default)]
pub(crate) struct KeyCache {
    /// The passphrase with which the users encrypt, if that is not the password.
    privacy_password: Option<Secret>,
    known: Mutex<Vec<(Credentials, Vec<usm::User>)>>,
}

impl KeyCache {
    pub(crate) fn with_privacy_password(privacy_password: Option<Secret>) -> Self {
        Self { privacy_password, ..Self::default() }
    }

    /// Returns the users for these credentials. The copies share their keys.
    pub(crate) fn users(&self, users: &[SnmpV3User], credentials: &Credentials) -> Vec<usm::User> {
        let mut cache = lock(&self.known);
        if let Some((_, users)) = cache.iter().find(|(known, _)| known == credentials) {
            return users.clone();
        }
        let secret = || Secret::from(credentials.password.as_str());
        let derived: Vec<usm::User> = users
            .iter()
            .map(|user| {
                let name = if user.name == "lab" { &credentials.user } else { &user.name };
                usm::User::new(
                    name.as_str(),
                    user.auth.map(|protocol| (protocol, secret())),
                    user.privacy
                        .map(|protocol| (protocol, self.privacy_password.clone().unwrap_or_else(secret))),
                )
            })
            .collect();
        if cache.len() < CREDENTIALS_MAX {
            cache.push((credentials.clone(), derived.clone()));
        }
        derived
    }
}
