//! Reads text files and TOML settings, and replaces files atomically.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;

use anyhow::{Context, anyhow, bail};
use fencelab_base::atomic::{self, AtomicFile};
use fencelab_base::position::TextPosition;
use fencelab_base::{encoding, input};
use serde::de::DeserializeOwned;

const MIB_MAX: u64 = 64;

/// Reads a text, and ends its lines with line feeds. Its parser must refuse a value with an
/// [invalid byte](encoding::has_invalid_byte).
///
/// # Errors
/// The file cannot be read, is compressed, or is larger than 64 MiB.
pub fn text(path: &Path) -> anyhow::Result<String> {
    Ok(encoding::decode_with_unix_lines(&bytes(path)?))
}

fn bytes(path: &Path) -> anyhow::Result<Vec<u8>> {
    File::open(path)
        .map_err(Into::into)
        .and_then(read_bytes)
        .with_context(|| format!("cannot read {}", path.display()))
}

/// Reads a stream as [`text`] reads a file.
///
/// # Errors
/// See [`text`].
pub fn read_text(stream: impl Read) -> anyhow::Result<String> {
    Ok(encoding::decode_with_unix_lines(&read_bytes(stream)?))
}

fn read_bytes(stream: impl Read) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if stream.take((MIB_MAX << 20) + 1).read_to_end(&mut bytes)? as u64 > MIB_MAX << 20 {
        bail!("it is larger than the limit of {MIB_MAX} MiB");
    }
    if let Some(reason) = input::packed_file_error(&bytes) {
        bail!(reason);
    }
    Ok(bytes)
}

/// Reads a TOML file. An error quotes neither a line nor a value, because those may hold a password.
///
/// # Errors
/// See [`text`], or the file does not fit the type.
pub fn settings<T: DeserializeOwned>(path: &Path) -> anyhow::Result<T> {
    parse(&bytes(path)?).with_context(|| path.display().to_string())
}

fn parse<T: DeserializeOwned>(bytes: &[u8]) -> anyhow::Result<T> {
    if let Some(position) = encoding::find_invalid_in_toml(bytes) {
        bail!("line {}: {}", position.line, encoding::INVALID_BYTE);
    }
    let text = encoding::decode_with_unix_lines(bytes);
    toml::from_str(&text).map_err(|error| {
        let line = TextPosition::from_span(&text, error.span()).line;
        match error.message().rsplit_once(", expected ") {
            Some((found, wanted)) if found.starts_with("invalid type") => {
                anyhow!("line {line}: the value must be {wanted}")
            }
            _ => anyhow!("line {line}: {}", error.message()),
        }
    })
}

/// Writes a file so that a crash leaves the old or the new content. It keeps its owner and mode; a new one is private.
///
/// # Errors
/// The file or its folder cannot be written.
pub fn replace(path: &Path, content: &str) -> anyhow::Result<()> {
    let write = || -> io::Result<()> {
        let mut file = AtomicFile::create(path, atomic::PRIVATE)?;
        file.write_all(content.as_bytes())?;
        file.commit().map(drop)
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    #[test]
    fn an_error_in_settings_names_the_line_and_not_the_value() {
        for value in ["73914", "'73914'", "x73914", "\"73914"] {
            let read =
                super::parse::<BTreeMap<String, bool>>(format!("a = true\npassword = {value}\n").as_bytes());
            let error = read.unwrap_err().to_string();
            assert!(error.starts_with("line 2: ") && !error.contains("73914"), "{error}");
        }
    }

    #[test]
    fn an_invalid_byte_in_settings_is_refused_only_outside_comments() {
        let parse = super::parse::<BTreeMap<String, String>>;

        assert_eq!(parse(b"user = 'a' # K\xf6ln\n").unwrap()["user"], "a");
        assert_eq!(
            parse(b"user = 'a'\npassword = 'K\xf6ln'\n").unwrap_err().to_string(),
            "line 2: this line has a byte that is not valid UTF-8; save the file as UTF-8"
        );
    }
}
