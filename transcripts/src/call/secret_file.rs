//! Reads the secrets in a file that an option or a variable names.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::encoding::{self, INVALID_BYTE, has_invalid_byte};
use fencelab_base::sync::lock;
use fencelab_secrets::names::{self, NameKind};
use fencelab_secrets::{SHORTEST, given, settings};

/// The placeholders for a file that holds only the password, each with what follows the password there. Not every
/// agent takes both forms.
pub const PASSWORD_FILES: [(&str, &str); 2] = [("password-file", "\n"), ("raw-password-file", "")];

/// What may stand before the path.
const PREFIXES: [&str; 3] = ["@", "file://", "file:"];
/// The endings by which a name says that its value is a path.
const NAME_ENDINGS: [&str; 3] = ["file", "filename", "path"];
/// A larger file holds no login.
const SIZE_LIMIT: u64 = 1 << 16;

/// A file with secrets, as in `password_file=PATH`, `token=@PATH` or `config=PATH`.
pub struct SecretFile {
    /// All that must be masked. The most likely password comes first.
    pub secrets: Vec<String>,
    /// The value that names such a file in a template, if the file holds nothing but its first secret.
    pub(super) placeholder: Option<String>,
}

impl SecretFile {
    /// Reads the file that the value of an option or a variable names. Returns `None` unless it holds a secret.
    #[must_use]
    pub fn read(name: &str, value: &str) -> Option<Self> {
        let prefix = PREFIXES.into_iter().find(|prefix| value.starts_with(prefix)).unwrap_or_default();
        let path = expand_home(&value[prefix.len()..]);
        let text = read_text(&path)?;
        let mut file = Self::parse(name, value, prefix, &path, &text)?;

        // The agent sends the bytes of its file, so it keeps that file, and those bytes are masked.
        if let Some(raw) = Self::report_invalid(&path, &text, &file.secrets) {
            file.placeholder = None;
            file.secrets
                .extend(Self::parse(name, value, prefix, &path, &raw).into_iter().flat_map(|it| it.secrets));
        }
        Some(file)
    }

    /// Warns once if one of the secrets in the text of a file has an invalid byte.
    ///
    /// It then returns the file with one character for each byte. The masking also looks for a secret in that form,
    /// so the secrets of this text match the bytes that a client sends, whatever their code page is.
    pub fn report_invalid(path: &Path, text: &str, secrets: &[impl AsRef<str>]) -> Option<String> {
        static REPORTED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

        let mut lines = secrets.iter().flat_map(|secret| secret.as_ref().lines());
        let invalid = lines.find(|line| has_invalid_byte(line))?;
        // A secret may be unescaped, and then differs from its line.
        let index = text.lines().position(|line| line.contains(invalid));
        let line = index.or_else(|| text.lines().position(has_invalid_byte))? + 1;
        if lock(&REPORTED).insert(std::path::absolute(path).ok()?) {
            tracing::warn!("{}:{line}: {INVALID_BYTE}, so that fencelab can use its secret", path.display());
        }
        Some(std::fs::read(path).ok()?.into_iter().map(char::from).collect())
    }

    fn parse(name: &str, value: &str, prefix: &str, path: &Path, text: &str) -> Option<Self> {
        let subject = subject_of(name);
        let mut secrets = settings::find(text);

        // Any word may happen to be the name of a file, so only what that calls a secret is one.
        let names_file = !prefix.is_empty() || subject.is_some() || value.contains(['/', '.']);
        let subject = subject.unwrap_or_else(|| name.to_owned());
        let all_lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.is_empty()));
        let (line, is_only_line) = (*all_lines.first()?, all_lines.len() == 1);

        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let is_one_word = is_only_line && !line.contains(char::is_whitespace);
        let is_marked = !prefix.is_empty() || names::is_secret(&stem) || given::looks_like_token(line);
        let is_user = names::classify(&subject) == Some(NameKind::User);
        let is_secret = names_file && (names::is_secret(&subject) || is_one_word && is_marked && !is_user);
        if !secrets.is_empty() || !is_secret || !is_only_line && text.trim_start().starts_with(['[', '{']) {
            return (!secrets.is_empty()).then_some(Self { secrets, placeholder: None });
        }

        // Of a user and a password, the password comes last.
        let lines = all_lines.into_iter().filter(|line| is_only_line || !line.starts_with('#'));
        secrets.extend(lines.rev().flat_map(parts_of).map(str::to_owned));
        secrets.dedup();
        let (placeholder, _) = PASSWORD_FILES[usize::from(!text.ends_with('\n'))];
        let placeholder = is_only_line.then(|| format!("{prefix}{{{placeholder}}}"));
        (!secrets.is_empty()).then_some(Self { secrets, placeholder })
    }

    /// Returns the secrets in the file that a value names, if there are any.
    #[must_use]
    pub fn secrets_of(name: &str, value: &str) -> Vec<String> {
        Self::read(name, value).map(|file| file.secrets).unwrap_or_default()
    }

    /// Returns the secrets in the files that the words of a command name: `name=PATH`, `--name PATH` or `PATH`.
    #[must_use]
    pub fn secrets_of_words(words: &[&str]) -> Vec<String> {
        let previous_words = [""].into_iter().chain(words.iter().copied());
        let options = previous_words.zip(words).map(|(previous, word)| {
            let is_option = previous.starts_with('-') && !previous.contains('=');
            word.split_once('=').unwrap_or((if is_option { previous } else { "" }, word))
        });
        options.flat_map(|(name, value)| Self::secrets_of(name, value.trim().trim_matches('"'))).collect()
    }
}

/// Returns what the file of an option holds, such as `token_` for `token_file`, if its name speaks of a file.
fn subject_of(name: &str) -> Option<String> {
    let lower = name.to_ascii_lowercase();
    NAME_ENDINGS.iter().find_map(|ending| lower.strip_suffix(ending)).map(str::to_owned)
}

fn expand_home(path: &str) -> PathBuf {
    match (path.strip_prefix("~/"), std::env::var_os("HOME")) {
        (Some(rest), Some(home)) => Path::new(&home).join(rest),
        _ => path.into(),
    }
}

/// Returns a line of a secret file, and the parts of it that an agent may send alone. The line may have quotes, or be
/// `USER:PASSWORD`, `ID=TOKEN` or `Bearer TOKEN`.
fn parts_of(line: &str) -> impl Iterator<Item = &str> {
    let ends = [':', '=', ' ', '\t'].into_iter().filter_map(|sign| Some(line.split_once(sign)?.1));
    let parts = [line].into_iter().chain(ends).map(settings::unquote);
    [line].into_iter().chain(parts.filter(|part| part.len() >= SHORTEST))
}

/// Reading a pipe would take its content from the agent. The words of a program are code, and a private key is never
/// sent.
fn read_text(path: &Path) -> Option<String> {
    let metadata = path.metadata().ok().filter(|it| it.is_file() && it.len() <= SIZE_LIMIT)?;
    let text = encoding::decode_with_unix_lines(&std::fs::read(path).ok()?);

    // A file of variables for a shell may begin like a script.
    let is_setting = |line: &str| line.contains('=') && !line.contains(['$', '(', '`']);
    let mut statements =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let is_script = text.starts_with("#!") && !statements.all(is_setting)
        || metadata.permissions().mode() & 0o111 != 0 && text.contains('(') && text.lines().count() > 1;
    (!is_script && !text.contains('\0') && !text.trim_start().starts_with("-----BEGIN")).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(option: &str, content: &[u8]) -> Option<SecretFile> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("x");
        std::fs::write(&path, content).unwrap();
        let (name, value) = option.split_once('=').unwrap();
        SecretFile::read(name, &value.replace("PATH", path.to_str().unwrap()))
    }

    #[test]
    fn a_file_with_one_secret_gets_a_placeholder() {
        for (option, content, placeholder) in [
            ("password_file=PATH", &b"walnut\n"[..], "{password-file}"),
            ("--passwordFile=PATH", b"\xef\xbb\xbfwalnut\r\n", "{password-file}"),
            ("API_TOKEN_PATH=PATH", b"walnut", "{raw-password-file}"),
            ("apikey_file=PATH", b"\xff\xfew\0a\0l\0n\0u\0t\0", "{raw-password-file}"),
            ("credentials=PATH", b"walnut\n", "{password-file}"),
            ("word=@PATH", b"walnut\n", "@{password-file}"),
            ("secret=file:PATH", b"walnut\n", "file:{password-file}"),
        ] {
            let file = read(option, content).unwrap_or_else(|| panic!("{option}"));
            assert_eq!(file.secrets, ["walnut"], "{option}");
            assert_eq!(file.placeholder.as_deref(), Some(placeholder), "{option}");
        }
    }

    #[test]
    fn a_file_of_settings_has_the_secrets_that_it_names() {
        for content in [
            "[pdu]\nuser = admin\npassword = walnut\n",
            "{\"user\": \"admin\",\n \"token\": \"walnut\"}",
            "user: admin\npassword: walnut\n",
            "export PDU_PASSWORD='walnut'\n",
            "machine pdu login admin password walnut\n",
            "# rack 4\nmachine pdu login admin password walnut\n",
            "password = walnut  # rack 4\n",
            "user admin\npassword walnut\n",
            "defVersion 2c\ndefCommunity walnut\n",
            "token: >-\n  walnut\n",
            "url = https://admin:walnut@pdu/\n",
            "user = \"admin:walnut\"\n",
            "#!/bin/sh\nPDU_PASSWORD=walnut\n",
        ] {
            let file = read("config=PATH", content.as_bytes()).unwrap_or_else(|| panic!("{content}"));
            assert_eq!((file.secrets[0].as_str(), file.placeholder), ("walnut", None), "{content}");
        }
    }

    #[test]
    fn a_setting_is_secret_with_all_its_blanks_and_signs() {
        for password in ["correct horse battery", "Wal;nut,77&x", "wal #nut"] {
            let file = read("config=PATH", format!("[pdu]\npassword = {password}\n").as_bytes()).unwrap();
            assert!(file.secrets.iter().any(|secret| secret == password), "{password}");
        }
    }

    #[test]
    fn a_secret_file_may_have_more_than_its_secret() {
        for content in [
            "# rack 4\nwalnut\n",
            "admin\nwalnut\n",
            "\"walnut\"",
            "Bearer walnut",
            "root@pam!id=walnut",
            "pdu walnut",
        ] {
            let file = read("token_file=PATH", content.as_bytes()).unwrap_or_else(|| panic!("{content}"));
            assert!(file.secrets.iter().any(|secret| secret == "walnut"), "{content}");
        }
    }

    #[test]
    fn the_password_of_a_login_is_a_secret_by_itself() {
        assert_eq!(read("auth_file=PATH", b"admin:walnut\n").unwrap().secrets, ["admin:walnut", "walnut"]);
    }

    #[test]
    fn other_files_hold_no_secret() {
        for (option, content) in [
            ("status_file=PATH", "running\n"),
            ("user=@PATH", "admin\n"),
            ("key_file=PATH", "-----BEGIN PRIVATE KEY-----\nMC4CAQ\n"),
            ("tool_path=PATH", "#!/bin/sh\npassword=$1\n"),
            ("password_file=PATH", ""),
            ("password_file=PATH.missing", "walnut"),
            ("password_file=/dev/zero", ""),
        ] {
            assert!(read(option, content.as_bytes()).is_none(), "{option}");
        }
    }

    #[test]
    fn a_secret_with_an_invalid_byte_is_masked_as_the_agent_sends_it() {
        // This is a Russian word in Windows-1251, and the euro sign of Windows-1252.
        let password = b"\xef\xe0\xf0\xee\xeb\xfc\x80";
        for (option, start) in [("password_file=PATH", &b""[..]), ("config=PATH", b"[pdu]\npassword = ")] {
            let file = read(option, &[start, password, b"\n"].concat()).unwrap();
            let mut known = fencelab_secrets::KnownSecrets::default();
            for secret in &file.secrets {
                known.add("password", secret.as_bytes());
            }

            assert!(known.find(password).contains(&(0..password.len())), "{option}");
            assert_eq!(file.placeholder, None);
        }
    }

    #[test]
    fn an_invalid_byte_in_a_comment_changes_no_secret() {
        assert_eq!(read("config=PATH", b"# K\xf6ln\npassword = walnut\n").unwrap().secrets, ["walnut"]);
    }
}
