//! Programs as a protocol, with shell scripts as the tool and as the agent.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use fencelab_peers::{ProgramOutput, run};
use insta::assert_snapshot;
use nix::sys::signal::Signal;

use crate::fixture::{Exit, Fixture};
use crate::process::ServingProgram;
use crate::replay::SWITCH_OFF;

const SECRET: &str = "Tr0ub4dor-3";

const FALSE_OFF: &str = "test learnt --suite properties --property no-false-off --action off --power on";

/// Faults that keep the state from the agent.
const FAULTS: [&str; 5] = ["error(killed)", "short(3)", "close", "garble(3)", "state-unknown"];

/// Creates a fixture with the device `learnt`, which stands in for `./switch`.
fn with_learnt_tool() -> Fixture {
    let fixture = Fixture::with_switch_recordings();
    fixture.run("learn off.jsonl status.jsonl on.jsonl --plugs node2 -o learnt").assert_success();
    fixture
}

fn fault_name(fault: &str) -> &str {
    fault.split('(').next().unwrap()
}

/// Runs a line of shell with the stand-ins of an emulated device.
pub(crate) fn with_stand_ins(fixture: &Fixture, arguments: &str, line: &str) -> ProgramOutput {
    let mut emulator = ServingProgram::start(&mut fixture.command(&format!("emulate {arguments}")));
    let path = format!("{}:/usr/bin:/bin", emulator.ready()["stand-ins"].as_str().unwrap());
    let ran = run(fixture.shell(line).env("PATH", path));
    assert_eq!(emulator.end(Signal::SIGTERM), Some(0));
    ran
}

#[test]
fn a_recorded_tool_can_be_replayed_and_learnt() {
    let fixture = Fixture::with_switch();
    for action in ["off", "status", "on"] {
        let line = format!(
            "record --link command --device ./switch --vendor ACME --model Switch -o {action}.jsonl -- \
             ./fence_switch --tool={{stand-ins}}/switch --ip=pdu7.example --username=root \
             --password={SECRET} --plug=node1 --action={action}"
        );
        fixture.run_command(fixture.command(&line).env("SWITCH_SECRET", SECRET)).assert_success();
        assert!(!fixture.read(&format!("{action}.jsonl")).contains(SECRET));
    }

    fixture.run("lint off.jsonl").assert_success();
    fixture
        .run("show off.jsonl")
        .assert_prints(r#"switch -h pdu7.example -u root -p ******** off node1 <<< "yes\n""#)
        .assert_prints("exit 4, output \"node1 at ");
    fixture.run(&format!("{SWITCH_OFF} --password=fencelab --plug=node1")).assert_success();
    fixture.run("learn off.jsonl status.jsonl on.jsonl -o learnt").assert_success();
}

#[test]
fn a_learnt_tool_passes_the_regression_suite() {
    let run = with_learnt_tool().run("test learnt --agent ./fence_switch --suite regression");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_sound_agent_passes_the_faults_of_a_learnt_tool() {
    let fixture = with_learnt_tool();
    for fault in FAULTS {
        let run = fixture.run(&format!("{FALSE_OFF} --agent ./fence_switch --fault {fault}"));

        assert_snapshot!(format!("sound_agent_under_{}", fault_name(fault)), run.assert_success());
    }
}

#[test]
fn the_faults_of_a_learnt_tool_catch_a_lie() {
    let fixture = with_learnt_tool();
    for fault in FAULTS {
        let run = fixture.run(&format!("{FALSE_OFF} --agent ./fence_switch --fault {fault} --env LIE=1"));

        assert_snapshot!(format!("lie_under_{}", fault_name(fault)), run.assert_exit(Exit::Findings));
    }
}

#[test]
fn a_learnt_tool_fits_only_its_recordings() {
    let fixture = with_learnt_tool();
    fixture.run("verify learnt off.jsonl").assert_success();

    fixture.edit("off.jsonl", "rests", "sleeps");
    fixture.run("verify learnt off.jsonl").assert_exit(Exit::Findings).assert_prints("sleeps");
}

#[test]
fn a_contributed_tool_passes_the_regression_suite() {
    let fixture = Fixture::with_switch_recordings();
    let facts = "--vendor ACME --model Switch --firmware 1 --licence CC0-1.0 --contributor Bo";
    fixture
        .run(&format!("contribute off.jsonl status.jsonl on.jsonl {facts} -o new --keep-rest"))
        .assert_success()
        .assert_prints("pdu7 -> xxx1");

    let run = fixture.run("test new --agent ./fence_switch --suite regression");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_recorder_masks_what_may_be_a_password_and_says_when_it_was_bypassed() {
    let fixture = Fixture::with_switch();
    let record = "record --link command --device ./switch -o t.jsonl --";
    fixture.run(&format!("{record} true")).assert_exit(Exit::Command).assert_prints("{stand-ins}/NAME");
    fixture
        .run(&format!("{record} switch -h h -u u -p {SECRET} show 1"))
        .assert_success()
        .assert_prints("was masked as a password");
    let text = fixture.read("t.jsonl");
    assert!(
        text.contains("wrong password ********") && text.contains("\"exit\":3") && !text.contains(SECRET),
        "{text}"
    );
}

#[test]
fn a_recorded_command_that_fails_gets_a_warning() {
    let fixture = Fixture::new();
    fixture.write_program("tool", "#!/bin/sh\necho answer\nexit $1\n");
    for (action, exit, is_failure) in
        [("off", 0, false), ("off", 2, true), ("status", 2, false), ("status", 1, true)]
    {
        let line = format!(
            "record --link command --device ./tool --action {action} --force -o t.jsonl -- tool {exit}"
        );
        let ran = run(&mut fixture.command(&line));
        let has_warning = ran.text().contains(&format!("warning: tool failed with exit code {exit}"));
        assert_eq!((ran.code, has_warning), (Some(0), is_failure), "{line}: {}", ran.text());
    }
}

#[test]
fn killing_a_wrapper_ends_the_real_program() {
    let fixture = Fixture::new();
    fixture.write_program("slow", "#!/bin/sh\nexec 3>fifo\nexec sleep 600\n");
    // The read ends only when the real program has gone.
    fixture.write_program("agent", "#!/bin/sh\nmkfifo fifo\nslow &\nexec 3<fifo\nkill -9 $!\ncat <&3\n");
    fixture
        .run("record --link command --device ./slow -o t.jsonl -- ./agent")
        .assert_exit(Exit::Command)
        .assert_prints("never exited");
}

#[test]
fn a_stand_in_checks_the_password_and_keeps_it_out_of_the_transcript() {
    let fixture = Fixture::new();
    let line = "for word in x9 fencelab; do sudo -n vmrun -h h -u lab -p $word -T server list; echo exit $?; done; vmrun -p x9 nonsense";
    let ran = with_stand_ins(&fixture, "vmware/vmrun --record t.jsonl", line);
    assert!(
        ran.stdout.contains("exit 255\nTotal running VMs: 3\n[standard] node1/node1.vmx\n"),
        "{}",
        ran.text()
    );
    let text = fixture.read("t.jsonl");
    assert_eq!(text.matches(r#""-p","********""#).count(), 3, "{text}");
}

#[test]
fn faults_change_the_output_and_the_exit_code() {
    let on = "on:      alpha\noff:     \nunknown: \n";
    for (fault, stdout, exit) in [
        ("split(5)", on.to_owned(), 0),
        ("short(3)", "on:".to_owned(), 0),
        ("empty", String::new(), 0),
        ("state-unknown", "on:      \noff:     \nunknown: alpha\n".to_owned(), 0),
        ("plug-absent", "No such nodes: alpha\n".to_owned(), 209),
        ("error-with-body(busy)", format!("Command completed with errors\n{on}"), 210),
        ("error(killed)", String::new(), 137),
        ("refuse", String::new(), 1),
        ("garble(3)@from-device", String::new(), 1),
    ] {
        let ran = with_stand_ins(
            &Fixture::new(),
            &format!("llnl/powerman --fault {fault}"),
            "powerman --query alpha",
        );
        assert_eq!((ran.stdout, ran.code), (stdout, Some(exit)), "{fault}");
    }
}

#[test]
fn a_stand_in_does_not_wait_for_an_input_that_stays_open() {
    let fixture = Fixture::new();
    let mut emulator = ServingProgram::start(&mut fixture.command("emulate intel/amttool"));
    let mut command =
        Command::new(Path::new(emulator.ready()["stand-ins"].as_str().unwrap()).join("amttool"));
    command.args(["host", "powerdown"]).env("AMT_PASSWORD", "fencelab");
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let printed = BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    assert!(printed.ends_with("canceled") && child.wait().unwrap().success(), "{printed}");
}

#[test]
fn a_lab_refuses_a_device_with_programs() {
    let fixture = Fixture::new();
    fixture.write(
        "lab.toml",
        "[device.pm]\nlike = \"llnl/powerman\"\naddress = \"127.0.0.1:1\"\nserial = \"1\"\n",
    );
    fixture.run("lab check --state state").assert_exit(Exit::Input).assert_prints("through programs");
}

#[test]
fn a_recorder_finds_secrets_that_it_was_not_told_and_keeps_the_plug() {
    let fixture = Fixture::new();
    fixture.write_program("tool", "#!/bin/sh\necho '{\"token\": \"0utput-T0ken\"}' Key=0xf9660000\n");
    let call = r#"tool -pJ0ined-1 --token T0ken-22 --data {"password":"Js0n-333"} -p 23 -power"#;
    let record = format!("record --link command --device ./tool --action off --plug 23 -o t.jsonl -- {call}");
    fixture.run(&record).assert_success().assert_prints("was kept as an option");
    let text = fixture.read("t.jsonl");
    assert!(["J0ined", "T0ken", "Js0n"].iter().all(|secret| !text.contains(secret)), "{text}");
    assert!(text.contains(r#""-p","23","-power""#) && text.contains("Key=0xf9660000"), "{text}");
}

#[test]
fn an_agent_that_would_call_its_real_program_is_not_run() {
    let fixture = Fixture::with_switch();
    let script = fixture.read("fence_switch").replace("action ip username", "action switch_path username");
    fixture.write_program("agent", &script);

    let run = fixture.run("test llnl/powerman --agent ./agent --suite conformance");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn a_recorded_tool_leaves_the_input_that_it_does_not_read() {
    let fixture = Fixture::new();
    fixture.write_program("tool", "#!/bin/sh\n[ $1 = off ] || read -r answer\necho $* $answer\n");
    fixture.write("plugs", "3\n11\n");
    for (script, expected) in [
        ("cat plugs | while read plug; do tool off $plug; done", "off 3\noff 11\n"),
        ("while read plug; do tool off $plug; done <plugs", "off 3\noff 11\n"),
        ("cat plugs | { tool ask; tool ask; }", "ask 3\nask 11\n"),
    ] {
        fixture.write_program("agent", &format!("#!/bin/sh\n{script}\n"));
        let ran =
            run(&mut fixture.command("record --link command --device ./tool --force -o t.jsonl -- ./agent"));
        assert_eq!(ran.stdout, expected, "{script}: {}", ran.text());
        assert_eq!(fixture.read("t.jsonl").contains("\"input\""), script.contains("ask"), "{script}");
    }
    // The recorder itself may be in such a loop.
    fixture.write_program("agent", "#!/bin/sh\ntool off $PLUG\n");
    let script = "cat plugs | while read p; do PLUG=$p \"$0\" record --link command --device ./tool -o $p.jsonl -- ./agent; done";
    let ran = run(&mut fixture.shell(script));
    assert_eq!(ran.stdout, "off 3\noff 11\n", "{}", ran.text());
}

#[test]
fn a_recorded_tool_gets_signals_and_ends_as_it_would_without_the_recorder() {
    let fixture = Fixture::new();
    for (tool, agent, expected) in [
        ("(read -r _ <fifo) >/dev/null & echo started", "tool; echo >fifo", "started\n"),
        ("(read -r _ <fifo; echo late) & echo early", "{ tool; echo >fifo; } | cat", "early\nlate\n"),
        ("for n in 1 2; do echo out$n; echo err$n >&2; done", "tool 2>&1", "out1\nerr1\nout2\nerr2\n"),
        (
            "trap 'echo tidy; kill $!; exit 3' TERM; sleep 9000 >/dev/null & echo >fifo; wait",
            "tool & read -r _ <fifo; kill $!; wait $!; echo $?",
            "tidy\n3\n",
        ),
        // Not every sh reports the signal that ended its child.
        ("kill -USR1 $$", "bash -c 'tool; :' 2>&1", "User defined signal 1"),
    ] {
        fixture.write_program("tool", &format!("#!/bin/sh\n{tool}\n"));
        fixture.write_program("agent", &format!("#!/bin/sh\n[ -p fifo ] || mkfifo fifo\n{agent}\n"));
        let ran =
            run(&mut fixture.command("record --link command --device ./tool --force -o t.jsonl -- ./agent"));
        assert!(ran.code == Some(0) && ran.stdout.contains(expected), "{tool}: {}", ran.text());
    }
}

#[test]
fn every_secret_that_an_agent_is_given_is_masked_in_the_calls_of_its_tool() {
    let fixture = Fixture::new();
    fixture.write_program("tool", "#!/bin/sh\necho \"got $*\"\n");
    fixture.write_program("agent", "#!/bin/sh\n[ $# = 0 ] || word=${1#*=}\n[ $# != 0 ] || read -r word\ntool -z \"${2:-${MY_TOKEN:-${word#*=}}}\" off 3\n");
    fixture.write("login.txt", format!("community={SECRET}\n"));
    fixture.write("options", format!("api_token={SECRET}\n"));
    let record = "record --link command --device ./tool --force -o t.jsonl";
    let options = ["community=", "snmp-priv-passwd=", "hexadecimal-kg=", "api-token ", "auth="];
    let mut commands =
        Vec::from(options.map(|option| fixture.command(&format!("{record} -- ./agent --{option}{SECRET}"))));
    commands.push(fixture.command(&format!("{record} --credentials login.txt -- ./agent {SECRET}")));
    commands.push(fixture.command(&format!("{record} -- ./agent x")));
    commands.last_mut().unwrap().env("MY_TOKEN", SECRET);
    commands.push(fixture.command(&format!("{record} -- ./agent")));
    for mut command in commands {
        let output = command.stdin(std::fs::File::open(fixture.path("options")).unwrap()).output().unwrap();
        assert_eq!(output.stdout, format!("got -z {SECRET} off 3\n").as_bytes(), "{command:?}");
        let text = fixture.read("t.jsonl");
        assert!(
            text.contains(r#"["-z","********","off","3"]"#) && !text.contains(SECRET),
            "{command:?}: {text}"
        );
    }
}

#[test]
fn a_mask_never_hides_the_order_or_the_plug() {
    let fixture = Fixture::new();
    fixture.write_program("tool", "#!/bin/sh\necho done\n");
    fixture.write_program("agent", "#!/bin/sh\nUSE_TOKEN=1 tool --password node7 --use-key off node7 1\n");
    let record = "record --link command --device ./tool -o t.jsonl -- ./agent --action=off --plug=node7 --password=node7";
    fixture.run(record).assert_success().assert_prints("masked only where an option or variable");
    let text = fixture.read("t.jsonl");
    assert!(text.contains(r#"["--password","********","--use-key","off","node7","1"]"#), "{text}");
}

#[test]
fn the_secrets_of_options_and_variables_reach_the_agent_and_no_report() {
    let fixture = with_learnt_tool();
    let agent = fixture
        .read("fence_switch")
        .replace("\ttool) tool=$2 ;;", "\ttool) tool=$2 ;;\n\tapi_token) given=$2 ;;")
        .replace("action ip username", "action api_token ip username")
        .replace(
            "\nask() {",
            "\necho \"sends $given $MY_TOKEN $OWN $OTHER_KEY, $(echo $given | tr -d 0-9)\" >&2\nask() {",
        );
    fixture.write_program("loud", &agent);
    let line = "test learnt --agent ./loud --suite properties --property no-false-off --action off --power on --fault close \
                --env LIE=1 --env MY_TOKEN --env OWN --env=OTHER_KEY=Walnut771 --option api_token=Walnut772 --findings out \
                --json out.json --html out.html --junit out.xml --markdown out.md --sarif out.sarif";

    let run = fixture.run_command(fixture.command(line).env("MY_TOKEN", "Walnut773").env("OWN", "Walnut774"));

    assert_snapshot!(run.assert_exit(Exit::Findings).assert_never_prints("Walnut7"));
    assert!(fixture.read("out.json").contains("sends ******** ******** ******** ********, Walnut"));
    let found = fencelab_peers::run(&mut fixture.shell("grep -r Walnut7 out out.*"));
    assert_eq!(found.code, Some(1), "{}", found.text());
}

#[test]
fn a_password_as_an_option_is_rejected_and_not_repeated() {
    let run = Fixture::new().run("hunt --option password=Walnut775");

    assert_snapshot!(run.assert_exit(Exit::Usage));
    run.assert_never_prints("Walnut7");
}
