//! The parts of a login that a client computes anew each time: hashes, signatures, nonces and times.
//!
//! A recording does not show how they are computed, so replays and learnt devices accept them unchecked.

pub(super) use fencelab_secrets::fields::hashed::has_hash;
use fencelab_secrets::fields::hashed::hashed_logins;
use fencelab_secrets::{MaskEdit, PLACEHOLDER, apply};
use regex::bytes::{Captures, Regex, regex};

/// The keys that only count requests, date them, or avoid caches.
const COUNTERS: [&str; 8] = ["_", "_dc", "expires", "nocache", "rand", "rnd", "seq", "ts"];
/// The endings of the keys with which a client makes each request unique, as a signature demands.
const UNIQUE_ENDINGS: [&str; 5] = ["nonce", "timestamp", "clienttoken", "requestid", "challenge"];

/// A name with its value, in a query, a form, JSON or XML.
fn pair_pattern() -> &'static Regex {
    regex!(r#"(?-u)([\w-]+)(="?|"\s*:\s*"?|>)([\w%+/.:-]+=*)"#)
}

/// Returns whether a key has another value in each request.
#[must_use]
pub fn is_volatile(name: &str) -> bool {
    let letters = name.to_ascii_lowercase().replace(['-', '_'], "");
    COUNTERS.contains(&name) || UNIQUE_ENDINGS.iter().any(|ending| letters.ends_with(ending))
}

/// Masks the hashed logins in a target or a content, as the recorder does.
#[must_use]
pub fn mask_proofs(text: &[u8]) -> Vec<u8> {
    let edits = hashed_logins(text).into_iter().map(|range| MaskEdit { range, needs_quotes: false });
    apply(text, &Vec::from_iter(edits), PLACEHOLDER)
}

/// Masks all values of a target or a content that the same client would not send again.
pub(super) fn mask_computed(text: &[u8]) -> Vec<u8> {
    let text = mask_proofs(text);
    let pattern = pair_pattern();
    let masked = pattern.replace_all(&text, |pair: &Captures<'_>| {
        // A value with `=` has swallowed the name of the next pair, as in `seq=1+state=off`.
        if is_volatile(&String::from_utf8_lossy(&pair[1])) && !pair[3].ends_with(b"=") {
            [&pair[1], &pair[2], PLACEHOLDER.as_bytes()].concat()
        } else {
            pair[0].to_vec()
        }
    });
    masked.into_owned()
}
