//! Formats the text of a transcript in its canonical form.

use crate::{Error, Transcript};

/// Returns the canonical form: one event per line, fields in their fixed order, no spaces, and times with at
/// most six decimals. Formatting is idempotent and never changes the meaning.
///
/// # Errors
/// The text is not a transcript, or has a newer minor version, whose new fields would be reordered.
pub fn canonical(name: &str, text: &str) -> Result<String, Error> {
    let transcript = Transcript::parse(name, text)?;
    if !transcript.header.version.is_writable() {
        return Err(Error::NewerVersion { version: transcript.header.version });
    }
    Ok(transcript.canonical())
}
