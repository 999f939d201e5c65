//! Turns a case into the arguments or the standard input of one agent, with that agent's names for the
//! options.

use std::collections::BTreeMap;

use fencelab_devices::spec::SandboxSpec;

use super::recorded_input::RecordedInput;
use super::{input_lines, pacemaker, recorded_words};
use crate::execution::connection;
use crate::model::account::Account;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, OptionMode};
use crate::model::environment::AgentVariables;
use crate::model::flag;
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{self, DeviceProtocol};
use crate::model::recorded_call::ACTION;
use crate::model::run::AgentCall;

/// The address at which the agent finds the device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TargetAddress {
    /// The host, as it is given to the agent.
    pub host: String,
    /// The port, or 0 if there is none.
    pub port: u16,
}

/// The input of one call of an agent: the options of a case, under the agent's own names for them.
#[derive(Clone, Default, Eq, PartialEq)]
pub struct AgentInput {
    /// Arguments; empty in stdin mode.
    pub args: Vec<String>,
    /// Standard input; empty in argv mode.
    pub stdin: String,
    /// The variables of a recorded call.
    pub variables: BTreeMap<String, String>,
    /// The plain value of the option that is given in another form.
    pub(crate) plain_value: Option<String>,
}

/// The names of the option for the address. In this list and the following ones, the newest name comes first.
pub(crate) const IP: &[&str] = &["ip", "ipaddr"];
/// The names of the option for the port.
pub(crate) const PORT: &[&str] = &["ipport"];
/// The names of the option for the plug.
pub(crate) const PLUG: &[&str] = &["plug", "port"];
const PLUG_SEPARATOR: &str = "plug_separator";

impl AgentInput {
    /// Builds the input for `case`. `script` is a program that prints the password. An agent that is called
    /// with arguments gets the script instead of the password, because every user can read arguments.
    pub(crate) fn new(
        case: &Case,
        metadata: &AgentMetadata,
        protocol: &dyn DeviceProtocol,
        place: &TargetAddress,
        account: &Account,
        script: &str,
    ) -> Self {
        let recorded = metadata.call.as_ref().map(|call| RecordedInput::new(call, case, protocol, account));
        let text = recorded.as_ref().map(RecordedInput::text).unwrap_or_default();
        let variables = text.env.iter().filter_map(|word| word.split_once('='));
        let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        if metadata.call.as_ref().is_some_and(|call| call.is_verbatim || call.keeps_words) {
            let stdin = text.input.into_iter().map(|line| line + "\n").collect();
            return AgentInput { args: text.arguments, stdin, variables, plain_value: None };
        }

        let mut pairs: Vec<(String, String)> = Vec::new();
        if !case.unsaid {
            // Every agent takes the action, also one that does not list it.
            let name = metadata.find_parameter(ACTION).unwrap_or("action");
            pairs.push((name.to_owned(), case.action.name().to_owned()));
        }
        // An agent gets only what its metadata lists: many refuse any other argument.
        let mut add_option = |names: &[&str], value: &str| {
            if let Some(name) = metadata.find_parameter(names) {
                pairs.push((name.to_owned(), value.to_owned()));
            }
        };
        let mut options = case.options.clone();
        if case.action != Action::Metadata && case.action != Action::Manpage {
            // Some agents take the whole address in another option, or all of it in this one.
            for value in options.values_mut() {
                *value = value.replace("{host}", &place.host).replace("{port}", &place.port.to_string());
            }
            if !IP.iter().any(|name| options.contains_key(*name)) {
                add_option(IP, &place.host);
            }
            // A serial line has no port.
            if place.port != 0 {
                add_option(PORT, &place.port.to_string());
            }
            let credentials = protocol.credentials(case, account, script);
            let takes_credentials =
                credentials.iter().all(|(names, _)| metadata.find_parameter(names).is_some());
            for (names, value) in credentials {
                // A credential replaces any option of the same name, so that it is given only once.
                for name in names {
                    options.remove(*name);
                }
                add_option(names, &value);
            }
            if let Some((names, address)) = protocol.controller_option(&case.plug) {
                add_option(names, &address);
            }
            // With `port_as_ip`, the plug option is another name for the address, and the agent has no plugs
            // of its own. An action on all plugs names no plug, as in cluster managers.
            let covers_all_plugs = matches!(case.action, Action::List | Action::ListStatus | Action::Monitor);
            if metadata.find_parameter(PLUG).is_some()
                && (!metadata.parameters.contains_key("port_as_ip") || protocol.needs_plug())
                && (!covers_all_plugs
                    || case.details.value_form().is_some_and(|form| PLUG.contains(&&*form.option)))
            {
                let default = metadata
                    .parameters
                    .get(PLUG_SEPARATOR)
                    .and_then(|parameter| parameter.default.as_deref());
                let separator = options.get(PLUG_SEPARATOR).map(String::as_str).or(default).unwrap_or(",");
                if takes_credentials && protocol.credentials_name_plug(&case.plug) {
                    add_option(PLUG, pacemaker::NODE);
                } else {
                    let plugs: Vec<_> = case.plugs().map(|plug| case.plug_argument(plug)).collect();
                    add_option(PLUG, &plugs.join(separator));
                }
            }
        }
        // Options that the agent does not list are left out, because they would only cause a warning.
        pairs.extend(options.into_iter().filter(|(key, _)| metadata.parameters.contains_key(key)));
        if let Some(recorded) =
            recorded.as_ref().filter(|_| !matches!(case.action, Action::Metadata | Action::Manpage))
        {
            recorded.translate(&mut pairs, script);
        }
        connection::adjust_options(&mut pairs, case, metadata);
        pairs.retain(|(key, _)| !crate::model::required::is_left_out(case, key));
        let plain_value = apply_value_form(&mut pairs, case, metadata, account);
        if case.details.contains(&CallDetail::OldNames) {
            for (name, _) in &mut pairs {
                if let Some(old) = metadata.old_name(name) {
                    old.clone_into(name);
                }
            }
        }
        if let Some(recorded) = &recorded {
            recorded.use_recorded_names(&mut pairs);
        }
        if let Some(words) = metadata.call.as_ref().and_then(|call| call.words.as_ref()) {
            let (port, password) = (place.port.to_string(), account.for_login(case.login).password);
            let placeholders = [("{host}", &*place.host), ("{port}", &port), ("{password}", &password)];
            if let Some(args) = recorded_words::write(words, case, &pairs, &placeholders) {
                return AgentInput { args, stdin: String::new(), variables, plain_value };
            }
        }
        match case.mode {
            OptionMode::Stdin => AgentInput {
                args: Vec::new(),
                stdin: input_lines::write(case, metadata, pairs),
                variables,
                plain_value,
            },
            OptionMode::Argv => AgentInput {
                args: pairs
                    .iter()
                    .flat_map(|(key, value)| argument(metadata.printed(), key, value))
                    .collect(),
                stdin: String::new(),
                variables,
                plain_value,
            },
        }
    }

    /// Returns whether a case can be given as arguments.
    ///
    /// It cannot if it turns off a flag that is on by default. Nor can it if the agent takes a password but
    /// no password script, because every user can read arguments.
    pub(crate) fn can_use_arguments(case: &Case, metadata: &AgentMetadata) -> bool {
        if metadata.call.as_ref().is_some_and(|call| !call.suits_arguments()) {
            return false;
        }

        let has = |names: &[&str]| metadata.find_parameter(names).is_some();
        let holds_password = case.options.values().any(|value| value.contains(SandboxSpec::PASSWORD));
        if holds_password || has(protocol::PASSWORD) && !has(protocol::PASSWORD_SCRIPT) {
            return false;
        }
        case.options.iter().all(|(key, value)| {
            let flag = metadata.parameters.get(key).filter(|parameter| parameter.kind == "boolean");
            let default = flag.and_then(|flag| flag.default.as_deref());
            flag::is_set(value) || !default.is_some_and(flag::is_set)
        })
    }

    /// Returns the call as a report shows it. The value of an option that contains one of `hidden` is
    /// replaced by the option's name.
    pub(crate) fn to_redacted_call(
        &self,
        program: &str,
        env: &BTreeMap<String, String>,
        hidden: &[&str],
    ) -> AgentCall {
        let show = |word: &str| match word.split_once('=') {
            Some((key, value))
                if hidden.iter().any(|hidden| !hidden.is_empty() && value.contains(hidden)) =>
            {
                format!("{key}=<{}>", key.trim_start_matches('-'))
            }
            // The value of a short option is a word of its own.
            None if !word.is_empty() && hidden.contains(&word) => "<secret>".to_owned(),
            _ => word.to_owned(),
        };
        let mut command = Vec::new();
        if !env.is_empty() {
            command.push("env".to_owned());
            command.extend(env.iter().map(|(name, value)| show(&format!("{name}={value}"))));
        }
        command.push(program.to_owned());
        command.extend(self.args.iter().map(|word| show(word)));
        AgentCall { command, stdin: self.stdin.lines().map(show).collect() }
    }

    /// Replaces the placeholders of the user's secret options by their values.
    pub(crate) fn fill_secrets(&mut self, given: &AgentVariables) {
        for text in self
            .args
            .iter_mut()
            .chain([&mut self.stdin])
            .chain(self.variables.values_mut())
            .chain(&mut self.plain_value)
        {
            given.fill_options(text);
        }
    }

    /// Returns the environment variables that the case adds.
    pub fn environment(case: &Case) -> BTreeMap<String, String> {
        let mut variables = pacemaker::variables(case);
        if case.as_service {
            variables.insert("PCMK_service".to_owned(), "pacemaker-fenced".to_owned());
        }
        variables
    }
}

/// Gives an option the form that the case asks for, and returns its plain value.
fn apply_value_form(
    pairs: &mut Vec<(String, String)>,
    case: &Case,
    metadata: &AgentMetadata,
    account: &Account,
) -> Option<String> {
    let form = case.details.value_form()?;
    let plain = match pairs.iter().position(|(name, _)| *name == form.option) {
        Some(index) => {
            pairs.remove(index).1.replace(SandboxSpec::PASSWORD, &account.for_login(case.login).password)
        }
        None => metadata.printed().parameters.get(&form.option)?.default.clone().unwrap_or_default(),
    };
    pairs.push((form.option.clone(), form.apply(&plain)));
    Some(plain)
}

/// Returns the command-line arguments for one option.
pub(super) fn argument(metadata: &AgentMetadata, key: &str, value: &str) -> Vec<String> {
    let parameter = metadata.parameters.get(key);
    let long =
        parameter.and_then(|parameter| parameter.long.clone()).unwrap_or_else(|| key.replace('_', "-"));
    let short = parameter.and_then(|parameter| parameter.short.clone());
    if parameter.is_some_and(|parameter| parameter.kind == "boolean") {
        // On a command line, a boolean has no value: it is present or absent.
        if !flag::is_set(value) {
            return Vec::new();
        }
        return vec![short.unwrap_or(format!("--{long}"))];
    }
    match short {
        Some(short) => vec![short, value.to_owned()],
        None => vec![format!("--{long}={value}")],
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use fencelab_devices::{ParsedDescription, Power, SiteVariation};

    use super::*;
    use crate::model::case::LoginKind;
    use crate::model::metadata::AgentParameter;

    fn metadata() -> AgentMetadata {
        let parameter = |kind: &str, long: &str| AgentParameter {
            kind: kind.to_owned(),
            long: Some(long.to_owned()),
            ..AgentParameter::default()
        };
        let parameters = [
            ("action", parameter("string", "action")),
            ("ipaddr", parameter("string", "ip")),
            ("ipport", parameter("integer", "ipport")),
            ("username", parameter("string", "username")),
            ("password", parameter("string", "password")),
            ("password_script", parameter("string", "password-script")),
            ("lanplus", parameter("boolean", "lanplus")),
            ("privlvl", parameter("select", "privlvl")),
        ];
        AgentMetadata {
            parameters: parameters.into_iter().map(|(key, value)| (key.to_owned(), value)).collect(),
            ..AgentMetadata::default()
        }
    }

    fn call(mode: OptionMode, login: LoginKind) -> AgentInput {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        (case.mode, case.login) = (mode, login);
        case.options = BTreeMap::from(
            [("lanplus", "1"), ("power_wait", "0")].map(|(k, v)| (k.to_owned(), v.to_owned())),
        );
        let account = Account { user: "lab".to_owned(), password: "abc".to_owned() };
        let place = TargetAddress { host: "127.0.0.1".to_owned(), port: 6230 };
        AgentInput::new(&case, &metadata(), &*protocol::any_bmc(), &place, &account, "/tmp/pw")
    }

    /// Returns the input of an agent with these options, for disks that are configured by key.
    fn input_by_key(options: &[&str]) -> String {
        let text = "format = '1.0'\n[device]\nvendor = 'ACME'\nmodel = 'Disks'\n\
                    provenance = { kind = 'described', from = ['this test'] }\n\
                    [plant]\nplugs = [{ name = 'a2' }]\n[face.reservations]\nlocal = 'a1'\nby-key = true\n\
                    nodes = [{ name = 'a1', key = 'a1' }, { name = 'a2', key = 'a2' }]\n\
                    disks = [{ multipath = '/dev/mapper/mpatha', paths = ['/dev/sda'], holder = 'a1' }]\n";
        let description = ParsedDescription::parse(Path::new("device.toml"), text.to_owned(), Path::new("."));
        let spec = description.unwrap().shaped(&SiteVariation::default()).unwrap();
        let parameters = options.iter().map(|name| ((*name).to_owned(), AgentParameter::default()));
        let metadata = AgentMetadata { parameters: parameters.collect(), ..AgentMetadata::default() };
        let case = Case::healthy("acme/disks", "agent", Action::Off, "a2", Power::On);
        let place = TargetAddress { host: String::new(), port: 0 };
        let disks = protocol::for_device(&spec);
        AgentInput::new(&case, &metadata, &*disks, &place, &Account::from_seed(1), "").stdin
    }

    #[test]
    fn a_key_is_the_only_option_that_identifies_its_node() {
        assert_eq!(input_by_key(&["key", "plug"]), "action=off\nkey=a2\nplug=cluster-node-b\n");
    }

    #[test]
    fn an_agent_that_takes_no_key_gets_the_plug() {
        assert_eq!(input_by_key(&["plug"]), "action=off\nplug=a2\n");
    }

    #[test]
    fn by_stdin() {
        let lines = call(OptionMode::Stdin, LoginKind::Right).stdin;
        assert_eq!(
            lines,
            "action=off\nipaddr=127.0.0.1\nipport=6230\nusername=lab\npassword=abc\nlanplus=1\n"
        );
    }

    #[test]
    fn by_argv_without_the_password() {
        let args = call(OptionMode::Argv, LoginKind::Right).args;
        assert_eq!(
            args,
            [
                "--action=off",
                "--ip=127.0.0.1",
                "--ipport=6230",
                "--username=lab",
                "--password-script=/tmp/pw",
                "--lanplus"
            ]
        );
        assert!(!args.concat().contains("abc"));
    }

    #[test]
    fn an_agent_gets_only_what_it_lists() {
        let mut metadata = metadata();
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        assert!(AgentInput::can_use_arguments(&case, &metadata));
        metadata.parameters.remove("password_script");
        assert!(
            !AgentInput::can_use_arguments(&case, &metadata),
            "the password would be an argument, or missing"
        );
        metadata.parameters.remove("username");
        let account = Account { user: "lab".to_owned(), password: "abc".to_owned() };
        let place = TargetAddress { host: "127.0.0.1".to_owned(), port: 6230 };
        let words = AgentInput::new(&case, &metadata, &*protocol::any_bmc(), &place, &account, "/tmp/pw");
        assert_eq!(words.stdin, "action=off\nipaddr=127.0.0.1\nipport=6230\npassword=abc\n");
    }

    #[test]
    fn a_report_names_secrets_and_does_not_hold_them() {
        let shown = |mode, env: &BTreeMap<String, String>| {
            call(mode, LoginKind::Right).to_redacted_call("fence_x", env, &["abc", "/tmp/pw"])
        };
        let by_stdin = shown(OptionMode::Stdin, &BTreeMap::new());
        assert_eq!(by_stdin.command, ["fence_x"]);
        assert!(by_stdin.stdin.contains(&"password=<password>".to_owned()), "{by_stdin:?}");
        let env = BTreeMap::from([("A".to_owned(), "1".to_owned())]);
        let by_argv = shown(OptionMode::Argv, &env);
        assert_eq!(by_argv.command.get(..4).unwrap(), ["env", "A=1", "fence_x", "--action=off"]);
        assert!(by_argv.command.contains(&"--password-script=<password-script>".to_owned()), "{by_argv:?}");
        assert!(by_argv.stdin.is_empty());
    }

    #[test]
    fn wrong_on_purpose() {
        assert!(call(OptionMode::Stdin, LoginKind::WrongPassword).stdin.contains("password=cba\n"));
        assert!(call(OptionMode::Stdin, LoginKind::UnknownUser).stdin.contains("username=nobody-here\n"));
        assert!(call(OptionMode::Stdin, LoginKind::LowPrivilege).stdin.contains("privlvl=user\n"));
    }
}
