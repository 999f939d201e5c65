//! Guesses the password of a client that is no known tool, such as a Python library. Only a run can confirm a guess.

use fencelab_devices::DeviceLogin;
use fencelab_recorder::run::RecordedCommand;

use super::{CommandScripts, FoundLogins, LoginSource, variables};

/// Returns the different logins that the command may have for a user, the likeliest first.
pub(crate) fn likely_logins(command: &RecordedCommand, protocol: &str, user: &str) -> Vec<DeviceLogin> {
    let (found, scripts) = (FoundLogins::find(command, protocol), CommandScripts::read(command));
    let text = scripts.text();
    let guessed = |is_wanted: fn(&LoginSource) -> bool| {
        let wanted = found.guessed.iter().filter(move |guess| is_wanted(&guess.source));
        wanted.filter_map(|guess| guess.login.get("password")).map(str::to_owned)
    };

    let mentioned = variables().filter(|(name, _)| is_name_of_password(name) && text.contains(name.as_str()));
    let passwords = mentioned
        .map(|(_, value)| value)
        .chain(scripts.secrets())
        .chain(guessed(
            |it| matches!(it, LoginSource::File { label: Some(label), .. } if is_name_of_password(label)),
        ))
        .chain(words_after(&text, user))
        .chain(guessed(
            |it| matches!(it, LoginSource::File { label: None, name, .. } if is_name_of_password(name)),
        ))
        .chain(guessed(|it| matches!(it, LoginSource::Argument { .. })));
    let with_rest = passwords.map(|password| {
        let mut login = found.rest.clone();
        login.0.insert("password".to_owned(), password);
        login
    });

    let mut logins: Vec<DeviceLogin> = Vec::new();
    for login in found.named.iter().chain(&found.in_scripts).map(|it| it.login.clone()).chain(with_rest) {
        if logins.iter().all(|known| known.0 != login.0) {
            logins.push(login);
        }
    }
    logins
}

fn is_name_of_password(name: &str) -> bool {
    let name = name.to_lowercase();
    ["pass", "pw", "secret"].iter().any(|part| name.contains(part))
        && !["pwd", "oldpwd"].contains(&name.as_str())
}

/// A password often follows its user, as in `Command("bmc1", "admin", "walnut")` or in a row of a table.
fn words_after(text: &str, user: &str) -> Vec<String> {
    let words = text.split(|letter: char| letter.is_whitespace() || "\"',;:()[]".contains(letter));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    words.array_windows().filter(|[first, _]| *first == user).map(|[_, next]| (*next).to_owned()).collect()
}
