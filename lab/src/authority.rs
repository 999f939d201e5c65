//! Lets a client trust the certificate of the recorder or of an emulated device, which is new in each run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::{fs, io};

use fencelab_exec::trust::{AUTHORITY_NAME, BUNDLES, CA_VARIABLES};
use fencelab_wire::tls::AuthorityId;

use crate::exit::VerbError;
use crate::{output, scratch};

/// Writes the file of `--ca`. That of an earlier run is replaced without `--force`.
pub(crate) fn write(path: &Path, authority: AuthorityId, force: bool) -> Result<(), VerbError> {
    let is_ours = path.is_file() && fs::read_to_string(path).is_ok_and(|text| is_own_certificate(&text));
    output::write_authority(path, authority, force || is_ours)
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
    static VARIABLES: OnceLock<Vec<(&str, PathBuf)>> = OnceLock::new();
    let variables = match VARIABLES.get() {
        Some(variables) => variables,
        None => variables(|_| AuthorityId::default()).map(|new| VARIABLES.get_or_init(|| new))?,
    };
    command.envs(variables.clone());
    Ok(())
}

/// Returns each variable for authorities, with a copy of its file that also has the stand-in for that file.
pub(crate) fn variables(stand_in: impl Fn(&Path) -> AuthorityId) -> io::Result<Vec<(&'static str, PathBuf)>> {
    let mut variables = Vec::new();
    for name in CA_VARIABLES {
        let file = file_of_variable(name).unwrap_or_default();
        variables.push((name, extended_copy(&file, stand_in(&file))?));
    }
    Ok(variables)
}

/// Returns a copy of a file of authorities that also has one of the lab.
pub(crate) fn extended_copy(file: &Path, authority: AuthorityId) -> io::Result<PathBuf> {
    let copy = scratch::folder_until_exit()?.join("authorities.pem");
    let others = fs::read(file).unwrap_or_default();
    fs::write(&copy, [&others[..], b"\n", authority.certificate()?.as_bytes()].concat())?;
    Ok(copy)
}

/// Returns the file that the clients of a variable use: its value, or else their next choice.
pub(crate) fn file_of_variable(name: &str) -> Option<PathBuf> {
    let next = match name {
        "REQUESTS_CA_BUNDLE" => Some("CURL_CA_BUNDLE"),
        "CURL_CA_BUNDLE" => Some("SSL_CERT_FILE"),
        _ => None,
    };
    let mut values = [name].into_iter().chain(next).filter_map(std::env::var_os);
    values.find(|value| !value.is_empty()).map(PathBuf::from).or_else(system_bundle)
}

/// Returns the file with the authorities that the system trusts.
pub(crate) fn system_bundle() -> Option<PathBuf> {
    BUNDLES.into_iter().map(PathBuf::from).find(|file| file.is_file())
}
