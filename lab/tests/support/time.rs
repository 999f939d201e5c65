//! Runs a test, and every program that it starts, on one virtual clock.
//!
//! That clock moves only while all their threads wait. So no load can make a timeout expire, and no time
//! passes between two steps of the test unless it waits.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use fencelab_clock::{CLOCK_VARIABLE, Clock, ClockLibrary, VirtualTime};

/// The virtual time after which a test counts as hung.
const TEST_LIMIT: Duration = Duration::from_secs(600);
/// Only the test follows the clock, so that the processes above it can clean up after it has stopped.
const SCRIPT: &str = r#"LD_PRELOAD=$TEST_PRELOAD FENCELAB_CLOCK=$TEST_CLOCK \
    "$TEST_PROGRAM" --exact "$TEST_NAME" --nocapture 3>&1 >&2; echo ended"#;
/// What a test prints at its end. The harness also succeeds if no test has the name.
const PASSED: &str = "passed in virtual time";

pub(crate) fn is_virtual() -> bool {
    std::env::var_os(CLOCK_VARIABLE).is_some()
}

/// Starts the calling test again in a process on a virtual clock, and calls `test` only there.
pub(crate) fn in_virtual_time(test: impl FnOnce()) {
    if is_virtual() {
        std::fs::write("/proc/self/fd/3", "joined\n").unwrap();
        std::thread::spawn(end_hung_test);
        test();
        println!("{PASSED}");
        return;
    }

    let library = ClockLibrary::install().unwrap();
    let VirtualTime { clock, runtime } = VirtualTime::start(&library, Duration::ZERO).unwrap();
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut keeper = start_again(&clock, log.reopen().unwrap());

    let mut lines = BufReader::new(keeper.stdout.take().unwrap()).lines();
    // Until the test has joined, the clock knows no process, and takes everything to be at rest. It would
    // skip the test's first event if that were half written, and then never end a wait of the test.
    let first_line = lines.next().unwrap().unwrap();
    assert_eq!(first_line, "joined", "{}", std::fs::read_to_string(&log).unwrap());

    let end = runtime.spawn_blocking(move || lines.next());
    let governed = runtime.block_on(clock.govern(None, end));
    // This closes the keeper's input, upon which it kills whatever the test has left.
    keeper.wait().unwrap();

    let output = std::fs::read_to_string(&log).unwrap();
    println!("{output}The virtual clock shows {:.1?}.", clock.now());
    assert_eq!(governed.err(), None, "the virtual clock has given up");
    assert!(output.contains(PASSED), "the test has failed");
}

fn end_hung_test() {
    advance(TEST_LIMIT);
    eprintln!("the test has not ended within {TEST_LIMIT:?}");
    std::process::exit(1);
}

/// Starts the calling test below a keeper. That adopts orphans such as a supervisor, because many systems
/// show the system calls of a process only to its ancestors.
fn start_again(clock: &Clock, log: File) -> Child {
    let mut variables = BTreeMap::new();
    clock.set_variables(&mut variables);

    Command::new(env!("CARGO_BIN_EXE_fencelab"))
        .args(["keep-machine", "--", SCRIPT])
        .env("TEST_PRELOAD", &variables["LD_PRELOAD"])
        .env("TEST_CLOCK", &variables[CLOCK_VARIABLE])
        .env("TEST_PROGRAM", std::env::current_exe().unwrap())
        .env("TEST_NAME", std::thread::current().name().unwrap())
        // It has to clean up also if the whole group of this process is killed.
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(log)
        .spawn()
        .unwrap()
}

/// Lets this much time pass.
pub(crate) fn advance(time: Duration) {
    assert!(is_virtual(), "only a test in virtual time may sleep");
    std::thread::sleep(time);
}

/// In virtual time, waits until all programs have done what they can do now.
pub(crate) fn wait_for_rest() {
    if is_virtual() {
        advance(Duration::from_nanos(1));
    }
}
