//! Tests of the interlocks, which keep real outlets from being switched by accident.

use std::io::{BufRead, BufReader};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::rack::{GIVES_UP, ONE_OFF, TestRack, crash, emulate, ends, moves};
use crate::support::time::in_virtual_time;

#[test]
fn ctrl_c_restores_and_nobody_else_gets_the_outlets_meanwhile() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.write(
            "other.toml",
            rack.read("lab.toml")
                .replace("node.node1", "node.other")
                .replace("pdu\"", "strip\"")
                .replace("rstrip", "rpdu")
                .replace("[device.pdu]", "[device.strip]\nlogin = 'pdu'"),
        );
        let other = rack.plan(&ONE_OFF.replace("node1", "other --lab other.toml"));
        let (run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
        rack.expect(&other, 4, "outlet 3 of strip is reserved by desk/tester");
        kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
        held.deliver();
        ends(run, 8, "node1 is on");
        assert_eq!(moves(&rack.devices), ["11 off", "3 off", "3 on", "11 on"]);
    });
}

#[test]
fn outlets_that_one_value_switches_are_reserved_together() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let device = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        rack.edit("lab.toml", "apc/rpdu", "lindy/ipower-classic-8");
        rack.edit("lab.toml", &rack.wire.address.to_string(), &device.local_addr().unwrap().to_string());
        rack.edit("lab.toml", "load =", "bmc = 'reader'\n# load =");
        rack.edit(
            "lab.toml",
            "feeds = [",
            "bmc = 'bmc'\nfeeds = [{ device = 'pdu', outlet = '1:3', name = 'first' }]\n# [",
        );
        let other = rack.read("lab.toml").replace("1:3", "1:5").replace("BMC-0001", "BMC-0002");
        rack.write("other.toml", &other);
        let options = "node1 --agent builtin:fence_ipmilan --via bmc --action off --fault=";
        let run = rack.spawn(&rack.plan(options));
        device.recv(&mut [0; 1]).unwrap();
        rack.expect(
            &rack.plan(&format!("{options} --lab other.toml")),
            4,
            "holds outlet 1:5 of pdu and its neighbours is reserved",
        );
        crash(run);
    });
}

#[test]
fn only_the_very_plan_runs_and_only_for_an_hour() {
    let rack = TestRack::new();
    rack.expect(&format!("test {ONE_OFF} --lab lab.toml"), 4, "this plan was not run");
    rack.expect(&format!("test {ONE_OFF} --lab lab.toml --plan 7f3a"), 4, "does not exist");
    rack.expect(&rack.plan(ONE_OFF).replace("action off", "action reboot"), 4, "other options");
    let planned = rack.plan(ONE_OFF);
    rack.edit("lab.toml", "= 100", "= 99");
    rack.expect(&planned, 4, "has changed");
    let planned = rack.plan(ONE_OFF);
    let file = format!("state/{}.plan", planned.rsplit(' ').next().unwrap());
    let mut ticket: serde_json::Value = serde_json::from_str(&rack.read(&file)).unwrap();
    ticket["made"] = (ticket["made"].as_f64().unwrap() - 3601.0).into();
    rack.write(&file, ticket.to_string());
    rack.expect(&planned, 4, "older than an hour");
    rack.expect(&format!("lab plan {ONE_OFF}cut(9)@to-device"), 4, "cannot make the fault");
    for option in ["ipport=161", "plug=4,{host}", "ip=127.0.0.1/{host}", "api=http://127.0.0.1/{host}"] {
        rack.expect(&format!("lab plan {ONE_OFF} --option {option}"), 4, "past the guard");
    }
    rack.expect(&format!("lab plan {ONE_OFF} --plug 4"), 4, "does not belong to node1");
    assert!(moves(&rack.devices).is_empty());
}

#[test]
fn identities_must_match_and_protection_wins() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let right = rack.read("lab.toml");
        for (from, to, words) in [
            ("PDU-0001", "PDU-000", "reports PDU-0001"),
            ("outlet = \"11\"", "outlet = \"12\"", "outlet 12 of pdu is called"),
            ("node1-b", "node2-b", "is called \"node1-b\" on the device"),
            ("PDU-0001\"", "PDU-0002\"\n[protect]\nserials = ['pdu-0001']", "protected serial number"),
        ] {
            rack.write("lab.toml", right.replace(from, to));
            rack.expect("lab check", 1, words);
            rack.expect(&rack.plan(ONE_OFF), 4, words);
        }
        for protected in ["serials = ['PDU-0001']", "outlets = [{ device = 'pdu', outlet = '11' }]"] {
            rack.write("lab.toml", format!("{right}[protect]\n{protected}"));
            rack.expect(&format!("lab plan {ONE_OFF}"), 4, "protected, never switched");
        }
        rack.write("lab.toml", right.replace("allow =", "# allow ="));
        rack.expect(&format!("lab plan {ONE_OFF}"), 4, "only read");
        assert!(moves(&rack.devices).is_empty());
    });
}

#[test]
fn protection_covers_every_entry_of_a_device() {
    let rack = TestRack::new();
    let right = rack.read("lab.toml");
    let port = rack.wire.address.port();
    let outlet = "outlets = [{ device = 'twin', outlet = 3 }]";
    for (twin, protected, code) in [
        (format!("like = 'apc/rpdu'\naddress = '127.0.0.1:{port}'"), outlet, 4),
        (format!("like = 'apc/rpdu'\naddress = 'localhost:{port}'\nserial = 'OTHER'"), outlet, 4),
        (
            format!("like = 'apc/rpdu'\naddress = '127.0.0.1:{port}'\nserial = 'OTHER'"),
            "serials = ['other']",
            4,
        ),
        ("like = 'apc/rpdu-cli'\naddress = '127.0.0.1:1'".to_owned(), outlet, 4),
        ("like = 'apc/rpdu-cli'\naddress = '127.0.0.2:1'\nserial = 'pdu 0001'".to_owned(), outlet, 4),
        ("like = 'apc/rpdu'\naddress = '127.0.0.1:1'\nserial = 'OTHER'".to_owned(), outlet, 0),
    ] {
        rack.write(
            "lab.toml",
            format!("{right}[device.twin]\nlogin = 'pdu'\n{twin}\n[protect]\n{protected}"),
        );
        rack.expect(
            &format!("lab plan {ONE_OFF}"),
            code,
            if code == 0 { "Plan id" } else { "protected, never switched" },
        );
    }
}

#[test]
fn a_plan_ends_when_a_file_of_the_device_folder_changes() {
    let rack = TestRack::new();
    std::fs::create_dir(rack.path("own")).unwrap();
    let device = include_str!("../../../../../transcripts/corpus/generic/bmc/device.toml");
    rack.write("own/device.toml", format!("{device}resources = 'resources.json'\n"));
    rack.write("own/resources.json", r#"{"/redfish/v1": {}, "/redfish/v1/Systems/system": {}}"#);
    rack.use_bmc();
    rack.edit("lab.toml", "generic/bmc", "own");
    let options = "node1 --agent builtin:fence_ipmilan --action off --fault=";
    let planned = rack.plan(options);
    rack.write("own/notes.txt", "This file describes nothing.");
    assert_eq!(rack.plan(options), planned);
    rack.edit("own/resources.json", "{}}", r#"{"Name": "new"}}"#);
    rack.expect(&planned, 4, "has changed");
}

#[test]
fn a_device_that_takes_over_the_address_during_a_run_is_not_switched() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let stranger = emulate("apc/rpdu --plug 11=off --serial PDU-0002", 1);
        let before = moves(&stranger);
        let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
        rack.wire.replug(stranger.address());
        held.deliver();
        ends(run, 4, "reports PDU-0002");
        assert_eq!(moves(&stranger), before);
        rack.wire.replug(rack.devices.address());
        rack.expect(&rack.plan(ONE_OFF), 4, "node1 is broken and stays reserved");
        rack.expect("lab check", 1, "reserved by desk/tester");
        rack.expect("lab restore", 0, "node1 is on");
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn no_order_passes_that_is_not_in_the_journal() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(&format!("{ONE_OFF} {GIVES_UP}"))));
        let journal = rack.path_text("state/PDU-0001.3.journal");
        std::fs::remove_file(&journal).unwrap();
        std::fs::create_dir(&journal).unwrap();
        held.deliver();
        ends(run, 7, "node1 is restored, but stays reserved: cannot write");
        assert_eq!(moves(&rack.devices), ["11 off", "11 on"]);
    });
}

#[test]
fn the_cycles_of_an_hour_count_across_runs() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "= 100", "= 1");
        rack.expect(&rack.plan(ONE_OFF), 0, "no findings. 7 checks passed");
        let mut run = rack.spawn(&rack.plan(ONE_OFF));
        assert!(
            BufReader::new(run.stderr.take().unwrap())
                .lines()
                .any(|line| line.unwrap().contains("until the limits allow"))
        );
        run.kill().unwrap();
        run.wait().unwrap();
        rack.wait_for_supervisor();
        assert_eq!(moves(&rack.devices).len(), 4);
    });
}

#[test]
fn an_agent_cannot_switch_on_too_early() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "off-at-least = \"1s\"", "off-at-least = \"5s\"");
        let hasty = ONE_OFF.replace("off", &format!("reboot --option power_wait=0 {GIVES_UP}"));
        rack.expect(&rack.plan(&hasty), 8, "must stay off for 5 s");
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn a_feed_that_the_file_lacks_accuses_no_agent() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", r#", { device = "pdu", outlet = "11", name = "node1-b" }"#, "");

        rack.expect(&rack.plan(ONE_OFF), 8, "is alive although its devices report it off");
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn unknown_never_passes() {
    in_virtual_time(|| {
        // The load of each feed stays between the two thresholds.
        let rack = TestRack::with_standby("100W");
        rack.edit("lab.toml", "feeds =", "bmc = 'bmc'\nfeeds =");

        rack.expect(
            &rack.plan("node1 --agent builtin:fence_ipmilan --action off --fault="),
            8,
            "no witness has proven it off",
        );
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn a_second_machine_of_the_same_name_stops_the_run() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(ONE_OFF)));
        let mut twin = rack.spawn(&format!("beat --to {} --node node1", rack.beats));
        held.deliver();
        ends(run, 4, "two machines send beats");
        twin.kill().unwrap();
        twin.wait().unwrap();
        assert_eq!(rack.states(), "on on on on");
        rack.expect("lab restore node1 --forget", 0, "");
        rack.expect("lab check", 0, "node1: on");
    });
}
