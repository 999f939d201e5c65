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
