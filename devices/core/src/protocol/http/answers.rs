//! Converts the answers of `[face.http]` into texts of a console, which begin with the status and the header fields.
//!
//! The control characters [`FIELD`] and [`END`] separate the parts of such a text:
//!
//! ```text
//! FIELD 200 FIELD Content-Type: application/json END {"power": "{{ plug.shows }}"}
//! ```

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use regex::regex;
use toml::Spanned;

use super::faults::HTTP_ERRORS;
use super::service::{END, FIELD};
use super::written::{RawHttpError, RawHttpFace, RawHttpRequest};
use crate::error::Error;
use crate::spec::place::SpecSource;
use crate::spec::raw::SpannedText;
use crate::spec::text::{WordOr, WordOrNumber};

/// The errors that are named after their cause, each with the one that stands for it by default.
const CAUSES: [(&str, Option<&str>); 4] = [
    ("throttled", Some("http-503")),
    ("wrong-login", Some("http-401")),
    ("expired", Some("http-401")),
    ("unknown", None),
];

/// Returns the names of all errors.
pub(super) fn error_names() -> &'static [&'static str] {
    static STATUSES: LazyLock<Vec<String>> =
        LazyLock::new(|| (400..600).chain([302]).map(|status| format!("http-{status}")).collect());
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
        CAUSES.iter().map(|(name, _)| *name).chain(STATUSES.iter().map(String::as_str)).collect()
    });
    &NAMES
}

/// The maker of the texts of one description.
pub(super) struct AnswerTexts<'a, 'p> {
    pub(super) face: &'a RawHttpFace,
    pub(super) place: &'a SpecSource<'p>,
}

impl AnswerTexts<'_, '_> {
    /// Returns the text of an answer. `at` is where it is described if it has no content.
    pub(super) fn text(
        &self,
        status: &str,
        headers: &BTreeMap<String, SpannedText>,
        content: Option<&SpannedText>,
        at: Range<usize>,
    ) -> Result<SpannedText, Error> {
        let fields = self.face.headers.iter().chain(headers);
        let fields: String =
            fields.map(|(name, value)| format!("{FIELD}{name}: {}", value.get_ref())).collect();
        let mut text =
            format!("{FIELD}{status}{fields}{END}{}", content.map_or("", |content| content.get_ref()));
        // The parts are put in before the text is compiled, so that it is known what they show.
        for (name, part) in &self.face.parts {
            text = text.replace(&format!("{{% include \"{name}\" %}}"), part.get_ref());
        }
        let text = Spanned::new(content.map_or(at, Spanned::span), text);
        if regex!(r"\{%[-+]?\s*include\b").is_match(text.get_ref()) {
            let hint = Some("write {% include \"NAME\" %} with a name from `parts`".to_owned());
            return Err(self.place.error(&text, "the text includes what is no part", hint));
        }
        Ok(text)
    }

    /// Checks that no part includes another.
    pub(super) fn check_parts(&self) -> Result<(), Error> {
        match self.face.parts.values().find(|part| part.get_ref().contains("{% include")) {
            Some(part) => Err(self.place.error(part, "a part cannot include another", None)),
            None => Ok(()),
        }
    }

    /// Returns the usual answer to a request.
    pub(super) fn usual(&self, request: &Spanned<RawHttpRequest>) -> Result<SpannedText, Error> {
        let raw = request.get_ref();
        let status = match raw.status.as_ref().map(|status| (status, status.get_ref())) {
            None => "200".to_owned(),
            Some((_, WordOrNumber::Number(status @ 200..600))) => status.to_string(),
            Some((_, WordOrNumber::Word(template))) if template.contains('{') => template.clone(),
            Some((at, other)) => {
                let written = match other {
                    WordOrNumber::Number(number) => number.to_string(),
                    WordOrNumber::Word(word) => format!("`{word}`"),
                };
                let hint = Some("write a number from 200 to 599, or a template".to_owned());
                return Err(self.place.error(at, format!("{written} is no status code"), hint));
            }
        };
        self.text(&status, &raw.headers, raw.say.as_ref(), request.span())
    }

    /// Returns an empty answer with this status.
    pub(super) fn empty(&self, status: u16) -> Result<SpannedText, Error> {
        self.text(&status.to_string(), &BTreeMap::new(), None, self.face.request.span())
    }

    /// Like [`Self::error`], for a wrong login or a missing plug. Some devices report these only in the
    /// content, or by a redirect.
    pub(super) fn refusal(
        &self,
        error: &RawHttpError,
        default_status: Option<u16>,
    ) -> Result<SpannedText, Error> {
        if let WordOr::Table(table) = error.get_ref()
            && let Some(status @ 200..400) = table.status
            && table.say.is_some()
        {
            return self.text(&status.to_string(), &table.headers, table.say.as_ref(), error.span());
        }
        self.error(error, default_status)
    }

    /// Returns the text of an error. `default_status` is its status unless it has its own.
    fn error(&self, error: &RawHttpError, default_status: Option<u16>) -> Result<SpannedText, Error> {
        let (status, headers, content) = match error.get_ref() {
            WordOr::Word(text) => {
                (default_status, &BTreeMap::new(), Some(Spanned::new(error.span(), text.clone())))
            }
            WordOr::Table(table) => (table.status.or(default_status), &table.headers, table.say.clone()),
        };
        let Some(status) = status.filter(|status| (400..600).contains(status)) else {
            let hint = Some("write { status = …, say = \"…\" } with a number from 400 to 599".to_owned());
            return Err(self.place.error(error, "the error has no status of an error", hint));
        };
        self.text(&status.to_string(), headers, content.as_ref(), error.span())
    }

    /// Returns the texts of all errors that the description, its rules or the faults name.
    pub(super) fn errors(&self) -> Result<BTreeMap<String, SpannedText>, Error> {
        let mut errors = BTreeMap::from([("unknown".to_owned(), self.empty(404)?)]);
        // The errors of faults have empty answers, unless the description replaces them.
        for name in HTTP_ERRORS {
            errors.insert(name.to_owned(), self.empty(status_of(name).unwrap_or(500))?);
        }
        for (name, error) in &self.face.errors {
            self.check_name(name, error)?;
            let text = if name == "wrong-login" {
                self.refusal(error, None)
            } else {
                self.error(error, status_of(name))
            };
            errors.insert(name.clone(), text?);
        }
        // A cause that is not described, such as `expired`, gets the text of its status.
        for (name, fallback) in CAUSES {
            if let Some(text) = fallback.and_then(|fallback| errors.get(fallback)).cloned() {
                errors.entry(name.to_owned()).or_insert(text);
            }
        }
        // A rule may name any other status, which then gets an empty answer.
        for rule in &self.face.rule {
            if let Some(WordOr::Table(answer)) = rule.get_ref().answer.as_ref().map(Spanned::get_ref)
                && let Some(name) = &answer.error
            {
                self.check_name(name.get_ref(), name)?;
                if let Some(status) = status_of(name.get_ref()) {
                    errors.entry(name.get_ref().clone()).or_insert(self.empty(status)?);
                }
            }
        }
        Ok(errors)
    }

    fn check_name<T>(&self, name: &str, at: &Spanned<T>) -> Result<(), Error> {
        if error_names().contains(&name) {
            return Ok(());
        }
        let hint =
            format!("write http-400 to http-599, or one of {}", CAUSES.map(|(name, _)| name).join(", "));
        Err(self.place.error(at, format!("there is no error `{name}`"), Some(hint)))
    }
}

/// Returns the status in the name of an error, such as `http-404`.
fn status_of(name: &str) -> Option<u16> {
    name.strip_prefix("http-")?.parse().ok()
}
