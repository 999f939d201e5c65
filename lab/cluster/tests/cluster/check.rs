//! `check`. The crate `fencelab-check` tests the findings themselves.

use insta::assert_snapshot;
use serde_json::Value;

use crate::fixture::cibs::{CIB, with_cluster, with_shared_plug, with_unknown_agent};
use crate::fixture::{Exit, Fixture};

const DISABLE_FENCING: &str = "# pcs property set stonith-enabled=false\n";

#[test]
fn a_sound_cluster_passes() {
    let run = with_cluster().run("check --no-rehearsal cib.xml");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_shared_plug_fails() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn an_unknown_agent_is_no_pass() {
    let run = with_unknown_agent().run("check cib.xml");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn show_prints_a_saved_report() {
    let fixture = with_shared_plug();
    fixture.run("check --no-rehearsal cib.xml --json check.json").assert_exit(Exit::Findings);

    assert_snapshot!(fixture.run("show check.json").assert_success());
}

#[test]
fn show_prints_all_that_the_check_has_printed() {
    let fixture = Fixture::new();
    fixture.copy("docs/examples/broken-cluster/cib.xml", "cib.xml");
    fixture.copy("suites/check/tests/logs/2.1-journal/password.log", "log");
    let run = fixture.run("check --no-rehearsal cib.xml log --verbose --json check.json");

    let shown = fixture.run("show check.json");

    let (report, next) = run.stdout().trim_end().rsplit_once('\n').unwrap();
    assert_eq!(shown.assert_success().stdout().trim_end(), report);
    assert!(next.ends_with("fencelab check cib.xml log --no-rehearsal"), "{next}");
}

#[test]
fn a_report_of_the_first_format_is_shown_with_its_commands() {
    let fixture = Fixture::new();
    fixture.copy("lab/tests/stored/reports/check-1.0.json", "new.json");
    let Value::Object(mut report) = fixture.read_json("new.json") else { panic!("it is no object") };
    report.retain(|name, _| {
        ["cluster", "verdict", "nodes", "findings", "fencings", "remarks"].contains(&&**name)
    });
    fixture.write("old.json", Value::Object(report).to_string());

    for command in ["show new.json", "show old.json"] {
        let run = fixture.run(command);

        run.assert_success()
            .assert_prints("\n    pcs stonith update pdu 'pcmk_host_map=n1:1;n2:2;n3:PLUG'\n");
        assert!(run.stdout().ends_with("FAILED: A node cannot be fenced.\n"), "{run}");
    }
}

#[test]
fn a_long_result_fits_one_screen_and_ends_with_the_next_command() {
    let fixture = Fixture::new();
    let nodes = String::from_iter((1..=40).map(|number| format!(" n{number}")));
    let device = |number| {
        format!(
            "pcs stonith create d{number} external/ipmi ipaddr=192.0.2.{number} hostname=n{number} pcmk_colour=red\n"
        )
    };
    fixture.write("many", format!("pcs cluster setup c{nodes}\n{}", String::from_iter((1..=40).map(device))));
    fixture.copy("suites/check/tests/logs/2.1-journal/second-level.log", "log");

    for input in ["many", "log", "many log"] {
        let run = fixture.run(&format!("check --no-rehearsal {input}"));

        let lines = Vec::from_iter(run.stdout().lines());
        assert!(lines.len() <= 40, "{run}");
        assert!(lines.last().unwrap().contains(" fencelab check "), "{run}");
        // A part of a plan may do harm.
        assert!([0, 40].contains(&run.stdout().matches("colour=\n").count()), "{run}");
    }
    let whole = fixture.run("check --no-rehearsal many --verbose");
    assert_eq!(whole.stdout().matches("colour=\n").count(), 40, "{whole}");
}

#[test]
fn json_replaces_the_text() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml --json");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn no_verdict_has_a_password_in_its_json_or_page() {
    for (fixture, exit, verdict) in [
        (with_cluster(), Exit::Success, "passed"),
        (with_shared_plug(), Exit::Findings, "failed"),
        (with_unknown_agent(), Exit::Untested, "unknown"),
    ] {
        let run = fixture.run("check --no-rehearsal cib.xml --html page.html --json");

        run.assert_exit(exit).assert_never_prints("example-password");
        assert_eq!(serde_json::from_str::<Value>(run.stdout()).unwrap()["verdict"], verdict);
        let page = fixture.read("page.html");
        assert!(page.contains("<svg"), "{page}");
        assert!(!page.contains("example-password"), "{page}");
    }
}

#[test]
fn the_name_of_the_cluster_is_escaped() {
    let fixture = with_cluster();
    fixture.edit("cib.xml", "shop", "&lt;script>&#155;");

    let run = fixture.run("check --no-rehearsal cib.xml --html page.html --json");

    assert!(run.assert_success().stdout().is_ascii(), "{run}");
    assert!(!fixture.read("page.html").contains("of <script>"));
}

#[test]
fn a_command_changes_the_configuration_before_it() {
    let fixture = with_cluster();
    fixture.write("change", DISABLE_FENCING);

    let run = fixture.run("check --no-rehearsal cib.xml change");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn the_next_command_names_no_file_twice() {
    let fixture = with_cluster();
    fixture.write("fix.sh", "pcs property set stonith-enabled=false\n");

    let run = fixture.run("check --no-rehearsal cib.xml fix.sh");

    run.assert_prints("as fix2.sh and run: fencelab check cib.xml fix.sh fix2.sh");
}

#[test]
fn a_configuration_replaces_the_commands_before_it() {
    let fixture = with_cluster();
    fixture.write("change", DISABLE_FENCING);

    let run = fixture.run("check --no-rehearsal change cib.xml");

    assert_snapshot!(run.assert_success());
}

#[test]
fn deleting_an_unknown_constraint_is_reported() {
    let fixture = with_cluster();
    fixture.write("fix.sh", "pcs constraint delete no-such-constraint\n");

    let run = fixture.run("check --no-rehearsal cib.xml fix.sh");

    assert_snapshot!(run.assert_exit(Exit::Untested));
}

#[test]
fn a_file_without_a_configuration_is_rejected() {
    let fixture = Fixture::new();
    fixture.write("notes", "Nothing.\n");

    let run = fixture.run("check --no-rehearsal notes");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn a_missing_file_is_named() {
    let run = Fixture::new().run("check --no-rehearsal missing.xml");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn a_cib_is_rejected_as_corosync_conf() {
    let run = with_cluster().run("check --no-rehearsal cib.xml --corosync cib.xml");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

#[test]
fn the_page_never_overwrites_an_input() {
    let fixture = with_cluster();
    fixture.write("change", DISABLE_FENCING);

    let run = fixture.run("check --no-rehearsal cib.xml change --html change");

    assert_snapshot!(run.assert_exit(Exit::Refused));
    assert_eq!(fixture.read("change"), DISABLE_FENCING);
}

#[test]
fn the_json_never_overwrites_an_input() {
    let fixture = with_cluster();

    let run = fixture.run("check --no-rehearsal cib.xml --json ./cib.xml");

    assert_snapshot!(run.assert_exit(Exit::Refused));
    assert_eq!(fixture.read("cib.xml"), CIB);
}

#[test]
fn an_accepted_kind_is_shown_but_passes() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml --accept shared-plug");

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_finding_can_be_accepted_for_one_device() {
    let fixture = with_shared_plug();

    let run = fixture
        .run("check --no-rehearsal cib.xml --html page.html --json out.json --accept shared-plug:bmc1");

    assert_snapshot!(run.assert_success());
    assert!(fixture.read("page.html").contains("accepted error"));
    assert_eq!(fixture.read_json("out.json")["findings"][0]["accepted"], true);
}

#[test]
fn accepting_another_device_does_not_pass() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml --accept shared-plug:pdu-b");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn accept_rejects_a_misspelled_kind() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml --accept shared-plog");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn accept_rejects_a_misspelled_device() {
    let run = with_shared_plug().run("check --no-rehearsal cib.xml --accept shared-plug:pud-a");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn the_log_of_the_simulation_is_not_printed() {
    let fixture = Fixture::new();
    let without_lists: String = CIB.lines().filter(|line| !line.contains("pcmk_host_list")).collect();
    fixture.write("cib.xml", without_lists.replace("devices=\"bmc", "devices=\"pdu-a,bmc"));

    let run = fixture.run("check --no-rehearsal cib.xml");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}
