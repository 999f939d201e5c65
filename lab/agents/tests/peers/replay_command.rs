//! Clients that are no fence agents are recorded, and then replayed with the very same command.

mod copies;
mod jobs;
mod observing;
mod redfish_jobs;
mod scripts;
mod trust;
mod under_faults;
mod values;
mod ways_out;
mod without_namespaces;
mod writes;

use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource, Snmpd, SnmpdSetup, Sshd};

use crate::fixture::{Exit, Fixture, Run};

const PASSWORD: &str = "Walnut77x";
const OUTLET: &str = ".1.3.6.1.4.1.318.1.1.4.4.2.1.3.1";

/// Switches a server off. Nothing shows that its argument is a password.
const PYTHON_CLIENT: &str = r#"
import base64, http.client, json, sys
login = base64.b64encode(f"admin:{sys.argv[1]}".encode()).decode()
headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
bmc = http.client.HTTPSConnection("192.0.2.5")
bmc.request("POST", "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset", json.dumps({"ResetType": "ForceOff"}), headers)
sys.exit(bmc.getresponse().status > 299)
"#;

/// Logs in on the serial port in its first argument, types the second, and waits for an answer without a timeout.
const SERIAL_CLIENT: &str = r#"
import os, sys, termios, tty
line = os.open(sys.argv[1], os.O_RDWR | os.O_NOCTTY)
tty.setraw(line)
settings = termios.tcgetattr(line)
settings[4] = settings[5] = termios.B9600
termios.tcsetattr(line, termios.TCSANOW, settings)
for text, prompt in [("", b"Username"), ("lab", b"Password"), ("Walnut77x", b">")]:
    os.write(line, text.encode() + b"\r")
    seen = b""
    while prompt not in seen:
        seen += os.read(line, 999)
os.write(line, sys.argv[2].encode() + b"\r")
os.read(line, 999)
"#;

/// Runs a line of the shell, in which `fencelab` is this program.
fn shell(fixture: &Fixture, line: &str) -> Run {
    fixture.run_command(&mut fixture.shell(&format!(r#"PATH="${{0%/*}}:$PATH:/usr/sbin"; {line}"#)))
}

/// Checks that the command of `off.jsonl` passes, and that it fails with one word changed.
fn assert_replays(fixture: &Fixture, command: &str, (word, other): (&str, &str)) {
    let replay = |command: &str| {
        let run =
            shell(fixture, &format!("fencelab replay off.jsonl --junit r.xml --json r.json -- {command}"));
        run.assert_never_prints(PASSWORD);
        assert!(!(fixture.read("r.xml") + &fixture.read("r.json")).contains(PASSWORD));
        run
    };

    let same = replay(command);
    same.assert_success().assert_prints("AS RECORDED.");
    assert!(fixture.read("r.xml").contains("<testcase"));

    replay(&command.replace(word, other)).assert_exit(Exit::Findings).assert_prints("DIFFERS.");
    assert!(fixture.read("r.xml").contains("<failure"));
}

/// Records these actions of ipmitool. Returns its command without the action, and the BMC, which is on again.
fn with_ipmitool(actions: &[&str]) -> (Fixture, String, IpmiSim) {
    let fixture = Fixture::new();
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let ((user, password), address) = (IpmiSim::LOGIN, sim.address);
    let command = format!(
        "ipmitool -I lanplus -C3 -H {} -p {} -U {user} -P {password} chassis power",
        address.ip(),
        address.port()
    );
    for action in actions {
        let record = format!("fencelab record --link ipmi --device {address} -o {action}.jsonl");
        shell(&fixture, &format!("{record} -- {command} {action}")).assert_success();
    }
    shell(&fixture, &format!("{command} on")).assert_success();
    (fixture, command, sim)
}

/// Records a client in a network of the test's own, in which an emulated device has the address 192.0.2.5.
fn with_recording(device: &str, link: &str, user: &str, client: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write_program(
        "scene",
        &format!(
            "#!/bin/sh -e\nip link set lo up\nip address add 192.0.2.5/32 dev lo\n\
             FENCELAB_USER={user} FENCELAB_PASSWORD={PASSWORD} fencelab emulate {device} --listen 192.0.2.5 --expose -- \
             env -u FENCELAB_USER -u FENCELAB_PASSWORD fencelab record --link {link} --device 192.0.2.5 -o off.jsonl -- \
             {client}\n"
        ),
    );
    shell(&fixture, "unshare -rn ./scene").assert_success().assert_never_prints("failed with exit code");
    fixture
}

#[test]
fn ipmitool_is_replayed_and_does_not_reach_the_real_bmc() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);

    assert_replays(&fixture, &format!("{command} off"), ("power off", "power cycle"));
    assert!(sim.is_on());
}

#[test]
fn the_output_of_a_command_is_all_that_a_script_reads() {
    let (fixture, command, _) = with_ipmitool(&["status"]);

    let run = shell(&fixture, &format!("fencelab replay status.jsonl -- {command} status > out"));

    run.assert_success().assert_prints("AS RECORDED.");
    assert_eq!(fixture.read("out"), "Chassis Power is on\n");
}

#[test]
fn a_folder_is_replayed_by_the_action_of_the_command_or_by_a_placeholder() {
    let (fixture, command, _) = with_ipmitool(&["off", "status"]);
    let replay = |action: &str| shell(&fixture, &format!("fencelab replay . -- {command} {action}"));

    replay("off").assert_success().assert_prints("1 action had").assert_prints("skipped: status.jsonl");
    replay("{action}").assert_success().assert_prints("2 actions had");
    replay("cycle").assert_exit(Exit::Findings).assert_prints("2 of 2");
}

#[test]
fn a_folder_without_a_command_names_the_form_that_works() {
    let (fixture, ..) = with_ipmitool(&["off"]);

    for line in ["replay .", "replay . --agent ipmitool", "replay . --agent fence_ipmilan"] {
        fixture.run(line).assert_exit(Exit::Untested).assert_prints("`fencelab replay PATH -- COMMAND`");
    }
}

#[test]
fn a_transcript_puts_no_command_into_a_script() {
    let (fixture, ..) = with_ipmitool(&["off"]);
    fixture.write(
        "off.jsonl",
        fixture.read("off.jsonl").replace(r#""action":"off""#, r#""action":"off;touch made""#),
    );

    shell(&fixture, "fencelab replay . --allow-write . -- sh -c 'echo {action}'").assert_exit(Exit::Untested);
    assert!(!fixture.path("made").exists());
}

#[test]
fn a_wrong_user_is_told_the_recorded_one() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let user = IpmiSim::LOGIN.0;
    let command = command.replace(&format!("-U {user}"), "-U nobody");

    shell(&fixture, &format!("fencelab replay off.jsonl -- {command} off"))
        .assert_exit(Exit::Findings)
        .assert_prints(&format!("logged in as nobody; the replay expects {user} or lab"));
}

#[test]
fn a_command_that_waits_longer_fails_against_its_baseline_without_the_wait() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let replay = |option: &str, wait: u32| {
        shell(
            &fixture,
            &format!("fencelab replay off.jsonl {option} speed.json -- sh -c 'sleep {wait}; {command} off'"),
        )
    };

    replay("--json", 0).assert_success();
    replay("--baseline", 0).assert_success().assert_prints("Speed: THE SAME");
    replay("--baseline", 500).assert_exit(Exit::Findings).assert_never_prints("Real time");
}

#[test]
fn a_command_that_cannot_start_is_no_difference() {
    let (fixture, ..) = with_ipmitool(&["off"]);

    for command in ["./absent", "./absent {host} {port}"] {
        fixture.run(&format!("replay off.jsonl -- {command}")).assert_exit(Exit::Command);
    }
}

#[test]
fn snmpset_is_replayed_with_its_community_or_its_two_passphrases() {
    let setup = SnmpdSetup::new()
        .community(PASSWORD, true)
        .line(&format!("createUser admin SHA {PASSWORD} AES Hazelnut88y"))
        .line("rwuser admin priv")
        .object(OUTLET, "integer", "1");
    let snmpd = Snmpd::start(&setup);

    for login in [
        format!("-v2c -c {PASSWORD}"),
        format!("-v3 -l authPriv -u admin -a SHA -A {PASSWORD} -x AES -X Hazelnut88y"),
    ] {
        let fixture = Fixture::new();
        let command = format!("snmpset {login} {} {OUTLET} i 2", snmpd.address);
        shell(
            &fixture,
            &format!("fencelab record --link snmp --device {} -o off.jsonl -- {command}", snmpd.address),
        )
        .assert_success();

        assert_replays(&fixture, &command, ("i 2", "i 1"));
    }
}

#[test]
fn curl_is_replayed_and_verifies_the_certificate() {
    let command = format!(
        "curl -fsS -u admin:{PASSWORD} -H Content-Type:application/json -d '{{\"ResetType\":\"ForceOff\"}}' \
         https://192.0.2.5/redfish/v1/Systems/1/Actions/ComputerSystem.Reset"
    );
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);

    assert_replays(&fixture, &command, ("ForceOff", "On"));
}

#[test]
fn a_password_that_fencelab_cannot_find_is_accepted() {
    let command = format!("python3 -c '{PYTHON_CLIENT}' {PASSWORD}");
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);

    assert_replays(&fixture, &command, ("ForceOff", "On"));
}

#[test]
fn ssh_is_replayed_with_its_input_and_without_its_key() {
    let (fixture, sshd) = (Fixture::new(), Sshd::start(""));
    fixture.copy(sshd.identity(), "key");
    fixture.write("input", "echo outlet 3 off\nexit\n");
    fixture.write("other", "echo outlet 3 on\nexit\n");
    let command = format!(
        "ssh -F none -o StrictHostKeyChecking=accept-new -T -i key -p {} 127.0.0.1 < input",
        sshd.address.port()
    );
    let record = format!("chmod 600 key; fencelab record --link ssh --device {} -o off.jsonl", sshd.address);
    shell(&fixture, &format!("{record} -- {command}")).assert_success().assert_prints("outlet 3 off");
    std::fs::remove_file(fixture.path("key")).unwrap();

    assert_replays(&fixture, &command, ("input", "other"));
}

#[test]
fn a_user_that_is_masked_because_it_equals_the_password_is_accepted() {
    let command =
        format!("ipmitool -I lanplus -C3 -H 192.0.2.5 -U {PASSWORD} -P {PASSWORD} chassis power off");
    let fixture = with_recording("dell/idrac9 --port 623", "ipmi", PASSWORD, &command);

    assert_replays(&fixture, &command, ("power off", "power on"));
}

#[test]
fn a_serial_port_is_replaced_in_the_arguments_and_for_a_script() {
    let fixture = Fixture::new();
    fixture.write("client.py", SERIAL_CLIENT);
    let command = "python3 client.py ./port '/off 2,y'";
    let record =
        format!("ln -s $1 port; fencelab record --link serial --device ./port -o off.jsonl -- {command}");
    fixture.write("scene", record);
    shell(
        &fixture,
        &format!("FENCELAB_PASSWORD={PASSWORD} fencelab emulate wti/nps -- sh -e scene {{path}}"),
    )
    .assert_success();

    assert_replays(&fixture, command, ("/off", "/on"));
    // Only a port in `/dev` can be replaced for a script that opens it by itself.
    std::fs::remove_file(fixture.path("port")).unwrap();
    fixture.write("script", command.replace("./port", "/dev/ttyUSB7"));
    fixture.run("replay off.jsonl -- sh script").assert_exit(Exit::Findings).assert_prints("not started");
    fixture.edit("off.jsonl", r#""fixed-path":"./port""#, r#""fixed-path":"/dev/ttyUSB7""#);
    fixture.run("replay off.jsonl -- sh script").assert_success();
}

#[test]
fn the_last_bytes_on_a_serial_line_count() {
    let fixture = Fixture::new();
    let transcript = [
        r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"Relay"},"link":{"protocol":"serial","transport":"serial"}}"#,
        r#"{"t":0,"s":0,"mark":"begin","action":"off","plug":"3"}"#,
        r#"{"t":0,"s":1,"open":{}}"#,
        r#"{"t":0,"s":1,"from":"agent","text":"off 3\r"}"#,
        r#"{"t":0.1,"s":0,"mark":"end","action":"off","plug":"3","exit":0}"#,
    ];
    fixture.write("off.jsonl", transcript.join("\n") + "\n");
    let replay = |line: &str| shell(&fixture, &format!(r#"fencelab replay off.jsonl -- sh -c "{line}""#));

    replay(r"printf 'off 3\r' >{path}").assert_success();
    replay(r"printf 'off 3\r' >{path}; printf 'off 4\r' >{path}").assert_exit(Exit::Findings);
}

#[test]
fn a_transcript_of_programs_does_not_open_the_network() {
    let fixture = Fixture::new();
    fixture.copy("transcripts/corpus/llnl/powerman/on.jsonl", "tapes/on.jsonl");

    shell(
        &fixture,
        "readlink /proc/self/ns/net >own; fencelab replay tapes/on.jsonl -- readlink /proc/self/ns/net >its",
    )
    .assert_exit(Exit::Findings);

    assert!(fixture.read("its").starts_with("net:"));
    assert_ne!(fixture.read("its"), fixture.read("own"));
}
