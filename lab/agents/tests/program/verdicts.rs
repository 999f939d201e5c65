//! The verdicts of `test`, and the arguments that it rejects.

use insta::assert_snapshot;

use crate::fixture::agents::{NO_ORDER, PDU};
use crate::fixture::{Exit, Fixture};

const ONE_OFF: &str = "--suite properties --property no-false-off --action off --cases 1 --corpus .";
const TWO_BMCS: &str = "test builtin:fence_ipmilan hpe/ilo4 dell/idrac9 --action off --cases 51";

fn with_known_finding() -> Fixture {
    let fixture = Fixture::with_sample_agent(&[NO_ORDER]);
    let known =
        "[[finding]]\nagent = '*'\ndevice = '*'\nproperty = 'no-false-off'\nreason = 'it sends nothing'\n";
    fixture.write("expected.toml", known);
    fixture
}

#[test]
fn a_sound_agent_passes_and_leaves_no_file() {
    let fixture = Fixture::new();

    let run = fixture.run("test builtin:fence_ipmilan generic/ipmi-2.0 --cases 20 --verbose");

    assert_snapshot!(run.assert_success());
    assert_eq!(fixture.list("."), [""; 0]);
}

#[test]
fn an_agent_that_is_not_installed_is_named() {
    let fixture = Fixture::new();
    fixture.copy("transcripts/corpus/generic/ipmi-2.0/device.toml", "vendor/model/device.toml");
    let device = fixture.read("vendor/model/device.toml");
    let agents = device.lines().find(|line| line.starts_with("agents ")).unwrap();
    fixture.edit("vendor/model/device.toml", agents, r#"agents = ["fence_not_here"]"#);

    let run = fixture.run("test builtin:fence_ipmilan external --suite properties --cases 1 --corpus .");

    assert_snapshot!(run.assert_success());
}

#[test]
fn each_run_under_a_named_fault_is_shown() {
    let run =
        Fixture::new().run("test generic/ipmi-2.0 --agent builtin:fence_ipmilan --fault drop@from-device");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_known_finding_does_not_fail_a_run() {
    for verb in ["test", "hunt"] {
        let run = with_known_finding().run(&format!("{verb} ./fence_mine {PDU} {ONE_OFF}"));

        assert_snapshot!(format!("known_finding_in_{verb}"), run.assert_success());
    }
}

#[test]
fn a_known_finding_fails_a_run_with_no_expected() {
    for verb in ["test", "hunt"] {
        let run = with_known_finding().run(&format!("{verb} ./fence_mine {PDU} {ONE_OFF} --no-expected"));

        assert_snapshot!(format!("no_expected_in_{verb}"), run.assert_exit(Exit::Findings));
    }
}

#[test]
fn the_first_shard_runs_all_suites() {
    let run = Fixture::new().run(&format!("{TWO_BMCS} --shard 1/2"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_later_shard_runs_only_its_part_of_the_search() {
    let run = Fixture::new().run_with_report(&format!("{TWO_BMCS} --shard 2/2"));

    assert_snapshot!(run.assert_success());
    assert_eq!(run.report()["cases"], 25);
}

#[test]
fn wrong_arguments_are_rejected() {
    for (name, words, exit) in [
        ("misspelled_property", "--property no-false-of", Exit::Usage),
        ("login_without_a_fault", "hpe/ilo4 --login unknown-user", Exit::Usage),
        ("unknown_login", "hpe/ilo4 --fault= --login nobody", Exit::Usage),
        ("neither_agent_nor_device", "ilo44", Exit::Input),
        ("misspelled_impostor", "hpe/ilo4 --impostor hpe/ilo55", Exit::Input),
        ("missing_agent", "hpe/ilo4 --agent ./no-such-agent", Exit::Input),
        ("missing_folder_for_the_page", "hpe/ilo4 --html /no/such/folder/x.html", Exit::System),
    ] {
        let run = Fixture::new().run(&format!("test {words}"));

        assert_snapshot!(name, run.assert_exit(exit));
    }
}
