//! Time passes for a program that never waits.

use std::time::Duration;

use fencelab_clock::Ungoverned;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::run::{Program, SCENES, assert_scenes_take, scene, with_clock};

#[test]
fn a_loop_that_reads_the_clock_ends() {
    assert_scenes_take(5, &["watch"]);
}

#[test]
fn a_loop_does_not_outrun_an_alarm_or_a_thread_that_sleeps() {
    assert_scenes_take(1, &["spin alarm", "spin thread", "spin poll"]);
}

#[test]
fn a_program_that_only_seems_to_sleep_holds_the_clock() {
    assert_scenes_take(100, &["impatient"]);
}

#[test]
fn a_loop_does_not_carry_the_clock_past_an_unknown_wait() {
    let run = scene("spin unknown");
    assert!(matches!(run, Err(Ungoverned::UnknownWait { .. })), "{run:?}");
}

#[test]
fn a_loop_of_requests_lets_an_alarm_and_a_sleep_end() {
    for end in ["sleep", "alarm"] {
        with_clock(async |clock| {
            let mut program = Program::start(clock, &[&SCENES, "requests", end]);
            let child = &mut program.child;
            let (mut answers, mut requests) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
            let own = clock.clone();
            tokio::spawn(async move {
                while requests.read_u8().await.is_ok() && answers.write_u8(0).await.is_ok() {
                    own.count_request();
                }
            });
            let status = clock.govern(child.id(), child.wait()).await.unwrap().unwrap();
            assert!(
                status.success() && clock.now() >= Duration::from_secs(1),
                "{status} at {:?}",
                clock.now()
            );
        });
    }
}
