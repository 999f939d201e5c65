//! Demos that end early. The test of `docs/README.md` and the target `searches` run whole ones.

use std::fs::{self, File};
use std::process::Stdio;

use crate::fixture::demo::{assert_no_fencelab_runs, demo, left_behind, replace_bash, with_blank_in_paths};
use crate::fixture::{Exit, Fixture};
use crate::process::all_output;

#[test]
fn a_failed_step_ends_the_demo_and_its_emulator() {
    let fixture = with_blank_in_paths();
    replace_bash(&fixture, "echo 'this bash is broken' >&2; exit 1");
    let run = fixture.run_command(&mut demo(&fixture));
    run.assert_exit(Exit::Command);
    for part in ["this bash is broken", "`fencelab record` failed"] {
        run.assert_prints(part);
    }
    assert_no_fencelab_runs(&fixture);
    assert_eq!(left_behind(&fixture), None);
}

#[test]
fn a_folder_with_files_is_refused() {
    let fixture = with_blank_in_paths();
    fixture.write("tmp/report.html", "mine");
    let run = fixture.run_command(demo(&fixture).args(["--keep", "tmp"]));
    run.assert_exit(Exit::Refused);
    assert_eq!(fixture.list("tmp"), ["report.html"]);
    assert_eq!(fs::read_to_string(fixture.path("tmp/report.html")).unwrap(), "mine");
}

/// Interrupts a demo while its agent hangs. The script `before` runs the real agent for the calls that should not hang.
fn interrupt(before: &str) -> Fixture {
    let fixture = with_blank_in_paths();
    // The first agent that hangs sends the signal. Each holds a lock until it and its `sleep` have ended.
    let hang = r#"cd "${0%/*}"; exec 4>>lock; flock -s 4; until [[ -s pid ]]; do :; done
        mkdir signalled && kill -INT "$(<pid)"; sleep 100000; exit"#;
    replace_bash(&fixture, &format!("{before}\n{hang}"));
    let demo = demo(&fixture).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    fixture.write("bin/pid", demo.id().to_string());

    let output = demo.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(8), "{}", all_output(&output));
    File::open(fixture.path("bin/lock")).unwrap().lock().unwrap();
    assert_no_fencelab_runs(&fixture);
    fixture
}

#[test]
fn an_interrupted_recording_leaves_nothing() {
    assert_eq!(left_behind(&interrupt("")), None);
}

#[test]
fn an_interrupted_test_leaves_only_its_report() {
    let before = r#"[[ -e login.txt ]] && exec /bin/bash "$@"
        [[ $(cat) == action=metadata ]] && exec /bin/bash "$1" -o metadata"#;
    assert_eq!(left_behind(&interrupt(before)).unwrap(), ["report.html"]);
}
