//! Lets a client trust the certificate of the recorder or of an emulated device, which is new in each run.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::{fs, io};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{output, scratch};
use fencelab_exec::trust::{AUTHORITY_NAME, BUNDLES, CA_VARIABLES};
use fencelab_wire::tls::AuthorityId;

const CERTIFICATE_END: &str = "-----END CERTIFICATE-----\n";

/// Writes the file of `--ca`. That of an earlier run is replaced without `--force`.
pub(crate) fn write(path: &Path, authority: AuthorityId, force: bool) -> Result<(), VerbError> {
    let text = path.is_file().then(|| fs::read_to_string(path).ok()).flatten().unwrap_or_default();
    let certificates = Vec::from_iter(text.split_inclusive(CERTIFICATE_END));
    let is_ours = matches!(certificates.len(), 1 | 2) && certificates.into_iter().all(is_own_certificate);
    output::check_writable(path, force || is_ours)?;
    output::to_file(path, stand_in_certificates(authority).or_exit(ExitKind::System)?.as_bytes())
}

/// Returns whether a text is a certificate of the lab's authority, and nothing else.
fn is_own_certificate(text: &str) -> bool {
    let Ok(("CERTIFICATE", bytes)) = pem_rfc7468::decode_vec(text.as_bytes()) else { return false };
    // The decoder skips text before a certificate, which would be the user's.
    text.starts_with("-----") && String::from_utf8_lossy(&bytes).contains(AUTHORITY_NAME)
}

/// Returns what stands for a client's list of authorities: one certificate for its roots, and one for the others.
fn stand_in_certificates(authority: AuthorityId) -> io::Result<String> {
    Ok(authority.certificate()? + &authority.without_root().certificate()?)
}

/// Adds the lab's authority to those that a command trusts. A password script may need the others.
pub(crate) fn trust(command: &mut Command) -> io::Result<()> {
    static VARIABLES: OnceLock<Vec<(&str, PathBuf)>> = OnceLock::new();
    let variables = match VARIABLES.get() {
        Some(variables) => variables,
        None => extended_variables().map(|new| VARIABLES.get_or_init(|| new))?,
    };
    command.envs(variables.clone());
    Ok(())
}

/// Returns each variable for authorities, with a copy of its file that also has the lab's authority.
fn extended_variables() -> io::Result<Vec<(&'static str, PathBuf)>> {
    let mut variables = Vec::new();
    for name in CA_VARIABLES {
        let file = file_of_variable(name).unwrap_or_default();
        variables.push((name, extended_copy(&file, AuthorityId::default())?));
    }
    Ok(variables)
}

/// Returns a copy of a file of authorities that also has one of the lab.
pub(crate) fn extended_copy(file: &Path, authority: AuthorityId) -> io::Result<PathBuf> {
    let copy = scratch::folder_until_exit()?.join("authorities.pem");
    let others = fs::read(file).unwrap_or_default();
    fs::write(&copy, [&others[..], b"\n", stand_in_certificates(authority)?.as_bytes()].concat())?;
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

/// Writes the certificate of the authority of this run.
pub(crate) fn write_certificate(path: &Path, force: bool) -> Result<(), VerbError> {
    output::check_writable(path, force)?;
    let certificate = AuthorityId::default()
        .certificate()
        .map_err(|error| anyhow::anyhow!("cannot create the certificate: {error}"));
    output::to_file(path, certificate.or_exit(ExitKind::System)?.as_bytes())
}
