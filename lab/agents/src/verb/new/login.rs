//! Finds the login in the options of an agent, so that the recorder can decrypt the traffic and mask it.

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_new::agent::{KnownLogin, RealAgent, holds_nodes, value_of};
use fencelab_transcript::call::{CallOption, CallTemplate, SecretFile, fill};
use fencelab_transcript::scan::{SecretScan, given};

use super::args::NewArgs;
use super::{certificate, scripts};
use crate::credentials::file::{self, LoginFileFormat};
use crate::credentials::variable;
use crate::protocol::LinkName;
use crate::questions::Questions;

/// It is short enough for IPMI 1.5, and long enough for SNMPv3.
pub(super) const WRONG_PASSWORD: &str = "Wr0ng-4fencelab";

/// The variables of `record` that take the value of a standard option.
const VARIABLES: [(&str, &str); 4] = [
    ("FENCELAB_CONSOLE_IDENTITY", "identity_file"),
    ("FENCELAB_SNMP_AUTH", "snmp_auth_prot"),
    ("FENCELAB_SNMP_COMMUNITY", "community"),
    ("FENCELAB_SNMP_PRIVACY", "snmp_priv_prot"),
];

/// Words in the name of the passphrase for the encryption of SNMPv3.
const PRIVACY_WORDS: &str = "encryption priv privacy privkey privpass privpasswd privpassword";
const SECRET_WORDS: &str =
    "key pass passphrase passwd password privkey privpass privpasswd privpassword pw pwd secret";

/// The keys of all protocols. `record` checks the file again for its own.
const LOGIN_FILE: LoginFileFormat =
    LoginFileFormat { begin: &["user"], keys: file::ALL_KEYS, hint: "write lines user=… and password=…" };

/// The login of the real device.
pub(super) struct Login {
    pub(super) user: String,
    pub(super) password: String,
    /// All secrets of the call, which messages must not show.
    pub(super) secrets: SecretScan,
    /// The files of the options with which the agent verifies the device.
    pub(super) authorities: Vec<String>,
    /// The variables from which the stand-ins of the call's scripts print their secrets.
    script_variables: Vec<(String, String)>,
    /// The passphrase for the encryption of SNMPv3, if a script prints it.
    scripted_privacy: Option<String>,
}

impl Login {
    /// Finds the login, and leaves placeholders for it in the agent's call.
    pub(super) fn take_from(
        agent: &mut RealAgent,
        args: &NewArgs,
        questions: &mut Questions,
    ) -> Result<Self, VerbError> {
        let (call, metadata) = (&mut agent.call, agent.metadata.as_ref());
        let records_programs = args.link == Some(LinkName::Command);
        let authorities = if records_programs { Vec::new() } else { certificate::mark_files(call) };

        let stored = args.credentials.as_deref().map(|path| file::read(path, &LOGIN_FILE)).transpose()?;
        let stored = stored.as_ref().and_then(|logins| logins.first());
        let user = call.find_user().or_else(|| user_in_url(call)).or_else(|| stored?.get("user"));

        let scripts = scripts::run_all(call, metadata, args.test.variables())?;
        let in_files = call.secrets_in_files();
        let password = if let Some(option) = &args.password_in {
            chosen_password(call, option)?
        } else {
            let found = scripts
                .password
                .or_else(|| call.find_password().map(content_if_file))
                .or_else(|| in_files.first().cloned())
                .or_else(|| stored?.get("password").or(stored?.get("community")))
                .or_else(|| variable("FENCELAB_CONSOLE_PASSWORD"));
            if found.is_some() { found } else { ask_for_password(call, user.as_deref(), questions)? }
        };

        let mut secrets = SecretScan::new();
        let named = call.options.iter().flat_map(|option| given::in_value(&option.key(), &option.value));
        let others = in_files.iter().chain(scripts.variables.iter().map(|(_, secret)| secret));
        for secret in named.chain(password.as_deref()).chain(others.map(String::as_str)) {
            secrets = secrets.with("password", secret);
        }
        call.mark_login(user.as_deref(), password.as_deref());
        let login = Self {
            user: user.unwrap_or_default(),
            password: password.unwrap_or_default(),
            secrets,
            authorities,
            script_variables: scripts.variables,
            scripted_privacy: scripts.privacy,
        };
        agent.login =
            KnownLogin { secrets: login.secrets.clone(), is_replaceable: login.is_replaceable(call) };
        Ok(login)
    }

    /// Returns whether the agent can be given another password.
    fn is_replaceable(&self, call: &CallTemplate) -> bool {
        call.holds("{password}") || self.script_variables.iter().any(|(_, secret)| *secret == self.password)
    }

    /// Returns the variables from which `record` reads the login.
    pub(super) fn variables(&self, call: &CallTemplate, password: &str) -> Vec<(String, String)> {
        let mut variables = self.script_variables.clone();
        for (_, secret) in variables.iter_mut().filter(|(_, secret)| *secret == self.password) {
            password.clone_into(secret);
        }
        for protocol in ["BMC", "CONSOLE", "SNMP"] {
            variables.push((format!("FENCELAB_{protocol}_USER"), self.user.clone()));
            variables.push((format!("FENCELAB_{protocol}_PASSWORD"), password.to_owned()));
        }
        if self.user.is_empty() {
            variables.push(("FENCELAB_SNMP_COMMUNITY".to_owned(), password.to_owned()));
        }
        let named = VARIABLES.map(|(name, option)| (name, value_of(call, &[option]).map(str::to_owned)));
        let privacy = self.scripted_privacy.clone().or_else(|| privacy_password(call));
        let others = [("FENCELAB_SNMP_PRIVACY_PASSWORD", privacy), ("FENCELAB_BMC_KG", call.find_bmc_key())];
        for (name, value) in named.into_iter().chain(others) {
            let value = fill(&value.unwrap_or_default(), &[("password", password), ("user", &self.user)]);
            variables.push((name.to_owned(), value));
        }

        variables.retain(|(_, value)| !value.is_empty());
        variables.extend(certificate::variables(call));
        variables
    }
}

fn privacy_password(call: &CallTemplate) -> Option<String> {
    let is_secret = |option: &CallOption| option.is_named(SECRET_WORDS) && !option.is_named("file script");
    let option = call.options.iter().rfind(|option| option.is_named(PRIVACY_WORDS) && is_secret(option));
    option.map(|option| option.value.clone())
}

/// Returns the password in the file that a value names, or else the value.
fn content_if_file(value: String) -> String {
    SecretFile::secrets_of("password", &value).into_iter().next().unwrap_or(value)
}

fn user_in_url(call: &CallTemplate) -> Option<String> {
    let (before, _) = call.options.iter().find_map(|option| option.value.split_once("@{host}"))?;
    Some(before.rsplit("://").next()?.split(':').next()?.to_owned())
}

/// Asks if any option could be a password, because one that is not known may be recorded.
fn ask_for_password(
    call: &CallTemplate,
    user: Option<&str>,
    questions: &mut Questions,
) -> Result<Option<String>, VerbError> {
    let mut names = Vec::new();
    for (position, option) in (1..).zip(&call.options) {
        if could_be_password(option) && Some(option.value.as_str()) != user {
            names.push(if option.name.is_empty() { format!("{position}") } else { option.key() });
        }
    }
    if names.is_empty() {
        return Ok(None);
    }

    let question = format!("Which option of the agent holds the password: {} or none?", names.join(", "));
    chosen_password(call, &questions.ask(&question, "--password-in")?)
}

fn could_be_password(option: &CallOption) -> bool {
    option.is_fixed()
        && !holds_nodes(option)
        && !option.is_named("file ip ipaddr ipport method nodename path pythonpath timeout version wait")
        && !option.value.starts_with(['-', '/', '.'])
        && option.value.parse::<u8>().is_err()
}

fn chosen_password(call: &CallTemplate, choice: &str) -> Result<Option<String>, VerbError> {
    if choice == "none" {
        return Ok(None);
    }

    let key = choice.trim_start_matches('-').replace('-', "_");
    let is_named = |option: &CallOption| option.key() == key || option.name.trim_start_matches('-') == key;
    let mut options = (1_usize..).zip(&call.options);
    match options.find(|(position, it)| position.to_string() == key || !key.is_empty() && is_named(it)) {
        Some((_, option)) => Ok(Some(content_if_file(option.value.clone()))),
        // The user may have typed the password itself, so the choice is not quoted.
        None => Err(VerbError::new(
            ExitKind::Usage,
            "--password-in names no option of the agent; give an option's name, its position (starting at 1), or `none`",
        )),
    }
}
