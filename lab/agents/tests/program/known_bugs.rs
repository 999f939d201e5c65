//! The known bugs of released agents: when they are recognised, and when they are excused.

use crate::fixture::agents::{NO_ORDER, PDU};
use crate::fixture::{Exit, Fixture, Run};

const UNKNOWN_STATE: &str = "--fault state-unknown";

/// Tests `off` of the fixture's agent as that of an installed one.
fn test_installed(fixture: &Fixture, words: &str) -> Run {
    let line = format!("test fence_mine {PDU} --action off --power on --property no-false-off {words}");
    let path = format!("{}:/usr/bin:/bin", fixture.path_text(""));
    fixture.run_command(fixture.command(&line).args(["--expected", "known.toml"]).env("PATH", path))
}

/// Creates a fixture whose `known.toml` has the agent's false off as a bug of release 1.0.
fn with_release(changes: &[(&str, &str)], fault: &str, needs: &str) -> Fixture {
    let fixture = Fixture::with_sample_agent(changes);
    fixture.write("known.toml", "");
    test_installed(&fixture, &format!("{fault} --json release.json")).assert_exit(Exit::Findings);

    let report = fixture.read_json("release.json");
    let fingerprint = &report["coverage"][0]["fingerprint"];
    let statement = report["findings"][0]["place"]["statement"].as_str().unwrap_or_default();
    let list = format!(
        "[[released]]\nnames = ['fence_mine']\nfingerprints = {{ '1.0' = {fingerprint} }}\n\
         [[released.bugs]]\nsymptom = 'false-off'\nactions = ['off']\nreleases = ['1.0']\n\
         statement = '{statement}'\n{needs}\n"
    );
    fixture.write("known.toml", list);
    fixture
}

fn with_known_bug() -> Fixture {
    with_release(&[], UNKNOWN_STATE, "triggers = [['no-state']]")
}

#[test]
fn an_unsafe_known_bug_is_marked_but_not_excused() {
    let run = test_installed(&with_known_bug(), UNKNOWN_STATE);

    run.assert_exit(Exit::Findings).assert_prints("UNSAFE.").assert_prints("a known bug of fence-agents 1.0");
}

#[test]
fn a_known_bug_fails_a_run_with_fail_on() {
    let run = test_installed(&with_known_bug(), &format!("{UNKNOWN_STATE} --fail-on unsafe"));

    run.assert_exit(Exit::Findings).assert_prints("a known bug of fence-agents 1.0");
}

#[test]
fn a_known_bug_that_is_unsafe_on_a_healthy_device_fails() {
    let fixture = with_release(&[NO_ORDER], "--fault=", "devices = ['apc/rpdu-cli']");

    let run = test_installed(&fixture, "--fault=");

    run.assert_exit(Exit::Findings).assert_prints("a known bug of fence-agents 1.0");
}

#[test]
fn a_bug_is_recognised_in_a_release_in_which_it_has_moved() {
    let fixture = with_known_bug();
    fixture.write_sample_agent(&[("\nlog_in() {", "\nrelease=2\nlog_in() {")]);

    test_installed(&fixture, &format!("{UNKNOWN_STATE} --json new.json")).assert_exit(Exit::Findings);

    assert_eq!(fixture.read_json("new.json")["findings"][0]["known"], "also known in fence-agents 1.0");
}

#[test]
fn the_same_symptom_at_another_statement_is_not_recognised() {
    let fixture = with_known_bug();
    fixture.write_sample_agent(&[("\t*) state=off ;;", "\t?* | '') state=off ;;")]);

    let run = test_installed(&fixture, UNKNOWN_STATE);

    run.assert_exit(Exit::Findings).assert_never_prints("fence-agents 1.0");
}
