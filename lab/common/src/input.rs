//! Reads the texts and the JSON files that the user names.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufRead};
use std::path::Path;

use fencelab_base::encoding;
use fencelab_base::input::packed_file_error;
use fencelab_base::text::read_json;
use serde::de::DeserializeOwned;

use crate::exit::{ExitKind, VerbError};
use crate::terminal::print_notice;

/// Returns the error for a file that cannot be read.
pub fn unreadable(path: &Path, reason: impl Display) -> VerbError {
    VerbError::new(ExitKind::Input, format!("cannot read {}: {reason}", path.display()))
}

/// Returns the text of a file in UTF-8.
pub fn text(path: &Path) -> Result<Box<dyn BufRead>, VerbError> {
    let text = File::open(path).and_then(encoding::read).and_then(|mut text| {
        match packed_file_error(text.fill_buf()?) {
            Some(reason) => Err(io::Error::other(reason)),
            None => Ok(text),
        }
    });
    text.map_err(|error| unreadable(path, error))
}

/// Parses a JSON file that may come from a terminal, a mail or Windows, and warns of the lines that are left out.
/// `advice` follows the place and the cause of a refusal.
pub fn json<T: DeserializeOwned>(name: impl Display, bytes: &[u8], advice: &str) -> anyhow::Result<T> {
    let (value, notes) = read_json(bytes, |text| serde_json::from_slice(text));
    let value = value.map_err(|error| {
        let cause = error.to_string();
        let cause = cause.split(" at line ").next().unwrap_or_default();
        let refusal = format!("{name}:{}:{}: {cause}; {advice}", error.line(), error.column());
        anyhow::Error::msg(notes.explain(&name, refusal))
    })?;
    notes.warnings(name).iter().for_each(print_notice);
    Ok(value)
}
