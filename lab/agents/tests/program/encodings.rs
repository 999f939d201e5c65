//! A value with an invalid byte is refused with its file, its line and the cause. In a comment, such a byte does no harm.

use fencelab_base::encoding::INVALID_BYTE;

use crate::fixture::{Exit, Fixture, Run};

const UTF_32: &[u8] = b"\xff\xfe\0\0a\0\0\0\n\0\0\0";

#[track_caller]
fn assert_refuses(run: &Run, place: &str) {
    run.assert_exit(Exit::Input).assert_prints(&format!("{place}: {INVALID_BYTE}"));
}

fn run_new(options: &[u8]) -> Run {
    let fixture = Fixture::new();
    fixture.write_program("fence_x", "#!/bin/sh\nexit 1\n");
    fixture.write("options", options);
    fixture.run_command(&mut fixture.shell(r#""$0" new --device 127.0.0.1:1 -- ./fence_x <options"#))
}

#[test]
fn new_refuses_an_option() {
    let run = run_new(b"# K\xf6ln\nusername=lab\npassword=W\xe4lnut\n");

    assert_refuses(&run, "standard input:3");
    run.assert_never_prints("lnut");
}

#[test]
fn contribute_refuses_a_file_of_a_draft() {
    let fixture = Fixture::with_switch_recordings();
    fixture.run("learn off.jsonl on.jsonl -o mine").assert_success();
    fixture.write("mine/notes.txt", b"# K\xf6ln\nRack 3 in K\xf6ln\n");

    let run = fixture.run(
        "contribute off.jsonl --device ./mine --vendor ACME --model P3 --firmware 2 --licence CC0-1.0 --contributor Ana",
    );

    assert_refuses(&run, "mine/notes.txt:2");
}

#[test]
fn a_reason_for_an_expected_finding_is_refused() {
    let fixture = Fixture::new();
    fixture.write("known.toml", b"# K\xf6ln\n[[finding]]\nreason = 'K\xf6ln'\n");

    let run =
        fixture.run("test builtin:fence_redfish generic/redfish --suite conformance --expected known.toml");

    assert_refuses(&run, "known.toml:3");
}

#[test]
fn a_name_in_the_lab_file_is_refused() {
    let fixture = Fixture::new();
    fixture.write("lab.toml", b"# K\xf6ln\n[node.'k\xf6ln']\n");

    assert_refuses(&fixture.run("lab check"), "lab.toml:2:9");
}

#[test]
fn utf_32_is_named_as_the_cause() {
    let fixture = Fixture::new();
    fixture.write("off.jsonl", UTF_32);
    fixture.write("lab.toml", UTF_32);

    for run in [
        fixture.run("show off.jsonl"),
        fixture.run("lint off.jsonl"),
        fixture.run("lab check"),
        run_new(UTF_32),
    ] {
        run.assert_exit(Exit::Input).assert_prints("it is saved in UTF-32");
    }
}
