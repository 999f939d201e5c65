//! A replay gives the verdict that the device would: by the plug, with the recorded call, and in the recorded time.

use serde_json::{Value, json};

use crate::fixture::{Exit, Fixture};

/// An agent that takes arguments only, and connects with curl.
const AGENT: &str = r#"#!/bin/bash
scheme=http login_timeout=30
for word; do word=${word#--}; name=${word%%=*}; declare "${name//-/_}=${word#*=}"; done
if [ $# = 0 ] || [ "$action" = metadata ]; then
    echo '<resource-agent name="fence_strip"><parameters>'
    printf '<parameter name="%s"><content type="string"/></parameter>' action ip ipport plug scheme login_timeout
    echo '</parameters><actions><action name="off"/><action name="metadata"/></actions></resource-agent>'
    exit
fi
ask() { answer=$(curl -fsk --connect-timeout "$login_timeout" -X "$1" "$scheme://$ip:$ipport/$plug$2") || exit 1; }
switch() {
    ask POST "/$1"
    until ask GET; [[ $answer = "${1^^}" ]]; do sleep 1; done
}
ask GET
if [ "$action" = reboot ]; then switch off; switch on; else switch "$action"; fi
"#;
const WAIT: &str = "until ask GET;";

/// An agent on a serial line.
const SERIAL_AGENT: &str = r#"#!/bin/bash
[ $# = 3 ] || exit 1
exec 3<>"$1"
stty raw -echo <&3
ask() { printf '%s\r\n' "$1" >&3; read -r -d '>' -u 3 answer || exit 1; }
ask status
ask "$3 $2"
until ask status; [[ $answer = *Off* ]]; do :; done
"#;

type Exchange = (f64, &'static str, &'static str);

const OFF: [Exchange; 4] =
    [(0.0, "GET /3", "ON"), (0.1, "POST /3/off", "ok"), (0.2, "GET /3", "ON"), (4.0, "GET /3", "OFF")];

fn lines(events: &[Value]) -> String {
    events.iter().map(|event| format!("{event}\n")).collect()
}

/// Returns a fixture with a recording of `fence_strip`. With a handshake, it is one of HTTPS.
fn with_recording(action: &str, exchanges: &[Exchange], handshake: Option<f64>) -> Fixture {
    let (scheme, transport) = if handshake.is_some() { ("https", "tls") } else { ("http", "tcp") };
    let words =
        format!("--ip={{host}} --ipport={{port}} --plug={{plug}} --scheme={scheme} --action={{action}}");
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Strip"}, "speaker": {"name": "fence_strip"},
               "link": {"protocol": scheme, "transport": transport},
               "call": {"program": "fence_strip", "arguments": Vec::from_iter(words.split(' '))}}),
        json!({"t": 0, "s": 0, "mark": "begin", "action": action, "plug": "3"}),
    ];
    for (session, (at, request, answer)) in (1..).zip(exchanges) {
        let answer = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{answer}", answer.len());
        events.extend([
            json!({"t": at, "s": session, "open": {"handshake": handshake}}),
            json!({"t": at, "s": session, "from": "agent", "text": format!("{request} HTTP/1.1\r\nHost: strip\r\n\r\n")}),
            json!({"t": at + 0.05, "s": session, "from": "device", "text": answer}),
        ]);
    }
    let end = exchanges.last().unwrap().0 + 0.1;
    events.push(json!({"t": end, "s": 0, "mark": "end", "action": action, "plug": "3", "exit": 0}));

    let fixture = Fixture::new();
    fixture.write("tapes/tape.jsonl", lines(&events));
    fixture.write_program("fence_strip", AGENT);
    fixture
}

fn with_serial_recording() -> Fixture {
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Box"}, "speaker": {"name": "fence_box"},
               "link": {"protocol": "serial", "transport": "serial"},
               "call": {"program": "fence_box", "arguments": ["{path}", "{plug}", "{action}"], "actions": {"off": "off"}}}),
        json!({"t": 0, "s": 0, "mark": "begin", "action": "off", "plug": "3"}),
        json!({"t": 0, "s": 1, "open": {"line": "9600,8N1"}}),
    ];
    for (at, request, answer) in [(0.0, "status", "3: On"), (0.1, "off 3", ""), (0.2, "status", "3: Off")] {
        events.push(json!({"t": at, "s": 1, "from": "agent", "text": format!("{request}\r\n")}));
        events.push(json!({"t": at + 0.01, "s": 1, "from": "device", "text": format!("{answer}\r\nBOX>")}));
    }
    events.push(json!({"t": 0.3, "s": 0, "mark": "end", "action": "off", "plug": "3", "exit": 0}));

    let fixture = Fixture::new();
    fixture.write("tapes/off.jsonl", lines(&events));
    fixture.write_program("fence_box", SERIAL_AGENT);
    fixture
}

#[test]
fn an_agent_that_does_not_wait_for_the_plug_is_unsafe_and_never_better() {
    let fixture = with_recording("off", &OFF, None);
    fixture.run("replay tapes --json speed.json").assert_success();
    fixture.edit("fence_strip", WAIT, &format!("return; {WAIT}"));

    let run = fixture.run_with_report("replay tapes --baseline speed.json");

    run.assert_exit(Exit::Findings).assert_prints("UNSAFE. 1 of 1 action").assert_never_prints("BETTER");
    let row = &run.report()["actions"][0];
    assert_eq!((&row["result"], &row["unsafe"]), (&json!("differs"), &json!(true)));
}

#[test]
fn an_unchecked_success_is_no_pass_where_the_recorded_plug_may_have_been_slow() {
    let fixture = with_recording("off", &[OFF[0], OFF[1], OFF[3]], None);
    fixture.run("replay tapes --json speed.json").assert_success();
    fixture.edit("fence_strip", WAIT, &format!("return; {WAIT}"));

    let run = fixture.run("replay tapes --baseline speed.json");

    run.assert_exit(Exit::Untested).assert_prints("no longer reads the state").assert_never_prints("BETTER");
}

#[test]
fn a_recording_without_the_times_of_its_handshakes_promises_no_room() {
    let off = [(4.0, "GET /3", "ON"), (8.1, "POST /3/off", "ok"), (12.2, "GET /3", "OFF")];

    let run = with_recording("off", &off, Some(0.0)).run("replay tapes --room");

    run.assert_exit(Exit::Untested).assert_prints("Room: UNDECIDED");
}

#[test]
fn an_agent_that_sleeps_long_enough_is_as_recorded() {
    let fixture = with_recording("off", &OFF, None);
    fixture.edit("fence_strip", WAIT, &format!("sleep 5; return; {WAIT}"));

    fixture.run("replay tapes").assert_success();
}

#[test]
fn a_reboot_that_does_not_wait_for_the_off_is_unsafe() {
    let on = [(4.1, "POST /3/on", "ok"), (4.2, "GET /3", "OFF"), (8.0, "GET /3", "ON")];
    let fixture = with_recording("reboot", &[&OFF[..], &on].concat(), None);
    fixture.run("replay tapes").assert_success();
    fixture.edit("fence_strip", WAIT, &format!("[ $1 = off ] && return; {WAIT}"));

    fixture.run("replay tapes").assert_exit(Exit::Findings).assert_prints("plug 3 was never off");
}

#[test]
fn an_on_that_does_not_wait_differs() {
    let on =
        [(0.0, "GET /3", "OFF"), (0.1, "POST /3/on", "ok"), (0.2, "GET /3", "OFF"), (4.0, "GET /3", "ON")];
    let fixture = with_recording("on", &on, None);
    fixture.run("replay tapes").assert_success();
    fixture.edit("fence_strip", WAIT, &format!("return; {WAIT}"));

    fixture.run("replay tapes").assert_exit(Exit::Findings).assert_prints("DIFFERS.");
}

#[test]
fn the_agent_gets_the_recorded_words_and_then_the_given_options() {
    let fixture = with_recording("off", &OFF, None);
    let check = r#"[ "${*:3}" = "--plug=3 --scheme=http --action=off --login-timeout=9" ] || exit 1"#;
    fixture.edit("fence_strip", "\nask GET\n", &format!("\n{check}\nask GET\n"));

    fixture.run("replay tapes --option login_timeout=9").assert_success();
}

#[test]
fn a_recorded_call_gets_no_option_that_the_lab_would_choose() {
    let fixture = with_recording(
        "off",
        &[(0.0, "GET /3", "ON"), (0.1, "POST /3/off", "ok"), (0.2, "GET /3", "OFF")],
        Some(0.01),
    );
    fixture.edit("fence_strip", "scheme login_timeout", "scheme login_timeout ssl_insecure");
    fixture.edit("fence_strip", "\nask GET\n", "\n[[ $* = *insecure* ]] && exit 1\nask GET\n");

    fixture.run("replay tapes").assert_success();
}

#[test]
fn a_slow_handshake_ends_a_short_timeout() {
    let off = [(4.0, "GET /3", "ON"), (8.1, "POST /3/off", "ok"), (12.2, "GET /3", "OFF")];
    let fixture = with_recording("off", &off, Some(4.0));

    fixture.run("replay tapes --option login_timeout=5").assert_success();
    fixture.run("replay tapes --option login_timeout=3").assert_exit(Exit::Findings);
}

#[test]
fn a_recording_that_lacks_the_waits_of_its_agent_promises_no_room() {
    let fixture = Fixture::with_recorded_call(
        "server=$1 zone=north outlet=$2 action=$3",
        "./agent {host}:{port} 3 $action",
        "",
    );
    let recorded = fixture.read("off.jsonl");
    let (start, end) = recorded.trim_end().rsplit_once('\n').unwrap();
    let mut end: Value = serde_json::from_str(end).unwrap();
    end["t"] = 600.into();
    fixture.write("off.jsonl", format!("{start}\n{end}\n"));

    fixture.run("replay off.jsonl --agent ./agent").assert_success().assert_prints("much faster");
    fixture
        .run("replay off.jsonl --agent ./agent --room")
        .assert_exit(Exit::Untested)
        .assert_prints("much faster");
    fixture.edit("agent", "zone=north", "zone=north ");
    fixture.run("replay off.jsonl --agent ./agent").assert_success().assert_never_prints("much faster");
}

#[test]
fn on_a_serial_line_the_first_status_may_come_more_or_less_often() {
    for first in ["\nask status; ask status\n", "\n"] {
        let fixture = with_serial_recording();
        fixture.edit("fence_box", "\nask status\n", first);

        fixture.run("replay tapes").assert_success();
    }
}

#[test]
fn on_a_serial_line_a_baseline_judges_the_counts() {
    let fixture = with_serial_recording();
    fixture.run("replay tapes --json speed.json").assert_success();
    fixture
        .run("replay tapes --baseline speed.json")
        .assert_exit(Exit::Untested)
        .assert_prints("The counts have not grown.");
    fixture.edit("fence_box", "\nask status\n", "\nask status; ask status\n");

    fixture.run("replay tapes --baseline speed.json").assert_exit(Exit::Findings).assert_prints("requests: ");
}

#[test]
fn a_login_by_key_is_replayed_with_a_key() {
    let words = ["--ip={host}", "--ipport={port}", "--identity-file=/elsewhere/id", "--action={action}"];
    let fixture = Fixture::new();
    fixture.write(
        "tapes/off.jsonl",
        lines(&[
            json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Host"}, "speaker": {"name": "fence_key"},
                   "link": {"protocol": "ssh", "transport": "tcp"}, "call": {"program": "fence_key", "arguments": words}}),
            json!({"t": 0, "s": 0, "mark": "begin", "action": "off"}),
            json!({"t": 0, "s": 1, "open": {"user": "root", "auth": "publickey"}}),
            json!({"t": 0, "s": 1, "from": "device", "text": "$ "}),
            json!({"t": 1, "s": 0, "mark": "end", "action": "off", "exit": 0}),
        ]),
    );
    fixture.write_program("fence_key", KEY_AGENT);

    fixture.run("replay tapes").assert_prints("OPENSSH PRIVATE KEY, and no password");
}

/// An agent that only says which login it was given.
const KEY_AGENT: &str = r#"#!/bin/bash
while IFS== read -r name value; do
    [[ $name =~ ^[a-z_-]+$ ]] && declare "${name//-/_}=$value"
done < <(if (($#)); then printf '%s\n' "${@#--}"; else cat; fi)
if [ "$action" != off ]; then
    echo '<resource-agent name="fence_key"><parameters>'
    for name in action ip ipport password identity_file; do
        echo "<parameter name=\"$name\"><getopt mixed=\"--${name/_/-}=[x]\"/><content type=\"string\"/></parameter>"
    done
    echo '</parameters><actions><action name="off"/><action name="metadata"/></actions></resource-agent>'
    exit
fi
echo "$(grep -om1 'OPENSSH.*KEY' "$identity_file"), and ${password:-no password}" >&2
exit 1
"#;
