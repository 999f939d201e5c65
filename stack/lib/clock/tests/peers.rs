//! Perl follows the clock.

#[allow(dead_code, reason = "the quick tests use the rest")]
#[path = "clock/run.rs"]
mod run;

use run::{BOUND, Run};

fn perl(script: &str) -> Run {
    run::run(&["perl", "-e", script]).unwrap()
}

#[test]
fn a_perl_loop_that_reads_the_clock_ends() {
    assert_eq!(perl("1 while time < $^T + 5").success(), ("", 5));
}

#[test]
fn perl_waits_in_virtual_time() {
    let script =
        "$SIG{ALRM} = sub { print time - $^T; exit }; select undef, undef, undef, 500; alarm 200; <STDIN>";
    assert_eq!(perl(script).success(), ("700", 700));
}

#[test]
fn a_wait_of_perl_without_a_deadline_reaches_the_bound() {
    let run = perl("select undef, undef, undef, undef");
    assert_eq!((run.code, run.at), (None, BOUND));
}

/// Perl starts the shell with execl(3).
#[test]
fn the_shell_of_a_perl_script_without_variables_shows_the_virtual_date() {
    assert_eq!(perl("%ENV = (); sleep 5000; print `/bin/date +%s;` - $^T").success(), ("5000", 5000));
}
