//! Rewrites the call of a finding, so that it leads to the played device and has a made-up password.

use anyhow::{bail, ensure};
use fencelab_exec::plugin;
use fencelab_suites::model::call_detail::{AddressForm, CertificateKind};
use fencelab_suites::{CallDetail, Finding, Property};
use fencelab_transcript::{EventKind, MessageBody};

use super::made_up::{mask_addresses, password};
use super::recorded_call::KnownCall;
use super::sandbox::{Played, Sandbox};

/// The beginnings of the variables that are kept. Others could load code into the agent, or name a proxy.
const KEPT_VARIABLES: [&str; 4] = ["HA_", "OCF_", "PCMK_", "PYTHONPATH="];

/// The call of a reproducer. Its texts have the placeholders `{host}`, `{port}`, `{password}` and `{folder}`.
pub(super) struct PreparedCall {
    pub(super) arguments: Vec<String>,
    pub(super) input: Vec<String>,
    pub(super) environment: Vec<(String, String)>,
    /// The address of loopback at which the device listens.
    pub(super) host: &'static str,
    pub(super) password: &'static str,
    /// Whether the finding is about the characters of the password.
    pub(super) is_login_unusual: bool,
    /// Whether SNMP 3 was lowered to messages that are neither signed nor encrypted.
    pub(super) is_lowered: bool,
    /// The port that the device must have, because the call names none.
    pub(super) fixed_port: Option<u16>,
}

impl PreparedCall {
    /// Returns the value of an option.
    pub(super) fn option(&self, name: &str) -> Option<&str> {
        let mut options = self.input.iter().chain(&self.arguments).filter_map(|line| line.split_once('='));
        options.rfind(|(key, _)| plain_key(key) == name).map(|(_, value)| value.trim_matches('"'))
    }

    /// Returns an option as the reproducer gives it, or `None` if it is left out. `line` is `name=value` from standard
    /// input, or `--name=value` from the arguments.
    ///
    /// It also sets `is_lowered` if it lowers the security level of SNMP.
    fn rewrite(
        &mut self,
        line: &str,
        finding: &Finding,
        sandbox: Option<&Sandbox>,
        known: Option<&KnownCall>,
    ) -> anyhow::Result<Option<String>> {
        let Some((key, value)) = line.split_once('=') else { return KnownCall::translate(line).map(Some) };
        let quote = if value.starts_with('"') { "\"" } else { "" };
        let value = value.trim_matches('"');
        let name = plain_key(key);
        if let Some(value) = sandbox.and_then(|sandbox| sandbox.value_of(&name)) {
            return Ok(Some(format!("{key}={quote}{value}{quote}")));
        }
        // A recorded option may name the device in any way. A fixed address is safe only in a sandbox.
        if known.is_some_and(|known| known.has_option(value))
            && (value.contains('{') || sandbox.is_some_and(|sandbox| sandbox.played == Played::Service))
        {
            return KnownCall::translate(line).map(Some);
        }
        // Some agents take the address of the device as their plug.
        let is_address = finding.call_details.contains(&CallDetail::Address(AddressForm::InPlug));
        let value = match name.as_str() {
            "ip" | "ipaddr" => address(value, finding),
            "plug" | "port" if is_address => address(value, finding),
            "ipport" => "{port}",
            "snmp_sec_level" if value.starts_with("auth") => {
                self.is_lowered = true;
                "noAuthNoPriv"
            }
            // No script is run: `password_script=…` becomes `password={password}`.
            "password_script" | "passwd_script" | "snmp_priv_passwd_script" => {
                let key = key.trim_end_matches("script").trim_end_matches(['_', '-']);
                return Ok(Some(format!("{key}={{password}}")));
            }
            // An option such as `ssh_path=../…` or `ssh_path=<ssh_path>` led to one of fencelab's own stand-ins.
            _ if name.ends_with("_path")
                && (value.starts_with("../") || plain_key(value) == format!("<{name}>")) =>
            {
                return Ok(None);
            }
            // The agent runs a program in place of a connection, and gets the reproducer's stand-in for it.
            "exec" if value == "<exec>" => {
                return Ok(first_program(finding).map(|program| format!("{key}={{folder}}/{program}")));
            }
            // Any other program is refused, and so is a URL that does not lead to the device.
            _ if leads_outside(&name)
                || (value.contains("://") && !mask_addresses(value).contains("://{host}")) =>
            {
                bail!("its option {name} names a program or another host")
            }
            // A report has `<name>` in place of a secret.
            _ if value.strip_prefix('<').and_then(|rest| rest.strip_suffix('>')).is_some_and(is_name) => {
                "{password}"
            }
            _ => return Ok(Some(mask_addresses(line))),
        };
        Ok(Some(format!("{key}={quote}{value}{quote}")))
    }
}

/// Returns the call for a finding, or the reason why a reproducer cannot make it.
pub(super) fn prepare(
    finding: &Finding,
    sandbox: Option<&Sandbox>,
    known: Option<&KnownCall>,
) -> anyhow::Result<PreparedCall> {
    let mut call = PreparedCall {
        arguments: Vec::new(),
        input: Vec::new(),
        environment: Vec::new(),
        host: "127.0.0.1",
        password: password(finding),
        is_login_unusual: false,
        is_lowered: false,
        fixed_port: known.and_then(|known| known.fixed_port),
    };
    for detail in finding.call_details.iter() {
        match detail {
            CallDetail::Password(_) => call.is_login_unusual = true,
            // The file ends the agent soon after that limit.
            CallDetail::KilledAtLimit if finding.is_of(Property::MeetsDeadline) => {}
            CallDetail::Address(AddressForm::Ipv6 | AddressForm::Ipv6InBrackets) => call.host = "::1",
            CallDetail::Certificate(CertificateKind::Right | CertificateKind::Untrusted) => {}
            CallDetail::After(action) => {
                bail!("it needs an earlier call of {action}, and a reproducer calls the agent only once")
            }
            CallDetail::Certificate(_)
            | CallDetail::KeyFile(_)
            | CallDetail::PasswordScript
            | CallDetail::Value(_)
            | CallDetail::ClosedPort
            | CallDetail::UnknownHost
            | CallDetail::NoRoute
            | CallDetail::ConnectTimeout
            | CallDetail::Terminated
            | CallDetail::KilledAtLimit => bail!("a reproducer cannot make the call `{detail}`"),
            _ => {}
        }
    }
    let has_tls =
        finding.transcript.as_ref().is_some_and(|transcript| transcript.header.link.transport == "tls");
    if has_tls && !finding.call_details.contains(&CallDetail::Certificate(CertificateKind::Untrusted)) {
        // Some agents verify the certificate unless they are told not to.
        let trusted = |name: &str| (name.to_owned(), String::from("{folder}/test.pem"));
        call.environment.extend(["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE"].map(trusted));
    }
    if let Some(sandbox) = sandbox {
        call.environment.extend(sandbox.environment.clone());
    }

    // The recorded command is `[env NAME=VALUE...] AGENT [--OPTION...]`.
    let mut words = finding.call.command.iter().peekable();
    // An agent that finds its tools on the path is shown inside `fencelab emulate DEVICE --`. Older
    // reports have `--run` there.
    if finding.call.command.iter().take(2).eq(["fencelab", "emulate"]) {
        words.find(|word| *word == "--" || *word == "--run");
    }
    if words.next_if(|word| *word == "env").is_some() {
        while let Some(word) = words.next_if(|word| word.contains('=')) {
            let Some((name, value)) = word.split_once('=') else { continue };
            if KEPT_VARIABLES.iter().any(|prefix| word.starts_with(prefix)) {
                call.environment.push((name.to_owned(), value.to_owned()));
            } else if known.is_some_and(|known| known.has_variable(name, value)) {
                // Those of the sandbox come later, and so override it.
                call.environment.insert(0, (name.to_owned(), KnownCall::translate(value)?));
            }
        }
    }
    ensure!(words.next().is_some(), "the report does not say how the agent was called; run it again");
    while let Some(word) = words.next() {
        // No script is run here either, if it is a word of its own.
        if let Some(option) = option_in_place_of_script(word)
            && words.next_if(|next| *next == "<secret>").is_some()
        {
            call.arguments.extend([option, "{password}"].map(String::from));
            continue;
        }
        ensure!(
            word.starts_with("--") || known.is_some(),
            "a reproducer cannot tell what the argument {word:?} means"
        );
        if let Some(argument) = call.rewrite(word, finding, sandbox, known)? {
            call.arguments.push(argument);
        }
    }
    for line in finding.call.stdin.iter().flat_map(|text| text.split(['\n', '\r'])) {
        if let Some(line) = call.rewrite(line, finding, sandbox, known)? {
            call.input.push(line);
        }
    }
    if known.is_some_and(|known| known.is_plugin) {
        call.environment.extend(plugin::VARIABLES.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }

    let variables = call.environment.iter().map(|(_, value)| value).filter(|_| known.is_some());
    let has_address =
        call.input.iter().chain(&call.arguments).chain(variables).any(|line| line.contains("{host}"))
            || call.option("ip") == Some("localhost");
    let is_led_by_sandbox = sandbox.is_some_and(|sandbox| sandbox.played != Played::AsUsual);
    ensure!(
        has_address || is_led_by_sandbox || finding.action.is_offline(),
        "the agent takes no address, and a reproducer cannot lead it to its device"
    );
    Ok(call)
}

/// Returns the standard argument that takes the secret which the script of this one prints.
fn option_in_place_of_script(word: &str) -> Option<&str> {
    match word {
        "-S" => Some("-p"),
        "-R" => Some("-P"),
        _ => word.strip_suffix("-script"),
    }
}

/// Returns whether an option can make an agent run a program, or reach another host than its device.
pub(super) fn leads_outside(name: &str) -> bool {
    let is_tool = name.ends_with("_path") && name != "api_path";
    is_tool || name.ends_with("script") || name.contains("proxy") || name.contains("sudo") || name == "exec"
}

/// Returns the name of the program that the agent runs in place of a connection.
fn first_program(finding: &Finding) -> Option<&str> {
    finding.transcript.as_ref()?.events.iter().find_map(|event| match &event.kind {
        EventKind::Say { body: MessageBody::Object { value, .. }, .. } => value["program"].as_str(),
        _ => None,
    })
}

fn plain_key(key: &str) -> String {
    key.trim().trim_start_matches('-').replace('-', "_")
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_lowercase() || "_-".contains(letter))
}

/// Returns the address of the played device, in the form that the finding has. Whatever the report says, it is on loopback.
fn address(value: &str, finding: &Finding) -> &'static str {
    match value {
        _ if finding.call_details.contains(&CallDetail::Address(AddressForm::Name)) => "localhost",
        _ if value.starts_with('[') => "[{host}]",
        _ if value.matches(':').count() == 1 => "{host}:{port}",
        _ => "{host}",
    }
}

#[cfg(test)]
mod tests {
    use fencelab_compare::sample;

    use super::*;

    fn input(lines: &[&str]) -> anyhow::Result<Vec<String>> {
        let mut finding = sample::finding(8);
        finding.call.stdin = lines.iter().map(ToString::to_string).collect();
        prepare(&finding, None, None).map(|call| call.input)
    }

    #[test]
    fn the_call_leads_to_loopback_whatever_the_report_says() {
        let lines = input(&["ip=192.0.2.1", "plug=3\nipaddr=192.0.2.2:80", "password=<password>"]).unwrap();
        assert_eq!(lines, ["ip={host}", "plug=3", "ipaddr={host}:{port}", "password={password}"]);
        let error = input(&["ip=192.0.2.1", "telnet_path=/bin/false"]).unwrap_err();
        assert!(error.to_string().contains("telnet_path"), "{error}");
    }
}
