//! Decodes a value that a pattern has caught in a request, by the rules of the place where it stands.
//!
//! A real service knows one encoding for each place. If any were accepted, a client that forgets to encode a password would pass.

use fencelab_wire::http::Request;

/// Returns what a part of a request means, or `None` if it is not valid where it stands.
pub(super) fn decode(request: &Request, value: &str) -> Option<String> {
    let (path, query) = request.target.split_once('?').unwrap_or((&request.target, ""));
    if query.contains(value) {
        return from_form(value);
    }
    if path.contains(value) {
        return from_percent(value);
    }
    match request.body.trim_ascii_start().first() {
        Some(b'{' | b'[') => serde_json::from_str(&format!("\"{value}\"")).ok(),
        Some(b'<') if value.contains('<') => None,
        Some(b'<') => from_xml(value),
        _ if is_form(request) => from_form(value),
        _ => Some(value.to_owned()),
    }
}

/// Returns whether the content is a form. Services take content without a type for one.
fn is_form(request: &Request) -> bool {
    let kind = request.headers.get("content-type");
    kind.is_none_or(|kind| kind.to_ascii_lowercase().contains("x-www-form-urlencoded"))
}

pub(super) fn from_form(value: &str) -> Option<String> {
    from_percent(&value.replace('+', " "))
}

fn from_percent(value: &str) -> Option<String> {
    percent_encoding::percent_decode_str(value).decode_utf8().ok().map(String::from)
}

/// Decodes the references of XML. Returns `None` if an ampersand does not begin one.
pub(crate) fn from_xml(value: &str) -> Option<String> {
    quick_xml::escape::unescape(value).ok().map(String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(target: &str, content: &str, value: &str) -> Option<String> {
        let mut request = Request::new("POST", target.replace('*', value));
        request.body = content.replace('*', value).into_bytes();
        decode(&request, value)
    }

    #[test]
    fn each_place_has_its_own_encoding() {
        for (target, content, value) in [
            ("/vm?name=*", "", "a%2B+%26%3C%22%C3%A4"),
            ("/vm/*/state", "", "a+%20&%3C%22%C3%A4"),
            ("/", "user=lab&password=*", "a%2B+%26%3C%22%C3%A4"),
            ("/", r#"{"password": "*"}"#, r#"a+ &<\"\u00e4"#),
            ("/", "<password>*</password>", "a+ &amp;&lt;&#34;&#xE4;"),
        ] {
            assert_eq!(decoded(target, content, value).as_deref(), Some("a+ &<\"ä"), "{value}");
        }
    }

    #[test]
    fn a_value_that_was_not_encoded_is_not_understood() {
        assert_eq!(decoded("/", "password=*", "a+%41").as_deref(), Some("a A"));
        assert_eq!(decoded("/", r#"{"password": "*"}"#, r"a\z"), None);
        assert_eq!(decoded("/", r#"<login password="*"/>"#, "a&b"), None);
        assert_eq!(decoded("/", r#"<login password="*"/>"#, "a<b"), None);
        assert_eq!(from_xml("&amp;lt;").as_deref(), Some("&lt;"));
    }
}
