//! `fencelab test RECORDING -- COMMAND` judges a script by what the plug of its one device has done.

use fencelab_peers::{SnmpUser, Snmpd, SnmpdSetup};

use super::{PASSWORD, shell, with_ipmitool, with_recording};
use crate::fixture::{Exit, Fixture, Run};

const WAIT: &str = "for _ in 1 2 3 4 5; do $bmc status | grep -q 'is off' && exit 0; sleep 9; done; exit 1";

/// Waits for a server of Redfish. Nothing shows that its first argument is a password.
const PYTHON_CLIENT: &str = r#"
import base64, http.client, json, sys, time
headers = {"Authorization": "Basic " + base64.b64encode(f"admin:{sys.argv[1]}".encode()).decode(), "Content-Type": "application/json"}
def call(method, path, body=None):
    bmc = http.client.HTTPSConnection("192.0.2.5", timeout=9)
    bmc.request(method, "/redfish/v1/Systems/1" + path, body, headers)
    return bmc.getresponse().read()
call("POST", "/Actions/ComputerSystem.Reset", json.dumps({"ResetType": "ForceOff"}))
for _ in range(60):
    if json.loads(call("GET", ""))["PowerState"] == "Off":
        sys.exit(0)
    time.sleep(1)
sys.exit(1)
"#;

/// Records `script`, which switches ipmi_sim off and waits for that.
fn with_waiting_script() -> Fixture {
    let (fixture, command, sim) = with_ipmitool(&[]);
    fixture.write_program("script", &format!("#!/bin/bash\nbmc='{command}'\n$bmc off || exit 1\n{WAIT}\n"));
    shell(
        &fixture,
        &format!("fencelab record --link ipmi --device {} -o off.jsonl -- ./script", sim.address),
    )
    .assert_prints("marked as `off`");
    fixture
}

fn test(fixture: &Fixture, options: &str, command: &str) -> Run {
    shell(fixture, &format!("fencelab test off.jsonl {options} -- {command}"))
}

#[test]
fn a_careless_wait_is_found_with_its_line_and_repeated_by_its_command() {
    let fixture = with_waiting_script();
    fixture.edit("script", "grep -q 'is off' &&", "grep -q 'is on' ||");

    let run = test(&fixture, "--first --json r.json", "./script");

    run.assert_exit(Exit::Findings).assert_prints("reports success while the server still runs");
    run.assert_prints("script:4").assert_never_prints("agent");
    assert!(!fixture.read("r.json").contains(&format!("-P {}", fencelab_peers::IpmiSim::LOGIN.1)));
    let finding = &fixture.read_json("r.json")["findings"][0];
    let again = finding["replay"].as_str().unwrap();
    shell(&fixture, again).assert_exit(Exit::Findings);

    fixture.edit("script", "grep -q 'is on' ||", "grep -q 'is off' &&");
    shell(&fixture, again).assert_success();
}

/// Returns the text of a page that a reader sees.
fn visible_text(page: &str) -> String {
    let (_, body) = page.split_once("<body>").unwrap();
    body.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect::<Vec<_>>().join(" ")
}

#[test]
fn no_output_about_a_script_speaks_of_agents_nodes_or_clusters() {
    let fixture = with_waiting_script();
    test(&fixture, "--fault '' >healthy.txt", "./script").assert_success();
    fixture.edit("script", "done; exit 1", "done; exit 0");

    let reports =
        "--json r.json --html r.html --markdown r.md --junit r.xml --sarif r.sarif --findings saved";
    test(&fixture, &format!("--fault not-done --verbose {reports} >faulty.txt"), "./script")
        .assert_exit(Exit::Findings);
    let id = fixture.read_json("r.json")["findings"][0]["id"].as_str().unwrap().to_owned();
    for shown in ["r.json", &format!("r.json {id}"), "off.jsonl", &format!("saved/{id}*.jsonl")] {
        shell(&fixture, &format!("fencelab show {shown} >>shown.txt")).assert_success();
    }

    let mut texts = Vec::from(
        ["healthy.txt", "faulty.txt", "shown.txt", "r.md", "r.xml", "r.sarif"].map(|it| fixture.read(it)),
    );
    texts.push(visible_text(&fixture.read("r.html")));
    for text in texts {
        assert!(!["agent", "node", "cluster"].iter().any(|word| text.contains(word)), "{text}");
    }
    assert!(fixture.read("shown.txt").contains("command should"));
    shell(&fixture, &format!("fencelab reproduce r.json {id}"))
        .assert_exit(Exit::Untested)
        .assert_prints("your own command");
}

#[test]
fn a_dropped_wait_and_an_endless_one_fail() {
    let fixture = with_waiting_script();
    test(&fixture, "--fault not-done", "./script").assert_success();

    fixture.edit("script", WAIT, "exit 0");
    test(&fixture, "--fault not-done", "./script").assert_exit(Exit::Findings).assert_prints("--no-wait");

    fixture.edit("script", "exit 0", "until $bmc status | grep -q 'is off'; do sleep 60; done");
    test(&fixture, "--fault not-done", "./script").assert_exit(Exit::Findings).assert_prints("does not end");
}

#[test]
fn a_command_that_does_not_wait_has_one_finding_unless_that_is_allowed() {
    let (fixture, command, _) = with_ipmitool(&["off"]);

    test(&fixture, "--json r.json", &format!("{command} off")).assert_exit(Exit::Findings);
    let findings = fixture.read_json("r.json")["findings"].as_array().unwrap().clone();
    let failing = findings.iter().filter(|it| it["expected"].is_null()).map(|it| &it["symptom"]);
    assert_eq!(Vec::from_iter(failing), ["no-wait"]);
    assert!(!fixture.read("r.json").contains(&format!("-P {}", fencelab_peers::IpmiSim::LOGIN.1)));

    test(&fixture, "--no-wait", &format!("{command} off")).assert_success().assert_prints("SAFE.");
    test(&fixture, "--no-wait --first", &format!("sh -c '{command} off; true'"))
        .assert_exit(Exit::Findings)
        .assert_prints("has not accepted");
}

#[test]
fn a_misreading_of_the_tool_is_shown_but_does_not_fail_a_careful_script() {
    let fixture = with_waiting_script();

    test(&fixture, "--fault 'not-done + empty@status' --json r.json", "./script").assert_success();

    assert_eq!(fixture.read_json("r.json")["findings"][0]["excuse"], "tool-bug");
}

#[test]
fn a_restart_or_a_soft_shutdown_does_not_pass_for_an_off() {
    let (fixture, command, _) = with_ipmitool(&["off"]);

    for verb in ["cycle", "reset", "soft"] {
        test(&fixture, "--fault ''", &format!("{command} {verb}"))
            .assert_exit(Exit::Findings)
            .assert_prints("its power command was `");
    }
}

#[test]
fn the_last_message_of_a_failed_trial_has_no_password() {
    let (fixture, command, _) = with_ipmitool(&["off"]);

    let run = test(&fixture, "", &format!("sh -c 'echo cannot run {command} >&2; exit 1'"));

    run.assert_exit(Exit::Untested)
        .assert_prints("cannot run")
        .assert_never_prints(&format!("-P {}", fencelab_peers::IpmiSim::LOGIN.1));
}

#[test]
fn the_login_of_redfish_is_taken_from_the_requests_and_is_in_no_report() {
    let command = format!("python3 -c '{PYTHON_CLIENT}' {PASSWORD}");
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);
    let options = "--fault 'state(powering-off)' --json r.json";

    test(&fixture, options, &command).assert_success();
    test(&fixture, options, &command.replace(r#"== "Off""#, r#"!= "On""#))
        .assert_exit(Exit::Findings)
        .assert_never_prints(PASSWORD);
    assert!(!fixture.read("r.json").contains(PASSWORD));
}

#[test]
fn the_login_is_taken_from_the_requests_in_real_time_too() {
    let command = format!("python3 -c '{PYTHON_CLIENT}' {PASSWORD}");
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);
    // The virtual clock cannot control a program that reads this file.
    fixture.write_program("with-uptime", "#!/bin/sh\ncat /proc/uptime\nexec \"$@\"\n");

    test(&fixture, "--fault '' --power on", &format!("./with-uptime {command}"))
        .assert_success()
        .assert_prints("real time");
}

/// Ends a client with a failure if it has more rights than a new process, or sees the files of an earlier run.
const WARM_CHECK: &str = r#"
import os
status = dict(line.split(":", 1) for line in open("/proc/self/status"))
assert os.geteuid() == 0 or not any(int(status[kind], 16) for kind in ("CapEff", "CapPrm", "CapAmb"))
open("lock", "x")
is_fork = open("/proc/self/cmdline").read() == open(f"/proc/{os.getppid()}/cmdline").read()
"#;

#[test]
fn a_python_command_is_forked_into_the_sandbox_of_each_run() {
    let command = format!("python3 -c '{PYTHON_CLIENT}' {PASSWORD}");
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);
    // Only a fork hides that the server is still on.
    let client =
        PYTHON_CLIENT.replace("sys.exit(1)", "sys.exit(not is_fork)").replace("range(60)", "range(1)");
    fixture.write_program("client.py", &format!("#!/usr/bin/env python3\n{WARM_CHECK}{client}"));

    for program in ["./client.py", "python3 client.py"] {
        let test = format!("fencelab test off.jsonl --fault not-done --json r.json -- {program} {PASSWORD}");
        let run = shell(&fixture, &format!("! PYTHONUNBUFFERED=1 {test}"));

        // Whether a cold run then refutes the finding depends on the load of the machine.
        run.assert_success().assert_prints("the command switches the server off");
        assert!(fixture.read("r.json").contains("but plug 1 had not gone off"));
    }
}

#[test]
fn a_known_object_of_snmp_marks_the_recording_and_chooses_the_device() {
    let outlet = ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3";
    let snmpd = Snmpd::start(&SnmpdSetup::new().community(PASSWORD, true).object(outlet, "integer", "1"));
    let fixture = Fixture::new();
    fixture.write("script", format!("snmpset -v1 -c {PASSWORD} {} {outlet} i 2\n", snmpd.address));
    shell(
        &fixture,
        &format!("fencelab record --link snmp --device {} -o off.jsonl -- sh script", snmpd.address),
    )
    .assert_prints("marked as `off` of plug 3");

    test(&fixture, "--no-wait --fault 'error(gen-err)'", "sh script").assert_success();
    test(&fixture, "--no-wait --fault 'error(gen-err)'", "sh -c 'sh script; true'")
        .assert_exit(Exit::Findings);

    fixture.edit("script", ".4.3 i", ".4.5 i");
    test(&fixture, "--fault ''", "sh script").assert_exit(Exit::Findings).assert_prints("`off` for plug 5");
}

#[test]
fn an_older_recording_is_marked_when_it_is_read() {
    let fixture = with_waiting_script();
    fixture.write("off.jsonl", fixture.read("off.jsonl").replace(r#","action":"off""#, ""));

    shell(&fixture, "fencelab replay off.jsonl -- ./script")
        .assert_success()
        .assert_prints("Compared power commands: chassis-control off.");
    test(&fixture, "--fault ''", "./script").assert_success();
}

/// Returns the recording of a script that sets a relay to `digit`, and reads the relay afterwards.
fn relay_recording(action: &str, digit: char) -> String {
    let mark = format!(r#""action":"{action}","plug":"3""#);
    let lines = [
        r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"Relay"},"link":{"protocol":"raw","transport":"tcp"}}"#,
        &format!(r#"{{"t":0,"s":0,"mark":"begin",{mark}}}"#),
        r#"{"t":0,"s":1,"open":{}}"#,
        &format!(r#"{{"t":0,"s":1,"from":"agent","text":"r3={digit}\n"}}"#),
        r#"{"t":0,"s":1,"from":"device","text":"ok\n"}"#,
        r#"{"t":0,"s":1,"from":"agent","text":"r3\n"}"#,
        &format!(r#"{{"t":0,"s":1,"from":"device","text":"{digit}\n"}}"#),
        &format!(r#"{{"t":0.1,"s":0,"mark":"end",{mark},"exit":0}}"#),
    ];
    lines.join("\n") + "\n"
}

#[test]
fn a_wait_is_recognised_although_the_state_is_only_a_digit() {
    let fixture = Fixture::new();
    fixture.write("all/off.jsonl", relay_recording("off", '0'));
    fixture.write("all/on.jsonl", relay_recording("on", '1'));
    let script = "#!/bin/bash\nexec 3<>/dev/tcp/$1/$2\nask() { echo \"$1\" >&3; read -rt 9 answer <&3; }\n\
                  ask r3=0; ask r3; [ \"$answer\" = 0 ]\n";
    fixture.write_program("script", script);
    let test = "fencelab test all --action off --fault not-done -- ./script {host} {port}";

    shell(&fixture, test).assert_success();
    fixture.edit("script", "= 0 ]", "= 0 ]; true");
    shell(&fixture, test).assert_exit(Exit::Findings).assert_prints("still runs");
}

#[test]
fn a_read_after_a_late_prompt_follows_the_plug() {
    let fixture = Fixture::new();
    for (power, prompts) in [("off", ["", "> "]), ("on", ["> ", ""])] {
        let mark = format!(r#""action":"{power}","plug":"3""#);
        let turns = [
            format!(r"PDU\r\n{}", prompts[0]),
            format!(r"outlet 3 {power}\r\n"),
            format!(r"{}OK\r\n> ", prompts[1]),
            r"outlet 3\r\n".to_owned(),
            format!(r"outlet 3 {{{power}}}\r\n> "),
        ];
        let said = turns.iter().zip(["device", "agent"].iter().cycle());
        let said = String::from_iter(
            said.map(|(text, from)| format!(r#"{{"t":0,"s":1,"from":"{from}","text":"{text}"}}"#) + "\n"),
        );
        let lines = [
            r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"PDU"},"link":{"protocol":"raw","transport":"tcp"}}"#,
            &format!(r#"{{"t":0,"s":0,"mark":"begin",{mark}}}"#),
            r#"{"t":0,"s":1,"open":{}}"#,
            &format!(r#"{said}{{"t":0.1,"s":0,"mark":"end",{mark},"exit":0}}"#),
        ];
        fixture.write(&format!("all/{power}.jsonl"), lines.join("\n") + "\n");
    }
    let script = "#!/bin/bash\nexec 3<>/dev/tcp/$1/$2\nask() { printf '%s\\r\\n' \"$1\" >&3; read -rt 9 answer <&3; }\n\
                  read -r <&3; ask 'outlet 3 off'; sleep 1; ask 'outlet 3'; [[ $answer = *{off}* ]]\n";
    fixture.write_program("script", script);

    shell(&fixture, "fencelab test all --action off --fault not-done -- ./script {host} {port}")
        .assert_success();
}

#[test]
fn a_reset_of_redfish_is_marked_by_its_type() {
    let scripts = Fixture::new();
    scripts.write_program(
        "bmc",
        &format!(
            "#!/bin/sh\n[ \"$1\" = reset ] && curl -fsSk -u admin:{PASSWORD} --json \"{{\\\"ResetType\\\": \\\"$2\\\"}}\" \
             https://192.0.2.5/redfish/v1/Systems/1/Actions/ComputerSystem.Reset\n"
        ),
    );
    let command = format!("{} reset ForceOff", scripts.path_text("bmc"));
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command);

    test(&fixture, "--no-wait --fault ''", &command)
        .assert_success()
        .assert_prints("switches the server off");
    assert!(fixture.read("off.jsonl").contains(r#""actions":{"off":"reset"}"#));
}

#[test]
fn a_boot_device_of_redfish_is_a_job_by_itself() {
    let scripts = Fixture::new();
    let boot = r#"{"Boot": {"BootSourceOverrideEnabled": "Once", "BootSourceOverrideTarget": "Pxe"}}"#;
    let call =
        format!("-sk -u admin:{PASSWORD} -X PATCH --json '{boot}' https://192.0.2.5/redfish/v1/Systems/1");
    scripts.write("careful", format!("curl --fail {call}"));
    scripts.write("careless", format!("curl {call}"));
    let command = |name: &str| format!("sh {}", scripts.path_text(name));
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &command("careful"));

    test(&fixture, "--cases 5", &command("careful")).assert_success().assert_prints("but not the power");
    test(&fixture, "--cases 5", &command("careless")).assert_exit(Exit::Findings);
}

#[test]
fn a_device_without_a_standard_needs_a_second_recording() {
    let fixture = Fixture::new();
    let transcript = [
        r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"Relay"},"link":{"protocol":"raw","transport":"tcp"}}"#,
        r#"{"t":0,"s":0,"mark":"begin","action":"off","plug":"3"}"#,
        r#"{"t":0,"s":1,"open":{}}"#,
        r#"{"t":0,"s":1,"from":"agent","text":"off 3\r"}"#,
        r#"{"t":0,"s":1,"from":"device","text":"OK\r"}"#,
        r#"{"t":0.1,"s":0,"mark":"end","action":"off","plug":"3","exit":0}"#,
    ];
    fixture.write("off.jsonl", transcript.join("\n") + "\n");

    fixture
        .run("test off.jsonl -- ./script off")
        .assert_exit(Exit::Untested)
        .assert_prints("Also record `on`");
}

#[test]
fn a_script_for_an_ilo_is_marked_and_judged_by_its_wait() {
    let ribcl = |mode: &str, tag: &str| {
        format!(
            "curl -sk --max-time 20 https://192.0.2.5/ribcl --data-binary '<RIBCL VERSION=\"2.0\">\
             <LOGIN USER_LOGIN=\"admin\" PASSWORD=\"{PASSWORD}\"><SERVER_INFO MODE=\"{mode}\">{tag}</SERVER_INFO></LOGIN></RIBCL>'"
        )
    };
    let (off, status) =
        (ribcl("write", "<SET_HOST_POWER HOST_POWER=\"No\"/>"), ribcl("read", "<GET_HOST_POWER_STATUS/>"));
    let scripts = Fixture::new();
    scripts.write(
        "wait",
        format!("{off}\nfor _ in $(seq 20); do {status} | grep -q '=.OFF' && exit; sleep 5; done; exit 1\n"),
    );
    scripts.write("no-wait", off);
    let command = |name: &str| format!("sh {}", scripts.path_text(name));
    let fixture = with_recording("hpe/ilo3-ribcl --no-delays --port 443", "https", "admin", &command("wait"));

    test(&fixture, "--fault not-done", &command("wait")).assert_success();
    test(&fixture, "--fault not-done", &command("no-wait")).assert_exit(Exit::Findings);
}

#[test]
fn a_known_pdu_accepts_the_recorded_login_of_snmp_v3() {
    let outlet = ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3";
    let user =
        SnmpUser { name: "admin", auth: Some(("MD5", PASSWORD)), privacy: Some(("AES", "Hazelnut88y")) };
    let snmpd = Snmpd::start(&SnmpdSetup::new().user(user).object(outlet, "integer", "1"));
    let object = format!(
        "-v3 -l authPriv -u admin -a MD5 -A {PASSWORD} -x AES -X Hazelnut88y {} {outlet}",
        snmpd.address
    );
    let fixture = Fixture::new();
    fixture
        .write("script", format!("snmpset {object} i 2 || exit 1\n[ \"$(snmpget -Oqv {object})\" = 2 ]\n"));
    let record = format!("fencelab record --link snmp --device {} -o off.jsonl -- sh script", snmpd.address);
    shell(&fixture, &record).assert_prints("marked as `off` of plug 3");
    fixture.edit("script", "[ \"$(", "sleep 9; [ \"$(");

    test(&fixture, "--fault not-done", "sh script").assert_success();
    fixture.edit("script", "= 2 ]", "= 2 ]; true");
    test(&fixture, "--fault not-done", "sh script")
        .assert_exit(Exit::Findings)
        .assert_never_prints("Hazelnut88y");
}

#[test]
fn a_fallback_to_another_host_prevents_a_pass() {
    let fixture = with_waiting_script();
    fixture.edit("script", "done; exit 1", "done; curl -s --max-time 5 http://192.0.2.9/off; exit 1");

    test(&fixture, "--fault not-done", "./script").assert_exit(Exit::Untested).assert_prints("192.0.2.9");
}

/// Switches an outlet over HTTP, which no standard describes, and waits for it.
const STRIP_SCRIPT: &str = r#"#!/bin/bash
ask() { curl -fsS --max-time 9 -u lab:fencelab "$@" http://192.0.2.5/outlets/3; }
ask -X PUT -H Content-Type:application/json -d "{\"power\": \"${1^^}\"}" >/dev/null || exit 1
for _ in $(seq 9); do ask | grep -q "\"${1^^}\"" && exit 0; sleep 1; done
exit 1
"#;

/// The same for a console.
const CONSOLE_SCRIPT: &str = r#"#!/usr/bin/python3
import re, socket, sys, time
console = socket.create_connection(("192.0.2.5", 23), 9)
def ask(line, prompt):
    console.sendall(line)
    seen = b""
    while prompt not in seen:
        seen += console.recv(999) or sys.exit(1)
    return seen
ask(b"", b"User Name")
ask(b"lab\r\n", b"Password")
ask(b"fencelab\r\n", b"apc>")
ask(f"ol{sys.argv[1].title()} 3\r\n".encode(), b"apc>")
for _ in range(9):
    if f": {sys.argv[1].title()}".encode() in ask(b"olStatus 3\r\n", b"apc>"):
        sys.exit(0)
    time.sleep(1)
sys.exit(1)
"#;

#[test]
fn a_folder_with_an_off_and_an_on_is_enough_for_any_link() {
    let strip = format!("{}/../docs/examples/strip --port 80", env!("CARGO_MANIFEST_DIR"));
    for (device, link, script, wait) in [
        (strip.as_str(), "http", STRIP_SCRIPT, ("done\nexit 1", "done\nexit 0")),
        ("apc/rpdu-cli --port 23", "telnet", CONSOLE_SCRIPT, ("sleep(1)\nsys.exit(1)", "sleep(1)")),
    ] {
        let fixture = Fixture::new();
        fixture.write_program("script", script);
        let record =
            format!("fencelab record --link {link} --device 192.0.2.5 --plug 3 --action $1 -o all/$1.jsonl");
        fixture.write_program(
            "both",
            &format!("#!/bin/sh -e\nr() {{ {record} -- ./script $1; }}\nmkdir all; r off; r on\n"),
        );
        let scene = format!(
            "ip link set lo up; ip address add 192.0.2.5/32 dev lo; \
             fencelab emulate {device} --listen 192.0.2.5 --expose -- ./both"
        );
        shell(&fixture, &format!("unshare -rn sh -ec '{scene}'")).assert_success();
        let test = "fencelab test all --action off --fault not-done -- ./script off";

        shell(&fixture, test).assert_success();
        if link == "telnet" {
            // Nothing but the run shows this password.
            fixture.edit("script", "b\"fencelab", "b\"wal\" b\"nut");
            shell(&fixture, "fencelab test all --action off --power on --fault '' -- ./script off")
                .assert_success()
                .assert_never_prints("walnut");
        }
        fixture.edit("script", wait.0, wait.1);
        shell(&fixture, test).assert_exit(Exit::Findings).assert_prints("still runs");
    }
}
