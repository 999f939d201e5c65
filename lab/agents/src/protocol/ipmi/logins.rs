//! Reads the logins of a real BMC.

use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_wire::Secret;
use fencelab_wire::ipmi::tap::IpmiCredential;

use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::variable;

const LOGIN_FILE: LoginFileFormat = LoginFileFormat {
    begin: &["user"],
    keys: &["user", "password", "kg"],
    hint: "write lines user=…, password=… and, if there is one, kg=…",
};

/// Reads the logins of a BMC from a file, or else from FENCELAB_BMC_USER, FENCELAB_BMC_PASSWORD and
/// FENCELAB_BMC_KG. Without a password there is no login.
pub(crate) fn read_logins(file: Option<&Path>) -> Result<Vec<IpmiCredential>, VerbError> {
    let Some(path) = file else {
        let get = |name: &str| variable(&format!("FENCELAB_BMC_{name}"));
        return Ok(credential(get("USER"), get("PASSWORD"), get("KG")).into_iter().collect());
    };
    file::read(path, &LOGIN_FILE)?
        .iter()
        .map(|login| {
            credential(login.get("user"), login.get("password"), login.get("kg"))
                .ok_or_else(|| login.error("the file contains no password"))
        })
        .collect()
}

fn credential(
    username: Option<String>,
    password: Option<String>,
    kg: Option<String>,
) -> Option<IpmiCredential> {
    Some(IpmiCredential { username, password: Secret::from(password?), kg: kg.map(parse_key) })
}

/// A key may have any bytes, so it can also be written as `0x` and hexadecimal digits.
fn parse_key(text: String) -> Secret {
    let bytes = text.strip_prefix("0x").and_then(|digits| fencelab_base::hex::decode(digits.as_bytes()));
    bytes.map_or_else(|| Secret::from(text), Secret::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The user, the password, and whether there is a key.
    type LoginParts = (Option<String>, Vec<u8>, bool);

    fn read(text: &str) -> Result<Vec<LoginParts>, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        let logins = read_logins(Some(file.path())).map_err(|failure| failure.error.to_string())?;
        Ok(logins
            .into_iter()
            .map(|it| (it.username, it.password.expose().to_vec(), it.kg.is_some()))
            .collect())
    }

    #[test]
    fn a_file_holds_logins() {
        let two = read("user=root\npassword=a\nuser=admin\npassword=x\nkg=k\n").unwrap();
        assert_eq!(
            two,
            [(Some("root".into()), b"a".to_vec(), false), (Some("admin".into()), b"x".to_vec(), true)]
        );
        assert_eq!(read("password=x").unwrap(), [(None, b"x".to_vec(), false)]);
        assert!(read("user=root\n").unwrap_err().contains("no password"));
    }
}
