//! Takes the device's login from the recorded command, so that the user need not give it twice.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::DeviceLogin;
use fencelab_recorder::link::LoginGate;
use fencelab_recorder::run::RecordedCommand;
use fencelab_recorder::{DeviceLink, link};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::{Transcript, TranscriptHeader};
use fencelab_wire::Secret;
use fencelab_wire::ipmi::tap::IpmiCredential;
use fencelab_wire::snmp::tap::SnmpCredential;
use tokio::sync::Notify;

use super::RecordArgs;
use crate::client_login::{self, FoundLogin, FoundLogins, LoginSource};
use crate::exit::{ExitKind, VerbError};
use crate::protocol::LinkName;
use crate::terminal::print_notice;

/// The search for the login of a command. The traffic shows which of the found ones is right.
pub(super) struct LoginSearch {
    name: LinkName,
    found: FoundLogins,
    /// The key of the BMC, which may be any bytes.
    kg: Option<Vec<u8>>,
    /// The place that the header names until the traffic has shown a better one.
    likeliest: Option<LoginSource>,
    gate: Arc<LoginGate>,
}

impl LoginSearch {
    /// Returns the search, and the link with the logins of the command. A login that the user has given comes first.
    /// `stop` is notified when the gate has held a request back.
    pub(super) fn start(
        args: &RecordArgs,
        given: DeviceLink,
        command: &RecordedCommand,
        stop: &Arc<Notify>,
    ) -> (Self, DeviceLink) {
        let found = FoundLogins::find(command, given.protocol().name());
        let likeliest = match (&args.credentials, found.named.first().or(found.in_scripts.first())) {
            _ if !matches!(args.link, LinkName::Ipmi | LinkName::Snmp) => None,
            (Some(_), _) => Some(LoginSource::Credentials),
            (None, first) => first.map(|first| first.source.clone()),
        };
        let stopper = Arc::clone(stop);
        let gate = LoginGate::new(move || stopper.notify_one());
        let kg = client_login::bmc_key(&command.words());
        let search = Self { name: args.link, found, kg, likeliest, gate };

        let own = if given.knows_credentials() { None } else { search.own_link(command) };
        let passwords = client_login::tool_passwords(&command.words()).into_iter();
        let passwords = passwords.filter(|password| password.len() >= SHORTEST);
        let link =
            passwords.fold(own.unwrap_or(given), |link, password| link.with_secret("password", password));
        let link = link.with_gate(Arc::clone(&search.gate));
        (search, link)
    }

    /// Returns a link with all logins that the command may use.
    fn own_link(&self, command: &RecordedCommand) -> Option<DeviceLink> {
        match self.name {
            LinkName::Ipmi => {
                let named = self.found.named.iter().filter_map(|found| self.ipmi_login(&found.login));
                let others = self.found.all().filter_map(|found| self.ipmi_login(&found.login));
                // A script may use several accounts, whose passwords are in one file of settings.
                let secrets = command.secrets().into_iter().map(|secret| self.ipmi_password(&secret, None));
                Some(link::ipmi::link_with_guesses(named.collect(), others.chain(secrets).collect()))
            }
            LinkName::Snmp => {
                let logins = self.found.all().map(|found| &found.login).chain([&self.found.rest]);
                Some(link::snmp::link(logins.filter_map(snmp_user).collect()))
            }
            _ => None,
        }
    }

    fn ipmi_login(&self, login: &DeviceLogin) -> Option<IpmiCredential> {
        Some(self.ipmi_password(login.get("password")?, login.get("kg")))
    }

    fn ipmi_password(&self, password: &str, kg: Option<&str>) -> IpmiCredential {
        let kg = self.kg.as_deref().or(kg.map(str::as_bytes)).map(Secret::new);
        IpmiCredential { username: None, password: Secret::from(password), kg }
    }

    /// Notes the likeliest place of the login in a header, unless its name happens to contain a secret.
    pub(super) fn note_likeliest(&self, header: &mut TranscriptHeader, secrets: &SecretScan) {
        if let Some(source) = &self.likeliest {
            note_source(source, header, secrets);
        }
    }

    /// Returns the error for a command that was stopped because its traffic could not be read.
    pub(super) fn failure(&self) -> Option<VerbError> {
        let words = format!(
            "the recorder cannot decode the command's requests ({}), so it stopped the command and did not \
             forward the request to the device. Give the device's login with --credentials FILE",
            self.gate.refusal()?
        );
        Some(VerbError::new(ExitKind::Refused, words))
    }

    /// Returns the login that has decrypted the traffic.
    pub(super) fn proven(&self) -> Option<&FoundLogin> {
        self.found.all().find(|found| {
            let link = match self.name {
                LinkName::Ipmi => {
                    link::ipmi::link_with_guesses(Vec::new(), Vec::from_iter(self.ipmi_login(&found.login)))
                }
                _ => link::snmp::link(Vec::from_iter(snmp_user(&found.login))),
            };
            self.gate.fits(&link) == Some(true)
        })
    }

    /// Notes the place of the proven login in the finished transcript, and masks that login there.
    pub(super) fn correct(&self, path: &Path, proven: &FoundLogin) {
        if self.likeliest.as_ref() != Some(&proven.source)
            && path.is_file()
            && let Err(error) = rewrite(path, proven)
        {
            print_notice(format!(
                "{error}; `fencelab replay` will need --credentials for {}",
                path.display()
            ));
        }
    }
}

fn rewrite(path: &Path, proven: &FoundLogin) -> anyhow::Result<()> {
    let secrets =
        proven.login.secrets().fold(SecretScan::new(), |scan, secret| scan.with("password", secret));
    let mut transcript = Transcript::load(path)?;
    note_source(&proven.source, &mut transcript.header, &secrets);
    Redactor::new(secrets).clean_all(&mut transcript.events);
    super::call::save_in_place(&transcript, path)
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
