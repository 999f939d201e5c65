//! Compares a Redfish device with the resources of a real service. It uses only what a client sees.

mod client;
mod service;
mod switches;

use std::borrow::Cow;
use std::sync::Arc;

use fencelab_devices::{Credentials, DeviceSpec, RedfishFace};
use serde_json::{Value, json};

use self::client::RedfishClient;
use self::service::{ROOT, RecordedResources, ResourceSource, link, text};
use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{Identity, Lacking, Remark, Switching, Version};
use super::vendor;

/// The collections whose members come and go, or belong to a site.
const TRANSIENT_COLLECTIONS: [&str; 5] =
    ["/Sessions/", "/Accounts/", "/Entries/", "/Tasks/", "/Subscriptions/"];

/// Returns `None` if the device does not speak Redfish.
pub(super) fn compare(spec: &Arc<DeviceSpec>, recorded: &RecordedResources) -> Option<Comparison> {
    compare_with_logins(spec, recorded, &[])
}

/// Like [`compare`], with further addresses at which the recording has opened a session.
pub(super) fn compare_with_logins(
    spec: &Arc<DeviceSpec>,
    recorded: &RecordedResources,
    logins: &[&str],
) -> Option<Comparison> {
    let (index, _) = spec.endpoint::<RedfishFace>()?;
    let mut client = RedfishClient::new(spec, index);
    let mut comparison = Comparison::default();
    comparison.is_standard = true;
    compare_vendor(spec, recorded, &mut client, &mut comparison);
    if comparison.is_other_vendor {
        return Some(comparison);
    }
    let recorded = &*with_emulated_ids(recorded, &mut client);
    let switches = switches::compare(recorded, &mut client, &mut comparison);
    if switches > 0 {
        compare_entrances(recorded, logins, &mut client, &mut comparison);
        if switches != spec.plant.plugs.len() {
            comparison.plug_counts.insert(switches);
        }
    }
    compare_versions(recorded, &mut client, &mut comparison);
    find_lacking(recorded, &mut client, &mut comparison);
    Some(comparison)
}

fn compare_vendor(
    spec: &DeviceSpec,
    mut recorded: &RecordedResources,
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) {
    let names = recorded.vendors();
    let mut emulated_names = client.vendors();
    if vendor::is_name(&spec.vendor) {
        emulated_names.push(spec.vendor.clone());
    }
    let (Some(first), Some(emulated_first)) = (names.first(), emulated_names.first()) else {
        return comparison.add_note("the vendor, which the recording or the device does not name");
    };
    if names.iter().any(|name| emulated_names.iter().any(|other| vendor::is_same(name, other))) {
        comparison.add_agreement(Identity);
    } else {
        comparison.add_difference(Identity, None, "the vendor", first, emulated_first);
        comparison.is_other_vendor = true;
    }
}

/// Gives a system that is named after its serial number the name of the device's system at the same place.
fn with_emulated_ids<'a>(
    recorded: &'a RecordedResources,
    client: &mut RedfishClient,
) -> Cow<'a, RecordedResources> {
    let last_part = |address: &str| address.trim_end_matches('/').rsplit('/').next().map(str::to_owned);
    let mut source = recorded;
    let mut renamed = Cow::Borrowed(recorded);
    let emulated = client.members("Systems").unwrap_or_default();
    for (recorded_address, emulated_address) in
        source.members("Systems").unwrap_or_default().iter().zip(&emulated)
    {
        let (Some(system), Some(old), Some(new)) =
            (source.resource(recorded_address), last_part(recorded_address), last_part(emulated_address))
        else {
            continue;
        };
        let is_serial =
            |key: &&str| text(&system, key).is_some_and(|value| value.trim().eq_ignore_ascii_case(&old));
        if old == new
            || emulated.contains(recorded_address)
            || !["SerialNumber", "UUID"].iter().any(is_serial)
        {
            continue;
        }
        let rename = |text: &str| text.replace(&format!("/{old}"), &format!("/{new}"));
        let changed = renamed.iter().map(|(address, resource)| {
            let changed = serde_json::from_str(&rename(&resource.to_string()));
            (rename(address), changed.unwrap_or_else(|_| resource.clone()))
        });
        renamed = Cow::Owned(changed.collect());
    }
    renamed
}

/// Compares the links of the root that lead to a login and to the systems, and logs in.
fn compare_entrances(
    mut recorded: &RecordedResources,
    logins: &[&str],
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) {
    let root = recorded.resource(ROOT).unwrap_or_default();
    let emulated = client.get(ROOT).unwrap_or_default();
    for pointer in ["/Systems", "/SessionService", "/Links/Sessions"] {
        let Some(expected) = link(root.pointer(pointer)) else { continue };
        let actual = link(emulated.pointer(pointer)).unwrap_or("no link");
        // Clients follow these links as they are, and append nothing.
        let is_slash = expected != actual && expected.trim_end_matches('/') == actual.trim_end_matches('/');
        let subject = format!("the link {} in the service root", &pointer[1..]);
        comparison.compare(if is_slash { Remark } else { Switching }, None, &subject, expected, actual);
    }
    let Credentials { user, password, .. } = Credentials::default();
    for address in link(root.pointer("/Links/Sessions")).iter().chain(logins) {
        match client.post(address, &json!({"UserName": user, "Password": password})) {
            Some(200..300) => comparison.add_agreement(Switching),
            status => {
                let status =
                    status.map_or_else(|| "no answer".to_owned(), |status| format!("status {status}"));
                comparison.add_difference(Switching, None, "the login", format!("at {address}"), status);
            }
        }
    }
}

fn compare_versions(
    mut recorded: &RecordedResources,
    client: &mut RedfishClient,
    comparison: &mut Comparison,
) {
    let root = [recorded.resource(ROOT), client.get(ROOT)];
    let manager = [recorded.member_resources("Managers"), client.member_resources("Managers")];
    let manager = manager.map(|managers| managers.into_iter().next());
    // One controller serves many models of machines, and some name the machine as their product.
    let machines = recorded.member_resources("Systems");
    let is_machine = |name: &str| machines.iter().any(|system| text(system, "Model") == Some(name));
    for (name, pair, property) in [
        ("the root", &root, "RedfishVersion"),
        ("the root", &root, "Product"),
        ("the manager", &manager, "Model"),
        ("the manager", &manager, "FirmwareVersion"),
    ] {
        let [expected, actual] = pair.each_ref().map(|resource| text(resource.as_ref()?, property));
        if let (Some(expected), Some(actual)) = (expected.filter(|name| !is_machine(name)), actual) {
            comparison.compare(Version, None, &format!("{property} of {name}"), expected, actual);
        }
    }
}

/// Finds the resources that the device lacks, and the properties and actions that its main resources lack.
fn find_lacking(recorded: &RecordedResources, client: &mut RedfishClient, comparison: &mut Comparison) {
    for (address, resource) in recorded {
        if TRANSIENT_COLLECTIONS.iter().any(|part| address.contains(part)) {
            continue;
        }
        let parts: Vec<&str> = address.strip_prefix(ROOT).unwrap_or(address).split('/').skip(1).collect();
        let Some(emulated) = client.get(address) else {
            let subject = format!("resources below {ROOT}/{}", parts.first().unwrap_or(&""));
            comparison.add_difference(Lacking, None, &subject, address, "no such resource");
            continue;
        };
        comparison.add_agreement(Lacking);
        if !matches!(parts.as_slice(), [] | ["Systems" | "Managers" | "Chassis", _]) {
            continue;
        }
        let emulated_features = features(&emulated);
        let lacking: Vec<&str> =
            features(resource).into_iter().filter(|name| !emulated_features.contains(name)).collect();
        if !lacking.is_empty() {
            comparison.add_difference(
                Lacking,
                None,
                &format!("parts of {address}"),
                lacking.join(" "),
                "none of them",
            );
        }
    }
}

/// Returns the names of the actions and the properties of a resource.
fn features(resource: &Value) -> Vec<&str> {
    let objects =
        [resource.get("Actions"), Some(resource)].into_iter().flatten().filter_map(Value::as_object);
    let names = objects.flat_map(|object| object.keys().map(String::as_str));
    names.filter(|name| !name.contains('@') && !["Oem", "Actions"].contains(name)).collect()
}
