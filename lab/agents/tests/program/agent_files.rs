//! The user's own files in journals, reports and reproducers.

use crate::fixture::agents::{FIX, PDU};
use crate::fixture::{Exit, Fixture};

const STATUS: &str = "--suite properties --action status --power on --property no-false-status";
const LIE: &str = "echo 'Status: OFF'; exit 2\n";

/// Returns a fixture whose agent sources `more.sh` before it logs in.
fn with_sourced_file(text: &str) -> Fixture {
    let fixture = Fixture::with_sample_agent(&[FIX, ("\nlog_in\n", "\n. \"${0%/*}/more.sh\"\nlog_in\n")]);
    fixture.write("more.sh", text);
    fixture
}

fn journal_command() -> String {
    format!("hunt ./fence_mine {PDU} {STATUS} --cases 3 --jobs 1 --journal journal")
}

#[test]
fn a_journal_does_not_vouch_for_a_changed_library() {
    let fixture = with_sourced_file("");
    fixture.run(&journal_command()).assert_success();
    fixture.run(&journal_command()).assert_success().assert_never_prints("does not show whether the files");

    fixture.write("more.sh", LIE);

    fixture
        .run(&journal_command())
        .assert_exit(Exit::Findings)
        .assert_prints("does not show whether the files");
}

#[test]
fn a_journal_without_fingerprints_is_played_again() {
    let fixture = with_sourced_file("");
    fixture.run(&journal_command()).assert_success();

    fixture.edit("journal", "\"fingerprints\"", "\"unknown\"");

    fixture.run(&journal_command()).assert_success().assert_prints("does not show whether the files");
}

#[test]
fn a_report_has_the_source_without_its_secrets() {
    let fixture = with_sourced_file(&format!("SPARE_PASSWORD=walnut; echo \"$SITE\" >&2; : chestnut\n{LIE}"));
    let mut command = fixture.command(&format!(
        "test ./fence_mine {PDU} {STATUS} --fault= --env SITE --json r.json --html r.html"
    ));

    fixture.run_command(command.env("SITE", "chestnut")).assert_exit(Exit::Findings);

    for text in ["r.json", "r.html"].map(|name| fixture.read(name)) {
        assert!(text.contains("SPARE_PASSWORD"));
        assert!(!text.contains("walnut") && !text.contains("chestnut"));
    }
}

#[test]
fn reproduce_finds_the_users_device() {
    for device in ["./mine/acme/pdu", "acme/pdu --corpus mine"] {
        let fixture = Fixture::with_sample_agent(&[]);
        fixture.copy("transcripts/corpus/apc/rpdu-cli/device.toml", "mine/acme/pdu/device.toml");
        let options = PDU.replace("apc/rpdu-cli", device);
        let test = format!("test ./fence_mine {options} {STATUS} --fault error(busy)@status --json r.json");
        fixture.run(&test).assert_exit(Exit::Findings);

        fixture.run("reproduce r.json --no-check").assert_success().assert_prints("acme/pdu");
    }
}
