//! Reads credentials files, which consist of `key=value` lines.
//!
//! A file may hold several logins. Certain keys, such as `user`, begin the next one. If a key occurs twice in one
//! login, its last value counts.
//!
//! ```text
//! # Empty lines and comments are skipped.
//! user=admin
//! password="two words"
//! user=operator
//! password=other
//! ```

use std::path::Path;

use fencelab_base::encoding;
use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_transcript::scan::given;

/// The keys of the logins of all protocols.
pub(crate) const ALL_KEYS: &[&str] = &[
    "user",
    "password",
    "community",
    "privacy-password",
    "kg",
    "token",
    "auth",
    "privacy",
    "identity",
    "certificate",
    "prompt",
];

/// The keys that the credentials file of one protocol may have.
pub(crate) struct LoginFileFormat {
    /// The keys that begin the next login.
    pub(crate) begin: &'static [&'static str],
    /// All keys.
    pub(crate) keys: &'static [&'static str],
    /// The hint that an error gives about the format.
    pub(crate) hint: &'static str,
}

/// One login of a credentials file, with the position of its first line for errors.
pub(crate) struct LoginEntry {
    place: String,
    hint: &'static str,
    values: Vec<(String, String)>,
}

impl LoginEntry {
    /// Returns the value of a key, if the login has it.
    pub(crate) fn get(&self, key: &str) -> Option<String> {
        self.values.iter().rev().find(|(name, _)| name == key).map(|(_, value)| value.clone())
    }

    /// Returns an error about this login.
    pub(crate) fn error(&self, what: &str) -> VerbError {
        VerbError::new(ExitKind::Input, format!("{}: {what}; {}", self.place, self.hint))
    }
}

/// Returns whether a text is a list of settings with a login among them, as for a protocol, a lab or an agent.
pub fn holds_logins(text: &str) -> bool {
    let is_login = |line: &str| {
        let key = line.split('=').next().unwrap_or_default().trim_end().to_lowercase();
        ALL_KEYS.contains(&key.as_str()) || !given::in_words(&[line]).is_empty()
    };
    let mut lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with(['#', '[']));
    lines.clone().all(|line| line.contains('=')) && lines.any(is_login)
}

/// Reads the logins of a file. The error texts never hold a value.
pub(crate) fn read(path: &Path, file_format: &LoginFileFormat) -> Result<Vec<LoginEntry>, VerbError> {
    let name = path.display();
    let hint = file_format.hint;
    let error_at =
        |line: usize, what: &str| VerbError::new(ExitKind::Input, format!("{name}:{line}:1: {what}; {hint}"));
    let bytes = output::read(path, InputKind::Settings)?;
    if let Some(line) = encoding::find_invalid_line(&bytes) {
        return Err(VerbError::new(ExitKind::Input, format!("{name}:{line}:1: {}", encoding::INVALID_BYTE)));
    }
    let text = encoding::decode(&bytes);
    let mut logins: Vec<LoginEntry> = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let (key, value) = line.split_once('=').ok_or_else(|| error_at(index + 1, "this line has no `=`"))?;
        let key = key.trim_end().to_lowercase();
        let value = unquoted(value.trim_start());
        let key = key.as_str();
        if !file_format.keys.contains(&key) {
            return Err(error_at(index + 1, "unknown key"));
        }
        if file_format.begin.contains(&key) || logins.is_empty() {
            logins.push(LoginEntry { place: format!("{name}:{}:1", index + 1), hint, values: Vec::new() });
        }
        if let Some(login) = logins.last_mut() {
            login.values.push((key.to_owned(), value.to_owned()));
        }
    }
    if logins.is_empty() {
        return Err(error_at(1, "the file contains no login"));
    }
    Ok(logins)
}

/// Removes the quotes around a value, if there are any. The text between them is taken as it is, including
/// blanks and other quotes.
fn unquoted(value: &str) -> &str {
    ['"', '\''].iter().find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote)).unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHAPE: LoginFileFormat = LoginFileFormat {
        begin: &["user"],
        keys: &["user", "password"],
        hint: "write user=… and password=…",
    };

    fn parse_logins(text: impl AsRef<[u8]>) -> Result<Vec<LoginEntry>, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), text).unwrap();
        read(file.path(), &SHAPE).map_err(|failure| failure.error.to_string())
    }

    #[test]
    fn a_user_begins_the_next_login() {
        let logins =
            parse_logins("# ours\nuser=root\npassword=a=b\n\nuser=admin\npassword=x\n").ok().unwrap();
        let values: Vec<_> = logins.iter().map(|login| (login.get("user"), login.get("password"))).collect();
        let some = |text: &str| Some(text.to_owned());
        assert_eq!(values, [(some("root"), some("a=b")), (some("admin"), some("x"))]);
        assert!(logins[1].error("odd").error.to_string().contains(":5:1: odd; write user=…"));
    }

    #[test]
    fn values_are_read_as_people_write_them() {
        for (line, password) in [
            ("password = x", "x"),
            ("Password=x \r", "x"),
            ("password=\"x\"", "x"),
            ("password = 'x y'", "x y"),
            // A password that begins or ends with a quote or a blank must be quoted.
            ("password=\" x \"", " x "),
            ("password=\"\"x\"\"", "\"x\""),
            ("password=\"it's'\"", "it's'"),
            ("password=\"x", "\"x"),
            ("password=\"", "\""),
        ] {
            assert_eq!(
                parse_logins(format!("{line}\n")).ok().unwrap()[0].get("password").as_deref(),
                Some(password),
                "{line}"
            );
        }
    }

    #[test]
    fn what_is_wrong_points_to_its_line_and_tells_no_secret() {
        let error = parse_logins("user=root\npasswort=geheim\n").err().unwrap();
        assert!(error.contains(":2:1: unknown key") && !error.contains("geheim"), "{error}");
        assert!(parse_logins("user=root\ngeheim\n").err().unwrap().contains(":2:1: this line has no `=`"));
        assert!(parse_logins("# nothing\n").err().unwrap().contains("contains no login"));
    }

    #[test]
    fn an_invalid_byte_is_refused_only_outside_comments() {
        assert!(parse_logins(b"# K\xf6ln\nuser=root\n").is_ok());

        let error = parse_logins(b"user=root\npassword=geheim\xe4\n").err().unwrap();
        assert!(error.ends_with(&format!(":2:1: {}", encoding::INVALID_BYTE)), "{error}");
    }
}
