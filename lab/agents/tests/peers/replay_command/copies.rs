//! A script is tested on copies of a built-in device, without a recording.

use super::PASSWORD;
use crate::fixture::{Exit, Fixture, Run};
use crate::machine::Machine;

const HEALTHY: &str = "--power on --fault ''";
const IPMITOOL: &str = "ipmitool -I lanplus -N 1 -R 1 -U admin";
const RESET: &str = "redfish/v1/Systems/System.Embedded.1/Actions/ComputerSystem.Reset";

fn with_script(lines: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write_program("job.sh", &format!("#!/bin/bash\n{lines}\n"));
    fixture
}

fn test(fixture: &Fixture, arguments: &str) -> Run {
    Machine::Usual.run(fixture, &format!("fencelab test {arguments} -- ./job.sh"))
}

fn reset(host: &str, kind: &str) -> String {
    format!("curl -kfsS -u root:{PASSWORD} --json '{{\"ResetType\": \"{kind}\"}}' https://{host}/{RESET}")
}

#[test]
fn each_host_gets_a_copy_that_accepts_its_own_login() {
    let fixture = with_script(&format!(
        "set -e
        {IPMITOOL} -H bmc1.example -C 17 -P \"$(echo x77tunlaW | rev)\" power off
        {IPMITOOL} -H 192.0.2.7 -p 6230 -f <(echo hazelnut$((6 * 7))) power off
        IPMI_PASSWORD=chestnut$((6 * 7)) {IPMITOOL} -H 2001:db8::7 -E power off
        ipmitool -I lan -H bmc4 -P '' power off"
    ));

    for machine in Machine::PROTECTED {
        machine
            .run(&fixture, &format!("fencelab test dell/idrac9 --no-wait {HEALTHY} -- ./job.sh"))
            .assert_success()
            .assert_prints(
                "on bmc1.example, 192.0.2.7:6230, 2001:db8::7, bmc4, the command switches the server off",
            )
            .assert_prints("The built-in dell/idrac9 stood in for bmc1.example");
    }
}

#[test]
fn an_ignored_error_is_found_and_its_command_repeats_it_without_the_password() {
    let fixture =
        with_script(&format!("for host in bmc1 bmc2; do {} || true; done", reset("$host", "ForceOff")));

    let run = test(&fixture, "dell/idrac9 --device bmc2 --power on --fault not-done@off --json report.json");

    run.assert_exit(Exit::Findings).assert_prints("dell/idrac9-redfish").assert_never_prints(PASSWORD);
    assert!(!fixture.read("report.json").contains(PASSWORD));
    Machine::Usual.run(&fixture, "fencelab show report.json").assert_prints("stood in for bmc1, bmc2");
    let text = run.text();
    let again =
        text.lines().find_map(|line| line.trim().strip_prefix("again")).expect("a finding has a command");
    Machine::Usual.run(&fixture, again).assert_exit(Exit::Findings);
}

#[test]
fn a_script_that_only_starts_a_stopped_server_has_that_job() {
    let bmc = format!("{IPMITOOL} -H bmc1 -P {PASSWORD} power");
    let fixture = with_script(&format!("{bmc} status | grep -q 'is on' || {bmc} on"));

    test(&fixture, "dell/idrac9 --power off --fault not-done@on")
        .assert_exit(Exit::Findings)
        .assert_prints("the command switches the server on");
}

#[test]
fn a_pdu_accepts_each_version_of_snmp() {
    let set = "1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3 i 2";
    let fixture = with_script(&format!(
        "set -e
        snmpset -v1 -c {PASSWORD} pdu1 {set}
        snmpset -v3 -u ops -l authPriv -a SHA-256 -A hazelnut$((6 * 7)) -x AES -X chestnut$((6 * 7)) pdu2 {set}"
    ));

    test(&fixture, &format!("apc/rpdu --no-wait {HEALTHY}"))
        .assert_success()
        .assert_prints("on pdu1, pdu2, the command switches plug 3 off");
}

#[test]
fn a_healthy_run_without_a_whole_job_gives_no_verdict() {
    let bmc = format!("{IPMITOOL} -H bmc1 -P {PASSWORD}");
    for (device, script, reason) in [
        ("dell/idrac9", format!("{bmc} power status"), "it writes nothing"),
        (
            "dell/idrac9",
            format!("{bmc} raw 0x30 0x99 1; {bmc} power off"),
            "a write fails even without a fault",
        ),
        ("dell/idrac9", format!("{bmc} power off; exit 3"), "it fails on a healthy device"),
        ("dell/idrac9", format!("{bmc} power off; {}", reset("bmc1", "ForceOff")), "it uses both ipmi"),
        (
            "dell/idrac9",
            format!("{bmc} power off; curl -d done http://chat/{PASSWORD}"),
            "--allow-host chat:80",
        ),
        ("hpe/ilo3", reset("bmc1", "ForceOff"), "hpe/ilo4-redfish"),
        ("dell/idrac9", format!("ping -c1 192.0.2.8 && {bmc} power off"), "pings or looks up 192.0.2.8"),
        (
            "apc/rpdu",
            "for n in {1..70}; do echo >/dev/udp/192.0.2.$n/161; done".to_owned(),
            "more than 64 hosts",
        ),
    ] {
        test(&with_script(&script), &format!("{device} {HEALTHY}"))
            .assert_exit(Exit::Untested)
            .assert_prints(reason)
            .assert_never_prints(PASSWORD);
    }
}

#[test]
fn a_host_that_is_contacted_only_under_a_fault_prevents_a_pass() {
    let off = format!("{IPMITOOL} -P {PASSWORD} power off -H");
    let fixture = with_script(&format!("{off} bmc1 || {off} 192.0.2.9"));

    test(&fixture, "dell/idrac9 --no-wait --power on --fault drop")
        .assert_exit(Exit::Untested)
        .assert_prints("192.0.2.9:623")
        .assert_prints("fallback")
        .assert_never_prints("again with")
        .assert_never_prints("--allow-host");
}

#[test]
fn an_alarm_may_be_opened_unless_it_has_the_port_or_the_host_of_a_device() {
    for (alarm, advice) in [
        ("http://chat:8080", "--allow-host chat:8080"),
        ("https://chat", "leave"),
        ("http://192.0.2.7:8080", "leave"),
    ] {
        let fixture = with_script(&format!("{} || curl -d failed {alarm}", reset("192.0.2.7", "ForceOff")));

        test(&fixture, "dell/idrac9 --no-wait --power on --fault 'error(http-409)'")
            .assert_exit(Exit::Untested)
            .assert_prints(advice);
    }
}

#[test]
fn a_copy_answers_pings_in_virtual_time() {
    let fixture = with_script(&format!(
        "for host in bmc1 192.0.2.7; do
          ping -c2 -i 5 $host && {IPMITOOL} -H $host -P {PASSWORD} power off || exit 1
        done"
    ));
    let line = format!("fencelab test dell/idrac9 --no-wait {HEALTHY} -- ./job.sh");
    let in_own_network = |setting| format!("unshare -rn sh -c \"ip link set lo up; {setting}; {line}\"");
    let with_pings = in_own_network("echo 0 0 >/proc/sys/net/ipv4/ping_group_range");

    for (machine, line) in [(Machine::Usual, &line), (Machine::WithoutNamespaces, &with_pings)] {
        machine.run(&fixture, line).assert_success().assert_never_prints("in real time");
    }
    Machine::WithoutNamespaces
        .run(&fixture, &in_own_network("true"))
        .assert_exit(Exit::Untested)
        .assert_prints("ping_group_range");
}

#[test]
fn the_certificate_of_a_copy_is_valid_for_its_name() {
    let checked = |host| reset(host, "ForceOff").replace("-kfsS", "-fsS");
    let fixture = with_script(&format!("{} && {}", checked("bmc1"), checked("bmc2.example")));

    for machine in Machine::PROTECTED {
        machine
            .run(&fixture, &format!("fencelab test dell/idrac9 --no-wait {HEALTHY} -- ./job.sh"))
            .assert_success();
    }
}

#[test]
fn the_two_folders_of_one_bmc_stand_in_for_each_other() {
    let redfish = reset("bmc1", "ForceOff").replace("System.Embedded.1", "1");
    let ipmi = format!("{IPMITOOL} -H bmc1 -P {PASSWORD} power off");

    for (device, script, other) in
        [("supermicro/x11", redfish, "supermicro/redfish"), ("supermicro/redfish", ipmi, "supermicro/x11")]
    {
        test(&with_script(&script), &format!("{device} --no-wait {HEALTHY}"))
            .assert_success()
            .assert_prints(&format!("The built-in {other} stood in"));
    }
}

#[test]
fn a_boot_device_expires_while_the_script_waits_but_not_while_the_bmc_restarts() {
    let bmc = format!("{IPMITOOL} -H bmc1 -P {PASSWORD} chassis");
    let fixture =
        with_script(&format!("set -e; {bmc} bootdev pxe; {bmc} power off; sleep 80; {bmc} power on"));

    test(&fixture, &format!("dell/idrac9 --no-wait {HEALTHY}"))
        .assert_exit(Exit::Findings)
        .assert_prints("expired")
        .assert_prints("0x08")
        .assert_never_prints("record");
    test(&fixture, "dell/idrac9 --no-wait --power on --fault 'bmc-reset(after,50s)@off'").assert_success();
}

fn curl(arguments: &str, path: &str) -> String {
    format!("curl -gkfsS -m 20 -u root:{PASSWORD} {arguments} 'https://bmc1/redfish/v1/{path}'")
}

#[test]
fn each_read_that_shows_the_power_gets_the_faults_of_a_status() {
    for path in ["Systems?$expand=*($levels=1)", "Chassis/System.Embedded.1"] {
        let (off, read) = (reset("bmc1", "ForceOff"), curl("", path));
        let fixture = with_script(&format!("{off} || exit 1; ! {read} | grep -q '\"PowerState\":\"On\"'"));

        test(&fixture, "dell/idrac9 --power on --fault 'state(powering-off)'").assert_exit(Exit::Findings);
        test(&fixture, "dell/idrac9 --power on --fault 'not-done + state(power-off)'")
            .assert_never_prints("UNSAFE");
    }
}

#[test]
fn a_state_that_no_answer_shows_gives_no_finding_about_a_healthy_device() {
    test(&with_script(&reset("bmc1", "ForceOff")), "dell/idrac9 --power on --fault 'state(powering-off)'")
        .assert_exit(Exit::Untested);
}

#[test]
fn a_start_is_the_right_restart_for_a_server_that_is_said_to_be_off() {
    let bmc = format!("{IPMITOOL} -H bmc1 -P {PASSWORD} power");
    let fixture =
        with_script(&format!("if {bmc} status | grep -q 'is off'; then {bmc} on; else {bmc} reset; fi"));

    test(&fixture, "dell/idrac9 --power on --fault 'state(power-off)'")
        .assert_prints("the command restarts the server")
        .assert_never_prints("UNSAFE");
}

#[test]
fn an_ignored_property_is_a_refused_write() {
    let boot = r#"-X PATCH --json '{"Boot": {"BootSourceOverrideEnabled": "Once", "BootTarget": "Pxe"}}'"#;

    test(&with_script(&curl(boot, "Systems/1")), &format!("hpe/ilo5 {HEALTHY}"))
        .assert_exit(Exit::Untested)
        .assert_prints("but ignores Boot/BootTarget");
}

#[test]
fn a_failure_shows_the_last_request_and_no_password() {
    let fail = "echo cannot go on with walnut or Maple41Zq; exit 1";
    let off = reset("bmc1", "ForceOff").replace(PASSWORD, "walnut");
    for (script, hint) in [
        (fail.to_owned(), "Its output is left out"),
        (format!("curl -ks https://bmc1/redfish/v1/; {fail}"), "Its output is left out"),
        (format!("{off}; {fail}"), "ComputerSystem.Reset` with `status 204`. If the command works"),
    ] {
        test(&with_script(&script), &format!("dell/idrac9 {HEALTHY}"))
            .assert_exit(Exit::Untested)
            .assert_prints(hint)
            .assert_never_prints("walnut")
            .assert_never_prints("Maple41Zq");
    }
}

#[test]
fn the_path_of_a_write_is_no_secret() {
    let insert = r#"-X PATCH --json '{"Image": "http://192.0.2.2/a.iso", "Inserted": true}'"#;

    test(
        &with_script(&curl(insert, "Managers/1/VirtualMedia/EXT1")),
        &format!("lenovo/xcc-redfish {HEALTHY}"),
    )
    .assert_success()
    .assert_prints("VirtualMedia/EXT1");
}

#[test]
fn an_ilo_confirms_its_actions_in_the_form_of_an_error() {
    let off = curl(r#"--json '{"ResetType": "ForceOff"}'"#, "Systems/1/Actions/ComputerSystem.Reset");
    let insert = curl(
        r#"--json '{"Image": "http://192.0.2.2/a.iso"}'"#,
        "Managers/1/VirtualMedia/2/Actions/Oem/Hpe/HpeiLOVirtualMedia.InsertVirtualMedia",
    );
    for (device, action) in [("hpe/ilo4", &off), ("hpe/ilo5", &insert), ("hpe/ilo6-redfish", &off)] {
        let fixture = with_script(&format!("{action} | grep -q '^{{\"error\":.*Success'"));

        test(&fixture, &format!("{device} --no-wait {HEALTHY}")).assert_success();
    }
}

#[test]
fn a_port_of_the_scripts_choice_may_have_plain_http() {
    let fixture = with_script(&reset("192.0.2.7:8000", "ForceOff").replace("https:", "http:"));

    test(&fixture, &format!("dell/idrac9 --no-wait {HEALTHY}"))
        .assert_success()
        .assert_prints("on 192.0.2.7:8000, the command switches the server off");
}
