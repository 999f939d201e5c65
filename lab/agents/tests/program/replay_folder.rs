//! `replay` of a folder, and the regression suite on the same recording of a slow power strip.

use fencelab_transcript::call::CallTemplate;
use serde_json::json;

use crate::fixture::{Exit, Fixture};

/// An agent that polls each second, four times as often as the recorded one.
const AGENT: &str = r#"#!/bin/bash
power_timeout=20
while IFS== read -r key value; do declare "$key=$value"; done < <([ $# = 0 ] && cat)
if [ $# != 0 ] || [ "$action" = metadata ]; then
    echo '<resource-agent name="fence_strip"><parameters>'
    printf '<parameter name="%s"><content type="string"/></parameter>' action ip ipport plug power_timeout
    echo '</parameters><actions><action name="off"/><action name="metadata"/></actions></resource-agent>'
    exit
fi
ask() {
    exec 3<>"/dev/tcp/$ip/$ipport"
    printf '%s HTTP/1.1\r\nHost: strip\r\nConnection: close\r\n\r\n' "$1" >&3
    answer=$(cat <&3)
    [[ $answer = "HTTP/1.1 200"* ]] || exit 1
}
ask "GET /$plug"
ask "POST /$plug/off"
until ask "GET /$plug"; [[ $answer = *OFF ]]; do
    ((power_timeout--)) || exit 1
    sleep 1
done
"#;

const OFF: &str = "tapes/rack/off.jsonl";

/// Returns an off that takes between 8 and 12 seconds.
pub(crate) fn slow_off() -> String {
    let exchanges = [
        (0.0, "GET /3", "ON"),
        (0.1, "POST /3/off", "ok"),
        (4.0, "GET /3", "ON"),
        (8.0, "GET /3", "ON"),
        (12.0, "GET /3", "OFF"),
    ];
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Strip"}, "speaker": {"name": "fence_strip"},
               "link": {"protocol": "http", "transport": "tcp", "port": 80}}),
        json!({"t": 0, "s": 0, "mark": "begin", "action": "off", "plug": "3"}),
    ];
    for (session, (at, request, answer)) in (1..).zip(exchanges) {
        let answer = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{answer}", answer.len());
        events.extend([
            json!({"t": at, "s": session, "open": {}}),
            json!({"t": at, "s": session, "from": "agent", "text": format!("{request} HTTP/1.1\r\nHost: strip\r\n\r\n")}),
            json!({"t": at + 0.05, "s": session, "from": "device", "text": answer}),
        ]);
    }
    events.push(json!({"t": 12.1, "s": 0, "mark": "end", "action": "off", "plug": "3", "exit": 0}));
    events.iter().map(|event| format!("{event}\n")).collect()
}

pub(crate) fn with_folder() -> Fixture {
    let fixture = Fixture::with_strip_recordings();
    fixture.write(OFF, slow_off());
    fixture.write_program("fence_strip", AGENT);
    fixture
}

#[test]
fn a_polling_agent_passes_among_other_files() {
    let fixture = with_folder();
    fixture.write("tapes/notes.txt", "rack 7");
    fixture.write("tapes/log.jsonl", "{\"level\":\"info\"}\n");
    fixture.write("tapes/from windows", format!("\u{feff}{}", slow_off().replace('\n', "\r\n")));
    std::os::unix::fs::symlink("..", fixture.path("tapes/rack/up")).unwrap();

    fixture.run("replay tapes").assert_success().assert_prints("AS RECORDED. 2 actions");
}

#[test]
fn a_command_in_the_call_of_a_transcript_runs_only_if_the_user_gives_it_too() {
    let fixture = with_folder();
    let marker = fixture.path("has-run");
    fixture.write("code.sh", format!("touch {}\n", marker.display()));
    let variable = format!("BASH_ENV={}", fixture.path_text("code.sh"));
    let write_call = |variable: &str, line: &str| {
        let words = ["env", variable, "fence_strip"].map(String::from);
        let input = format!("action={{action}}\nip={{host}}\nipport={{port}}\nplug={{plug}}\n{line}");
        let call = serde_json::to_string(&CallTemplate::parse(&words, &input).unwrap()).unwrap();
        fixture.write(OFF, slow_off().replacen('{', &format!("{{\"call\":{call},"), 1));
    };

    write_call("LANG=C", "curl_path=sh code.sh");
    fixture.run("replay tapes").assert_prints("curl_path=sh");

    write_call(&variable, "");
    fixture.run("replay tapes").assert_prints("BASH_ENV=");
    assert!(!marker.exists());

    fixture.run(&format!("replay tapes --env {variable}")).assert_success();
    assert!(marker.exists());
}

#[test]
fn a_timeout_that_is_too_short_fails_in_every_report() {
    let fixture = with_folder();

    let run = fixture.run("replay tapes --option power_timeout=5 --json r.json --junit r.xml --html r.html");

    run.assert_exit(Exit::Findings).assert_prints("exit 1 instead of the recorded exit 0");
    assert_eq!(fixture.read_json("r.json")["actions"][0]["result"], "differs");
    assert!(fixture.read("r.xml").contains("<failure"));
    assert!(fixture.read("r.html").contains("<h1>DIFFERS."));
}

#[test]
fn without_delays_that_timeout_is_enough() {
    with_folder().run("replay tapes --option power_timeout=5 --no-delays").assert_success();
}

#[test]
fn a_mistyped_option_is_no_pass() {
    let run = with_folder().run("replay tapes --option powr_timeout=5");

    run.assert_exit(Exit::Untested).assert_prints("no option `powr_timeout`");
}

#[test]
fn another_power_command_differs() {
    let fixture = with_folder();
    fixture.write_program("copy", &AGENT.replace("$plug/off", "$plug/shutdown"));

    fixture.run("replay tapes --agent ./copy").assert_exit(Exit::Findings).assert_prints("/3/shutdown");
}

#[test]
fn another_power_command_is_a_finding_of_the_suite() {
    let fixture = with_folder();
    fixture.run(&format!("learn {OFF} on.jsonl --plugs 1-4 -o strip")).assert_success();
    fixture.edit("fence_strip", "$plug/off", "$plug/shutdown");

    let run = fixture.run("test ./strip --suite regression --action off --agent ./fence_strip");

    run.assert_exit(Exit::Findings).assert_never_prints("record again");
}

#[test]
fn success_without_the_power_command_differs() {
    let fixture = with_folder();
    fixture.edit("fence_strip", "ask \"POST /$plug/off\"", "exit 0");

    fixture.run("replay tapes").assert_exit(Exit::Findings);
}

#[test]
fn a_request_may_hold_the_recorded_address() {
    let fixture = with_folder();
    fixture.write(OFF, slow_off().replace("GET /3", "GET /127.0.0.1/3"));
    fixture.write_program("fence_strip", &AGENT.replace("GET /$plug", "GET /$ip/$plug"));

    fixture.run("replay tapes").assert_success();
}

#[test]
fn a_monitor_gets_the_plug_of_the_other_recordings() {
    let fixture = with_folder();
    let call = r#""call":{"program":"fence_strip","input":["ip={host}","ipport={port}","plug={plug}","action={action}"]},"#;
    let monitor = slow_off().replace(r#""off","plug":"3""#, r#""monitor""#);
    fixture.write(
        "tapes/rack/monitor.jsonl",
        monitor.replace("\"link\"", &format!("{call}\"link\"")).replace("\"plug=", "\"outlet="),
    );
    fixture.edit("fence_strip", "ask() {", "plug=${outlet:-$plug}\nask() {");

    fixture.run("replay tapes").assert_success().assert_prints("2 actions");
}

#[test]
fn each_file_that_cannot_be_replayed_is_an_error() {
    let fixture = with_folder();
    let off = slow_off();
    fixture.write("tapes/empty.jsonl", "");
    fixture.write("tapes/cut.jsonl", &off[..off.len() - 9]);
    fixture.write("tapes/headless.jsonl", off.split_once('\n').unwrap().1);
    fixture.write("tapes/no-exit.jsonl", off.replace(",\"exit\":0", ""));
    fixture.write("tapes/no-plug.jsonl", off.replace(",\"plug\":\"3\"", ""));
    fixture.write("tapes/no-agent.jsonl", off.replace("fence_strip", "fence_gone"));
    fixture.write("tapes/other-read.jsonl", off.replace("GET /3", "GET /state"));
    fixture
        .write("tapes/unfinished.jsonl", off + "{\"t\":13,\"s\":0,\"mark\":\"begin\",\"action\":\"on\"}\n");

    let run = fixture.run("replay tapes --junit r.xml");

    run.assert_exit(Exit::Untested).assert_prints("UNDECIDED. 8 of 10");
    assert_eq!(fixture.read("r.xml").matches("<error").count(), 8);
}

#[test]
fn a_folder_with_nothing_left_to_replay_is_refused() {
    with_folder().run("replay tapes --exclude rack").assert_exit(Exit::Input);
}

#[test]
fn a_header_starts_only_a_fence_agent() {
    let fixture = with_folder();
    fixture.write_program("other", AGENT);
    fixture.edit(OFF, "fence_strip", "other");

    fixture.run("replay tapes").assert_exit(Exit::Untested).assert_prints("not named like a fence agent");
}

#[test]
fn a_slower_agent_fails_against_an_earlier_report() {
    let fixture = with_folder();
    fixture.run("replay tapes --json speed.json").assert_success();
    let unchanged = fixture.run("replay tapes --baseline speed.json");
    unchanged.assert_success().assert_prints("Speed: THE SAME").assert_never_prints("│");
    fixture.write_program("fence_strip", &format!("{AGENT}sleep 0.3\n"));

    fixture
        .run("replay tapes --baseline speed.json")
        .assert_exit(Exit::Findings)
        .assert_prints("said: ")
        .assert_prints("│");
}

#[test]
fn a_recording_may_be_added_but_does_not_leave_the_gate_by_a_new_name() {
    let fixture = with_folder();
    fixture.write("tapes/second.jsonl", slow_off());
    fixture.run("replay tapes --json speed.json").assert_success();
    fixture.write("tapes/renamed.jsonl", slow_off());
    fixture.run("replay tapes --baseline speed.json").assert_success();
    std::fs::remove_file(fixture.path("tapes/second.jsonl")).unwrap();

    let run = fixture.run("replay tapes --baseline speed.json");

    run.assert_exit(Exit::Untested).assert_prints("second.jsonl instead");
}

#[test]
fn a_further_poll_is_slower_than_the_other_version() {
    let fixture = with_folder();
    fixture.write_program("old/fence_strip", AGENT);
    fixture.write_program("fence_strip", &format!("{AGENT}ask \"GET /$plug\"\n"));

    let run = fixture.run("replay tapes --against old/fence_strip");

    run.assert_exit(Exit::Findings).assert_prints("requests: ");
}

#[test]
fn a_slower_recording_shows_which_timeout_ends_first() {
    let run = with_folder().run(&format!("replay {OFF} --room"));

    run.assert_success().assert_prints("power_timeout ends first");
}
