//! Lets a client trust the certificate of the recorder or of an emulated device, which is new in each run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::{fs, io};

use fencelab_exec::trust::{AUTHORITY_NAME, BUNDLES, CA_VARIABLES};

use crate::exit::VerbError;
use crate::{output, scratch};

/// Writes the file of `--ca`. That of an earlier run is replaced without `--force`.
pub(crate) fn write(path: &Path, force: bool) -> Result<(), VerbError> {
    let is_ours = path.is_file() && fs::read_to_string(path).is_ok_and(|text| is_own_certificate(&text));
    output::write_authority(path, force || is_ours)
}

/// Returns whether a text is a certificate of the lab's authority, and nothing else.
fn is_own_certificate(text: &str) -> bool {
    let lines: Vec<&str> = text.lines().collect();
    let ["-----BEGIN CERTIFICATE-----", content @ .., "-----END CERTIFICATE-----"] = &lines[..] else {
        return false;
    };
    let bytes = data_encoding::BASE64.decode(content.concat().as_bytes()).unwrap_or_default();
    String::from_utf8_lossy(&bytes).contains(AUTHORITY_NAME)
}

/// Adds the lab's authority to those that a command trusts. A password script may need the others.
pub(crate) fn trust(command: &mut Command) -> io::Result<()> {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    let folder = match FOLDER.get() {
        Some(folder) => folder,
        None => write_bundles().map(|folder| FOLDER.get_or_init(|| folder))?,
    };
    command.envs(CA_VARIABLES.map(|name| (name, folder.join(name))));
    Ok(())
}

/// Returns a folder with a bundle for each variable that names one.
fn write_bundles() -> io::Result<PathBuf> {
    let folder = scratch::folder_until_exit()?;
    let certificate = fencelab_serve::authority_certificate()?;
    for name in CA_VARIABLES {
        let named = [name].into_iter().chain(CA_VARIABLES).filter_map(std::env::var_os);
        let mut files = named.map(PathBuf::from).chain(BUNDLES.map(PathBuf::from));
        let others = files.find_map(|file| fs::read(file).ok()).unwrap_or_default();
        fs::write(folder.join(name), [certificate.as_bytes(), &others].concat())?;
    }
    Ok(folder)
}
