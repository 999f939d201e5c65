//! Reads the actions that a resource lists, and says which of them switch power.

use serde_json::{Map, Value};

use super::address::{self, ResourceTree};
use super::described::{RESETS, ResetType};
use crate::plant::PowerCommand;

pub(super) const SYSTEM_RESET: &str = "ComputerSystem.Reset";
pub(super) const CHASSIS_RESET: &str = "Chassis.Reset";
pub(super) const MANAGER_RESET: &str = "Manager.Reset";
pub(super) const OUTLET_CONTROL: &str = "Outlet.PowerControl";
pub(super) const CIRCUIT_CONTROL: &str = "Circuit.PowerControl";
pub(super) const GROUP_CONTROL: &str = "OutletGroup.PowerControl";
pub(super) const INSERT_MEDIA: &str = "VirtualMedia.InsertMedia";
pub(super) const EJECT_MEDIA: &str = "VirtualMedia.EjectMedia";
pub(super) const HPE_INSERT_MEDIA: &str = "HpeiLOVirtualMedia.InsertVirtualMedia";
pub(super) const HPE_EJECT_MEDIA: &str = "HpeiLOVirtualMedia.EjectVirtualMedia";
pub(super) const DELETE_JOBS: &str = "DellJobService.DeleteJobQueue";
/// Dell lists this action under a name that differs from its target.
pub(super) const IMPORT_CONFIGURATION: &str = "OemManager.ImportSystemConfiguration";

/// The parameter of most resets.
pub(super) const RESET_TYPE: &str = "ResetType";
/// The property that shows the power, and the parameter of `PowerControl`.
pub(super) const POWER_STATE: &str = "PowerState";

/// An action whose effect on power is documented.
#[derive(Debug)]
pub(super) struct PowerAction {
    pub(super) name: &'static str,
    /// The parameter that holds the order.
    pub(super) parameter: &'static str,
    /// The values of that parameter whose meaning is documented.
    pub(super) values: &'static [ResetType],
}

/// The values of `PowerControl` (DMTF DSP0268, Circuit, `PowerState`).
const POWER_STATES: &[ResetType] = &[
    ResetType::new("On", PowerCommand::On),
    ResetType::new("Off", PowerCommand::Off),
    ResetType::new("PowerCycle", PowerCommand::Cycle),
];

/// The two ways to push the power button of an iLO.
const PUSH_TYPES: &[ResetType] =
    &[ResetType { name: "Press", command: None }, ResetType::new("PressAndHold", PowerCommand::Off)];

/// The cold boot of an iLO (HP, iLO 4 user guide, "Using the power management features").
const COLD_BOOT: &[ResetType] = &[ResetType::new("ColdBoot", PowerCommand::Cycle)];

const POWER_ACTIONS: &[PowerAction] = &[
    PowerAction { name: SYSTEM_RESET, parameter: RESET_TYPE, values: &RESETS },
    PowerAction { name: CHASSIS_RESET, parameter: RESET_TYPE, values: &RESETS },
    PowerAction { name: OUTLET_CONTROL, parameter: POWER_STATE, values: POWER_STATES },
    PowerAction { name: GROUP_CONTROL, parameter: POWER_STATE, values: POWER_STATES },
    PowerAction { name: CIRCUIT_CONTROL, parameter: POWER_STATE, values: POWER_STATES },
    PowerAction { name: "HpeComputerSystemExt.PowerButton", parameter: "PushType", values: PUSH_TYPES },
    PowerAction { name: "HpComputerSystemExt.PowerButton", parameter: "PushType", values: PUSH_TYPES },
    PowerAction { name: "HpeComputerSystemExt.SystemReset", parameter: RESET_TYPE, values: COLD_BOOT },
    PowerAction { name: "HpComputerSystemExt.SystemReset", parameter: RESET_TYPE, values: COLD_BOOT },
    // These two remove all power from the server for a moment.
    PowerAction {
        name: "LenovoComputerSystem.SystemReset",
        parameter: RESET_TYPE,
        values: &[ResetType::new("ACPowerCycle", PowerCommand::Cycle)],
    },
    PowerAction {
        name: "NvidiaChassis.AuxPowerReset",
        parameter: RESET_TYPE,
        values: &[ResetType::new("AuxPowerCycle", PowerCommand::Cycle)],
    },
];

impl PowerAction {
    pub(super) fn named(name: &str) -> Option<&'static Self> {
        POWER_ACTIONS.iter().find(|action| action.name == name)
    }
}

/// Returns the name of the action with this key. Some services put the name of a schema before the `#`.
pub(super) fn name_in(key: &str) -> &str {
    key.rsplit('#').next().unwrap_or_default()
}

/// Returns the address that DMTF DSP0266 prescribes for an action of a resource.
pub(super) fn usual_target(resource: &str, name: &str) -> String {
    format!("{resource}/Actions/{name}")
}

/// An action as a resource lists it.
#[derive(Clone, Copy, Debug)]
pub(super) struct ListedAction<'a> {
    /// The address of the resource.
    pub(super) resource: &'a str,
    /// Its name, without the `#`.
    pub(super) name: &'a str,
    fields: &'a Map<String, Value>,
}

impl<'a> ListedAction<'a> {
    /// Returns the actions of a resource, including those of vendors.
    pub(super) fn all(address: &'a str, resource: &'a Value) -> Vec<Self> {
        let mut found = Vec::new();
        // The file of a schema names actions, but offers none.
        if resource.get("$schema").is_none() {
            collect(address, resource, false, &mut found);
        }
        found
    }

    /// Returns the action of this name.
    pub(super) fn find(address: &'a str, resource: &'a Value, name: &str) -> Option<Self> {
        Self::all(address, resource).into_iter().find(|action| action.name == name)
    }

    pub(super) fn target(&self) -> String {
        let listed = self.fields.get("target").and_then(Value::as_str).filter(|text| !text.is_empty());
        listed.map_or_else(|| usual_target(self.resource, self.name), address::from_reference)
    }

    /// Returns the address of the resource that describes its parameters.
    pub(super) fn info(&self) -> Option<String> {
        address::from_link(self.fields.get("@Redfish.ActionInfo")?)
    }

    /// Returns the values of a parameter that the action or its `ActionInfo` lists, or `None` if neither has a list.
    ///
    /// A list can be inline, as `ResetType@Redfish.AllowableValues`. It can also be the `AllowableValues` of
    /// an entry of `Parameters`, in the `ActionInfo` or in the action itself. All lists are joined.
    pub(super) fn values(&self, parameter: &str, tree: &'a ResourceTree) -> Option<Vec<&'a str>> {
        let is_list = |key: &str| {
            key.split_once('@')
                .is_some_and(|(name, term)| name == parameter && term.ends_with("AllowableValues"))
        };
        let inline = self.fields.iter().filter(|(key, _)| is_list(key)).map(|(_, list)| list);
        let info = self.info().and_then(|info| tree.get(&info)?.get("Parameters"));
        let parameters = info.into_iter().chain(self.fields.get("Parameters")).filter_map(Value::as_array);
        let described = parameters
            .flatten()
            .filter(|described| described.get("Name").is_none_or(|name| name == parameter))
            .filter_map(|described| described.get("AllowableValues"));
        let lists: Vec<&Vec<Value>> = inline.chain(described).filter_map(Value::as_array).collect();
        let mut values = Vec::new();
        for value in lists.iter().copied().flatten().filter_map(Value::as_str) {
            if !values.contains(&value) {
                values.push(value);
            }
        }
        (!lists.is_empty()).then_some(values)
    }

    /// Returns whether it only repeats the action of a resource above its own, as a copy for pending settings does.
    pub(super) fn is_copy(&self, tree: &ResourceTree) -> bool {
        let mut ancestors = std::iter::successors(Some(address::parent(self.resource)), |address| {
            address.contains('/').then(|| address::parent(address))
        });
        let lists_action = |address: &str| {
            tree.get(address).is_some_and(|other| ListedAction::find(address, other, self.name).is_some())
        };
        // An action whose target lies below its own resource is genuine, unless it is the reset of a system.
        let has_own_target =
            self.name != SYSTEM_RESET && address::below(&self.target(), self.resource).is_some();
        !has_own_target && ancestors.any(lists_action)
    }
}

/// Adds the actions in a value. `is_in_actions` says whether it lies in a property `Actions`.
fn collect<'a>(resource: &'a str, value: &'a Value, is_in_actions: bool, found: &mut Vec<ListedAction<'a>>) {
    // An embedded object with an address of its own is another resource, whose actions do not count here.
    let is_other_resource =
        |value: &Value| value.get("@odata.id").and_then(Value::as_str).is_some_and(|id| !id.contains('#'));
    match value {
        Value::Array(items) => {
            let parts = items.iter().filter(|item| !is_other_resource(item));
            parts.for_each(|item| collect(resource, item, is_in_actions, found));
        }
        Value::Object(members) => {
            for (key, member) in members {
                match member {
                    Value::Object(fields)
                        if is_in_actions && (key.starts_with('#') || fields.contains_key("target")) =>
                    {
                        found.push(ListedAction { resource, name: name_in(key), fields });
                    }
                    _ if is_other_resource(member) => {}
                    _ => collect(resource, member, is_in_actions || key == "Actions", found),
                }
            }
        }
        _ => {}
    }
}
