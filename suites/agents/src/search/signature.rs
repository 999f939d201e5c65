//! Decides which breaches of a hunt are alike, and how many of a kind are examined.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::open_cases::BreachKind;
use crate::check::definition::FindingKey;
use crate::check::{self, definition};
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::basis;
use crate::model::case::Case;
use crate::model::condition::{self, Condition};
use crate::model::finding::Finding;
use crate::model::harm::{Harm, Symptom};
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::model::run::AgentRun;
use crate::model::verdict::{Breach, BreachClass};

/// The number of findings in one cell after which no further breach is examined there.
const MAX_FINDINGS: usize = 24;
/// The same for remarks about another dialogue. One further request changes it under nearly each fault.
const MAX_REMARKS: usize = 8;

/// The kind and the condition of a breach. A breach that shows under fewer conditions explains one of the
/// same kind that shows under more.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct BreachSignature {
    kind: BreachKind,
    symptom: Option<Symptom>,
    /// The same exception at the same place is one crash, whatever led there. So is one ignored write.
    site: Option<String>,
    conditions: BTreeSet<Condition>,
    /// Such a breach decides the verdict, so one without a source must not hide it.
    is_unsafe_with_source: bool,
}

impl BreachSignature {
    /// Returns the signature of a breach that has not been examined, so that any of its options may matter.
    pub(super) fn new(
        substitutes: &DeviceSubstitutes,
        case: &Case,
        run: &AgentRun,
        options: &AgentOptions,
        breach: &Breach,
    ) -> Self {
        let actual_spec = substitutes.for_case(case).unwrap_or_else(|| Arc::clone(substitutes.spec()));
        let conditions = condition::parts_for(case, &actual_spec, true, options);
        BreachSignature {
            kind: breach_kind(case, breach.property, breach.class),
            symptom: breach.symptom,
            site: check::site(breach).map(str::to_owned),
            conditions: conditions.into_iter().collect(),
            is_unsafe_with_source: breach.harm() == Some(Harm::Unsafe)
                && (case.is_job || basis::has_source(case, &actual_spec, run)),
        }
    }

    pub(super) fn of_finding(smallest: &Case, property: Property, finding: &Finding) -> Self {
        BreachSignature {
            kind: breach_kind(smallest, property, finding.class),
            symptom: finding.symptom,
            site: finding.crash_site().or(finding.ignored_write()).map(str::to_owned),
            conditions: finding.triggers.iter().cloned().collect(),
            is_unsafe_with_source: finding.is_unsafe_with_source(),
        }
    }

    pub(super) fn explains(&self, other: &BreachSignature) -> bool {
        if self.symptom.is_some_and(Symptom::is_one_cause) {
            return self.symptom == other.symptom;
        }
        (self.kind, self.symptom, &self.site) == (other.kind, other.symptom, &other.site)
            && (self.site.is_some() || self.conditions.is_subset(&other.conditions))
            && (self.is_unsafe_with_source || !other.is_unsafe_with_source)
    }
}

/// Returns whether a finding counts towards the limit for this class and harm. Mild ones must not crowd out grave ones.
pub(super) fn shares_limit(finding: &Finding, class: BreachClass, harm: Option<Harm>) -> bool {
    if class.is_failure() {
        return finding.harm() == harm;
    }
    // A remark that comes with a fix must not crowd out one that fails a strict run.
    finding.class == class && !(class == BreachClass::CheckOnHardware && finding.is_part_of_fix())
}

pub(super) fn limit_of(class: BreachClass) -> usize {
    if class == BreachClass::CheckOnHardware { MAX_REMARKS } else { MAX_FINDINGS }
}

pub(super) fn breach_kind(case: &Case, property: Property, class: BreachClass) -> BreachKind {
    // A leak is one leak, whatever the action was, and so is a leftover or a crash at one place.
    let is_of_any_action = matches!(class, BreachClass::Leak | BreachClass::Leftover)
        || definition(property).finding_key == FindingKey::CrashSite;
    (property, class, (!is_of_any_action).then_some(case.action))
}
