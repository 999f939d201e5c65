//! Reads the secret options that `cibsecret` keeps outside the CIB. The caller opens the files.

use std::io;
use std::path::{Path, PathBuf};

use md5::{Digest, Md5};

/// The folder in which Pacemaker looks for them.
const FOLDER: &str = "/var/lib/pacemaker/lrm/secrets";

/// The reason why Pacemaker runs no action of a device with a stored secret.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The file of the secret cannot be read.
    #[error("cannot read {}: {}", .0.display(), .1)]
    Unreadable(PathBuf, io::Error),
    /// The file of its checksum cannot be read.
    #[error("cannot read {}: {}", .0.display(), .1)]
    NoChecksum(PathBuf, io::Error),
    /// The secret of this name has been changed without its checksum.
    #[error("it does not match {0}.sign; set it again with cibsecret")]
    WrongChecksum(String),
    /// The secret would give the agent further options.
    #[error("it is not one line of text")]
    NotOneLine,
    /// A name would lead out of the folder.
    #[error("the id of the device or the name of the option is no file name")]
    NoFileName,
}

/// Returns whether the value of an option stands for a stored secret.
#[must_use]
pub fn is_stored(value: &str) -> bool {
    value.eq_ignore_ascii_case("lrm://")
}

/// Reads one stored secret, and checks it against the MD5 sum in its `.sign` file.
///
/// # Errors
/// See [`SecretError`].
pub fn read(
    device: &str,
    name: &str,
    read_file: &dyn Fn(&Path) -> io::Result<String>,
) -> Result<String, SecretError> {
    if [device, name].iter().any(|part| part.contains('/') || *part == "..") {
        return Err(SecretError::NoFileName);
    }

    let path = Path::new(FOLDER).join(device).join(name);
    let checksum_path = path.with_file_name(format!("{name}.sign"));
    let text = read_file(&path).map_err(|error| SecretError::Unreadable(path, error))?;
    let value = text.trim_end();
    if value.contains(|c: char| c.is_control() && c != '\t') {
        return Err(SecretError::NotOneLine);
    }

    let checksum =
        read_file(&checksum_path).map_err(|error| SecretError::NoChecksum(checksum_path, error))?;
    if !checksum.trim_end().eq_ignore_ascii_case(&fencelab_base::hex::encode(&Md5::digest(value))) {
        return Err(SecretError::WrongChecksum(name.to_owned()));
    }
    Ok(value.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_line_with_the_right_signature_is_a_secret() {
        const OF_ABC: &str = "900150983cd24fb0d6963f7d28e17f72\n";
        for (value, signature, expected) in [
            ("abc\n", Some(OF_ABC), Some("abc")),
            ("ab\n", Some(OF_ABC), None),
            ("abc\n", None, None),
            ("abc\naction=status\n", Some(OF_ABC), None),
        ] {
            let secret = read("bmc", "password", &|path| {
                let text = if path.ends_with("bmc/password.sign") { signature } else { Some(value) };
                text.map(str::to_owned).ok_or(io::ErrorKind::NotFound.into())
            });
            assert_eq!(secret.ok().as_deref(), expected, "{value:?}");
        }
    }
}
