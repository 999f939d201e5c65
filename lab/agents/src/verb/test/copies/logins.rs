//! Finds the login that each copy has to accept.
//!
//! Redfish and the communities of SNMP need none, because a copy accepts whatever arrives. IPMI and SNMPv3 never send
//! the password, but derive their keys from it. So it comes from the tool's call, or else from the command's own text.

use fencelab_devices::DeviceLogin;
use fencelab_exec::sandbox::ToolCall;
use fencelab_recorder::run::RecordedCommand;
use fencelab_suites::CopyVisit;
use fencelab_transcript::{EventKind, Map};

use super::hosts::DeviceCopy;
use crate::client_login::{ToolLogin, likely_logins};

/// Each guess costs one run of the command.
const GUESSES_MAX: usize = 10;
/// This ends the search also for a command that has another login in each run.
const TRIES_MAX: usize = 2 * GUESSES_MAX;

/// The login of one copy.
#[derive(Clone, Default)]
pub(super) struct CopyLogin {
    /// The logins that the copy has had, each with the user that the command has sent. The last one is the current one.
    tried: Vec<DeviceLogin>,
}

impl CopyLogin {
    pub(super) fn for_next_host(&self) -> Self {
        Self { tried: Vec::from_iter(self.tried.last().cloned()) }
    }

    /// Returns whether the protocol has needed a password.
    pub(super) fn has_keys(&self) -> bool {
        !self.tried.is_empty()
    }

    /// Returns the login from which the copy derives its keys.
    pub(super) fn keys(&self) -> Option<DeviceLogin> {
        let mut login = self.tried.last()?.clone();
        login.0.remove("community");
        Some(login)
    }

    /// Returns the details of the sessions in a transcript that make a device accept this user, and each version of SNMP.
    pub(super) fn sessions(&self, protocol: &str) -> Vec<Map> {
        let of_user = self.keys().map(|login| {
            let open = login.0.into_iter().filter(|(key, _)| DeviceLogin::OTHER_KEYS.contains(&key.as_str()));
            Map::from_iter(open.map(|(key, value)| (key, value.into())))
        });
        let versions = ["1", "2c", "3"].into_iter().filter(|_| protocol == "snmp");
        versions
            .map(|version| Map::from_iter([("version".to_owned(), version.into())]))
            .chain(of_user)
            .collect()
    }

    fn may_try(&self, login: &DeviceLogin) -> bool {
        self.tried.len() < TRIES_MAX && self.tried.iter().all(|tried| tried.0 != login.0)
    }
}

/// The login in the call of a tool.
struct CalledLogin {
    is_for_snmp: bool,
    /// The words of the call, among which its host is.
    words: Vec<String>,
    login: DeviceLogin,
}

impl CalledLogin {
    fn names(&self, host: &str) -> bool {
        let is_in_host = |letter: char| letter.is_alphanumeric() || ".-_".contains(letter);
        self.words.iter().any(|word| {
            let word = word.strip_prefix("-H").unwrap_or(word);
            word.split(|it| !is_in_host(it))
                .chain(word.split(['[', ']']))
                .any(|it| it.eq_ignore_ascii_case(host))
        })
    }
}

/// The logins that the user has given, and those that the command's tools have shown.
pub(super) struct KnownLogins {
    given: Option<DeviceLogin>,
    calls: Vec<CalledLogin>,
}

impl KnownLogins {
    pub(super) fn new(given: Option<&DeviceLogin>) -> Self {
        Self { given: given.cloned(), calls: Vec::new() }
    }

    pub(super) fn add_call(&mut self, ToolCall { call, password }: ToolCall) {
        let words = Vec::from_iter(call.arguments.iter().map(|word| word.to_string_lossy().into_owned()));
        let is_for_snmp =
            words.first().and_then(|it| it.rsplit('/').next()).is_some_and(|it| it.starts_with("snmp"));
        let mut login = ToolLogin::of(&call).into_login();
        login.0.extend(password.map(|password| ("password".to_owned(), password)));
        if is_for_snmp {
            // These are the defaults of net-snmp.
            for (key, default) in [("auth", "MD5"), ("privacy", "DES")] {
                login.0.entry(key.to_owned()).or_insert_with(|| default.to_owned());
            }
        }
        if !self.calls.iter().any(|known| known.words == words && known.login.0 == login.0) {
            self.calls.push(CalledLogin { is_for_snmp, words, login });
        }
    }

    pub(super) fn secrets(&self) -> Vec<String> {
        let logins = self.given.iter().chain(self.calls.iter().map(|call| &call.login));
        let mut secrets = Vec::from_iter(logins.flat_map(DeviceLogin::secrets).map(str::to_owned));
        secrets.sort_unstable();
        secrets.dedup();
        secrets
    }

    /// Gives a new copy the login of a call that has tried to reach it. That saves the run in which it would refuse.
    pub(super) fn foresee(&self, copy: &mut DeviceCopy) {
        let is_whole =
            |call: &&CalledLogin| ["user", "password"].iter().all(|it| call.login.get(it).is_some());
        let mut own = self.calls.iter().filter(|call| !call.is_for_snmp && call.names(&copy.host));
        if let Some(call) = own.find(is_whole).filter(|_| copy.kind.protocol == "ipmi") {
            copy.login.tried = vec![call.login.clone()];
        }
    }

    /// Gives another login to each copy that has refused the command. Returns whether there was any left to try.
    pub(super) fn correct(
        &self,
        copies: &mut [DeviceCopy],
        visits: &[CopyVisit],
        command: &RecordedCommand,
    ) -> bool {
        let mut has_changed = false;
        for (copy, visit) in copies.iter_mut().zip(visits).filter(|(_, it)| it.made_contact && !it.is_served)
        {
            let Some(user) = sent_user(visit).filter(|_| copy.kind.protocol != "redfish") else { continue };
            if let Some(login) =
                self.candidates(copy, &user, command).into_iter().find(|it| copy.login.may_try(it))
            {
                copy.login.tried.push(login);
                has_changed = true;
            }
        }
        has_changed
    }

    /// Returns the logins that a user of a copy may have, the likeliest first.
    fn candidates(&self, copy: &DeviceCopy, user: &str, command: &RecordedCommand) -> Vec<DeviceLogin> {
        let is_snmp = copy.kind.protocol == "snmp";
        let (own, others): (Vec<_>, Vec<_>) = self
            .calls
            .iter()
            .filter(|call| call.is_for_snmp == is_snmp)
            .partition(|call| call.names(&copy.host));
        let knows_password = own.iter().any(|call| call.login.get("password").is_some());

        let mut logins = Vec::from_iter(self.given.clone());
        logins.extend(own.iter().map(|call| call.login.clone()));
        if !knows_password {
            logins.extend(others.iter().map(|call| call.login.clone()));
            logins.extend(likely_logins(command, copy.kind.protocol, user).into_iter().take(GUESSES_MAX));
            logins.push(DeviceLogin::default());
        }
        for login in &mut logins {
            login.0.insert("user".to_owned(), user.to_owned());
            if is_snmp && login.get("password").is_none() {
                // A user without authentication still has keys, which need some password.
                login.0.insert("password".to_owned(), fencelab_devices::Credentials::default().password);
            }
        }
        logins
    }
}

/// Returns the user of the first session.
fn sent_user(visit: &CopyVisit) -> Option<String> {
    let sessions = visit.dialogue.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => details.get("user")?.as_str(),
        _ => None,
    });
    // SNMPv3 first asks for the engine without a user. In IPMI, that is the anonymous user.
    sessions.min_by_key(|user| user.is_empty()).map(str::to_owned)
}
