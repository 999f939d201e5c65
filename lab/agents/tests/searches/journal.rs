//! `hunt --journal` with journals that earlier releases wrote. `stored/journals/README.md` says how each was made.

use serde_json::Value;

use crate::fixture::{Exit, Fixture, Run};

const MOODY: &str = "--property no-false-off --action off";

/// Returns a fixture with a copy of a stored journal, and the text of that copy.
fn with_journal(name: &str) -> (Fixture, String) {
    let fixture = Fixture::with_moody_agent();
    fixture.copy(format!("lab/tests/stored/journals/{name}"), "journal");

    // A journal names an agent by its path.
    let agent = fixture.path("fence_moody");
    let text = fixture.read("journal").replace("/tmp/agents/fence_moody", agent.to_str().unwrap());
    fixture.write("journal", &text);
    (fixture, text)
}

fn count_cases(journal: &str) -> usize {
    journal.lines().count() - 1
}

fn resume(fixture: &Fixture, agent: &str, words: &str) -> Run {
    fixture.run_with_report(&format!("hunt {agent} {words} --journal journal"))
}

/// Copies a device of the corpus into the fixture, with more text at the end of its description.
fn copy_device(fixture: &Fixture, id: &str, more: &str) {
    let name = format!("{id}/device.toml");
    fixture.copy(format!("transcripts/corpus/{name}"), &name);
    fixture.write(&name, fixture.read(&name) + more);
}

#[track_caller]
fn assert_trouble(hunted: &Run, exit: Exit, part: &str) {
    let trouble = hunted.assert_exit(exit).report()["troubles"][0].as_str().unwrap_or_default();
    assert!(trouble.contains(part), "{part:?} is missing: {hunted}");
}

fn conditions(hunted: &Run) -> Vec<&str> {
    let findings = hunted.findings();
    findings.iter().map(|finding| finding["condition"].as_str().unwrap()).collect()
}

fn assert_both_lies(hunted: &Run) {
    for condition in ["with options as arguments", "under pacemaker-fenced"] {
        assert!(conditions(hunted).contains(&condition), "{condition:?} is missing: {hunted}");
    }
}

#[test]
fn old_journals_of_built_in_agents_are_converted_and_go_on() {
    for (name, agent, device) in [
        ("v1-ipmi.jsonl", "builtin:fence_ipmilan", "generic/ipmi-2.0"),
        ("v1-console-interrupted.jsonl", "builtin", "apc/rpdu-cli"),
        ("v1-older-device.jsonl", "builtin:fence_apc_snmp", "apc/rpdu"),
    ] {
        let (fixture, stored) = with_journal(name);
        let before = count_cases(&stored);
        let after = count_cases(&stored) + 20;
        let hunted = resume(&fixture, agent, &format!("--device {device} --cases {after}"));
        hunted.assert_success();
        assert!(hunted.report()["cases"].as_u64().unwrap() >= after as u64, "{name}: {hunted}");
        let text = hunted.text();
        let notices: Vec<&str> = text.lines().filter(|line| line.starts_with("Resuming journal (")).collect();
        assert!(
            notices.len() == 1 && notices[0].contains("converted from the old format"),
            "{name}: {notices:?}"
        );
        assert_eq!(fixture.read("journal.v1"), stored, "{name}");
        let is_new = |line: &&str| serde_json::from_str::<Value>(line).unwrap()["result"]["imported"] != true;
        let new = fixture.read("journal").lines().skip(1).filter(is_new).count();
        assert!(new >= after - before, "{name}: {new} new cases");
    }
}

#[test]
fn the_findings_of_an_old_journal_are_played_again() {
    let (fixture, _) = with_journal("v1-script.jsonl");
    copy_device(&fixture, "generic/ipmi-2.0", "# A comment.\n");
    // One case is only a healthy run, so the findings come from the journal. The second time it is in the new format.
    for is_old in [true, false] {
        let hunted =
            resume(&fixture, "./fence_moody", &format!("--device ./generic/ipmi-2.0 {MOODY} --cases 1"));
        assert_both_lies(&hunted);
        assert_eq!(hunted.text().contains("converted"), is_old, "{hunted}");
    }
}

#[test]
fn a_hunt_that_had_no_time_for_the_findings_of_its_journal_does_not_pass() {
    let (fixture, _) = with_journal("v1-script.jsonl");
    let hunted =
        resume(&fixture, "./fence_moody", &format!("--device generic/ipmi-2.0 {MOODY} --budget 1ms"));
    // A case that starts within that millisecond is played to its end, and shows its finding.
    let code = if hunted.findings().is_empty() { Exit::Untested } else { Exit::Findings };
    assert_trouble(&hunted, code, "before all findings");
}

/// One more state shuffles the search, so that the numbers in the journal stand for other cases.
#[test]
fn an_old_journal_loses_no_finding_when_its_numbers_no_longer_fit() {
    let (fixture, stored) = with_journal("v1-script.jsonl");
    let state = r#"
        [[face.ipmi.state]]
        name   = "timeout"
        means  = "neither"
        seen   = [{ command = "get-chassis-status", completion = 0xC3 }]
        source = "IPMI 2.0, table 5-2"
    "#;
    copy_device(&fixture, "generic/ipmi-2.0", state);
    let words = format!("--device ./generic/ipmi-2.0 {MOODY} --cases {}", count_cases(&stored));
    assert_both_lies(&resume(&fixture, "./fence_moody", &words));
}

#[test]
fn an_old_journal_of_another_hunt_is_refused() {
    let (fixture, stored) = with_journal("v1-ipmi.jsonl");
    for (agent, words, why) in [
        ("builtin:fence_ipmilan", "--device generic/ipmi-2.0 --seed 2", "with seed 1"),
        ("builtin:fence_ilo4", "--device generic/ipmi-2.0", "for builtin:fence_ipmilan on generic/ipmi-2.0"),
        ("builtin:fence_ipmilan", "--device hpe/ilo4", "for builtin:fence_ipmilan on generic/ipmi-2.0"),
        ("builtin:fence_ipmilan", "--device generic/ipmi-2.0 --action on", "with another --action"),
        ("builtin:fence_ipmilan", "--device generic/ipmi-2.0 --property bounded", "with another --action"),
    ] {
        let hunted = resume(&fixture, agent, &format!("{words} --cases 5"));
        assert_trouble(&hunted, Exit::Untested, why);
        assert_eq!(fixture.read("journal"), stored);
    }
}

#[test]
fn a_journal_of_this_format_goes_on() {
    let (fixture, stored) = with_journal("v2-ipmi.jsonl");
    let hunted = resume(&fixture, "builtin:fence_ipmilan", "--device generic/ipmi-2.0 --cases 50");
    hunted.assert_success().assert_prints("Resuming journal (40 cases");
    assert!(fixture.read("journal").starts_with(&stored));
}

/// A hunt that names no device has further ones in each release.
#[test]
fn a_journal_goes_on_with_more_devices_but_not_with_fewer() {
    for name in ["v1-ipmi.jsonl", "v2-ipmi.jsonl"] {
        let (fixture, stored) = with_journal(name);
        let resume_with =
            |more| resume(&fixture, "builtin:fence_ipmilan", &format!("--device generic/ipmi-2.0 {more}"));
        let hunted = resume_with("--device hpe/ilo4 --cases 200");
        let resumed = format!("Resuming journal ({} cases", count_cases(&stored));
        hunted.assert_success().assert_prints(&resumed);
        let hunted = resume_with("--cases 200");
        assert_trouble(&hunted, Exit::Untested, "for the device hpe/ilo4");
    }
}

#[test]
fn the_journal_of_an_agent_that_has_changed_is_refused() {
    let fixture = Fixture::with_moody_agent();
    let words = format!("--device generic/ipmi-2.0 {MOODY} --cases 1");
    resume(&fixture, "./fence_moody", &words);
    fixture.write_program("fence_moody", &(fixture.read("fence_moody") + ":\n"));

    let hunted = resume(&fixture, "./fence_moody", &words);

    assert_trouble(&hunted, Exit::Untested, "has changed since it was written");
}
