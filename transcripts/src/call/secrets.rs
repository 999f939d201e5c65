//! Finds the login of a call, and takes its secrets out.

use std::net::IpAddr;

use fencelab_secrets::names::{self, NameKind};
use fencelab_secrets::{PLACEHOLDER, SHORTEST, given};

use super::marking::replace_word;
use super::{CallOption, CallTemplate, OptionForm, SecretFile};

const PASSWORD: &str = "{password}";
const SCRIPT: &str = "{password-script}";
const USER_WORDS: &str = "username user login userid l uid account";
/// Words in the name of a secret that a call may have beside the password of its login.
const SECOND_SECRET_WORDS: &str =
    "community enable encryption priv privacy privpass privpasswd privpassword proxy sudo";
/// Words in the name of an option whose value is an address or a file, and so no secret.
const PLACE_WORDS: &str = "addr address conf config endpoint host hostname ip ipaddr proxy server uri url";

impl CallTemplate {
    /// Returns the value of the option that is named like a user.
    pub fn find_user(&self) -> Option<String> {
        let user = self.options.iter().find(|option| {
            let key = option.key();
            let last_word = key.rsplit('_').next().unwrap_or_default();
            option.is_fixed()
                && (option.name == "-l" && key == "l" || names::classify(last_word) == Some(NameKind::User))
        });
        user.map(|option| option.value.clone())
    }

    /// Returns the value of the option that is named like a password, or else like another secret.
    pub fn find_password(&self) -> Option<String> {
        let mut options = Vec::from_iter(self.options.iter().filter(|option| !option.is_bmc_key()));
        options.sort_by_key(|option| (!is_password(option), option.is_named(SECOND_SECRET_WORDS)));
        options.into_iter().flat_map(named_secrets).next()
    }

    /// Returns the secrets in the files that the options name. Those of files with nothing else come first.
    pub fn secrets_in_files(&self) -> Vec<String> {
        let mut files =
            Vec::from_iter(self.options.iter().filter_map(|it| SecretFile::read(&it.key(), &it.value)));
        files.sort_by_key(|file| file.placeholder.is_none());
        files.into_iter().flat_map(|file| file.secrets).collect()
    }

    /// Puts a placeholder in place of each file that holds only one of these secrets.
    pub fn mark_password_files(&mut self, known: &[String]) {
        for option in &mut self.options {
            if let Some(SecretFile { secrets, placeholder: Some(placeholder) }) =
                SecretFile::read("password_file", &option.value)
                && secrets.first().is_some_and(|secret| known.contains(secret))
            {
                option.value = placeholder;
            }
        }
    }

    /// Puts `{user}` and `{password}` in place of a login. The two may be the same word.
    pub fn mark_login(&mut self, user: Option<&str>, password: Option<&str>) {
        let password = password.filter(|password| !password.is_empty());
        for option in self.options.iter_mut().filter(|option| is_password(option)) {
            if Some(option.value.as_str()) == password {
                PASSWORD.clone_into(&mut option.value);
            }
        }

        if let Some(user) = user.filter(|user| !user.is_empty()) {
            self.mark_user(user);
            self.user = (Some(user) != password).then(|| user.to_owned());
        }
        if let Some(password) = password {
            self.mark_secret(password);
        }
    }

    fn mark_user(&mut self, user: &str) {
        if self.mark_value(user, "{user}", USER_WORDS) {
            return;
        }
        for option in self.options.iter_mut().filter(|option| option.value.contains([':', '@'])) {
            let marked = replace_word(&option.value, user, "{user}");
            option.value = marked.replace("{user}:{user}", "{user}:{password}");
        }
    }

    fn mark_secret(&mut self, secret: &str) {
        // A short secret may also be a setting, so it is looked for only while it is missing.
        if secret.len() < SHORTEST && self.holds(PASSWORD) {
            return;
        }
        for option in &mut self.options {
            option.value = replace_word(&option.value, secret, PASSWORD);
        }
    }

    /// Puts `{password}` in place of each secret: the `known` ones, those that are named like one, and what
    /// looks like a token. `dialogue` is the masked text of the recording, so what it shows is no secret.
    ///
    /// Returns false if a secret may be left, because the dialogue has one that nothing accounts for.
    #[must_use]
    pub fn hide_secrets(&mut self, known: &[String], dialogue: &str) -> bool {
        self.user.take_if(|user| known.contains(user));
        self.hide_hex_keys();
        for secret in known {
            self.mark_secret(secret);
        }

        for option in &mut self.options {
            if option.name == "-S" || names::classify(&option.key()) == Some(NameKind::Command) {
                SCRIPT.clone_into(&mut option.value);
            }
            for secret in named_secrets(option) {
                option.value = option.value.replace(&secret, PASSWORD);
            }
            if is_unexplained(option, dialogue) && given::looks_like_token(&option.value) {
                PASSWORD.clone_into(&mut option.value);
            }
        }

        let is_login_found = !known.is_empty() || self.holds(PASSWORD) || self.holds(SCRIPT);
        is_login_found
            || !dialogue.contains(PLACEHOLDER)
            || !self.options.iter().any(|option| is_unexplained(option, dialogue))
    }
}

fn is_password(option: &CallOption) -> bool {
    option.name == "-p" && option.key() == "p" || names::classify(&option.key()) == Some(NameKind::Password)
}

/// Returns the secrets that the name of an option, or a name within its value, gives away.
fn named_secrets(option: &CallOption) -> Vec<String> {
    if option.form == OptionForm::Flag {
        return Vec::new();
    }

    // Only without metadata does a letter have to be guessed.
    let key = if ["p", "P"].contains(&option.key().as_str()) && option.name.starts_with('-') {
        "password".to_owned()
    } else {
        option.key()
    };
    let mut secrets = given::in_value(&key, &option.value);
    secrets.retain(|secret| !secret.is_empty() && CallOption::new(option.form, "", secret).is_fixed());
    secrets.into_iter().map(str::to_owned).collect()
}

fn is_address(option: &CallOption) -> bool {
    option.value.contains("://") || option.is_named(PLACE_WORDS) || option.value.parse::<IpAddr>().is_ok()
}

/// Returns whether a value could be a secret, for all that the recording shows.
fn is_unexplained(option: &CallOption, dialogue: &str) -> bool {
    let value = &option.value;
    // The value of `ssh_options` consists of flags, too.
    let is_flag = value.starts_with('-') && (option.form == OptionForm::Bare || option.is_named("options"));
    option.is_fixed()
        && !is_flag
        && !is_address(option)
        && !value.starts_with(['/', '.'])
        && value.parse::<u8>().is_err()
        && !dialogue.contains(value)
}
