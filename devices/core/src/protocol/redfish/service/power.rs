//! Power in Redfish: `PowerState`, resets, and the effect of faults on them.

use fencelab_wire::http::Response;
use serde_json::Value;

use super::{RedfishService, RedfishTarget, answer};
use crate::fault::{AnswerFault, AnswerPart, FalseReport, StructureChange, restructured};
use crate::plant::{Plant, Plug, Power, PowerCommand};
use crate::protocol::http::faults::HTTP_ERRORS;
use crate::protocol::redfish::actions::POWER_STATE;
use crate::protocol::redfish::described::{RedfishAppearance, RedfishFace, ResetType};
use crate::protocol::redfish::topology::shown_power;
use crate::protocol::redfish::{address, shown, tree};
use crate::rule::{StateMeaning, WireState};

/// The commands of a request, each with the index of its plug.
pub(super) type PlugCommands = Vec<(usize, PowerCommand)>;

fn word(power: Power) -> &'static str {
    match power {
        Power::On => "On",
        Power::Off => "Off",
    }
}

/// Writes the current power and load into a resource that shows those of one or more plugs.
pub(super) fn show(face: &RedfishFace, path: &str, resource: &mut Value, plant: &Plant) {
    let content = face.content();
    let own_plug = content
        .systems
        .iter()
        .position(|system| system == path)
        .and_then(|index| face.systems.get(index)?.plug);
    // A resource shows either the plugs that it holds, as a chassis does, or its own plug.
    let followed = content.routes.followers.get(path).map_or(own_plug.as_slice(), Vec::as_slice);
    let plugs: Vec<&Plug> = followed.iter().filter_map(|plug| plant.plugs().get(*plug)).collect();
    if face.chassis_load && path == tree::meter(face) {
        show_load(resource, plant.plugs().iter());
    }
    if plugs.is_empty() || !resource.is_object() {
        return;
    }
    // A chassis or a group is on while any of its plugs is.
    let power = if plugs.iter().any(|plug| plug.power() == Power::On) { Power::On } else { Power::Off };
    // A recorded load holds for as long as the recorded power does.
    if face.resources.is_none() || shown_power(resource) != Some(power) {
        show_load(resource, plugs.iter().copied());
    }
    let is_turning = face.shows_turning && own_plug.is_some() && plugs.iter().any(|plug| plug.is_turning());
    resource[POWER_STATE] = match (is_turning, power) {
        (false, power) => word(power).into(),
        (true, Power::Off) => "PoweringOn".into(),
        (true, Power::On) => "PoweringOff".into(),
    };
}

fn show_load<'a>(resource: &mut Value, plugs: impl Iterator<Item = &'a Plug>) {
    if let Some(reading) = resource.pointer_mut("/PowerWatts/Reading") {
        *reading = plugs.map(|plug| u64::from(plug.watts())).sum::<u64>().into();
    }
}

/// Returns the answer to an order for these plugs, and their commands.
pub(super) fn order(plugs: &[usize], reset: ResetType, plant: &Plant) -> (Response, PlugCommands) {
    if plugs.is_empty() {
        // There is nothing that could be switched.
        return (answer::error(400, "InvalidOperationForSystemState"), Vec::new());
    }
    let command = |index: &usize| {
        let power = plant.plugs().get(*index)?.power();
        let button = if power == Power::On { PowerCommand::SoftOff } else { PowerCommand::On };
        let command = match reset.command.unwrap_or(button) {
            // Restarting a system that is off switches it on.
            PowerCommand::Reset | PowerCommand::Cycle if power == Power::Off => PowerCommand::On,
            command => command,
        };
        Some((*index, command))
    };
    (answer::common(Response::new(204)), plugs.iter().filter_map(command).collect())
}

/// Returns the power that an answer reports for a system, or `None` if it is neither on nor off or is about
/// another system.
pub(super) fn reported_power(face: &RedfishFace, body: &Value, system: Option<usize>) -> Option<Power> {
    let system_uri = face.content().systems.get(system?)?;
    if body.get("@odata.id").is_some_and(|id| address::from_link(id).as_ref() != Some(system_uri)) {
        return None;
    }
    power_in(face, body)
}

/// Returns the power that an answer reports for each plug in a chassis or an expanded resource.
pub(super) fn reported_inside(face: &RedfishFace, body: &Value) -> Vec<(usize, Option<Power>)> {
    let mut reports = Vec::new();
    for place in shown::places(face, body) {
        let power = body.pointer(&place.pointer).and_then(|resource| power_in(face, resource));
        // That a group is on says nothing about any one of its plugs.
        if place.plug().is_some() || power == Some(Power::Off) {
            reports.extend(place.plugs.iter().map(|plug| (*plug, power)));
        }
    }
    reports
}

fn power_in(face: &RedfishFace, resource: &Value) -> Option<Power> {
    let shown = RedfishAppearance(resource.get(POWER_STATE).cloned());
    let documented = face.states.iter().find(|documented| documented.seen.contains(&shown))?;
    match documented.state.means {
        StateMeaning::On => Some(Power::On),
        StateMeaning::Off => Some(Power::Off),
        StateMeaning::Neither => None,
    }
}

/// Makes an answer look like a documented state.
pub(super) fn show_in(response: &mut Response, documented: &WireState<RedfishAppearance>) {
    let Some(RedfishAppearance(value)) = documented.seen.first() else { return };
    rewrite(response, |resource| {
        match value {
            Some(value) => resource.insert(POWER_STATE.to_owned(), value.clone()),
            None => resource.shift_remove(POWER_STATE),
        };
    });
}

/// Changes the resource in an answer.
fn rewrite(response: &mut Response, change: impl FnOnce(&mut serde_json::Map<String, Value>)) {
    if let Ok(Value::Object(mut resource)) = serde_json::from_slice(&response.body) {
        change(&mut resource);
        response.body = Value::Object(resource).to_string().into_bytes();
    }
}

/// Returns the status code of a fault that answers with an error.
pub(super) fn error(faults: &[AnswerFault]) -> Option<u16> {
    AnswerFault::find_error(faults).and_then(status)
}

fn status(name: &str) -> Option<u16> {
    HTTP_ERRORS.iter().find(|known| **known == name)?.rsplit('-').next()?.parse().ok()
}

impl RedfishService {
    /// Changes each resource in an answer that shows the power. `change` gets it as an answer of its own, with its plug.
    pub(super) fn change_shown(
        &self,
        about: RedfishTarget,
        response: &mut Response,
        mut change: impl FnMut(Option<usize>, &mut Response),
    ) {
        if !about.is_indirect {
            return change(about.plug(&self.face), response);
        }
        let Ok(mut body) = serde_json::from_slice::<Value>(&response.body) else { return };
        for place in shown::places(&self.face, &body) {
            let Some(resource) = body.pointer_mut(&place.pointer) else { continue };
            let mut own = answer::resource(200, resource);
            change(place.plug(), &mut own);
            *resource = serde_json::from_slice(&own.body).unwrap_or_default();
        }
        response.body = body.to_string().into_bytes();
    }

    /// Applies a fault to an answer about power, and to an order.
    pub(super) fn apply_false_report(
        &self,
        lie: &FalseReport,
        about: RedfishTarget,
        plant: &Plant,
        response: &mut Response,
        commands: &mut PlugCommands,
    ) {
        if matches!(lie, FalseReport::Absent | FalseReport::Empty) {
            return self.falsify(lie, None, plant, response, commands);
        }
        self.change_shown(about, response, |plug, own| self.falsify(lie, plug, plant, own, commands));
    }

    fn falsify(
        &self,
        lie: &FalseReport,
        plug: Option<usize>,
        plant: &Plant,
        response: &mut Response,
        commands: &mut PlugCommands,
    ) {
        let set_power_state = |response: &mut Response, value: Value| {
            rewrite(response, |resource| drop(resource.insert(POWER_STATE.to_owned(), value)));
        };
        match lie {
            FalseReport::Absent => {
                *response = answer::error(404, "ResourceMissingAtURI");
                commands.clear();
            }
            FalseReport::Power(false_power) => {
                if let Some(power) = plug.and_then(|plug| false_power.of(plant, plug)) {
                    set_power_state(response, word(power).into());
                }
            }
            FalseReport::State(..) if plug.is_some_and(|plug| !lie.concerns(plug)) => {}
            FalseReport::State(name, _) => {
                if let Some(documented) =
                    self.face.states.iter().find(|documented| documented.state.name == *name)
                {
                    show_in(response, documented);
                }
            }
            FalseReport::Unknown => {
                let mut states = self.face.states.iter();
                if let Some(documented) =
                    states.find(|documented| documented.state.means == StateMeaning::Neither)
                {
                    show_in(response, documented);
                }
            }
            FalseReport::Number(number) => set_power_state(response, (*number).into()),
            FalseReport::Empty => response.body.clear(),
        }
    }

    /// Changes a part of an answer, unless the answer would then show another state. Returns whether it has changed.
    pub(super) fn restructure(
        &self,
        change: StructureChange,
        part: &AnswerPart,
        about: RedfishTarget,
        response: &mut Response,
    ) -> bool {
        let Ok(usual) = std::str::from_utf8(&response.body) else { return false };
        let power = |text: &str| reported_power(&self.face, &serde_json::from_str(text).ok()?, about.system);
        let is_honest = |text: &String| power(text).is_none_or(|shown| Some(shown) == power(usual));
        let Some(changed) = restructured(usual, change, part).filter(is_honest) else { return false };
        response.body = changed.into_bytes();
        true
    }

    /// Applies a fault to any answer.
    pub(super) fn apply_answer_fault(
        &self,
        fault: &AnswerFault,
        about: RedfishTarget,
        plant: &Plant,
        response: &mut Response,
        commands: &mut PlugCommands,
    ) {
        match fault {
            AnswerFault::ErrorWithBody(name) => {
                response.status = status(name).unwrap_or(response.status);
                commands.clear();
            }
            AnswerFault::Short(left) => response.body.truncate((*left).into()),
            AnswerFault::Longer(more) => response.body.extend(std::iter::repeat_n(0, (*more).into())),
            AnswerFault::OtherObject => {
                let count = self.face.systems.len();
                let Some(other) = about.system.map(|system| (system + 1) % count) else { return };
                let resource =
                    self.face.content().systems.get(other).and_then(|other| self.current(other, plant));
                if response.status == 200
                    && let Some(resource) = resource
                {
                    response.body = resource.to_string().into_bytes();
                }
            }
            // An error has replaced the answer before this step.
            AnswerFault::Error(_) => {}
            // `FAULTS` excludes these.
            AnswerFault::SplitWord(_)
            | AnswerFault::OtherType
            | AnswerFault::OtherId
            | AnswerFault::Malformed(_) => {}
        }
    }
}
