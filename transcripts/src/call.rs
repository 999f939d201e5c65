//! The call of a fence agent, with placeholders for all that differs between two calls.
//!
//! ```
//! use fencelab_transcript::call::CallTemplate;
//! let words = ["./fence_box", "--url=http://10.0.0.5:8080/api", "-V", "3", "off"].map(String::from);
//! let mut call = CallTemplate::parse(&words, "").unwrap();
//! call.mark_address("10.0.0.5", Some(8080));
//! call.mark_plug("3");
//! call.mark_action("off");
//! let text = call.fill(&[("action", "on"), ("plug", "7")]);
//! assert_eq!(text.arguments, ["--url=http://{host}:{port}/api", "-V", "7", "on"]);
//! ```

mod bmc_key;
mod marking;
mod option;
mod secret_file;
mod secrets;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

pub use self::option::{CallOption, OptionForm, placeholders};
pub use self::secret_file::{PASSWORD_FILES, SecretFile};
use crate::TranscriptHeader;

/// The field of a transcript's header that holds the call.
const FIELD: &str = "call";

/// Programs that start the one which follows them.
const LAUNCHERS: [&str; 8] = ["env", "sudo", "python", "python3", "perl", "ruby", "sh", "bash"];

/// The call of an agent. It holds secrets until [`Self::hide_secrets`], so `Debug` shows no values.
#[derive(Clone, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(from = "StoredCall", into = "StoredCall")]
pub struct CallTemplate {
    /// The words before the agent other than `env` and its variables, such as `sudo`. They are not stored.
    pub launcher: Vec<String>,
    /// The agent.
    pub program: String,
    /// Its variables, arguments and lines of standard input, each kind in its order.
    pub options: Vec<CallOption>,
    /// The user with which it has logged in.
    pub user: Option<String>,
    /// The actions that were recorded, each with the agent's word for it.
    pub actions: BTreeMap<String, String>,
    /// The actions that were called without the option for the plug.
    pub without_plug: Vec<String>,
    /// How the agent takes the options that may be added, if its metadata says so. They are not stored.
    pub spellings: Vec<CallOption>,
}

/// A call as the agent gets it.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct CallText {
    /// The variables, each as `NAME=VALUE`.
    pub env: Vec<String>,
    /// The words after the agent.
    pub arguments: Vec<String>,
    /// The lines of standard input.
    pub input: Vec<String>,
}

impl CallTemplate {
    /// Reads a command and its standard input. Returns `None` if no agent can be found in it, as in `sh -c`.
    pub fn parse(words: &[String], input: &str) -> Option<Self> {
        let (before, rest) = words.split_at(Self::agent_position(words)?);
        let (program, arguments) = rest.split_first()?;
        let (env, mut launcher): (Vec<String>, Vec<String>) =
            before.iter().cloned().partition(|word| option::is_assignment(word));
        if launcher == ["env"] {
            launcher.clear();
        }

        let input = input.lines().map(str::to_owned).collect();
        let options = option::parse(&CallText { env, arguments: arguments.to_vec(), input });
        Some(Self { launcher, program: program.clone(), options, ..Self::default() })
    }

    /// Returns the index of the agent among the words of a command.
    pub fn agent_position(words: &[String]) -> Option<usize> {
        let by_name = words.iter().position(|word| {
            !word.contains([' ', '='])
                && (file_name(word).starts_with("fence_") || word.contains("external/"))
        });
        let by_place = words
            .iter()
            .position(|word| !LAUNCHERS.contains(&file_name(word)) && !option::is_assignment(word));
        by_name.or(by_place).filter(|at| !words[*at].starts_with('-'))
    }

    /// Returns the call that a transcript was recorded with.
    pub fn from_header(header: &TranscriptHeader) -> Option<Self> {
        Self::deserialize(header.extra.get(FIELD)?).ok()
    }

    /// Returns whether a transcript has a call without any secret, so that its agent must know the login by itself.
    pub fn lacks_password(header: &TranscriptHeader) -> bool {
        Self::from_header(header).is_some_and(|call| !call.holds_password())
    }

    /// Stores it in a header.
    pub fn write_to(&self, header: &mut TranscriptHeader) {
        header.extra.insert(FIELD.to_owned(), serde_json::to_value(self).unwrap_or_default());
    }

    /// Returns the name of the agent's file.
    pub fn agent_name(&self) -> &str {
        file_name(&self.program)
    }

    /// Returns whether a value holds this placeholder, such as `{port}`.
    pub fn holds(&self, placeholder: &str) -> bool {
        self.options.iter().any(|option| option.value.contains(placeholder))
    }

    /// Returns whether it has any of the placeholders for the password.
    pub fn holds_password(&self) -> bool {
        self.holds("{password") || self.holds("{raw-password")
    }

    /// Returns whether the agent gets any option as an argument.
    pub fn has_arguments(&self) -> bool {
        self.options.iter().any(|option| option.form.is_argument())
    }

    /// Returns whether all options that take the password call it a token, as `api_token` does.
    pub fn has_only_token(&self) -> bool {
        let mut holders = self.options.iter().filter(|option| option.value.contains("{password}")).peekable();
        holders.peek().is_some() && holders.all(|option| option.key().to_ascii_lowercase().contains("token"))
    }

    /// Changes the value of an option, or adds the option in the form that the others have.
    pub fn set(&mut self, key: &str, value: &str) {
        if let Some(option) = self.options.iter_mut().rfind(|option| option.key() == key) {
            value.clone_into(&mut option.value);
            return;
        }

        if let Some(spelling) = self.spellings.iter().find(|option| option.key() == key) {
            self.options.push(spelling.with_value(value));
            return;
        }

        let last = self.options.iter().rfind(|option| option.form != OptionForm::Bare);
        let (form, name) = match last {
            Some(last) if !last.name.starts_with('-') => (last.form, key.to_owned()),
            _ => (OptionForm::Joined, format!("--{}", key.replace('_', "-"))),
        };
        self.options.push(CallOption::new(form, &name, value));
    }

    /// Returns the call for an action on all plugs.
    #[must_use]
    pub fn without_plug(&self) -> Self {
        let mut call = self.clone();
        call.options.retain(|option| option.value != "{plug}");
        call
    }

    /// Returns the call with these placeholders filled in. Their names have no braces. Others stay.
    pub fn fill(&self, values: &[(&str, &str)]) -> CallText {
        let mut text = CallText::default();
        for option in &self.options {
            option.write(&fill(&option.value, values), &mut text);
        }
        text
    }

    /// Returns the words of the command that makes a call. Its variables are arguments of `env`.
    pub fn command(&self, text: &CallText) -> Vec<String> {
        let mut words = Vec::new();
        if !text.env.is_empty() {
            words.push("env".to_owned());
        }
        words.extend(text.env.iter().chain(&self.launcher).chain([&self.program]).cloned());
        words.extend_from_slice(&text.arguments);
        words
    }
}

impl fmt::Debug for CallTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallTemplate").field("program", &self.program).finish_non_exhaustive()
    }
}

/// Replaces each `{name}` that has a value. Other braces stay, and so do those in the values.
pub fn fill(text: &str, values: &[(&str, impl AsRef<str>)]) -> String {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = values
            .iter()
            .find_map(|(name, value)| Some([value.as_ref(), part.strip_prefix(name)?.strip_prefix('}')?]));
        filled.extend(known.unwrap_or(["{", part]));
    }
    filled
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// A call as a transcript and a `device.toml` have it.
#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
struct StoredCall {
    program: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    env: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    arguments: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    input: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<String>,
    actions: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    without_plug: Vec<String>,
}

impl From<StoredCall> for CallTemplate {
    fn from(stored: StoredCall) -> Self {
        let StoredCall { program, env, arguments, input, user, actions, without_plug } = stored;
        let options = option::parse(&CallText { env, arguments, input });
        Self { program, options, user, actions, without_plug, ..Self::default() }
    }
}

impl From<CallTemplate> for StoredCall {
    fn from(call: CallTemplate) -> Self {
        let CallText { env, arguments, input } = call.fill(&[]);
        let CallTemplate { program, user, actions, without_plug, .. } = call;
        Self { program, env, arguments, input, user, actions, without_plug }
    }
}
