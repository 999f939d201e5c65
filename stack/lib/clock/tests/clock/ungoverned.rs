//! What the clock cannot govern is noticed before it jumps.

use std::time::Duration;

use fencelab_clock::Ungoverned;

use crate::run::{Program, SCENES, scene, with_clock};

/// The name of the program that plays the scenes.
const NAME: &str = "clock-scenes";

/// Checks that each of these scenes fails in this way, and that the clock has not moved.
#[track_caller]
fn assert_noticed(names: &[&str], is_expected: fn(&Ungoverned) -> bool) {
    let play = |name| {
        with_clock(async |it| (Program::start(it, &[&SCENES, "foreign", name]).finish(it).await, it.now()))
    };
    let runs = names.iter().map(|name| (name, play(name)));
    let wrong =
        Vec::from_iter(runs.filter(|(_, (run, at))| !(run.as_ref().is_err_and(is_expected) && at.is_zero())));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_shell_that_the_c_library_starts_without_the_clock_is_noticed() {
    assert_noticed(&["system", "popen"], |error| *error == Ungoverned::StrayProgram(NAME.into()));
}

/// The attempt counts, so this test needs no right to make one.
#[test]
fn a_namespace_with_other_process_ids_is_noticed() {
    assert_noticed(&["namespace"], |error| *error == Ungoverned::StrayProgram(NAME.into()));
}

#[test]
fn timers_of_the_kernel_are_noticed() {
    let names = [
        "timerfd",
        "receive-timeout",
        "send-timeout",
        "timer-with-thread",
        "queued-signals",
        "overrun",
        "cork",
    ];
    assert_noticed(&names, |error| *error == Ungoverned::ForeignTimer(NAME.into()));
}

#[test]
fn timers_that_are_set_with_raw_system_calls_are_noticed() {
    let names = ["raw-timerfd", "raw-itimer", "raw-timer", "raw-receive-timeout"];
    assert_noticed(&names, |error| *error == Ungoverned::ForeignTimer(NAME.into()));
}

#[test]
fn a_file_with_the_real_time_is_noticed() {
    let names = ["uptime-file", "uptime-stream", "raw-uptime-file"];
    assert_noticed(&names, |error| *error == Ungoverned::ForeignClock(NAME.into()));
}

#[test]
fn unknown_waits_are_noticed_with_the_name_of_their_program() {
    let names = ["raw-sleep", "raw-poll", "c11-lock"];
    assert_noticed(
        &names,
        |it| matches!(it, Ungoverned::UnknownWait { program, .. } if *program == NAME.into()),
    );
}

#[test]
fn reads_of_a_terminal_that_may_end_by_themselves_are_noticed() {
    let names = ["timed-terminal", "timed-own-terminal", "master", "duplicated-master"];
    assert_noticed(&names, |error| matches!(error, Ungoverned::UnknownWait { .. }));
}

#[test]
fn a_wait_that_was_left_with_a_long_jump_does_not_hide_an_unknown_one() {
    let run = scene("abandoned unknown");
    assert!(matches!(run, Err(Ungoverned::UnknownWait { .. })), "{run:?}");
}

#[test]
fn a_lost_wake_up_is_noticed_and_does_not_look_like_a_hang() {
    assert_eq!(scene("deaf").unwrap_err(), Ungoverned::MissedWakeUp(NAME.into()));
}

#[test]
fn a_program_that_was_killed_in_a_wait_has_missed_nothing() {
    assert_eq!(scene("unreaped").unwrap().success(), ("", 1000));
}

#[test]
fn more_waits_than_the_page_holds_are_noticed() {
    assert_noticed(&["crowd"], |error| *error == Ungoverned::Overflow);
}

#[test]
fn a_clock_that_has_failed_stays_so() {
    with_clock(async |clock| {
        let error =
            Program::start(clock, &[&SCENES, "foreign", "raw-sleep"]).finish(clock).await.unwrap_err();
        assert_eq!(clock.govern(None, clock.sleep(Duration::from_secs(1))).await, Err(error.clone()));
        assert_eq!(clock.settle().await, Err(error));
    });
}
