//! `learn` with recordings of a program and of HTTP. `marks.rs` and `consoles.rs` have other recordings.

use insta::assert_snapshot;

use crate::fixture::recordings::SWITCH_RECORDINGS;
use crate::fixture::{Exit, Fixture};
use crate::programs::with_stand_ins;

const LEARN: &str = "learn off.jsonl status.jsonl on.jsonl -o learnt";

fn with_edited_recordings(old: &str, new: &str) -> Fixture {
    let fixture = Fixture::with_switch_recordings();
    for name in SWITCH_RECORDINGS {
        fixture.edit(name, old, new);
    }
    fixture
}

#[test]
fn the_calls_of_a_program_become_a_device() {
    let run = Fixture::with_switch_recordings().run(&format!("{LEARN} --plugs node2"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_busy_state_and_unrecorded_plugs_are_reported() {
    let run = Fixture::with_strip_recordings().run("learn off.jsonl on.jsonl --plugs 1-4 -o strip");

    assert_snapshot!(run.assert_success());
}

#[test]
fn one_state_is_not_enough() {
    let run = Fixture::with_switch_recordings().run("learn status.jsonl -o nothing");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn a_password_joined_to_its_option_is_checked() {
    let fixture = with_edited_recordings(r#""-p","********""#, r#""-p********""#);

    let run = fixture.run(LEARN);

    assert_snapshot!(run.assert_success());
    let line =
        "for word in x9 fencelab; do switch -h 127.0.0.1 -u lab -p$word show node1 | grep -c node1; done";
    assert_eq!(with_stand_ins(&fixture, "./learnt", line).stdout, "0\n1\n");
}

#[test]
fn a_token_is_not_taken_for_the_password() {
    let fixture = with_edited_recordings(r#""-u","root","-p","#, r#""-t","#);

    let run = fixture.run(LEARN);

    assert_snapshot!(run.assert_success());
    let line = "switch -h 127.0.0.1 -t any-token show node1 | grep -c node1";
    assert_eq!(with_stand_ins(&fixture, "./learnt", line).stdout, "1\n");
}

#[test]
fn escape_sequences_are_printed_as_text() {
    let fixture = with_edited_recordings(r#""-h","#, r#""\u001b[31m","-h","#);

    let run = fixture.run(LEARN);

    assert_snapshot!(run.assert_success());
    run.assert_never_prints("\x1b");
}
