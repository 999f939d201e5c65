//! The logins of emulated and real devices. They come from the environment or a file, never from an argument.

pub mod arguments;
pub mod file;

use fencelab_devices::Credentials;

/// The variable of the lab's password.
pub(crate) const LAB_PASSWORD: &str = "FENCELAB_PASSWORD";

/// Returns the login of emulated devices: user `lab` and password `fencelab`, unless FENCELAB_USER and
/// FENCELAB_PASSWORD are set, and the BMC key in FENCELAB_KG. In SNMP the password is the community of
/// versions 1 and 2c, and both passphrases of version 3.
pub(crate) fn lab() -> Credentials {
    let default = Credentials::default();
    Credentials {
        user: variable("FENCELAB_USER").unwrap_or(default.user),
        password: variable(LAB_PASSWORD).unwrap_or(default.password),
        kg: variable("FENCELAB_KG"),
    }
}

/// Returns the value of an environment variable, unless it is unset or empty.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
