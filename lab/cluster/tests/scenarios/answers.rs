//! `drill` gives one answer in all its outputs. Each row is a test of its own, so that the rows wait side by side.

use super::{QUICK_START, SAMPLE};
use crate::fixture::Fixture;
use crate::fixture::answers::{Answer, FAILED, PASSED, UNDECIDED, assert_agrees_under};

fn assert_drill_agrees(more: &str, options: &str, answer: Answer) {
    let fixture = Fixture::new();
    fixture.write(
        "cluster.txt",
        [SAMPLE, QUICK_START, "pcs constraint location db prefers alder=50\n", more].concat(),
    );

    let command = format!("drill cluster.txt --event hang --node alder {options}");
    assert_agrees_under("env PATH=/usr/sbin:/usr/bin:/sbin:/bin", &fixture, &command, answer);
}

#[test]
fn a_drill_passes_in_all_its_outputs() {
    assert_drill_agrees("pcs stonith update bmc-alder pcmk_delay_base=1s\n", "", PASSED);
}

#[test]
fn a_drill_fails_in_all_its_outputs() {
    assert_drill_agrees("pcs stonith update bmc-alder method=cycle\n", "--fault bmc-alder=not-done", FAILED);
}

#[test]
fn a_drill_is_undecided_in_all_its_outputs() {
    assert_drill_agrees("pcs stonith update bmc-alder pcmk_delay_base=1s\n", "--runs 0", UNDECIDED);
}
