//! The lines of a journal, as suites/agents/README.md describes them. Each is a JSON object.
//!
//! These types are the file format. They name things by the words of the command line and of the JSON report, so that the types of
//! the search can change freely.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Power;
use fencelab_devices::fault::Fault;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::model::call_detail::CallDetails;
use crate::model::case::{Action, Case, LoginKind, OptionMode};
use crate::model::case_runs::RequiredRuns;
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::search::exchanges::HealthyExchange;
use crate::search::sequence::{CaseFeedback, CaseTier, PlannedCase};
use crate::search::space::SearchSpace;
use fencelab_base::fnv;

/// The version of the format that is written.
pub(super) const VERSION: u64 = 2;

/// The first line of a journal, which identifies its hunt.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct JournalHead {
    pub(super) fencelab_journal: u64,
    /// The program that began the journal.
    pub(super) by: String,
    /// The options that choose the cases, by their names on the command line.
    pub(super) hunt: Map<String, Value>,
    pub(super) devices: StoredDevices,
}

/// The devices of a hunt, by id.
pub(super) type StoredDevices = BTreeMap<String, StoredDevice>;

/// A device, and the agents that are tried on it.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct StoredDevice {
    /// A checksum of the values in its `device.toml` and of the files with its answers. It only serves to notice a change.
    pub(super) description: String,
    /// Each agent with a checksum of its program; a built-in one has none.
    pub(super) agents: BTreeMap<String, Option<String>>,
    /// Each external agent with a checksum of all files that it uses. Without one, no pass of it counts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(super) fingerprints: BTreeMap<String, String>,
    /// The properties that the program knew. A case that passed says nothing about any other.
    #[serde(default = "usual_properties", skip_serializing_if = "are_usual_properties")]
    pub(super) properties: BTreeSet<String>,
}

impl StoredDevice {
    /// Returns whether a case that an agent has passed here also counts for `other`.
    pub(super) fn is_same_for(&self, agent: &str, other: &StoredDevice) -> bool {
        self.description == other.description
            && self.properties == other.properties
            && self.fingerprints.get(agent) == other.fingerprints.get(agent)
    }
}

/// The properties of a journal that names none. This list is a part of the format, and never changes.
const USUAL_PROPERTIES: &str = "no-false-off no-false-status right-plug segmentation bounded heals idempotent parity every-action no-leak \
    no-crash no-extra-order closes-sessions no-leftovers meets-deadline same-behaviour verifies-certificate \
    reaches-device obeys-options honest-monitor validates complete-list";

fn usual_properties() -> BTreeSet<String> {
    USUAL_PROPERTIES.split(' ').map(str::to_owned).collect()
}

fn are_usual_properties(properties: &BTreeSet<String>) -> bool {
    *properties == usual_properties()
}

/// A line that says what the devices are from here on.
#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DevicesChanged {
    pub(super) devices: StoredDevices,
}

/// A line for a case that was played.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct JournalEntry {
    pub(crate) agent: String,
    pub(crate) device: String,
    pub(crate) case: StoredCase,
    pub(crate) result: CaseResult,
}

/// The result of one case.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CaseResult {
    /// Whether it broke a property.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) broke: bool,
    /// Properties that held.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) held: Vec<Property>,
    /// Properties that were not judged, because the device had reported something false.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) deceived: Vec<Property>,
    /// Whether a fault of the case never acted.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) idle: bool,
    /// A checksum of what the agent did. The search only compares it with others.
    pub(crate) mark: u64,
    /// The exchanges at which faults are tried. Only the healthy runs with which a search begins have them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) places: Option<Vec<HealthyExchange>>,
    /// Whether it was the first to reach a line or a branch. A later session plays it again, for the coverage and the follow-ups.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_seed: bool,
    /// Whether the case was worked out from its number in a journal of version 1.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) imported: bool,
}

impl CaseResult {
    /// Returns what the sequence of cases learns from this result.
    pub(crate) fn to_feedback(&self) -> CaseFeedback {
        CaseFeedback { mark: self.mark, places: self.places.clone().unwrap_or_default() }
    }
}

/// A case as a journal stores it. Fields with their usual value are left out.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct StoredCase {
    action: Action,
    power: Power,
    plugs: Vec<String>,
    seed: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    fault: String,
    /// Options that differ from the usual ones, which follow the device. `None` leaves a usual one out.
    #[serde(default, skip_serializing_if = "is_default")]
    options: BTreeMap<String, Option<String>>,
    #[serde(default, skip_serializing_if = "is_default")]
    shape: String,
    #[serde(default, skip_serializing_if = "is_default")]
    impostor: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    by_name: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    mode: OptionMode,
    #[serde(default, skip_serializing_if = "is_default")]
    service: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    login: LoginKind,
    #[serde(default, skip_serializing_if = "is_default")]
    call_details: CallDetails,
    #[serde(default, skip_serializing_if = "is_default")]
    runs: StoredRuns,
}

/// The runs of the agent in a stored case.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum StoredRuns {
    #[default]
    Once,
    AgainWithoutFault,
    Repeatedly,
    AgainWithArguments,
    WithToolsWatched,
    WithSurvivorsWatched,
    AgainInPlainForm,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The reason why a case that is valid JSON cannot be played.
#[derive(Debug, thiserror::Error)]
pub(super) enum StoredCaseError {
    #[error("the case has no plug")]
    NoPlug,
    #[error("its fault cannot be read")]
    UnreadableFault,
}

impl StoredCase {
    /// Converts a planned case. `usual` holds the options of the base case.
    pub(crate) fn new(planned: &PlannedCase, usual: &AgentOptions) -> Self {
        let case = &planned.case;
        let keys = case.options.keys().chain(usual.keys());
        let changed = keys.filter(|key| case.options.get(*key) != usual.get(*key));
        StoredCase {
            action: case.action,
            power: case.power,
            plugs: case.plugs().cloned().collect(),
            seed: case.seed,
            fault: case.fault_expression(),
            options: changed.map(|key| (key.clone(), case.options.get(key).cloned())).collect(),
            shape: case.shape.clone(),
            impostor: case.impostor.clone(),
            by_name: case.by_name,
            mode: case.mode,
            service: case.as_service,
            login: case.login,
            call_details: case.details.clone(),
            runs: match planned.needs {
                RequiredRuns::Once => StoredRuns::Once,
                RequiredRuns::RetryWithoutFaults => StoredRuns::AgainWithoutFault,
                RequiredRuns::Repeated => StoredRuns::Repeatedly,
                RequiredRuns::AlsoWithArguments => StoredRuns::AgainWithArguments,
                RequiredRuns::WithToolsWatched => StoredRuns::WithToolsWatched,
                RequiredRuns::WithSurvivorsWatched => StoredRuns::WithSurvivorsWatched,
                RequiredRuns::AlsoInPlainForm => StoredRuns::AgainInPlainForm,
            },
        }
    }

    /// Checks what the parser of JSON cannot check.
    pub(super) fn check(&self) -> Result<(), StoredCaseError> {
        if self.plugs.is_empty() {
            return Err(StoredCaseError::NoPlug);
        }
        Fault::parse_all(&self.fault).map(drop).map_err(|_| StoredCaseError::UnreadableFault)
    }

    /// Returns the case on the device as it is now; `None` if it has no plug, or its fault is not known.
    pub(crate) fn to_planned(&self, space: &SearchSpace) -> Option<PlannedCase> {
        let (plug, also) = self.plugs.split_first()?;
        let mut case = Case {
            action: self.action,
            power: self.power,
            plug: plug.clone(),
            also: also.to_vec(),
            seed: self.seed,
            faults: Fault::parse_all(&self.fault).ok()?,
            shape: self.shape.clone(),
            impostor: self.impostor.clone(),
            by_name: self.by_name,
            mode: self.mode,
            as_service: self.service,
            login: self.login,
            details: self.call_details.clone(),
            ..space.base_case()
        };
        for (key, value) in &self.options {
            match value {
                Some(value) => case.options.insert(key.clone(), value.clone()),
                None => case.options.remove(key),
            };
        }
        space.normalize(&mut case);
        let needs = match self.runs {
            StoredRuns::Once => RequiredRuns::Once,
            StoredRuns::AgainWithoutFault => RequiredRuns::RetryWithoutFaults,
            StoredRuns::Repeatedly => RequiredRuns::Repeated,
            StoredRuns::AgainWithArguments => RequiredRuns::AlsoWithArguments,
            StoredRuns::WithToolsWatched => RequiredRuns::WithToolsWatched,
            StoredRuns::WithSurvivorsWatched => RequiredRuns::WithSurvivorsWatched,
            StoredRuns::AgainInPlainForm => RequiredRuns::AlsoInPlainForm,
        };
        Some(PlannedCase { number: PlannedCase::OUTSIDE, case, needs, tier: CaseTier::Extra })
    }

    /// Returns a key for looking the case up in memory. A long hunt has millions of cases, too many to keep as text.
    pub(crate) fn key(&self) -> u64 {
        fnv::hash_words([serde_json::to_string(self).unwrap_or_default().as_str()])
    }
}
