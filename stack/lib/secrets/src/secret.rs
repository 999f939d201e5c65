//! A secret whose value is known.

use std::fmt;

use crate::ordinary::is_common_word;

/// The least length, in bytes, of a secret that is searched for inside longer values. A shorter one would match everywhere.
pub const SHORTEST: usize = 4;

/// A secret, with a name that may be shown. `Debug` shows only the name.
#[derive(Clone, Eq, PartialEq)]
pub struct Secret {
    /// What it is called in messages.
    pub name: String,
    /// The secret itself.
    pub value: Vec<u8>,
}

impl Secret {
    /// Returns whether it is a word such as `password` or `system`, which is masked only where it is used as a password.
    #[must_use]
    pub fn is_common_word(&self) -> bool {
        is_common_word(&self.value)
    }

    /// Returns what the user must be told if this secret cannot be masked everywhere.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        (self.is_common_word() || self.value.len() < SHORTEST).then(|| {
            format!(
                "the secret `{}` is very short or a common word, so it is masked only where it is named or typed; \
                 read the file before you share it",
                self.name
            )
        })
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}
