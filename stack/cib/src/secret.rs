//! Which parameters of agents are secret.

/// Returns whether the value of a parameter is secret. Where a secret is stored is not secret.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    fencelab_secrets::names::is_secret(name)
}
