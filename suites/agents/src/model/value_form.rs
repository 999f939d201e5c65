//! Another form in which the value of an option is given, such as `@` and the name of a file that holds it.

use std::fmt;

use data_encoding::BASE64;
use fencelab_transcript::call::fill;

/// An option, and a pattern for its value. docs/reference/comparison.md lists the placeholders.
#[derive(Clone, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct ValueForm {
    pub(crate) option: String,
    pub(crate) pattern: String,
}

impl ValueForm {
    /// The file in the agent's working folder that holds the value.
    pub(crate) const FILE: &str = "option-value";
    /// The variable that holds the value.
    pub(crate) const VARIABLE: &str = "FENCELAB_VALUE";

    /// Reads `OPTION:PATTERN`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (option, pattern) = text.split_once(':')?;
        let is_valid = !option.is_empty() && !text.contains(char::is_control);
        is_valid.then(|| ValueForm { option: option.to_owned(), pattern: pattern.to_owned() })
    }

    /// Returns what the agent is given in place of `value`.
    pub(crate) fn apply(&self, value: &str) -> String {
        let pattern =
            self.pattern.replace(&format!("{{json:{}}}", self.json_key().unwrap_or_default()), "{file}");
        let values = [
            ("value", value.to_owned()),
            ("base64", BASE64.encode(value.as_bytes())),
            ("file", Self::FILE.to_owned()),
            ("variable", Self::VARIABLE.to_owned()),
            ("comma", ",".to_owned()),
        ];
        fill(&pattern, &values)
    }

    /// Returns the content of the file, if the pattern names one.
    pub(crate) fn file_content(&self, value: &str) -> Option<String> {
        match self.json_key() {
            Some(key) => Some(serde_json::json!({ key: value }).to_string()),
            None => self.pattern.contains("{file}").then(|| format!("{value}\n")),
        }
    }

    pub(crate) fn uses_variable(&self) -> bool {
        self.pattern.contains("{variable}")
    }

    /// Returns whether the value is encoded, so that a search for a secret would miss it.
    pub(crate) fn is_encoded(&self) -> bool {
        self.pattern.contains("{base64}")
    }

    fn json_key(&self) -> Option<&str> {
        Some(self.pattern.split_once("{json:")?.1.split_once('}')?.0)
    }
}

impl fmt::Display for ValueForm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.option, self.pattern)
    }
}
