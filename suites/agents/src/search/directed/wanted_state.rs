//! The case in which a user's own command finds its server in the wanted state, on a BMC that refuses the command then.

use fencelab_devices::fault::{Fault, FaultKind, RequestKind};

use crate::exec::discovery::AgentUnderTest;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::search::space::SearchSpace;

/// The errors with which BMCs refuse that, for IPMI and for Redfish.
const REFUSALS: [&str; 2] = ["not-supported-in-present-state", "http-409"];

pub(super) fn case(space: &SearchSpace, subject: &AgentUnderTest) -> Option<DirectedCase> {
    let action = space.base_case().action;
    let wanted = subject.metadata.promise.and(action.final_power())?;
    let errors = REFUSALS.map(|name| Fault::new(FaultKind::Error(name.to_owned())).on(RequestKind::Control));
    let refusal = errors.into_iter().find(|error| space.can_have(error))?;
    let changes = vec![CaseChange::Faults(vec![refusal])];
    Some(
        DirectedCase::new("wanted state", Property::Idempotent, (action, wanted), changes)
            .of_device(SetPart::Faults),
    )
}
