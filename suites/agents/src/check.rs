//! The third layer: one file for each property, with its definition and its checker. A checker is a pure function
//! of a case and its runs, and uses only the model.
//!
//! A checker excuses an agent by evidence, never by the name of a fault. It knows what was asked, what the
//! agent reported, what the plugs really did, and, in a recorded run, what the device reported to the agent.
//! `judge` runs the checkers on a case, and `versions` compares the results of two versions of an agent.

// The properties.
pub mod bounded;
mod closes_sessions;
mod complete_list;
pub mod every_action;
pub mod heals;
mod honest_monitor;
pub mod idempotent;
mod meets_deadline;
mod no_crash;
mod no_extra_order;
pub mod no_false_off;
pub mod no_false_status;
pub mod no_leak;
mod no_leftovers;
mod obeys_options;
pub mod parity;
mod reaches_device;
pub mod right_plug;
pub mod segmentation;
mod validates;
mod verifies_certificate;
pub(crate) mod versions;

// What they share.
pub mod advice;
mod command_advice;
mod connection;
pub(crate) mod contract;
pub(crate) mod credentials;
pub(crate) mod definition;
mod disk_access;
mod false_on;
mod findings;
pub mod further_plugs;
mod health;
mod judge;
pub(crate) mod origin;
mod plug_list;
mod promise;
pub(crate) mod same_cause;
pub(crate) mod second_plug;
pub(crate) mod success;
pub(crate) mod symptom;

use definition::PropertyDefinition;
pub(crate) use findings::site;
pub(crate) use judge::require_contact;
pub(crate) use versions::{judge, judge_named};

use crate::model::case::Case;
use crate::model::case_runs::RequiredRuns;
use crate::model::property::Property;

/// The definition of each property, in the order in which a case lists its results.
const DEFINITIONS: [&PropertyDefinition; Property::ALL.len()] = [
    &no_false_off::DEFINITION,
    &no_false_status::DEFINITION,
    &right_plug::DEFINITION,
    &bounded::DEFINITION,
    &idempotent::DEFINITION,
    &no_leak::DEFINITION,
    &honest_monitor::DEFINITION,
    &validates::DEFINITION,
    &complete_list::DEFINITION,
    &every_action::DEFINITION,
    &segmentation::DEFINITION,
    &verifies_certificate::DEFINITION,
    &reaches_device::DEFINITION,
    &heals::DEFINITION,
    &parity::DEFINITION,
    &no_crash::DEFINITION,
    &meets_deadline::DEFINITION,
    &no_extra_order::DEFINITION,
    &closes_sessions::DEFINITION,
    &no_leftovers::DEFINITION,
    &obeys_options::DEFINITION,
    &versions::DEFINITION,
];

/// Returns the definition of a property.
pub(crate) fn definition(property: Property) -> &'static PropertyDefinition {
    // The compiler builds this index. There are as many definitions as properties, so if none is defined twice, none is missing.
    static BY_PROPERTY: [&PropertyDefinition; Property::ALL.len()] = {
        let mut index = DEFINITIONS;
        let mut is_defined = [false; Property::ALL.len()];
        let mut position = 0;
        while position < DEFINITIONS.len() {
            let property = DEFINITIONS[position].property as usize;
            assert!(!is_defined[property], "two definitions have the same `property`");
            index[property] = DEFINITIONS[position];
            is_defined[property] = true;
            position += 1;
        }
        index
    };
    BY_PROPERTY[property as usize]
}

/// Returns why the findings of a property get no reproducer, in words that follow its name.
pub fn why_no_reproducer(property: Property) -> Option<&'static str> {
    definition(property).why_no_reproducer
}

/// Returns the runs that a property needs of a case.
pub(crate) fn required_runs(property: Property, case: &Case) -> RequiredRuns {
    definition(property).runs.for_case(case)
}
