//! Writes the header fields and the content of a recorded answer as TOML.

use std::collections::BTreeMap;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::Response;
use toml_edit::Value;

use super::exchange::OWN_HOST;
use super::page_parts::replace_name;
use crate::escape::literal;
use crate::values::{braces, in_braces, pairs};

/// Header fields that belong to one connection or one moment.
const TRANSIENT: [&str; 5] = ["connection", "content-length", "date", "keep-alive", "transfer-encoding"];

/// The writer of one answer.
#[derive(Clone, Copy)]
pub(super) struct ResponseWriter {
    /// Whether masks stand for the token of the session.
    pub(super) knows_token: bool,
}

impl ResponseWriter {
    pub(super) fn text(self, template: &str) -> String {
        let text = template.replace(OWN_HOST, "{{ request.host }}");
        if self.knows_token { text.replace(PLACEHOLDER, "{{ token }}") } else { text }
    }

    pub(super) fn headers(self, response: &Response) -> Value {
        let mut fields = BTreeMap::new();
        for (name, value) in response.headers.iter() {
            if name.eq_ignore_ascii_case("set-cookie") {
                // A table has each key once, so further cookies differ in the case of its letters.
                let mut spellings =
                    (0..name.len()).map(|at| name[..at].to_uppercase() + &name[at..].to_lowercase());
                let other =
                    spellings.find(|spelling| fields.contains_key(name) && !fields.contains_key(spelling));
                fields.insert(other.unwrap_or_else(|| name.to_owned()), portable_cookie(value));
            } else if !TRANSIENT.contains(&name.to_lowercase().as_str()) {
                fields.insert(name.to_owned(), value.to_owned());
            }
        }

        in_braces(pairs(fields.iter().map(|(name, value)| (name, self.text(&literal(value))))))
    }

    /// Returns the table of an error. `plug` is the name that its request had.
    pub(super) fn refusal(self, response: &Response, plug: Option<&str>) -> Value {
        let mut say = literal(&String::from_utf8_lossy(&response.body));
        if let Some(plug) = plug {
            say = replace_name(&say, plug, "{{ asked }}");
        }
        braces! { "status" => response.status, "headers" => self.headers(response), "say" => self.text(&say) }
    }
}

/// Returns the cookie of a session without what ties it to the host and the day of the recording.
fn portable_cookie(cookie: &str) -> String {
    let parts = cookie.split(';').filter(|part| {
        let part = part.trim_start().to_ascii_lowercase();
        !cookie.contains(PLACEHOLDER) || !part.starts_with("domain=") && !part.starts_with("expires=")
    });
    Vec::from_iter(parts).join(";")
}
