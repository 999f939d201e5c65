//! Builds the constant resources of a described Redfish service. The service fills in the changing parts for each request.

mod bios;
mod media;
mod outlets;
mod systems;

use serde_json::{Map, Value, json};

use super::actions::{self, CHASSIS_RESET, MANAGER_RESET, POWER_STATE, RESET_TYPE};
use super::address::{
    self, ACCOUNTS, CHASSIS, MANAGERS, ROLES, ROOT, ResourceTree, SESSION_SERVICE, TASKS, link,
};
use super::described::{PlugKind, RedfishFace, ResetType, ResetsIn};
use super::provisioning::DriveOwner;

/// The least number of characters of a new password.
pub(super) const PASSWORD_LENGTH: usize = 8;

/// The predefined roles and their privileges (DMTF DSP0266, 13.3).
pub(super) const ROLE_PRIVILEGES: [(&str, &[&str]); 3] = [
    (
        "Administrator",
        &["Login", "ConfigureManager", "ConfigureUsers", "ConfigureSelf", "ConfigureComponents"],
    ),
    ("Operator", &["Login", "ConfigureSelf", "ConfigureComponents"]),
    ("ReadOnly", &["Login", "ConfigureSelf"]),
];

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

fn links(uris: &[String]) -> Vec<Value> {
    uris.iter().map(|uri| link(uri)).collect()
}

fn names(resets: &[ResetType]) -> Vec<&'static str> {
    resets.iter().map(|reset| reset.name).collect()
}

/// Returns each resource with the address that it has.
pub(super) fn by_address(resources: Vec<Value>) -> impl Iterator<Item = (String, Value)> {
    resources
        .into_iter()
        .filter_map(|resource| Some((address::from_path(resource.get("@odata.id")?.as_str()?), resource)))
}

/// Builds all constant resources of a service that has no recorded ones.
pub(super) fn described(face: &RedfishFace) -> ResourceTree {
    let mut resources = vec![root(face)];
    add_chassis(face, &mut resources);
    add_manager(face, &mut resources);
    match face.plug_kind {
        PlugKind::System => systems::add(face, &mut resources),
        PlugKind::Outlet => outlets::add(face, &mut resources),
        PlugKind::Slot => add_slots(face, &mut resources),
    }
    resources.extend(logins(face, &face.sessions_at));
    let bios_registry = bios::add_registry_file(face, &mut resources);
    resources.extend(super::messages::resources(bios_registry));
    if face.has_tasks {
        let more =
            json!({"ServiceEnabled": true, "CompletedTaskOverWritePolicy": "Oldest", "Tasks": link(TASKS)});
        let kind = "TaskService.v1_2_0.TaskService";
        resources.push(resource(&format!("{ROOT}/TaskService"), kind, "TaskService", "Task Service", more));
    }
    add_more(face, &mut resources);
    if face.has_trailing_slashes {
        resources.iter_mut().for_each(add_slashes);
    }
    by_address(resources).collect()
}

/// Adds the further resources of a description.
fn add_more(face: &RedfishFace, resources: &mut Vec<Value>) {
    for (path, properties) in &face.provisioning.more {
        let uri = format!("{ROOT}/{path}");
        let id = address::last_segment(&uri);
        let mut added = json!({"@odata.id": uri, "Name": id});
        match properties.get("Members").and_then(Value::as_array) {
            Some(members) => added["Members@odata.count"] = members.len().into(),
            None => added["Id"] = id.into(),
        }
        join(&mut added, properties);
        resources.push(added);
    }
}

/// Ends every link in a value with a slash.
fn add_slashes(value: &mut Value) {
    match value {
        Value::String(uri) if uri.starts_with(ROOT) && !uri.ends_with('/') => uri.push('/'),
        Value::Array(items) => items.iter_mut().for_each(add_slashes),
        Value::Object(members) => members.values_mut().for_each(add_slashes),
        _ => {}
    }
}

/// Adds the properties of a description to a resource. Objects are joined, and any other value replaces the generated one.
fn join(resource: &mut Value, properties: &Map<String, Value>) {
    let Value::Object(resource) = resource else { return };
    for (name, value) in properties {
        match (resource.get_mut(name), value) {
            (Some(existing @ Value::Object(_)), Value::Object(more)) => join(existing, more),
            _ => drop(resource.insert(name.clone(), value.clone())),
        }
    }
}

fn root(face: &RedfishFace) -> Value {
    let more = json!({
        "RedfishVersion": "1.15.0",
        "UUID": null,
        "Vendor": face.identity.vendor,
        "Product": face.identity.model,
        "Links": {"Sessions": link(&face.sessions_at)},
    });
    let mut root =
        resource(&format!("{ROOT}/"), "ServiceRoot.v1_15_0.ServiceRoot", "RootService", "Root Service", more);
    let plugs = match face.plug_kind {
        PlugKind::System => Some("Systems"),
        PlugKind::Outlet => Some("PowerEquipment"),
        PlugKind::Slot => None,
    };
    for name in
        plugs.into_iter().chain(["Chassis", "Managers", "SessionService", "AccountService", "Registries"])
    {
        root[name] = link(&format!("{ROOT}/{name}"));
    }
    if face.has_tasks {
        root["Tasks"] = link(&format!("{ROOT}/TaskService"));
    }
    join(&mut root, &face.properties.root);
    if let Some(root) = root.as_object_mut() {
        root.retain(|name, _| !face.lacks.contains(name));
    }
    root
}

fn chassis_uri(face: &RedfishFace) -> String {
    format!("{CHASSIS}/{}", face.chassis)
}

fn manager_uri(face: &RedfishFace) -> String {
    format!("{MANAGERS}/{}", face.manager)
}

/// Returns the address of the resource that has the load of the chassis.
pub(super) fn meter(face: &RedfishFace) -> String {
    format!("{}/EnvironmentMetrics", chassis_uri(face))
}

/// Returns the addresses of the systems, outlets or slots if the plugs are of this kind.
fn plug_uris(face: &RedfishFace, kind: PlugKind) -> Vec<String> {
    if face.plug_kind != kind {
        return Vec::new();
    }
    face.systems.iter().map(|system| system.address.clone()).collect()
}

fn add_chassis(face: &RedfishFace, resources: &mut Vec<Value>) {
    let uri = chassis_uri(face);
    let slots = plug_uris(face, PlugKind::Slot);
    let kind = match face.plug_kind {
        PlugKind::System if face.systems.len() == 1 => "RackMount",
        PlugKind::System | PlugKind::Slot => "Enclosure",
        PlugKind::Outlet => "Other",
    };
    let more = json!({
        "ChassisType": kind,
        "Manufacturer": face.identity.vendor,
        "Model": face.identity.model,
        "Status": healthy(),
        "IndicatorLED": "Off",
        "LocationIndicatorActive": false,
        "Links": {
            "ComputerSystems": links(&plug_uris(face, PlugKind::System)),
            "Contains": links(&slots),
            "ManagedBy": [link(&manager_uri(face))],
        },
    });
    let mut chassis = resource(&uri, "Chassis.v1_23_0.Chassis", &face.chassis, "Chassis", more);
    if !face.chassis_resets.is_empty() {
        add_reset(&mut chassis, CHASSIS_RESET, &names(&face.chassis_resets), face.resets_in, resources);
    }
    join(&mut chassis, &face.properties.chassis);
    resources.extend([chassis, collection(CHASSIS, "Chassis", "Chassis", &[vec![uri], slots].concat())]);
}

fn add_slots(face: &RedfishFace, resources: &mut Vec<Value>) {
    for slot in &face.systems {
        let more = json!({
            "ChassisType": "Blade",
            "Manufacturer": face.identity.vendor,
            "Status": healthy(),
            "Links": {"ContainedBy": link(&chassis_uri(face)), "ManagedBy": [link(&manager_uri(face))]},
        });
        let mut slot = resource(&slot.address, "Chassis.v1_23_0.Chassis", &slot.id, &slot.id, more);
        add_reset(&mut slot, CHASSIS_RESET, &names(&face.resets), face.resets_in, resources);
        join(&mut slot, &face.properties.plug);
        slot[POWER_STATE] = "On".into();
        resources.push(slot);
    }
}

fn add_manager(face: &RedfishFace, resources: &mut Vec<Value>) {
    let uri = manager_uri(face);
    let more = json!({
        "ManagerType": "BMC",
        "FirmwareVersion": face.identity.firmware.as_deref().unwrap_or("1.0"),
        "UUID": null,
        "Status": healthy(),
        "Links": {
            "ManagerForServers": links(&plug_uris(face, PlugKind::System)),
            "ManagerForChassis": [link(&chassis_uri(face))],
        },
    });
    let mut manager = resource(&uri, "Manager.v1_18_0.Manager", &face.manager, "Manager", more);
    let resets: Vec<&str> = face.manager_resets.iter().map(String::as_str).collect();
    let place = if resets.is_empty() { ResetsIn::Nowhere } else { face.manager_resets_in };
    add_reset(&mut manager, MANAGER_RESET, &resets, place, resources);
    // Older clients look for virtual media only here, where it cannot tell several systems apart.
    let mut machines = face.systems.iter().filter(|system| system.plug.is_some());
    if let (PlugKind::System, Some(only), None) = (face.plug_kind, machines.next(), machines.next()) {
        let own = media::add(face, DriveOwner::Manager, &uri, resources);
        manager["VirtualMedia"] = own.unwrap_or_else(|| link(&media::collection_uri(&only.address)));
    }
    join(&mut manager, &face.properties.manager);
    resources.extend([manager, collection(MANAGERS, "Manager", "Managers", &[uri])]);
}

/// Gives a resource a reset, and adds its `ActionInfo` to `resources` if the values are listed there.
fn add_reset(resource: &mut Value, name: &str, values: &[&str], place: ResetsIn, resources: &mut Vec<Value>) {
    let uri = resource["@odata.id"].as_str().unwrap_or_default();
    let mut action = json!({"target": actions::usual_target(uri, name)});
    if matches!(place, ResetsIn::System | ResetsIn::Both) {
        action["ResetType@Redfish.AllowableValues"] = json!(values);
    }
    if matches!(place, ResetsIn::ActionInfo | ResetsIn::Both) {
        let info = format!("{uri}/ResetActionInfo");
        resources.push(action_info(&info, values));
        action["@Redfish.ActionInfo"] = info.into();
    }
    resource["Actions"] = json!({format!("#{name}"): action});
}

/// Builds the resource that lists the values of a reset.
pub(super) fn action_info(uri: &str, values: &[&str]) -> Value {
    let parameter =
        json!({"Name": RESET_TYPE, "Required": true, "DataType": "String", "AllowableValues": values});
    let more = json!({"Parameters": [parameter]});
    resource(uri, "ActionInfo.v1_3_0.ActionInfo", address::last_segment(uri), "Reset", more)
}

/// Builds the services for sessions and accounts, and the roles.
pub(super) fn logins(face: &RedfishFace, sessions: &str) -> Vec<Value> {
    let session_service = resource(
        SESSION_SERVICE,
        "SessionService.v1_1_8.SessionService",
        "SessionService",
        "Session Service",
        json!({"ServiceEnabled": true, "SessionTimeout": face.session_idle.as_secs(), "Sessions": link(sessions)}),
    );
    let account_service = resource(
        &format!("{ROOT}/AccountService"),
        "AccountService.v1_12_0.AccountService",
        "AccountService",
        "Account Service",
        json!({
            "ServiceEnabled": true,
            "MinPasswordLength": PASSWORD_LENGTH,
            "Accounts": link(ACCOUNTS),
            "Roles": link(ROLES),
        }),
    );
    let roles: Vec<String> = ROLE_PRIVILEGES.iter().map(|(role, _)| format!("{ROLES}/{role}")).collect();
    let mut resources = vec![session_service, account_service, collection(ROLES, "Role", "Roles", &roles)];
    for ((role, privileges), uri) in ROLE_PRIVILEGES.iter().zip(&roles) {
        let more = json!({"RoleId": role, "IsPredefined": true, "AssignedPrivileges": privileges});
        resources.push(resource(uri, "Role.v1_3_1.Role", role, role, more));
    }
    resources
}
