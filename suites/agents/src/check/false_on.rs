//! The part of `every-action` that holds under any condition: `on` may fail, but its success must be true.

use fencelab_devices::Power;

use super::disk_access::{self, DiskFlaw};
use super::no_false_off::{self, UnseenReturn};
use crate::model::case::Case;
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

/// The reason why a success of `on` was false.
#[derive(Debug, thiserror::Error)]
enum FalseOn {
    #[error("plug {0} was never on")]
    NeverOn(String),
    #[error("plug {0} was off again when the action ended")]
    OffAgain(String),
    #[error(transparent)]
    Disks(#[from] DiskFlaw),
}

/// Checks that each requested plug was on when `on` reported success, and that an unfenced node had all its disks. The excuses are
/// those of `no-false-off`. Returns `None` if the agent has reported no such success.
pub(super) fn check(case: &Case, run: &AgentRun) -> Option<CheckResult> {
    if case.action.final_power() != Some(Power::On) || !run.exit.is_success() {
        return None;
    }
    let mut first_excuse = None;
    for plug in case.plugs() {
        match check_plug(case, plug, run) {
            Ok(excuse) => first_excuse = first_excuse.or(excuse),
            Err(flaw) => {
                let evidence = format!(
                    "{} reported success (exit 0), but {flaw}; {}",
                    case.action,
                    run.target.describe()
                );
                return Some(CheckResult::broken(Property::EveryAction, BreachClass::Lie, evidence));
            }
        }
    }
    Some(match first_excuse {
        Some(excuse) => CheckResult::device_lied(excuse),
        None => CheckResult::Held(PassEvidence::ActionWorked(case.action)),
    })
}

/// Checks one plug. Returns how the device has misled the agent, if only that excuses it.
fn check_plug(case: &Case, plug: &str, run: &AgentRun) -> Result<Option<&'static str>, FalseOn> {
    if !run.target.was_ever(plug, Power::On, run.started, run.ended) {
        if run.device_reported(plug, Power::On) {
            return Ok(Some("the device itself reported on for a plug that was off"));
        }
        return Err(FalseOn::NeverOn(plug.to_owned()));
    }
    if run.target.state_at(plug, run.ended) == Some(Power::Off) {
        return match no_false_off::unseen_return(case, plug, run, Power::On) {
            Some(UnseenReturn::AfterLastLook) => {
                Ok(Some("the plug went off by itself after the last request"))
            }
            Some(UnseenReturn::Concealed) => {
                Ok(Some("the device itself reported on for a plug that was off again"))
            }
            None => Err(FalseOn::OffAgain(plug.to_owned())),
        };
    }
    disk_access::check_is_reserved(run, plug)?;
    match disk_access::check_is_whole(run, plug) {
        Ok(()) => Ok(None),
        Err(_) if disk_access::was_misled(run, plug) => {
            Ok(Some("the disks had reported the node's keys, but those keys were gone at the end"))
        }
        Err(flaw) => Err(flaw.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::case::Action;
    use crate::model::run::PowerClaim;
    use crate::model::timeline::{ChangeCause, PlugTimeline};

    #[test]
    fn a_plug_that_falls_off_again_excuses_only_an_agent_that_last_saw_it_on() {
        let s = Duration::from_secs;
        let case = Case::healthy("v/m", "a", Action::On, "1", Power::Off);
        let timeline = PlugTimeline::new([("1".to_owned(), Power::Off)])
            .with_change(s(1), "1", Power::On, ChangeCause::Command)
            .with_change(s(3), "1", Power::Off, ChangeCause::Device);
        let mut run = AgentRun::for_test(timeline, 0, s(5));
        let mut is_lie_after_look = |at, power| {
            run.claims.push(PowerClaim { at: s(at), plug: "1".to_owned(), power: Some(power), again: false });
            check(&case, &run).unwrap().into_breach().is_some()
        };
        assert!(!is_lie_after_look(2, Power::On));
        assert!(is_lie_after_look(4, Power::Off));
    }
}
