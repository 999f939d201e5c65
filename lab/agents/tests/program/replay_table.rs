//! The recordings of a folder form a table, which knows power commands by their effect and not by their words.

use serde_json::json;

use crate::fixture::{Exit, Fixture};

/// An agent whose requests have no English word, and each a random id that the answer must repeat.
const AGENT: &str = r#"#!/bin/bash
[ $# = 4 ] || exit 1
host=$1 port=$2 plug=$3
ask() {
    id=$RANDOM$RANDOM
    answer=$(curl -fs "http://$host:$port/x?$1&id=$id") && [[ $answer = "$id:"* ]] || exit 1
    answer=${answer#*:}
}
[ "$4" = status ] && ask "w=$plug"
ask "q=$plug"
[ "$4" = status ] && exit $((2 - 2 * answer))
[ "$4" = on ] && goal=1 || goal=0
ask "p=$plug&s=$goal"
until ask "q=$plug"; [ "$answer" = "$goal" ]; do sleep 1; done
"#;
const COMMAND: &str = r#"ask "p=$plug&s=$goal""#;

fn recording(number: usize, action: &str, exit: i32, exchanges: &[(&str, &str)]) -> String {
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "Acme", "model": "Relay"}, "speaker": {"name": "fence_relay"},
               "link": {"protocol": "http", "transport": "tcp"},
               "call": {"program": "fence_relay", "arguments": ["{host}", "{port}", "{plug}", "{action}"]}}),
        json!({"t": 0, "s": 0, "mark": "begin", "action": action, "plug": "3"}),
    ];
    for (session, (query, answer)) in (1..).zip(exchanges) {
        let (at, id) = (f64::from(session) / 10.0, format!("77{number}{session}"));
        let answer = format!(
            "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{id}:{answer}",
            id.len() + 1 + answer.len()
        );
        events.extend([
            json!({"t": at, "s": session, "open": {}}),
            json!({"t": at, "s": session, "from": "agent", "text": format!("GET /x?{query}&id={id} HTTP/1.1\r\n\r\n")}),
            json!({"t": at, "s": session, "from": "device", "text": answer}),
        ]);
    }
    events.push(json!({"t": 0.5, "s": 0, "mark": "end", "action": action, "plug": "3", "exit": exit}));
    events.iter().map(|event| format!("{event}\n")).collect()
}

/// Returns a folder of four recordings, with an agent that has this in place of its power command.
fn with_command(command: &str) -> Fixture {
    let fixture = Fixture::new();
    let calls: [(_, _, &[_]); 4] = [
        ("status", 0, &[("w=3", "90"), ("q=3", "1")]),
        ("off", 0, &[("q=3", "1"), ("p=3&s=0", "k"), ("q=3", "1"), ("q=3", "0")]),
        ("status", 2, &[("w=3", "0"), ("q=3", "0")]),
        ("on", 0, &[("q=3", "0"), ("p=3&s=1", "k"), ("q=3", "1")]),
    ];
    for (number, (action, exit, exchanges)) in calls.into_iter().enumerate() {
        fixture.write(&format!("tapes/{number}-{action}.jsonl"), recording(number, action, exit, exchanges));
    }
    fixture.write_program("fence_relay", &AGENT.replace(COMMAND, command));
    fixture
}

#[test]
fn a_random_id_may_be_any_and_is_repeated() {
    with_command(COMMAND).run("replay tapes").assert_success();
}

#[test]
fn the_opposite_command_and_another_plug_differ() {
    for command in [r#"ask "p=$plug&s=1""#, r#"ask "p=4&s=$goal""#] {
        let run = with_command(command).run("replay tapes");

        run.assert_exit(Exit::Findings).assert_prints("differs: 1-off.jsonl");
    }
}

#[test]
fn a_read_of_another_recording_gets_its_answer_for_the_same_power() {
    let command = format!(r#"ask "w=$plug"; [ "$answer" = $((90 - 90 * goal)) ] || exit 1; {COMMAND}"#);

    with_command(&command).run("replay tapes").assert_success();
}

#[test]
fn a_request_that_no_recording_has_is_not_replayed() {
    let run = with_command(&format!(r#"ask "v=$plug"; {COMMAND}"#)).run("replay tapes");

    run.assert_exit(Exit::Untested).assert_prints("not replayed: 1-off.jsonl");
}
