//! Parses Redfish resources, and checks their links (DMTF DSP0266 and DSP2046).

use fencelab_link::LinkTarget;
use serde_json::Value;

use crate::{
    failure::{AgentFailure, FailedStep},
    fence::PowerState,
    uri::{self, LinkDestination},
};

/// The values of `ChassisType` for the housing of a single server.
const SERVER_CHASSIS: [&str; 7] = ["RackMount", "StandAlone", "Blade", "Sled", "Cartridge", "Card", "Module"];

/// One JSON document of a service.
pub(super) struct RedfishResource {
    origin: LinkTarget,
    /// The path that has answered, after all redirects.
    pub(super) path: String,
    json: Value,
}

impl RedfishResource {
    pub(super) fn parse(origin: LinkTarget, path: String, body: &[u8]) -> Result<Self, AgentFailure> {
        match serde_json::from_slice(body) {
            Ok(json @ Value::Object(_)) => Ok(Self { origin, path, json }),
            // If an answer has two documents, either could be the true one.
            _ => Err(AgentFailure::transient(
                FailedStep::Parse,
                format!("GET {path}: the answer is not one JSON object"),
            )),
        }
    }

    fn text(&self, pointer: &str) -> Option<&str> {
        self.json.pointer(pointer)?.as_str()
    }

    fn array(&self, pointer: &str) -> &[Value] {
        self.json.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    fn failure(&self, what: &str) -> AgentFailure {
        AgentFailure::permanent(FailedStep::Parse, format!("{} {what}", self.path))
    }

    /// Returns the path for a reference, unless that leaves this service.
    fn follow(&self, reference: &str) -> Result<String, AgentFailure> {
        match uri::resolve(&self.origin, &self.path, reference) {
            LinkDestination::Own(path) if prefix(&path).unwrap_or_default() == prefix(&self.path).unwrap_or_default() => Ok(path),
            _ => Err(self.failure(&format!(
                "links to {reference:?}, which may belong to another machine; set ip, ipport and systems_uri to the address of the system that is meant"
            ))),
        }
    }

    fn follow_link(&self, link: &Value) -> Result<String, AgentFailure> {
        let reference = link.get("@odata.id").and_then(Value::as_str).filter(|text| !text.is_empty());
        self.follow(reference.ok_or_else(|| self.failure("has a link without an address"))?)
    }

    /// Fails if the resource says that it is another one than the one that was asked for.
    pub(super) fn check_identity(&self) -> Result<(), AgentFailure> {
        let Some(stated_id) = self.text("/@odata.id") else { return Ok(()) };
        // The answer came from the device, so its name for itself does not matter.
        let (LinkDestination::Own(path) | LinkDestination::Foreign(path)) =
            uri::resolve(&self.origin, &self.path, stated_id);
        if uri::is_same(&path, &self.path) {
            return Ok(());
        }
        Err(AgentFailure::transient(
            FailedStep::Parse,
            format!("GET {}: the answer is about {path}", self.path),
        ))
    }

    /// Returns the path of the list of systems, if this is the root of a service.
    pub(super) fn systems(&self) -> Result<String, AgentFailure> {
        match self.json.get("Systems").filter(|link| link.get("@odata.id").is_some()) {
            Some(link) => self.follow_link(link),
            None => Ok(format!("{}/Systems", self.path.trim_end_matches('/'))),
        }
    }

    pub(super) fn is_list(&self) -> bool {
        self.json.get("Members").is_some()
    }

    /// Returns the paths of the members on this page of a list.
    pub(super) fn members(&self) -> Result<Vec<String>, AgentFailure> {
        let members = self.json.get("Members").and_then(Value::as_array);
        let members = members.ok_or_else(|| self.failure("is no list of systems"))?;
        members.iter().map(|link| self.follow_link(link)).collect()
    }

    /// Returns the number of members on all pages, or 0 if the list does not state it.
    pub(super) fn member_count(&self) -> Result<usize, AgentFailure> {
        let Some(count) = self.first_of(["Members@odata.count", "@odata.count"]) else { return Ok(0) };
        let count = count.as_str().map_or_else(|| count.to_string(), str::to_owned);
        count.parse().map_err(|_| self.failure("has a count of members that is no number"))
    }

    pub(super) fn next_page(&self) -> Result<Option<String>, AgentFailure> {
        match self.first_of(["Members@odata.nextLink", "@odata.nextLink"]) {
            None => Ok(None),
            Some(Value::String(next)) => self.follow(next).map(Some),
            Some(link) => self.follow_link(link).map(Some),
        }
    }

    /// Returns the first of these properties that is not empty. Older services use OData's names without
    /// `Members`.
    fn first_of(&self, names: [&str; 2]) -> Option<&Value> {
        let is_filled = |value: &&Value| !value.is_null() && value.as_str() != Some("");
        names.into_iter().find_map(|name| self.json.get(name).filter(is_filled))
    }

    /// Returns the name by which an administrator can tell a system from the others.
    pub(super) fn name(&self) -> Option<String> {
        let mut names = ["/HostName", "/Name"].into_iter().filter_map(|pointer| self.text(pointer));
        names.find(|name| !name.is_empty()).map(str::to_owned)
    }

    pub(super) fn has_power_state(&self) -> bool {
        self.json.get("PowerState").is_some()
    }

    /// Returns the power state of a system or a chassis.
    pub(super) fn power(&self) -> PowerState {
        match self.text("/PowerState") {
            Some("On") => PowerState::On,
            Some("Off") => PowerState::Off,
            Some(other) => PowerState::Unknown(format!("the power state is {other}")),
            None => PowerState::Unknown("the service does not tell the power state".to_owned()),
        }
    }

    /// Returns whether a system may be a machine. Services list the operating system of a machine as a system, too.
    pub(super) fn is_machine(&self) -> bool {
        self.text("/SystemType") != Some("OS")
    }

    /// Returns whether it is of another type than a system and lacks the reset of one, as a manager with a power state is.
    pub(super) fn is_no_system(&self) -> bool {
        self.text("/@odata.type").is_some_and(|kind| !kind.contains("ComputerSystem"))
            && self.json.pointer("/Actions/#ComputerSystem.Reset").is_none()
    }

    /// Returns the path at which a system takes power commands. A system that lists only other actions has none.
    ///
    /// If its own target may reach another machine, the path that DSP0266 prescribes is used instead.
    pub(super) fn reset_path(&self) -> Option<String> {
        let standard = format!("{}/Actions/ComputerSystem.Reset", self.path.trim_end_matches('/'));
        let Some(actions) = self.json.get("Actions") else { return Some(standard) };
        let target = actions.get("#ComputerSystem.Reset")?.get("target").and_then(Value::as_str);
        if let Some(target) = target
            && !target.is_empty()
            && let Ok(path) = self.follow(target)
            && !is_of_other_system(&path, &self.path)
        {
            return Some(path);
        }
        Some(standard)
    }

    /// Returns the path of a system's chassis, if it has exactly one.
    pub(super) fn chassis(&self) -> Option<String> {
        let [only] = self.array("/Links/Chassis") else { return None };
        self.follow_link(only).ok()
    }

    /// Returns whether the power of a chassis is that of this system. An enclosure stays on when a system in it is off.
    pub(super) fn ownership(&self, system: &str) -> ChassisOwnership {
        let kind = self.text("/ChassisType");
        if kind.is_some_and(|kind| !SERVER_CHASSIS.contains(&kind)) {
            return ChassisOwnership::Shared;
        }
        match self.array("/Links/ComputerSystems") {
            [only] if self.follow_link(only).is_ok_and(|path| uri::is_same(&path, system)) => {
                ChassisOwnership::Own
            }
            [] if kind.is_some() && self.array("/Links/Contains").is_empty() => ChassisOwnership::Unstated,
            _ => ChassisOwnership::Shared,
        }
    }
}

/// Whether a chassis houses only one system.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ChassisOwnership {
    /// It lists this system and no other.
    Own,
    /// It is of a type for one server, but lists no system.
    Unstated,
    /// It houses several systems, or may do so.
    Shared,
}

/// Returns the segments before the root of the service, if the path has a root. That of an early iLO is `/rest`.
///
/// A proxy may serve several services under prefixes such as `/node2/redfish/v1`. If it does not rewrite their links and redirects,
/// these lead to the machine without a prefix.
fn prefix(path: &str) -> Option<Vec<Vec<u8>>> {
    let mut segments = uri::segments(path);
    let position = |root: &[u8]| segments.iter().position(|segment| segment == root);
    let end = position(b"redfish").or_else(|| position(b"rest"))?;
    segments.truncate(end);
    Some(segments)
}

/// Returns whether a redirect stays in the service. A path without a root may be a prefix as a whole.
pub(super) fn stays_in_service(from: &str, to: &str) -> bool {
    match (prefix(from), prefix(to)) {
        // Both have the same prefix, as from `/node2/redfish/v1` to `/node2/redfish/v1/Systems`.
        (Some(from_prefix), to_prefix) => Some(from_prefix) == to_prefix,
        // The whole path becomes the prefix, as from `/node2` to `/node2/redfish/v1`.
        (None, Some(to_prefix)) => uri::segments(from) == to_prefix,
        (None, None) => uri::is_same(from, to),
    }
}

/// Returns whether a path lies below another member of `Systems` than this system.
pub(super) fn is_of_other_system(path: &str, system: &str) -> bool {
    match (system_member(path), system_member(system)) {
        (Some(path_member), Some(fenced_member)) => path_member != fenced_member,
        _ => false,
    }
}

/// Returns the segments of a path up to the one after `Systems`, which names the member.
fn system_member(path: &str) -> Option<Vec<Vec<u8>>> {
    let mut segments = uri::segments(path);
    let list = segments.iter().rposition(|segment| segment == b"systems")?;
    segments.truncate(list + 2);
    Some(segments)
}

/// Returns whether a refusal only says that the machine cannot do it in its present state.
pub(super) fn is_about_state(refusal: &str) -> bool {
    ["InvalidOperationForSystemState", "ActionParameterValueConflict", "ResourceInUse", "ResourceInStandby"]
        .iter()
        .any(|id| refusal.contains(id))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(body: &[u8]) -> Result<RedfishResource, AgentFailure> {
        RedfishResource::parse(LinkTarget::new("bmc", 443), "/s/1".to_owned(), body)
    }

    fn resource(json: &Value) -> RedfishResource {
        parse(json.to_string().as_bytes()).unwrap()
    }

    #[test]
    fn only_the_documented_word_is_off() {
        let power = |state: Value| resource(&json!({"PowerState": state})).power();
        assert_eq!(power(json!("Off")), PowerState::Off);
        assert_eq!(power(json!("On")), PowerState::On);
        for odd in [json!(null), json!("off"), json!("PoweringOff")] {
            assert!(matches!(power(odd), PowerState::Unknown(_)));
        }
    }

    #[test]
    fn an_answer_must_be_one_whole_object() {
        for odd in
            [&br#"{"error":{}}{"PowerState":"Off"}"#[..], br#"{"PowerState":"Off""#, br#"["Off"]"#, b""]
        {
            assert!(parse(odd).is_err_and(|failure| failure.is_transient()));
        }
    }

    #[test]
    fn another_resource_is_no_answer() {
        assert!(resource(&json!({"@odata.id": "/S/1/"})).check_identity().is_ok());
        assert!(resource(&json!({})).check_identity().is_ok());
        assert!(resource(&json!({"@odata.id": "/s/10"})).check_identity().unwrap_err().is_transient());
    }

    #[test]
    fn a_system_with_other_actions_takes_no_reset() {
        assert_eq!(resource(&json!({"Actions": {}})).reset_path(), None);
        assert_eq!(resource(&json!({})).reset_path().unwrap(), "/s/1/Actions/ComputerSystem.Reset");
    }
}
