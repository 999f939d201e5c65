//! Reads the login of a real device that speaks TLS, which may be a certificate.

use std::path::Path;

use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_recorder::link::DeviceLink;
use fencelab_recorder::link::web::{self, WebProtocol};
use fencelab_wire::tls::ClientCertificate;

use super::console::{self, LOGIN_FILE};
use crate::credentials::{file, variable};

/// The variable that stands for the key `certificate` of a login file.
pub(crate) const CERTIFICATE_VARIABLE: &str = "FENCELAB_CONSOLE_CERTIFICATE";
/// The same for `identity`.
pub(crate) const KEY_VARIABLE: &str = "FENCELAB_CONSOLE_IDENTITY";

/// Returns a link with the logins of a file, or else with those of the variables.
pub(crate) fn open(protocol: &'static WebProtocol, path: Option<&Path>) -> Result<DeviceLink, VerbError> {
    let stored = path.map(|path| file::read(path, &LOGIN_FILE)).transpose()?.unwrap_or_default();
    let in_file = stored.iter().find_map(|login| Some((login.get("certificate")?, login.get("identity"))));
    let files = in_file.or_else(|| Some((variable(CERTIFICATE_VARIABLE)?, variable(KEY_VARIABLE))));

    let certificate = files.map(|(chain, key)| read_certificate(&chain, key.as_ref().unwrap_or(&chain)));
    Ok(web::link_with_certificate(protocol, &console::read_logins(path)?, certificate.transpose()?))
}

/// Reads a certificate and its key, which may be in the same file.
pub(crate) fn read_certificate(chain: &str, key: &str) -> Result<ClientCertificate, VerbError> {
    let read = |path: &str| output::read(Path::new(path), InputKind::Settings);
    ClientCertificate::from_pem(&read(chain)?, &read(key)?).map_err(|error| {
        let files = if chain == key { chain.to_owned() } else { format!("{chain} and {key}") };
        VerbError::new(
            ExitKind::Input,
            format!("{files}: {error}; correct `certificate` and `identity` of the login"),
        )
    })
}
