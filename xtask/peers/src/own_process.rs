//! Runs a test apart from the other tests of its program.

use std::process::Command;

use crate::run;

/// Set in the process that runs the single test.
const VARIABLE: &str = "FENCELAB_TEST_IN_OWN_PROCESS";

/// Starts the test program again with only the calling test, and runs `test` there.
///
/// `cargo test` runs tests as threads of one process. This is for a test that measures the memory of the process, needs most of
/// its file descriptors, or closes a socket that the child process of another test could still hold.
///
/// # Panics
/// If `test` panics, or if the caller is not the thread of a test.
pub fn in_own_process(test: impl FnOnce()) {
    if std::env::var_os(VARIABLE).is_some() {
        return test();
    }
    let thread = std::thread::current();
    let name = thread.name().expect("the test harness names each thread after its test");
    let program = std::env::current_exe().expect("the test program has a path");
    let ran = run(Command::new(program).args(["--exact", name]).env(VARIABLE, "1"));
    // A name that matches no test would also end with 0.
    assert!(ran.code == Some(0) && ran.stdout.contains("ok. 1 passed"), "{}", ran.text());
}
