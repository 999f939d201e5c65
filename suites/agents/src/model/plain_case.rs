//! The plain form of a case: the same request without the options that must make no difference.
//!
//! A failure is due to an option only if the plain form does not have it, so `obeys-options` plays both.

use std::cmp::Ordering;

use fencelab_devices::DeviceSpec;

use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case};
use crate::model::flag;
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::protocol;
use crate::model::protocol::standard_options::{self, OptionRole};
use crate::model::slowness;

/// How much the run of a case must be like that of its plain form.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RunLikeness {
    /// The exit code, the changes of plugs, a list, and the requests are the same.
    SameRequests,
    /// The exit code, the changes of plugs and a list are the same.
    SameResult,
    /// The result is the same, and may be a failure in both runs.
    SameResultOrFailure,
    /// The option may not suit the device, so the agent may fail.
    MayFail,
}

impl RunLikeness {
    /// Returns 0 for the strictest. If the options of a case differ in this, the most lenient one counts.
    fn rank(self) -> u8 {
        match self {
            RunLikeness::SameRequests => 0,
            RunLikeness::SameResult => 1,
            RunLikeness::SameResultOrFailure => 2,
            RunLikeness::MayFail => 3,
        }
    }
}

impl Ord for RunLikeness {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for RunLikeness {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The plain form of a case.
#[derive(Clone, Debug)]
pub(crate) struct PlainCase {
    pub(crate) case: Case,
    pub(crate) likeness: RunLikeness,
}

impl PlainCase {
    /// Returns the plain form of a case, or `None` if the case is plain already. `spec` is the intended device.
    pub(crate) fn of(case: &Case, metadata: &AgentMetadata, spec: &DeviceSpec) -> Option<Self> {
        let mut plain = PlainCase { case: case.clone(), likeness: RunLikeness::SameRequests };
        plain.case.details.remove(&CallDetail::OldNames);
        plain.case.details.remove(&CallDetail::PasswordScript);
        if slowness::is_within_timeouts(case, metadata, spec) {
            plain.case.faults.clear();
            plain.allow(RunLikeness::SameResult);
        }
        let usual = protocol::for_device(spec).options(metadata);
        for (name, value) in &case.options {
            let Some(parameter) = metadata.parameters.get(name) else { continue };
            // What a device needs in every call is not a matter of this property.
            if usual.get(name) == Some(value) {
                continue;
            }
            if standard_options::is_flag(name, parameter)
                && let Some(is_set) = flag::parse(value)
            {
                plain.simplify_flag(name, is_set, metadata, &usual);
            } else {
                plain.simplify_value(name, value, parameter, &usual);
            }
        }
        // Other faults do not act in the same way twice.
        (plain.case != *case && plain.case.faults.is_empty()).then_some(plain)
    }

    /// Lets the two runs differ at least as much as `likeness` allows.
    fn allow(&mut self, likeness: RunLikeness) {
        self.likeness = self.likeness.max(likeness);
    }

    /// Removes a flag that must make no difference, or else gives it its usual spelling.
    fn simplify_flag(
        &mut self,
        name: &str,
        is_set: bool,
        metadata: &AgentMetadata,
        usual: &protocol::AgentOptions,
    ) {
        let is_logging = metadata
            .parameters
            .get(name)
            .is_some_and(|parameter| standard_options::role(name, parameter) == OptionRole::Logging);
        let is_set_by_default = match name {
            "disable_timeout" => self.case.as_service,
            _ => standard_options::is_set_by_default(name, metadata),
        };
        if name == "ssh" && !is_set && is_set_by_default {
            // The other carrier must lead to the same result.
            self.case.options.remove(name);
            self.case.options.extend(usual.clone());
            self.allow(RunLikeness::SameResult);
        } else if is_logging || (!is_set && !is_set_by_default) {
            self.case.options.remove(name);
        } else {
            self.case.options.insert(name.to_owned(), flag::usual_word(is_set).to_owned());
        }
        // Nobody trusts the certificate of a device in a lab.
        if name == "ssl_insecure" && !is_set {
            self.allow(RunLikeness::SameResultOrFailure);
        }
    }

    /// Gives an option its usual value, or removes it, if it is a mere choice or must make no difference.
    fn simplify_value(
        &mut self,
        name: &str,
        value: &str,
        parameter: &AgentParameter,
        usual: &protocol::AgentOptions,
    ) {
        let role = standard_options::role(name, parameter);
        let is_default = parameter.default.as_deref() == Some(value);
        let is_choice = role == OptionRole::Generic && parameter.choices.iter().any(|choice| choice == value);
        let has_no_effect = match name {
            "plug_separator" | "separator" => true,
            "delay" => !self.case.action.promises_off() && self.case.action != Action::Diag,
            _ => role == OptionRole::Logging || (role == OptionRole::Generic && is_default),
        };
        // Another choice than the agent or the device would make may not suit the device, so the run with it may fail.
        // Of the remaining options, those that have an effect stay in the plain form.
        if is_choice && (!is_default || usual.contains_key(name)) {
            self.allow(RunLikeness::MayFail);
        } else if !has_no_effect {
            return;
        }
        match usual.get(name) {
            Some(value) => self.case.options.insert(name.to_owned(), value.clone()),
            None => self.case.options.remove(name),
        };
    }
}
