//! The constant resources of a Redfish service. The service fills in the changing parts for each request.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::protocol::redfish::described::{RedfishFace, RedfishSystem, ResetsIn};
use crate::spec::DeviceSpec;

/// The root of version 1 of the specification.
pub(super) const ROOT: &str = "/redfish/v1";
pub(super) const SESSIONS: &str = "/redfish/v1/SessionService/Sessions";
pub(super) const ACCOUNTS: &str = "/redfish/v1/AccountService/Accounts";
pub(super) const SUBSCRIPTIONS: &str = "/redfish/v1/EventService/Subscriptions";
pub(super) const TASKS: &str = "/redfish/v1/TaskService/Tasks";
pub(super) const ROLES: &str = "/redfish/v1/AccountService/Roles";

/// The predefined roles and their privileges (DMTF DSP0266, 13.3).
pub(super) const ROLE_PRIVILEGES: [(&str, &[&str]); 3] = [
    (
        "Administrator",
        &["Login", "ConfigureManager", "ConfigureUsers", "ConfigureSelf", "ConfigureComponents"],
    ),
    ("Operator", &["Login", "ConfigureSelf", "ConfigureComponents"]),
    ("ReadOnly", &["Login", "ConfigureSelf"]),
];

/// Redfish resources by URI, without trailing slashes.
pub(super) type ResourceTree = BTreeMap<String, Value>;

/// Returns the address of a system.
pub fn system(system: &RedfishSystem) -> String {
    format!("{ROOT}/Systems/{}", system.id)
}

pub(super) fn reset(system_uri: &str) -> String {
    format!("{system_uri}/Actions/ComputerSystem.Reset")
}

pub(super) fn link(uri: &str) -> Value {
    json!({"@odata.id": uri})
}

/// Builds a resource from its URI, its type with the schema version, its id, its name and further properties.
pub(super) fn resource(uri: &str, kind: &str, id: &str, name: &str, more: Value) -> Value {
    let mut resource = Map::new();
    resource.insert("@odata.id".to_owned(), uri.into());
    resource.insert("@odata.type".to_owned(), format!("#{kind}").into());
    resource.insert("Id".to_owned(), id.into());
    resource.insert("Name".to_owned(), name.into());
    if let Value::Object(more) = more {
        resource.extend(more);
    }
    resource.into()
}

/// Builds a collection of resources of this type.
pub(super) fn collection(uri: &str, kind: &str, name: &str, members: &[String]) -> Value {
    json!({
        "@odata.id": uri,
        "@odata.type": format!("#{kind}Collection.{kind}Collection"),
        "Name": name,
        "Members@odata.count": members.len(),
        "Members": members.iter().map(|member| link(member)).collect::<Vec<_>>(),
    })
}

/// Reduces a collection to one page, with a link to the next one (DMTF DSP0266, 9.6).
pub(super) fn page(collection: &mut Value, uri: &str, skip: usize, size: usize) {
    let Some(Value::Array(members)) = collection.get_mut("Members") else { return };
    members.drain(..skip.min(members.len()));
    if members.len() > size {
        members.truncate(size);
        collection["Members@odata.nextLink"] = format!("{uri}?skip={}", skip + size).into();
    }
}

fn healthy() -> Value {
    json!({"State": "Enabled", "Health": "OK"})
}

/// Builds all constant resources of a service.
pub(super) fn tree(face: &RedfishFace, device: &DeviceSpec, uuid: &str) -> ResourceTree {
    let chassis = format!("{ROOT}/Chassis/{}", face.chassis);
    let manager = format!("{ROOT}/Managers/{}", face.manager);
    let systems: Vec<String> = face.systems.iter().map(system).collect();
    let links = |uris: &[String]| uris.iter().map(|uri| link(uri)).collect::<Vec<_>>();
    let firmware = device.firmware.clone().unwrap_or_else(|| "1.0".to_owned());
    let mut all = vec![
        root(face, device, uuid),
        collection(&format!("{ROOT}/Systems"), "ComputerSystem", "Computer Systems", &systems),
        collection(&format!("{ROOT}/Chassis"), "Chassis", "Chassis", std::slice::from_ref(&chassis)),
        collection(&format!("{ROOT}/Managers"), "Manager", "Managers", std::slice::from_ref(&manager)),
        resource(
            &chassis,
            "Chassis.v1_23_0.Chassis",
            &face.chassis,
            "Chassis",
            json!({
                "ChassisType": if face.systems.len() > 1 { "Enclosure" } else { "RackMount" },
                "Manufacturer": device.vendor,
                "Model": device.model,
                "Status": healthy(),
                "Links": {"ComputerSystems": links(&systems), "ManagedBy": [link(&manager)]},
            }),
        ),
        resource(
            &manager,
            "Manager.v1_18_0.Manager",
            &face.manager,
            "Manager",
            json!({
                "ManagerType": "BMC",
                "FirmwareVersion": firmware,
                "Status": healthy(),
                "Links": {"ManagerForServers": links(&systems), "ManagerForChassis": [link(&chassis)]},
            }),
        ),
        resource(
            &format!("{ROOT}/SessionService"),
            "SessionService.v1_1_8.SessionService",
            "SessionService",
            "Session Service",
            json!({
                "ServiceEnabled": true,
                "SessionTimeout": face.session_idle.as_secs(),
                "Sessions": link(SESSIONS),
            }),
        ),
        resource(
            &format!("{ROOT}/AccountService"),
            "AccountService.v1_12_0.AccountService",
            "AccountService",
            "Account Service",
            json!({
                "ServiceEnabled": true,
                "MinPasswordLength": super::service::PASSWORD_LENGTH,
                "Accounts": link(ACCOUNTS),
                "Roles": link(ROLES),
            }),
        ),
    ];
    all.extend(super::messages::resources());
    if face.has_tasks {
        let more =
            json!({"ServiceEnabled": true, "CompletedTaskOverWritePolicy": "Oldest", "Tasks": link(TASKS)});
        all.push(resource(
            &format!("{ROOT}/TaskService"),
            "TaskService.v1_2_0.TaskService",
            "TaskService",
            "Task Service",
            more,
        ));
    }
    let roles: Vec<String> = ROLE_PRIVILEGES.iter().map(|(role, _)| format!("{ROLES}/{role}")).collect();
    all.push(collection(ROLES, "Role", "Roles", &roles));
    for ((role, privileges), uri) in ROLE_PRIVILEGES.iter().zip(&roles) {
        let more = json!({"RoleId": role, "IsPredefined": true, "AssignedPrivileges": privileges});
        all.push(resource(uri, "Role.v1_3_1.Role", role, role, more));
    }
    for (system, uri) in face.systems.iter().zip(&systems) {
        let made = json!({"Chassis": [link(&chassis)], "ManagedBy": [link(&manager)]});
        all.push(resource(
            uri,
            "ComputerSystem.v1_20_0.ComputerSystem",
            &system.id,
            "Computer System",
            json!({
                "SystemType": if system.plug.is_some() { "Physical" } else { "OS" },
                "Manufacturer": device.vendor,
                "Model": device.model,
                "Status": healthy(),
                "Links": made,
                "Actions": {"#ComputerSystem.Reset": action(face, uri)},
            }),
        ));
        if face.resets_in == ResetsIn::ActionInfo {
            let parameter = json!({
                "Name": "ResetType",
                "Required": true,
                "DataType": "String",
                "AllowableValues": resets(face),
            });
            let more = json!({"Parameters": [parameter]});
            let uri = format!("{uri}/ResetActionInfo");
            all.push(resource(&uri, "ActionInfo.v1_3_0.ActionInfo", "ResetActionInfo", "Reset", more));
        }
    }
    let address = |resource: &Value| resource.get("@odata.id")?.as_str().map(str::to_owned);
    let all = all
        .into_iter()
        .filter_map(|resource| Some((address(&resource)?.trim_end_matches('/').to_owned(), resource)));
    let mut tree = match &face.resources {
        Some(resources) => from_mockup(all, resources),
        None => all.collect(),
    };
    for uri in &systems {
        if let (Some(serial), Some(Value::Object(system))) = (&face.serial, tree.get_mut(uri)) {
            system.insert("SerialNumber".to_owned(), serial.as_str().into());
        }
    }
    if let Some(Value::Object(chassis)) = tree.get_mut(&chassis).filter(|_| face.chassis_power) {
        chassis.insert("PowerState".to_owned(), Value::Null);
    }
    if let Some(Value::Object(chassis)) = tree.get_mut(&chassis).filter(|_| face.chassis_load) {
        let uri = meter(face);
        chassis.insert("EnvironmentMetrics".to_owned(), link(&uri));
        let kind = "EnvironmentMetrics.v1_3_0.EnvironmentMetrics";
        let metrics = resource(&uri, kind, "EnvironmentMetrics", "Environment Metrics", Value::Null);
        tree.insert(uri, metrics);
    }
    tree
}

/// Returns the address of the resource that has the load of the chassis.
pub(super) fn meter(face: &RedfishFace) -> String {
    format!("{ROOT}/Chassis/{}/EnvironmentMetrics", face.chassis)
}

/// Returns the resources of a mockup. Only the accounts and sessions are generated, because the service has
/// to know them.
fn from_mockup(
    ours: impl Iterator<Item = (String, Value)>,
    resources: &BTreeMap<String, Value>,
) -> ResourceTree {
    let is_about_logins = |uri: &str| {
        ["/redfish/v1/SessionService", "/redfish/v1/AccountService"]
            .iter()
            .any(|service| uri.starts_with(service))
    };
    let is_live = |uri: &str| uri.starts_with(SESSIONS) || uri.starts_with(ACCOUNTS);
    let mut tree: ResourceTree = ours.filter(|(uri, _)| is_about_logins(uri)).collect();
    let theirs = resources.iter().filter(|(uri, _)| !is_live(uri));
    tree.extend(theirs.map(|(uri, resource)| (uri.trim_end_matches('/').to_owned(), resource.clone())));
    if let Some(root) = tree.get_mut(ROOT).and_then(Value::as_object_mut) {
        // Query parameters are not supported.
        root.shift_remove("ProtocolFeaturesSupported");
    }
    tree
}

/// Returns the indexes of the systems in a chassis.
pub(super) fn systems_in(face: &RedfishFace, chassis: &Value) -> Vec<usize> {
    let links = chassis.pointer("/Links/ComputerSystems").and_then(Value::as_array);
    let uris = links.into_iter().flatten().filter_map(|link| link.get("@odata.id")?.as_str());
    uris.filter_map(|uri| face.systems.iter().position(|known| system(known) == uri.trim_end_matches('/')))
        .collect()
}

fn resets(face: &RedfishFace) -> Vec<&str> {
    face.resets.iter().map(|reset| reset.name).collect()
}

fn action(face: &RedfishFace, system: &str) -> Value {
    let mut action = json!({"target": reset(system)});
    let (key, value) = match face.resets_in {
        ResetsIn::System => ("ResetType@Redfish.AllowableValues", json!(resets(face))),
        ResetsIn::ActionInfo => ("@Redfish.ActionInfo", format!("{system}/ResetActionInfo").into()),
        ResetsIn::Nowhere => return action,
    };
    if let Some(action) = action.as_object_mut() {
        action.insert(key.to_owned(), value);
    }
    action
}

fn root(face: &RedfishFace, device: &DeviceSpec, uuid: &str) -> Value {
    let mut root = resource(
        &format!("{ROOT}/"),
        "ServiceRoot.v1_15_0.ServiceRoot",
        "RootService",
        "Root Service",
        json!({
            "RedfishVersion": "1.15.0",
            "UUID": uuid,
            "Vendor": device.vendor,
            "Product": device.model,
            "Links": {"Sessions": link(SESSIONS)},
        }),
    );
    if let Some(root) = root.as_object_mut() {
        for name in ["Systems", "Chassis", "Managers", "SessionService", "AccountService", "Registries"] {
            root.insert(name.to_owned(), link(&format!("{ROOT}/{name}")));
        }
        root.extend(face.has_tasks.then(|| ("Tasks".to_owned(), link(&format!("{ROOT}/TaskService")))));
        root.retain(|name, _| !face.lacks.contains(name));
    }
    root
}

/// Returns the list of the resources below the root (OData 4, service document).
pub(super) fn service_document(tree: &ResourceTree) -> Value {
    let below = tree.get(ROOT).and_then(Value::as_object).into_iter().flatten();
    let links = below.filter_map(|(name, value)| Some((name.as_str(), value.get("@odata.id")?.as_str()?)));
    let root = format!("{ROOT}/");
    let all = std::iter::once(("Service", root.as_str())).chain(links);
    let value: Vec<Value> =
        all.map(|(name, url)| json!({"name": name, "kind": "Singleton", "url": url})).collect();
    json!({"@odata.context": format!("{ROOT}/$metadata"), "value": value})
}

/// Returns the types of the resources and the locations of their schemas (OData 4, metadata document).
pub(super) fn metadata(tree: &ResourceTree) -> String {
    let mut namespaces: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for kind in tree.values().filter_map(|resource| resource.get("@odata.type")?.as_str()) {
        let Some((namespace, _)) = kind.trim_start_matches('#').rsplit_once('.') else { continue };
        let schema = namespace.split('.').next().unwrap_or_default();
        let known = namespaces.entry(schema).or_default();
        if !known.contains(&namespace) {
            known.push(namespace);
        }
    }
    let mut text = String::from(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <edmx:Edmx xmlns:edmx=\"http://docs.oasis-open.org/odata/ns/edmx\" Version=\"4.0\">\n",
    );
    for (schema, namespaces) in &namespaces {
        text += &format!("  <edmx:Reference Uri=\"http://redfish.dmtf.org/schemas/v1/{schema}_v1.xml\">\n");
        for namespace in std::iter::once(schema).chain(namespaces.iter().filter(|name| *name != schema)) {
            text += &format!("    <edmx:Include Namespace=\"{namespace}\"/>\n");
        }
        text += "  </edmx:Reference>\n";
    }
    text += "  <edmx:DataServices>\n\
             \u{20}   <Schema xmlns=\"http://docs.oasis-open.org/odata/ns/edm\" Namespace=\"Service\">\n\
             \u{20}     <EntityContainer Name=\"Service\" Extends=\"ServiceRoot.v1_15_0.ServiceContainer\"/>\n\
             \u{20}   </Schema>\n  </edmx:DataServices>\n</edmx:Edmx>\n";
    text
}
