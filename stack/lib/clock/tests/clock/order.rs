//! The deadlines of programs and of our own tasks come in one order.

use std::sync::mpsc;
use std::time::Duration;

use fencelab_clock::start_program;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use crate::run::{BOUND, Program, SCENES, let_the_keeper_look, run, scene, shell, with_clock};

#[test]
fn processes_wake_in_the_order_of_their_deadlines() {
    let run = shell("for it in 300.002 100 300.001 400 200; do (sleep $it; echo $it) & done; wait").unwrap();
    assert_eq!(run.success(), ("100\n200\n300.001\n300.002\n400\n", 400));
}

#[test]
fn a_sleep_of_no_time_lets_the_others_go_first() {
    let script =
        r#"("$0" yield; echo second) & i=0; while [ $i -lt 50000 ]; do i=$((i + 1)); done; echo first; wait"#;
    assert_eq!(run(&["sh", "-c", script, &SCENES]).unwrap().success(), ("first\nsecond\n", 0));
}

#[test]
fn our_timers_take_their_turns_between_those_of_programs() {
    let run = with_clock(async |clock| {
        let script = "(sleep 100; echo first) & (sleep 300; echo third) & cat; wait";
        let mut program = Program::start(clock, &["sh", "-c", script]);
        let (mut input, own) = (program.child.stdin.take().unwrap(), clock.clone());
        tokio::spawn(async move {
            for (seconds, line) in [(200, "second\n"), (400, "fourth\n")] {
                own.sleep_until(Duration::from_secs(seconds)).await;
                input.write_all(line.as_bytes()).await.unwrap();
            }
        });
        program.finish(clock).await.unwrap()
    });
    assert_eq!(run.success(), ("first\nsecond\nthird\nfourth\n", 400));
}

#[test]
fn no_time_passes_while_another_start_holds_the_input_open() {
    let (status, at) = with_clock(async |clock| {
        let mut program = Program::start(clock, &["cat"]);
        let input = program.child.stdin.take().unwrap().into_owned_fd().unwrap();
        let ((has_begun, begun), (may_end, end)) = (mpsc::channel(), mpsc::channel::<()>());
        // This stands for a new process that has a copy of the pipe, and that a busy machine keeps from its exec.
        let hold = move || {
            has_begun.send(()).unwrap();
            end.recv().unwrap_err();
            drop(input);
            Ok(())
        };
        std::thread::spawn(move || start_program(hold, |()| None));
        begun.recv().unwrap();
        let id = program.child.id();
        let work = async {
            let_the_keeper_look().await;
            drop(may_end);
            program.child.wait().await.unwrap()
        };
        (clock.govern(id, clock.timeout(BOUND, work)).await.unwrap(), clock.now())
    });
    assert_eq!((status.and_then(|it| it.code()), at.as_secs()), (Some(0), 0));
}

#[test]
fn no_time_passes_while_a_device_answers() {
    let run = with_clock(async |clock| {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut line = String::new();
            while stream.read_line(&mut line).await.is_ok_and(|length| length > 0) {
                stream.write_all(b"yes\n").await.unwrap();
            }
        });
        let ask = "for it in {1..200}; do printf a >&3; echo b >&3; read -t 5 -u 3 || exit; done";
        let script = format!("exec 3<>/dev/tcp/127.0.0.1/{port}; {ask}");
        Program::start(clock, &["bash", "-c", &script]).finish(clock).await.unwrap()
    });
    assert_eq!((run.code, run.at), (Some(0), Duration::ZERO));
}

/// The kernel would hold the second byte back until a real timer has run out.
#[test]
fn no_time_passes_on_a_connection_that_asks_for_nagles_algorithm() {
    let run = scene("nagle").unwrap();
    assert_eq!((run.code, run.at), (Some(0), Duration::ZERO));
}

#[test]
fn settling_lets_programs_work_but_no_time_pass() {
    with_clock(async |clock| {
        let mut program =
            Program::start(clock, &["sh", "-c", "echo a; date >/dev/null; echo b; sleep 1; echo c"]);
        clock.govern(program.child.id(), async {}).await.unwrap();
        clock.settle().await.unwrap();
        let mut stdout = program.child.stdout.take().unwrap();
        drop(program);
        let mut output = String::new();
        stdout.read_to_string(&mut output).await.unwrap();
        assert_eq!((output.as_str(), clock.now()), ("a\nb\n", Duration::ZERO));
    });
}

#[test]
fn a_deadline_that_comes_up_after_a_time_without_any_is_kept() {
    with_clock(async |clock| {
        let work = async {
            let_the_keeper_look().await;
            clock.sleep(Duration::from_secs(1000)).await;
        };
        clock.govern(None, work).await.unwrap();
        assert_eq!(clock.now(), Duration::from_secs(1000));
    });
}
