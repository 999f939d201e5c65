//! The regression suite on a learnt device, whose agent is missing or has been fixed since it was recorded.

use insta::assert_snapshot;

use crate::fixture::{Exit, Fixture};

/// An agent that waits until its plug is off.
const FIXED_AGENT: &str = r#"#!/bin/bash
while IFS== read -r key value; do declare "$key=$value"; done < <([ $# = 0 ] && cat)
if [ $# != 0 ] || [ "$action" = metadata ]; then
    echo '<resource-agent name="fence_strip"><parameters>'
    printf '<parameter name="%s"><content type="string"/></parameter>' action ip ipport plug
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
until [[ $answer = *OFF ]]; do ask "GET /$plug"; done
"#;

fn with_learnt_strip() -> Fixture {
    let fixture = Fixture::with_strip_recordings();
    fixture.run("learn off.jsonl on.jsonl --plugs 1-4 -o strip").assert_success();
    fixture
}

#[test]
fn the_recorded_agent_may_be_missing() {
    let run = with_learnt_strip().run("test ./strip --suite regression");

    assert_snapshot!(run.assert_success());
}

#[test]
fn an_agent_that_asks_for_more_needs_a_new_recording() {
    let fixture = with_learnt_strip();
    fixture.write_program("fence_strip", FIXED_AGENT);

    let run = fixture.run("test ./strip --suite regression --action off --agent ./fence_strip");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn the_recorded_agent_needs_no_new_recording_if_only_the_replay_differs() {
    let fixture = with_learnt_strip();
    fixture.write_program("fence_strip", FIXED_AGENT);
    let path = fixture.path("strip/off.jsonl");
    let mut transcript = fencelab_transcript::Transcript::load(&path).unwrap();
    fencelab_suites::draft_proof::note_agent(&fixture.path("fence_strip"), &[], &mut transcript.header);
    transcript.save(&path).unwrap();

    fixture.run("test ./strip --suite regression --action off --agent ./fence_strip").assert_success();
}

#[test]
fn an_agent_that_no_longer_switches_fails() {
    let fixture = with_learnt_strip();
    fixture.write_program("fence_strip", &FIXED_AGENT.replace("ask \"POST /$plug/off\"", "exit 1"));

    let run = fixture.run("test ./strip --suite regression --action off --agent ./fence_strip");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}
