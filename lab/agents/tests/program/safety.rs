//! The answer to whether an agent fences safely, and what follows from the harm of a finding.

use insta::assert_snapshot;

use crate::fixture::agents::{BROKEN_MONITOR, FIX, NO_ORDER, PDU, sample_agent};
use crate::fixture::{Exit, Fixture, Run};

const CAUTIOUS: (&str, &str) = ("\t*) state=off ;;", "\t*) state=on ;;");
/// These cases include a stopped node whose state cannot be read.
const STATUS: &str = "--suite properties --property no-false-status --action status --cases 80";

fn test_changed(changes: &[(&str, &str)], words: &str) -> Run {
    Fixture::with_sample_agent(changes).run_with_report(&format!("test ./fence_mine {PDU} {words}"))
}

fn compare_versions(old: &[(&str, &str)], new: &[(&str, &str)], words: &str) -> Run {
    let fixture = Fixture::with_sample_agent(new);
    fixture.write_program("../old/fence_mine", &sample_agent(old));
    fixture.run_with_report(&format!("test ./fence_mine apc/rpdu-cli --against ../old --jobs 1 {words}"))
}

#[test]
fn a_false_off_without_a_source_is_possibly_unsafe_and_still_fails() {
    let run = test_changed(&[], "--action off --fault state-unknown");

    run.assert_exit(Exit::Findings).assert_prints("fence_mine on apc/rpdu-cli: POSSIBLY UNSAFE.");
    assert_eq!(run.report()["verdicts"][0]["safety"], "unsafe");
    assert_eq!(run.report()["verdicts"][0]["rating"], "possibly-unsafe");
}

#[test]
fn a_named_case_is_shown_as_it_ran_beside_a_finding_that_needs_no_fault() {
    let run = test_changed(&[NO_ORDER], "--action off --power on --fault delay(10ms)");

    assert_eq!(run.assert_exit(Exit::Findings).findings()[0]["fault"], "");
    run.assert_prints("starts on, with the fault `delay(10ms)`");
}

#[test]
fn a_weakness_behind_a_repaired_action_is_a_warning() {
    // The earlier version cannot ask at all. The repaired one takes an unknown state for on.
    let always_fails = ("\t*) state=off ;;\n\tesac", "\t*) state=off ;;\n\tesac\n\texit 1");
    let case = "--property no-false-status --action status --power off --fault state-unknown";

    compare_versions(&[FIX], &[CAUTIOUS], case).assert_exit(Exit::Findings);
    compare_versions(&[always_fails], &[CAUTIOUS], case).assert_success().assert_prints("repair uncovers");
}

#[test]
fn a_finding_that_takes_minutes_is_not_repeated_in_real_time() {
    let slow = ("\t*) state=off ;;", "\t*) sleep 600; state=off ;;");
    let case = "--property no-false-status --action status --power on --fault state-unknown";
    let run = test_changed(&[slow], &format!("{case} --option shell_timeout=900"));

    run.assert_exit(Exit::Findings).assert_prints("were seen only in virtual time");
    assert!(run.findings()[0]["only-in-virtual-time"].as_u64().unwrap() >= 600);
}

#[test]
fn an_untidy_finding_that_is_not_confirmed_does_not_stop_a_change() {
    let slow = ("\t*) state=off ;;", "\t*) sleep 600; state=on ;;");
    let case = "--property no-false-status --action status --power off --fault state-unknown";
    let run = compare_versions(&[FIX], &[slow], &format!("{case} --option shell_timeout=900"));

    run.assert_success();
    assert!(run.findings()[0]["only-in-virtual-time"].is_u64(), "{}", run.text());
}

#[test]
fn the_conformance_suite_also_excuses_what_a_repair_uncovers() {
    let never_starts = ("\t*) state=off ;;\n\tesac", "\t*) state=off ;;\n\tesac\n\texit 1");
    let only_one_plug = ("switch() {\n", "switch() {\n\t[[ $plug == 3 ]] || return 0\n");
    let case = "--suite conformance --action on";

    compare_versions(&[], &[only_one_plug], case).assert_exit(Exit::Findings);
    compare_versions(&[never_starts], &[only_one_plug], case)
        .assert_success()
        .assert_prints("repair uncovers");
}

#[test]
fn an_agent_whose_off_fails_cannot_fence() {
    let run = test_changed(&[FIX, ("ol${1^}", "outlet${1^}")], "--suite properties --action off --cases 1");

    assert_snapshot!(run.assert_exit(Exit::Findings));
    assert_eq!(run.report()["verdicts"][0]["safety"], "cannot-fence");
}

#[test]
fn a_short_run_without_findings_passes_but_is_not_called_safe() {
    let run = test_changed(&[FIX], "--suite properties --action off --cases 1");

    run.assert_success().assert_prints("PASSED. No finding in the case that you chose.");
    assert_eq!(run.report()["verdicts"][0]["safety"], "undecided");
}

#[test]
fn a_fault_that_deceives_the_agent_is_named_and_is_no_finding() {
    let run = test_changed(&[FIX], "--action off --power on --fault state(power-off)");

    run.assert_success();
    assert_eq!(run.report()["verdicts"][0]["deceived-by"][0], "state");
}

#[test]
fn fail_on_excuses_a_milder_harm() {
    let run =
        test_changed(&[BROKEN_MONITOR], "--suite properties --action monitor --cases 1 --fail-on unsafe");

    assert_snapshot!(run.assert_success());
    assert_eq!(run.findings()[0]["excuse"], "milder-harm");
}

#[test]
fn fail_on_fails_for_its_harm_and_graver_ones() {
    for harm in ["unsafe", "untidy"] {
        let run = test_changed(&[NO_ORDER], &format!("--action off --fault= --fail-on {harm}"));

        run.assert_exit(Exit::Findings);
    }
}

#[test]
fn fail_on_rejects_an_unknown_harm() {
    let run = Fixture::new().run("test --fail-on grave");

    run.assert_exit(Exit::Usage).assert_prints("unsafe, unreliable, exposed, untidy");
}

#[test]
fn trading_a_false_off_for_a_cautious_on_is_not_worse() {
    let run = compare_versions(&[], &[CAUTIOUS], STATUS);

    run.assert_success().assert_prints("nothing is worse");
    assert!(
        run.findings().iter().any(|it| it["symptom"] == "cautious-on" && it["excuse"] == "not-worse"),
        "{run}"
    );
}

#[test]
fn trading_a_cautious_on_for_a_false_off_is_worse() {
    let run = compare_versions(&[CAUTIOUS], &[], &format!("{STATUS} --first"));

    run.assert_exit(Exit::Findings);
    assert_eq!(run.findings()[0]["symptom"], "false-off");
}

#[test]
fn leaving_a_node_on_that_was_switched_off_before_is_worse() {
    let words = "--action off --power on --fault state-unknown --option power_timeout=1";

    let run = compare_versions(&[CAUTIOUS], &[FIX], words);

    run.assert_exit(Exit::Findings).assert_prints("off, but the new version leaves it on");
}
