//! Builds the systems of a described service, with the inventory and the virtual media that provisioning tools ask for.

use serde_json::{Value, json};

use super::{add_reset, bios, chassis_uri, collection, healthy, join, manager_uri, media, names, resource};
use crate::protocol::redfish::actions::{POWER_STATE, SYSTEM_RESET};
use crate::protocol::redfish::address::{SYSTEMS, link};
use crate::protocol::redfish::described::{RedfishFace, RedfishSystem};
use crate::protocol::redfish::provisioning::DriveOwner;

const SYSTEM: &str = "ComputerSystem.v1_20_0.ComputerSystem";

/// The size of every machine. The emulator does not know the real one.
const THREADS: u32 = 2;
const MEMORY_GIB: u32 = 4;

/// Adds the systems and their collection.
pub(super) fn add(face: &RedfishFace, resources: &mut Vec<Value>) {
    let mut members = Vec::new();
    for system in &face.systems {
        let mut shown = bare_system(face, &system.address, &system.id);
        add_reset(&mut shown, SYSTEM_RESET, &names(&face.resets), face.resets_in, resources);
        if system.plug.is_some() {
            join(&mut shown, machine(system, resources).as_object().unwrap_or(&serde_json::Map::new()));
            if let Some(drives) = media::add(face, DriveOwner::System, &system.address, resources) {
                shown["VirtualMedia"] = drives;
            }
            if let Some(bios) = bios::add(face, &system.address, resources) {
                shown["Bios"] = bios;
            }
            join(&mut shown, &face.properties.plug);
        } else {
            shown["SystemType"] = "OS".into();
        }
        shown[POWER_STATE] = if system.plug.is_some() { "On" } else { "Off" }.into();
        resources.push(shown);
        members.push(system.address.clone());
    }
    for id in &face.boards {
        let uri = format!("{SYSTEMS}/{id}");
        let mut board = bare_system(face, &uri, id);
        board[POWER_STATE] = "On".into();
        resources.push(board);
        members.push(uri);
    }
    resources.push(collection(SYSTEMS, "ComputerSystem", "Computer Systems", &members));
}

fn bare_system(face: &RedfishFace, uri: &str, id: &str) -> Value {
    let more = json!({
        "SystemType": "Physical",
        "Manufacturer": face.identity.vendor,
        "Model": face.identity.model,
        "UUID": null,
        "Status": healthy(),
        "Links": {"Chassis": [link(&chassis_uri(face))], "ManagedBy": [link(&manager_uri(face))]},
    });
    resource(uri, SYSTEM, id, "Computer System", more)
}

/// Returns the properties that only a machine has, and adds its parts to `resources`.
fn machine(system: &RedfishSystem, resources: &mut Vec<Value>) -> Value {
    let mut add_part = |list: String, kind: &str, id: &str, more: Value| {
        let uri = format!("{list}/{id}");
        let schema = kind.split('.').next().unwrap_or_default();
        resources.push(resource(&uri, kind, id, schema, more));
        resources.push(collection(&list, schema, schema, &[uri]));
        link(&list)
    };
    let interfaces = add_part(
        format!("{}/EthernetInterfaces", system.address),
        "EthernetInterface.v1_10_0.EthernetInterface",
        "1",
        json!({"MACAddress": null, "PermanentMACAddress": null, "InterfaceEnabled": true, "Status": healthy()}),
    );
    let processors = add_part(
        format!("{}/Processors", system.address),
        "Processor.v1_18_0.Processor",
        "1",
        json!({
            "ProcessorType": "CPU", "ProcessorArchitecture": "x86", "InstructionSet": "x86-64",
            "TotalCores": THREADS, "TotalThreads": THREADS, "Status": healthy(),
        }),
    );
    json!({
        "Boot": {
            "BootSourceOverrideEnabled": "Disabled",
            "BootSourceOverrideTarget": "None",
            "BootSourceOverrideTarget@Redfish.AllowableValues": ["None", "Pxe", "Hdd", "Cd", "Floppy", "BiosSetup"],
            "BootSourceOverrideMode": "UEFI",
            "BootSourceOverrideMode@Redfish.AllowableValues": ["Legacy", "UEFI"],
        },
        "IndicatorLED": "Off",
        "LocationIndicatorActive": false,
        "ProcessorSummary": {"Count": 1, "LogicalProcessorCount": THREADS},
        "MemorySummary": {"TotalSystemMemoryGiB": MEMORY_GIB},
        "EthernetInterfaces": interfaces,
        "Processors": processors,
    })
}
