//! Keeps the call of the recorded agent in the header of its transcript, without secrets.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use fencelab_common::terminal::print_notice;
use fencelab_devices::DeviceLogin;
use fencelab_exec::plugin::{ACTIONS, NODE_PARAMETERS, rewrite_call};
use fencelab_exec::programs::find_program;
use fencelab_recorder::run::{CommandIntent, RecordedCommand};
use fencelab_suites::draft_proof;
use fencelab_transcript::call::{CallTemplate, OptionForm};
use fencelab_transcript::scan::{SHORTEST, SecretScan};
use fencelab_transcript::{ClientIdentity, Transcript};

use super::{RecordArgs, plugin};
use crate::credentials::{file, variable};
use crate::protocol::LinkName;

/// The call of a command that is being recorded. It still holds its secrets.
pub(super) struct PendingCall {
    template: CallTemplate,
    /// The file of the agent.
    program: PathBuf,
    /// The secrets of the device's login.
    login: Vec<String>,
    /// All that must not get into the header.
    secrets: SecretScan,
}

impl PendingCall {
    /// Returns the call, or `None` if the command is no agent that is told its action.
    pub(super) fn new(args: &RecordArgs, command: &RecordedCommand, known: &SecretScan) -> Option<Self> {
        let mut template = mark_intent(&args.command, command.input(), command.intent())?;
        if args.listen.port() != 0 {
            template.mark_address(&args.listen.ip().to_string(), Some(args.listen.port()));
        }
        if let Some(address) = literal_address(&args.device).filter(|_| args.has_usual_command()) {
            template.mark_address(&address.to_string(), None);
        }
        if args.link == LinkName::Command
            && let Some(host) = command.agent_option('a', &["ip", "ipaddr"])
        {
            template.mark_address(&host, None);
        }
        for option in
            template.options.iter_mut().filter(|it| args.ca.as_deref() == Some(Path::new(&it.value)))
        {
            "{authority}".clone_into(&mut option.value);
        }

        let mut login: Vec<String> = known
            .secrets()
            .iter()
            .map(|secret| String::from_utf8_lossy(&secret.value).into_owned())
            .collect();
        if args.link == LinkName::Snmp {
            login.extend(command.agent_option('c', &["community"]));
        }
        login.extend(template.secrets_in_files());
        template.mark_password_files(&login);
        let user = template.find_user().or_else(|| known_user(args));
        let password = template.find_password().or_else(|| login.first().cloned());
        template.mark_login(user.as_deref(), password.as_deref());

        let named = command.secrets().into_iter().filter(|secret| secret.len() >= SHORTEST);
        let secrets = named.fold(known.clone(), |scan, secret| scan.with("secret", secret));
        let word = &args.command[CallTemplate::agent_position(&args.command)?];
        let installed = find_program(word).filter(|_| !word.starts_with('.'));
        Some(Self { program: installed.unwrap_or_else(|| word.into()), template, login, secrets })
    }

    /// Adds a login that only the traffic has revealed, so that the stored call gets a placeholder for it.
    pub(super) fn add_login(&mut self, login: &DeviceLogin) {
        for secret in login.secrets().filter(|secret| !self.secrets.is_in(secret)).collect::<Vec<_>>() {
            self.login.push(secret.to_owned());
            self.secrets = std::mem::take(&mut self.secrets).with("password", secret);
        }
    }

    /// Adds the values that are masked in the dialogue, which the header must not reveal.
    pub(super) fn add_masked(&mut self, masked: &SecretScan) {
        for secret in masked.secrets() {
            self.secrets = std::mem::take(&mut self.secrets).with(&secret.name, &secret.value);
        }
    }

    /// Adds the call to the finished transcript, which shows what is no secret. The recording is valid
    /// without it, so a failure is only a notice.
    pub(super) fn write_to(mut self, transcript: &mut Transcript) {
        let dialogue: String = transcript.lines().skip(1).collect();
        let is_safe = self.template.hide_secrets(&self.login, &dialogue);

        let mut header = transcript.header.clone();
        header.speaker = Some(ClientIdentity::new(&self.template.program));
        self.template.write_to(&mut header);
        draft_proof::note_agent(&self.program, &self.login, &mut header);
        if is_safe && self.secrets.header(&header).is_empty() {
            transcript.header = header;
            return;
        }
        print_notice(
            "the agent's command line was not saved for `fencelab test`: the command line may contain a secret; give \
             the login with --credentials, and pass the password in a separate option",
        );
    }
}

/// Returns the address of a device that is not given by a name. No test could lead an agent to itself by that.
fn literal_address(device: &str) -> Option<IpAddr> {
    device.parse().ok().or_else(|| Some(device.parse::<SocketAddr>().ok()?.ip()))
}

/// Reads a command, and puts placeholders in place of its action and its plug.
fn mark_intent(words: &[String], input: &str, intent: &CommandIntent) -> Option<CallTemplate> {
    let mut template = CallTemplate::parse(words, input).filter(|call| call.agent_name() != "ipmitool")?;
    let action = intent.action.as_deref()?;
    let is_plugin = plugin::find(&template.program).is_some();
    template.program = format!("{}{}", if is_plugin { "external/" } else { "" }, template.agent_name());

    if is_plugin {
        rewrite_call(&mut template);
        let (_, word) = ACTIONS.iter().find(|(name, _)| *name == action)?;
        template.mark_action(word).then_some(())?;
        template.actions = [(action.to_owned(), (*word).to_owned())].into();
        // A plugin for one machine also has its node, or the plug of that node, in a variable.
        for option in template.options.iter_mut().filter(|it| Some(&it.value) == intent.plug.as_ref()) {
            if option.form == OptionForm::Bare
                || option.is_named(NODE_PARAMETERS)
                || option.is_named("outlet plug relay")
            {
                "{plug}".clone_into(&mut option.value);
            }
        }
    } else {
        template.mark_action(action).then_some(())?;
    }

    if let Some(plug) = &intent.plug {
        template.mark_plug(plug);
    }
    Some(template)
}

/// Returns the user of the credentials, which an agent without an option for it must have built in.
pub(super) fn known_user(args: &RecordArgs) -> Option<String> {
    match (&args.credentials, args.link) {
        // A pipe has been read already.
        (Some(path), _) if !path.is_file() => None,
        (Some(path), _) => file::read(path, &super::programs::LOGINS).ok()?.first()?.get("user"),
        (None, LinkName::Ipmi) => variable("FENCELAB_BMC_USER"),
        (None, LinkName::Snmp) => variable("FENCELAB_SNMP_USER"),
        (None, _) => variable("FENCELAB_CONSOLE_USER"),
    }
}
