//! `fencelab new` calls the agent for a second plug, which it never switches.

use super::{AGREED, SHORT_TEST, Site, shared};
use crate::fixture::{Exit, Run};

const COMMAND: &str = r#"put "$plug" "$1""#;
const START: &str = "\nif [[ $action == metadata";

impl Site {
    /// Compares a changed copy of the agent with the recorded one, as CI does.
    fn test_change(&self, old: &str, new: &str) -> Run {
        self.fixture.write_program("changed/fence_web", &self.fixture.read("fence_web"));
        self.fixture.edit("changed/fence_web", old, new);
        let against = "--against ./fence_web --allow-untested --json r.json";
        self.fixture.run(&format!("test changed/fence_web my/web {SHORT_TEST} {against}"))
    }
}

#[test]
fn only_the_status_of_the_second_plug_is_real() {
    let site = Site::without_list(&[]);

    let run = site.run(&format!("{AGREED} --json r.json"));

    run.assert_success().assert_prints("ask for the status of a second plug");
    assert_eq!(site.fixture.read_json("r.json")["coverage"][0]["second-plug"], "4");
    let requests = Vec::from_iter(site.get("requests").iter().map(|it| it["request"].to_string()));
    assert_eq!(
        Vec::from_iter(requests.iter().filter(|it| it.contains("/outlets/4"))),
        ["\"GET /outlets/4\""]
    );
}

#[test]
fn an_agent_with_the_network_of_the_machine_is_never_called_for_a_second_plug() {
    let site = Site::without_list(&[(
        START,
        &format!("\necho \"$action $plug\" >>\"${{CALLS:-/dev/null}}\"{START}"),
    )]);
    let calls = site.fixture.path("calls");

    site.run(&format!("{AGREED} --host-network --env CALLS={}", calls.display())).assert_success();

    let calls = site.fixture.read("calls");
    assert!(calls.contains("off 3") && !calls.contains(" 4"), "{calls}");
}

#[test]
fn an_agent_that_always_switches_the_spare_plug_is_unsafe() {
    let site = Site::without_list(&[(COMMAND, r#"put 3 "$1""#)]);

    let run = site.run(&format!("{AGREED} --json r.json"));

    run.assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints("as it does for plug 3");
    let report = site.fixture.read_json("r.json");
    assert_eq!(report["findings"][0]["property"], "right-plug");
    assert_eq!(report["findings"][0]["conditions"], serde_json::json!([]));
}

#[test]
fn a_list_of_one_line_does_not_hide_a_fixed_plug() {
    let site = Site::without_list(&[
        (COMMAND, r#"put 3 "$1""#),
        ("reboot status", "reboot status list"),
        ("*) exit 1", "list) ask GET /outlets && echo 3,spare ;;\n*) exit 1"),
    ]);

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("as it does for plug 3");
}

#[test]
fn a_change_that_fixes_or_shifts_the_plug_is_worse() {
    let site = shared::WITHOUT_LIST.copy();

    for plug in ["3", "7", "$((plug + 1))", "$((plug - 1))"] {
        for (old, new) in [(COMMAND, format!(r#"put {plug} "$1""#)), (START, format!("\nplug={plug}{START}"))]
        {
            site.test_change(old, &new).assert_exit(Exit::Findings).assert_prints("UNSAFE");

            let report = site.fixture.read_json("r.json");
            let findings = report["findings"].as_array().unwrap();
            assert!(findings.iter().any(|it| it["property"] == "right-plug"), "{new}: {findings:#?}");
        }
    }
}

#[test]
fn a_change_that_reads_further_plugs_is_not_worse() {
    let site = shared::WITHOUT_LIST.copy();

    let run = site.test_change("switch() {", "switch() { (ask GET /outlets/1); (ask GET /version)");

    run.assert_success();
}

#[test]
fn a_folder_without_a_second_plug_keeps_its_exit_code() {
    let site = Site::without_list(&[(COMMAND, r#"put 3 "$1""#)]);
    site.run(AGREED).assert_exit(Exit::Findings);
    site.fixture.edit("my/web/.new.json", r#""second-plug": "4","#, "");

    let run = site.fixture.run_with_report(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_success();
    assert_eq!(run.report()["coverage"][0]["only-plug"], "3");
    assert!(run.report()["coverage"][0]["second-plug"].is_null());
}

#[test]
fn two_spare_plugs_get_a_verdict_on_a_table() {
    let site = Site::with_random_words();

    site.run("--link http --plug 3,5 --yes --suite regression --json r.json").assert_success();

    assert_eq!(site.fixture.read_json("r.json")["coverage"][0]["second-plug"], "5");
}
