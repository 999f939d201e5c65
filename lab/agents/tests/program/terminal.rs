//! Tests that long work shows its progress on a terminal.

use crate::fixture::Fixture;

#[test]
fn a_test_shows_its_progress_and_then_the_verdict() {
    let fixture = Fixture::new();
    let command = fixture.command("test generic/ipmi-2.0 --agent builtin --suite properties --cases 100");

    let mut terminal = fencelab_peers::terminal::start(command);
    terminal.exp_regex(r"properties +\[[^\]]*\] +\d+%").unwrap();
    terminal.exp_string("no findings").unwrap();
    terminal.exp_string("PASSED. No finding in the ").unwrap();
    terminal.exp_eof().unwrap();
}
