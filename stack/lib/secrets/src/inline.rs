//! Finds passwords that an agent sends inside a command, where no prompt reveals them.

use std::ops::Range;

use memchr::memmem::find;

use crate::fields::hashed::is_whole_hash;
use crate::position;

/// The commands that take a user and a password.
const LOGIN_VERBS: [&str; 5] = ["auth", "authenticate", "login", "logon", "signin"];

/// A detector of login commands that contain a password. It examines each piece by itself, because programs
/// send such a line at once.
#[derive(Debug, Default)]
pub struct InlinePasswords {
    /// Whether the device has spoken of a challenge, and has not got a hash since.
    is_challenged: bool,
}

impl InlinePasswords {
    /// Takes note of what the device has sent.
    pub fn note_answer(&mut self, bytes: &[u8]) {
        self.is_challenged |= has_word(bytes, &["challenge", "nonce"]);
    }

    /// Returns the range of a password in the bytes that the client has sent.
    pub fn find_password(&mut self, bytes: &[u8]) -> Option<Range<usize>> {
        if crate::http::starts_message(bytes) {
            return ribcl(bytes);
        }
        ribcl(bytes).or_else(|| self.find_hashed_login(bytes)).or_else(|| login_password(bytes))
    }

    /// Finds the hash in the answer to a challenge, or in a line such as `clogin USER HASH`.
    fn find_hashed_login(&mut self, bytes: &[u8]) -> Option<Range<usize>> {
        let mut words = bytes.split(u8::is_ascii_whitespace);
        let is_login = has_word(words.clone().next()?, &["auth", "login", "logon", "response"]);
        let hash = words.rfind(|word| is_whole_hash(word))?;
        let start = find(bytes, hash)?;
        (std::mem::take(&mut self.is_challenged) || is_login).then_some(start..start + hash.len())
    }
}

/// Finds the password in the first line of the form `login USER PASSWORD`. It reaches to the end of that line.
pub(crate) fn login_password(text: &[u8]) -> Option<Range<usize>> {
    let mut end = 0;
    text.split_inclusive(|byte| b"\r\n".contains(byte)).find_map(|line| {
        let line_end = end + line.trim_ascii_end().len();
        end += line.len();
        let (verb, rest) = split_word(line.trim_ascii());
        let (user, password) = split_word(rest);

        let is_login = LOGIN_VERBS.iter().any(|known| verb.eq_ignore_ascii_case(known.as_bytes()));
        // Options have names, by which other rules find the password.
        let is_user = user != b"as" && !user.starts_with(b"-") && !user.contains(&b'=');
        (is_login && is_user && !password.is_empty()).then(|| line_end - password.len()..line_end)
    })
}

fn split_word(text: &[u8]) -> (&[u8], &[u8]) {
    let (word, rest) = text.split_at(position(text, 0, |byte| byte.is_ascii_whitespace()));
    (word, rest.trim_ascii_start())
}

fn has_word(bytes: &[u8], words: &[&str]) -> bool {
    words.iter().any(|word| bytes.windows(word.len()).any(|it| it.eq_ignore_ascii_case(word.as_bytes())))
}

/// Finds the password in `<LOGIN USER_LOGIN = "USER" PASSWORD = "PASSWORD">` (HPE's RIBCL).
fn ribcl(bytes: &[u8]) -> Option<Range<usize>> {
    let login = find(bytes, b"<LOGIN ")?;
    let word = login + find(bytes.get(login..)?, b"PASSWORD")?;
    let start = word + bytes.get(word..)?.iter().position(|byte| *byte == b'"')? + 1;
    let length = bytes.get(start..)?.iter().position(|byte| *byte == b'"')?;
    (length > 0).then_some(start..start + length)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret<'a>(greeting: &str, line: &'a str) -> Option<&'a str> {
        let mut in_line = InlinePasswords::default();
        in_line.note_answer(greeting.as_bytes());
        in_line.find_password(line.as_bytes()).map(|range| &line[range])
    }

    #[test]
    fn a_hash_is_a_password_only_in_a_login() {
        let hash = "90d5c4d6fb82cdb5744c8cec76c8e8ca";

        assert_eq!(secret("100 HELLO 4EF6CB52\r\n", &format!("clogin lab {hash}\r\n")), Some(hash));
        assert_eq!(secret("Challenge: 4EF6CB52\r\n> ", &format!("{hash}\r")), Some(hash));
        assert_eq!(secret("> ", &format!("stop {hash}\r")), None);
    }

    #[test]
    fn a_login_command_needs_no_greeting_and_may_come_with_other_lines() {
        for piece in
            ["login admin walnut\nport 3 0\nquit\n", "\r\n  LOGON admin  walnut\r\n", "auth lab walnut"]
        {
            assert_eq!(secret("", piece), Some("walnut"), "{piece}");
        }
        assert_eq!(secret("", "show login attempts today\n"), None);
    }

    #[test]
    fn passwords_in_the_middle_of_lines() {
        let netio = "100 HELLO 4EF6CB52 - KSHELL V1.5\r\n";
        assert_eq!(secret(netio, "login lab gehe im\r\n"), Some("gehe im"));
        for line in ["login lab\r\n", "login lab \r\n", "port 1\r\n", "quit\r\n"] {
            assert_eq!(secret(netio, line), None, "{line}");
        }
        assert_eq!(secret("> ", "login as admin\r\n"), None, "another device's command");
        let ilo = "<LOGIN USER_LOGIN = \"lab\" PASSWORD = \"geheim\">\r\n";
        assert_eq!(secret("", ilo), Some("geheim"));
        assert_eq!(secret("", "<LOGIN USER_LOGIN=\"lab\" PASSWORD=\"\">"), None);
    }
}
