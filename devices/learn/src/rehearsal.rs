//! Plays the part of the recorded agent against a draft, for each of its plugs.
//!
//! Equal answers do not show that an agent can use a draft: its orders may move nothing, or its list may be fixed text. So an off and
//! an on must switch their plug and no other, and what the agent reads must follow the power.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::device::EvidenceCheck;
use crate::difference::AnswerDifference;
use crate::story::{ActionGoal, AgentAction};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device, Power};

/// Each played plug may cost a list of all plugs. Beyond this number of rows, evenly spaced plugs are played.
const ROWS_MAX: usize = 64 * 64;

/// What a recorded request does.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum RequestRole {
    /// It reads the power.
    Reading,
    Order,
    Other,
}

impl RequestRole {
    pub(crate) fn new(is_order: bool, is_reading: bool) -> Self {
        match (is_order, is_reading) {
            (true, _) => Self::Order,
            (false, true) => Self::Reading,
            (false, false) => Self::Other,
        }
    }
}

/// The requests of one marked action.
pub(crate) struct AgentPart<'a, R> {
    pub(crate) act: &'a AgentAction,
    pub(crate) plug: &'a str,
    pub(crate) requests: Vec<(RequestRole, R)>,
}

/// A device after some requests were played.
pub(crate) struct PlayedPart {
    pub(crate) device: Device,
    /// All answers.
    pub(crate) answers: Vec<u8>,
    /// The first request that was refused, unlike the recorded one.
    pub(crate) refused: Option<String>,
}

/// Plays the first off, on and reading of the recordings, and adds the results to `proof`.
///
/// `play` gets a new device, the requests, and the pair of the recorded plug and the plug to play them for.
/// It returns `None` if the draft does not claim to know the requests for that plug.
pub(crate) fn run<R>(
    spec: &Arc<DeviceSpec>,
    parts: &[AgentPart<'_, R>],
    play: impl Fn(Device, &[(RequestRole, R)], [&str; 2]) -> Option<PlayedPart>,
    proof: &mut EvidenceCheck,
) {
    let recorded: BTreeSet<&str> = parts.iter().map(|part| part.plug).collect();
    let names: Vec<&str> = spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect();
    // The last plug has the longest number, and lies on the last page of a list.
    let last = names.iter().copied().rfind(|name| !recorded.contains(name));
    let stride = (names.len() * names.len()).div_ceil(ROWS_MAX).max(1);

    let mut played: Vec<(&str, Vec<&str>)> = Vec::new();
    // The goal `None` stands for a status.
    for (goal, action) in [(Some(Power::Off), "off"), (Some(Power::On), "on"), (None, "status")] {
        let mut known_parts = parts.iter().filter(|part| names.contains(&part.plug));
        let Some(part) = known_parts.find(|part| part.requests_for(goal).is_some()) else {
            continue;
        };

        let others =
            names.iter().copied().step_by(stride).filter(|name| *name != part.plug && Some(*name) != last);
        let mut failures: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for plug in [part.plug].into_iter().chain(last).chain(others) {
            // A recorded plug plays its own requests, which may name it by an id that cannot be derived.
            let source = if recorded.contains(plug) { plug } else { part.plug };
            let mut sources = parts.iter().filter(|part| part.plug == source);
            let Some(requests) = sources.find_map(|part| part.requests_for(goal)) else { continue };

            let result = try_plug(spec, plug, goal, |device| play(device, requests, [source, plug]));
            match (result, played.iter_mut().find(|(known, _)| *known == plug)) {
                (None, _) => {}
                (Some(Ok(())), Some((_, actions))) => actions.push(action),
                (Some(Ok(())), None) => played.push((plug, vec![action])),
                (Some(Err(problem)), _) => failures.entry(problem).or_default().push(plug),
            }
        }

        proof.asked += failures.len();
        proof.differences.extend(failures.into_iter().map(|(learnt, plugs)| AnswerDifference {
            place: part.act.place.clone(),
            request: format!("the agent's `{action}`, run for plug {}", plugs.join(", ")),
            recorded: "a success".to_owned(),
            learnt,
            power: true,
        }));
    }

    let mut further: BTreeMap<String, usize> = BTreeMap::new();
    for (plug, actions) in played {
        let actions = actions.join(", ");
        if recorded.contains(plug) || Some(plug) == last {
            let remark = if recorded.contains(plug) { "" } else { ", which was not recorded" };
            proof.played.push(format!("the agent's requests work for plug {plug}{remark}: {actions}"));
        } else {
            *further.entry(actions).or_default() += 1;
        }
    }
    for (actions, count) in further {
        proof.played.push(format!(
            "the agent's requests work for {count} more of the {} plugs: {actions}",
            names.len()
        ));
    }
}

/// Plays an action for one plug, once while all others are on, and once while they are off.
fn try_plug(
    spec: &Arc<DeviceSpec>,
    plug: &str,
    goal: Option<Power>,
    play: impl Fn(Device) -> Option<PlayedPart>,
) -> Option<Result<(), String>> {
    for others in [Power::On, Power::Off].into_iter().take(spec.plant.plugs.len()) {
        let play_from = |power| play(device_with(spec, plug, power, others));
        let result = match goal {
            Some(goal) => check_switching(play_from(goal.opposite())?, plug, goal, others),
            None => check_reading(&play_from(Power::On)?, &play_from(Power::Off)?),
        };
        if result.is_err() {
            return Some(result);
        }
    }
    Some(Ok(()))
}

fn device_with(spec: &Arc<DeviceSpec>, plug: &str, power: Power, others: Power) -> Device {
    let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
    for (name, _) in &spec.plant.plugs {
        device.plant_mut().set(Duration::ZERO, name, if name == plug { power } else { others });
    }
    device
}

impl<R> AgentPart<'_, R> {
    /// Returns the requests that reach a power, or without one those that only read it, if the action has them.
    fn requests_for(&self, goal: Option<Power>) -> Option<&[(RequestRole, R)]> {
        let order = self.requests.iter().position(|(role, _)| *role == RequestRole::Order);
        let Some(goal) = goal else {
            let first = &self.requests[..order.unwrap_or(self.requests.len())];
            return first.iter().any(|(role, _)| *role == RequestRole::Reading).then_some(first);
        };
        let has_switched =
            order.is_some() && self.act.goal == ActionGoal::Power(goal) && self.act.has_succeeded();
        has_switched.then_some(&self.requests)
    }
}

/// Describes the first text that a device could not make, as the end of the sentence of a difference.
pub(crate) fn text_error(device: &Device) -> Option<String> {
    device.text_error().map(|error| format!("with a template that cannot be rendered ({error})"))
}

fn check_answers(played: &PlayedPart) -> Result<(), String> {
    let refused = played.refused.as_ref().map(|request| format!("`{request}` with a refusal"));
    match text_error(&played.device).or(refused) {
        Some(problem) => Err(problem),
        None => Ok(()),
    }
}

fn check_switching(mut played: PlayedPart, plug: &str, goal: Power, others: Power) -> Result<(), String> {
    check_answers(&played)?;
    let plant = played.device.plant_mut();
    while let Some(at) = plant.next_change() {
        plant.advance(at);
    }
    match plant.plugs().iter().find(|other| other.power() != if other.name() == plug { goal } else { others })
    {
        None => Ok(()),
        Some(wrong) if wrong.name() == plug => Err("without switching the plug".to_owned()),
        Some(wrong) => Err(format!("by switching plug {}", wrong.name())),
    }
}

fn check_reading(on: &PlayedPart, off: &PlayedPart) -> Result<(), String> {
    check_answers(on).and(check_answers(off))?;
    if on.answers == off.answers { Err("the same whether the plug is on or off".to_owned()) } else { Ok(()) }
}
