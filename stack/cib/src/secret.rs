//! Which parameters of agents are secret.

/// The name of a secret contains one of these.
pub const SECRET_WORDS: [&str; 12] = [
    "pass",
    "pwd",
    "bindpw",
    "secret",
    "community",
    "credential",
    "token",
    "apikey",
    "api_key",
    "access_key",
    "private_key",
    "_kg",
];
/// These are removed from a name first.
const HARMLESS: [&str; 3] = ["passed", "passive", "bypass"];

/// Returns whether the value of a parameter is secret. Where a secret is stored is not secret.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace('-', "_");
    let rest = HARMLESS.iter().fold(name.clone(), |rest, word| rest.replace(word, ""));
    SECRET_WORDS.iter().any(|word| rest.contains(word))
        && !["script", "file", "path"].iter().any(|end| name.ends_with(end))
}
