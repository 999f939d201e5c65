//! The cases in which one disk or path refuses a node that is unfenced, and the others accept it.

use fencelab_devices::fault::{Fault, FaultKind, RequestKind};
use fencelab_devices::{DeviceSpec, Power, PowerCommand};

use super::DirectedCase;
use crate::exec::discovery::AgentUnderTest;
use crate::model::case::Action;
use crate::model::coverage::SetPart;
use crate::model::protocol;
use crate::model::verdict::Property;
use crate::search::change::CaseChange;
use crate::search::space::SearchSpace;

/// The commands that are refused, one in each case. An agent most often overlooks the second.
const REFUSED: [u32; 4] = [2, 1, 3, 4];

/// Lists the cases, if the device has disks with reservations.
pub(super) fn list(_: &SearchSpace, spec: &DeviceSpec, _: &AgentUnderTest) -> Vec<DirectedCase> {
    let refusal =
        Fault::new(FaultKind::Error("denied".to_owned())).on(RequestKind::Command(PowerCommand::On));
    let case = |nth| {
        let changes = vec![CaseChange::Faults(vec![refusal.clone().nth(nth)])];
        DirectedCase::new("unfencing", Property::EveryAction, (Action::On, Power::Off), changes)
            .of_device(SetPart::Faults)
    };
    if protocol::for_device(spec).unfences() { REFUSED.map(case).into() } else { Vec::new() }
}
