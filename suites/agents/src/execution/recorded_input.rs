//! Writes the call of a case after the recorded one.
//!
//! The address and the password stay placeholders until the agent starts. Reports show the call with them,
//! so that a reproducer can put its own there.

use fencelab_transcript::call::{self, CallOption, CallText, OptionForm};

use super::arguments::argument;
use super::pacemaker::OptionPairs;
use crate::model::account::Account;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::protocol::{self, DeviceProtocol, PASSWORD, SECRETS, USER};
use crate::model::recorded_call::{ACTION, COMMUNITY, RecordedCall};
use crate::model::required::{ADDRESS, PLUG};

/// A recorded call with the values of one case.
pub(super) struct RecordedInput<'a> {
    call: &'a RecordedCall,
    case: &'a Case,
    values: Vec<(&'static str, String)>,
}

impl<'a> RecordedInput<'a> {
    pub(super) fn new(
        call: &'a RecordedCall,
        case: &'a Case,
        protocol: &dyn DeviceProtocol,
        account: &Account,
    ) -> Self {
        let action = case.action.name();
        let plugs: Vec<_> = case.plugs().map(|plug| case.plug_argument(plug)).collect();
        let mut values = vec![
            ("action", call.template.actions.get(action).map_or(action, String::as_str).to_owned()),
            ("plug", plugs.join(",")),
            ("user", account.for_login(case.login).user),
        ];

        // In SNMP, a low privilege is another community.
        if case.login == LoginKind::LowPrivilege {
            let community =
                protocol.credentials(case, account, "").into_iter().find(|(names, _)| *names == COMMUNITY);
            values.extend(community.map(|(_, community)| ("password", community)));
        }
        Self { call, case, values }
    }

    /// Returns the call in its recorded form.
    pub(super) fn text(&self) -> CallText {
        let template = &self.call.template;
        // A plugin gets all its parameters for every action.
        let keeps_plug = self.has_plug() || self.call.is_plugin;
        let mut template = if keeps_plug { template.clone() } else { template.without_plug() };
        if self.call.is_plugin && self.case.action == Action::Monitor {
            template.options.retain(|option| option.form != OptionForm::Bare || option.value != "{plug}");
        }
        if self.call.is_verbatim {
            for (name, value) in &self.case.options {
                template.set(name, value);
            }
        }

        let values: Vec<_> = self.values.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let mut text = template.fill(&values);
        if self.call.keeps_words {
            self.add_other_options(&mut text);
        }
        text
    }

    /// Appends the options in which the case differs from the recorded words. Of two values, the last one counts.
    fn add_other_options(&self, text: &mut CallText) {
        let printed = &self.call.printed;
        for (name, value) in &self.case.options {
            if !printed.parameters.contains_key(name) || self.call.value_of(name).as_ref() == Some(value) {
                continue;
            }
            if text.input.is_empty() {
                text.arguments.extend(argument(printed, name, value));
            } else {
                text.input.push(format!("{name}={value}"));
            }
        }
    }

    /// Turns the standard options of a case into the agent's own.
    pub(super) fn translate(&self, pairs: &mut OptionPairs, script: &str) {
        let RecordedCall { printed, own, replaced, fixed, .. } = self.call;
        let takes_action = !own.iter().any(|(_, value)| value == "{action}");
        pairs.retain(|(name, _)| match name.as_str() {
            "action" => takes_action,
            name => printed.parameters.contains_key(name) && !replaced.contains(&name),
        });

        self.keep_recorded_login(pairs, script);

        let mut added = OptionPairs::new();
        for (name, value) in own.iter().chain(fixed) {
            let value = self.case.options.get(name).unwrap_or(value);
            if pairs.iter().all(|(given, _)| given != name) && (self.has_plug() || value != "{plug}") {
                added.push((name.clone(), call::fill(value, &self.values)));
            }
        }
        // An agent that does not declare its plugs runs `monitor` as a `status`, and was recorded with one.
        let is_recorded = self.call.template.actions.contains_key(self.case.action.name());
        if is_recorded && self.has_plug() && printed.parameters.contains_key("port_as_ip") {
            let plug = self
                .call
                .template
                .options
                .iter()
                .find(|it| it.value == "{plug}" && PLUG.contains(&&*it.name));
            let is_missing = pairs.iter().chain(&added).all(|(name, _)| !PLUG.contains(&name.as_str()));
            added.extend(
                plug.filter(|_| is_missing).map(|it| (it.name.clone(), call::fill("{plug}", &self.values))),
            );
        }
        // They come first, so that a case can also override one under its older name.
        pairs.splice(..0, added);
    }

    /// Gives a case each part of the recorded login, and no further secret unless it asks for another session.
    fn keep_recorded_login(&self, pairs: &mut OptionPairs, script: &str) {
        let call = self.call;
        if call.template.holds("{password") && call.has_session(self.case.options.iter()) {
            let is_recorded =
                |name: &str| call.login.iter().any(|(recorded, _)| is_same_part(recorded, name));
            pairs.retain(|(name, _)| !protocol::is_login_option(name) || is_recorded(name));
        }

        for (name, value) in &call.login {
            let is_script = name.ends_with("_script");
            let value = if is_script { script.to_owned() } else { call::fill(value, &self.values) };
            match pairs.iter_mut().find(|(given, _)| is_same_part(given, name)) {
                // Arguments that had a script must not get the secret itself.
                Some(pair) if is_script && call.words.is_some() => *pair = (name.clone(), value),
                Some(_) => {}
                None => pairs.push((name.clone(), value)),
            }
        }
    }

    /// Gives each standard option the one of its names that was recorded. The agent may not read the other.
    pub(super) fn use_recorded_names(&self, pairs: &mut OptionPairs) {
        let RecordedCall { printed, template, words, .. } = self.call;
        // Pacemaker has its own names for the action and the plug.
        let chooses_names =
            self.case.details.contains(&CallDetail::OldNames) || self.case.details.pacemaker().is_some();
        if self.call.is_other_agent || chooses_names {
            return;
        }

        let options = words.as_ref().unwrap_or(template).options.iter();
        for recorded in options.filter(|option| option.form != OptionForm::Variable).map(CallOption::key) {
            let groups = [ACTION, ADDRESS, PLUG, USER, PASSWORD];
            let Some(names) = groups.into_iter().find(|names| names.contains(&recorded.as_str())) else {
                continue;
            };
            if printed.parameters.contains_key(&recorded)
                && pairs.iter().all(|(name, _)| *name != recorded)
                && let Some((name, _)) = pairs.iter_mut().find(|(name, _)| names.contains(&name.as_str()))
            {
                *name = recorded;
            }
        }
    }

    fn has_plug(&self) -> bool {
        !self.call.template.without_plug.iter().any(|action| action == self.case.action.name())
    }
}

/// Returns whether two options take the same part of a login.
fn is_same_part(first: &str, second: &str) -> bool {
    SECRETS.iter().chain([&USER]).any(|names| names.contains(&first) && names.contains(&second))
}
