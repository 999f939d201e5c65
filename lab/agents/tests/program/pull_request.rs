//! What makes the check of a pull request red, and what is only a warning.

use crate::fixture::agents::{BROKEN_MONITOR, FIX, NO_ORDER, PDU, sample_agent};
use crate::fixture::{Exit, Fixture, Run};

const NO_START: (&str, &str) = ("\n", "\nexit 3\n");
const MONITOR: &str = "--suite properties --action monitor --fault=";
const OFF: &str = "--suite properties --action off --power on --fault=";

/// Writes the fixed sample agent after these replacements.
fn write_agent(fixture: &Fixture, path: &str, changes: &[(&str, &str)]) {
    fixture.write_program(path, &sample_agent(&[&[FIX], changes].concat()));
}

/// Returns the folders `old` and `new`, each with an agent that no device lists.
fn two_versions() -> Fixture {
    let fixture = Fixture::new();
    write_agent(&fixture, "old/fence_other", &[]);
    write_agent(&fixture, "new/fence_other", &[]);
    fixture
}

fn check(fixture: &Fixture, options: &str) -> Run {
    let mut command = fixture.command(&format!("test ./new --against ./old --allow-untested {options}"));
    fixture.run_command(command.env("GITHUB_ACTIONS", "true").env_remove("GITHUB_WORKSPACE"))
}

fn check_new_agent(change: (&str, &str), options: &str) -> Run {
    let fixture = two_versions();
    write_agent(&fixture, "new/fence_apc", &[change]);
    check(&fixture, &format!("{PDU} {options}"))
}

#[test]
fn a_strict_run_that_could_not_play_is_untested() {
    let fixture = two_versions();
    write_agent(&fixture, "new/fence_other", &[NO_ORDER]);

    check(&fixture, "--strict")
        .assert_exit(Exit::Untested)
        .assert_prints("nothing could be compared")
        .assert_never_prints("no differences");
}

#[test]
fn a_new_agent_without_a_device_is_a_warning_at_its_file() {
    let fixture = two_versions();
    write_agent(&fixture, "new/fence_mine", &[]);

    check(&fixture, "").assert_success().assert_prints("::warning file=new/fence_mine,line=1,");
}

#[test]
fn a_removed_agent_is_red() {
    let fixture = two_versions();
    write_agent(&fixture, "old/fence_mine", &[]);

    check(&fixture, "").assert_exit(Exit::Untested).assert_prints("::error file=new/fence_mine,line=1,");
}

#[test]
fn a_stored_report_keeps_the_file_of_an_unusable_agent() {
    let fixture = two_versions();
    write_agent(&fixture, "old/fence_mine", &[]);
    check(&fixture, "--json r.json").assert_exit(Exit::Untested);

    let mut merge = fixture.command("merge r.json");
    fixture
        .run_command(merge.env("GITHUB_ACTIONS", "true").env_remove("GITHUB_WORKSPACE"))
        .assert_prints("::error file=new/fence_mine,line=1,");
}

#[test]
fn an_unsafe_case_that_does_not_show_again_is_red() {
    let only_virtual =
        ("\tsend_command \"$1\"\n", "\t[[ ${FENCELAB_CLOCK-} ]] && return\n\tsend_command \"$1\"\n");

    check_new_agent(only_virtual, OFF)
        .assert_exit(Exit::Untested)
        .assert_prints("Not confirmed: a case was unsafe once")
        .assert_prints("::error file=new/fence_apc,");
}

#[test]
fn an_agent_that_starts_again_is_green() {
    let fixture = two_versions();
    write_agent(&fixture, "old/fence_apc", &[NO_START]);
    write_agent(&fixture, "new/fence_apc", &[]);

    check(&fixture, PDU).assert_success().assert_prints("::warning file=new/fence_apc,");
}

#[test]
fn a_new_agent_that_does_not_start_is_red() {
    check_new_agent(NO_START, OFF).assert_exit(Exit::Untested).assert_prints("an agent is unusable");
}

#[test]
fn a_new_agent_that_is_unsafe_is_red() {
    check_new_agent(NO_ORDER, OFF).assert_exit(Exit::Findings).assert_prints("UNSAFE");
}

#[test]
fn the_search_ends_soon_after_a_new_agent_is_known_to_be_unsafe() {
    check_new_agent(NO_ORDER, "--suite properties --action off")
        .assert_exit(Exit::Findings)
        .assert_prints("The comparison ended early");
}

#[test]
fn a_new_agent_that_cannot_fence_is_red() {
    check_new_agent((NO_ORDER.0, "\texit 1\n"), OFF).assert_exit(Exit::Findings);
}

#[test]
fn a_milder_finding_of_a_new_agent_fails_only_a_strict_run() {
    check_new_agent(BROKEN_MONITOR, MONITOR).assert_success().assert_prints("::warning file=new/fence_apc,");
    check_new_agent(BROKEN_MONITOR, &format!("{MONITOR} --strict")).assert_exit(Exit::Findings);
}

#[test]
fn the_intended_effect_of_a_fix_passes_a_strict_run() {
    let fixture = two_versions();
    write_agent(&fixture, "old/fence_apc", &[BROKEN_MONITOR]);
    write_agent(&fixture, "new/fence_apc", &[]);

    check(&fixture, &format!("{PDU} {MONITOR} --strict")).assert_success().assert_prints("as part of a fix");
}

/// A busy machine cannot refute a finding of virtual time.
fn has_kept_finding(run: &Run) -> bool {
    run.text().contains("too busy to confirm")
}

/// Checks a change whose finding real time does not confirm.
fn check_unconfirmed(options: &str) -> Run {
    let fixture = two_versions();
    let lie = (NO_ORDER.0, "\t[[ ${FENCELAB_CLOCK-} ]] && return\n\tsend_command \"$1\"\n");
    write_agent(&fixture, "old/fence_apc", &[]);
    write_agent(&fixture, "new/fence_apc", &[lie]);
    check(&fixture, &format!("{PDU} --suite conformance {OFF} {options}"))
}

#[test]
fn a_comparison_goes_on_if_the_finding_that_ended_it_is_withdrawn() {
    let run = check_unconfirmed("");

    if !has_kept_finding(&run) {
        run.assert_prints("disagree about `no-false-off`").assert_never_prints("ended early");
    }
}

#[test]
fn a_run_that_stops_at_a_withdrawn_finding_is_red() {
    let run = check_unconfirmed("--first");

    run.assert_exit(if has_kept_finding(&run) { Exit::Findings } else { Exit::Untested });
}
