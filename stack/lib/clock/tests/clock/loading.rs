//! The library finds the functions that it replaces, and a program that it disturbs is noticed.

use std::process::Command;

use fencelab_clock::{CLOCK_VARIABLE, Ungoverned, start_program};

use crate::run::{compile, run, variables, with_clock};

/// Runs a program with the library but without a page, so that each call goes to its original.
#[track_caller]
fn assert_succeeds_without_page(words: &[&str]) {
    let status = with_clock(async |clock| {
        let mut command = Command::new(words[0]);
        command.args(&words[1..]).envs(variables(clock)).env_remove(CLOCK_VARIABLE);
        start_program(|| command.spawn(), |child| Some(child.id())).unwrap().wait().unwrap()
    });
    assert!(status.success(), "{status}");
}

#[test]
fn a_plugin_may_use_parts_of_the_c_library_that_its_host_does_not() {
    let host = compile("host", "-ldl");
    let plugin = compile("plugin", "-shared -fPIC -pthread -lrt -lutil");

    assert_succeeds_without_page(&[&host, &plugin]);
    assert_eq!(run(&[&host, &plugin]).unwrap().success(), ("", 0));
}

/// Only this processor has functions that are looked up with a version.
#[cfg(target_arch = "x86_64")]
#[test]
fn a_function_without_an_original_fails_and_is_noticed() {
    let lacking = compile("lacking", "-shared -fPIC");
    // `LD_PRELOAD` cannot hold a path with a blank.
    let script = r#"cd "${0%/*}" && LD_PRELOAD=$LD_PRELOAD:./clock-lacking "$1" missing"#;
    let words = ["sh", "-c", script, &lacking, &crate::run::SCENES];

    assert_succeeds_without_page(&words);
    assert_eq!(run(&words).unwrap_err(), Ungoverned::MissingFunction("clock-scenes".into()));
}

#[test]
fn a_program_that_ends_before_the_library_starts_is_noticed() {
    let run = run(&["sh", "-c", r#""$0"; true"#, &compile("refusing", "")]);
    assert_eq!(run.unwrap_err(), Ungoverned::IgnoresClock("clock-refusing".into()));
}
