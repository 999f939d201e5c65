//! The bugs that a campaign has found in released agents: the tables `[[released]]` of the built-in list.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::model::case::Action;
use crate::model::cause_key::Topic;
use crate::model::condition::Condition;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;

/// One agent of ClusterLabs, with what its releases have shown.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReleasedAgent {
    /// The names under which it is installed.
    names: Vec<String>,
    /// Its fingerprint in each release that was tested.
    fingerprints: BTreeMap<String, String>,
    bugs: Vec<KnownBug>,
}

/// One symptom of one cause.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct KnownBug {
    symptom: Symptom,
    #[serde(default)]
    topics: Vec<Topic>,
    /// The sets of conditions that have shown it, apart from the empty one.
    #[serde(default)]
    triggers: Vec<Vec<Condition>>,
    /// The checksum of its statement, which stays the same if the statement only moves.
    statement: Option<String>,
    actions: Vec<Action>,
    /// The devices, if it needs no condition, so that it may be a mismatch of agent and device.
    #[serde(default)]
    devices: Vec<String>,
    releases: Vec<String>,
}

impl ReleasedAgent {
    /// Says in which releases a finding of the agent with this name and fingerprint is known.
    pub(crate) fn recognise(&self, name: &str, fingerprint: &str, finding: &Finding) -> Option<String> {
        if !self.names.iter().any(|known| known == name) {
            return None;
        }
        let release = self.fingerprints.iter().find(|(_, known)| *known == fingerprint);

        // Other code may have a new bug that resembles a known one, so it has to match more closely.
        let mut bugs = self.bugs.iter().filter(|bug| finding.symptom == Some(bug.symptom));
        let bug =
            bugs.find(|bug| if release.is_some() { bug.resembles(finding) } else { bug.equals(finding) })?;
        Some(match release {
            Some((release, _)) => format!("a known bug of fence-agents {release}"),
            None => format!("also known in fence-agents {}", bug.releases.join(" and ")),
        })
    }
}

impl KnownBug {
    fn resembles(&self, finding: &Finding) -> bool {
        let has_same_topics = finding.cause_key.as_ref().is_some_and(|key| key.topics == self.topics);
        let is_like = !self.topics.is_empty() || self.statement.is_some() && self.has_statement_of(finding);
        self.is_triggered_in(finding) || has_same_topics && is_like && !finding.triggers.is_empty()
    }

    fn equals(&self, finding: &Finding) -> bool {
        self.is_triggered_in(finding)
            && self.actions.contains(&finding.action)
            && self.has_statement_of(finding)
    }

    fn has_statement_of(&self, finding: &Finding) -> bool {
        self.statement.as_ref() == finding.place.as_ref().map(|place| &place.statement)
    }

    /// Returns whether the case of a finding has all that the bug needs.
    fn is_triggered_in(&self, finding: &Finding) -> bool {
        let is_given = |condition: &Condition| {
            finding.conditions.contains(condition)
                || matches!(condition, Condition::Option(name, value) if finding.options.contains(&format!("{name}={value}")))
        };
        let needs_nothing = if self.symptom.is_about_result() {
            self.devices.contains(&finding.device)
        } else {
            !self.devices.is_empty()
        };
        needs_nothing || self.triggers.iter().any(|trigger| trigger.iter().all(is_given))
    }
}
