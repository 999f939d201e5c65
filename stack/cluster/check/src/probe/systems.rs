//! Treats the systems of a Redfish service as plugs.
//!
//! ClusterLabs' agent cannot list them. It follows any redirect, and without `systems_uri` it takes the last system. So its
//! exit code does not show which machine has answered.

use super::outcome::{PlugResult, PlugState, ProbeFailure};
use super::{DeviceAnswer, DeviceCode, FailedStage};

/// The option that names a system.
pub(super) const OPTION: &str = "systems_uri";

/// Returns the result if the list of the service shows that `named` chooses none of its systems.
pub(super) fn wrong_choice(named: Option<&str>, answer: &DeviceAnswer) -> Option<PlugResult> {
    let systems = answer.systems.as_ref()?;
    let Some(named) = named else {
        return match systems.len() {
            0 => Some(Err(ProbeFailure::NoPlugs)),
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

/// Returns the result for a system that the installed agent has reported as on.
pub(super) fn confirm(named: Option<&str>, answer: DeviceAnswer) -> PlugResult {
    let wrong_choice = wrong_choice(named, &answer);
    let failure = match answer.is_on {
        Ok(_) => return wrong_choice.unwrap_or(Ok(PlugState::On { system: answer.system })),
        Err(failure) => failure,
    };

    if failure.code == Some(DeviceCode::NoSuchPlug) {
        return wrong_choice.unwrap_or(Err(ProbeFailure::Device(failure)));
    }
    let is_doubtful = match (named, wrong_choice) {
        (None, Some(result)) => return result,
        (None, None) => answer.systems.is_none(),
        // The built-in agent stops at its options if the service redirects to what may be another machine.
        (Some(_), wrong_choice) => wrong_choice.is_some() || failure.stage == FailedStage::Options,
    };
    if is_doubtful {
        return Err(ProbeFailure::UnconfirmedSystem(failure.words));
    }
    Ok(PlugState::On { system: named.map(str::to_owned) })
}

pub(super) fn is_same_path(left: &str, right: &str) -> bool {
    left.trim_end_matches('/') == right.trim_end_matches('/')
}
