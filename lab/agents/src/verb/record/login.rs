//! Takes the device's login from the recorded command and from the tools that it starts, so that the user need not give it twice.

use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::DeviceLogin;
use fencelab_exec::observer::ProgramCall;
use fencelab_recorder::link::{Admission, LateLogins, LoginGate};
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, link};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::values::LACKS_REQUESTS;
use fencelab_transcript::{Transcript, TranscriptHeader};
use fencelab_wire::Secret;
use fencelab_wire::ipmi::tap::IpmiCredential;
use fencelab_wire::snmp::tap::SnmpCredential;

use super::RecordArgs;
use super::job::JobProgress;
use crate::client_login::{self, CommandScripts, FoundLogin, FoundLogins, LoginSource, ToolLogin};
use crate::protocol::LinkName;
use crate::questions::Questions;

/// The most logins that are taken from the calls of tools. Each is tried at each handshake.
const CALLED_LOGINS_MAX: usize = 1024;

/// The search for the login of a command. The traffic shows which of the found ones is right.
pub(super) struct LoginSearch {
    name: LinkName,
    device: String,
    found: FoundLogins,
    /// The text of the command and its files.
    text: String,
    /// The key of the BMC, which may be any bytes.
    kg: Option<Vec<u8>>,
    /// The place that the header names until the traffic has shown a better one.
    likeliest: Option<LoginSource>,
    /// Whether the user has given the login, so that nothing is searched.
    is_given: bool,
    called: Mutex<CalledLogins>,
    for_ipmi: LateLogins<IpmiCredential>,
    for_snmp: LateLogins<SnmpCredential>,
    gate: Arc<LoginGate>,
}

/// What the calls of tools have shown.
#[derive(Default)]
struct CalledLogins {
    named: Vec<FoundLogin>,
    guessed: Vec<FoundLogin>,
    /// Whether anything is called a password, or the user has been asked for one.
    has_candidate: bool,
}

impl LoginSearch {
    /// Returns the search, and the link with the logins of the command. A login that the user has given comes first.
    pub(super) fn start(
        args: &RecordArgs,
        given: DeviceLink,
        command: &RecordedCommand,
        progress: &Arc<JobProgress>,
    ) -> (Arc<Self>, DeviceLink) {
        let found = FoundLogins::find(command, given.protocol().name());
        let first = found.named.first().or(found.in_scripts.first());
        let likeliest = match &args.credentials {
            _ if !matches!(args.link, LinkName::Ipmi | LinkName::Snmp) => None,
            Some(_) => Some(LoginSource::Credentials),
            None => first.map(|first| first.source.clone()),
        };
        let scripts = CommandScripts::read(command);
        let has_candidate = first.is_some() || !scripts.secrets().is_empty();
        let search = Self {
            name: args.link,
            device: args.device.clone(),
            found,
            text: scripts.text(),
            kg: client_login::bmc_key(&command.words()),
            likeliest,
            is_given: given.knows_credentials(),
            called: Mutex::new(CalledLogins { has_candidate, ..CalledLogins::default() }),
            for_ipmi: LateLogins::default(),
            for_snmp: LateLogins::default(),
            gate: LoginGate::new(progress.clone()),
        };

        let own = if search.is_given { None } else { search.own_link(command) };
        let passwords = client_login::tool_passwords(&command.words()).into_iter();
        let passwords = passwords.filter(|password| password.len() >= SHORTEST);
        let link =
            passwords.fold(own.unwrap_or(given), |link, password| link.with_secret("password", password));
        let link = link.with_gate(Arc::clone(&search.gate));
        (Arc::new(search), link)
    }

    /// Returns a link with all logins that the command may use.
    fn own_link(&self, command: &RecordedCommand) -> Option<DeviceLink> {
        match self.name {
            LinkName::Ipmi => {
                let named = self.found.named.iter().filter_map(|found| self.ipmi_login(&found.login));
                let others = self.found.all().filter_map(|found| self.ipmi_login(&found.login));
                // A script may use several accounts, whose passwords are in one file of settings.
                let secrets = command.secrets().into_iter().map(|secret| self.ipmi_password(&secret, None));
                lock(&self.for_ipmi).extend(others.chain(secrets));
                Some(link::ipmi::link_with_guesses(named.collect(), self.for_ipmi.clone()))
            }
            LinkName::Snmp => {
                let logins = self.found.all().map(|found| &found.login).chain([&self.found.rest]);
                Some(link::snmp::link_with_late_logins(
                    logins.filter_map(snmp_user).collect(),
                    self.for_snmp.clone(),
                ))
            }
            _ => None,
        }
    }

    fn ipmi_login(&self, login: &DeviceLogin) -> Option<IpmiCredential> {
        Some(self.ipmi_password(login.get("password")?, login.get("kg").map(str::as_bytes)))
    }

    fn ipmi_password(&self, password: &str, kg: Option<&[u8]>) -> IpmiCredential {
        let kg = self.kg.as_deref().or(kg).map(Secret::new);
        IpmiCredential { username: None, password: Secret::from(password), kg }
    }

    /// Takes the login from a tool that is about to contact the device, and that waits meanwhile. If nothing shows a
    /// password of a BMC and `may_ask`, it asks the user.
    pub(super) fn note_call(&self, call: &ProgramCall, may_ask: bool) {
        if self.is_given || !matches!(self.name, LinkName::Ipmi | LinkName::Snmp) {
            return;
        }
        let ToolLogin { named, kg, guesses } = ToolLogin::of(call);
        let source = LoginSource::Call { program: call.name() };
        let mut called = lock(&self.called);

        if named.get("password").is_some() {
            called.has_candidate = true;
            self.add_login(&mut called.named, FoundLogin { source, login: named }, kg.as_deref());
        } else if self.name == LinkName::Ipmi {
            for guess in guesses {
                self.add_login(&mut called.guessed, with_password(source.clone(), guess), kg.as_deref());
            }
            if may_ask
                && !std::mem::replace(&mut called.has_candidate, true)
                && let Some(password) = self.ask(call)
            {
                self.add_login(
                    &mut called.named,
                    with_password(LoginSource::Credentials, password),
                    kg.as_deref(),
                );
            }
        }
    }

    fn ask(&self, call: &ProgramCall) -> Option<String> {
        let question = format!(
            "fencelab needs the password with which {} logs in to {}, to read the traffic. Press Enter if the password \
             stands in the script:",
            fencelab_common::terminal::harmless(&call.name()),
            self.device
        );
        Questions::of_messages().ask_hidden(&question).filter(|password| !password.is_empty())
    }

    fn add_login(&self, known: &mut Vec<FoundLogin>, new: FoundLogin, kg: Option<&[u8]>) {
        if known.len() >= CALLED_LOGINS_MAX || known.iter().any(|known| known.login.0 == new.login.0) {
            return;
        }
        match (self.name, new.login.get("password")) {
            (LinkName::Ipmi, Some(password)) => lock(&self.for_ipmi).push(self.ipmi_password(password, kg)),
            _ => lock(&self.for_snmp).splice(..0, snmp_user(&new.login)).for_each(drop),
        }
        known.push(new);
    }

    /// Notes the likeliest place of the login in a header, unless its name happens to contain a secret.
    pub(super) fn note_likeliest(&self, header: &mut TranscriptHeader, secrets: &SecretScan) {
        if let Some(source) = &self.likeliest {
            note_source(source, header, secrets);
        }
    }

    /// Returns the error for a command whose traffic could not be read.
    pub(super) fn failure(&self) -> Option<VerbError> {
        let (why, admission) = self.gate.unreadable()?;
        let outcome = if admission == Admission::HeldBack {
            "Nothing had been switched yet, so fencelab stopped the command"
        } else {
            "The job was under way, so the device got those requests, but the recording lacks them"
        };
        let words = format!(
            "the recorder cannot decode the command's requests to {} ({why}). {outcome}. Record again, and give the \
             device's login with --credentials FILE",
            self.device
        );
        Some(VerbError::new(ExitKind::Refused, words))
    }

    /// Masks the logins that were found during the recording, and notes the place of the one that the command has used.
    /// Returns that login.
    pub(super) fn complete(&self, transcript: &mut Transcript) -> Option<DeviceLogin> {
        if self.gate.unreadable().is_some() {
            transcript.header.extra.insert(LACKS_REQUESTS.to_owned(), true.into());
        }
        let called = lock(&self.called);
        let mut candidates = called.named.iter().chain(self.found.all()).chain(&called.guessed);
        // Without encryption, as in IPMI 1.5, the traffic proves no login.
        let used = candidates.find(|found| self.decrypts(&found.login)).or(called.named.first())?;

        let logins = called.named.iter().chain([used]);
        let secrets = logins
            .flat_map(|it| it.login.secrets())
            .fold(SecretScan::new(), |scan, it| scan.with("password", it));
        let place = used.login.get("password").and_then(|password| self.found.place_of(password, &self.text));
        note_source(&place.unwrap_or(used).source, &mut transcript.header, &secrets);
        Redactor::new(secrets).clean_all(&mut transcript.events);
        Some(used.login.clone())
    }

    fn decrypts(&self, login: &DeviceLogin) -> bool {
        let link = match self.name {
            LinkName::Ipmi => link::ipmi::link(Vec::from_iter(self.ipmi_login(login))),
            _ => link::snmp::link(Vec::from_iter(snmp_user(login))),
        };
        self.gate.fits(&link) == Some(true)
    }
}

fn with_password(source: LoginSource, password: String) -> FoundLogin {
    FoundLogin { source, login: DeviceLogin([("password".to_owned(), password)].into()) }
}

fn note_source(source: &LoginSource, header: &mut TranscriptHeader, secrets: &SecretScan) {
    let mut noted = header.clone();
    source.write_to(&mut noted.link);
    if secrets.header(&noted).is_empty() {
        *header = noted;
    }
}

/// Returns the user of SNMPv3. A community needs no login, because the recorder sees it in each request.
fn snmp_user(login: &DeviceLogin) -> Option<SnmpCredential> {
    let mut login = login.clone();
    login.get("user")?;
    // These are the defaults of net-snmp.
    for (secret, key, default) in [("password", "auth", "MD5"), ("privacy-password", "privacy", "DES")] {
        if login.0.contains_key(secret) {
            login.0.entry(key.to_owned()).or_insert_with(|| default.to_owned());
        }
    }
    login.snmp_user().ok().map(SnmpCredential::User)
}
