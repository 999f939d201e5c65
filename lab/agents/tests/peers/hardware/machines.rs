//! Tests of emulated devices that power real machines.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{EmulatorProcess, run};

use crate::fixture::Fixture;
use crate::support::programs::LONG_TIMEOUTS;
use crate::support::rack::{FENCELAB, PASSWORD, PROCESS, TestRack, emulate, get};

// The exit codes of a fence agent.
const SUCCESS: i32 = 0;
const FAILURE: i32 = 1;
const STATUS_ON: i32 = 0;
const STATUS_OFF: i32 = 2;

// The endpoints of a `TestRack`.
const RACK_SNMP: usize = 0;
const RACK_IPMI: usize = 1;
const RACK_REDFISH: usize = 2;

// A BMC on its own has two endpoints, of which the first is IPMI.
const BMC_ENDPOINT_COUNT: usize = 2;
const BMC_IPMI: usize = 0;
const BMC_REDFISH: usize = 1;

/// Runs one of ClusterLabs' agents, and returns its exit code.
fn fence(agent: &str, emulator: &EmulatorProcess, endpoint: usize, options: &str) -> i32 {
    let port = emulator.faces[endpoint].address.port();
    let login = if agent == "apc_snmp" { "--community" } else { "--username lab --password" };
    let timeouts = LONG_TIMEOUTS.join(" ");
    let line =
        format!("--ip 127.0.0.1 --ipport {port} {login} {PASSWORD} --power-wait 0 {timeouts} {options}");
    run(Command::new(format!("/usr/sbin/fence_{agent}")).args(line.split(' '))).code.unwrap()
}

#[test]
fn a_node_lives_on_one_feed_and_its_load_follows() {
    let rack =
        TestRack::with(Fixture::new(), &format!("unshare --map-root-user --pid --kill-child {PROCESS}"));
    assert_eq!(fence("apc_snmp", &rack.devices, RACK_SNMP, "-n node1-a -o off"), SUCCESS);
    assert_eq!(rack.states(), "on off on on");
    rack.expect("lab check", 0, "outlet 3 of pdu: off, 0 W\n  outlet 11 of pdu: on, 2");
    assert_eq!(fence("redfish", &rack.devices, RACK_REDFISH, "--ssl-insecure -o off"), SUCCESS);
    assert_eq!(fence("ipmilan", &rack.devices, RACK_IPMI, "-P -o status"), STATUS_OFF);
    // The second feed still supplies the load of the node in standby.
    let standby_watts = 10.0;
    assert_eq!(get(&rack.devices, "/nodes")[0]["plugs"][1]["watts"], standby_watts);
}

#[test]
fn a_plug_is_off_only_when_its_machine_is() {
    let desk = Fixture::new();
    let file = desk.path_text("runs");
    desk.write("nodes.toml", format!("[node.a]\nplugs = ['system']\npower = '{{mkdir|rmdir}} {file}'\nstatus = 'test -d {file} || exit 3'\nshutdown = '1s'"));
    let bmc = emulate(&format!("generic/bmc --nodes {}", desk.path_text("nodes.toml")), BMC_ENDPOINT_COUNT);
    assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o status"), STATUS_OFF);
    assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o on"), SUCCESS);
    desk.write("runs/busy", "");
    assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o off --power-timeout=4"), FAILURE);
    std::fs::remove_file(desk.path("runs/busy")).unwrap();
    assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o off"), SUCCESS);
    assert!(!Path::new(&file).exists());
}

/// libvirt's test driver starts anew for each call of virsh, so the calls show what was switched.
#[test]
fn a_domain_is_found_by_its_name_and_is_on_while_it_has_a_saved_state() {
    let desk = Fixture::new();
    let uuid = |number: usize| format!("00000000-0000-4000-8000-00000000000{number}");
    let shut_off = "<test:runstate>5</test:runstate>";
    let saved = format!("{shut_off}<test:hasmanagedsave>yes</test:hasmanagedsave>");
    let domains = (1..).zip([("other", ""), ("1", shut_off), ("saved", &saved)]).map(|(number, (name, state))| {
        format!(
            "<domain type='test' xmlns:test='http://libvirt.org/schemas/domain/test/1.0'><name>{name}</name><uuid>{}</uuid>\
             <memory>8192</memory><os><type>hvm</type></os>{state}</domain>",
            uuid(number)
        )
    });
    desk.write("host.xml", format!("<node>{}</node>", domains.collect::<String>()));
    let calls = desk.path_text("calls");
    let host = desk.path_text("host.xml");
    desk.write_program(
        "virsh",
        &format!("#!/bin/sh\necho \"$*\" >>{calls}\nexec /usr/bin/virsh -c test://{host} \"$@\"\n"),
    );
    let path = format!("{}:/usr/bin:/bin", desk.path_text(""));
    for (name, status, order, call) in [
        ("1", STATUS_OFF, "on", format!("start --force-boot --domain {}", uuid(2))),
        ("saved", STATUS_ON, "off", "managedsave-remove --domain saved".to_owned()),
    ] {
        let words = ["emulate", "generic/bmc", "--power", &format!("system=libvirt:{name}")];
        let bmc = EmulatorProcess::start_with(
            Path::new(FENCELAB),
            words,
            BMC_ENDPOINT_COUNT,
            &[("PATH", &path), ("FENCELAB_PASSWORD", PASSWORD)],
        );
        assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o status"), status, "{name}");
        fence("ipmilan", &bmc, BMC_IPMI, &format!("-P -o {order} --power-timeout=3"));
        assert!(desk.read("calls").contains(&call), "{}", desk.read("calls"));
    }
}

/// Sets the boot device with ipmitool.
fn set_boot_device(bmc: &EmulatorProcess, words: &str) {
    let port = bmc.faces[BMC_IPMI].address.port();
    let line = format!("-I lanplus -C 3 -H 127.0.0.1 -p {port} -U lab -P {PASSWORD} chassis bootdev {words}");
    let output = run(Command::new("ipmitool").args(line.split(' ')));
    assert_eq!(output.code, Some(0), "{}", output.text());
}

#[test]
fn a_command_gets_a_one_time_boot_device_once() {
    let desk = Fixture::new();
    let script = "#!/bin/sh\n[ $1 = off ] || echo \"$FENCELAB_BOOT_DEVICE,$FENCELAB_BOOT_MODE\" >>$0.log\n";
    desk.write_program("power", script);
    let power = desk.path_text("power");
    desk.write("nodes.toml", format!("[node.a]\nplugs = ['system']\npower = '{power} {{on|off}}'"));
    let bmc = emulate(&format!("generic/bmc --nodes {}", desk.path_text("nodes.toml")), BMC_ENDPOINT_COUNT);
    for boot in [Some("pxe options=efiboot"), None, Some("cdrom options=persistent"), None] {
        boot.into_iter().for_each(|words| set_boot_device(&bmc, words));
        assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o reboot"), SUCCESS);
    }
    assert_eq!(desk.read("power.log"), ",\nnetwork,uefi\n,\ncd,legacy\ncd,legacy\n");
}

/// Inserts an image with curl, and returns the status of the answer.
fn insert_image(bmc: &EmulatorProcess, url: &str) -> String {
    let address = bmc.faces[BMC_REDFISH].address;
    let action = format!(
        "https://{address}/redfish/v1/Systems/system/VirtualMedia/Cd/Actions/VirtualMedia.InsertMedia"
    );
    let mut curl = Command::new("curl");
    curl.args(["-sk", "-o", "/dev/null", "-w", "%{http_code}", "-u", &format!("lab:{PASSWORD}"), &action]);
    run(curl.args(["--json", &serde_json::json!({"Image": url}).to_string()])).stdout
}

#[test]
fn a_command_gets_the_image_as_text() {
    let desk = Fixture::new();
    desk.write_program("power", "#!/bin/sh\n[ $1 = off ] || echo \"$FENCELAB_IMAGE\" >$0.log\n");
    let power = desk.path_text("power");
    desk.write("nodes.toml", format!("[node.a]\nplugs = ['system']\npower = '{power} {{on|off}}'"));
    let bmc = emulate(&format!("generic/bmc --nodes {}", desk.path_text("nodes.toml")), BMC_ENDPOINT_COUNT);
    let url = "http://127.0.0.1/$(id);'a.iso";

    assert_eq!([url, "file:///a.iso"].map(|url| insert_image(&bmc, url)), ["204", "400"]);
    assert_eq!(fence("ipmilan", &bmc, BMC_IPMI, "-P -o reboot"), SUCCESS);

    assert_eq!(desk.read("power.log"), format!("{url}\n"));
}

#[test]
fn a_domain_runs_with_the_boot_device_and_keeps_its_definition() {
    let desk = Fixture::new();
    desk.write(
        "host.xml",
        "<node><domain type='test' xmlns:test='http://libvirt.org/schemas/domain/test/1.0'><name>a</name>\
         <uuid>00000000-0000-4000-8000-000000000001</uuid><memory>8192</memory><os><type>hvm</type></os>\
         <devices><disk type='file'><source file='/a.img'/><target dev='vda'/><boot order='1'/></disk></devices>\
         <test:runstate>5</test:runstate></domain></node>",
    );
    // The test driver forgets the domain after each call, so the call that starts it also asks about it.
    let real = format!("/usr/bin/virsh -q -c test://{}", desk.path_text("host.xml"));
    let questions = "domstate a; dumpxml a; echo STORED; dumpxml --inactive a";
    let create_and_ask = format!("{real} \"create $3; {questions}\" >{}", desk.path_text("seen"));
    desk.write_program(
        "virsh",
        &format!("#!/bin/sh\n[ \"$2\" = create ] || exec {real} \"$@\"\n{create_and_ask}\n"),
    );
    let path = format!("{}:/usr/bin:/bin", desk.path_text(""));
    let words = ["emulate", "generic/bmc", "--power", "system=libvirt:a"];
    let variables = [("PATH", &*path), ("FENCELAB_PASSWORD", PASSWORD)];
    let bmc = EmulatorProcess::start_with(Path::new(FENCELAB), words, BMC_ENDPOINT_COUNT, &variables);
    set_boot_device(&bmc, "pxe");
    fence("ipmilan", &bmc, BMC_IPMI, "-P -o on --power-timeout=3");
    let seen = desk.read("seen");
    let (running, stored) = seen.split_once("STORED").unwrap();
    assert!(running.contains("running") && running.contains("<boot dev='network'/>"), "{seen}");
    assert!(stored.contains("<boot order='1'/>") && !stored.contains("network"), "{seen}");
}
