//! Gives an agent its recorded call, with only the address and the login replaced.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_transcript::EventKind;
use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use super::actions::PACING_OPTIONS;
use super::job::ReplayJob;
use crate::execution::discovery::AgentUnderTest;
use crate::model::case::SWITCH;
use crate::model::connection::IDENTITY_FILE;
use crate::model::flag;
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::protocol::standard_options::{OptionRole, role};
use crate::model::protocol::{self, PASSWORD};
use crate::model::recorded_call::{COMMUNITY, RecordedCall};

const SSH_OPTIONS: &str = "ssh_options";

/// The options that name a login or a file of the recording machine.
const LOCAL_OPTIONS: [&str; 5] =
    ["debug", "debug_file", "passwd_script", "password_script", "snmp_priv_passwd_script"];

/// The call of a transcript, for an agent that it is meant for.
pub(super) struct OwnCall<'a> {
    job: &'a ReplayJob,
    recorded: CallTemplate,
    /// The call of the device, which its author may have corrected.
    fitted: &'a RecordedCall,
}

impl<'a> OwnCall<'a> {
    /// Returns `None` for an import, and for another agent than the recorded one. Their options have to be inferred.
    pub(super) fn of(job: &'a ReplayJob) -> Option<Self> {
        let recorded = CallTemplate::from_header(&job.recorded.transcript.header)?;
        let fitted = job.subject.metadata.call.as_deref().filter(|call| !call.is_other_agent)?;
        Some(Self { job, recorded, fitted })
    }

    /// Returns the options of the case: the recorded ones, and the `given` ones.
    pub(super) fn options(&self, given: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let mut options = BTreeMap::from_iter(self.fitted.settings_of(&self.recorded));
        if !self.fitted.is_verbatim {
            options.extend(self.fixed_options().filter(|(name, _)| self.is_for_case(name)));
            options.extend(self.lost_ssh_options());
        }
        options.extend(given.clone());
        options
    }

    /// Returns the agent, set up to get the very words. Where they cannot serve, it gets the same options on
    /// standard input.
    pub(super) fn subject(&self, given: &BTreeMap<String, String>) -> Arc<AgentUnderTest> {
        let keeps_words = self.is_call_of_device() && self.has_replaceable_login() && self.takes(given);
        if self.fitted.is_verbatim || !keeps_words {
            return Arc::clone(&self.job.subject);
        }

        let mut subject = AgentUnderTest::clone(&self.job.subject);
        subject.metadata.call = Some(Arc::new(RecordedCall { keeps_words, ..self.fitted.clone() }));
        Arc::new(subject)
    }

    /// Returns whether the recorded agent had a key for SSH. With a password, its timeouts would cover other steps.
    pub(super) fn logs_in_by_key(&self) -> bool {
        let has_used_key = self.job.recorded.transcript.events.iter().any(|event| {
            matches!(&event.kind, EventKind::Open(details) if details.get("auth").is_some_and(|it| it == "publickey"))
        });
        has_used_key
            && !self.fitted.is_verbatim
            && self.fixed_options().any(|(name, _)| name == IDENTITY_FILE)
    }

    fn metadata(&self) -> &AgentMetadata {
        &self.job.subject.metadata
    }

    /// Returns the recorded options that have no placeholder.
    fn fixed_options(&self) -> impl Iterator<Item = (String, String)> {
        let named = self.fitted.printed.name_options(&self.recorded).unwrap_or_default();
        named.into_iter().filter(|(name, value)| CallOption::new(OptionForm::Line, name, value).is_fixed())
    }

    /// Returns the lab's options for SSH, if the recorder has taken the agent's own for a secret.
    fn lost_ssh_options(&self) -> Option<(String, String)> {
        let named = self.fitted.printed.name_options(&self.recorded)?;
        named.iter().find(|(name, value)| name == SSH_OPTIONS && value.contains("{password}"))?;
        protocol::for_device(&self.job.device).options(self.metadata()).remove_entry(SSH_OPTIONS)
    }

    /// Returns whether the case has to carry an option, because the call of the device does not.
    fn is_for_case(&self, name: &str) -> bool {
        let is_carried = self.fitted.owns(name) || self.fitted.fixed.iter().any(|(fixed, _)| fixed == name);
        self.metadata().parameters.contains_key(name)
            && !is_local(name)
            && (!is_carried || PACING_OPTIONS.contains(&name))
    }

    fn is_call_of_device(&self) -> bool {
        let Some(call) = &self.job.device.provenance.call else { return false };
        let action = self.job.recorded.action.name();
        if call.without_plug.iter().any(|without| without == action) {
            return call.without_plug().options == self.recorded.options;
        }
        call.options == self.recorded.options
    }

    /// Returns whether the words have a place for the login of the replay. A key or a default community has none.
    fn has_replaceable_login(&self) -> bool {
        let takes_secret =
            [PASSWORD, COMMUNITY].iter().any(|names| self.metadata().find_parameter(names).is_some());
        let has_place = ["{password", "{raw-password"].iter().any(|start| self.recorded.holds(start));
        (has_place || !takes_secret) && self.fixed_options().all(|(name, _)| !is_local(&name))
    }

    /// Returns whether further options can follow the words. No argument clears a flag, and none may show a secret.
    fn takes(&self, given: &BTreeMap<String, String>) -> bool {
        let has_lines = self.recorded.options.iter().any(|option| option.form == OptionForm::Line);
        has_lines
            || given.iter().all(|(name, value)| {
                let is_flag = self.fitted.printed.parameters.get(name).is_some_and(|it| it.kind == "boolean");
                *value != format!("<{name}>") && (!is_flag || flag::is_set(value))
            })
    }
}

/// Returns whether an option is about the address, the login or the files that the recorded agent had.
fn is_local(name: &str) -> bool {
    let describes_call = role(name, &AgentParameter::default()) == OptionRole::Call;
    LOCAL_OPTIONS.contains(&name) || describes_call && ![SWITCH, SSH_OPTIONS].contains(&name)
}
