//! Reads the communities and users of a real SNMP agent.

use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::DeviceLogin;
use fencelab_wire::Secret;
use fencelab_wire::snmp::tap::SnmpCredential;
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol};

use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::variable;

const LOGIN_FILE: LoginFileFormat = LoginFileFormat {
    begin: &["user", "community"],
    keys: &["community", "user", "password", "auth", "privacy-password", "privacy"],
    hint: "write a line community=…, or lines user=…, auth=SHA, password=…, privacy=AES, privacy-password=…",
};

/// Reads the logins of an agent from a file, or else from FENCELAB_SNMP_COMMUNITY, and FENCELAB_SNMP_USER
/// with FENCELAB_SNMP_PASSWORD, FENCELAB_SNMP_AUTH, FENCELAB_SNMP_PRIVACY_PASSWORD (the password if not given)
/// and FENCELAB_SNMP_PRIVACY (or `none`).
///
/// The logins are for listening, so a user without a hash or a cipher is returned with each, SHA and AES first.
pub(crate) fn read_logins(file: Option<&Path>) -> Result<Vec<SnmpCredential>, VerbError> {
    read_each(file, &|get| {
        let mut logins = vec![login(get, Some("AES"))?];
        if get("community").is_some() || get("password").is_none() {
            return Ok(logins);
        }

        let hashes = given_or_all(get("auth"), "SHA", &AuthProtocol::ALL.map(AuthProtocol::name));
        let ciphers = given_or_all(get("privacy"), "AES", &PrivProtocol::ALL.map(PrivProtocol::name));
        let pairs = ciphers.iter().flat_map(|cipher| hashes.iter().map(move |hash| (hash, cipher)));
        for (hash, cipher) in pairs.skip(1) {
            let with_protocols = |key: &str| match key {
                "auth" => Some(hash.clone()),
                "privacy" => Some(cipher.clone()),
                _ => get(key),
            };
            logins.push(login(&with_protocols, None)?);
        }
        Ok(logins)
    })
}

/// Returns the protocol that a login names, or else all of them with the usual one first.
fn given_or_all(given: Option<String>, usual: &str, all: &[&str]) -> Vec<String> {
    if let Some(given) = given {
        return vec![given];
    }
    let others = all.iter().filter(|name| **name != usual);
    [&usual].into_iter().chain(others).map(|name| (*name).to_owned()).collect()
}

/// Reads the logins for a walk. It encrypts only if they ask for that, because a device refuses encryption
/// from a user who has no key for it.
pub(super) fn read_walk_logins(file: Option<&Path>) -> Result<Vec<SnmpCredential>, VerbError> {
    read_each(file, &|get| Ok(vec![login(get, None)?]))
}

/// A function that makes credentials from the values of one login.
type LoginReader<'a> = &'a dyn Fn(&dyn Fn(&str) -> Option<String>) -> Result<Vec<SnmpCredential>, String>;

fn read_each(file: Option<&Path>, read: LoginReader<'_>) -> Result<Vec<SnmpCredential>, VerbError> {
    if let Some(path) = file {
        let mut logins = Vec::new();
        for lines in file::read(path, &LOGIN_FILE)? {
            logins.extend(read(&|key| lines.get(key)).map_err(|what| lines.error(&what))?);
        }
        return Ok(logins);
    }
    let get = |key: &str| variable(&format!("FENCELAB_SNMP_{}", key.to_uppercase().replace('-', "_")));
    let mut logins = Vec::new();
    if let Some(community) = get("community") {
        logins.push(SnmpCredential::Community(Secret::from(community)));
    }
    if get("user").is_some() {
        // `login` would prefer the community, so it must not see it.
        let user = read(&|key| if key == "community" { None } else { get(key) });
        logins.extend(
            user.map_err(|what| VerbError::new(ExitKind::Usage, format!("FENCELAB_SNMP_…: {what}")))?,
        );
    }
    Ok(logins)
}

/// Builds one login from its values. An error never quotes a value, except the name of a protocol.
fn login(
    get: &dyn Fn(&str) -> Option<String>,
    default_privacy: Option<&str>,
) -> Result<SnmpCredential, String> {
    if let Some(community) = get("community") {
        return Ok(SnmpCredential::Community(Secret::from(community)));
    }
    let values = LOGIN_FILE.keys.iter().filter_map(|key| Some(((*key).to_owned(), get(key)?)));
    let mut login = DeviceLogin(values.collect());
    match get("privacy") {
        Some(name) if name.eq_ignore_ascii_case("none") => {
            login.0.retain(|key, _| !key.starts_with("privacy"))
        }
        None if get("password").is_some() => {
            login.0.extend(default_privacy.map(|name| ("privacy".to_owned(), name.to_owned())));
        }
        _ => {}
    }
    login.snmp_user().map(SnmpCredential::User)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<SnmpCredential>, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        read_logins(Some(file.path())).map_err(|failure| failure.error.to_string())
    }

    #[test]
    fn communities_and_users_stand_in_one_file() {
        let logins = read(
            "community=private\nuser=lab\nauth=MD5\npassword=first one\nprivacy=DES\nprivacy-password=second\nuser=look\n",
        );
        let logins = logins.unwrap();
        let [SnmpCredential::Community(community), SnmpCredential::User(lab), SnmpCredential::User(look)] =
            logins.as_slice()
        else {
            panic!("{logins:?}")
        };
        assert_eq!(community.expose(), b"private");
        assert_eq!(
            (lab.name(), lab.auth(), lab.privacy()),
            ("lab", Some(AuthProtocol::Md5), Some(PrivProtocol::Des))
        );
        assert_eq!(
            lab.passphrases().map(|secret| secret.expose().to_vec()).collect::<Vec<_>>(),
            [b"first one".to_vec(), b"second".to_vec()]
        );
        assert_eq!((look.name(), look.auth()), ("look", None));
    }

    #[test]
    fn each_hash_and_cipher_is_tried_unless_the_login_names_one() {
        let logins = read("user=lab\npassword=passphrase\nprivacy-password=other phrase\n").unwrap();
        let [SnmpCredential::User(user), ..] = logins.as_slice() else { panic!("{logins:?}") };
        assert_eq!((user.auth(), user.privacy()), (Some(AuthProtocol::Sha1), Some(PrivProtocol::Aes128)));
        assert_eq!(logins.len(), AuthProtocol::ALL.len() * PrivProtocol::ALL.len());
    }

    #[test]
    fn a_password_also_encrypts_unless_privacy_is_none() {
        for (line, privacy) in [("", Some(PrivProtocol::Aes128)), ("privacy=none\n", None)] {
            let logins = read(&format!("user=lab\npassword=passphrase\n{line}")).unwrap();
            let [SnmpCredential::User(user), ..] = logins.as_slice() else { panic!("{logins:?}") };
            assert_eq!(user.privacy(), privacy);
        }
    }

    #[test]
    fn a_walk_does_not_encrypt_unless_its_login_says_so() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "user=lab\npassword=passphrase\n").unwrap();
        let logins = read_walk_logins(Some(file.path())).ok().unwrap();
        let [SnmpCredential::User(user)] = logins.as_slice() else { panic!("{logins:?}") };
        assert_eq!(user.privacy(), None);
    }

    #[test]
    fn what_is_wrong_tells_no_secret() {
        let error = read("user=lab\npassword=geheimnis\nauth=ROT13\n").unwrap_err();
        assert!(
            error.contains(":1:1:") && error.contains("ROT13") && !error.contains("geheimnis"),
            "{error}"
        );
        assert!(read("user=lab\nprivacy-password=geheimnis\n").unwrap_err().contains("no privacy without"));
    }
}
