//! Chooses the login that a replay accepts from the user's command. The recorded password is masked, so it is never that.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use fencelab_common::exit::VerbError;
use fencelab_devices::replay::ReplayLogin;
use fencelab_devices::{Credentials, DeviceLogin};
use fencelab_exec::programs::find_program;
use fencelab_recorder::run::RecordedCommand;
use fencelab_serve::KeyLogin;
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::values::ValueSorter;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::Secret;

use crate::client_login::{CommandScripts, FoundLogins, LoginSource, in_options};
use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::{self, LAB_PASSWORD, variable};

const LOGIN_FILE: LoginFileFormat = LoginFileFormat {
    begin: &["user"],
    keys: file::ALL_KEYS,
    hint: "write lines user=…, password=…, community=…, privacy-password=… and kg=…",
};

/// The login of a replay for one command.
pub(super) struct AcceptedLogin {
    pub(super) credentials: Credentials,
    pub(super) further: ReplayLogin,
    /// Set if the recorded client has logged in with a key for SSH.
    pub(super) key: Option<KeyLogin>,
    /// The recorded users, and then the lab's.
    pub(super) users: Vec<String>,
    /// How a message names the password, which it shows only if that is the published one.
    pub(super) password_name: String,
    pub(super) secrets: SecretScan,
    /// It knows the values that the recording shows.
    pub(super) values: ValueSorter,
    /// The values in the command's words that may be the secrets which the recording has masked.
    unknown_arguments: SecretScan,
    /// Whether the command logs in as the recorded user, and not as the lab's.
    pub(super) is_recorded: bool,
}

impl AcceptedLogin {
    /// `all_given` are the logins of `--credentials`. `is_usual` says whether the command was written for the real device.
    pub(super) fn new(
        transcript: &Transcript,
        command: &RecordedCommand,
        all_given: &[DeviceLogin],
        is_usual: bool,
    ) -> Self {
        let given = all_given.first();
        let lab = credentials::lab();
        let protocol = transcript.header.link.protocol.as_str();
        let mut users = recorded_users(transcript);
        let has_community = protocol == "snmp" && users.is_empty();
        // The recorder masks a user that equals the password.
        let is_user_secret = users.iter().any(|user| user.contains(PLACEHOLDER));
        users.retain(|user| !user.contains(PLACEHOLDER));
        let options = in_options(command);

        // A command with placeholders was written for the lab's login, unless it names the real user.
        let is_demanded = given.is_some() || variable(LAB_PASSWORD).is_some();
        let noted = LoginSource::of(&transcript.header.link);
        let found = FoundLogins::find(command, protocol);
        let own_user =
            given.or(found.choose(noted.as_ref()).map(|chosen| &chosen.login)).and_then(|it| it.get("user"));
        let real_users = || users.iter().filter(|user| **user != lab.user);
        let is_named = real_users().any(|user| names_user(command, user));
        let is_usual = is_usual || !is_named && real_users().any(|user| Some(user.as_str()) == own_user);
        let keeps_login = is_usual || is_named;
        let (own, source) = match (given, found.choose(noted.as_ref())) {
            (Some(given), _) => (given.clone(), LoginSource::Credentials),
            (None, Some(chosen)) if is_usual => (chosen.login.clone(), chosen.source.clone()),
            (None, None) if is_usual => (found.rest.clone(), LoginSource::Options),
            _ if keeps_login => (options.clone(), LoginSource::Options),
            _ => (DeviceLogin::default(), LoginSource::Options),
        };
        let password = own.get("community").filter(|_| has_community).or(own.get("password"));
        let password = password.filter(|_| given.is_some() || !is_demanded);

        // Over HTTP, the user is masked together with the password.
        let has_masked_user = users.is_empty() && ["http", "https", "redfish"].contains(&protocol);
        let user = own.get("user").or(options.get("user"));
        let user =
            if is_user_secret && keeps_login { user.or(password) } else { user.filter(|_| has_masked_user) };
        let user = user.filter(|_| variable("FENCELAB_USER").is_none());
        let credentials = Credentials {
            user: user.map_or(lab.user, str::to_owned),
            password: password.map_or(lab.password, str::to_owned),
            kg: own.get("kg").map(str::to_owned).or(lab.kg),
        };
        users.retain(|user| *user != credentials.user);
        users.push(credentials.user.clone());

        let scripts = CommandScripts::read(command);
        let (in_scripts, mut values) = (scripts.secrets(), scripts.sorter());
        values.keep_recorded(&transcript.events);
        values.keep(&serde_json::to_string(&transcript.header.link.extra).unwrap_or_default());
        users.iter().for_each(|user| values.keep(user));
        let secrets = collect_secrets(command, [&own, &options]);
        let secrets = in_scripts.iter().fold(secrets, |scan, secret| scan.with("password", secret));
        let secrets = all_given
            .iter()
            .flat_map(DeviceLogin::secrets)
            .fold(secrets, |scan, it| scan.with("password", it));
        let has_key = (is_usual || command.words().contains(&"-i")) && has_used_key(transcript);
        Self {
            further: ReplayLogin {
                takes_any_password: is_usual && !is_demanded,
                privacy_password: own.get("privacy-password").map(Secret::from),
                secrets: secrets.secrets().iter().map(|secret| Secret::new(secret.value.clone())).collect(),
            },
            key: has_key.then(|| KeyLogin { key: None, password: credentials.password.clone() }),
            password_name: name_password(
                password.and(Some(&source)),
                noted.as_ref().filter(|_| is_usual),
                &credentials,
            ),
            is_recorded: keeps_login,
            secrets,
            unknown_arguments: unknown_arguments(command, &values),
            values,
            credentials,
            users,
        }
    }

    /// Returns a word of the command as a report may show it.
    pub(super) fn shown_word(&self, word: &str) -> String {
        self.unknown_arguments.mask_known(&self.secrets.mask(word))
    }
}

/// Returns the unknown values among the arguments of a command. The names of files and programs are none.
fn unknown_arguments(command: &RecordedCommand, values: &ValueSorter) -> SecretScan {
    let is_file = |word: &&str| {
        let name = word.rsplit(['=', '@']).next().unwrap_or(word);
        Path::new(name).exists() || find_program(name).is_some()
    };
    let arguments = command.words().into_iter().skip(1).filter(|word| !is_file(word));
    let unknown = arguments.flat_map(|word| values.unknown_in(word));
    unknown.fold(SecretScan::new(), |scan, value| scan.with("token", value.sent))
}

/// Reads the first login of a credentials file, and then each of its communities, since a command may use several.
pub(super) fn read(path: &Path) -> Result<Vec<DeviceLogin>, VerbError> {
    let logins = file::read(path, &LOGIN_FILE)?;
    let values = file::ALL_KEYS.iter().filter_map(|key| Some(((*key).to_owned(), logins.first()?.get(key)?)));
    let by_community = file::read(path, &LoginFileFormat { begin: &["community"], ..LOGIN_FILE })?;
    let communities = by_community.iter().filter_map(|login| login.get("community"));
    let communities = communities.map(|community| DeviceLogin([("community".to_owned(), community)].into()));
    Ok([DeviceLogin(values.collect())].into_iter().chain(communities).collect())
}

/// `own` is where the command's password was found, and `noted` where that of the recording was.
fn name_password(
    own: Option<&LoginSource>,
    noted: Option<&LoginSource>,
    credentials: &Credentials,
) -> String {
    let name = match (own, variable(LAB_PASSWORD)) {
        (Some(LoginSource::Options), _) => "the one in the command's options".to_owned(),
        (Some(source), _) => format!("the one in {source}"),
        (None, Some(_)) => format!("the one in {LAB_PASSWORD}"),
        (None, None) => {
            format!("`{}`, unless --credentials or {LAB_PASSWORD} gives another", credentials.password)
        }
    };
    match noted.filter(|noted| Some(*noted) != own) {
        Some(noted) => format!("{name} (the recorded password came from {noted})"),
        None => name,
    }
}

/// Returns whether the recorder could not decrypt a session of the transcript.
pub(super) fn is_unreadable(transcript: &Transcript) -> bool {
    let mut kinds = transcript.events.iter().map(|event| &event.kind);
    kinds.any(|kind| matches!(kind, EventKind::Open(details) if details.contains_key("unreadable")))
}

fn collect_secrets(command: &RecordedCommand, logins: [&DeviceLogin; 2]) -> SecretScan {
    // Without a name around it, a short secret cannot be told from the number of a plug.
    let others = command.secrets().into_iter().filter(|secret| secret.len() >= SHORTEST);
    let own = logins.into_iter().flat_map(DeviceLogin::secrets).map(str::to_owned);
    own.chain(others).fold(SecretScan::new(), |scan, secret| scan.with("password", secret))
}

fn names_user(command: &RecordedCommand, user: &str) -> bool {
    let mut parts =
        command.words().into_iter().chain(command.input().lines()).flat_map(|word| word.split(['=', '@']));
    parts.any(|part| part == user || part.starts_with('-') && part.get(2..) == Some(user))
}

fn recorded_users(transcript: &Transcript) -> Vec<String> {
    let opened = transcript.events.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => details.get("user")?.as_str().map(str::to_owned),
        _ => None,
    });
    let typed = lines(&transcript.events).into_iter().filter_map(|line| {
        let text = typed_text(transcript.events.get(line - Transcript::FIRST_EVENT_LINE)?)?;
        Some(text.trim().to_owned()).filter(|text| !text.contains(PLACEHOLDER))
    });
    let called = CallTemplate::from_header(&transcript.header).and_then(|call| call.user);

    let mut users = BTreeSet::from_iter(opened.chain(typed).chain(called));
    users.retain(|user| !user.is_empty());
    users.into_iter().collect()
}

fn has_used_key(transcript: &Transcript) -> bool {
    transcript.events.iter().any(|event| {
        matches!(&event.kind, EventKind::Open(details) if details.get("auth").is_some_and(|it| it == "publickey"))
    })
}

/// Returns the numbers of the transcript's lines in which a client types its user and its masked password at
/// a console.
pub(super) fn lines(events: &[TranscriptEvent]) -> BTreeSet<usize> {
    let mut lines = BTreeSet::new();
    let mut previous_lines = BTreeMap::new();
    for (line, event) in (Transcript::FIRST_EVENT_LINE..).zip(events) {
        let Some(text) = typed_text(event) else { continue };
        if text.starts_with(PLACEHOLDER) {
            lines.insert(line);
            lines.extend(previous_lines.get(&event.session));
        }
        previous_lines.insert(event.session, line);
    }
    lines
}

fn typed_text(event: &TranscriptEvent) -> Option<&str> {
    match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn the_lines_of_a_login_at_a_console_are_known() {
        let say = |side, text| TranscriptEvent::say_text(Duration::ZERO, 1, side, text);
        let events = [
            say(Side::Device, "User: "),
            say(Side::Agent, "apc\r"),
            say(Side::Device, "Password: "),
            say(Side::Agent, "********\r"),
            say(Side::Agent, "olOff 3\r"),
        ];
        assert_eq!(lines(&events), BTreeSet::from([3, 5]));
    }
}
