//! The boot override of a system. The plant holds what reaches the machine, and this module the words of the client.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::RedfishService;
use super::changes::{PatchOutcome, WrongValue, check_listed};
use crate::plant::{BootDevice, BootOverride, Plant};
use crate::protocol::redfish::address;
use crate::protocol::redfish::described::RedfishFace;
use crate::protocol::redfish::topology::is_system;

const ENABLED: &str = "BootSourceOverrideEnabled";
const TARGET: &str = "BootSourceOverrideTarget";
const MODE: &str = "BootSourceOverrideMode";

/// The targets that reach a machine. The first for each device is the schema's usual one.
const DEVICES: [(&str, BootDevice); 14] = [
    ("Pxe", BootDevice::Network),
    ("Hdd", BootDevice::Disk),
    ("Cd", BootDevice::Cd),
    ("Floppy", BootDevice::Floppy),
    ("BiosSetup", BootDevice::Setup),
    ("Diags", BootDevice::Diagnostics),
    ("UefiHttp", BootDevice::Network),
    ("Usb", BootDevice::Floppy),
    // These are Supermicro's.
    ("CD/DVD", BootDevice::Cd),
    ("UsbCd", BootDevice::Cd),
    ("UefiCd", BootDevice::Cd),
    ("UefiUsbCd", BootDevice::Cd),
    ("UefiHdd", BootDevice::Disk),
    ("FloppyRemovableMedia", BootDevice::Floppy),
];

/// The targets of a system that lists none (DMTF DSP0268, ComputerSystem, `BootSource`).
const USUAL_TARGETS: [&str; 9] =
    ["None", "Pxe", "Hdd", "Cd", "Floppy", "BiosSetup", "Diags", "UefiHttp", "Usb"];

/// An override as Redfish spells it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct BootChoice {
    enabled: String,
    target: String,
    /// This is `None` on a system that has only one mode.
    mode: Option<String>,
}

impl BootChoice {
    fn shown_in(system: &Value) -> Self {
        let text = |name: &str| system.get("Boot")?.get(name)?.as_str().map(str::to_owned);
        Self {
            enabled: text(ENABLED).unwrap_or_else(|| "Disabled".to_owned()),
            target: text(TARGET).unwrap_or_else(|| "None".to_owned()),
            mode: text(MODE),
        }
    }

    fn for_plant(&self) -> Option<BootOverride> {
        let (_, device) = DEVICES.iter().find(|(target, _)| *target == self.target)?;
        (self.enabled != "Disabled").then(|| BootOverride {
            device: *device,
            is_persistent: self.enabled == "Continuous",
            is_uefi: self.mode.as_deref() == Some("UEFI") || self.target.starts_with("Uefi"),
        })
    }

    /// Returns the choice after the plant has got another override, or has used it up.
    fn replaced_by(self, boot: Option<BootOverride>) -> Self {
        let Some(boot) = boot else {
            return Self { enabled: "Disabled".to_owned(), target: "None".to_owned(), mode: self.mode };
        };
        let target =
            DEVICES.iter().find(|(_, device)| *device == boot.device).map_or("None", |(target, _)| target);
        Self {
            enabled: if boot.is_persistent { "Continuous" } else { "Once" }.to_owned(),
            target: target.to_owned(),
            mode: self.mode.map(|_| if boot.is_uefi { "UEFI" } else { "Legacy" }.to_owned()),
        }
    }
}

/// A choice, and the state of the plant just after it was made.
#[derive(Clone, Debug)]
struct StoredChoice {
    choice: BootChoice,
    in_plant: Option<BootOverride>,
    last_start: Option<Duration>,
}

/// The last choice for each plug.
#[derive(Debug, Default)]
pub(super) struct BootStore(BTreeMap<usize, StoredChoice>);

impl BootStore {
    pub(super) fn choose(&mut self, plug: usize, choice: BootChoice, plant: &mut Plant) {
        let in_plant = choice.for_plant();
        plant.set_boot_override(plug, in_plant);
        self.0.insert(plug, StoredChoice { choice, in_plant, last_start: plant.last_start(plug) });
    }

    /// Writes the current override into a system, or into its pending settings.
    ///
    /// The client's last choice, or else the recorded one, is shown as it was spelt for as long as the plant
    /// agrees with it. Pending settings get only the properties that they have already.
    pub(super) fn show(
        &self,
        face: &RedfishFace,
        plug: usize,
        resource: &mut Value,
        is_settings: bool,
        plant: &Plant,
    ) {
        let recorded = BootChoice::shown_in(resource);
        let stored = self.0.get(&plug).cloned();
        let StoredChoice { mut choice, in_plant, last_start: start_at_choice } =
            stored.unwrap_or_else(|| StoredChoice {
                choice: recorded.clone(),
                in_plant: face.first_boot_override(plug),
                last_start: None,
            });
        let current = plant.boot_override(plug);
        // A choice such as an unknown target has no override in the plant, so only a later start shows that
        // it is used up.
        let is_used_up =
            current.is_none() && choice.enabled == "Once" && plant.last_start(plug) != start_at_choice;
        if current != in_plant || is_used_up {
            choice = choice.replaced_by(current);
        }
        if choice == recorded {
            return;
        }

        let Some(resource) = resource.as_object_mut() else { return };
        let Value::Object(boot) = resource.entry("Boot").or_insert_with(|| json!({})) else { return };
        for (name, value) in
            [(ENABLED, Some(choice.enabled)), (TARGET, Some(choice.target)), (MODE, choice.mode)]
        {
            if let Some(value) = value
                && (!is_settings || boot.contains_key(name))
            {
                boot.insert(name.to_owned(), value.into());
            }
        }
    }
}

/// Checks the `Boot` of a `PATCH` against the current `system`. Returns the new override if it names any part of one, and
/// writes its other properties into `stored`. With `target_enables`, a target alone is an override for one start.
pub(super) fn change(
    system: &Value,
    stored: &mut Value,
    wanted: &Value,
    target_enables: bool,
    outcome: &mut PatchOutcome,
) -> Result<Option<BootChoice>, WrongValue> {
    let wanted = wanted.as_object().ok_or_else(|| WrongValue::wrong_type("Boot"))?;
    let mut choice = BootChoice::shown_in(system);
    for (name, value) in wanted.iter().filter(|(name, _)| !name.contains('@')) {
        let listed = |usual: &[&str]| {
            let checked = check_listed(&system["Boot"], name, value, usual);
            checked.map(|()| value.as_str().unwrap_or_default().to_owned())
        };
        match (name.as_str(), stored.get_mut("Boot").and_then(|boot| boot.get_mut(name))) {
            (ENABLED, _) => choice.enabled = listed(&["Disabled", "Once", "Continuous"])?,
            (TARGET, _) => choice.target = listed(&USUAL_TARGETS)?,
            (MODE, _) => choice.mode = Some(listed(&["Legacy", "UEFI"])?),
            ("BootOrder", Some(stored_value))
                if value.as_array().is_some_and(|all| all.iter().all(Value::is_string)) =>
            {
                stored_value.clone_from(value);
            }
            ("BootNext" | "HttpBootUri" | "UefiTargetBootSourceOverride", Some(stored_value))
                if value.is_string() || value.is_null() =>
            {
                stored_value.clone_from(value);
            }
            ("BootOrder" | "BootNext" | "HttpBootUri" | "UefiTargetBootSourceOverride", Some(_)) => {
                return Err(WrongValue::wrong_type(name));
            }
            _ => {
                outcome.read_only.push(format!("Boot/{name}"));
                continue;
            }
        }
        outcome.written += 1;
    }
    if target_enables && wanted.contains_key(TARGET) && !wanted.contains_key(ENABLED) {
        if choice.target == "None" {
            choice.enabled = "Disabled".to_owned();
        } else if choice.enabled == "Disabled" {
            choice.enabled = "Once".to_owned();
        }
    }
    Ok([ENABLED, TARGET, MODE].iter().any(|name| wanted.contains_key(*name)).then_some(choice))
}

impl RedfishFace {
    /// Returns the override that the system at a plug was recorded or described with.
    pub(in crate::protocol::redfish) fn first_boot_override(&self, plug: usize) -> Option<BootOverride> {
        let content = self.content();
        BootChoice::shown_in(content.tree.get(content.systems.get(plug)?)?).for_plant()
    }
}

impl RedfishService {
    /// Sets the override of a plug, as a vendor's own property does.
    pub(super) fn boot_from(&mut self, plug: usize, target: &str, is_once: bool, plant: &mut Plant) {
        let system = self.face.content().systems.get(plug).and_then(|uri| self.current(uri, plant));
        let enabled = match (target, is_once) {
            ("None", _) => "Disabled",
            (_, true) => "Once",
            (_, false) => "Continuous",
        };
        let mode = BootChoice::shown_in(&system.unwrap_or_default()).mode;
        self.boots.choose(
            plug,
            BootChoice { enabled: enabled.to_owned(), target: target.to_owned(), mode },
            plant,
        );
    }

    /// Returns the plug that a part such as a drive or a BIOS belongs to: that of the system around it, or else the only one.
    pub(super) fn owning_plug(&self, path: &str) -> Option<usize> {
        let systems = self.face.systems.iter().zip(&self.face.content().systems);
        let plugs = Vec::from_iter(systems.filter_map(|(system, uri)| Some((system.plug?, uri))));
        if let [(only, _)] = plugs[..] {
            return Some(only);
        }
        plugs.into_iter().find(|(_, uri)| address::below(path, uri).is_some()).map(|(plug, _)| plug)
    }

    /// Returns the plug whose boot override the resource at an address has.
    pub(super) fn boot_plug(&self, path: &str) -> Option<usize> {
        let content = self.face.content();
        let system = content.systems.iter().position(|system| system == path);
        let plug =
            content.routes.settings.get(path).copied().or_else(|| self.face.systems.get(system?)?.plug)?;
        let system_uri = content.systems.get(plug)?;
        is_system(system_uri, content.tree.get(system_uri)?).then_some(plug)
    }
}
