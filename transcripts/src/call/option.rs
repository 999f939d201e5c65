//! One option of a call, in the form in which it was written.

use super::CallText;

/// The placeholders that a call may have.
const PLACEHOLDERS: &str = "action authority host password password-file password-in-hex password-script path plug port raw-password-file stand-ins user";

/// Returns the names of the placeholders that a call may have, without their braces.
pub fn placeholders() -> impl Iterator<Item = &'static str> {
    PLACEHOLDERS.split(' ')
}

/// The way in which an option is written.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum OptionForm {
    /// An environment variable.
    Variable,
    /// A line `name=value` of standard input.
    Line,
    /// The argument `--name=value` or `name=value`.
    Joined,
    /// The arguments `--name value` or `-n value`. Without metadata, a flag and a bare word look the same.
    Separate,
    /// The argument `-nvalue`.
    Attached,
    /// A flag, or a value without a name. All of the word is the value.
    Bare,
    /// An argument that the agent's metadata shows to be a flag. Its value, which is not written, is `1`.
    Flag,
}

impl OptionForm {
    /// Returns whether such an option is among the arguments, which every user of the machine can read.
    pub fn is_argument(self) -> bool {
        !matches!(self, Self::Variable | Self::Line)
    }
}

/// One option of a call.
#[derive(Clone, Eq, PartialEq)]
pub struct CallOption {
    /// How it is written.
    pub form: OptionForm,
    /// Its name, with its dashes.
    pub name: String,
    /// Its value, which may hold placeholders.
    pub value: String,
    /// Its name in the agent's metadata, if that is known. It is not stored.
    parameter: Option<String>,
}

impl CallOption {
    /// Creates an option.
    pub fn new(form: OptionForm, name: &str, value: &str) -> Self {
        Self { form, name: name.to_owned(), value: value.to_owned(), parameter: None }
    }

    /// Returns it with the name that the agent's metadata has for it, such as `ip` for `-a`.
    #[must_use]
    pub fn known_as(self, parameter: &str) -> Self {
        Self { parameter: Some(parameter.to_owned()), ..self }
    }

    /// Returns the same option with another value.
    #[must_use]
    pub fn with_value(&self, value: &str) -> Self {
        Self { value: value.to_owned(), ..self.clone() }
    }

    /// Returns its name as standard input would spell it: `api_host` for `--api-host`.
    pub fn key(&self) -> String {
        self.parameter.clone().unwrap_or_else(|| self.name.trim_start_matches('-').replace('-', "_"))
    }

    /// Returns whether its value holds no placeholder.
    pub fn is_fixed(&self) -> bool {
        !placeholders().any(|name| self.value.contains(&format!("{{{name}}}")))
    }

    /// Returns whether a word of its name is in a list that blanks separate.
    pub fn is_named(&self, list: &str) -> bool {
        self.key().to_lowercase().split('_').any(|word| list.split(' ').any(|listed| listed == word))
    }

    /// Adds the option with this value to a call.
    pub(super) fn write(&self, value: &str, text: &mut CallText) {
        let name = &self.name;
        match self.form {
            OptionForm::Variable => text.env.push(format!("{name}={value}")),
            OptionForm::Line if value.trim() != value => text.input.push(format!("{name}=\"{value}\"")),
            OptionForm::Line => text.input.push(format!("{name}={value}")),
            OptionForm::Joined => text.arguments.push(format!("{name}={value}")),
            OptionForm::Separate => text.arguments.extend([name.clone(), value.to_owned()]),
            OptionForm::Attached | OptionForm::Bare => text.arguments.push(format!("{name}{value}")),
            OptionForm::Flag => text.arguments.push(name.clone()),
        }
    }
}

/// Splits a call into its options. Comments and empty lines are left out.
pub(super) fn parse(text: &CallText) -> Vec<CallOption> {
    let mut options = Vec::new();
    for (name, value) in text.env.iter().filter_map(|word| word.split_once('=')) {
        options.push(CallOption::new(OptionForm::Variable, name, value));
    }

    let mut words = text.arguments.iter().peekable();
    while let Some(word) = words.next() {
        let option = parse_word(word);
        let may_take_value = option.form == OptionForm::Bare && word.starts_with('-') && option.is_fixed();
        options.push(match words.next_if(|next| may_take_value && !next.starts_with('-')) {
            Some(value) => CallOption::new(OptionForm::Separate, word, value),
            None => option,
        });
    }

    let lines = text.input.iter().map(|line| line.trim()).filter(|line| !line.starts_with('#'));
    for (name, value) in lines.filter_map(|line| line.split_once('=')) {
        let value = value.trim();
        let unquoted = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        options.push(CallOption::new(OptionForm::Line, name.trim(), unquoted.unwrap_or(value)));
    }
    options
}

fn parse_word(word: &str) -> CallOption {
    if let Some((name, value)) = word.split_once('=')
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
    {
        return CallOption::new(OptionForm::Joined, name, value);
    }

    match word.split_at_checked(2) {
        Some((name, value)) if name.starts_with('-') && name != "--" && !value.is_empty() => {
            CallOption::new(OptionForm::Attached, name, value)
        }
        _ => CallOption::new(OptionForm::Bare, "", word),
    }
}

/// Returns whether a word sets a variable.
pub(super) fn is_assignment(word: &str) -> bool {
    word.split_once('=').is_some_and(|(name, _)| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    })
}
