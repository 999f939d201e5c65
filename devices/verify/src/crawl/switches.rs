//! Compares the resources of a Redfish service that can be switched: systems, outlets and slots.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Power;
use serde_json::{Value, json};

use super::client::RedfishClient;
use super::service::{ROOT, RecordedResources, ResourceSource, text};
use crate::comparison::Comparison;
use crate::comparison::DifferenceWeight::Switching;

/// An action that switches power.
struct PowerAction {
    name: &'static str,
    /// The parameter that says what to do.
    parameter: &'static str,
    /// The values of the parameter that switch off, the most direct one first.
    offs: &'static [&'static str],
}

/// What the recording says about the action of one resource.
struct RecordedAction<'a> {
    /// The address that takes the orders.
    target: Option<&'a str>,
    /// The values that the parameter may have, if they are listed.
    allowed: Option<BTreeSet<String>>,
}

const RESETS_OFF: &[&str] = &["ForceOff", "Off", "GracefulShutdown", "PushPowerButton"];

/// The actions in the order of precedence: a chassis counts only in a service without systems and outlets.
const ACTIONS: [PowerAction; 3] = [
    PowerAction { name: "#ComputerSystem.Reset", parameter: "ResetType", offs: RESETS_OFF },
    PowerAction { name: "#Outlet.PowerControl", parameter: "PowerState", offs: &["Off"] },
    PowerAction { name: "#Chassis.Reset", parameter: "ResetType", offs: RESETS_OFF },
];

impl PowerAction {
    fn find<'a>(&self, resource: &'a Value) -> Option<&'a Value> {
        resource.get("Actions")?.get(self.name)
    }

    fn listed_inside(&self, action: &Value) -> Option<BTreeSet<String>> {
        texts(action.get(format!("{}@Redfish.AllowableValues", self.parameter))?)
    }

    fn listed_in_info(&self, info: &Value) -> Option<BTreeSet<String>> {
        let mut parameters = info.get("Parameters")?.as_array()?.iter();
        texts(
            parameters
                .find(|parameter| text(parameter, "Name") == Some(self.parameter))?
                .get("AllowableValues")?,
        )
    }
}

fn texts(list: &Value) -> Option<BTreeSet<String>> {
    Some(list.as_array()?.iter().filter_map(Value::as_str).map(str::to_owned).collect())
}

fn joined(values: Option<&BTreeSet<String>>) -> String {
    values.map_or_else(|| "no list".to_owned(), |values| Vec::from_iter(values.iter().cloned()).join(" "))
}

/// Compares the resources of the recording that can be switched, and returns their number.
pub(super) fn compare(
    recorded: &RecordedResources,
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) -> usize {
    // `ResourceSource` takes `&mut self` for the sake of the client. The recording does not change.
    let mut source = recorded;
    let systems = source.members("Systems");
    let mut by_action = ACTIONS.iter().map(|kind| (kind, resources_with(recorded, kind, systems.as_deref())));
    let Some((kind, switches)) = by_action.find(|(_, resources)| !resources.is_empty()) else {
        comparison.add_gap("the recording has no system, outlet or chassis with an action that switches it");
        return 0;
    };
    if let Some(systems) = &systems {
        let emulated = client.members("Systems").unwrap_or_default();
        comparison.compare(Switching, None, "the list of systems", &systems.join(" "), &emulated.join(" "));
    }
    // Trying each action shows which plug it switches. These plugs then get their recorded powers, so that
    // the device must report what the recording has.
    let mut powers = BTreeMap::new();
    for (address, resource) in &switches {
        let Some(action) = compare_action(recorded, kind, address, resource, client, comparison) else {
            continue;
        };
        let plug = try_action(kind, address, &action, client, comparison);
        if let (Some(plug), Some(power)) = (plug, power(resource)) {
            powers.insert(plug, power);
        }
    }
    client.set_powers(|plug| powers.get(&plug).copied().unwrap_or(Power::On));
    // A system without an action matters too: an agent may take its power for that of the machine.
    let listed =
        systems.iter().flatten().filter_map(|system| recorded.get_key_value(system.trim_end_matches('/')));
    for (address, resource) in switches.iter().copied().chain(listed).collect::<BTreeMap<_, _>>() {
        let Some(emulated) = client.get(address) else { continue };
        if power(resource).is_some() {
            let [expected, actual] =
                [resource, &emulated].map(|source| text(source, "PowerState").unwrap_or("none"));
            comparison.compare(Switching, None, &format!("PowerState of {address}"), expected, actual);
        } else {
            comparison.add_gap(format!("the power of {address} was neither On nor Off"));
        }
    }
    switches.len()
}

fn power(resource: &Value) -> Option<Power> {
    match text(resource, "PowerState")? {
        "On" => Some(Power::On),
        "Off" => Some(Power::Off),
        _ => None,
    }
}

/// Returns the resources that have an action. Copies, such as the pending settings of a system, are left out.
fn resources_with<'a>(
    recorded: &'a RecordedResources,
    kind: &PowerAction,
    systems: Option<&[String]>,
) -> Vec<(&'a String, &'a Value)> {
    let is_member = |address: &str| {
        let parent = address.rsplit_once('/').map_or("", |(parent, _)| parent);
        let is_listed =
            |systems: &[String]| systems.iter().any(|system| system.trim_end_matches('/') == address);
        match parent.strip_prefix(ROOT) {
            Some("/Systems") => systems.is_none_or(is_listed),
            Some("/Chassis") => true,
            _ => parent.ends_with("/Outlets") || systems.is_some_and(is_listed),
        }
    };
    recorded
        .iter()
        .filter(|(address, resource)| kind.find(resource).is_some() && is_member(address))
        .collect()
}

/// Compares the action of one resource. Returns it if the device has it too, so that it can be tried.
fn compare_action<'a>(
    recorded: &RecordedResources,
    kind: &PowerAction,
    address: &str,
    resource: &'a Value,
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) -> Option<RecordedAction<'a>> {
    let expected = kind.find(resource)?;
    let Some(emulated) = client.get(address) else {
        comparison.add_difference(Switching, None, "a resource with power", address, "no such resource");
        return None;
    };
    let Some(actual) = kind.find(&emulated) else {
        comparison.add_difference(Switching, None, kind.name, format!("in {address}"), "no such action");
        return None;
    };
    for key in ["target", "@Redfish.ActionInfo"] {
        let [expected, actual] = [expected, actual].map(|action| text(action, key).unwrap_or("none"));
        comparison.compare(Switching, None, &format!("{key} of {}", kind.name), expected, actual);
    }

    // Compare the values that the action allows, which stand in the action or in its ActionInfo.
    let mut listed = kind.listed_inside(expected);
    let subject = format!("the values of {} in the action", kind.parameter);
    comparison.compare(
        Switching,
        None,
        &subject,
        &joined(listed.as_ref()),
        &joined(kind.listed_inside(actual).as_ref()),
    );
    if let (Some(expected), Some(actual)) =
        (text(expected, "@Redfish.ActionInfo"), text(actual, "@Redfish.ActionInfo"))
    {
        let subject = format!("the values of {} in the ActionInfo", kind.parameter);
        if let Some(info) = recorded.get(expected.trim_end_matches('/')) {
            let values = kind.listed_in_info(info);
            let emulated = client.get(actual).and_then(|info| kind.listed_in_info(&info));
            comparison.compare(
                Switching,
                None,
                &subject,
                &joined(values.as_ref()),
                &joined(emulated.as_ref()),
            );
            listed = listed.or(values);
        } else {
            comparison.add_note(format!("{subject}, which was not recorded"));
        }
    }
    Some(RecordedAction { target: text(expected, "target"), allowed: listed })
}

/// Sends the most direct order for off that the recording allows. Returns the plug that it switches.
fn try_action(
    kind: &PowerAction,
    address: &str,
    action: &RecordedAction<'_>,
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) -> Option<usize> {
    let is_allowed = |value: &str| action.allowed.as_ref().is_none_or(|allowed| allowed.contains(value));
    let Some(off) = kind.offs.iter().find(|off| is_allowed(off)) else {
        comparison.add_gap(format!("the action of {address} allows no known value for switching off"));
        return None;
    };
    let Some(target) = action.target else {
        comparison.add_gap(format!("the action of {address} has no target"));
        return None;
    };
    client.set_powers(|_| Power::On);
    if client.get(address).is_some_and(|current| power(&current) == Some(Power::Off)) {
        comparison.add_note(format!("the power commands to {address}, which is not a plug of the device"));
        return None;
    }
    let status = client.post(target, &json!({ kind.parameter: off }));
    match (status, client.plugs_off().as_slice()) {
        (Some(200..300), [plug]) => {
            comparison.add_agreement(Switching);
            Some(*plug)
        }
        // The order of an enclosure switches all that is in it.
        (Some(200..300), [_, ..]) if kind.name == "#Chassis.Reset" => None,
        (status, plugs) => {
            let status = status.map_or_else(|| "no answer".to_owned(), |status| format!("status {status}"));
            let emulated = format!("{status}, and {} plugs go off", plugs.len());
            comparison.add_difference(
                Switching,
                None,
                &format!("the power command {off}"),
                format!("at {target}"),
                emulated,
            );
            None
        }
    }
}
