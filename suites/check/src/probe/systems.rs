//! Treats the systems of a Redfish service as plugs.
//!
//! ClusterLabs' agent cannot list them. It follows any redirect, and without `systems_uri` it takes the last system. So its
//! exit code does not show which machine has answered.

use super::outcome::{PlugResult, PlugState, ProbeFailure};
use super::{DeviceAnswer, DeviceCode, DeviceFailure, FailedStage};

/// The option that names a system.
pub(super) const OPTION: &str = "systems_uri";

/// Returns the result if the list of the service shows that `named` chooses none of its systems.
pub(super) fn wrong_choice(named: Option<&str>, answer: &DeviceAnswer) -> Option<PlugResult> {
    let systems = answer.systems.as_ref()?;
    let Some(named) = named else {
        return match systems.len() {
            0 => Some(Err(ProbeFailure::NoPlugs { says_off: false })),
            1 => None,
            _ => Some(Err(ProbeFailure::SeveralSystems(systems.clone()))),
        };
    };

    // A service may have further names for a system, so one that has answered need not be in the list.
    let has_answered = answer.system.is_some();
    let is_listed = systems.iter().any(|system| is_same_path(&system[0], named));
    (!has_answered && !is_listed)
        .then(|| Ok(PlugState::Unknown { plug: named.to_owned(), listed: systems.clone() }))
}

/// Fails if the installed agent reports "on", the built-in agent has failed, and it is not known which system is on.
pub(super) fn confirm(
    named: Option<&str>,
    answer: &DeviceAnswer,
    failure: &DeviceFailure,
) -> Result<(), ProbeFailure> {
    if failure.code == Some(DeviceCode::NoSuchPlug) {
        return Err(ProbeFailure::Device(failure.clone()));
    }

    let is_doubtful = match named {
        None => answer.systems.is_none(),
        // The built-in agent stops at its options if the service redirects to what may be another machine.
        Some(_) => failure.stage == FailedStage::Options,
    };
    if is_doubtful { Err(ProbeFailure::UnconfirmedSystem(failure.words.clone())) } else { Ok(()) }
}

pub(super) fn is_same_path(left: &str, right: &str) -> bool {
    left.trim_end_matches('/') == right.trim_end_matches('/')
}
