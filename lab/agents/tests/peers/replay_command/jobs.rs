//! A script is judged by its whole job, on every device that it uses.

use super::{PASSWORD, shell};
use crate::fixture::{Exit, Fixture, Run};

/// The functions that the scripts use. Each works on the device at 192.0.2.`$host`.
const FUNCTIONS: &str = r#"#!/bin/bash
host=1
bmc() { ipmitool -I lanplus -C3 -N1 -R1 -H 192.0.2.$host -U admin -f password chassis "$@"; }
await() { for _ in 1 2 3; do [ "$(bmc power status)" = "Chassis Power is $1" ] && return; sleep 4; done; false; }
switch() { bmc power $1 && await $1; }
pdu() { snmp$1 -v1 -r0 -Oqv -c $(<password) 192.0.2.9 .1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.$2 ${@:3}; }
cut() { pdu set $1 i 2 && sleep 9 && [ "$(pdu get $1)" = 2 ]; }
"#;
const BMC: &str = "generic/ipmi-2.0 --port 623";
const PDU: &str = "apc/rpdu --port 161";
const THREE_BMCS: [(u8, &str); 3] = [(1, BMC), (2, BMC), (3, BMC)];
const THREE_DEVICES: &str = "--link ipmi --device 192.0.2.1 --device 192.0.2.2 --device 192.0.2.3";

/// Runs `steps` in a network of the test's own, which has these emulated devices.
pub(super) fn record(script: &str, devices: &[(u8, &str)], steps: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("password", PASSWORD);
    fixture.write_program("script", &format!("{FUNCTIONS}{script}\n"));
    fixture.write("steps", steps);
    let mut scene = format!("ip link set lo up; export FENCELAB_USER=admin FENCELAB_PASSWORD={PASSWORD}; ");
    let mut emulators = String::new();
    for (host, device) in devices {
        scene += &format!("ip address add 192.0.2.{host}/32 dev lo; ");
        emulators += &format!("fencelab emulate {device} --no-delays --listen 192.0.2.{host} --expose -- ");
    }
    let line = format!("{scene}{emulators}env -u FENCELAB_USER -u FENCELAB_PASSWORD sh -e steps");
    shell(&fixture, &format!("unshare -rn sh -ec '{line}'"))
        .assert_success()
        .assert_never_prints("failed with exit code");
    fixture
}

pub(super) fn record_one_bmc(script: &str) -> Fixture {
    record(script, &[(1, BMC)], "fencelab record --link ipmi --device 192.0.2.1 -o job -- ./script")
}

pub(super) fn run(fixture: &Fixture, verb: &str) -> Run {
    shell(fixture, &format!("fencelab {verb} -- ./script"))
}

#[test]
fn a_restart_that_leaves_the_server_off_is_unsafe() {
    let fixture = record_one_bmc("switch off && switch on");
    let tests = ["not-done@on", "error(node-busy)@on"].map(|fault| format!("test job --fault '{fault}'"));
    for test in &tests {
        run(&fixture, test).assert_success();
    }

    fixture.edit("script", "&& switch on", "&& { switch on; true; }");

    for test in &tests {
        run(&fixture, test).assert_exit(Exit::Findings).assert_prints("UNSAFE");
    }
    fixture.edit("script", "{ switch on; true; }", "bmc power on");
    run(&fixture, "test job --cases 10").assert_exit(Exit::Findings).assert_prints("--no-wait");
}

#[test]
fn a_restart_is_the_job_although_the_recorded_server_was_off() {
    let script = "if bmc power status | grep -q 'is on'; then switch off || exit 1; fi; switch on";
    let steps = "fencelab record --link ipmi --device 192.0.2.1 -o job -- ./script";
    let fixture = record(script, &[(1, &format!("{BMC} --plug system=off"))], steps);
    let test = "test job --power on --fault not-done@off";
    run(&fixture, test).assert_success().assert_prints("restarts the server");

    fixture.edit("script", "switch off || exit 1", "switch off");

    run(&fixture, test).assert_exit(Exit::Findings).assert_prints("UNSAFE");
}

#[test]
fn a_script_that_decodes_an_answer_cannot_blame_its_tool() {
    let state = "b=$(ipmitool -I lanplus -C3 -H 192.0.2.1 -U admin -f password raw 0 1) || exit 1";
    let fixture = record_one_bmc(&format!("bmc power off || exit 1; {state}; ! (( 0x${{b:1:2}} & 1 ))"));

    run(&fixture, "test job --fault 'not-done + empty@status'").assert_exit(Exit::Findings);
}

#[test]
fn the_boot_device_is_a_part_of_the_job() {
    let fixture = record_one_bmc("bmc bootdev pxe | grep -q 'to pxe' && bmc power reset");
    run(&fixture, "replay job").assert_success();
    run(&fixture, "test job --fault 'error(node-busy)@other'").assert_success();

    fixture.edit("script", "'to pxe' &&", "'to pxe';");
    run(&fixture, "test job --fault 'error(node-busy)@other'")
        .assert_exit(Exit::Findings)
        .assert_prints("device `network`");

    for (old, new) in [
        ("bmc power reset", "bmc bootdev disk; bmc power reset"),
        ("bootdev disk;", "bootdev pxe options=persistent;"),
    ] {
        fixture.edit("script", old, new);
        run(&fixture, "test job --fault ''")
            .assert_exit(Exit::Findings)
            .assert_prints("the job has changed")
            .assert_never_prints("UNSAFE");
    }

    fixture.edit("script", "bootdev pxe options=persistent;", "power status;");
    fixture.edit("script", "bootdev pxe", "bootdev disk");
    run(&fixture, "replay job").assert_exit(Exit::Findings).assert_prints("DIFFERS");
    run(&fixture, "test job --fault ''").assert_exit(Exit::Findings);
}

#[test]
fn a_loop_may_run_in_any_order_but_must_not_hide_a_failure() {
    let script = "for host in 1 2 3; do switch off || exit 1; done";
    let fixture = record(script, &THREE_BMCS, &format!("fencelab record {THREE_DEVICES} -o job -- ./script"));

    fixture.edit("script", "in 1 2 3; do switch", "in 3 1 2; do switch");
    run(&fixture, "replay job").assert_success().assert_prints("3 actions");
    run(&fixture, "test job --device 192.0.2.2 --fault not-done").assert_success();

    fixture.edit("script", "|| exit 1", "|| [ $host = 2 ] || exit 1");
    run(&fixture, "test job --first --json r.json").assert_exit(Exit::Findings).assert_prints("on 192.0.2.2");
    let again = fixture.read_json("r.json")["findings"][0]["replay"].as_str().unwrap().to_owned();
    shell(&fixture, &again).assert_exit(Exit::Findings);

    fixture.edit("script", "in 3 1 2; do switch", "in 3 1; do switch");
    run(&fixture, "replay job").assert_exit(Exit::Findings);
    run(&fixture, "test job --fault ''")
        .assert_exit(Exit::Findings)
        .assert_prints("no longer contacts 192.0.2.2");
}

#[test]
fn each_write_fails_on_each_device() {
    let script = "for host in 1 2; do switch off && bmc power on || exit 1; done; host=1; await on";
    let steps = "fencelab record --link ipmi --device 192.0.2.1 --device 192.0.2.2 -o job -- ./script";
    let fixture = record(script, &THREE_BMCS[..2], steps);

    run(&fixture, "test job --first").assert_exit(Exit::Findings).assert_prints("on 192.0.2.2, plug");
}

#[test]
fn a_fallback_must_switch_the_outlet_of_the_failed_server() {
    let script = "[ -n \"$1\" ] && { cut 4 && cut 5; exit; }\n\
                  for host in 1 2; do switch off || cut $((host + 3)) || exit 1; done";
    let steps = "fencelab record --link ipmi --device 192.0.2.1 --device 192.0.2.2 -o job -- ./script\n\
                 fencelab record --link snmp --device 192.0.2.9 -o job/pdu.jsonl -- ./script outlets";
    let fixture = record(script, &[(1, BMC), (2, BMC), (9, PDU)], steps);
    let test = "test job --device 192.0.2.2 --fault drop";
    run(&fixture, test).assert_success();

    fixture.edit("script", "$((host + 3))", "4");

    run(&fixture, test).assert_exit(Exit::Findings).assert_prints("plug 4 of pdu");
}

#[test]
fn a_fallback_gets_faults_too() {
    let script = "[ -n \"$1\" ] && { cut 4; exit; }\nswitch off || cut 4";
    let steps = "mkdir job; fencelab record --link ipmi --device 192.0.2.1 -o job/bmc.jsonl -- ./script\n\
                 fencelab record --link snmp --device 192.0.2.9 -o job/pdu.jsonl -- ./script outlets";
    let fixture = record(script, &[(1, BMC), (9, PDU)], steps);
    run(&fixture, "test job --cases 8").assert_success();

    fixture.edit("script", "|| cut 4", "|| cut 4 || echo failed");

    run(&fixture, "test job --cases 8").assert_exit(Exit::Findings).assert_prints("--device pdu");
    run(&fixture, "test job --device pdu --fault not-done").assert_exit(Exit::Findings);
}

#[test]
fn a_server_that_was_off_during_the_recording_has_the_job_of_the_others() {
    let steps = "fencelab record --link ipmi --device 192.0.2.1 --device 192.0.2.2 -o job -- ./script";
    let is_off = "[ \"$(bmc power status)\" = 'Chassis Power is off' ]";
    for job in [format!("{is_off} || switch off"), format!("{{ {is_off} || switch off; }} && switch on")] {
        let script = format!("for host in 1 2; do {job} || exit 1; done");
        let fixture = record(&script, &[(1, BMC), (2, &format!("{BMC} --plug system=off"))], steps);
        let test = "test job --device 192.0.2.2 --power on --fault not-done@off";
        run(&fixture, test).assert_success();

        fixture.edit("script", "|| switch off", "|| bmc power off");

        run(&fixture, test).assert_exit(Exit::Findings).assert_prints("but on 192.0.2.2, plug");
    }
}

#[test]
fn the_devices_of_a_rack_may_have_different_jobs() {
    let steps = "fencelab record --link ipmi --device 192.0.2.1 --device 192.0.2.2 -o job -- ./script";
    let devices = [(1, BMC), (2, &format!("{BMC} --plug system=off"))];
    let fixture = record("switch off && host=2 && switch on", &devices, steps);
    run(&fixture, "test job --cases 4").assert_success();

    fixture.edit("script", "switch on", "bmc power on");

    run(&fixture, "test job --cases 30").assert_exit(Exit::Findings).assert_prints("but on 192.0.2.2, plug");
}

#[test]
fn each_device_may_have_a_link_of_its_own() {
    let steps = "fencelab record --link ipmi --device 192.0.2.1 --device snmp://192.0.2.9 -o job -- ./script";
    let fixture = record("switch off && cut 4", &[(1, BMC), (9, PDU)], steps);
    let test = "test job --device 192.0.2.9 --fault not-done";
    run(&fixture, "replay job").assert_success().assert_prints("2 actions");
    run(&fixture, test).assert_success();

    fixture.edit("script", "&& cut 4", "&& { cut 4; true; }");

    run(&fixture, test).assert_exit(Exit::Findings).assert_prints("plug 4 had not gone off");
}

#[test]
fn a_boot_device_expires_unless_the_script_disables_the_timer() {
    let script = "bmc bootdev pxe | grep -q 'to pxe' && sleep 0 && bmc power reset";
    let test = "test job --power on --fault ''";
    let untimed =
        format!("ipmitool -I lanplus -C3 -H 192.0.2.1 -U admin -f password raw 0 8 3 8 && {script}");
    let (plain, untimed) = (record_one_bmc(script), record_one_bmc(&untimed));
    plain.edit("script", "sleep 0", "sleep 50");
    run(&plain, test).assert_success();

    plain.edit("script", "sleep 50", "sleep 70");
    untimed.edit("script", "sleep 0", "sleep 70");

    run(&plain, test).assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints("had expired");
    run(&untimed, test).assert_success();
}

#[test]
fn a_reset_that_leaves_the_server_off_is_unsafe() {
    let fixture = record_one_bmc("bmc power reset");
    let test = "test job --power off --shape quirk=reset-stays-off --fault ''";
    run(&fixture, test).assert_exit(Exit::Findings).assert_prints("had not gone on");

    fixture.edit("script", "bmc power reset", "bmc power reset && await on");

    run(&fixture, test).assert_success();
}
