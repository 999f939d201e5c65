//! The methods of [`Finding`] that need the definition of its property: its cause, and the case that shows it.

use fencelab_devices::Fault;

use super::definition::FindingKey;
use super::{definition, required_runs};
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::condition::Condition;
use crate::model::coverage::CaseKey;
use crate::model::crash;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::rack_outcome::JobFlaw;
use crate::model::run::AgentExit;
use crate::model::suite::Suite;
use crate::model::verdict::{Breach, BreachClass};

/// Returns the place of a crash, or the write whose failure a command has ignored. Breaches with the same site are one.
pub(crate) fn site(breach: &Breach) -> Option<&str> {
    site_in(breach.property, &breach.evidence).or_else(|| JobFlaw::setting_in(&breach.evidence))
}

fn site_in(property: Property, evidence: &str) -> Option<&str> {
    match definition(property).finding_key {
        FindingKey::CrashSite => Some(crash::site_in_evidence(evidence)),
        FindingKey::Condition | FindingKey::Options => None,
    }
}

impl Finding {
    /// Returns the exception and its place, if it is a finding of `no-crash`.
    pub fn crash_site(&self) -> Option<&str> {
        site_in(self.property()?, &self.evidence)
    }

    /// Returns the write whose failure a user's command has ignored.
    pub(crate) fn ignored_write(&self) -> Option<&str> {
        JobFlaw::setting_in(&self.evidence)
    }

    /// Says what goes wrong and when, as in "`off` reports a running node as off with several plugs in one call".
    pub fn title(&self) -> String {
        // The evidence about metadata names what it has lost.
        if self.is_static() || self.action == Action::Metadata && self.is_loss_behind_success() {
            return self.evidence.clone();
        }

        let subject =
            if self.action == Action::Call { "the command".to_owned() } else { format!("`{}`", self.action) };
        let what = format!("{subject} {}", super::advice::symptom(self));
        if self.triggers.is_empty() && !self.symptom.is_some_and(Symptom::is_about_result) {
            what
        } else {
            format!("{what} {}", self.describe_triggers())
        }
    }

    /// Returns whether something of the earlier version is gone, such as an option, although the agent exits with 0.
    pub(super) fn is_loss_behind_success(&self) -> bool {
        self.is_of(Property::SameBehaviour)
            && self.class == BreachClass::Refusal
            && self.said.exit == AgentExit::Code(0).to_string()
    }

    /// Returns whether it is a finding of the search whose case this release cannot read, and so cannot play again.
    pub fn has_unreadable_case(&self) -> bool {
        let base = Case::healthy(&self.device, &self.agent, self.action, "", fencelab_devices::Power::On);
        self.suite == Suite::Properties && self.to_case(base).is_none()
    }

    /// Returns the keys of the cases that show it, the smallest case first. Before format 1.5 a report stored none, but a finding
    /// of the search describes its case in full.
    pub fn case_keys(&self) -> Vec<CaseKey> {
        if !self.cases.is_empty() {
            return self.cases.clone();
        }
        let base = Case::healthy(&self.device, &self.agent, self.action, "", fencelab_devices::Power::On);
        match self.to_case(base) {
            Some((case, needs)) => vec![CaseKey::new(self.suite, &case, &case.options, needs)],
            None => Vec::new(),
        }
    }

    /// Returns the case of a finding of the search, built on the case with nothing unusual, and how it must be played.
    pub(crate) fn to_case(&self, mut base: Case) -> Option<(Case, RequiredRuns)> {
        if self.suite != Suite::Properties {
            return None;
        }
        let property = self.property()?;
        let (plug, also) = self.plugs.split_first()?;
        // Up to format 1.10, the lab gave fence_sbd another method than its default, which only the conditions show.
        base.options.extend(self.conditions.iter().filter_map(|condition| match condition {
            Condition::Option(name, value) if name == "method" => Some((name.clone(), value.clone())),
            _ => None,
        }));
        let options = self.options.iter().filter_map(|option| option.split_once('='));
        base.options.extend(options.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let case = Case {
            action: self.action,
            plug: plug.clone(),
            also: also.to_vec(),
            power: serde_json::from_value(self.power.as_str().into()).ok()?,
            faults: Fault::parse_all(&self.fault).ok()?,
            seed: self.seed,
            mode: self.mode,
            login: self.login,
            shape: self.shape.clone(),
            impostor: self.impostor.clone(),
            by_name: self.by_name,
            as_service: self.service,
            details: self.call_details.clone(),
            ..base
        };
        let needs = required_runs(property, &case);
        Some((case, needs))
    }
}
