//! Who is let in, and by which address a device behind a shared socket is called.

use std::collections::BTreeMap;
use std::fmt;

/// The lab's login: every user of an emulated device has this password. `Debug` does not show it.
#[derive(Clone, Eq, PartialEq)]
pub struct Credentials {
    /// The name of the lab's own user.
    pub user: String,
    /// The password of every user.
    pub password: String,
    /// The BMC key K_g, at most 20 bytes. With it, RMCP+ logins need both keys (IPMI 2.0, 13.31).
    pub kg: Option<String>,
}

impl Default for Credentials {
    fn default() -> Self {
        Self { user: "lab".to_owned(), password: "fencelab".to_owned(), kg: None }
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kg = self.kg.as_ref().map(|_| "***");
        f.debug_struct("Credentials")
            .field("user", &self.user)
            .field("password", &"***")
            .field("kg", &kg)
            .finish()
    }
}

/// How one of several devices behind one socket is spoken to, see `fencelab_serve::Rack`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Address {
    /// SNMP v1 and v2c: each community with `@` and this name.
    Community(String),
    /// SNMP v3: this context of the engine that all of them share.
    Context {
        /// The context's name.
        name: String,
        /// snmpEngineID.
        engine_id: Vec<u8>,
    },
}

/// The login of a real device, by the keys of a credentials file. It holds secrets, so it has no `Debug`.
#[derive(Clone, Default)]
pub struct DeviceLogin(pub BTreeMap<String, String>);

impl DeviceLogin {
    /// The keys whose values are secrets.
    pub const SECRET_KEYS: [&str; 4] = ["password", "community", "privacy-password", "kg"];
    /// All other keys.
    pub const OTHER_KEYS: [&str; 3] = ["user", "auth", "privacy"];

    /// Returns the value of a key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns the values that must not be written anywhere.
    pub fn secrets(&self) -> impl Iterator<Item = &str> {
        Self::SECRET_KEYS.iter().filter_map(|key| self.get(key))
    }

    /// Returns the user and the password, for which a community also counts.
    #[must_use]
    pub fn credentials(&self) -> Credentials {
        Credentials {
            user: self.get("user").unwrap_or_default().to_owned(),
            password: self.get("community").or(self.get("password")).unwrap_or_default().to_owned(),
            kg: self.get("kg").map(str::to_owned),
        }
    }
}
