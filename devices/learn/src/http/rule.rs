//! Turns a recorded request into the keys of a `[[face.http.request]]` that match it and its like.
//!
//! What varies is replaced in the text of the request by a token that is valid wherever it stands. The tokens become patterns
//! after the query, the form or the JSON has been parsed.

use std::collections::BTreeMap;
use std::ops::Range;

use fencelab_player::http::login::{PASSWORD, SECRET, USER, credentials};
pub(super) use fencelab_player::http::login::{has_password, recorded_user};
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::Request;
use serde_json::Value as Json;
use toml_edit::visit_mut::VisitMut;
use toml_edit::{Formatted, Table, Value};

use super::xml_pattern;
use crate::dialogue::words;
use crate::values::{in_braces, pairs, pattern, table};
use fencelab_devices::Credentials;
use fencelab_devices::protocol::http::form_fields;
use fencelab_devices::protocol::http::proofs::is_volatile;

// The tokens. Those that may replace a number are numbers themselves, so that JSON stays valid.
const PLUG: &str = "734003317";
const STAMP: &str = "734003328";

/// The start of the group for the id of a plug.
const PLUG_GROUP: &str = "(?<plug>";
/// The start of the group for the id of a call of JSON-RPC.
pub(super) const CALL_GROUP: &str = "(?<call>";

/// The number of digits from which a number is taken for a time or a random number, with which pages avoid caches.
const STAMP_DIGITS: usize = 10;

/// A request as text, with tokens in the place of its login and its times.
#[derive(Clone, Debug)]
pub(super) struct RequestText {
    /// The method, the target and the content, with a blank between them.
    text: String,
    may_be_form: bool,
}

impl RequestText {
    /// `sessions` are texts that the server has given out anew each time, and that the recorder has not masked. The name of
    /// `plug` stays, even if it is as long a number as a time.
    pub(super) fn new(request: &Request, sessions: &[&str], plug: Option<&str>) -> Self {
        let line =
            format!("{} {} {}", request.method, request.target, String::from_utf8_lossy(&request.body));
        let mut text = String::new();
        let mut end = 0;
        for (token, range) in credentials(line.as_bytes()) {
            text += line.get(end..range.start).unwrap_or_default();
            text += token;
            end = range.end;
        }
        text += line.get(end..).unwrap_or_default();
        let mut text = text.replace(PLACEHOLDER, SECRET);
        for session in sessions {
            text = text.replace(session, SECRET);
        }
        let is_stamp = |word: &str| {
            Some(word) != plug
                && word.len() >= STAMP_DIGITS
                && word.bytes().all(|byte| b"0123456789.".contains(&byte))
        };
        let stamps: Vec<Range<usize>> = words::split(&text)
            .into_iter()
            .filter(|word| is_stamp(word.text))
            .map(|word| word.range)
            .collect();
        stamps.into_iter().rev().for_each(|range| text.replace_range(range, STAMP));
        let kind = request.headers.get("content-type");
        Self {
            text,
            may_be_form: kind.is_none_or(|kind| kind.to_ascii_lowercase().contains("x-www-form-urlencoded")),
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn logs_in(&self) -> bool {
        self.text.contains(USER) && self.text.contains(PASSWORD)
    }

    /// Returns the text without percent escapes, which join words as in `Power%20Off`.
    pub(super) fn decoded(&self) -> String {
        percent_encoding::percent_decode_str(&self.text).decode_utf8_lossy().into_owned()
    }

    /// Returns whether the token for a plug stands in several places.
    pub(super) fn repeats_plug(&self) -> bool {
        self.text.matches(PLUG).count() > 1
    }

    /// Returns a request of this text, with the header fields of a recorded one.
    pub(super) fn to_request(&self, recorded: &Request) -> Request {
        let lab = Credentials::default();
        let text =
            self.text.replace(USER, &lab.user).replace(PASSWORD, &lab.password).replace(SECRET, PLACEHOLDER);
        let mut parts = text.splitn(3, ' ').skip(1);
        let target = parts.next().unwrap_or_default();
        let content = parts.next().unwrap_or_default();
        Request { target: target.to_owned(), body: content.into(), ..recorded.clone() }
    }

    /// Returns the request with the token for a plug at this place.
    pub(super) fn with_plug_at(&self, place: Range<usize>) -> Self {
        let mut changed = self.clone();
        changed.text.replace_range(place, PLUG);
        changed
    }

    /// Returns the request for the plug with this id.
    pub(super) fn for_plug(&self, id: &str) -> Self {
        Self { text: self.text.replace(PLUG, id), ..*self }
    }

    /// Returns a text that is equal for requests that one description matches.
    pub(super) fn identity(&self) -> String {
        self.keys("").to_string()
    }

    /// Returns the keys of the description. `plug` is the pattern of the plug's id.
    pub(super) fn keys(&self, plug: &str) -> Table {
        let writer = PatternWriter { plug };
        let mut parts = self.text.splitn(3, ' ');
        let method = parts.next().unwrap_or_default();
        let target = parts.next().unwrap_or_default();
        let content = parts.next().unwrap_or_default();

        // A query, JSON and a form get keys of their own, in which the order of fields does not matter.
        let query = target.split_once('?').and_then(|(path, query)| Some((path, writer.fields(query)?)));
        let is_form = self.may_be_form && content.contains('=') && !content.starts_with('<');
        let (json, form) = match serde_json::from_str(content) {
            Ok(json) => (writer.document(&json), None),
            Err(_) if is_form => (None, writer.fields(content)),
            Err(_) => (None, None),
        };
        let xml = xml_pattern::pattern(content, &|text| writer.regex(text));

        // The key `match` has the method, the path, and any other content.
        let mut head: Vec<&str> = vec![method, query.as_ref().map_or(target, |(path, _)| path)];
        if json.is_none() && form.is_none() && xml.is_none() {
            head.extend(content.split_whitespace());
        }
        let line = writer.regex(&head.join(" ")) + &xml.map(|xml| format!(" {xml}")).unwrap_or_default();
        let query = query.map(|(_, query)| query);
        let mut keys = table! { "match" => pattern(&line), "query" => query, "json" => json, "form" => form };
        OnePlugGroup::default().visit_table_mut(&mut keys);
        keys
    }
}

/// Takes the name from each group for the plug but the first, because a request has only one group of each name.
#[derive(Default)]
struct OnePlugGroup {
    is_seen: bool,
}

impl VisitMut for OnePlugGroup {
    fn visit_string_mut(&mut self, regex: &mut Formatted<String>) {
        let Some((before, behind)) = regex.value().split_once(PLUG_GROUP) else { return };
        let first = if self.is_seen { "(?:" } else { PLUG_GROUP };
        *regex = Formatted::new(format!("{before}{first}{}", behind.replace(PLUG_GROUP, "(?:")));
        self.is_seen = true;
    }
}

/// Writes the values of a description as TOML.
struct PatternWriter<'a> {
    plug: &'a str,
}

impl PatternWriter<'_> {
    fn pattern(&self, text: &str) -> Value {
        pattern(&self.regex(text))
    }

    fn regex(&self, text: &str) -> String {
        regex::escape(text)
            .replace(PLUG, &format!("{PLUG_GROUP}{})", self.plug))
            .replace(STAMP, r"[\d.]+")
            .replace(USER, "(?<user>.*?)")
            .replace(PASSWORD, "(?<password>.*?)")
            .replace(SECRET, ".*?")
    }

    /// Returns an inline table with sorted keys, or `None` if a key is repeated or varies.
    fn table<'k>(members: impl Iterator<Item = (&'k str, Option<Value>)>) -> Option<Value> {
        let mut sorted = BTreeMap::new();
        for (name, value) in members {
            let varies = [PLUG, STAMP, USER, PASSWORD, SECRET].iter().any(|token| name.contains(token));
            if varies || name.ends_with('?') || sorted.insert(name, value?).is_some() {
                return None;
            }
        }
        Some(in_braces(pairs(sorted)))
    }

    fn fields(&self, form: &str) -> Option<Value> {
        let value =
            |name: &str, value: &str| if is_volatile(name) { pattern(".*") } else { self.pattern(value) };
        Self::table(form_fields(form)?.iter().map(|(name, text)| (name.as_str(), Some(value(name, text)))))
    }

    /// Describes a whole content. The id of a call of JSON-RPC may be any number, which the answer repeats.
    fn document(&self, json: &Json) -> Option<Value> {
        match json {
            Json::Object(members) => Self::table(members.iter().map(|(name, value)| {
                let is_call = name == "id" && value.is_u64() && members.contains_key("method");
                (
                    name.as_str(),
                    if is_call {
                        Some(pattern(&format!(r"{CALL_GROUP}\d+)")))
                    } else {
                        self.member(name, value)
                    },
                )
            })),
            Json::Array(_) => self.value(json),
            _ => None,
        }
    }

    fn member(&self, name: &str, json: &Json) -> Option<Value> {
        let is_single = json.is_string() || json.is_number();
        if is_single && is_volatile(name) { Some(pattern(".*")) } else { self.value(json) }
    }

    fn value(&self, json: &Json) -> Option<Value> {
        let text = json.to_string();
        match json {
            Json::Object(members) => {
                Self::table(members.iter().map(|(name, value)| (name.as_str(), self.member(name, value))))
            }
            Json::Array(items) => items.iter().map(|item| self.value(item)).collect(),
            Json::String(text) => Some(self.pattern(text)),
            Json::Bool(value) => Some((*value).into()),
            Json::Number(number)
                if number.is_i64() && ![PLUG, STAMP].iter().any(|token| text.contains(token)) =>
            {
                number.as_i64().map(Value::from)
            }
            Json::Number(_) | Json::Null => Some(self.pattern(&text)),
        }
    }
}
