//! Reads the arguments of an agent as its metadata describes them.

use std::slice::Iter;

use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use super::{AgentMetadata, AgentParameter};

type NamedOption = (String, String);

const ACTION: &str = "action";

impl AgentMetadata {
    /// Returns the same call, in which each argument is known by the name that standard input has for it, and to which
    /// further options are added in the same manner. Returns `None` if an argument is not listed.
    pub fn read_call(&self, call: &CallTemplate) -> Option<CallTemplate> {
        let in_form = |form| call.options.iter().filter(move |option| option.form == form).cloned();
        let mut options = Vec::from_iter(in_form(OptionForm::Variable));

        let arguments = call.fill(&[]).arguments;
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            match word.strip_prefix("--") {
                Some(long) => options.push(self.read_long(long, &mut words)?),
                None => options.extend(self.read_letters(word.strip_prefix('-')?, &mut words)?),
            }
        }

        options.extend(in_form(OptionForm::Line));
        Some(CallTemplate { spellings: self.spellings(&options), options, ..call.clone() })
    }

    /// Returns the arguments and the input of a call under the names that standard input has for them.
    /// Returns `None` if an argument is not listed.
    pub fn name_options(&self, call: &CallTemplate) -> Option<Vec<NamedOption>> {
        let name = |option: CallOption| match option.form {
            OptionForm::Variable => None,
            OptionForm::Line => Some((self.name_of_line(&option.name), option.value)),
            _ => Some((option.key(), option.value)),
        };
        Some(self.read_call(call)?.options.into_iter().filter_map(name).collect())
    }

    /// Returns each option that the agent may find in a call, under the name that standard input has for it.
    ///
    /// An argument that is not listed may or may not take the next word, so each word is read as the start of an option.
    pub(crate) fn possible_options(&self, call: &CallTemplate) -> Vec<NamedOption> {
        let arguments = call.fill(&[]).arguments;
        let mut options = Vec::new();
        for (place, word) in arguments.iter().enumerate() {
            let found = self.read_leniently(word, &arguments[place + 1..]);
            options.extend(found.into_iter().map(|option| (option.key(), option.value)));
        }

        let lines = call.options.iter().filter(|option| option.form == OptionForm::Line);
        options.extend(lines.map(|line| (self.name_of_line(&line.name), line.value.clone())));
        options
    }

    /// Reads one word as options. Letters that are not listed count as flags.
    fn read_leniently(&self, word: &str, rest: &[String]) -> Vec<CallOption> {
        if let Some(long) = word.strip_prefix("--") {
            return Vec::from_iter(self.read_long(long, &mut rest.iter()));
        }
        let Some(letters) = word.strip_prefix('-') else { return Vec::new() };
        let mut endings = letters.char_indices().map(|(place, _)| &letters[place..]);
        endings.find_map(|ending| self.read_letters(ending, &mut rest.iter())).into_iter().flatten().collect()
    }

    fn name_of_line(&self, name: &str) -> String {
        self.find_parameter(&[name, &name.replace('-', "_")]).unwrap_or(name).to_owned()
    }

    fn read_long(&self, word: &str, rest: &mut Iter<'_, String>) -> Option<CallOption> {
        let (long, value) = word.split_once('=').map_or((word, None), |(long, value)| (long, Some(value)));
        // getopt also takes the beginning of a name.
        let (name, is_flag) = self
            .find_newest(|_, parameter| parameter.long.as_deref() == Some(long))
            .or_else(|| self.find_newest(|name, _| name == long.replace('-', "_")))
            .or((long == ACTION).then_some((ACTION, false)))
            .or_else(|| {
                self.find_newest(|_, parameter| {
                    parameter.long.as_ref().is_some_and(|it| it.starts_with(long))
                })
            })?;

        let (form, value) = match value {
            Some(value) => (OptionForm::Joined, value),
            None if is_flag => (OptionForm::Flag, "1"),
            None => (OptionForm::Separate, rest.next()?.as_str()),
        };
        Some(CallOption::new(form, &format!("--{long}"), value).known_as(name))
    }

    /// Reads a word such as `-xva HOST`, in which the last option may have a value.
    fn read_letters(&self, word: &str, rest: &mut Iter<'_, String>) -> Option<Vec<CallOption>> {
        let mut options = Vec::new();
        let mut letters = word.chars();
        while let Some(letter) = letters.next() {
            let (name, is_flag) = self
                .find_newest(|_, parameter| parameter.letter == Some(letter))
                .or((letter == 'o').then_some((ACTION, false)))?;
            let (form, value) = match letters.as_str() {
                _ if is_flag => (OptionForm::Flag, "1"),
                "" => (OptionForm::Separate, rest.next()?.as_str()),
                attached => (OptionForm::Attached, attached),
            };
            options.push(CallOption::new(form, &format!("-{letter}"), value).known_as(name));
            if !is_flag {
                break;
            }
        }
        Some(options)
    }

    /// Returns the newest name of an option, and whether it is a flag.
    fn find_newest(&self, is_wanted: impl Fn(&str, &AgentParameter) -> bool) -> Option<(&str, bool)> {
        let wanted = self.parameters.iter().filter(|(name, parameter)| is_wanted(name, parameter));
        let (name, parameter) = wanted.min_by_key(|(_, parameter)| parameter.deprecated)?;
        Some((name, parameter.kind == "boolean"))
    }

    /// Returns each option of the agent as it is added to these.
    fn spellings(&self, options: &[CallOption]) -> Vec<CallOption> {
        // Every agent takes the action, also one that does not list it.
        let action =
            AgentParameter { letter: Some('o'), long: Some(ACTION.to_owned()), ..AgentParameter::default() };
        let listed = self.parameters.iter().map(|(name, parameter)| (name.as_str(), parameter));
        let all = listed.chain([(ACTION, &action)]);

        match ArgumentStyle::of(options) {
            Some(style) => all.map(|(name, parameter)| style.spell(name, parameter)).collect(),
            None => all.map(|(name, _)| CallOption::new(OptionForm::Line, name, "")).collect(),
        }
    }
}

/// The manner in which a call has its arguments. An agent that reads them by hand may know no other.
#[derive(Clone, Copy, Eq, PartialEq)]
enum ArgumentStyle {
    /// `-a HOST`
    Letters,
    /// `--ip HOST`
    Separate,
    /// `--ip=HOST`
    Joined,
}

impl ArgumentStyle {
    fn of(options: &[CallOption]) -> Option<Self> {
        let has_long = |form| options.iter().any(|it| it.form == form && it.name.starts_with("--"));
        if has_long(OptionForm::Joined) {
            return Some(Self::Joined);
        }
        if has_long(OptionForm::Separate) {
            return Some(Self::Separate);
        }
        options.iter().any(|option| option.form.is_argument()).then_some(Self::Letters)
    }

    fn spell(self, name: &str, parameter: &AgentParameter) -> CallOption {
        let letter = parameter.letter.filter(|_| self == Self::Letters || parameter.long.is_none());
        let long = parameter.long.clone().unwrap_or_else(|| name.replace('_', "-"));
        let word = letter.map_or_else(|| format!("--{long}"), |letter| format!("-{letter}"));

        let form = if parameter.kind == "boolean" {
            OptionForm::Flag
        } else if letter.is_some() || self == Self::Separate {
            OptionForm::Separate
        } else {
            OptionForm::Joined
        };
        CallOption::new(form, &word, "").known_as(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const METADATA: &str = r#"<resource-agent name="fence_x"><parameters>
        <parameter name="ip"><getopt mixed="-a, --ip=[ip]"/></parameter>
        <parameter name="method"><getopt mixed="-m, --method=[method]"/></parameter>
        <parameter name="ssl"><getopt mixed="-z, --ssl"/><content type="boolean"/></parameter>
        </parameters><actions><action name="off"/></actions></resource-agent>"#;

    #[test]
    fn an_option_is_added_in_the_manner_of_the_others() {
        for (given, expected) in [
            ("-za pdu", "-z -a pdu -m cycle"),
            ("--ip pdu --ssl", "--ip pdu --ssl --method cycle"),
            ("--ip=pdu -monoff", "--ip=pdu -mcycle"),
        ] {
            let words = Vec::from_iter(format!("fence_x {given}").split(' ').map(String::from));
            let call = CallTemplate::parse(&words, "").unwrap();
            let mut call = AgentMetadata::parse(METADATA).unwrap().read_call(&call).unwrap();

            call.set("method", "cycle");

            assert_eq!(call.fill(&[]).arguments.join(" "), expected);
        }
    }
}
