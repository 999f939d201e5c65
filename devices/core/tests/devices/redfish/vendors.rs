//! Tests of the queries, BIOS settings and drives that the scripts of vendors use.

use std::task::Waker;

use super::*;

const DELL: &str = "/redfish/v1/Systems/System.Embedded.1";
const IDRAC: &str = "/redfish/v1/Managers/iDRAC.Embedded.1";

fn patch(service: &mut RedfishClient, target: &str, body: Value) -> ResponseParts {
    service.ask("PATCH", target, LOGIN, &body.to_string())
}

#[test]
fn queries_work_only_as_they_are_announced() {
    let mut dell = RedfishClient::new("dell/idrac9-redfish");
    let selected = dell.get(&format!("{DELL}?%24select=Boot/BootSourceOverrideMode")).2;
    assert_eq!(selected["Boot"].get("BootSourceOverrideTarget"), None);
    assert_eq!((&selected["Boot"]["BootSourceOverrideMode"], selected.get("Model")), (&json!("UEFI"), None));
    assert_eq!(dell.get(&format!("{SYSTEMS}?$expand=*($levels=1)")).2["Members"][0]["PowerState"], "On");
    assert_eq!(dell.get(&format!("{SYSTEMS}?only")).2["PowerState"], "On");
    assert_eq!(dell.get(&format!("{SYSTEMS}?$expand=*($levels=2)")).0, 400);
    assert_eq!(dell.ask("GET", "/redfish/v1?$expand=.", "", "").0, 401);

    assert_eq!(RedfishClient::new("supermicro/redfish").get(&format!("{SYSTEMS}?$select=Name")).0, 501);
}

#[test]
fn the_next_start_applies_valid_bios_settings() {
    let mut ilo = RedfishClient::new("hpe/ilo5-redfish");
    let settings = "/redfish/v1/systems/1/bios/settings/";
    for (attributes, status) in [
        (json!({"Sriov": "Maybe"}), 400),
        (json!({"Other": "Disabled"}), 400),
        (json!({"Sriov": "Disabled"}), 200),
    ] {
        assert_eq!(patch(&mut ilo, settings, json!({"Attributes": attributes})).0, status, "{attributes}");
    }
    assert_eq!(ilo.get("/redfish/v1/Systems/1/Bios").2["Attributes"]["Sriov"], "Enabled");

    assert_eq!(ilo.reset("1", "ForceRestart"), 200);

    assert_eq!(ilo.get("/redfish/v1/Systems/1/Bios").2["Attributes"]["Sriov"], "Disabled");
}

#[test]
fn an_idrac_applies_bios_settings_only_with_a_job() {
    let mut dell = RedfishClient::new("dell/idrac9-redfish");
    let settings = format!("{DELL}/Bios/Settings");
    let restart = |dell: &mut RedfishClient| {
        dell.settle();
        assert_eq!(dell.reset("System.Embedded.1", "ForceRestart"), 204);
        dell.get(&format!("{DELL}/Bios")).2["Attributes"]["MemTest"].clone()
    };
    assert_eq!(patch(&mut dell, &settings, json!({"Attributes": {"MemTest": "Enabled"}})).0, 200);
    assert_eq!(restart(&mut dell), "Disabled");

    let head = dell.post(&format!("{IDRAC}/Jobs"), json!({"TargetSettingsURI": settings})).1;
    let job = head.lines().find_map(|line| line.strip_prefix("Location: ")).unwrap();
    assert_eq!(dell.get(job).2["JobState"], "Scheduled");

    assert_eq!(restart(&mut dell), "Enabled");
    assert_eq!(dell.get(job).2["JobState"], "Completed");
}

#[test]
fn the_properties_of_vendors_choose_the_boot_device() {
    for (device, target, body) in [
        ("dell/idrac9-redfish", DELL, json!({"Boot": {"BootSourceOverrideTarget": "Cd"}})),
        (
            "dell/idrac9-redfish",
            &format!("{IDRAC}/Attributes"),
            json!({"Attributes": {"ServerBoot.1.FirstBootDevice": "VCD-DVD"}}),
        ),
        (
            "hpe/ilo5-redfish",
            "/redfish/v1/Managers/1/VirtualMedia/2",
            json!({"Oem": {"Hpe": {"BootOnNextServerReset": true}}}),
        ),
    ] {
        let mut service = RedfishClient::new(device);
        assert_eq!(patch(&mut service, target, body).0, 200, "{target}");
        let boot = service.device.plant().boot_override(0).unwrap();
        assert_eq!((boot.device.name(), boot.is_persistent), ("cd", false), "{target}");
    }
}

#[test]
fn an_image_that_cannot_reach_the_machine_is_refused() {
    let mut service = RedfishClient::new("generic/redfish");
    service.device.plant_mut().drive(0, Waker::noop().clone(), |image| image.location().is_some());
    let drive = format!("{SYSTEMS}/1/VirtualMedia/Cd");

    assert_eq!(patch(&mut service, &drive, json!({"Image": "/a.iso"})).0, 400);
    assert_eq!(service.get(&drive).2["Inserted"], false);
    assert_eq!(patch(&mut service, &drive, json!({"Image": "http://127.0.0.1/a.iso"})).0, 200);
    assert_eq!(service.device.plant().image(0).unwrap().url, "http://127.0.0.1/a.iso");
    assert_eq!(service.post(&format!("{drive}/Actions/VirtualMedia.EjectMedia"), json!({})).0, 204);
    assert_eq!(service.device.plant().image(0), None);
}
