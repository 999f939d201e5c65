//! The job of a script is every write that the real device has accepted, whether or not the emulator knows it.

use fencelab_peers::{Snmpd, SnmpdSetup};

use super::jobs::{record, record_one_bmc, run};
use super::{PASSWORD, shell, with_ipmitool};
use crate::fixture::{Exit, Fixture, Run};

const HEALTHY: &str = "test job --power on --fault ''";

/// Lights a lamp, which it reads back, and the boot device. Then it restarts the server.
const INSTALL: &str = r#"
api() { curl -fsSk -m 20 -u "admin:$(<password)" "${@:2}" "https://192.0.2.1/redfish/v1/Systems/1$1"; }
api '' -X PATCH --json '{"IndicatorLED": "Lit"}' || exit 1
api '' -X PATCH --json '{"Boot": {"BootSourceOverrideEnabled": "Once", "BootSourceOverrideTarget": "Pxe"}}' || exit 2
api '' | grep -q '"Lit"' || exit 3
api /Actions/ComputerSystem.Reset --json '{"ResetType": "GracefulRestart"}'
"#;

fn record_install() -> Fixture {
    let steps = "fencelab record --link redfish --device 192.0.2.1 -o job -- ./script";
    record(INSTALL, &[(1, "generic/redfish --port 443")], steps)
}

#[test]
fn each_write_is_refused_once_and_only_an_ignored_one_is_found() {
    let fixture = record_install();
    // The read shows whether the lamp was lit, so the script may ignore that answer.
    fixture.edit("script", "|| exit 1", "");
    run(&fixture, "test job --cases 6").assert_success();
    // This variant of the device refuses the recorded restart.
    run(&fixture, "test job --power on --shape quirk=power-button --fault ''").assert_never_prints("UNSAFE");

    fixture.edit("script", "|| exit 2", "");
    let found = run(&fixture, "test job --cases 6");
    found.assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints("has not accepted `PATCH");

    let entry =
        "[[finding]]\nagent = \"*\"\ndevice = \"*\"\nproperty = \"no-false-off\"\nreason = \"optional\"\n";
    fixture.write("list.toml", format!("{entry}condition = [\"BootSourceOverrideTarget\"]\n"));
    run(&fixture, "test job --cases 6 --expected list.toml").assert_success();
    fixture.edit("script", "|| exit 3", "");
    run(&fixture, "test job --cases 6 --expected list.toml")
        .assert_exit(Exit::Findings)
        .assert_prints("IndicatorLED");
}

#[test]
fn another_value_changes_the_job_and_an_added_read_does_not() {
    let fixture = record_install();
    let script = fixture.read("script");
    for (old, new, change) in [
        ("Pxe", "Cd", "BootSourceOverrideTarget=\"Cd\""),
        ("GracefulRestart", "ForceRestart", "ForceRestart"),
        ("api '' -X PATCH --json '{\"Boot", ": '{", "no longer writes"),
    ] {
        fixture.write_program("script", &script.replace(old, new));
        for verb in ["replay job", HEALTHY] {
            let changed = run(&fixture, verb);
            changed.assert_exit(Exit::Findings).assert_prints("the job has changed").assert_prints(change);
            changed.assert_never_prints("UNSAFE");
        }
    }

    fixture.write_program("script", &script.replace("|| exit 2", "&& api /../../Managers || exit 2"));
    for verb in ["replay job", HEALTHY] {
        run(&fixture, verb).assert_success();
    }
}

#[test]
fn a_write_that_the_emulator_lacks_is_judged_over_ipmi() {
    let (fixture, command, sim) = with_ipmitool(&[]);
    let bmc = command.replace(" chassis power", "");
    fixture.write_program(
        "script",
        &format!("#!/bin/sh\n{bmc} raw 0x04 0x12 0x01 0x01 || exit 1\n{command} off\n"),
    );
    run(&fixture, &format!("record --link ipmi --device {} -o job", sim.address)).assert_success();
    fixture.edit("script", "#!/bin/sh\n", &format!("#!/bin/sh\n{bmc} sel list\n"));
    run(&fixture, "replay job").assert_success();
    run(&fixture, "test job --no-wait --cases 4").assert_success();

    fixture.edit("script", "|| exit 1", "");

    run(&fixture, "test job --no-wait --cases 4").assert_exit(Exit::Findings).assert_prints("`Set PEF");
}

#[test]
fn the_writes_to_an_unknown_object_are_judged_but_not_the_power() {
    // The port of a PoE switch (RFC 3621).
    let port = ".1.3.6.1.2.1.105.1.1.1.3.1.7";
    let snmpd = Snmpd::start(&SnmpdSetup::new().community(PASSWORD, true).object(port, "integer", "1"));
    let fixture = Fixture::new();
    let set = format!("snmpset -v2c -c {PASSWORD} {} {port} i", snmpd.address);
    fixture.write_program("script", &format!("#!/bin/sh\n{set} 2 || exit 1\n{set} 1\n"));
    shell(&fixture, &format!("fencelab record --link snmp --device {} -o job -- ./script", snmpd.address))
        .assert_success();
    run(&fixture, "test job").assert_success().assert_prints("The power was not judged");

    fixture.edit("script", "|| exit 1", "");

    run(&fixture, "test job --cases 4").assert_exit(Exit::Findings).assert_prints("3.1.7 = 2");
}

#[test]
fn the_user_that_a_write_names_is_one_of_its_values() {
    let script = r#"curl -fsSk -m 20 -u "admin:$(<password)" --json '{"Image": "http://images/a.iso", "UserName": "alice"}' \
        https://192.0.2.1/redfish/v1/Systems/1/VirtualMedia/Cd/Actions/VirtualMedia.InsertMedia"#;
    let steps = "fencelab record --link redfish --device 192.0.2.1 -o job -- ./script";
    let fixture = record(script, &[(1, "generic/redfish --port 443")], steps);
    run(&fixture, "replay job").assert_success();

    fixture.edit("script", "alice", "bobby");

    run(&fixture, "replay job").assert_exit(Exit::Findings).assert_prints("the job has changed");
}

/// Returns what `replay` says about a script after an edit, and undoes the edit.
pub(super) fn replay_with(fixture: &Fixture, old: &str, new: &str) -> Run {
    let script = fixture.read("script");
    fixture.edit("script", old, new);
    let replayed = run(fixture, "replay job");
    fixture.write_program("script", &script);
    replayed
}

#[test]
fn each_boot_parameter_of_the_script_counts_in_its_order() {
    let tool = "tool() { ipmitool -I lanplus -C3 -H 192.0.2.1 -U admin -f password \"$@\"; }\nset -e\n";
    let (timer, device) = ("tool raw 0 8 3 8", "bmc bootdev pxe | grep -q 'to pxe'");
    let job = format!("{timer}; {device}; switch off");
    let fixture = record_one_bmc(&format!("{tool}{job}"));
    // ipmitool ignores a refusal of its own parameters.
    run(&fixture, "test job --cases 6").assert_success();
    replay_with(&fixture, &job, &format!("tool user test 2 16 any || true; {job}")).assert_success();

    for (changed, words) in [
        (format!("{device}; switch off"), "no longer writes `Set System Boot Options` with 0308"),
        (format!("tool raw 0 8 4 2 2; {job}"), "it writes `Set System Boot Options`"),
        (format!("{device}; {timer}; switch off"), "came before `Set System Boot Options`"),
        (format!("{timer}; switch off; {device}"), "after a power command"),
    ] {
        replay_with(&fixture, &job, &changed).assert_exit(Exit::Findings).assert_prints(words);
    }
}

#[test]
fn a_read_that_was_recorded_only_after_a_refused_write_decides_nothing() {
    // The switch of a PoE port, and its detection status (RFC 3621).
    let (port, status) = (".1.3.6.1.2.1.105.1.1.1.3.1.7", ".1.3.6.1.2.1.105.1.1.1.6.1.7");
    let setup = SnmpdSetup::new().community(PASSWORD, true);
    let snmpd = Snmpd::start(&setup.object(port, "integer", "1").object(status, "integer", "1"));
    let (fixture, options) = (Fixture::new(), format!("-v2c -Oqv -c {PASSWORD} {}", snmpd.address));
    let check = format!("[ \"$(snmpget {options} {status})\" = 1 ]");
    fixture.write_program("script", &format!("#!/bin/sh\nsnmpset {options} {port} i 2 || exit 1\n{check}\n"));
    run(&fixture, &format!("record --link snmp --device {} -o job", snmpd.address))
        .assert_success()
        .assert_never_prints("what was switched");
    run(&fixture, "test job --cases 4").assert_success();

    fixture.edit("script", "|| exit 1", "");

    run(&fixture, "test job --cases 4")
        .assert_exit(Exit::Untested)
        .assert_prints("does not show the answer to a read of")
        .assert_never_prints("UNSAFE");
}

#[test]
fn a_login_comes_from_the_call_of_the_tool_and_a_new_password_is_undecided() {
    let tool = "tool() { ipmitool -I lanplus -C3 -N1 -R1 -H 192.0.2.1 -U admin -P \"$(echo $1 | rev)\" \"${@:2}\"; }";
    let old = String::from_iter(PASSWORD.chars().rev());
    let check = format!("tool {old} mc info");
    let fixture = record_one_bmc(&format!("{tool}\ntool {old} user set password 5 Aspen62Wd && {check}"));
    fixture.write("password", "unrelated");
    for verb in ["replay job", HEALTHY] {
        run(&fixture, verb).assert_success();
    }

    fixture.edit("script", &check, "tool dW26nepsA mc info");

    for verb in ["replay job", HEALTHY] {
        run(&fixture, verb).assert_exit(Exit::Untested).assert_prints("has changed a password");
    }
}
