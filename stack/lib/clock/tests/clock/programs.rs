//! Programs follow the clock, however they are started.

use crate::run::{SCENES, assert_scenes_take, run, shell};

#[test]
fn a_program_with_an_empty_environment_follows_the_clock() {
    let run =
        shell("env -i /bin/sleep 1000; env -i LD_PRELOAD= FENCELAB_CLOCK=/none /bin/sleep 1000").unwrap();
    assert_eq!(run.success(), ("", 2000));
}

#[test]
fn each_function_that_starts_a_program_passes_the_clock_on() {
    let lists = ["start execl", "start execlp", "start execle"];
    let arrays = ["start execv", "start fexecve", "start execveat", "start posix_spawn", "start syscall"];
    assert_scenes_take(1000, &[&lists[..], &arrays].concat());
}

#[test]
fn system_and_popen_follow_the_clock() {
    assert_scenes_take(2000, &["shells"]);
}

#[test]
fn a_process_whose_parent_has_ended_follows_the_clock() {
    assert_eq!(shell("( (sleep 1000; echo late) & ) | cat").unwrap().success(), ("late\n", 1000));
    assert_scenes_take(1000, &["daemon"]);
}

#[test]
fn an_alarm_goes_on_in_the_next_program() {
    let run = run(&["sh", "-c", r#""$0" inherited-alarm 2>/dev/null; echo $?"#, &SCENES]).unwrap();
    assert_eq!(run.success(), ("142\n", 500));
}

#[test]
fn a_program_that_cannot_be_started_is_no_reason_to_give_up() {
    assert_eq!(shell("env /no/such/program 2>/dev/null; echo $?").unwrap().success(), ("127\n", 0));
}
