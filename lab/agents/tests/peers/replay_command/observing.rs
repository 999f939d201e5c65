//! A recorded command does what it does without fencelab.

use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use super::shell;
use crate::fixture::{Exit, Fixture, Run};

/// The beginning of each script. `strip` sends a line to the power strip.
const FUNCTIONS: &str = r#"#!/bin/bash
send() { local line; exec {line}<>"/dev/tcp/$1/23" && echo "$2" >&$line && read -r <&$line && exec {line}>&-; }
strip() { send 192.0.2.5 "$*"; }
is_open() { (: <>"/dev/tcp/192.0.2.5/$1") 2>/dev/null; }
"#;
const RECORD: &str = "fencelab record --link raw --device 192.0.2.5:23 --force -o off.jsonl";

/// Each script, with the lines that it sends.
const SCRIPTS: [(&str, &str); 12] = [
    ("ping -c 1 192.0.2.9 >/dev/null && strip status 1 || strip off 1", "status 1"),
    ("is_open 8080 && strip status 2 || strip off 2", "status 2"),
    ("is_open 8081 && strip status 3 || strip off 3", "off 3"),
    ("strip off 4; (sleep 0.2; strip on 4) &", "off 4,on 4"),
    ("strip off 5; export -f send strip; setsid -f bash -c 'sleep 0.2; strip on 5'", "off 5,on 5"),
    ("trap 'strip on 6; exit' TERM; strip off 6; kill $$; strip off 7", "off 6,on 6"),
    ("./static 'off 7' && ./static 'on 7'", "off 7,on 7"),
    ("env -i /bin/bash -c \"$(declare -f send strip); strip off 8\"", "off 8"),
    ("rm -f lock; mkfifo lock; (strip off 9; echo >lock) & read -r <lock; strip on 9", "off 9,on 9"),
    ("sleep 9 & kill $! && test \"$(id -u)\" = 1000 && strip off 10", "off 10"),
    (
        r#"(declare -f send strip; echo strip off 11) >job; python3 -c "import os; os.environ.clear(); os.system('/bin/bash job')""#,
        "off 11",
    ),
    (
        "export -f send strip; perl -MPOSIX -e '$SIG{ALRM} = sub { exec qw(bash -c), q{strip on 12} }; alarm 1; pause' &",
        "on 12",
    ),
];

/// Runs lines of the shell as an ordinary user, in a network of the test's own.
fn run_scene(fixture: &Fixture, has_namespaces: bool, lines: &str) -> Run {
    fixture.write("strip.py", include_str!("observing/strip.py"));
    fixture.write("user", lines);
    // The user's own namespace is the last one that may be made.
    let limit = if has_namespaces { "" } else { "echo 1 >/proc/sys/user/max_user_namespaces" };
    fixture.write(
        "scene",
        format!(
            "ip link set lo up\nfor host in 5 6 9; do ip address add 192.0.2.$host/32 dev lo; done\n\
             echo 0 0 >/proc/sys/net/ipv4/ping_group_range\n{limit}\n\
             python3 strip.py unshare --map-user=1000 --map-group=1000 bash user\n"
        ),
    );
    shell(fixture, "unshare -rn sh -e scene")
}

fn with_script(text: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write_program("script", &format!("{FUNCTIONS}{text}\n"));
    fixture
}

fn build_static_client(fixture: &Fixture) {
    fixture.write("client.c", include_str!("observing/client.c"));
    shell(fixture, "cc -static -o static client.c").assert_success();
}

fn lines_in(fixture: &Fixture, log: &str) -> String {
    Vec::from_iter(fixture.read(log).lines()).join(",")
}

fn recorded_lines(fixture: &Fixture, file: &str) -> String {
    let events = Transcript::load(&fixture.path(file)).unwrap().events;
    let sent = events.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => Some(text.trim_end()),
        _ => None,
    });
    Vec::from_iter(sent).join(",")
}

#[test]
fn scripts_send_the_same_alone_and_under_record() {
    let fixture = Fixture::new();
    build_static_client(&fixture);
    let mut lines = String::from("set -e\n");
    for (number, (script, _)) in SCRIPTS.iter().enumerate() {
        fixture.write_program(&format!("{number}.sh"), &format!("{FUNCTIONS}{script}\n"));
        // The pipe stays open until the last background process has ended.
        lines += &format!("./{number}.sh | cat; mv log {number}.alone\n");
        lines +=
            &format!("{RECORD} -- ./{number}.sh; mv log {number}.recorded; mv off.jsonl {number}.jsonl\n");
    }

    for has_namespaces in [true, false] {
        let check = if has_namespaces { "unshare -r true" } else { "unshare -r true 2>/dev/null && exit 1" };
        run_scene(&fixture, has_namespaces, &format!("{lines}{check}\ntrue")).assert_success();

        for (number, (script, expected)) in SCRIPTS.iter().enumerate() {
            let logs = ["alone", "recorded"].map(|run| lines_in(&fixture, &format!("{number}.{run}")));
            assert_eq!(logs, [*expected; 2], "{script}");
            assert_eq!(recorded_lines(&fixture, &format!("{number}.jsonl")), *expected, "{script}");
        }
    }
}

#[test]
fn a_closed_port_of_the_device_stays_closed() {
    let fixture = with_script("is_open 24 && strip status || strip off");

    run_scene(&fixture, true, &format!("{} -- ./script", RECORD.replace(":23", ":24")))
        .assert_prints("refused");

    assert_eq!(lines_in(&fixture, "log"), "off");
}

#[test]
fn a_signal_for_fencelab_reaches_the_command_and_its_trap_is_recorded() {
    let fixture =
        with_script("trap 'strip on; exit' TERM; strip off; echo >ready; while sleep 0.05; do :; done");
    let lines = format!("mkfifo ready; {RECORD} -- ./script & read -r <ready; kill $!; wait $!");

    run_scene(&fixture, true, &lines).assert_success();

    assert_eq!(recorded_lines(&fixture, "off.jsonl"), "off,on");
}

#[test]
fn the_job_goes_on_when_the_recorder_is_killed_and_no_unknown_value_is_in_its_file() {
    let fixture =
        with_script("strip unlock tulip731; strip off; echo >ready; read -r <go; strip on; ./static reset");
    build_static_client(&fixture);
    let wait = "until grep -qs '\"off' off.jsonl; do sleep 0.01; done";
    let lines = format!(
        "mkfifo ready go; ({RECORD} -- ./script & read -r <ready; {wait}; kill -9 $!; wait; echo >go) | cat"
    );

    run_scene(&fixture, true, &lines).assert_success();

    assert_eq!(lines_in(&fixture, "log"), "unlock tulip731,off,on,reset");
    assert!(recorded_lines(&fixture, "off.jsonl").starts_with("unlock **?1**,off"));
}

#[test]
fn a_daemon_that_only_idles_is_neither_waited_for_nor_ended() {
    let fixture = with_script("mkfifo end; strip off; (read -r <end; strip on) &");

    run_scene(&fixture, true, &format!("({RECORD} -- ./script && echo >end) | cat")).assert_success();

    assert_eq!(
        (recorded_lines(&fixture, "off.jsonl"), lines_in(&fixture, "log")),
        ("off".into(), "off,on".into())
    );
}

#[test]
fn another_host_on_the_port_of_the_device_needs_a_decision() {
    let fixture = with_script("strip off; send 192.0.2.6 reset");

    run_scene(&fixture, true, &format!("{RECORD} -- ./script"))
        .assert_exit(Exit::Untested)
        .assert_prints("--allow-host 192.0.2.6:23");
    assert_eq!(
        (recorded_lines(&fixture, "off.jsonl"), lines_in(&fixture, "log")),
        ("off".into(), "off,reset".into())
    );

    run_scene(&fixture, true, &format!("{RECORD} --allow-host 192.0.2.6 -- ./script"))
        .assert_success()
        .assert_prints("also reached 192.0.2.6:23");
}

#[test]
fn a_transcript_goes_into_a_pipe_and_simultaneous_ones_get_different_names() {
    let fixture = with_script("strip off");
    let record = "fencelab record --link raw --device 192.0.2.5:23";
    let lines = format!(
        "{record} --force -o /dev/stdout -- ./script | cat >piped.txt; for _ in 1 2 3; do {record} -- ./script & done; wait"
    );

    run_scene(&fixture, true, &lines).assert_success();

    let files = Vec::from_iter(fixture.list(".").into_iter().filter(|name| name.ends_with(".jsonl")));
    assert_eq!(files.len(), 3);
    assert!(
        files.iter().map(String::as_str).chain(["piped.txt"]).all(|it| recorded_lines(&fixture, it) == "off")
    );
}
