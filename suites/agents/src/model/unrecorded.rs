//! The invented answers that have kept cases from being judged.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Invention;
use serde::{Deserialize, Serialize};

use crate::model::case::Action;

/// Something that the recordings of a device lack, as a report shows it.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct UnrecordedAnswer {
    /// What the device had to invent.
    pub kind: Invention,
    /// The actions that have needed it.
    pub actions: BTreeSet<Action>,
    /// A request that got such an answer, without secrets.
    pub request: Option<String>,
    /// Whether it prevents exit code 0. Its message is then in the report's `not-observed`, too.
    pub fails_run: bool,
    /// What was not observed, and how to record it.
    pub message: String,
}

/// How much it matters that a case was not judged, the most important first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum GapWeight {
    /// An ordinary call may do anything to the real device.
    OrdinaryCall,
    /// The agent would be unsafe if the real device gave this answer.
    MayBeUnsafe,
    /// A further recording would let the case be judged.
    Recordable,
    /// Only a fault or an unusual call has led there.
    Incidental,
}

/// A case that was not judged. Of two, the one that sorts first is the better example.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct UnjudgedCase {
    pub(crate) weight: GapWeight,
    pub(crate) invention: Invention,
    pub(crate) fault: String,
    pub(crate) uses_cycle: bool,
    pub(crate) action: Action,
    pub(crate) plug: String,
    pub(crate) request: Option<String>,
}

impl UnjudgedCase {
    pub(crate) fn prevents_pass(&self) -> bool {
        self.weight <= GapWeight::MayBeUnsafe
    }
}

/// The best example for each invention and action. It does not depend on the order of the cases.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnjudgedCases(BTreeMap<(Invention, Action), UnjudgedCase>);

impl UnjudgedCases {
    pub(crate) fn add(&mut self, cases: impl IntoIterator<Item = UnjudgedCase>) {
        for case in cases {
            let key = (case.invention, case.action);
            if self.0.get(&key).is_none_or(|known| case < *known) {
                self.0.insert(key, case);
            }
        }
    }

    pub(crate) fn sorted(&self) -> BTreeSet<UnjudgedCase> {
        self.0.values().cloned().collect()
    }
}

/// Returns why a check that depends on an invention was not observed.
pub(crate) fn reason(invention: Invention) -> &'static str {
    match invention {
        Invention::UnknownRequest => "no recording shows the answer to one of the requests",
        Invention::UnknownPlug => "a request named a plug that the draft does not have",
        Invention::MissingPlug => "no recording shows the answer for a plug that does not exist",
        Invention::RefusedLogin => "no recording shows the answer to a wrong login",
        Invention::UncheckedLogin => "the wrong login did not reach the device, or cannot be checked there",
        Invention::NoRights => "no recording shows what an account without rights may see",
        Invention::UnknownEffect => "an additional request may have switched another plug",
        Invention::CycleWhileOff => "no recording shows what a cycle does to a plug that is off",
        Invention::ReadWithoutWrite => {
            "a read got an answer that was recorded after a write which had not happened"
        }
        Invention::Shape => "no recording shows the device with other plugs",
        Invention::FrozenState => {
            "the draft has a fixed answer whose state does not change when the plug is switched"
        }
    }
}
