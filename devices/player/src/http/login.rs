//! Finds the user, the password and other secrets in a recorded request.

use std::ops::Range;

use fencelab_devices::Credentials;
use fencelab_devices::protocol::http::{form_fields, line};
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::Request;
use regex::bytes::{Regex, regex};

/// The token that stands for the user. It is valid in any part of a request.
pub const USER: &str = "zqUserqz";
/// The token that stands for the password.
pub const PASSWORD: &str = "zqPasswordqz";
/// The token that stands for any other secret.
pub const SECRET: &str = "zqSecretqz";

/// The names that stand for a user only beside a password.
fn other_user_pattern() -> &'static Regex {
    regex!(r#"(?i-u)\b(?:u|uid|usr|uname|email|client_id|\w+_user(?:name)?)(?:=|"\s*:\s*")([^&"+;\s]+)"#)
}

/// The two parameters of a login of XML-RPC, which have no names.
fn unnamed_login_pattern() -> &'static Regex {
    regex!(
        r"(?is)<methodName>[^<]*login[^<]*</methodName>(?:\s*<[^>]*>)+([^<\s][^<]*)(?:<[^>]*>\s*)+(\*{8})<"
    )
}

/// Returns the users, passwords and other secrets in a text, in order and without overlaps, each with the token that stands for it.
/// Only the first user and the first password are those of a login.
pub fn credentials(text: &[u8]) -> Vec<(&'static str, Range<usize>)> {
    let unnamed = unnamed_login_pattern().captures(text);
    if let Some((user, password)) = unnamed.and_then(|groups| groups.get(1).zip(groups.get(2))) {
        return vec![(USER, user.range()), (PASSWORD, password.range())];
    }
    let mut found: Vec<(&str, Range<usize>)> = Vec::new();
    for field in FieldFinder::new(TextSyntax::Data).find(text) {
        let token = match field.kind {
            NameKind::User => USER,
            NameKind::Password => PASSWORD,
            NameKind::Token | NameKind::Ambiguous | NameKind::Command => SECRET,
        };
        // A name such as `key` holds a setting or a plug, unless the recorder has masked its value.
        let is_setting = field.kind == NameKind::Ambiguous && !field.is_masked();
        if !is_setting && found.last().is_none_or(|(_, last)| last.end <= field.range.start) {
            let is_first = found.iter().all(|(known, _)| *known != token);
            found.push((if is_first { token } else { SECRET }, field.range));
        }
    }

    if place_of(&found, PASSWORD).is_some()
        && place_of(&found, USER).is_none()
        && let Some(user) = other_user_pattern().captures(text).and_then(|found| found.get(1))
        && found.iter().all(|(_, other)| other.end <= user.start() || user.end() <= other.start)
    {
        found.push((USER, user.range()));
        found.sort_by_key(|(_, range)| range.start);
    }
    found
}

fn place_of(credentials: &[(&str, Range<usize>)], token: &str) -> Option<Range<usize>> {
    credentials.iter().find(|(known, _)| *known == token).map(|(_, range)| range.clone())
}

/// Returns whether the target or the content of a request has a password.
pub fn has_password(request: &Request) -> bool {
    [request.target.as_bytes(), &request.body]
        .iter()
        .any(|text| place_of(&credentials(text), PASSWORD).is_some())
}

/// Returns the user that a request names beside its password.
pub fn recorded_user(request: &Request) -> Option<String> {
    let line = line(request);
    let found = credentials(line.as_bytes());
    place_of(&found, PASSWORD)?;
    let place = place_of(&found, USER)?;

    let user = line.get(place.clone()).filter(|user| *user != PLACEHOLDER)?;
    if line[..place.start].ends_with('=') {
        return form_fields(user)?.pop().map(|(user, _)| user);
    }
    Some(serde_json::from_str(&format!("\"{user}\"")).unwrap_or_else(|_| user.to_owned()))
}

/// Returns a target or a content with the lab's user and password in place of the recorded ones.
pub fn with_lab_login(text: &[u8]) -> Vec<u8> {
    let lab = Credentials::default();
    let mut changed = text.to_vec();
    for (token, range) in credentials(text).into_iter().rev().filter(|(token, _)| *token != SECRET) {
        changed.splice(range, if token == USER { lab.user.bytes() } else { lab.password.bytes() });
    }
    changed
}
