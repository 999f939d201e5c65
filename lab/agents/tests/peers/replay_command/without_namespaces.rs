//! The main jobs work on a machine without user namespaces, and no test starts on one without any sandbox.

use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource};

use super::{PASSWORD, PYTHON_CLIENT, with_ipmitool};
use crate::fixture::{Exit, Fixture, Run};
use crate::machine::Machine;
use crate::support::rack::FENCELAB;

fn run(fixture: &Fixture, line: &str) -> Run {
    Machine::WithoutNamespaces.run(fixture, line)
}

#[test]
fn clients_are_recorded_and_replayed_with_the_address_of_their_device() {
    let reset = r#"-H Content-Type:application/json -d '{"ResetType":"ForceOff"}' https://192.0.2.5/redfish/v1/Systems/1/Actions/ComputerSystem.Reset"#;
    let outlet = ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3";
    for (device, link, client) in [
        (
            "dell/idrac9 --port 623",
            "ipmi",
            format!("ipmitool -I lanplus -C3 -H 192.0.2.5 -U admin -P {PASSWORD} power off"),
        ),
        ("apc/rpdu --port 161", "snmp", format!("snmpset -v1 -c {PASSWORD} 192.0.2.5 {outlet} i 2")),
        ("generic/redfish --port 443", "redfish", format!("curl -fsS -u admin:{PASSWORD} {reset}")),
        ("generic/redfish --port 443", "redfish", format!("python3 client.py {PASSWORD}")),
    ] {
        let fixture = Fixture::new();
        fixture.write("client.py", PYTHON_CLIENT);
        fixture.write(
            "scene",
            format!(
                "ip link set lo up\nip address add 192.0.2.5/32 dev lo\n\
                 FENCELAB_USER=admin FENCELAB_PASSWORD={PASSWORD} {FENCELAB} emulate {device} --listen 192.0.2.5 --expose -- \
                 env -u FENCELAB_USER -u FENCELAB_PASSWORD fencelab record --link {link} --device 192.0.2.5 -o off.jsonl -- {client}\n\
                 fencelab replay off.jsonl -- {client}\n"
            ),
        );

        run(&fixture, "unshare -rn sh -e scene").assert_success().assert_prints("AS RECORDED.");
    }
}

#[test]
fn a_script_has_the_same_findings_on_both_machines() {
    let (fixture, command, sim) = with_ipmitool(&[]);
    let wait = "for _ in 1 2 3; do $bmc status | grep -q 'is on' || exit 0; sleep 9; done; exit 1";
    fixture.write_program("script", &format!("#!/bin/bash\nbmc='{command}'\n$bmc off || exit 1\n{wait}\n"));
    run(&fixture, &format!("fencelab record --link ipmi --device {} -o off.jsonl -- ./script", sim.address))
        .assert_success();

    let [usual, filtered] = Machine::PROTECTED.map(|machine| {
        machine
            .run(&fixture, "fencelab test off.jsonl --cases 40 --seed 1 --json r.json -- ./script")
            .assert_exit(Exit::Findings);
        let report = fixture.read_json("r.json");
        Vec::from_iter(report["findings"].as_array().unwrap().iter().map(|finding| finding["id"].clone()))
    });

    assert_eq!(usual, filtered);
}

#[test]
fn a_blocked_write_gives_neither_a_pass_nor_a_finding() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    // The first script fails only because it cannot write its log, and the second succeeds only for that reason.
    let careless = format!("echo start >>log\n{command} off || echo failed >>log");
    let careful = format!("{command} off || touch failed\ntest ! -e failed");
    // The third writes its file on a healthy device too.
    let tidy = format!("true >failed\n{command} off || echo yes >failed\ntest ! -s failed");

    for (script, usual) in [(careless, Exit::Findings), (careful, Exit::Success), (tidy, Exit::Success)] {
        fixture.write("script", format!("cd '{}'\n{script}", fixture.path_text("")));
        let test = "fencelab test off.jsonl --no-wait --cases 30 -- sh script";

        Machine::Usual.run(&fixture, test).assert_exit(usual);
        run(&fixture, test).assert_exit(Exit::Untested).assert_prints("could not change");
    }
}

#[test]
fn a_script_may_append_to_its_log_and_only_an_allowed_change_is_kept() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("logs/old", "old\n");
    fixture
        .write("script", format!("echo new >>logs/old; echo new >>log; grep -q new logs/old; {command} off"));

    for machine in Machine::PROTECTED {
        for verb in ["replay off.jsonl", "test off.jsonl --no-wait --cases 1"] {
            machine.run(&fixture, &format!("fencelab {verb} -- sh -e script")).assert_success();
        }
        assert_eq!(fixture.read("logs/old"), "old\n");

        machine
            .run(&fixture, "fencelab replay off.jsonl --allow-write logs -- sh -e script")
            .assert_success();
        assert_eq!(fixture.read("logs/old"), "old\nnew\n");
        assert!(!fixture.path("log").exists());
        fixture.write("logs/old", "old\n");
    }
}

#[test]
fn a_write_that_fails_on_every_machine_does_not_prevent_a_pass() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let attempts =
        "echo >missing/log; mkdir missing/folder; echo >script/log; echo >>/var/lib/libuuid/clock.txt";
    fixture.write("script", format!("{attempts}\n{command} off"));

    run(&fixture, "fencelab test off.jsonl --no-wait --cases 1 -- sh script").assert_success();
}

#[test]
fn a_script_can_start_its_own_ssh_agent() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("script", format!("ssh-agent sh -c 'ssh-add -l; test $? = 1' && {command} off"));

    run(&fixture, "fencelab test off.jsonl --no-wait --cases 1 -- sh script").assert_success();
}

#[test]
fn the_hidden_files_of_the_home_are_private_and_writable() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("../home/.cache/old", "old\n");
    fixture.write("../home/.cache/sub/old", "");
    let start = "grep -qx old ~/.cache/old && mkdir -p ~/.cache/a/b && rm -r ~/.cache/sub && echo new >~/.cache/old || exit 1";
    let careless = format!("{command} off || echo failed >>~/.cache/old");
    let careful = format!("{command} off || touch ~/.failed\ntest ! -e ~/.failed");
    let test = "fencelab test off.jsonl --no-wait --cases 3 -- sh script";

    for (script, exit) in [(careless, Exit::Findings), (careful, Exit::Success)] {
        fixture.write("script", format!("{start}\n{script}"));
        run(&fixture, test).assert_exit(exit);
    }
    fixture.write("script", format!("echo >~/log\n{command} off"));
    run(&fixture, test).assert_exit(Exit::Untested).assert_prints("/home/log");

    assert_eq!(fixture.list("../home"), [".cache", ".local"], "the second has the stored runs");
    assert_eq!(fixture.list("../home/.cache"), ["old", "sub"]);
    assert_eq!(fixture.read("../home/.cache/old"), "old\n");
}

#[test]
fn a_tested_script_has_a_temporary_folder_although_the_user_has_named_none() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture
        .write("script", format!("echo off >\"${{TMPDIR:?}}/action\"\n{command} $(cat \"$TMPDIR/action\")"));

    for machine in Machine::PROTECTED {
        let line = "unset TMPDIR; fencelab test off.jsonl --cases 1 -- sh -e script";
        machine.run(&fixture, line).assert_success();
    }
}

#[test]
fn a_signal_does_not_make_an_open_fail() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    // Python's handlers lack SA_RESTART, and ctypes does not repeat a call.
    let opens = "import ctypes, os, signal
c, parent = ctypes.CDLL(None), os.getpid()
signal.signal(signal.SIGUSR1, lambda *_: None)
if not (child := os.fork()):
    while True: os.kill(parent, signal.SIGUSR1); os.sched_yield()
failures = sum(c.close(c.open(b'opens.py', turn % 2)) for turn in range(600))
os.kill(child, 9)
os._exit(failures != 0)";
    fixture.write("opens.py", opens);
    fixture.write("script", format!("python3 opens.py && {command} off"));

    for machine in Machine::PROTECTED {
        machine.run(&fixture, "fencelab replay off.jsonl -- sh script").assert_success();
    }
}

#[test]
fn a_tested_script_changes_no_mode_or_time_through_a_descriptor() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("data/disk", "");
    let change = |call: &str| format!("python3 -c \"import os; os.{call}\" <data/disk");
    let calls =
        ["fchmod(0, 0o600)", "utime(0, (0, 0))", "chmod('/proc/self/fd/0', 0o600)"].map(change).join("\n");
    fixture.write("script", format!("install -d -m 701 data\n{calls}\n{command} off"));
    let state = || run(&fixture, "stat -c '%a %Y' data data/disk").text();
    let before = state();

    for (machine, words) in [(Machine::Usual, "1 case"), (Machine::WithoutNamespaces, "could not change")] {
        machine.run(&fixture, "fencelab test off.jsonl --cases 1 -- sh script").assert_prints(words);
        assert_eq!(state(), before);
    }
}

#[test]
fn a_client_that_drops_the_redirect_does_not_bypass_fencelab() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);
    let client = format!("env -u LD_PRELOAD {} off", command.replace("-C3", "-C3 -N1 -R1"));

    run(&fixture, &format!("fencelab replay off.jsonl -- {client}")).assert_never_prints("AS RECORDED.");
    assert!(sim.is_on());

    // A recording is to reach the device, but not past the recorder.
    let record = format!("fencelab record --link ipmi --device {} -o again.jsonl -- {client}", sim.address);
    run(&fixture, &record).assert_success().assert_prints("marked as `off`");
}

#[test]
fn without_any_sandbox_only_the_demo_and_a_recording_start() {
    let (fixture, command, first) = with_ipmitool(&["off"]);
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let started = fixture.path_text("started");
    fixture.write_program("fence_mine", &format!("#!/bin/sh\ntouch '{started}'\n"));

    for call in [
        format!("new --link ipmi --device {} --yes -- ./fence_mine", sim.address),
        format!("replay off.jsonl -- ./fence_mine {command} off"),
        "replay off.jsonl -- ./fence_mine {host} {port}".to_owned(),
        "test off.jsonl -- ./fence_mine".to_owned(),
        "test ./fence_mine generic/ipmi-2.0".to_owned(),
        "hunt ./fence_mine generic/ipmi-2.0 --cases 3".to_owned(),
        "bench agent ./fence_mine --device generic/ipmi-2.0".to_owned(),
    ] {
        let refusal = Machine::Unprotected.run(&fixture, &format!("! fencelab {call}"));

        refusal.assert_success().assert_prints("apparmor_restrict_unprivileged_userns=0");
        assert!(!fixture.path("started").exists(), "{call}");
    }
    let record =
        format!("fencelab record --link ipmi --device {} -o x.jsonl -- {command} status", first.address);
    Machine::Unprotected.run(&fixture, &record).assert_success();
    Machine::Unprotected.run(&fixture, "fencelab demo").assert_success().assert_prints("POSSIBLY UNSAFE");
}
