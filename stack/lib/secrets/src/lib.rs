//! Finds and masks secrets in everything that fencelab writes for others to read.
//!
//! - [`names`] has the one list of words that mark a name as that of a secret.
//! - [`fields`] finds the values of such names in JSON, XML, forms, multipart and logs, also nested in each other.
//! - [`given`] finds them in the options and variables of a program.
//! - [`constants`] and [`settings`] find them in a script and in a file of settings, and [`inline`] in a login command.
//! - [`unknown`] finds the other values of a client that are no [`terms`]. Only the user knows whether they are secrets.
//! - [`doubtful`] finds what may still be a secret afterwards.
//! - [`KnownSecrets`] finds values that are already known, in any encoding and as hashes.
//! - [`SecretMasker`] combines the two, and [`http`] keeps the lengths of the messages right.
//! - [`audit`] checks the result. It shares no code with the rest, so that one mistake cannot defeat both.
//!
//! Any bytes may be passed to any function. The crate does no I/O.

pub mod audit;
pub mod constants;
pub mod doubtful;
mod escapes;
pub mod fields;
pub mod given;
pub mod http;
pub mod inline;
mod known;
mod login_forms;
mod mask;
mod masked_text;
pub mod names;
mod ordinary;
mod prefix_map;
mod review;
mod secret;
pub mod settings;
pub mod terms;
pub mod unknown;
mod websocket;

pub use known::KnownSecrets;
pub use login_forms::password_forms;
pub use mask::{MaskEdit, PLACEHOLDER, SecretMasker, apply};
pub use masked_text::fits_masks;
pub use ordinary::is_order_word;
pub use prefix_map::PrefixMap;
pub use review::MaskingReview;
pub use secret::{SHORTEST, Secret};

/// Returns the position of the first `needle` at or after `from`.
fn find(text: &[u8], from: usize, needle: &[u8]) -> Option<usize> {
    memchr::memmem::find(text.get(from..)?, needle).map(|at| from + at)
}

/// Returns the position of the first byte at or after `from` that matches, or the length of the text.
fn position(text: &[u8], from: usize, matches: impl Fn(u8) -> bool) -> usize {
    let rest = text.get(from..).unwrap_or_default();
    rest.iter().position(|byte| matches(*byte)).map_or(text.len(), |at| from + at)
}

/// Returns the text from a position on, which may be past its end.
fn tail(text: &[u8], from: usize) -> &[u8] {
    text.get(from..).unwrap_or_default()
}
