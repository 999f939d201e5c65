//! A static program cannot load the library. That matters only if it waits.

use fencelab_clock::Ungoverned;

use crate::run::{Run, SCENES, STATIC_PROGRAM, run, scene};

/// Runs a script in which `$0` is the static program, which is also in `PATH`, and `$1` plays the scenes.
fn script(text: &str) -> Result<Run, Ungoverned> {
    run(&["sh", "-c", &format!("PATH=$PATH:${{0%/*}}; {text}"), &STATIC_PROGRAM, &SCENES])
}

#[track_caller]
fn assert_named(run: Result<Run, Ungoverned>) {
    assert_eq!(run.unwrap_err(), Ungoverned::IgnoresClock("clock-static".into()));
}

#[test]
fn one_that_never_waits_keeps_the_clock() {
    for start in ["clock-static", "env clock-static", r#""$1" spawn clock-static"#, "clock-static | cat"] {
        let run = script(&format!("{start}; sleep 1000; {start}")).expect(start);
        assert_eq!(run.success(), ("static\nstatic\n", 1000), "{start}");
    }
}

#[test]
fn one_that_waits_is_noticed() {
    assert_named(script("clock-static wait; true"));
    assert_named(script("clock-static sleep; true"));
    assert_named(scene(&format!("become {}", *STATIC_PROGRAM)));
}

#[test]
fn one_that_sleeps_is_noticed_while_another_program_is_busy() {
    assert_named(script("clock-static sleep & while :; do :; done"));
}

#[test]
fn a_child_that_it_leaves_waiting_is_noticed() {
    assert_named(script("clock-static orphan; sleep 5"));
}

#[test]
fn a_static_agent_is_noticed_whether_it_waits_or_not() {
    assert_named(run(&[&STATIC_PROGRAM]));
    assert_named(run(&[&STATIC_PROGRAM, "wait"]));
}

#[test]
fn an_alarm_that_it_leaves_to_another_program_is_noticed() {
    let run = run(&[&STATIC_PROGRAM, &SCENES, "endless"]);
    assert_eq!(run.unwrap_err(), Ungoverned::ForeignTimer("clock-scenes".into()));
}
