//! Finds the power of plugs in answers other than that of a plug's own address, such as a chassis or an expanded collection.

use fencelab_wire::http::Request;
use serde_json::Value;

use super::actions::POWER_STATE;
use super::address::{self, CHASSIS};
use super::described::RedfishFace;
use super::query::Query;

/// A resource in an answer that shows the power of plugs.
pub(super) struct PowerPlace<'a> {
    /// Its JSON pointer in the answer.
    pub(super) pointer: String,
    pub(super) address: String,
    /// There is at least one.
    pub(super) plugs: &'a [usize],
}

impl PowerPlace<'_> {
    /// Returns its plug, unless there are several.
    pub(super) fn plug(&self) -> Option<usize> {
        match self.plugs {
            [only] => Some(*only),
            _ => None,
        }
    }
}

/// Returns the places in an answer. Each comes before those that it holds.
pub(super) fn places<'a>(face: &'a RedfishFace, answer: &Value) -> Vec<PowerPlace<'a>> {
    let mut found = Vec::new();
    collect(face, answer, "", &mut found);
    found
}

fn collect<'a>(face: &'a RedfishFace, value: &Value, pointer: &str, found: &mut Vec<PowerPlace<'a>>) {
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect(face, item, &format!("{pointer}/{index}"), found);
            }
        }
        Value::Object(members) => {
            if members.contains_key(POWER_STATE)
                && let Some(address) = address::from_link(value)
                && let plugs @ [_, ..] = plugs_at(face, &address)
            {
                found.push(PowerPlace { pointer: pointer.to_owned(), address, plugs });
            }
            for (name, member) in members.iter().filter(|(_, it)| it.is_array() || it.is_object()) {
                let name = name.replace('~', "~0").replace('/', "~1");
                collect(face, member, &format!("{pointer}/{name}"), found);
            }
        }
        _ => {}
    }
}

/// Returns the plugs whose power the resource at an address shows, if it shows any power.
fn plugs_at<'a>(face: &'a RedfishFace, address: &str) -> &'a [usize] {
    let content = face.content();
    let address = content.spelled(address.to_owned());
    let is_unknown_chassis = address::parent(&address) == CHASSIS
        && content.tree.get(&address).is_none_or(|chassis| chassis.get(POWER_STATE).is_none());
    match (known_plugs_at(face, &address), face.systems.as_slice()) {
        // Only a recording has that chassis. With a single system, it has the power of that.
        ([], [only]) if is_unknown_chassis => only.plug.as_slice(),
        (plugs, _) => plugs,
    }
}

fn known_plugs_at<'a>(face: &'a RedfishFace, address: &str) -> &'a [usize] {
    let content = face.content();
    if let Some(plugs) = content.routes.followers.get(address) {
        return plugs;
    }
    let system = content.systems.iter().position(|system| system == address);
    system.and_then(|index| face.systems.get(index)).map_or(&[], |system| system.plug.as_slice())
}

/// Returns the plugs whose power the healthy answer to a read shows. `path` is the address of the request.
pub(super) fn plugs_in_answer(face: &RedfishFace, request: &Request, path: &str) -> Vec<usize> {
    let answer = recorded_answer(face, request).or_else(|| described_answer(face, request, path));
    let places = places(face, &answer.unwrap_or_default());
    let mut plugs = Vec::from_iter(places.iter().flat_map(|place| place.plugs).copied());
    plugs.sort_unstable();
    plugs.dedup();
    plugs
}

fn recorded_answer(face: &RedfishFace, request: &Request) -> Option<Value> {
    let steps = face.job.as_ref()?.script.steps().iter().map(|step| &step.exchange);
    let same = steps.filter(|it| it.request.method == request.method && it.request.target == request.target);
    let (_, content) = same.filter_map(|step| step.answer()).find(|(status, _)| *status == 200)?;
    // Most answers have no power, and need not be parsed.
    let has_power = String::from_utf8_lossy(&content).contains(POWER_STATE);
    if has_power { serde_json::from_slice(&content).ok() } else { Some(Value::Null) }
}

/// Returns the answer with any power, or `None` if it cannot count as a status.
fn described_answer(face: &RedfishFace, request: &Request, path: &str) -> Option<Value> {
    let content = face.content();
    let query = Query::parse(&request.target, true, &content.tree).ok()?;
    // An agent reads a chassis only to find its plug, but a user's command may take the power from there.
    let reads_chassis = face.job.is_some() && content.routes.followers.contains_key(path);
    if !query.expands() && !reads_chassis {
        return None;
    }

    let find = |address: &str| {
        let address = content.spelled(address.to_owned());
        let mut resource = content.tree.get(&address)?.as_object()?.clone();
        if !known_plugs_at(face, &address).is_empty() {
            resource.insert(POWER_STATE.to_owned(), "On".into());
        }
        Some(Value::Object(resource))
    };
    let mut answer = find(path)?;
    query.apply(&mut answer, &find);
    Some(answer)
}
