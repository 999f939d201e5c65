//! A dialogue is recorded from an emulation, and replayed to ClusterLabs' agent or to its tool.

use std::path::Path;

use nix::sys::signal::Signal;

use crate::process::{ServingProgram, all_output, fencelab, run, succeed, workspace};
use crate::support::programs::{LONG_TIMEOUTS, script};

/// Returns the command line of ClusterLabs' agent over telnet, with a script for the password.
fn agent(host: &str, port: &str, action: &str, script: &Path) -> Vec<String> {
    let words = ["fence_apc", "--plug=3", "--username=lab", "--power-wait=0", "--login-timeout=120"];
    let more = [
        format!("--ip={host}"),
        format!("--ipport={port}"),
        format!("--action={action}"),
        format!("--password-script={}", script.display()),
    ];
    words.map(str::to_owned).into_iter().chain(more).collect()
}

#[test]
fn a_console_is_replayed_and_another_command_is_reported_by_its_line() {
    let folder = tempfile::tempdir().unwrap();
    let script = script(folder.path(), "fencelab");
    let recording = folder.path().join("off.jsonl");
    let mut emulate = fencelab();
    emulate.args(["emulate", "apc/rpdu-cli", "--port", "0", "--corpus"]);
    emulate.arg(workspace().join("transcripts/corpus")).arg("--record").arg(&recording);
    let mut emulation = ServingProgram::start(&mut emulate);
    let face = emulation.ready();
    let words = agent("127.0.0.1", &face["port"].to_string(), "off", &script);
    let (program, args) = words.split_first().unwrap();
    let off = run(std::process::Command::new(program).args(args).args(LONG_TIMEOUTS));
    assert_eq!(off.status.code(), Some(0), "{}", all_output(&off));
    assert_eq!(emulation.end(Signal::SIGINT), Some(0));

    let replay = |options: &[&str]| {
        let words = agent("{host}", "{port}", "off", &script);
        run(fencelab().arg("replay").arg(&recording).arg("--").args(words).args(options))
    };
    let same = replay(&LONG_TIMEOUTS);
    assert_eq!(same.status.code(), Some(0), "{}", all_output(&same));
    assert!(all_output(&same).contains("Success: Powered OFF"), "{}", all_output(&same));

    // The difference must not be at the agent's last command, `exit`, which it may lose by ending its telnet.
    let other = replay(&["--plug=4"]);
    let text = all_output(&other);
    assert_eq!(other.status.code(), Some(1), "{text}");
    let line = text.lines().find(|line| line.contains("got `olOff 4`")).unwrap_or_else(|| panic!("{text}"));
    assert!(line.starts_with("  line ") && text.contains("differs: off.jsonl"), "{text}");
    assert!(!text.contains("fencelab\n"), "{text}");
}

#[test]
fn the_log_of_an_agent_is_replayed_to_that_agent() {
    let folder = tempfile::tempdir().unwrap();
    let script = script(folder.path(), "fencelab");
    let [log, recording] = ["agent.log", "off.jsonl"].map(|name| folder.path().join(name));
    let mut emulation = ServingProgram::start(fencelab().args(["emulate", "apc/rpdu-cli"]));
    let words = agent("127.0.0.1", &emulation.ready()["port"].to_string(), "off", &script);
    let mut off = std::process::Command::new(&words[0]);
    succeed(off.args(&words[1..]).args(LONG_TIMEOUTS).args(["--verbose", "--debug-file"]).arg(&log));
    succeed(fencelab().arg("import").arg(&log).arg("-o").arg(&recording));
    let words = agent("{host}", "{port}", "off", &script);
    let said = succeed(fencelab().arg("replay").arg(&recording).arg("--").args(words).args(LONG_TIMEOUTS));
    assert!(said.contains("Success: Powered OFF"), "{said}");
}

#[test]
fn the_log_of_an_agent_that_runs_a_tool_is_replayed_without_options() {
    for (device, agent, option) in [
        ("apc/ap7902b", "fence_apc_snmp", "--community=fencelab"),
        ("dell/idrac9", "fence_ipmilan", "--lanplus"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let [log, recording] = ["agent.log", "status.jsonl"].map(|name| folder.path().join(name));
        let mut emulation = ServingProgram::start(fencelab().args(["emulate", device]));
        let plug = if agent == "fence_apc_snmp" { &["--plug=3"][..] } else { &[] };

        let mut status = std::process::Command::new(agent);
        status.args(["--action=status", "--ip=127.0.0.1", "--username=lab", "--password=fencelab", option]);
        status.arg(format!("--ipport={}", emulation.ready()["port"])).args(plug).args(LONG_TIMEOUTS);
        succeed(status.args(["--verbose", "--debug-file"]).arg(&log));
        succeed(
            fencelab()
                .arg("import")
                .arg(&log)
                .args(["--action=status", "--exit=0"])
                .args(plug)
                .arg("-o")
                .arg(&recording),
        );

        succeed(fencelab().arg("replay").arg(&recording).args(["--agent", agent]));
    }
}

#[test]
fn a_session_of_ipmi_without_the_privilege_cannot_switch_a_replay() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("off.jsonl");
    let off = |port: &str, level: &str| {
        format!(
            "ipmitool -I lanplus -C 3 -H 127.0.0.1 -p {port} -U lab -P fencelab -L {level} chassis power off"
        )
    };
    let mut emulation =
        ServingProgram::start(fencelab().args(["emulate", "dell/idrac9", "--record"]).arg(&recording));
    let port = emulation.ready()["port"].to_string();
    succeed(std::process::Command::new("sh").arg("-c").arg(off(&port, "ADMINISTRATOR")));
    assert_eq!(emulation.end(Signal::SIGINT), Some(0));

    for (level, exit) in [("OPERATOR", 0), ("USER", 1)] {
        let replay =
            run(fencelab().arg("replay").arg(&recording).arg("--").args(off("{port}", level).split(' ')));

        assert_eq!(replay.status.code(), Some(exit), "{}", all_output(&replay));
    }
}

/// A recording of `ssh HOST COMMAND`, in which the second command switches off.
const SINGLE_COMMANDS: &str = r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"Host"},"link":{"protocol":"ssh","transport":"tcp"}}
{"t":0,"s":0,"mark":"begin","action":"off"}
{"t":0,"s":1,"open":{"user":"lab","command":"power status | head -1"}}
{"t":0.3,"s":1,"from":"device","text":"on\n"}
{"t":0.3,"s":1,"close":"device","status":0}
{"t":0.4,"s":2,"open":{"user":"lab","command":"power off"}}
{"t":0.4,"s":2,"close":"device","status":3}
{"t":0.5,"s":0,"mark":"end","action":"off","exit":0}
"#;

#[test]
fn a_command_of_ssh_gets_its_recorded_output_and_status() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("off.jsonl");
    std::fs::write(&recording, SINGLE_COMMANDS).unwrap();
    let replay = |command: &str| {
        let ssh =
            "ssh -n -F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -p {port} lab@{host}";
        let client =
            format!("[ $({ssh} 'power status | head -1') = on ] || exit 9; {ssh} {command}; [ $? = 3 ]");
        let mut replay = fencelab();
        replay.env("SSH_ASKPASS", script(folder.path(), "fencelab")).env("SSH_ASKPASS_REQUIRE", "force");
        run(replay.arg("replay").arg(&recording).args(["--", "sh", "-c", &client]))
    };

    let (same, other) = (replay("power off"), replay("power on"));

    assert_eq!(same.status.code(), Some(0), "{}", all_output(&same));
    assert!(all_output(&other).contains("expected `power off`, got `power on`"), "{}", all_output(&other));
}
