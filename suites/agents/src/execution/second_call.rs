//! Prepares a second call: what the first call is, and how the device changes between the two.

use std::time::Duration;

use fencelab_devices::{Device, Power, ReplayFace};

use crate::execution::emulation;
use crate::model::account::Account;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, LoginKind};
use crate::model::{connection, no_rights};

/// The time between the calls. It is short, so that what the agent has stored does not expire.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// Returns the healthy call that comes before the one of this case, if there is one.
pub(super) fn first_call(case: &Case) -> Option<Case> {
    let action = case.details.first_action()?;
    let power = match action {
        Action::On => Power::Off,
        Action::Status => case.power.opposite(),
        _ => Power::On,
    };

    let call = connection::without(case, |detail| detail.ends_the_agent() || detail.prevents_contact());
    Some(Case {
        action,
        power,
        faults: Vec::new(),
        login: LoginKind::Right,
        unsaid: false,
        ..call.into_owned()
    })
}

/// Gives a device that has served the first call the plugs and the faults with which `case` begins.
pub(super) fn change_device(
    device: &mut Device,
    now: Duration,
    case: &Case,
    account: &Account,
    record: bool,
) {
    let spec = device.spec().clone();
    // A recording cannot be continued, and the state behind a tool, such as keys on a disk, must fit the plugs.
    let needs_new_device = spec
        .faces
        .iter()
        .any(|face| !face.programs().is_empty() || face.downcast_ref::<ReplayFace>().is_some());

    if needs_new_device || case.details.contains(&CallDetail::Restarted) {
        // With the same seed, the device would issue the same tokens again.
        *device = emulation::create_device(&spec, case, account, !case.seed);
        if record {
            device.record();
        }
    } else {
        for (plug, power) in emulation::initial_states(&spec, case) {
            device.plant_mut().set(now, plug, power);
        }
    }

    device.advance(now);
    device.take_events();
    device.set_faults([no_rights::faults(&spec, case.login), case.faults.clone()].concat());
}
