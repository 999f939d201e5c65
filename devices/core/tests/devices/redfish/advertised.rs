//! Tests that a service does what its resources advertise, whether they are recorded or generated.

use fencelab_devices::classifier::RequestIntent;
use fencelab_devices::{DeviceLogin, PowerCommand, RedfishResources};

use super::*;

const ROOT: &str = "/redfish/v1";

fn link(path: &str) -> Value {
    json!({"@odata.id": format!("{ROOT}/{path}")})
}

/// Returns the actions of a resource that has one, with these values of `ResetType`.
fn reset(name: &str, target: &str, values: &[&str]) -> Value {
    json!({format!("#{name}"): {"target": format!("{ROOT}/{target}"), "ResetType@Redfish.AllowableValues": values}})
}

fn system(id: &str, values: &[&str]) -> (String, &'static str, Value) {
    let actions =
        reset("ComputerSystem.Reset", &format!("Systems/{id}/Actions/ComputerSystem.Reset"), values);
    (format!("Systems/{id}"), "ComputerSystem", json!({"PowerState": "On", "Actions": actions}))
}

fn chassis(id: &str, mut properties: Value) -> (String, &'static str, Value) {
    properties["Actions"] =
        reset("Chassis.Reset", &format!("Chassis/{id}/Actions/Chassis.Reset"), &["On", "ForceOff"]);
    (format!("Chassis/{id}"), "Chassis", properties)
}

/// Returns an outlet or a group whose target is not below `Actions`, as in DMTF's mockups.
fn switched(path: &str, schema: &'static str, links: Value) -> (String, &'static str, Value) {
    let path = format!("PowerEquipment/RackPDUs/{path}");
    let actions = json!({format!("#{schema}.PowerControl"): {"target": format!("{ROOT}/{path}/Switch")}});
    (
        path,
        schema,
        json!({"PowerState": "On", "PowerWatts": {"Reading": 7.5}, "Actions": actions, "Links": links}),
    )
}

/// Returns a recording of resources, each with its path below the root, its schema and its properties.
fn recording(resources: Vec<(String, &str, Value)>) -> RedfishResources {
    let resources = resources.into_iter().map(|(path, schema, mut resource)| {
        let address = format!("{ROOT}/{path}");
        resource["@odata.id"] = address.as_str().into();
        resource["@odata.type"] = format!("#{schema}.v1_0_0.{schema}").into();
        (address.trim_end_matches('/').to_owned(), resource)
    });
    RedfishResources::new(resources.collect()).unwrap()
}

/// Returns the description of a recording, with these further keys in `[face.redfish]`.
fn imported(recording: &RedfishResources, keys: &str) -> Arc<DeviceSpec> {
    let folder = tempfile::tempdir().unwrap();
    let head = "format = '1.0'\n[device]\nvendor = 'v'\nmodel = 'm'\nprovenance = { kind = 'imported', from = ['a test'] }";
    std::fs::write(folder.path().join("device.toml"), format!("{head}{}{keys}", recording.tables())).unwrap();
    std::fs::write(folder.path().join(RedfishResources::FILE), recording.file()).unwrap();
    DeviceSpec::load(folder.path()).unwrap()
}

fn intent(spec: &DeviceSpec, method: &str, target: &str, body: &str) -> RequestIntent {
    let mut classifier = Arc::clone(&spec.faces[0]).classifier(&spec.plant, &DeviceLogin::default()).unwrap();
    let request =
        format!("{method} {target} HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    classifier.requests(request.as_bytes()).remove(0).intent
}

#[test]
fn what_is_no_plug_follows_its_machine_or_keeps_the_recorded_power() {
    let other = |path: &str, schema, properties: Value| (path.to_owned(), schema, properties);
    let mut host = system("Host", &["ForceOff"]);
    host.2["Links"] = json!({"Chassis": [link("Chassis/Own"), link("Chassis/Rack")]});
    host.2["@odata.etag"] = "W/\"1\"".into();
    let recording = recording(vec![
        host,
        other("Systems/Board", "ComputerSystem", json!({"PowerState": "On"})),
        other("Systems/Guest", "ComputerSystem", json!({"PowerState": "Off"})),
        other("Chassis/Own", "Chassis", json!({"PowerState": "On"})),
        other("Chassis/Rack", "Chassis", json!({"PowerState": null})),
    ]);
    // Earlier versions of `import` wrote these keys.
    for keys in ["", "resets = ['ForceOff']\nother-systems = ['Board', 'Guest']"] {
        let mut service = RedfishClient::from_spec(imported(&recording, keys));
        let powers = |service: &mut RedfishClient| -> Value {
            let paths = ["Systems/Board", "Systems/Guest", "Chassis/Own", "Chassis/Rack"];
            paths.iter().map(|path| service.get(&format!("{ROOT}/{path}")).2["PowerState"].clone()).collect()
        };
        let known = format!("{LOGIN}If-None-Match: W/\"1\"\r\n");
        assert_eq!(powers(&mut service), json!(["On", "Off", "On", null]));
        assert_eq!(service.ask("GET", &format!("{SYSTEMS}/Host"), &known, "").0, 304);
        assert_eq!(service.reset("Host", "ForceOff"), 204);
        assert_eq!(powers(&mut service), json!(["Off", "Off", "Off", null]));
        assert_eq!(service.ask("GET", &format!("{SYSTEMS}/Host"), &known, "").0, 200);
    }
}

#[test]
fn logins_and_orders_follow_the_recorded_links() {
    let mut first = system("1", &[]);
    first.2["Actions"]["#ComputerSystem.Reset"] = json!({"target": "https://bmc/redfish/v1/Power/One/", "@Redfish.ActionInfo": format!("{ROOT}/Info/")});
    let info = json!({"Parameters": [{"Name": "ResetType", "AllowableValues": ["On", "Off"]}]});
    let spec = imported(
        &recording(vec![
            (String::new(), "ServiceRoot", json!({"Links": {"Sessions": link("Own/Sessions/")}})),
            ("Info".to_owned(), "ActionInfo", info),
            first,
            system("2", &["ForceOff"]),
        ]),
        "",
    );
    let mut service = RedfishClient::from_spec(Arc::clone(&spec));
    let sessions = format!("{ROOT}/Own/Sessions/");
    let (status, _, session) = service.post(&sessions, json!({"UserName": "lab", "Password": "fencelab"}));
    assert_eq!((status, &session["@odata.id"]), (201, &json!(format!("{sessions}1"))));
    assert_eq!(service.get(&sessions).2["Members@odata.count"], 1);
    assert_eq!(service.ask("DELETE", &format!("{sessions}1/"), LOGIN, "").0, 204);
    assert!(matches!(intent(&spec, "POST", &sessions, "{}"), RequestIntent::Harmless(_)));

    let target = format!("{ROOT}/Power/One");
    assert_eq!(
        service.post(&target, json!({"ResetType": "ForceOff"})).0,
        400,
        "only the other system lists it"
    );
    assert_eq!(service.post(&target, json!({"ResetType": "Off"})).0, 204);
    assert_eq!(service.settle(), ["1"]);
    assert_eq!(service.get("/redfish/v1/systems/1/").2["PowerState"], "Off");
    let order = intent(&spec, "POST", &target, r#"{"ResetType":"Off"}"#);
    assert_eq!(order, RequestIntent::Orders(vec![(0, PowerCommand::SoftOff)]));
    assert_eq!(intent(&spec, "GET", &target, ""), RequestIntent::Unknown);
}

#[test]
fn a_wrong_link_never_switches_another_system() {
    let mut first = system("1", &["ForceOff"]);
    first.2["Actions"] = system("2", &["ForceOff"]).2["Actions"].clone();
    let recording = recording(vec![first, system("2", &["ForceOff"])]);
    assert!(recording.warnings().concat().contains("belongs to another resource"));
    let mut service = RedfishClient::from_spec(imported(&recording, ""));
    assert_eq!(service.reset("2", "ForceOff"), 204);
    assert_eq!(service.settle(), ["2"]);
}

#[test]
fn what_cannot_be_played_is_named_and_refused() {
    let mut host = system("1", &["On", "Suspend"]);
    host.2["Actions"]["Oem"] = reset("Maker.Wipe", "Systems/1/Wipe", &[]);
    let button = json!({"target": format!("{SYSTEMS}/1/Button"), "PushType@Redfish.AllowableValues": ["PressAndHold"]});
    host.2["Oem"] = json!({"Hpe": {"Actions": {"#HpeComputerSystemExt.PowerButton": button}}});
    let pending = ("Systems/1/Pending".to_owned(), "ComputerSystem", host.2.clone());
    let recording = recording(vec![host, pending]);
    assert_eq!(recording.machines().collect::<Vec<_>>(), ["1"]);
    assert_eq!(
        recording.warnings(),
        [
            "these are listed but cannot be emulated, and get an error: ComputerSystem.Reset with Suspend, Maker.Wipe"
        ]
    );
    let spec = imported(&recording, "");
    let mut service = RedfishClient::from_spec(Arc::clone(&spec));
    for target in ["Wipe", "Actions/ComputerSystem.Reset"].map(|rest| format!("{SYSTEMS}/1/{rest}")) {
        let (status, _, body) = service.post(&target, json!({"ResetType": "Suspend"}));
        assert_eq!((status, &body["error"]["code"]), (400, &json!("Base.1.18.ActionNotSupported")));
        assert_eq!(intent(&spec, "POST", &target, r#"{"ResetType":"Suspend"}"#), RequestIntent::Unknown);
    }
    assert_eq!(service.post(&format!("{SYSTEMS}/1/Button"), json!({"PushType": "PressAndHold"})).0, 204);
    assert_eq!(service.settle(), ["1"]);
}

#[test]
fn a_partial_system_gets_what_a_client_needs_and_the_import_says_so() {
    let actions = json!({"#ComputerSystem.Reset": {"@Redfish.ActionInfo": format!("{SYSTEMS}/1/Info")}});
    let recording = recording(vec![("Systems/1".to_owned(), "ComputerSystem", json!({"Actions": actions}))]);
    let warnings = recording.warnings().concat();
    for part in ["PowerState of 1 is missing", "lists no reset types", "the target of", "Systems/1/Info"] {
        assert!(warnings.contains(part), "{part}: {warnings}");
    }
    let mut service = RedfishClient::from_spec(imported(&recording, ""));
    assert_eq!(service.get(&format!("{SYSTEMS}/1/Info")).0, 200);
    let system = service.get(&format!("{SYSTEMS}/1")).2;
    let target = system["Actions"]["#ComputerSystem.Reset"]["target"].as_str().unwrap();
    assert_eq!(service.post(target, json!({"ResetType": "ForceOff"})).0, 204);
    assert_eq!(service.power("1"), "Off");
}

#[test]
fn outlets_are_plugs_and_groups_switch_theirs() {
    let outlet = |path: &str| switched(path, "Outlet", json!({}));
    let members =
        ["1/Outlets/9", "1/Outlets/10"].map(|path| link(&format!("PowerEquipment/RackPDUs/{path}")));
    let group = switched("1/OutletGroups/G", "OutletGroup", json!({"Outlets": members}));
    let recording =
        recording(vec![outlet("1/Outlets/9"), outlet("1/Outlets/10"), outlet("2/Outlets/9"), group]);
    assert_eq!(recording.machines().collect::<Vec<_>>(), ["1-9", "1-10", "2-9"]);
    let spec = imported(&recording, "");
    let mut service = RedfishClient::from_spec(Arc::clone(&spec));
    let at = |path: &str| format!("{ROOT}/PowerEquipment/RackPDUs/{path}");
    assert_eq!(service.get(&at("2/Outlets/9")).2["PowerWatts"]["Reading"], 7.5);
    assert_eq!(service.post(&at("2/Outlets/9/Switch"), json!({"PowerState": "Off"})).0, 204);
    assert_eq!(service.settle(), ["2-9"]);
    assert_eq!(service.get(&at("2/Outlets/9")).2["PowerWatts"]["Reading"], 0);
    assert_eq!(service.post(&at("2/Outlets/9/Switch"), json!({"PowerState": "PowerCycle"})).0, 204);
    assert_eq!(service.post(&at("1/OutletGroups/G/Switch"), json!({"PowerState": "Off"})).0, 204);
    assert_eq!(service.settle(), ["1-9", "1-10"]);
    assert_eq!(service.get(&at("1/OutletGroups/G")).2["PowerState"], "Off");

    let order = |path: &str, body: &str| intent(&spec, "POST", &at(path), body);
    let off = |plugs: &[usize]| {
        RequestIntent::Orders(plugs.iter().map(|plug| (*plug, PowerCommand::Off)).collect())
    };
    assert_eq!(order("1/Outlets/10/Switch", r#"{"PowerState":"Off"}"#), off(&[1]));
    assert_eq!(order("1/OutletGroups/G/Switch", r#"{"PowerState":"Off"}"#), off(&[0, 1, 2]));
    for body in [r#"{"PowerState":"Off","ResetType":"Off"}"#, r#"{"PowerState":"Off","Outlet":2}"#, "{}"] {
        assert_eq!(order("1/Outlets/10/Switch", body), RequestIntent::Unknown, "{body}");
    }
}

#[test]
fn a_chassis_is_a_slot_only_if_it_holds_no_other_plug() {
    let blade = |id: &str| chassis(id, json!({"ChassisType": "Blade", "PowerState": "On"}));
    let enclosure = || chassis("Box", json!({"ChassisType": "Enclosure"}));
    let housing = chassis("Own", json!({"ChassisType": "RackMount"}));
    let mut housed = system("1", &["On"]);
    housed.2["Links"] = json!({"Chassis": [link("Chassis/A")]});
    for (resources, plugs, target, off) in [
        (vec![blade("A"), blade("B"), enclosure()], "A B", "B", "B"),
        (vec![blade("A"), blade("B"), enclosure()], "A B", "Box", "A B"),
        (vec![enclosure()], "Box", "Box", "Box"),
        (vec![system("1", &["On"]), housing], "1", "Own", "1"),
        (vec![housed, blade("A"), blade("B")], "1 B", "A", "1"),
    ] {
        let recording = recording(resources);
        assert_eq!(recording.machines().collect::<Vec<_>>().join(" "), plugs);
        let mut service = RedfishClient::from_spec(imported(&recording, ""));
        let target = format!("{ROOT}/Chassis/{target}/Actions/Chassis.Reset");
        assert_eq!(service.post(&target, json!({"ResetType": "ForceOff"})).0, 204);
        assert_eq!(service.settle().join(" "), off, "{target}");
    }
}

#[test]
fn rules_faults_and_claims_apply_to_outlets() {
    let mut service = RedfishClient::with(
        "plugs-are = 'outlets'\ngroups = [{ id = 'G', plugs = [1, 2] }]\n\
         rule = [{ on = { request = 'off', plug = 2 }, answer = { status = 409 }, source = 'a test' }]",
    );
    let pdu = format!("{ROOT}/PowerEquipment/RackPDUs/1");
    let mut off =
        |path: &str| service.post(&format!("{pdu}/{path}.PowerControl"), json!({"PowerState": "Off"})).0;
    assert_eq!(off("Outlets/2/Actions/Outlet"), 409);
    assert_eq!(off("OutletGroups/G/Actions/OutletGroup"), 409);
    assert_eq!(off("Outlets/1/Actions/Outlet"), 204);
    assert_eq!(service.settle(), ["1"]);
    service.device.set_faults(Fault::parse_all("others-state").unwrap());
    let request = format!("GET {pdu}/Outlets/2 HTTP/1.1\r\nHost: x\r\n{LOGIN}\r\n");
    service.device.handle(service.now, 0, peer(), request.as_bytes());
    let output = service.device.take_output(service.now);
    let claims: Vec<_> =
        output.iter().flat_map(|it| &it.reported).map(|it| (it.plug.as_str(), it.power)).collect();
    assert_eq!(claims, [("2", Some(Power::Off))]);
}

#[test]
fn a_described_service_has_its_own_links_and_properties() {
    let mut service = RedfishClient::with(
        "trailing-slashes = true\nsessions.at = '/redfish/v1/Sessions'\nproperties.root.RedfishVersion = '1.4.0'",
    );
    let root = service.get(ROOT).2;
    assert_eq!((&root["RedfishVersion"], &root["Links"]["Sessions"]), (&json!("1.4.0"), &link("Sessions/")));
    let login = json!({"UserName": "lab", "Password": "fencelab"});
    assert_eq!(service.post("/redfish/v1/Sessions/", login).0, 201);
    assert_eq!(service.get(SYSTEMS).2["Members"][0], link("Systems/1/"));
    assert_eq!(
        service
            .post(&format!("{SYSTEMS}/1/Actions/ComputerSystem.Reset/"), json!({"ResetType": "ForceOff"}))
            .0,
        204
    );
    assert_eq!(service.settle(), ["1"]);
}

#[test]
fn a_second_machine_without_a_reset_keeps_its_power() {
    let other = |id: &str, mut properties: Value| {
        properties["PowerState"] = "On".into();
        (format!("Systems/{id}"), "ComputerSystem", properties)
    };
    let mut host = system("Host", &["ForceOff"]);
    host.2["Links"] = json!({"Chassis": [link("Chassis/Own")]});
    let recording = recording(vec![
        host,
        ("Systems".to_owned(), "ComputerSystemCollection", json!({"Members": [link("Systems/Twin")]})),
        other("Twin", json!({"SystemType": "Physical"})),
        other("Far", json!({"Links": {"Chassis": [link("Chassis/Far")]}})),
        other("Guest", json!({"SystemType": "Virtual"})),
    ]);
    assert!(recording.warnings().iter().any(|it| it.starts_with("Host is not listed in its collection")));
    let mut service = RedfishClient::from_spec(imported(&recording, ""));
    assert_eq!(service.reset("Host", "ForceOff"), 204);
    assert_eq!(["Host", "Twin", "Far", "Guest"].map(|id| service.power(id)), ["Off", "On", "On", "Off"]);
}

#[test]
fn a_recorded_boot_override_reaches_the_machine() {
    for (enabled, later) in [("Once", "Disabled"), ("Continuous", "Continuous")] {
        let mut host = system("1", &["On", "ForceOff"]);
        host.2["Boot"] = json!({"BootSourceOverrideEnabled": enabled, "BootSourceOverrideTarget": "Pxe"});
        let mut service = RedfishClient::from_spec(imported(&recording(vec![host]), ""));
        let shown = |service: &mut RedfishClient| {
            service.get(&format!("{SYSTEMS}/1")).2["Boot"]["BootSourceOverrideEnabled"].clone()
        };
        service.reset("1", "ForceOff");
        service.settle();
        assert_eq!(service.device.plant().boot_override(0).map(|boot| boot.device.name()), Some("network"));
        assert_eq!(shown(&mut service), enabled);
        service.reset("1", "On");
        service.settle();
        assert_eq!(shown(&mut service), later);
    }
}
