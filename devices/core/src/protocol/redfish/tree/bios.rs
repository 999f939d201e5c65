//! Builds the BIOS of a system, its pending settings, and the registry of its attributes.

use serde_json::{Map, Value, json};

use super::resource;
use crate::protocol::redfish::address::{ROOT, link};
use crate::protocol::redfish::described::RedfishFace;

const BIOS: &str = "Bios.v1_2_0.Bios";

fn registry_uri(system: &str) -> String {
    format!("{system}/Bios/BiosRegistry")
}

/// Adds the BIOS of the system at an address, and returns the link to it if the description has one.
pub(super) fn add(face: &RedfishFace, system: &str, resources: &mut Vec<Value>) -> Option<Value> {
    let bios = face.provisioning.bios.as_ref()?;
    let uri = format!("{system}/Bios");
    let settings = format!("{uri}/{}", bios.settings);
    let values: Map<String, Value> = bios
        .attributes
        .iter()
        .map(|(name, value)| (name.clone(), value.get(0).unwrap_or(value).clone()))
        .collect();
    let entries = Vec::from_iter(bios.attributes.iter().map(|(name, value)| registry_entry(name, value)));

    let current = json!({
        "AttributeRegistry": bios.registry,
        "Attributes": values,
        "@Redfish.Settings": {
            "@odata.type": "#Settings.v1_3_3.Settings",
            "SettingsObject": link(&settings),
            "SupportedApplyTimes": ["OnReset"],
        },
    });
    let pending = json!({"AttributeRegistry": bios.registry, "Attributes": {}});
    let registry = json!({
        "Language": "en", "OwningEntity": face.identity.vendor, "RegistryVersion": "1.0.0",
        "RegistryEntries": {"Attributes": entries, "Dependencies": []},
    });
    let kind = "AttributeRegistry.v1_3_6.AttributeRegistry";
    resources.extend([
        resource(&uri, BIOS, "Bios", "BIOS", current),
        resource(&settings, BIOS, &bios.settings, "Pending BIOS Settings", pending),
        resource(&registry_uri(system), kind, &bios.registry, "BIOS Attributes", registry),
    ]);
    Some(link(&uri))
}

fn registry_entry(name: &str, value: &Value) -> Value {
    let kind = match value {
        Value::Array(_) => "Enumeration",
        Value::Bool(_) => "Boolean",
        Value::Number(_) => "Integer",
        _ => "String",
    };
    let mut entry = json!({"AttributeName": name, "DisplayName": name, "Type": kind, "ReadOnly": false});
    if let Value::Array(values) = value {
        entry["Value"] =
            values.iter().map(|value| json!({"ValueName": value, "ValueDisplayName": value})).collect();
    }
    entry
}

/// Adds the resource by which clients find the registry, and returns its address. All systems have the same attributes.
pub(super) fn add_registry_file(face: &RedfishFace, resources: &mut Vec<Value>) -> Option<String> {
    let id = &face.provisioning.bios.as_ref()?.registry;
    let location = json!({"Language": "en", "Uri": registry_uri(&face.systems.first()?.address)});
    let uri = format!("{ROOT}/Registries/{id}");
    let more = json!({"Registry": id, "Languages": ["en"], "Location": [location]});
    resources.push(resource(
        &uri,
        "MessageRegistryFile.v1_1_3.MessageRegistryFile",
        id,
        "BIOS Attributes",
        more,
    ));
    Some(uri)
}
