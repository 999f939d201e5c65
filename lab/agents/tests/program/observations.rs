//! `test` passes nothing without an observation, and a finding blames only what it needs.

use insta::assert_snapshot;

use crate::fixture::agents::{FIX, NO_ORDER, PDU, sample_agent};
use crate::fixture::{Exit, Fixture, Run};

const LEAK: (&str, &str) = ("\nlog_in\n", "\n(env -i /bin/echo \"-P$password\" \"$0\" >/dev/null)\nlog_in\n");

/// Finds the bug of the sample agent, changes the agent, and runs the command that the finding offers.
fn repeat_finding_after(changes: &[(&str, &str)]) -> Run {
    let fixture = Fixture::with_sample_agent(&[]);
    let found =
        fixture.run_with_report(&format!("test ./fence_mine {PDU} --action off --fault state-unknown"));
    let line = found.assert_exit(Exit::Findings).findings()[0]["replay"].as_str().unwrap();

    fixture.write_sample_agent(changes);
    fixture.run_command(&mut fixture.shell(&line.replacen("fencelab", "\"$0\"", 1)))
}

#[test]
fn the_command_of_a_finding_shows_it_again() {
    assert_snapshot!(repeat_finding_after(&[]).assert_exit(Exit::Findings));
}

#[test]
fn the_command_of_a_finding_passes_after_the_fix() {
    assert_snapshot!(repeat_finding_after(&[FIX]).assert_success());
}

#[test]
fn a_fault_that_never_acted_is_no_pass() {
    for (name, device, fault) in [
        ("error_of_another_protocol", "apc/rpdu", "error(http-500)"),
        ("fault_of_consoles_over_snmp", "apc/rpdu", "split-word(before)"),
        ("state_that_the_device_lacks", "apc/rpdu", "state(sleeping)"),
        ("fault_after_the_last_request", "apc/rpdu", "drop@status,nth=900"),
        ("cut_after_the_last_byte", "apc/rpdu", "cut(60000)"),
        ("one_of_two_faults_is_idle", "apc/rpdu", "delay(1ms)+not-done@on"),
        ("fault_of_datagrams_over_telnet", "apc/rpdu-cli", "duplicate"),
    ] {
        let run =
            Fixture::new().run_with_report(&format!("test builtin {device} --action off --fault {fault}"));

        assert_snapshot!(name, run.assert_exit(Exit::Untested));
        assert_eq!(run.report()["holds"], false, "{name}");
    }
}

#[test]
fn a_fault_needs_to_act_in_only_one_action() {
    let run = Fixture::new().run("test builtin:fence_apc_snmp apc/rpdu --fault not-done@on");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_property_that_the_search_did_not_observe_is_no_pass() {
    let run = Fixture::new().run("test builtin apc/rpdu --property segmentation --cases 5");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn a_property_that_the_case_cannot_show_is_no_pass() {
    let run =
        Fixture::new().run("test builtin apc/rpdu --property idempotent --action off --power on --fault=");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn an_observed_property_passes() {
    let run =
        Fixture::new().run("test builtin apc/rpdu --property idempotent --action off --power off --fault=");

    assert_snapshot!(run.assert_success());
}

#[test]
fn no_leak_is_not_judged_without_watching_the_arguments() {
    let fixture = Fixture::with_sample_agent(&[LEAK]);

    let run = fixture.run_with_report(&format!("test ./fence_mine {PDU} --action status --fault="));

    assert_snapshot!(run.assert_success());
    assert_eq!(run.cell("no-leak")["result"], "not-run");
}

#[test]
fn a_password_in_an_argument_is_a_leak() {
    let fixture = Fixture::with_sample_agent(&[LEAK]);

    let run = fixture.run(&format!("test ./fence_mine {PDU} --action status --fault= --property no-leak"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn no_leak_says_how_many_programs_were_watched() {
    let fixture = Fixture::with_sample_agent(&[("\nlog_in\n", "\n/bin/echo \"$plug\" >/dev/null\nlog_in\n")]);

    let run = fixture
        .run_with_report(&format!("test ./fence_mine {PDU} --action status --fault= --property no-leak"));

    assert_snapshot!(run.assert_success());
    assert!(run.cell("no-leak")["evidence"].as_str().unwrap().contains("in the arguments of 2 programs"));
}

#[test]
fn a_finding_blames_no_fault_that_it_does_not_need() {
    let fixture = Fixture::with_sample_agent(&[NO_ORDER]);

    let run =
        fixture.run_with_report(&format!("test ./fence_mine {PDU} --action off --fault split-word(before)"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    for finding in run.findings() {
        assert_eq!(finding["fault"], "");
        assert_ne!(finding["property"], "segmentation");
    }
    assert_eq!(run.cell("segmentation")["reason"], "the case also fails without its fault");
}

#[test]
fn the_name_of_a_known_agent_excuses_nothing() {
    let fixture = Fixture::new();
    fixture.write_program("fence_cyberpower_ssh", &sample_agent(&[NO_ORDER]));

    let run = fixture.run_with_report(&format!(
        "test ./fence_cyberpower_ssh {PDU} --suite properties --action off --cases 1"
    ));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    assert!(run.findings().iter().all(|finding| finding["expected"].is_null()));
}

#[test]
fn test_and_hunt_take_agents_and_devices_in_any_form() {
    let fixture = Fixture::new();
    for words in [
        "builtin hpe/ilo4",
        "hpe/ilo4 builtin",
        "--agent builtin --device hpe/ilo4",
        "builtin --device hpe/ilo4",
    ] {
        let test = fixture.run_with_report(&format!("test --suite properties {words} --cases 9"));
        let hunt = fixture.run_with_report(&format!("hunt {words} --cases 9"));

        test.assert_success();
        hunt.assert_success();
        assert_eq!(test.report()["coverage"][0]["passed"], hunt.report()["coverage"][0]["passed"], "{words}");
        assert_eq!(hunt.report()["devices"][0]["id"], "hpe/ilo4");
    }
}

#[test]
fn an_unknown_agent_needs_a_device() {
    let fixture = Fixture::with_sample_agent(&[]);

    let run = fixture.run("test ./fence_mine");

    assert_snapshot!(run.assert_exit(Exit::Input));
}
