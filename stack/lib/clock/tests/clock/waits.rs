//! Each known wait takes the virtual time that it asks for, and has the result that its manual page promises.

use crate::run::{BOUND, SCENES, assert_scenes_take, run, scene, shell};

#[test]
fn date_shows_the_jump_of_a_sleep() {
    let run = shell("before=$(date +%s); sleep 3600; echo $(($(date +%s) - before))").unwrap();
    assert_eq!(run.success(), ("3600\n", 3600));
}

#[test]
fn all_ways_to_read_the_time_show_the_jump() {
    assert_scenes_take(1000, &["readings", "rare-readings"]);
}

#[test]
fn sleeps_take_their_time() {
    assert_scenes_take(1000, &["wait sleep", "wait usleep", "wait nanosleep", "wait until"]);
}

#[test]
fn waits_for_descriptors_and_signals_time_out() {
    let names = ["wait poll", "wait ppoll", "wait select", "wait pselect", "wait epoll", "wait sigtimedwait"];
    assert_scenes_take(1000, &names);
}

#[test]
fn timed_waits_of_threads_time_out() {
    let names = ["thread semaphore", "thread condition", "thread steady-condition", "thread futex"];
    assert_scenes_take(1000, &names);
}

#[test]
fn a_condition_with_a_steady_clock_of_its_own_times_out() {
    assert_scenes_take(1000, &["thread condition-with-clock"]);
}

/// The kernel would compare their deadlines with the real clock, which may be past them already.
#[test]
fn timed_locks_and_joins_time_out() {
    let locks = ["thread mutex", "thread steady-mutex", "thread reader", "thread steady-reader"];
    let others = ["thread writer", "thread steady-writer", "thread join", "thread steady-join"];
    assert_scenes_take(1000, &[locks, others].concat());
}

#[test]
fn a_thread_that_is_woken_or_cancelled_does_not_wait_for_its_deadline() {
    assert_scenes_take(300, &["woken", "cancelled"]);
}

#[test]
fn select_ends_when_data_comes_and_tells_the_time_that_is_left() {
    assert_scenes_take(300, &["answered"]);
}

#[test]
fn bash_waits_in_virtual_time() {
    assert_eq!(run(&["bash", "-c", "read -t 900; echo $? $SECONDS"]).unwrap().success(), ("142 900\n", 900));
}

#[test]
fn an_alarm_interrupts_a_sleep_and_a_timer_repeats() {
    assert_scenes_take(300, &["interrupted", "repeating"]);
}

#[test]
fn a_timer_sends_the_signal_of_its_event() {
    assert_scenes_take(1000, &["timer sigwait", "timer sigwaitinfo", "timer signalfd"]);
    assert_scenes_take(
        1000,
        &["timer other-signal", "timer real-time-signal", "timer thread", "timer silent"],
    );
}

#[test]
fn a_timer_expires_at_an_absolute_time() {
    assert_scenes_take(1000, &["timer absolute", "timer past"]);
}

#[test]
fn alarm_rounds_the_time_that_is_left_as_the_kernel_does() {
    assert_eq!(scene("rounding").unwrap().success().0, "9 10 1\n");
}

#[test]
fn timeout_ends_only_a_program_that_is_too_slow() {
    let run = shell("timeout 600 sleep 9000; echo $?; timeout 600 sleep 200; echo $?").unwrap();
    assert_eq!(run.success(), ("124\n0\n", 800));
}

#[test]
fn a_wait_without_a_deadline_reaches_the_bound_in_one_jump() {
    for words in [&["cat"][..], &[&SCENES, "endless"], &["sh", "-c", "cat; :"]] {
        let run = run(words).unwrap();
        assert_eq!((run.code, run.at), (None, BOUND), "{words:?}");
    }
}

#[test]
fn the_deadline_of_a_wait_that_was_left_with_a_long_jump_disturbs_no_later_wait() {
    assert_scenes_take(2100, &["abandoned sleep", "abandoned read", "abandoned pause"]);
}

#[test]
fn a_signal_handler_may_sleep_past_the_deadline_of_the_wait_that_it_interrupts() {
    assert_scenes_take(2100, &["nested"]);
}

/// The kernel resumes such a wait under another number. Under a tracer, each ignored signal has the same effect.
#[test]
fn a_timed_wait_goes_on_after_its_process_was_stopped() {
    assert_scenes_take(1000, &["stopped"]);
}
