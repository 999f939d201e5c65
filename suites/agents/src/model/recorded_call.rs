//! Fits the recorded call of a device to an agent.
//!
//! Cases and checkers know only the standard options, such as `plug` and `password`. So the agent gets
//! metadata that lists those, and `execution::recorded_input` translates each call back into its own.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, Power};
use fencelab_exec::programs::find_program;
use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::connection::{IDENTITY_FILE, SSL_INSECURE, SSL_SECURE};
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::protocol::standard_options::{self, OptionRole, SHOWN_BY_SESSION};
use crate::model::protocol::{self, AgentOptions, PASSWORD, PASSWORD_SCRIPT, USER};
use crate::model::required::{ADDRESS, PLUG};

pub(crate) const ACTION: &[&str] = &["action", "option"];
const PORT: &[&str] = &["ipport"];
pub(crate) const COMMUNITY: &[&str] = &["community"];

/// The standard options that carry a placeholder, each with its names.
const STANDARD: [(&[&str], &str); 7] = [
    (ADDRESS, "{host}"),
    (PORT, "{port}"),
    (PLUG, "{plug}"),
    (USER, "{user}"),
    (PASSWORD, "{password}"),
    (COMMUNITY, "{password}"),
    (PASSWORD_SCRIPT, "{password-script}"),
];

/// The options with cases of their own whose recorded value a device may need in all other cases.
const NEEDED: [&str; 5] = ["login_timeout", "power_timeout", "power_wait", "shell_timeout", "ssl"];

/// The options that are about the address, the key or the files of the recording machine, which a case has not.
const LOCAL: [&str; 5] = ["debug", "debug_file", IDENTITY_FILE, "inet4_only", "inet6_only"];

/// The recorded call, as it applies to one agent.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RecordedCall {
    pub(crate) template: CallTemplate,
    /// The metadata as the agent has printed it.
    pub(crate) printed: AgentMetadata,
    /// Whether the call is repeated word for word, because no metadata says how else it could be written.
    pub(crate) is_verbatim: bool,
    /// Whether a replay repeats it word for word although there is metadata. Further options then follow the words.
    pub(crate) keeps_words: bool,
    pub(crate) is_plugin: bool,
    /// Whether the agent is another installed one, which only has the same options as the recorded one.
    pub(crate) is_other_agent: bool,
    /// The options that take the address, the plug or the login in another way than the standard one.
    pub(crate) own: Vec<(String, String)>,
    /// The standard options that those stand in for.
    pub(crate) replaced: Vec<&'static str>,
    /// The further options, which apply unless a case sets them.
    pub(crate) fixed: Vec<(String, String)>,
    /// The standard options that cases vary and checkers read, such as `method`. Each case begins with these values.
    pub(crate) settings: AgentOptions,
    /// The standard options of the login. A case has each of them, also where its protocol would not give it.
    pub(crate) login: Vec<(String, String)>,
    /// The call as the metadata explains it, if it has arguments. A case is written in these words where it can be.
    pub(crate) words: Option<CallTemplate>,
    /// Whether the call has worked on this very device, which then needs no further option to open a session.
    pub(crate) is_complete: bool,
}

impl RecordedCall {
    /// Returns a call that is repeated word for word.
    pub(crate) fn verbatim(template: CallTemplate, printed: &AgentMetadata) -> Self {
        Self { template, printed: printed.clone(), is_verbatim: true, ..Self::default() }
    }

    /// Returns the call for an agent with metadata, or `None` if it is neither the recorded agent nor has
    /// its options, as a changed copy would.
    pub(crate) fn fit(
        template: CallTemplate,
        name: &str,
        printed: &AgentMetadata,
        spec: &DeviceSpec,
    ) -> Option<Self> {
        let is_same = [name, &printed.name].contains(&template.agent_name());
        let Some(options) = printed.name_options(&template) else {
            return is_same.then(|| Self::verbatim(template, printed));
        };

        let mut call = Self { template, printed: printed.clone(), ..Self::default() };
        call.is_other_agent = !is_same && find_program(name).is_some();
        call.sort_options(&options, spec);
        if call.is_other_agent {
            call.settings.clear();
            call.login.clear();
        } else {
            // Among arguments, the library of ClusterLabs refuses a plug that the agent does not declare.
            let needs_lines = printed.parameters.contains_key("port_as_ip") && has(&options, PLUG, "{plug}");
            call.words = printed.read_call(&call.template).filter(|it| it.has_arguments() && !needs_lines);
            call.is_complete = spec.is_draft();
        }
        let telling = if call.own.is_empty() { &options } else { &call.own };
        let has_options =
            telling.iter().all(|(name, _)| name == "action" || printed.parameters.contains_key(name));
        (is_same || has_options).then_some(call)
    }

    /// Decides for each option whether the suites set it, or the template.
    fn sort_options(&mut self, options: &[(String, String)], spec: &DeviceSpec) {
        // Stand-ins for programs ignore the address.
        let has_usual_address = spec.faces.iter().any(|face| !face.programs().is_empty())
            || has(options, ADDRESS, "{host}") && has(options, PORT, "{port}");
        let mut by_suites = login_options(spec, &self.printed, options);
        if has_usual_address {
            by_suites.extend([ADDRESS, PORT].concat());
        } else {
            self.replaced.extend([ADDRESS, PORT].concat());
        }
        if has(options, PLUG, "{plug}") || !self.template.holds("{plug}") {
            by_suites.extend(PLUG);
        }

        for option in options {
            let (name, value) = (option.0.as_str(), option.1.as_str());
            let is_fixed = CallOption::new(OptionForm::Line, name, value).is_fixed();
            let is_listed = self.printed.parameters.contains_key(name);
            if ACTION.contains(&name) && value == "{action}" || self.is_local(name, is_fixed) {
                continue;
            }

            if let Some((names, placeholder)) = STANDARD.iter().find(|(names, _)| names.contains(&name)) {
                let is_usual = by_suites.contains(&name) && (is_fixed || value == *placeholder);
                if !is_usual || !is_listed {
                    self.own.push(option.clone());
                    self.replaced.extend(*names);
                } else if !ADDRESS.contains(&name) && !PORT.contains(&name) && !PLUG.contains(&name) {
                    self.login.push(option.clone());
                }
            } else if protocol::is_login_option(name) {
                self.login.push(option.clone());
            } else if is_listed && is_fixed && is_setting(name) {
                self.settings.insert(option.0.clone(), option.1.clone());
            } else if is_fixed || value.contains("{stand-ins}") {
                self.fixed.push(option.clone());
            } else {
                self.own.push(option.clone());
            }
        }

        for (names, placeholder) in STANDARD {
            if self.carries(placeholder) && !has(options, names, placeholder) {
                self.replaced.extend(names);
            }
        }
        if self.replaced.contains(&PASSWORD[0]) && !has(options, PASSWORD_SCRIPT, "{password-script}") {
            self.replaced.extend(PASSWORD_SCRIPT);
        }
    }

    /// Returns whether the lab has something of its own in place of an option.
    fn is_local(&self, name: &str, is_fixed: bool) -> bool {
        let has = |name: &str| self.printed.parameters.contains_key(name);
        match name {
            // The cases of certificates choose between the two.
            SSL_SECURE => has(SSL_INSECURE),
            // The recorder has taken a part of it for a secret.
            "ssh_options" => !is_fixed,
            // As a flag, it names no file.
            "debug" if self.printed.parameters.get(name).is_none_or(|it| it.kind == "boolean") => false,
            _ => LOCAL.contains(&name),
        }
    }

    /// Makes the recorded way of reaching the device the usual one, and gives the others the remaining settings.
    pub(crate) fn fit_ways(&self, ways: &mut Vec<AgentOptions>) {
        if self.is_verbatim || self.is_other_agent {
            return;
        }
        if ways.is_empty() && (self.template.holds("{password") || !self.settings.is_empty()) {
            ways.push(AgentOptions::new());
        }
        let Some((usual, others)) = ways.split_first_mut() else { return };

        usual.retain(|name, _| !self.is_complete || !chooses_session(name));
        usual.extend(self.settings.clone());
        let mut common = self.settings.clone();
        common.retain(|name, _| !chooses_session(name) && !["ssh", "secure"].contains(&name.as_str()));
        for way in others {
            way.extend(common.clone());
        }
    }

    /// Returns whether these options ask for the same kind of session as the recorded call.
    pub(crate) fn has_session<'a>(&self, options: impl Iterator<Item = (&'a String, &'a String)>) -> bool {
        let asked = BTreeMap::from_iter(options.filter(|(name, _)| chooses_session(name)));
        self.is_complete
            && asked.into_iter().eq(self.settings.iter().filter(|(name, _)| chooses_session(name)))
    }

    /// Returns whether the agent was recorded with a key for SSH, and takes no password in its place.
    pub(crate) fn needs_key(&self) -> bool {
        self.value_of(IDENTITY_FILE).is_some() && self.printed.find_parameter(PASSWORD).is_none()
    }

    /// Returns whether the template passes a placeholder on, and not the suites.
    pub(crate) fn carries(&self, placeholder: &str) -> bool {
        let mut unchanged =
            self.template.options.iter().filter(|it| self.is_verbatim || it.form == OptionForm::Variable);
        unchanged.any(|option| option.value.contains(placeholder))
            || self.own.iter().any(|(_, value)| value.contains(placeholder))
    }

    /// Returns whether the agent is taken for a version of this recorded one, whatever its file is called.
    pub(crate) fn is_copy_of(&self, recorded: &str) -> bool {
        self.template.program == recorded && !self.is_other_agent
    }

    /// Returns the recorded value of an option.
    pub(crate) fn value_of(&self, name: &str) -> Option<String> {
        let mut options = self.printed.name_options(&self.template)?.into_iter();
        options.rfind(|(given, _)| given == name).map(|(_, value)| value)
    }

    /// Returns whether an option is one of [`Self::own`].
    pub(crate) fn owns(&self, name: &str) -> bool {
        self.own.iter().any(|(own, _)| own == name)
    }

    /// Returns whether a call on standard input can also be written as arguments, which every user can read.
    pub(crate) fn suits_arguments(&self) -> bool {
        let mut options = self.own.iter().chain(&self.fixed);
        let takes_arguments =
            self.printed.parameters.values().any(|it| it.long.is_some() || it.short.is_some())
                || self.template.has_arguments();
        !self.is_verbatim
            && self.words.is_none()
            && takes_arguments
            && options.all(|(name, value)| {
                self.printed.parameters.contains_key(name)
                    && !value.contains("{password}")
                    && !value.contains("{password-in-hex}")
            })
    }

    /// Returns the metadata by which the cases are chosen and judged.
    pub(crate) fn into_metadata(self) -> AgentMetadata {
        let mut metadata = self.printed.clone();
        if self.is_verbatim {
            metadata.parameters.clear();
            metadata.actions = self.verbatim_actions();
        }

        let parameters = &mut metadata.parameters;
        parameters.retain(|name, _| !self.owns(name) && !self.replaced.contains(&name.as_str()));
        if self.carries("{plug}") {
            parameters.retain(|name, _| name != "plug_separator" && name != "port_as_ip");
        }
        // Without `ip`, no case spells the address in another way.
        let carried = [
            ("ipport", "{port}"),
            ("plug", "{plug}"),
            ("username", "{user}"),
            ("password", "{password}"),
            ("password", "{password-script}"),
            ("password", "{password-file}"),
            ("password", "{raw-password-file}"),
        ];
        for (name, _) in carried.into_iter().filter(|(_, placeholder)| self.carries(placeholder)) {
            parameters.entry(name.to_owned()).or_default();
        }
        for (name, value) in &self.fixed {
            if let Some(parameter) = parameters.get_mut(name) {
                parameter.default = Some(value.clone());
                parameter.choices.clear();
            }
        }

        AgentMetadata { call: Some(Arc::new(self)), ..metadata }
    }

    fn verbatim_actions(&self) -> Vec<Action> {
        let recorded = Action::ALL.into_iter().filter(|it| self.template.actions.contains_key(it.name()));
        recorded.filter(|action| !self.is_plugin || self.printed.actions.contains(action)).collect()
    }

    /// Returns the settings with which one action was recorded, such as its `method`.
    pub(crate) fn settings_of(&self, recorded: &CallTemplate) -> Vec<(String, String)> {
        if self.is_verbatim {
            let further = recorded.options.iter().filter(|option| {
                option.is_fixed() && option.key().len() > 1 && !self.template.options.contains(option)
            });
            return further.map(|option| (option.key(), option.value.clone())).collect();
        }

        let mut options = self.printed.name_options(recorded).unwrap_or_default();
        options.retain(|(name, _)| {
            ["method", "missing_as_off", "plug_separator", "retry_on"].contains(&&**name)
        });
        options
    }
}

fn has(options: &[(String, String)], names: &[&str], placeholder: &str) -> bool {
    options.iter().any(|(name, value)| names.contains(&name.as_str()) && value == placeholder)
}

/// Returns the options in which the suites give the login for this device, also in the recorded session.
fn login_options(
    spec: &DeviceSpec,
    metadata: &AgentMetadata,
    recorded: &[(String, String)],
) -> Vec<&'static str> {
    let protocol = protocol::for_device(spec);
    let usual = protocol.options(metadata);
    let mut as_recorded = usual.clone();
    as_recorded.extend(recorded.iter().filter(|(name, _)| SHOWN_BY_SESSION.contains(&&**name)).cloned());

    let mut cases = Vec::new();
    for options in protocol.connection_options(metadata).into_iter().chain([usual, as_recorded]) {
        let case = Case { options, ..Case::healthy("", "", Action::Off, "", Power::On) };
        cases.extend([case.with_arguments(), case]);
    }
    let credentials = cases.iter().flat_map(|case| protocol.credentials(case, &Account::from_seed(0), ""));
    credentials.flat_map(|(names, _)| names).copied().collect()
}

fn role(name: &str) -> OptionRole {
    standard_options::role(name, &AgentParameter::default())
}

fn chooses_session(name: &str) -> bool {
    role(name) == OptionRole::Session
}

/// Returns whether the cases or the device's protocol vary the value of an option.
fn is_setting(name: &str) -> bool {
    match role(name) {
        OptionRole::Session | OptionRole::Logging => true,
        OptionRole::Directed => !NEEDED.contains(&name),
        OptionRole::Call | OptionRole::Generic | OptionRole::Untouched => false,
    }
}
