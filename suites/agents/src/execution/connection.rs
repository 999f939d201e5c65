//! Makes the details of a case that are about reaching the device take effect: in the agent's options, in the files
//! that they name, and at the device's endpoint.

use std::collections::BTreeMap;
use std::fs::{self, FileTimes};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::SystemTime;

use fencelab_serve::{ClientKey, EndpointSecurity, KeyLogin, ServerCertificate};
use tempfile::NamedTempFile;

use crate::execution::arguments::AgentInput;
use crate::model::account::Account;
use crate::model::call_detail::{AddressForm, CertificateKind, KeyKind};
use crate::model::case::Case;
use crate::model::connection::{ConnectionDetails, IDENTITY_FILE, PORT_AS_IP, SSL_INSECURE, SSL_SECURE};
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{PASSWORD, PASSWORD_SCRIPT};

/// The name of the program that starts gnutls-cli with the lab's authority. GnuTLS has no variable for it.
const GNUTLS_WRAPPER: &str = "gnutls-cli";
/// The option that names that program.
const GNUTLS_OPTION: &str = "gnutlscli_path";

/// Returns the name of a key's file.
fn key_name(kind: KeyKind) -> &'static str {
    match kind {
        KeyKind::Right => "account.key",
        KeyKind::Wrong => "unknown.key",
    }
}

/// Returns the path of a file of [`write_files`], as seen from the folder of a run. It is relative, because agents
/// put it into command lines without quotes, and TMPDIR may contain a blank.
fn shared_path(name: &str) -> String {
    format!("../{name}")
}

/// Returns whether the value of `identity_file` names the key of the account.
pub(crate) fn is_right_key(path: &Path) -> bool {
    path == Path::new(&shared_path(key_name(KeyKind::Right)))
}

/// Writes the keys and the wrapper of gnutls-cli into the folder that holds the folders of all runs.
pub(crate) fn write_files(folder: &Path) -> io::Result<()> {
    let wrapper = "#!/bin/sh\nexec gnutls-cli --x509cafile \"$SSL_CERT_FILE\" \"$@\"\n";
    for (name, text, mode) in [
        (key_name(KeyKind::Right), ClientKey::Account.to_openssh()?, 0o600),
        (key_name(KeyKind::Wrong), ClientKey::Unknown.to_openssh()?, 0o600),
        (GNUTLS_WRAPPER, wrapper.to_owned(), 0o700),
    ] {
        // A restricted agent may have put a link there, which must not be followed.
        let mut file = fs::File::options().write(true).create_new(true).open(folder.join(name))?;
        file.write_all(text.as_bytes())?;
        file.set_permissions(fs::Permissions::from_mode(mode))?;
    }
    Ok(())
}

/// These make ssh ignore the user's and the machine's settings and keys, and accept the host key of the emulated device.
///
/// They are no part of a case, whose options stored reports and journals refer to. A later `-F` overrides ours.
const SSH_ISOLATION: &str =
    "-F /dev/null -o IdentityFile=none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null ";

/// Puts [`SSH_ISOLATION`] before the arguments for ssh in these options.
pub(crate) fn ignore_ssh_settings(options: &mut BTreeMap<String, String>) {
    if let Some(arguments) = options.get_mut("ssh_options").filter(|arguments| !arguments.is_empty()) {
        arguments.insert_str(0, SSH_ISOLATION);
    }
}

/// Does the same for those of a recorded call, which reach the agent's input without being options of the case.
pub(crate) fn ignore_recorded_ssh_settings(input: &mut AgentInput) {
    let isolate = |word: &str| {
        let value = ["ssh_options=", "--ssh-options="].iter().find_map(|name| word.strip_prefix(name));
        match value.map(|value| value.trim_start_matches('"')) {
            Some(value) if value.starts_with('-') && !value.contains(SSH_ISOLATION) => {
                word.replacen(value, &format!("{SSH_ISOLATION}{value}"), 1)
            }
            _ => word.to_owned(),
        }
    };
    input.args = input.args.iter().map(|word| isolate(word)).collect();
    input.stdin = input.stdin.split_inclusive('\n').map(isolate).collect();
}

/// Changes the options of a call as the details of its case demand.
pub(crate) fn adjust_options(options: &mut Vec<(String, String)>, case: &Case, metadata: &AgentMetadata) {
    let details = ConnectionDetails::from_case(case);
    let mut removed: Vec<&str> = Vec::new();
    let mut added: Vec<(&str, String)> = Vec::new();
    if details.certificate.is_some() || details.tls_option.is_some() {
        removed.extend([SSL_INSECURE, SSL_SECURE]);
        let setting =
            details.tls_option.map(|option| option.setting()).or_else(|| verifying_option(metadata));
        if let Some((name, value)) = setting {
            added.push((name, value.to_owned()));
        }
        // Only these two imply TLS. For the other settings, an agent that also speaks plain HTTP needs `ssl`.
        let implies_tls = matches!(setting, Some((SSL_INSECURE | SSL_SECURE, "1")));
        if !implies_tls && !is_on_by_default(metadata, "ssl") {
            added.push(("ssl", "1".to_owned()));
        }
    }
    if details.verifies() && !case.options.contains_key(GNUTLS_OPTION) {
        added.push((GNUTLS_OPTION, shared_path(GNUTLS_WRAPPER)));
    }
    if let Some(kind) = details.key {
        removed.extend(PASSWORD.iter().chain(PASSWORD_SCRIPT));
        added.push((IDENTITY_FILE, shared_path(key_name(kind))));
    }
    if let Some(family) = details.family {
        added.push((family.option(), "1".to_owned()));
    }
    if details.address == Some(AddressForm::InPlug) {
        let names = ["ip", "ipaddr"];
        let address = options.iter().find(|(name, _)| names.contains(&name.as_str()));
        let plug = metadata.find_parameter(&["plug", "port"]);
        if let (Some(plug), Some((_, address))) = (plug, address) {
            added.push((plug, address.clone()));
        }
        added.push((PORT_AS_IP, "1".to_owned()));
        removed.extend(names);
    }
    added.retain(|(name, _)| metadata.parameters.contains_key(*name));
    removed.extend(added.iter().map(|(name, _)| name));
    options.retain(|(name, _)| !removed.contains(&name.as_str()));
    options.extend(added.into_iter().map(|(name, value)| (name.to_owned(), value)));
}

/// Returns the option that makes an agent verify, or `None` if it must do so unless it is told otherwise.
fn verifying_option(metadata: &AgentMetadata) -> Option<(&'static str, &'static str)> {
    if !metadata.parameters.contains_key(SSL_INSECURE) {
        return Some((SSL_SECURE, "1"));
    }
    is_on_by_default(metadata, SSL_INSECURE).then_some((SSL_INSECURE, "0"))
}

fn is_on_by_default(metadata: &AgentMetadata, name: &str) -> bool {
    let default = metadata.parameters.get(name).and_then(|parameter| parameter.default.as_deref());
    default.is_some_and(|value| matches!(value.to_ascii_lowercase().as_str(), "1" | "yes" | "on" | "true"))
}

/// Returns the host and the port that an agent is given for a device. A port of 0 is not given.
pub(crate) fn spell_address(form: Option<AddressForm>, address: SocketAddr, name: &str) -> (String, u16) {
    match form {
        Some(AddressForm::Name) => (name.to_owned(), address.port()),
        Some(AddressForm::Ipv6InBrackets) => (format!("[{}]", address.ip()), address.port()),
        Some(AddressForm::WithPort) => (address.to_string(), 0),
        Some(AddressForm::Ipv6 | AddressForm::InPlug) | None => (address.ip().to_string(), address.port()),
    }
}

/// Returns the settings of the target's endpoint.
pub(crate) fn endpoint_security(details: ConnectionDetails, account: &Account) -> EndpointSecurity {
    let certificate = match details.certificate {
        None | Some(CertificateKind::Right) => ServerCertificate::Valid,
        Some(CertificateKind::Untrusted) => ServerCertificate::Untrusted,
        Some(CertificateKind::OtherName) => ServerCertificate::OtherName,
        Some(CertificateKind::Expired) => ServerCertificate::Expired,
    };
    let key_login =
        details.key.map(|_| KeyLogin { key: Some(ClientKey::Account), password: account.password.clone() });
    EndpointSecurity { certificate, key_login, ..EndpointSecurity::default() }
}

/// A copy of the certificate of the lab's authority for one run. Its time of access shows whether the agent has
/// loaded it.
pub(crate) struct AuthorityFile(NamedTempFile);

impl AuthorityFile {
    /// Writes the copy into a folder. It is removed when it is dropped.
    pub(crate) fn create(folder: &Path) -> io::Result<Self> {
        let mut file = tempfile::Builder::new().prefix("authority-").suffix(".pem").tempfile_in(folder)?;
        file.write_all(fencelab_serve::authority_certificate()?.as_bytes())?;
        // Linux notes an access by default only if the last one is older than the last change.
        file.as_file().set_times(FileTimes::new().set_accessed(SystemTime::UNIX_EPOCH))?;
        Ok(Self(file))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }

    /// Returns whether the file was read. It never was on a file system that notes no accesses.
    pub(crate) fn was_read(&self) -> bool {
        let accessed = fs::metadata(self.path()).and_then(|metadata| metadata.accessed());
        accessed.is_ok_and(|time| time > SystemTime::UNIX_EPOCH)
    }
}
