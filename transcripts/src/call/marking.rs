//! Finds the address, the plug and the action of a call by their values, and puts placeholders there.
//!
//! A name decides only between options with the same value, as in `--retries=3 --outlet=3`.

use super::{CallOption, CallTemplate, OptionForm};

const PLUG_WORDS: &str = "n plug port outlet relay socket vm id uuid name node nodename server instance";
const ACTION_WORDS: &str = "o action option";
/// Words in the name of an option that equals a plug or a port only by chance.
const SETTING_WORDS: &str = "cipher debug delay insecure lanplus level retries retry secure ssh ssl switch timeout verbose version wait";

/// The other words that agents have for an action.
const SPELLINGS: [(&str, &[&str]); 5] = [
    ("off", &["poweroff", "power-off", "disable", "stop"]),
    ("on", &["poweron", "power-on", "enable", "start"]),
    ("reboot", &["reset", "cycle", "restart"]),
    ("status", &["stat", "state"]),
    ("list", &["hostlist"]),
];

impl CallTemplate {
    /// Puts `{host}` and `{port}` in place of an address. Returns whether the call has `{host}` then.
    pub fn mark_address(&mut self, host: &str, port: Option<u16>) -> bool {
        for option in &mut self.options {
            option.value = replace_word(&option.value, host, "{host}");
        }
        let Some(port) = port.map(|port| port.to_string()) else { return self.holds("{host}") };

        for option in &mut self.options {
            option.value = replace_word(&option.value, &format!("{{host}}:{port}"), "{host}:{port}");
        }
        if !self.holds("{port}") {
            self.mark_value(&port, "{port}", "u ipport port");
        }
        if !self.holds("{port}") {
            for option in self.options.iter_mut().filter(|option| is_url_without_port(&option.value)) {
                option.value = option.value.replace("{host}", "{host}:{port}");
            }
        }
        self.holds("{host}")
    }

    /// Puts `{plug}` in place of a plug, also as a part of a path or a query. Returns whether the call has it.
    pub fn mark_plug(&mut self, plug: &str) -> bool {
        if self.holds("{plug}") || self.mark_value(plug, "{plug}", PLUG_WORDS) {
            return true;
        }

        self.mark_plug_in_address('/', plug) || self.mark_plug_in_address('=', plug)
    }

    fn mark_plug_in_address(&mut self, separator: char, plug: &str) -> bool {
        let step = format!("{separator}{plug}");
        for option in self.options.iter_mut().filter(|option| option.value.contains("{host}")) {
            let mut ends = option.value.rmatch_indices(step.as_str()).map(|(at, _)| at + step.len());
            let found = ends.find(|end| !option.value[*end..].starts_with(is_part_of_word));
            if let Some(end) = found {
                option.value.replace_range(end - plug.len()..end, "{plug}");
            }
        }
        self.holds("{plug}")
    }

    /// Puts `{action}` in place of an action, and notes the agent's word for it. Returns whether it is there.
    pub fn mark_action(&mut self, action: &str) -> bool {
        let others = SPELLINGS.iter().filter(|(name, _)| *name == action).flat_map(|(_, words)| *words);
        let upper = action.to_uppercase();
        for word in [action, &upper].into_iter().chain(others.copied()) {
            if self.mark_value(word, "{action}", ACTION_WORDS) || self.mark_flag(word) {
                self.actions.insert(action.to_owned(), word.to_owned());
                return true;
            }
        }
        false
    }

    /// Marks an action that is written as a flag, as in `--off 3`.
    fn mark_flag(&mut self, word: &str) -> bool {
        let flag = format!("--{word}");
        let Some(at) = self.options.iter().position(|option| match option.form {
            OptionForm::Bare => option.value == flag,
            form => form == OptionForm::Separate && option.name == flag,
        }) else {
            return false;
        };

        let marked = CallOption::new(OptionForm::Bare, "", "--{action}");
        let old = std::mem::replace(&mut self.options[at], marked);
        if old.form == OptionForm::Separate {
            self.options.insert(at + 1, CallOption::new(OptionForm::Bare, "", &old.value));
        }
        true
    }

    /// Marks one option with this value. An earlier word of `usual_words` in its name makes it more likely.
    pub(super) fn mark_value(&mut self, value: &str, placeholder: &str, usual_words: &str) -> bool {
        let candidates = self.options.iter_mut().filter(|option| option.value == value);
        let best = candidates
            .filter(|option| !is_setting(option))
            .max_by_key(|option| usual_words.rsplit(' ').position(|word| option.is_named(word)));
        best.map(|option| placeholder.clone_into(&mut option.value)).is_some()
    }
}

fn is_setting(option: &CallOption) -> bool {
    let is_number = option.value.parse::<u32>().is_ok();
    option.form == OptionForm::Flag
        || option.is_named("method")
        || is_number && option.is_named(SETTING_WORDS) && !option.is_named("port")
}

fn is_url_without_port(value: &str) -> bool {
    value.contains("://") && !value.contains("{host}:")
}

fn is_part_of_word(letter: char) -> bool {
    letter.is_alphanumeric() || ".-_{}".contains(letter)
}

/// Replaces a text wherever it is no part of a longer name or number.
pub(super) fn replace_word(text: &str, word: &str, replacement: &str) -> String {
    let mut replaced = String::new();
    let mut done = 0;
    for (at, _) in text.match_indices(word).filter(|_| !word.is_empty()) {
        let end = at + word.len();
        if !text[..at].ends_with(is_part_of_word) && !text[end..].starts_with(is_part_of_word) {
            replaced.extend([&text[done..at], replacement]);
            done = end;
        }
    }
    replaced + &text[done..]
}
