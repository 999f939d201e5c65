//! Reads the logins of a real console.

use std::path::{Path, PathBuf};

use fencelab_common::exit::VerbError;
use fencelab_recorder::link::console::ConsoleCredential;
use fencelab_wire::Secret;

use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::variable;

pub(super) const LOGIN_FILE: LoginFileFormat = LoginFileFormat {
    begin: &["user"],
    keys: &["user", "password", "identity", "certificate", "prompt"],
    hint: "write lines user=… and password=…; for an SSH key, add identity=FILE and give its passphrase as the password; for TLS, add certificate=FILE and give its key as identity=FILE; if the device has an unusual password prompt, add prompt=WORDS",
};

/// Reads the logins of a console from a file, or else from FENCELAB_CONSOLE_USER, FENCELAB_CONSOLE_PASSWORD,
/// FENCELAB_CONSOLE_IDENTITY and FENCELAB_CONSOLE_PROMPT. A user name alone is not a login.
pub(crate) fn read_logins(file: Option<&Path>) -> Result<Vec<ConsoleCredential>, VerbError> {
    let Some(path) = file else {
        let get = |name: &str| variable(&format!("FENCELAB_CONSOLE_{name}"));
        return Ok(login(get("USER"), get("PASSWORD"), get("IDENTITY"), get("PROMPT")).into_iter().collect());
    };
    file::read(path, &LOGIN_FILE)?
        .iter()
        // A certificate alone is a login too, but it has no secret to mask.
        .filter(|lines| lines.get("certificate").is_none() || lines.get("password").is_some())
        .map(|lines| {
            login(lines.get("user"), lines.get("password"), lines.get("identity"), lines.get("prompt"))
                .ok_or_else(|| lines.error("the file contains neither a password nor an identity"))
        })
        .collect()
}

fn login(
    user: Option<String>,
    password: Option<String>,
    identity: Option<String>,
    prompt: Option<String>,
) -> Option<ConsoleCredential> {
    let password = password.map(Secret::from);
    let identity = identity.map(PathBuf::from);
    let is_login = password.is_some() || identity.is_some() || prompt.is_some();
    is_login.then_some(ConsoleCredential { user, password, identity, prompt })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<ConsoleCredential>, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        read_logins(Some(file.path())).map_err(|failure| failure.error.to_string())
    }

    #[test]
    fn a_file_holds_logins() {
        let logins =
            read("user=apc\npassword=geheim\nprompt=Magic word:\nuser=root\nidentity=keys/id\n").unwrap();
        let [first, second] = logins.as_slice() else { panic!("{logins:?}") };
        assert_eq!(first.password.as_ref().map(|it| it.expose().to_vec()), Some(b"geheim".to_vec()));
        assert_eq!(first.prompt.as_deref(), Some("Magic word:"));
        assert_eq!(
            (second.user.as_deref(), second.identity.as_deref()),
            (Some("root"), Some(Path::new("keys/id")))
        );
        assert!(read("user=root\n").unwrap_err().contains("neither a password nor an identity"));
        assert!(!format!("{logins:?}").contains("geheim"));
    }
}
