//! Suggests the intended option for a misspelt key.

use fencelab_base::spelling;

use super::OptionSpec;

/// The name nearest to `key`, if it is near.
pub(crate) fn suggest(options: &[OptionSpec], key: &str) -> Option<&'static str> {
    let key = key.to_lowercase().replace('-', "_");
    let names = options.iter().flat_map(|option| [Some(option.name), option.older]).flatten();
    spelling::nearest(&key, names, 1 + key.len() / 5)
}

/// Whether a key may be repeated in a message: it looks like the name of an option, not like a lost piece of a secret.
pub(crate) fn is_printable_key(key: &str) -> bool {
    (1..=32).contains(&key.len())
        && key.bytes().all(|byte| byte.is_ascii_lowercase() || matches!(byte, b'_' | b'-' | b'.'))
}
