//! Asks one device for each of its plugs, runs its monitor, and proves a fix for all of them.

use std::time::Duration;

use fencelab_fenced::FenceAction;

use super::diagnosis::Diagnosis;
use super::experiments::OptionChange;
use super::labels::DeviceLabels;
use super::listing::PlugList;
use super::outcome::{PlugResult, PlugState, ProbeFailure};
use super::session::{DeviceSession, ReadAction, USUAL_SECONDS};
use super::{ProbeTarget, is_online};

/// The result for one plug.
#[derive(Clone)]
pub(super) struct PlugReading {
    pub(super) result: PlugResult,
    /// What the device calls its plugs.
    pub(super) labels: DeviceLabels,
    /// The reason why the built-in agent could not ask the device, if the result rests on the installed agent alone.
    pub(super) unconfirmed: Option<String>,
    /// The change with which this result was obtained, because the device fails as it is configured.
    pub(super) change: Option<OptionChange>,
}

/// Returns a reading for each target of one device.
pub(super) fn probe(session: &mut DeviceSession<'_>, targets: &[ProbeTarget<'_>]) -> Vec<PlugReading> {
    let readings = ask_all(session, targets);
    session.change = readings.iter().find_map(|reading| match reading.result {
        Err(ProbeFailure::WorksWith(change)) => Some(change),
        _ => None,
    });

    // One answer does not show that both agents agree, or what the change does for the other nodes and the monitor.
    if session.change.is_some() { ask_all(session, targets) } else { readings }
}

fn ask_all(session: &mut DeviceSession<'_>, targets: &[ProbeTarget<'_>]) -> Vec<PlugReading> {
    let mut readings: Vec<PlugReading> = Vec::new();
    let mut list = PlugList::default();
    for target in targets {
        let mut earlier = targets.iter().zip(&readings);
        let first = earlier.find(|(other, _)| other.candidate.address == target.candidate.address);
        let reading = match first {
            Some((_, reading)) if is_about_device(&reading.result, &list) => {
                PlugReading { labels: DeviceLabels::default(), ..reading.clone() }
            }
            _ => Diagnosis::new(session, target, &mut list).run(),
        };
        session.keep_charges();
        readings.push(reading);
    }

    // Pacemaker stops a device whose monitor fails, even if it could fence.
    let working = targets.iter().zip(&mut readings).find(|(target, reading)| match reading.result {
        Ok(PlugState::On { .. }) => true,
        Ok(PlugState::Off { .. }) => {
            target.nodes.iter().any(|node| is_online(session.context.root, node) == Some(false))
        }
        _ => false,
    });
    if let Some((target, reading)) = working
        && let Err(failure) = check_monitor(session, target)
    {
        reading.result = Err(failure);
    }
    readings
}

/// Returns whether a result is a failure that the next plug would only repeat.
fn is_about_device(result: &PlugResult, list: &PlugList) -> bool {
    match result {
        Ok(_) | Err(ProbeFailure::UnconfirmedSystem(_) | ProbeFailure::Disagreement { .. }) => false,
        Err(ProbeFailure::WorksWith(_)) => true,
        Err(_) => list.rows().is_empty(),
    }
}

fn check_monitor(session: &mut DeviceSession<'_>, target: &ProbeTarget<'_>) -> Result<(), ProbeFailure> {
    // `pcmk_monitor_action` may name an action that switches, or one that needs no device.
    let candidate = target.candidate;
    let command = candidate.device.command(FenceAction::Monitor);
    let action =
        ReadAction::ALL.into_iter().find(|action| action.name() == command && target.has_action(*action));
    let Some(action) = action else { return Ok(()) };

    let limit = candidate.resource.monitor_timeout(candidate.device).map_err(|error| {
        ProbeFailure::NotAsked(format!("the timeout of its monitor is not known ({error})"))
    })?;
    // A monitor that is too slow may go on, so that the finding can say how long it takes.
    let options = session.options(target, false)?;
    let answer = session.run(target, action, &options, limit.max(USUAL_SECONDS))?;

    let seconds = answer.took.as_secs_f64().ceil() as u64;
    match answer.code {
        Some(0) if answer.took <= Duration::from_secs(limit.into()) => Ok(()),
        Some(0) => Err(ProbeFailure::SlowMonitor { seconds, has_ended: true, limit }),
        None => Err(ProbeFailure::SlowMonitor { seconds: answer.took.as_secs(), has_ended: false, limit }),
        Some(_) => Err(ProbeFailure::Said(session.describe(target, ReadAction::Monitor, &answer).into())),
    }
}
