//! Finds the places at which a recording has masked a secret.

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::{Headers, Request, Response};

use super::login::with_lab_login;
use crate::words;

/// The number of hex digits in the token of an emulated device.
pub const TOKEN_DIGITS: usize = 32;

/// A masked value in a message.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct MaskedValue {
    /// The word before it, such as `Bearer` or the name of a cookie.
    pub label: String,
    /// That word with the signs up to the value.
    pub prefix: String,
    /// The character after it. At the end of a header field it is a line feed.
    pub next: Option<char>,
}

/// Returns the masked values of a request, apart from a password that is named as such.
pub fn in_request(request: &Request) -> Vec<MaskedValue> {
    let mut texts = header_lines(&request.headers);
    for part in [request.target.as_bytes(), &request.body] {
        texts.push(String::from_utf8_lossy(&with_lab_login(part)).into_owned());
    }
    texts.iter().flat_map(|text| in_text(text)).collect()
}

/// Returns the masked values of a response.
pub fn in_response(response: &Response) -> Vec<MaskedValue> {
    response_texts(response).iter().flat_map(|text| in_text(text)).collect()
}

/// Returns the token that an emulated answer has where the recorded one has a mask.
pub fn issued_token(recorded: &Response, emulated: &Response) -> Option<String> {
    let masked = in_response(recorded);
    for text in response_texts(emulated) {
        let starts = masked.iter().flat_map(|value| text.match_indices(value.prefix.as_str()));
        let mut values = starts.filter_map(|(at, prefix)| text[at + prefix.len()..].get(..TOKEN_DIGITS));
        if let Some(token) = values.find(|value| value.bytes().all(|byte| byte.is_ascii_hexdigit())) {
            return Some(token.to_owned());
        }
    }
    None
}

fn header_lines(headers: &Headers) -> Vec<String> {
    headers.iter().map(|(name, value)| format!("{name}: {value}\n")).collect()
}

fn response_texts(response: &Response) -> Vec<String> {
    let mut texts = header_lines(&response.headers);
    texts.push(String::from_utf8_lossy(&response.body).into_owned());
    texts
}

fn in_text(text: &str) -> Vec<MaskedValue> {
    let pieces: Vec<&str> = text.split(PLACEHOLDER).collect();
    let mut values = Vec::new();
    for pair in pieces.windows(2) {
        let (label, start) =
            words::split(pair[0]).pop().map_or(("", 0), |word| (word.text, word.range.start));
        let prefix = pair[0][start..].to_owned();
        values.push(MaskedValue { label: label.to_owned(), prefix, next: pair[1].chars().next() });
    }
    values
}
