//! The cases in which a user's own command finds its server in the wanted state. Many BMCs refuse the command then.

use fencelab_devices::fault::{Fault, FaultKind, RequestKind};

use crate::exec::discovery::AgentUnderTest;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::search::space::SearchSpace;

/// The errors with which BMCs refuse that, for IPMI and for Redfish.
const REFUSALS: [&str; 2] = ["not-supported-in-present-state", "http-409"];

pub(super) fn list(space: &SearchSpace, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let action = space.base_case().action;
    let Some(wanted) = subject.metadata.promise.and(action.final_power()) else { return Vec::new() };
    let errors = REFUSALS.map(|name| Fault::new(FaultKind::Error(name.to_owned())).on(RequestKind::Control));
    let refusals =
        errors.into_iter().filter(|error| error.kind.is_for(&space.protocol)).map(|error| vec![error]);
    let case = |faults| {
        DirectedCase::new(
            "wanted state",
            Property::Idempotent,
            (action, wanted),
            vec![CaseChange::Faults(faults)],
        )
        .of_device(SetPart::Faults)
    };
    [Vec::new()].into_iter().chain(refusals).map(case).collect()
}
